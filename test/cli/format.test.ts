import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readMetaProperties } from '../../src/broker/metadata/directories/meta-properties.ts';
import { decodeRecord } from '../../src/broker/metadata/image/records.ts';
import {
  metadataVersionLevel,
  metadataVersionName,
  NEW_CLUSTER_VERSION,
  newClusterFeatures,
} from '../../src/broker/metadata/releases.ts';
import { parseCheckpoint } from '../../src/broker/raft/checkpoint.ts';
import { type FormatArguments, format, info, parseScramArgument } from '../../src/cli/format.ts';
import { NodeFileSystem } from '../../src/common/platform/files/node-file-system.ts';
import { isWindows, isWine } from '../support/platform.ts';
import { startTestBroker } from '../support/test-broker.ts';

const CLUSTER = 'AYoa2hTtRsGZ0XrC9bBtJQ';
const DIRECTORY = 'Q1UIpZscRr62diCh2hCYZw';

/**
 * A script to run in another process. It repeatedly creates and locks a directory, and then checks that the lock still
 * exists.
 */
const LOCKS_AGAIN_AND_AGAIN = `
  const fs = require('node:fs');
  const fcntl = require('koffi').load(null).func('int fcntl(int, int, ...)');
  const [setLock, writeLock, typeAt] = process.platform === 'darwin' ? [8, 3, 20] : [6, 1, 0];
  const flock = Buffer.alloc(64);
  flock.writeInt16LE(writeLock, typeAt);
  const [directory] = process.argv.slice(1);
  const path = directory + '/.lock';
  const inode = () => { try { return fs.statSync(path).ino } catch { return 'none' } };
  for (let times = 0; times < 300; ) {
    let file;
    try {
      fs.mkdirSync(directory, { recursive: true });
      file = fs.openSync(path, 'a+');
    } catch { continue }
    const own = fs.fstatSync(file).ino;
    if (fcntl(file, setLock, 'void *', flock) === 0 && inode() === own) {
      for (const since = Date.now(); Date.now() - since < 2; ) {
        if (inode() === own) continue;
        console.log('lost its lock');
        process.exit();
      }
      times += 1;
      // So that the directory is missing again.
      fs.renameSync(directory, directory + '.away');
      fs.rmSync(directory + '.away', { recursive: true });
    }
    fs.closeSync(file);
  }
  console.log('kept its lock 300 times');
`;

