/** Compaction of the tiny batches that a slowly updated topic accumulates. The cost per batch dominates. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildBatch } from 'samsa-kafka/protocol';
import { timed, until } from '../../compat-tests/harness/wait.ts';
import { type BenchBroker, startBroker } from '../support/brokers.ts';
import type { Compression } from '../support/frames.ts';
import { produceOrders } from '../support/orders.ts';
import type { Scenario } from '../support/scenarios.ts';
import type { Figures } from '../support/table.ts';
import type { Topic } from '../support/topics.ts';

const ORDERS = { records: 120_000, batchRecords: 3, keys: 10_000 };
const SEGMENT_MS = 600_000;
const TIMEOUT_MS = 300_000;

export default {
  title: 'seconds to compact 40,000 batches of 3 JSON records with 10,000 keys, written by librdkafka',
  maxRounds: 3,
  // The measured time includes the wait for the cleaner's next check, which is up to 15 seconds by default.
  start: (name, where) => startBroker(name, where, ['log.cleaner.backoff.ms=20']),
  async run(broker) {
    const figures: Figures = {};
    for (const codec of ['none', 'zstd', 'gzip', 'lz4'] as const) {
      figures[`${codec}Seconds`] = await secondsToCompact(broker, codec);
    }
    return figures;
  },
} satisfies Scenario;

async function secondsToCompact(broker: BenchBroker, compression: Compression): Promise<number> {
  const topic = await broker.topics.create(1, { 'segment.ms': SEGMENT_MS });
  await produceOrders(broker, topic, { ...ORDERS, compression });

  // The active segment is never compacted. A timestamp beyond `segment.ms` rolls it.
  const timestamp = Date.now() + 2 * SEGMENT_MS;
  await topic.produce(buildBatch([{ timestamp, key: Buffer.from('roll'), value: null }]));

  await topic.setConfig('cleanup.policy', 'compact');
  const elapsedMs = await timed(() => until('compaction', () => isCompacted(broker, topic), TIMEOUT_MS));

  await topic.delete();
  return elapsedMs / 1000;
}

function isCompacted({ logDirectory }: BenchBroker, topic: Topic): boolean {
  const checkpoint = join(logDirectory, 'cleaner-offset-checkpoint');
  return existsSync(checkpoint) && readFileSync(checkpoint, 'utf8').includes(`${topic.name} 0 ${ORDERS.records}\n`);
}
