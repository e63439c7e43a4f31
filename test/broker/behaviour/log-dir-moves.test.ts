import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { batches, records as recordsOf } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import * as api from '../../support/apis.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { HeldFileSystem } from '../log/held-writes.ts';

async function produce(client: RawClient, value: string): Promise<void> {
  const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.from(value) }]);
  const { responses } = await client.request(api.produce, 9, {
    acks: -1,
    timeoutMs: NEVER_MS,
    transactionalId: null,
    topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }],
  });
  expect(responses[0]!.partitionResponses[0]!.errorCode).toBe(0);
}

async function values(client: RawClient): Promise<string[]> {
  const { responses } = await client.request(api.fetch, 11, {
    replicaId: -1,
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 1_000_000,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    forgottenTopicsData: [],
    rackId: '',
    topics: [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }] }],
  });
  const { errorCode, records } = responses[0]!.partitions[0]!;
  expect(errorCode).toBe(0);
  const found = records === null ? [] : [...batches(records)].flatMap((batch) => [...recordsOf(batch)]);
  return found.map(({ value }) => String(value));
}

/**
 * Returns the log directories that hold a current replica of the topic, and those that hold a future replica (the
 * destination of a move).
 */
async function places(client: RawClient): Promise<{ logs: string[]; futures: string[] }> {
  const { results } = await client.request(api.describeLogDirs, 4, { topics: null });
  const inside = (isFuture: boolean): string[] =>
    results
      .filter(({ topics }) => topics.some(({ partitions }) => partitions.some((p) => p.isFutureKey === isFuture)))
      .map(({ logDir }) => logDir);
  return { logs: inside(false), futures: inside(true) };
}

const move = async (client: RawClient, path: string, name = 'orders') => {
  const dirs = [{ path, topics: [{ name, partitions: [0] }] }];
  const { results } = await client.request(api.alterReplicaLogDirs, 2, { dirs });
  return results[0]!.partitions[0]!.errorCode;
};

it('a replica can be moved to another log directory while it is being written to, and stays there', async () => {
  const first = await mkdtemp(join(tmpdir(), 'samsa-first-'));
  const second = await mkdtemp(join(tmpdir(), 'samsa-second-'));
  for (const path of [first, second]) onTestFinished(() => rm(path, { recursive: true, force: true }));
  const samsa = await startTestBroker({ 'log.dirs': `${first},${second}` });
  const client = await samsa.connect();
  await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }] });
  const sent: string[] = [];
  const send = async (): Promise<void> => {
    const value = `v${sent.length}`;
    await produce(client, value);
    sent.push(value);
  };
  for (let i = 0; i < 30; i++) await send();
  const [from] = (await places(client)).logs;
  const to = from === first ? second : first;

  expect(await move(client, '/nowhere')).toBe(ErrorCode.LOG_DIR_NOT_FOUND);
  expect(await move(client, '/nowhere', 'missing')).toBe(ErrorCode.LOG_DIR_NOT_FOUND);
  expect(await move(client, to, 'missing')).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  expect(await move(client, from!)).toBe(0);
  expect(await places(client)).toEqual({ logs: [from], futures: [] });

  expect(await move(client, to)).toBe(0);
  while ((await places(client)).logs[0] !== to) await send();
  for (let i = 0; i < 10; i++) await send();
  expect(await places(client)).toEqual({ logs: [to], futures: [] });
  expect(await values(client)).toEqual(sent);

  const again = await samsa.restart();
  const reader = await again.connect();
  expect(await places(reader)).toEqual({ logs: [to], futures: [] });
  expect(await values(reader)).toEqual(sent);
});

it('a topic can be deleted while a replica that is moving between log directories is doing its final flush', async () => {
  const settings = { listeners: 'PLAINTEXT://127.0.0.1:0', 'log.dirs': '/first,/second' };
  const { config } = loadBrokerConfig({ set: Object.entries(settings).map(([key, value]) => `${key}=${value}`) });
  const fs = new HeldFileSystem();
  const lines: string[] = [];
  const broker = await Broker.start({ config, fs, logger: linesLogger(lines) });
  onTestFinished(() => broker.stop());
  const client = await RawClient.connect(broker.boundListeners[0]!.port);
  onTestFinished(() => client.close());
  const topics = [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }];
  await client.request(api.createTopics, 7, { topics });
  await produce(client, 'copied first');
  const [from] = (await places(client)).logs;

  const firstFlush = fs.hold('sync', /-future\/.*\.log$/);
  expect(await move(client, resolve(from === resolve('/first') ? '/second' : '/first'))).toBe(0);
  await firstFlush;
  await produce(client, 'copied last, while appends wait');
  fs.release();
  await fs.hold('sync', /-future\/.*\.log$/);
  const deleted = client.request(api.deleteTopics, 6, { topics: [{ name: 'orders' }] });
  const observer = await RawClient.connect(broker.boundListeners[0]!.port);
  onTestFinished(() => observer.close());
  const isKnown = async (): Promise<boolean> => {
    const named = { topics: [{ name: 'orders' }], allowAutoTopicCreation: false };
    const found = await observer.request(api.metadata, 12, named);
    return found.topics[0]!.errorCode === 0;
  };
  await expect.poll(isKnown).toBe(false);
  fs.release();

  expect((await deleted).responses[0]!.errorCode).toBe(0);
  expect((await client.request(api.createTopics, 7, { topics })).topics[0]!.errorCode).toBe(0);
  await produce(client, 'of the new topic');
  expect(await values(client)).toEqual(['of the new topic']);
  expect((await places(client)).futures).toEqual([]);
  expect(lines.filter((line) => line.includes('could not report the failed log directories'))).toEqual([]);
});