describe('samsa format', () => {
  let directory: string;
  let out: string;
  let err: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'samsa-format-'));
    out = '';
    err = '';
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  const options = (set: readonly string[] = []) => ({
    file: undefined,
    set: [`log.dirs=${directory}/a,${directory}/b`, ...set],
    env: {},
    stdout: { write: (text: string) => (out += text) },
    stderr: { write: (text: string) => (err += text) },
  });
  const run = (given: Partial<FormatArguments> = {}, set: readonly string[] = []) =>
    format(options(set), { clusterId: CLUSTER, feature: [], addScram: [], ...given });
  const checkpoint = () => {
    const path = join(directory, 'a', '__cluster_metadata-0', '00000000000000000000-0000000000.checkpoint');
    return parseCheckpoint(readFileSync(path), path);
  };
  const controls = () => checkpoint()[0]!.controls;
  const records = () => checkpoint().flatMap(({ frames }) => frames.map(decodeRecord));
  const features = () =>
    records().flatMap((record) =>
      record.type === 'FeatureLevelRecord' ? [[record.value.name, record.value.featureLevel]] : [],
    );

  it('formats the directories for a standalone quorum, and the node then starts from them', async () => {
    expect(await run()).toBe(0);
    const level = metadataVersionName(NEW_CLUSTER_VERSION);
    expect(out).toBe(
      `Formatting dynamic metadata voter directory ${join(directory, 'a')} with metadata.version ${level}.\n` +
        `Formatting data directory ${join(directory, 'b')} with metadata.version ${level}.\n`,
    );
    const properties = readMetaProperties(new NodeFileSystem(), join(directory, 'a'))!;
    expect(properties).toMatchObject({ clusterId: CLUSTER, nodeId: 1 });
    expect(controls()).toMatchObject([
      { type: 'snapshotHeader' },
      { type: 'kraftVersion', kraftVersion: 1 },
      { type: 'kraftVoters', voters: [{ voterId: 1, voterDirectoryId: properties.directoryId }] },
    ]);
    const { broker } = await startTestBroker({ 'log.dirs': `${directory}/a,${directory}/b` }, directory);
    expect(broker.clusterId).toBe(CLUSTER);
    await broker.stop();
  });

  it('accepts an equivalent encoding of a cluster ID stored by Kafka 3.x, but not a different ID', async () => {
    expect(await run({ clusterId: 'MkU3OEVBNTcwNTJENDM2Qg' })).toBe(0);
    expect(await run({ clusterId: 'MkU3OEVBNTcwNTJENDM2Qk', ignoreFormatted: true })).toBe(0);
    expect(await run({ clusterId: 'MkU3OEVBNTcwNTJENDM2Qw', ignoreFormatted: true })).toBe(1);
    expect(err).toContain('belongs to cluster MkU3OEVBNTcwNTJENDM2Qg');
  });

  it.each([
    ['SASL/PLAIN users', { KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN' }],
    ['the JAAS file', { KAFKA_OPTS: '-Djava.security.auth.login.config=/not/mounted/jaas.conf' }],
    ['the keystore password', { KAFKA_SSL_KEYSTORE_CREDENTIALS: '/not/mounted/password' }],
  ])('does not require %s, and neither does samsa info', async (_, variables) => {
    const env = {
      KAFKA_LISTENERS: 'SASL_SSL://localhost:9092',
      SAMSA_HTTP_LISTENERS: 'http://localhost:8082',
      ...variables,
    };
    expect(await format({ ...options(), env }, { feature: [], addScram: [] }), err).toBe(0);
    expect(await info({ ...options(), env }), err).toBe(0);
  });

  // The values of Apache Kafka's `Feature.defaultLevel` for each release.
  it.each([
    ['3.8', [['metadata.version', 20]]],
    [
      '4.0',
      [
        ['metadata.version', 25],
        ['group.version', 1],
        ['transaction.version', 2],
      ],
    ],
    [
      '4.0-IV0',
      [
        ['metadata.version', 22],
        ['group.version', 1],
      ],
    ],
  ])('writes the feature levels of release %s to the bootstrap records', async (releaseVersion, levels) => {
    expect(await run({ releaseVersion })).toBe(0);
    expect(features()).toEqual(levels);
  });

  it('rejects a directory in use by a broker, even an unformatted one', async () => {
    const { broker } = await startTestBroker({ 'log.dirs': `${directory}/a` }, directory);
    expect(await run({ ignoreFormatted: true, clusterId: broker.clusterId })).toBe(1);
    expect(err).toContain(`samsa: ${join(directory, 'a')} is in use by another broker `);
    expect(err).toMatch(/^samsa: .*; stop it/);
    expect(existsSync(join(directory, 'b'))).toBe(false);
    await broker.stop();
    expect(await run({ ignoreFormatted: true, clusterId: broker.clusterId })).toBe(0);
    expect(existsSync(join(directory, 'b', 'meta.properties'))).toBe(true);
  });

  it('reports which directory it could not create, and removes the directories that it had already created', async ({
    skip,
  }) => {
    skip(isWine, 'Wine cannot create symbolic links');
    symlinkSync(join(directory, 'gone', 'away'), join(directory, 'b'));
    expect(await run()).toBe(1);
    expect(err).toMatch(/^samsa: the log directory /);
    expect(err).toContain(`directory ${join(directory, 'b')} cannot be used: E`);
    expect(existsSync(join(directory, 'a'))).toBe(false);
  });

  it('succeeds for only one of three concurrent runs on the same directories, and the other two report a conflict', async () => {
    const codes = await Promise.all([run(), run({ clusterId: 'BYoa2hTtRsGZ0XrC9bBtJQ' }), run()]);
    expect(codes.sort()).toEqual([0, 1, 1]);
    expect(err.trimEnd().split('\n')).toHaveLength(2);
    for (const line of err.trimEnd().split('\n')) expect(line).toMatch(/is in use by another broker/);
    // Starting a broker shows that the directories are fully formatted and belong to the same cluster.
    const { broker } = await startTestBroker({ 'log.dirs': `${directory}/a,${directory}/b` }, directory);
    await broker.stop();
  });

  it('removes the directories it created if formatting fails', async () => {
    expect(await run({ feature: ['nope.version=1'] })).toBe(1);
    expect(readdirSync(directory)).toEqual([]);
  });

  it('never removes a lock held by another process', async ({ skip }) => {
    skip(isWindows, 'the other process needs fcntl');
    const other = spawn(process.execPath, ['-e', LOCKS_AGAIN_AND_AGAIN, join(directory, 'a')]);
    const says = once(other.stdout, 'data').then(([line]) => String(line).trim());
    let isOver = false;
    const verdict = says.finally(() => {
      isOver = true;
    });
    while (!isOver) expect(await run({ feature: ['nope.version=1'] })).toBe(1);
    expect(await verdict).toBe('kept its lock 300 times');
  });

  it('accepts individual feature levels and rejects unknown features', async () => {
    expect(await run({ feature: ['transaction.version=1', 'share.version=0'] })).toBe(0);
    expect(features()).toContainEqual(['transaction.version', 1]);
    expect(features().map(([name]) => name)).not.toContain('share.version');
    rmSync(join(directory, 'a'), { recursive: true });
    rmSync(join(directory, 'b'), { recursive: true });
    expect(await run({ feature: ['other.version=1'] })).toBe(1);
    expect(err).toContain('no feature other.version');
    expect(await run({ feature: [`metadata.version=${NEW_CLUSTER_VERSION + 1}`] })).toBe(1);
    expect(await run({ feature: ['kraft.version=0'], standalone: true })).toBe(1);
    expect(err).toContain('kraft.version=0 means a static quorum');
    expect(await run({ releaseVersion: '2.8' })).toBe(1);
    expect(readdirSync(directory)).toEqual([]);
  });

  it('writes SCRAM users to the bootstrap records', async () => {
    const addScram = [
      'SCRAM-SHA-256=[name=alice,password=alice-secret]',
      'SCRAM-SHA-512=[name=bob,iterations=8192,password="a,b"]',
      'SCRAM-SHA-512=[name=alice,password=alice-secret]',
    ];
    expect(await run({ addScram })).toBe(0);
    const users = records().flatMap(({ type, value }) =>
      type === 'UserScramCredentialRecord' ? [[value.name, value.mechanism, value.iterations]] : [],
    );
    expect(users).toEqual([
      ['alice', 1, 4096],
      ['bob', 2, 8192],
      ['alice', 2, 4096],
    ]);
  });

  it('writes the given voters and uses the directory ID listed for this node', async () => {
    const others = `2@host2:9093:${'B'.repeat(21)}A`;
    expect(await run({ initialControllers: `1@host1:9093:${DIRECTORY},${others}` })).toBe(0);
    expect(controls()[2]).toMatchObject({ voters: [{ voterId: 1, voterDirectoryId: DIRECTORY }, { voterId: 2 }] });
    expect(readMetaProperties(new NodeFileSystem(), join(directory, 'a'))!.directoryId).toBe(DIRECTORY);
    await expect(startTestBroker({ 'log.dirs': `${directory}/a,${directory}/b` }, directory)).rejects.toThrow(
      'can only lead a quorum of which it is the sole voter',
    );
  });

  it('accepts a list of initial controllers that does not include this node, as kafka-storage does', async () => {
    expect(await run({ initialControllers: `2@host2:9093:${DIRECTORY}` })).toBe(0);
    expect(controls()[2]).toMatchObject({ voters: [{ voterId: 2, voterDirectoryId: DIRECTORY }] });
    expect(readMetaProperties(new NodeFileSystem(), join(directory, 'a'))!.directoryId).not.toBe(DIRECTORY);
  });

  it('writes no voters for a node that will join an existing quorum', async () => {
    expect(await run({ initialControllers: false })).toBe(0);
    expect(controls().map(({ type }) => type)).toEqual(['snapshotHeader', 'kraftVersion']);
  });

  it('leaves formatted directories unchanged', async () => {
    expect(await run({}, [`log.dirs=${directory}/a`])).toBe(0);
    expect(await run()).toBe(1);
    expect(err).toContain(`${join(directory, 'a')} is already formatted. Add --ignore-formatted`);
    expect(await run({ ignoreFormatted: true, clusterId: DIRECTORY })).toBe(1);
    expect(err).toContain(`belongs to cluster ${CLUSTER}`);
    expect(await run({ ignoreFormatted: true })).toBe(0);
    expect(await run({ ignoreFormatted: true })).toBe(0);
    // The start scripts of Kafka's images match "already formatted".
    expect(out).toMatch(/every log directory is already formatted.\n$/);
  });

  it('creates directories that samsa info can describe', async () => {
    expect(await info(options())).toBe(1);
    expect(out).toContain(`${join(directory, 'a')} does not exist`);
    await run();
    out = '';
    expect(await info(options())).toBe(0);
    expect(out).toContain(`cluster.id=${CLUSTER} node.id=1`);
  });
});

