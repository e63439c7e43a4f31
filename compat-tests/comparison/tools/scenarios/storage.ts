/**
 * kafka-storage: each broker starts on directories formatted by the other. With the same options, `samsa format` must
 * write identical bytes, except for timestamps, random IDs and salts.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { quorumSetting } from '../../../harness/broker.ts';
import { samsaScript } from '../../../harness/commands.ts';
import type { ToolOptions } from '../../../harness/java/toolbox.ts';
import { home, kind, run, startOn } from '../transcripts.ts';

const clusterId = 'AYoa2hTtRsGZ0XrC9bBtJQ';
const directoryId = 'Q1UIpZscRr62diCh2hCYZw';
/** Sort the output, because the order in which the tool processes directories depends on the hashes of their paths. */
const asSet = { isSorted: true };
/** The tool reports whichever invalid directory it finds first, so the name is masked. */
const eitherDir: ToolOptions = { hides: [[/(?<=<dirs>\/info\/)[ab]\b/g, '<a or b>']] };
const salted = 'name=alice,iterations=8192,salt="N3E=",saltedpassword="YCE="';

/** Options of the `format` command that both tools accept. */
const choices = {
  standalone: ['--standalone'],
  'initial-controllers': [
    '--initial-controllers',
    `1@127.0.0.1:19093:${directoryId},2@127.0.0.1:19094:MvDxzVmcRsaTz33bUuRU6A`,
  ],
  // This case lists only another node as an initial controller, because Kafka allows formatting a node that is not a
  // voter.
  'other-controllers': ['--initial-controllers', `2@127.0.0.1:19094:${directoryId}`],
  'no-initial-controllers': ['--no-initial-controllers'],
  'release-version': ['--standalone', '--release-version', '4.1-IV1'],
  feature: ['--standalone', '--feature', 'group.version=0', '--feature', 'share.version=0'],
  'add-scram': ['--standalone', '--add-scram', `SCRAM-SHA-512=[${salted}]`, '--add-scram', `SCRAM-SHA-256=[${salted}]`],
};
/** Options that both tools reject. */
const refused = {
  'unknown release': ['--standalone', '--release-version', '9.9-IV9'],
  'unknown feature': ['--standalone', '--feature', 'no.such.feature=1'],
  'level that is not there': ['--standalone', '--feature', 'group.version=7'],
  'too few iterations': ['--standalone', '--add-scram', 'SCRAM-SHA-256=[name=alice,password=secret,iterations=1]'],
  'two kinds of quorum': ['--standalone', '--no-initial-controllers'],
  'static quorum of kraft.version 0': ['--standalone', '--feature', 'kraft.version=0'],
};

export function storageScenarios(): void {
  test('kafka-storage format: the same directories as those of samsa format', async () => {
    for (const [name, options] of Object.entries(choices)) {
      const theirs = directory(`kafka-${name}`);
      const ours = directory(`samsa-${name}`);
      const formatted = await run(`kafka-storage format -t ${clusterId} -c ${theirs.properties} ${options.join(' ')}`, {
        isPrivate: true,
      });
      assert.equal(formatted.code, 0, formatted.err);
      const { status, stderr } = samsa('format', '-t', clusterId, '-c', ours.properties, ...options);
      assert.equal(status, 0, stderr);
      assert.deepEqual(content(ours), content(theirs), name);
    }
  });

  test('kafka-storage format: samsa format rejects the same input', async () => {
    for (const [name, options] of Object.entries(refused)) {
      const { properties, dirs } = directory(`refused-${name.replaceAll(' ', '-')}`);
      const { code } = await run(`kafka-storage format -t ${clusterId} -c ${properties} ${options.join(' ')}`);
      assert.notEqual(code, 0, name);
      const { status, stderr } = samsa('format', '-t', clusterId, '-c', properties, ...options);
      assert.ok(status === 1 || status === 2, `${name}: exit code ${status}`);
      assert.match(stderr, /^samsa: [^\n]+\n$|^error: /, `${name}: one sentence`);
      assert.deepEqual(dirs.flatMap(filesBelow), [], `${name}: nothing is written`);
    }
  });

  test('kafka-storage info: of directories that the broker formatted', async () => {
    const { properties } = directory('info');
    await run(`kafka-storage info -c ${properties}`, asSet);
    if (kind === 'kafka') {
      await run(`kafka-storage format --standalone -t ${clusterId} -c ${properties}`, { isPrivate: true });
    } else {
      assert.equal(samsa('format', '--standalone', '-t', clusterId, '-c', properties).status, 0);
    }
    const found = await run(`kafka-storage info -c ${properties}`, asSet);
    assert.equal(found.code, 0);
    await run(`kafka-storage format --standalone -t ${clusterId} -c ${properties}`, eitherDir);
    await run(`kafka-storage format --standalone -t ${clusterId} -c ${properties} --ignore-formatted`, eitherDir);
    await run(`kafka-storage format --standalone -t ${directoryId} -c ${properties} --ignore-formatted`, eitherDir);
    const { out } = await run('kafka-storage random-uuid');
    assert.match(out, /^[\w-]{22}\n$/);
  });

  test('kafka-storage format: a broker starts on it', async () => {
    const { properties, dirs } = directory('started');
    const options =
      '--standalone --release-version 4.2-IV1 --feature group.version=0 --add-scram SCRAM-SHA-256=[name=alice,password=alice-secret]';
    // Mask the SCRAM salt in the output, because it is random.
    await run(`kafka-storage format -t ${clusterId} -c ${properties} ${options}`, {
      isSorted: true,
      hides: [/(?<=Bootstrap metadata: ).*/g],
    });
    const broker = await startOn(dirs);
    try {
      const { out } = await run('kafka-cluster cluster-id', { isPrivate: true });
      assert.equal(out.trim(), `Cluster ID: ${clusterId}`);
      await run('kafka-features describe', { hides: [/Epoch: \d+/g] });
      await run('kafka-configs --user alice --describe');
      await run('kafka-metadata-quorum describe --status', {
        hides: [/\b(LeaderEpoch|HighWatermark|MaxFollowerLag|MaxFollowerLagTimeMs):\s+-?\d+/g],
      });
      await run('kafka-topics --create --topic first');
      await run('kafka-topics --list');
    } finally {
      await broker.stop();
    }
    await run(`kafka-storage info -c ${properties}`, asSet);
  });

  /**
   * Follows the steps in Kafka's upgrade guide, starting from a cluster with a static quorum, whose voters are not
   * stored in the metadata log.
   */
  test('kafka-features: a quorum of static voters is upgraded and downgraded by release', async () => {
    const { properties, dirs } = directory('static-voters', { hasStaticVoters: true });
    const formatted = await run(`kafka-storage format -t ${clusterId} -c ${properties} --release-version 3.7-IV4`, {
      isPrivate: true,
    });
    assert.equal(formatted.code, 0, formatted.err);
    const epochs = { hides: [/Epoch: \d+/g] };
    const status = { hides: [/\b(LeaderEpoch|HighWatermark|MaxFollowerLag|MaxFollowerLagTimeMs):\s+-?\d+/g] };
    let broker = await startOn(dirs, { hasStaticVoters: true });
    try {
      await run('kafka-features describe', epochs);
      await run('kafka-metadata-quorum describe --status', status);
      await run('kafka-features upgrade --metadata 3.9');
      await run('kafka-features upgrade --release-version 4.2 --dry-run');
      await run('kafka-features describe', epochs);
      await run('kafka-features upgrade --release-version 4.2');
      await run('kafka-features describe', epochs);
      await run('kafka-metadata-quorum describe --status', status);
      await run('kafka-features downgrade --release-version 4.1');
      await run('kafka-features downgrade --release-version 3.9');
      await run('kafka-features downgrade --feature kraft.version=0');
      await run('kafka-features upgrade --release-version 4.3');
      await run('kafka-topics --create --topic first');
      for (const hasStaticVoters of [true, false]) {
        await broker.stop();
        broker = await startOn(dirs, { hasStaticVoters });
        await run('kafka-features describe', epochs);
        await run('kafka-topics --list');
      }
    } finally {
      await broker.stop();
    }
  });
}

