/**
 * Prints the bytes of old garbage per round, for garbage.test.ts. The broker is embedded, so it runs without the V8
 * flags of `samsa start`.
 */
import assert from 'node:assert/strict';
import { getHeapSpaceStatistics } from 'node:v8';
import { startBroker } from 'samsa-kafka';
import { buildBatch } from 'samsa-kafka/protocol';
import { Raw } from '../harness/raw/connection.ts';

const PARTITIONS = 16;
/** Enough for the tail caches and the trace buffer to reach their final size. */
const WARM_UP_ROUNDS = 4000;
const ROUNDS = 2000;

assert.ok(gc, 'this program needs --expose-gc');

const broker = await startBroker({ topics: { steady: PARTITIONS }, storage: 'temporary' });
const producer = await Raw.connect(broker.bootstrapServers);
const consumer = await Raw.connect(broker.bootstrapServers);
const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.alloc(10_000) }]);
const offsets = Array<number>(PARTITIONS).fill(0);
const session = { sessionId: 0, sessionEpoch: 0 };
try {
  for (let at = 0; at < WARM_UP_ROUNDS; at++) await round(at % PARTITIONS);
  gc();
  for (let at = 0; at < ROUNDS; at++) await round(at % PARTITIONS);
  // Whatever survives two scavenges is in the old generation.
  for (let at = 0; at < 2; at++) gc({ type: 'minor' });
  const before = oldBytes();
  gc();
  const bytes = Math.round((before - oldBytes()) / ROUNDS);
  process.stdout.write(`${bytes}`);
} finally {
  producer.close();
  consumer.close();
  await broker.close();
}

function oldBytes() {
  const { space_used_size } = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')!;
  return space_used_size + process.memoryUsage().arrayBuffers;
}

async function round(index: number) {
  const topicData = [{ name: 'steady', partitionData: [{ index, records }] }];
  const produce = () =>
    producer.request('Produce', 12, { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData });
  let [bytes, { responses }] = await Promise.all([fetchBytes(), produce()]);
  assert.equal(responses[0]!.partitionResponses[0]!.errorCode, 0);
  // The wait may have expired before the record arrived.
  if (bytes === 0) bytes = await fetchBytes();
  assert.equal(bytes, records.length);
  offsets[index]!++;
}

async function fetchBytes() {
  const partitions = offsets.map((fetchOffset, partition) => ({ partition, fetchOffset, partitionMaxBytes: 1e6 }));
  const request = { maxWaitMs: 500, minBytes: 1, maxBytes: 1e7, ...session, topics: [{ topic: 'steady', partitions }] };
  const { sessionId, responses } = await consumer.request('Fetch', 12, request);
  Object.assign(session, { sessionId, sessionEpoch: session.sessionEpoch + 1 });
  return responses.flatMap((topic) => topic.partitions).reduce((sum, read) => sum + read.records!.length, 0);
}
