import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { batches } from '../../../protocol/records/batch.ts';
import type { MetadataImage } from '../../../src/broker/metadata/image/image.ts';
import { decodeRecord } from '../../../src/broker/metadata/image/records.ts';
import { NEW_CLUSTER_VERSION } from '../../../src/broker/metadata/releases.ts';
import { defaultSnapshotConfig } from '../../../src/broker/metadata/snapshot-generator.ts';
import { buildCheckpoint, parseCheckpoint } from '../../../src/broker/raft/checkpoint.ts';
import { openRaftLog } from '../../../src/broker/raft/open-raft-log.ts';
import { requestsTo } from '../../support/controller.ts';
import { eventually } from '../../support/eventually.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { TestNode } from './test-node.ts';

const topic = (name: string, numPartitions = 2) => ({
  name,
  numPartitions,
  replicationFactor: 1,
  assignments: [],
  configs: [{ name: 'retention.ms', value: '1000' }],
});

/** Returns the content of a metadata image, without its offset, epoch and controller ID. */
function content({ offset: _offset, epoch: _epoch, controllerId: _id, configs: _configs, ...fields }: MetadataImage) {
  return fields;
}

describe('metadata snapshots', () => {
  let test: TestNode;
  beforeEach(() => {
    test = new TestNode();
  });
  afterEach(() => test.remove());

  const eager = { ...defaultSnapshotConfig, maxBytes: 1 };
  const checkpoints = () =>
    readdirSync(join(test.logDir, '__cluster_metadata-0')).filter((name) => name.includes('.checkpoint'));
  /** Lists the complete snapshots, excluding the bootstrap checkpoint. */
  const written = () =>
    checkpoints().filter((name) => name.endsWith('.checkpoint') && !name.startsWith(`${'0'.repeat(20)}-`));

  it('hold the whole metadata image, so that it can be restored from a snapshot plus the log records after it', async () => {
    await test.startBroker({ openLog: openRaftLog, snapshotConfig: eager });
    const { controller } = test.node;
    await requestsTo(controller).createTopics({ topics: [topic('a'), topic('b', 3)], validateOnly: false });
    await requestsTo(controller).deleteTopics([{ name: 'a' }]);
    await requestsTo(controller).allocateProducerIds(1, test.life.epoch);
    await test.stopBroker();
    expect(written().length).toBeGreaterThan(0);
    const before = content(test.node.image());
    await test.start({ openLog: openRaftLog });
    // The controller re-registered after the restart.
    expect(content(test.node.image())).toEqual({ ...before, controllers: test.node.image().controllers });
    await test.node.close();
  });

  it('start with the feature records (metadata.version first), and list the voters in the header batch', async () => {
    await test.startBroker({ openLog: openRaftLog, snapshotConfig: eager });
    await requestsTo(test.node.controller).createTopics({ topics: [topic('a')], validateOnly: false });
    const end = test.node.image().offset + 1;
    await eventually(() => expect(Number(written().at(-1)?.slice(0, 20))).toBe(end));
    await test.stopBroker();
    const path = join(test.logDir, '__cluster_metadata-0', written().at(-1)!);
    const batches = parseCheckpoint(readFileSync(path), path);
    expect(batches[0]!.controls.map(({ type }) => type)).toEqual(['snapshotHeader', 'kraftVersion', 'kraftVoters']);
    const records = batches.flatMap(({ frames }) => frames.map(decodeRecord));
    expect(records[0]).toMatchObject({
      type: 'FeatureLevelRecord',
      value: { name: 'metadata.version', featureLevel: NEW_CLUSTER_VERSION },
    });
    const types = records.map(({ type }) => type).filter((type, i, all) => type !== all[i - 1]);
    expect(types).toEqual([
      'FeatureLevelRecord',
      'RegisterBrokerRecord',
      'RegisterControllerRecord',
      'TopicRecord',
      'PartitionRecord',
      'ConfigRecord',
    ]);
  });

  it('have batches of at most 8 MiB, so that Kafka can read them', { tags: 'long' }, async () => {
    await test.startBroker({ openLog: openRaftLog, snapshotConfig: eager });
    const value = 'x'.repeat(32_000);
    const resources = Array.from({ length: 600 }, (_, i) => ({
      resourceType: 16,
      resourceName: `subscription-${i}`,
      configs: [{ name: 'metrics', configOperation: 0, value }],
    }));
    await requestsTo(test.node.controller).incrementalAlterConfigs(resources, false);
    const end = test.node.image().offset + 1;
    await eventually(() => expect(Number(written().at(-1)?.slice(0, 20))).toBe(end));
    await test.stopBroker();
    const content = readFileSync(join(test.logDir, '__cluster_metadata-0', written().at(-1)!));
    const sizes = Array.from(batches(content), (batch) => batch.sizeInBytes);
    expect(sizes.reduce((sum, size) => sum + size)).toBeGreaterThan(600 * 32_000);
    expect(Math.max(...sizes)).toBeLessThan(8 * 1024 * 1024 + 64 * 1024);
  });

  it('are created only if the snapshot interval has elapsed and the metadata has changed', async () => {
    const hourly = { ...defaultSnapshotConfig, maxIntervalMs: 3_600_000 };
    await test.startBroker({ openLog: openRaftLog, snapshotConfig: hourly });
    await test.clock.advance(3_599_000);
    expect(written()).toEqual([]);
    await test.clock.advance(2_000);
    await test.stopBroker();
    expect(written()).toHaveLength(1);
  });

  it('are deleted oldest first when they exceed the size limit, along with the preceding log segments', async () => {
    const tight = { ...eager, retentionBytes: 0 };
    await test.startBroker({ openLog: openRaftLog, snapshotConfig: tight });
    for (let i = 0; i < 10; i++) {
      const before = written();
      await requestsTo(test.node.controller).createTopics({ topics: [topic(`t${i}`)], validateOnly: false });
      await eventually(() => expect(written()).not.toEqual(before));
    }
    await test.stopBroker();
    expect(checkpoints()).toHaveLength(1);
    expect(written()).toHaveLength(1);
    await test.start({ openLog: openRaftLog });
    expect(test.node.image().topicsByName.size).toBe(10);
    await test.node.close();
  });

  it('are deleted after metadata.max.retention.ms, even if no new snapshot is written', async () => {
    await test.startBroker({ openLog: openRaftLog, snapshotConfig: eager });
    await requestsTo(test.node.controller).createTopics({ topics: [topic('a')], validateOnly: false });
    await eventually(() => expect(written().length).toBeGreaterThan(0));
    await test.stopBroker();
    const before = checkpoints();
    expect(before.length).toBeGreaterThan(1);
    const snapshotConfig = { ...defaultSnapshotConfig, maxIntervalMs: 0, retentionMs: 600_000 };
    await test.start({ openLog: openRaftLog, snapshotConfig });
    await test.clock.advance(540_000);
    expect(checkpoints()).toEqual(before);
    // Each retention check waits for disk I/O, and the next check is scheduled one minute after the previous one
    // completes.
    await eventually(async () => {
      await test.clock.advance(60_000);
      expect(checkpoints()).toEqual(before.slice(-1));
    });
    await test.node.close();
    await test.start({ openLog: openRaftLog });
    expect([...test.node.image().topicsByName.keys()]).toEqual(['a']);
    await test.node.close();
  });

  it('are kept while the latest one is corrupt, so that the node can start without it', async () => {
    await test.startBroker({ openLog: openRaftLog, snapshotConfig: eager });
    await requestsTo(test.node.controller).createTopics({ topics: [topic('a')], validateOnly: false });
    await eventually(() => expect(written().length).toBeGreaterThan(0));
    await test.stopBroker();
    const before = checkpoints();
    const lines: string[] = [];
    const snapshotConfig = { ...defaultSnapshotConfig, maxIntervalMs: 0, retentionBytes: 0 };
    await test.start({ openLog: openRaftLog, snapshotConfig, logger: linesLogger(lines) });
    const path = join(test.logDir, '__cluster_metadata-0', written().at(-1)!);
    writeFileSync(path, readFileSync(path).subarray(0, -1));
    await test.clock.advance(60_000);
    await eventually(() => expect(lines).toContain('deleting old snapshots failed'));
    await test.node.close();
    expect(checkpoints()).toEqual(before);
    rmSync(path);
    await test.start({ openLog: openRaftLog });
    expect([...test.node.image().topicsByName.keys()]).toEqual(['a']);
    await test.node.close();
  });

  it('are deleted if they are zeroed, once a later one is intact', async () => {
    await test.startBroker({ openLog: openRaftLog, snapshotConfig: eager });
    await eventually(() => expect(written().length).toBeGreaterThan(0));
    await test.stopBroker();
    const oldest = checkpoints().sort()[0]!;
    writeFileSync(join(test.logDir, '__cluster_metadata-0', oldest), Buffer.alloc(200));
    await test.start({ openLog: openRaftLog });
    await test.clock.advance(60_000);
    await eventually(() => expect(checkpoints()).not.toContain(oldest));
    await test.node.close();
  });

  it('are deleted if a crash left them incomplete, or if they are corrupt and the log has their records', async () => {
    await test.startBroker({ openLog: openRaftLog, snapshotConfig: eager });
    await requestsTo(test.node.controller).createTopics({ topics: [topic('a')], validateOnly: false });
    await test.stopBroker();
    const directory = join(test.logDir, '__cluster_metadata-0');
    writeFileSync(join(directory, '00000000000000009999-0000000001-12345.checkpoint.part'), 'half');
    await test.start({ openLog: openRaftLog });
    expect(checkpoints().filter((name) => name.endsWith('.part'))).toEqual([]);
    await test.node.close();
    const path = join(directory, written().at(-1)!);
    writeFileSync(path, readFileSync(path).subarray(0, -1));
    await test.start({ openLog: openRaftLog });
    expect([...test.node.image().topicsByName.keys()]).toEqual(['a']);
    await test.node.close();
  });
});

it('a checkpoint with bytes after its footer is rejected', () => {
  const whole = buildCheckpoint({ controls: [], records: [], lastContainedLogTimestamp: 0, now: 0 });
  expect(parseCheckpoint(whole, 'a.checkpoint')).toHaveLength(2);
  const withTail = Buffer.concat([whole, whole.subarray(0, 20)]);
  expect(() => parseCheckpoint(withTail, 'a.checkpoint')).toThrow('a.checkpoint is not a complete checkpoint');
});
