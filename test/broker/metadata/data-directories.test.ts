import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { formatMetaProperties, parseMetaProperties } from '../../../src/broker/metadata/directories/meta-properties.ts';
import { NEW_CLUSTER_VERSION } from '../../../src/broker/metadata/releases.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { golden } from './golden.ts';
import { TestNode } from './test-node.ts';

describe('meta.properties', () => {
  it('written by Kafka is parsed and written back unchanged', () => {
    const text = golden('meta.properties').toString();
    const properties = parseMetaProperties(text, 'meta.properties');
    expect(properties).toEqual({
      clusterId: '7UVVDNtLR1a0_QyKpxNLMQ',
      nodeId: 1,
      directoryId: 'Q1UIpZscRr62diCh2hCYZw',
    });
    expect(formatMetaProperties(properties, Date.parse('2026-11-23T18:54:20Z'))).toBe(text);
  });

  it.each([
    ['version=0\nbroker.id=1\ncluster.id=x\n', 'ZooKeeper'],
    ['version=0\nbroker.id=1001\n', 'remove its volume'],
    ['version=2\nnode.id=1\ncluster.id=x\n', 'has version 2; only version 1 is supported'],
    ['version=1\nnode.id=1\n', 'has no cluster.id'],
    ['version=1\nnode.id=one\ncluster.id=x\n', 'has node.id "one"'],
    ['', 'has version none'],
  ])('is rejected if it contains %j', (text, sentence) => {
    expect(() => parseMetaProperties(text, 'meta.properties')).toThrow(sentence);
  });
});

describe("a node's data directories", () => {
  let test: TestNode;
  beforeEach(() => {
    test = new TestNode();
  });
  afterEach(() => test.remove());

  const metaProperties = () => join(test.logDir, 'meta.properties');

  it('are formatted once, with the given cluster ID', async () => {
    const node = await test.start({ clusterId: 'iYoa2hTtRsGZ0XrC9bBtJQ' });
    await node.close();
    const before = readFileSync(metaProperties(), 'utf8');
    const again = await test.start();
    expect(again.clusterId).toBe('iYoa2hTtRsGZ0XrC9bBtJQ');
    expect(again.directoryIds).toEqual(node.directoryIds);
    expect(readFileSync(metaProperties(), 'utf8')).toBe(before);
  });

  it('are formatted only after the metadata directory has been formatted, so that a crash cannot leave them unusable', async () => {
    const other = join(test.directory, 'other');
    const isFinished: boolean[] = [];
    class Observed extends NodeFileSystem {
      override replaceFile(path: string, data: string | Buffer): Promise<void> {
        if (path === join(other, 'meta.properties')) isFinished.push(existsSync(metaProperties()));
        return super.replaceFile(path, data);
      }
    }
    await (await test.start({ logDirs: [test.logDir, other], fs: new Observed() })).close();
    expect(isFinished).toEqual([true]);
    rmSync(join(other, 'meta.properties'));
    await (await test.start({ logDirs: [test.logDir, other] })).close();
  });

  it('are rejected if they belong to another cluster or node', async () => {
    await (await test.start({ clusterId: 'iYoa2hTtRsGZ0XrC9bBtJQ' })).close();
    await expect(test.start({ clusterId: 'AYoa2hTtRsGZ0XrC9bBtJQ' })).rejects.toThrow(
      `${test.logDir} belongs to cluster iYoa2hTtRsGZ0XrC9bBtJQ, but the configuration specifies AYoa2hTtRsGZ0XrC9bBtJQ`,
    );
    await expect(test.start({ nodeId: 2 })).rejects.toThrow(`${test.logDir} belongs to node 1, and this is node 2`);
  });

  it('are rejected if two of them belong to different clusters', async () => {
    await (await test.start()).close();
    const other = join(test.directory, 'other');
    mkdirSync(other);
    const properties = { clusterId: 'iYoa2hTtRsGZ0XrC9bBtJQ', nodeId: 1, directoryId: 'Q1UIpZscRr62diCh2hCYZw' };
    writeFileSync(join(other, 'meta.properties'), formatMetaProperties(properties, 0));
    await expect(test.start({ logDirs: [test.logDir, other] })).rejects.toThrow('belongs to cluster');
  });

  it('may include a newly added directory', async () => {
    await (await test.start()).close();
    const added = join(test.directory, 'added');
    const node = await test.start({ logDirs: [test.logDir, added] });
    const text = readFileSync(join(added, 'meta.properties'), 'utf8');
    expect(parseMetaProperties(text, '')).toEqual({
      clusterId: node.clusterId,
      nodeId: 1,
      directoryId: node.directoryIds.get(added),
    });
  });

  it('are rejected if the metadata directory is new but the other directories are not', async () => {
    await (await test.start()).close();
    const added = join(test.directory, 'added');
    await expect(test.start({ logDirs: [test.logDir, added], metadataLogDir: added })).rejects.toThrow(
      `${added} has no meta.properties, but ${test.logDir} has`,
    );
  });

  it('are rejected if one is a copy of another', async () => {
    await (await test.start()).close();
    const copy = join(test.directory, 'copy');
    mkdirSync(copy);
    writeFileSync(join(copy, 'meta.properties'), readFileSync(metaProperties()));
    await expect(test.start({ logDirs: [test.logDir, copy] })).rejects.toThrow('have the same directory.id');
  });

  it('are not formatted if a metadata log exists without meta.properties', async () => {
    await (await test.start()).close();
    writeFileSync(join(test.logDir, '__cluster_metadata-0', '00000000000000000000.log'), 'x');
    rmSync(metaProperties());
    await expect(test.start()).rejects.toThrow('holds a metadata log but no meta.properties');
  });

  it('are formatted again if an earlier attempt to format them was interrupted', async () => {
    await (await test.start()).close();
    rmSync(metaProperties());
    test.disk.bytes = Buffer.alloc(0);
    const node = await test.startBroker();
    expect(node.image().features.get('metadata.version')).toBe(NEW_CLUSTER_VERSION);
  });

  it('that were formatted for static voters are rejected if the quorum configuration is missing, unless this node was the only voter', async () => {
    await (await test.start()).close();
    const directory = join(test.logDir, '__cluster_metadata-0');
    rmSync(join(directory, '00000000000000000000-0000000000.checkpoint'));
    test.disk.bytes = Buffer.alloc(0);
    const state = (ids: readonly number[]) =>
      JSON.stringify({
        clusterId: '',
        leaderId: 1,
        leaderEpoch: 1,
        votedId: -1,
        appliedOffset: 0,
        currentVoters: ids.map((voterId) => ({ voterId })),
        data_version: 0,
      });
    writeFileSync(join(directory, 'quorum-state'), state([1, 2, 3]));
    await expect(test.start()).rejects.toThrow('names no voters, and neither does the configuration');
    writeFileSync(join(directory, 'quorum-state'), state([1]));
    expect((await test.start()).quorum.isLeader).toBe(true);
  });

  it('are rejected on a standalone node if the quorum has other voters', async () => {
    await (await test.start()).close();
    const text = readFileSync(metaProperties(), 'utf8');
    writeFileSync(metaProperties(), text.replace(/directory\.id=.*/, 'directory.id=Q1UIpZscRr62diCh2hCYZw'));
    await expect(test.start()).rejects.toThrow('can only lead a quorum of which it is the sole voter');
  });
});