/** Two empty log directories, and a node configuration that uses them. */
function directory(name: string, { hasStaticVoters = false } = {}) {
  const dirs = ['a', 'b'].map((dir) => join(home, name, dir));
  for (const dir of dirs) mkdirSync(dir, { recursive: true });
  const lines = [
    'process.roles=broker,controller',
    'node.id=1',
    quorumSetting(19093, hasStaticVoters),
    'listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093',
    'advertised.listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093',
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
    `log.dirs=${dirs}`,
  ];
  const properties = join(home, name, 'server.properties');
  writeFileSync(properties, `${lines.join('\n')}\n`);
  return { dirs, properties };
}

function samsa(...args: string[]) {
  return spawnSync(process.execPath, [samsaScript(), ...args], { encoding: 'utf8', env: {} });
}

/** File contents keyed by path, normalized so that the output of the two tools can be compared. */
function content({ dirs }: { dirs: string[] }) {
  return Object.fromEntries(
    dirs.flatMap((dir, at) => {
      const own = /directory\.id=([\w-]+)/.exec(readFileSync(join(dir, 'meta.properties'), 'utf8'))![1]!;
      return filesBelow(dir).map((path) => {
        const bytes = readFileSync(path);
        const form = path.endsWith('.checkpoint') ? withoutTimes(bytes, own) : withoutIds(bytes.toString());
        return [`${at}${path.slice(dir.length)}`, form];
      });
    }),
  );
}

/** Strips timestamp comments and random IDs from a properties file. */
function withoutIds(text: string) {
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return lines
    .map((line) => (line.endsWith(directoryId) ? line : line.replace(/^(directory\.id=).*/, '$1<id>')))
    .sort();
}

/**
 * Returns a checkpoint's batches as hex, after masking the directory ID, the timestamps and every field that depends on
 * them.
 */
function withoutTimes(file: Buffer, ownId: string) {
  const bytes = Buffer.from(file);
  for (let at = 0; at < bytes.length; at += 12 + bytes.readInt32BE(at + 8)) {
    bytes.fill(0, at + 17, at + 21); // The batch CRC.
    bytes.fill(0, at + 27, at + 43); // The batch's base timestamp and maximum timestamp.
    if (at === 0) bytes.fill(0, at + 73, at + 81); // SnapshotHeaderRecord's lastContainedLogTimestamp
  }
  const hex = bytes.toString('hex');
  return ownId === directoryId ? hex : hex.replaceAll(Buffer.from(ownId, 'base64url').toString('hex'), '<id>');
}

function filesBelow(dir: string) {
  const names = readdirSync(dir, { encoding: 'utf8', recursive: true }).map((name) => join(dir, name));
  return names.filter((path) => statSync(path).isFile() && !path.endsWith('.lock')).sort();
}
