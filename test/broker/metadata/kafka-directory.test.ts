import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { decodeRecord } from '../../../src/broker/metadata/image/records.ts';
import { parseCheckpoint } from '../../../src/broker/raft/checkpoint.ts';
import { lacksTar } from '../../support/platform.ts';
import { golden } from './golden.ts';
import { TestNode } from './test-node.ts';

interface Expected {
  readonly clusterId: string;
  readonly features: Record<string, number>;
  readonly topics: Record<string, { id: string; configs: Record<string, string>; partitions: number }>;
}

const expected: Expected = JSON.parse(golden('expected.json').toString());
const FIRST = '00000000000000000000-0000000000.checkpoint';

describe('a data directory written by Apache Kafka', () => {
  let test: TestNode;
  beforeEach(() => {
    test = new TestNode();
    const metadata = join(test.logDir, '__cluster_metadata-0');
    mkdirSync(metadata, { recursive: true });
    for (const name of ['meta.properties', 'bootstrap.checkpoint']) {
      writeFileSync(join(test.logDir, name), golden(name));
    }
    for (const name of ['quorum-state', FIRST]) writeFileSync(join(metadata, name), golden(name));
    writeFileSync(join(test.logDir, '.kafka_cleanshutdown'), '{"version":0,"brokerEpoch":14}');
    test.disk.bytes = golden('00000000000000000000.log');
  });
  afterEach(() => test.remove());

  it('loads with its topics, IDs, configs and features', async () => {
    const node = await test.start();
    const image = node.image();
    expect(node.clusterId).toBe(expected.clusterId);
    expect(Object.fromEntries(image.features)).toEqual(expected.features);
    const internal = ['__consumer_offsets', '__transaction_state'];
    expect([...image.topicsByName.keys()].sort()).toEqual([...Object.keys(expected.topics), ...internal].sort());
    for (const [name, topic] of Object.entries(expected.topics)) {
      const found = image.topicsByName.get(name);
      expect(found?.id).toBe(topic.id);
      expect(image.topicsById.get(topic.id)).toBe(found);
      expect([...(found?.partitions.keys() ?? [])]).toEqual(Array.from({ length: topic.partitions }, (_, i) => i));
      expect(Object.fromEntries(image.configs(ConfigResourceType.TOPIC, name))).toEqual(topic.configs);
    }
    expect(image.nextProducerId).toBe(1000);
    expect(image.configs(ConfigResourceType.BROKER, '').get('log.cleaner.threads')).toBe('2');
  });

  it("shows the effects of Kafka's controlled shutdown: partitions have no leader, and their leader epoch is one higher", async () => {
    const image = (await test.start()).image();
    for (const topic of image.topicsById.values()) {
      for (const partition of topic.partitions.values()) {
        expect(partition).toMatchObject({ leader: -1, leaderEpoch: 1, partitionEpoch: 1, isr: [], elr: [1] });
        expect(partition).toMatchObject({ replicas: [1], directories: ['Q1UIpZscRr62diCh2hCYZw'], lastKnownElr: [1] });
      }
    }
    expect(image.brokers.get(1)).toMatchObject({ epoch: 14, fenced: true, inControlledShutdown: true });
  });

  it('loads with its SCRAM credential and quota', async () => {
    const image = (await test.start()).image();
    expect([...image.scramCredentials.values()]).toMatchObject([{ user: 'alice', mechanism: 1, iterations: 4096 }]);
    expect([...image.clientQuotas.values()]).toEqual([
      { entity: new Map([['user', 'alice']]), values: new Map([['producer_byte_rate', 1048576]]) },
    ]);
  });

  it('lets Samsa continue from where Kafka stopped, with the next quorum epoch, broker epoch and leader epochs', async () => {
    const node = await test.startBroker();
    expect(node.quorum.epoch).toBe(2);
    // The records at offsets 182 to 184 start the new quorum epoch and update the voter set, because the voter's port
    // has changed. The record at offset 185 registers the controller.
    expect(test.life.epoch).toBe(186);
    const partition = node.image().topicsByName.get('plain')?.partitions.get(0);
    expect(partition).toMatchObject({
      leader: 1,
      leaderEpoch: 2,
      partitionEpoch: 2,
      isr: [1],
      elr: [],
      lastKnownElr: [],
      formerReplicas: [],
      lossEpoch: -1,
    });
    expect(partition?.leaderRecoveryState).toBe(0);
    const state = readFileSync(join(test.logDir, '__cluster_metadata-0', 'quorum-state'), 'utf8');
    expect(state).toBe(golden('quorum-state').toString().replace('"leaderEpoch":1', '"leaderEpoch":2'));
  });

  it('has its partition leaders marked as recovering after an unclean shutdown', async () => {
    await test.fs.remove(join(test.logDir, '.kafka_cleanshutdown'));
    const node = await test.startBroker();
    const partition = node.image().topicsByName.get('plain')?.partitions.get(0);
    expect(partition).toMatchObject({ leader: 1, leaderEpoch: 2, partitionEpoch: 3, leaderRecoveryState: 1 });
  });
});

describe('an empty directory', () => {
  let test: TestNode;
  beforeEach(() => {
    test = new TestNode();
  });
  afterEach(() => test.remove());

  it.skipIf(lacksTar)('is formatted with the same checkpoint and properties that Kafka writes', async () => {
    await test.start();
    const archive = join(import.meta.dirname, '../../golden/formatted-directories/standalone.tar.gz');
    const kafkas = (path: string): Buffer => execFileSync('tar', ['xzOf', archive, path]);
    const content = (data: Buffer) =>
      parseCheckpoint(data, FIRST).map(({ controls, frames, epoch }) => ({
        controls: controls.map(({ type }) => type),
        // Compare only the feature records, because the data that Kafka wrote also contains a SCRAM user.
        records: frames.map(decodeRecord).filter(({ type }) => type === 'FeatureLevelRecord'),
        epoch,
      }));
    const own = readFileSync(join(test.logDir, '__cluster_metadata-0', FIRST));
    expect(content(own)).toEqual(content(kafkas(`__cluster_metadata-0/${FIRST}`)));
    const names = (data: Buffer) =>
      data
        .toString()
        .split('\n')
        .map((line) => line.replace(/^#\w.*|(?<==).*/, ''));
    expect(names(readFileSync(join(test.logDir, 'meta.properties')))).toEqual(names(kafkas('meta.properties')));
  });
});