describe('feature levels', () => {
  it.each([
    ['4.3', '4.3.1', 30, 1],
    ['4.4', '4.4.0', 33, 2],
  ])('release %s uses the same initial levels as Apache Kafka %s', (release, _, metadataVersion, shareVersion) => {
    expect(metadataVersionLevel(release)).toBe(metadataVersion);
    expect(Object.fromEntries(newClusterFeatures(metadataVersion, new Map()))).toEqual({
      'metadata.version': metadataVersion,
      'kraft.version': 1,
      'transaction.version': 2,
      'group.version': 1,
      'eligible.leader.replicas.version': 1,
      'share.version': shareVersion,
      'streams.version': 1,
    });
  });
});

describe('--add-scram', () => {
  it('salts the password (RFC 7677 test vector)', () => {
    const salt = 'W22ZaJ0SNY7soEsUEjb6gQ==';
    const { saltedPassword } = parseScramArgument(`SCRAM-SHA-256=[name=user,password=pencil,salt="${salt}"]`);
    expect(saltedPassword.toString('hex')).toBe('c4a49510323ab4f952cac1fa99441939e78ea74d6be81ddf7096e87513dc615d');
  });

  it.each([
    ['SCRAM-SHA-1=[name=a,password=b]', 'is invalid'],
    ['SCRAM-SHA-256=[password=b]', 'Add name='],
    ['SCRAM-SHA-256=[name=a]', 'either password=… or saltedpassword=…'],
    ['SCRAM-SHA-256=[name=a,password=b,iterations=10]', 'at least 4096'],
    ['SCRAM-SHA-256=[name=a,password=b,c]', 'quote values that contain a comma'],
    ['SCRAM-SHA-256=[name=a,password="b"c]', 'quote values that contain a comma'],
  ])('rejects %s', (text, sentence) => {
    expect(() => parseScramArgument(text)).toThrow(sentence);
  });

  it('does not print the password', () => {
    expect(() => parseScramArgument('SCRAM-SHA256=[name=a,password=hunter2]')).toThrow(/^(?!.*hunter2)/);
  });
});
