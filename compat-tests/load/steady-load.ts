/** Steady traffic for long runs: a topic with retention, a compacted topic, and transactions, each with a consumer. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { batches, buildBatch } from 'samsa-kafka/protocol';
import { Raw, type Requester } from '../harness/raw/connection.ts';
import { RawProducer } from '../harness/raw/producer.ts';
import { isShort } from '../harness/suite.ts';

interface Load {
  readonly topic: string;
  readonly partitions: number;
  readonly configs: Record<string, string | number>;
  readonly everyMs: number;
  /** Resolves with a function that writes to a partition. `sent` counts the earlier calls. */
  readonly open: (request: Requester) => Promise<(index: number, sent: number) => Promise<void>>;
  readonly onLatency?: (ms: number) => void;
}

const TIMEOUT_MS = 120_000;
const MIB = 1024 ** 2;
const VALUE = Buffer.alloc(1024, 'v');
const KEYS = 5000;

/**
 * Runs until `endMs`, and checks that retention and compaction have kept the topics small, unless the run is short.
 * @param onLatency receives the milliseconds from when a batch of the first topic was due until its consumer had it
 */
export async function runSteadyLoad(address: string, endMs: number, onLatency: (ms: number) => void) {
  const retention = { 'segment.bytes': 4 * MIB, 'retention.bytes': 8 * MIB };
  const compaction = { 'segment.bytes': MIB, 'cleanup.policy': 'compact' };
  const keyed = (key: number) => ({ timestamp: Date.now(), key: Buffer.from(`${key % KEYS}`), value: VALUE });
  const produce =
    (topic: string, count: number): Load['open'] =>
    async (request) =>
    async (index, sent) => {
      const records = buildBatch(Array.from({ length: count }, (_, at) => keyed(sent * count + at)));
      const topicData = [{ name: topic, partitionData: [{ index, records }] }];
      const body = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData };
      assert.equal((await request('Produce', 12, body)).responses[0]!.partitionResponses[0]!.errorCode, 0);
    };
  const transact: Load['open'] = async (request) => {
    const producer = await RawProducer.init(request, 'steady');
    return async (index, sent) => {
      await producer.send('transactional', index, Array(20).fill(VALUE));
      await producer.end(sent % 5 > 0);
    };
  };
  const loads = [
    { topic: 'retained', partitions: 16, configs: retention, everyMs: 20, open: produce('retained', 40), onLatency },
    { topic: 'compacted', partitions: 2, configs: compaction, everyMs: 200, open: produce('compacted', 50) },
    { topic: 'transactional', partitions: 2, configs: retention, everyMs: 200, open: transact },
  ];
  await Promise.all(loads.map((load) => runLoad(address, endMs, load)));
}

async function runLoad(address: string, endMs: number, { topic, partitions, configs, everyMs, open, onLatency }: Load) {
  const options = { responseTimeoutMs: TIMEOUT_MS, clientId: topic };
  const writer = await Raw.connect(address, options);
  const reader = await Raw.connect(address, options);
  const { request } = writer;
  const values = Object.entries(configs).map(([name, value]) => ({ name, value: `${value}` }));
  const created = { name: topic, numPartitions: partitions, replicationFactor: 1, configs: values };
  assert.equal(
    (await request('CreateTopics', 7, { topics: [created], timeoutMs: TIMEOUT_MS })).topics[0]!.errorCode,
    0,
  );
  const send = await open(request);
  const dueTimes = Array.from({ length: partitions }, (): number[] => []);
  const offsets = Array<number>(partitions).fill(0);
  let readBytes = 0;

  const write = async () => {
    const startMs = performance.now();
    for (let sent = 0; Date.now() < endMs; sent++) {
      const dueMs = startMs + sent * everyMs;
      await sleep(Math.max(dueMs - performance.now(), 0));
      // A timer may fire up to a millisecond early.
      if (onLatency !== undefined) dueTimes[sent % partitions]!.push(Math.min(dueMs, performance.now()));
      await send(sent % partitions, sent);
    }
  };
  const read = async () => {
    while (Date.now() < endMs) {
      const wanted = offsets.map((fetchOffset, partition) => ({ partition, fetchOffset, partitionMaxBytes: MIB }));
      const limits = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * MIB, isolationLevel: 1, sessionEpoch: -1 };
      const { responses } = await reader.request('Fetch', 12, { ...limits, topics: [{ topic, partitions: wanted }] });
      for (const { partitionIndex, errorCode, records } of responses[0]!.partitions) {
        assert.equal(errorCode, 0, `a fetch of ${topic}-${partitionIndex}`);
        readBytes += records!.length;
        for (const batch of batches(records!)) {
          assert.equal(batch.baseOffset, offsets[partitionIndex], `the next batch of ${topic}-${partitionIndex}`);
          offsets[partitionIndex] = batch.nextOffset;
          onLatency?.(performance.now() - dueTimes[partitionIndex]!.shift()!);
        }
      }
    }
  };
  try {
    await Promise.all([write(), read()]);
    const { results } = await request('DescribeLogDirs', 4, { topics: [{ topic, partitions: [...offsets.keys()] }] });
    const stored = results[0]!.topics[0]!.partitions.reduce((sum, { partitionSize }) => sum + Number(partitionSize), 0);
    console.log(`${topic}: ${(readBytes / 1e6).toFixed(0)} MB read, ${(stored / 1e6).toFixed(0)} MB stored`);
    assert.ok(isShort || stored < readBytes / 2, `most of ${topic} is still stored; a run needs at least 20 minutes`);
  } finally {
    writer.close();
    reader.close();
  }
}
