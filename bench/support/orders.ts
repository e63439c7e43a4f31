/**
 * Order events in JSON, written by librdkafka. Samsa's own encoders are not used, because the framing and window size
 * that a client chooses affect the cost of decompression.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { batches } from 'samsa-kafka/protocol';
import { outputOf } from '../../compat-tests/harness/commands.ts';
import { pythonWith } from '../../compat-tests/harness/install.ts';
import type { BenchBroker } from './brokers.ts';
import type { Compression } from './frames.ts';
import { verifyAll } from './produce.ts';
import type { Topic } from './topics.ts';

const PROGRAM = join(import.meta.dirname, '..', 'python', 'orders.py');
const FIRST_SEGMENT = '00000000000000000000.log';

interface Orders {
  readonly compression: Compression;
  readonly records: number;
  readonly batchRecords: number;
  /** The number of distinct keys to choose from. */
  readonly keys: number;
}

/** Fills partition 0 of an empty topic, and returns the contents of its first segment. */
export async function produceOrders(broker: BenchBroker, topic: Topic, orders: Orders): Promise<Buffer> {
  const { compression, records, batchRecords, keys } = orders;
  const args = [broker.address, topic.name, compression, records, batchRecords, keys].map(String);
  await outputOf([pythonWith('clients/librdkafka'), PROGRAM, ...args]);
  await verifyAll(topic, [{ messages: records }]);

  // librdkafka silently sends uncompressed batches if it thinks that the broker lacks the codec.
  const segment = readFileSync(join(broker.logDirectory, `${topic.name}-0`, FIRST_SEGMENT));
  const [first] = batches(segment);
  assert.equal(first?.compression, compression);
  assert.equal(first.count, batchRecords);
  return segment;
}

/** Returns one batch, for a load generator to send repeatedly. */
export async function orderBatch(broker: BenchBroker, compression: Compression, records: number): Promise<Buffer> {
  const topic = await broker.topics.create(1);
  const batch = await produceOrders(broker, topic, { compression, records, batchRecords: records, keys: 1_000_000 });
  await topic.delete();
  return batch;
}
