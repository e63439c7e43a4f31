/** The throughput of compressed JSON, which a broker must decompress to validate. */
import type { BenchBroker } from '../support/brokers.ts';
import { holdMemory } from '../support/held-memory.ts';
import { orderBatch } from '../support/orders.ts';
import { runProduceLoad } from '../support/produce.ts';
import type { Scenario, Timing } from '../support/scenarios.ts';
import type { Figures } from '../support/table.ts';

const CODECS = ['zstd', 'gzip', 'lz4', 'snappy'] as const;
const BATCH_RECORDS = [100, 2500] as const;
const LOAD = { partitions: 4, connections: 4, inFlight: 4 };
/** The JVM recompiles shared code when it meets another codec, so the warm-up returns to each one. */
const WARMUP_PASSES = 2;

export default {
  title: 'raw loader, messages/s of JSON compressed by librdkafka, 4 partitions, 4 connections, 4 in flight each',
  maxRounds: 3,
  async warmUp(broker, totalSeconds) {
    const seconds = totalSeconds / (WARMUP_PASSES * CODECS.length * BATCH_RECORDS.length);
    for (let pass = 0; pass < WARMUP_PASSES; pass++) {
      await produceEachBatch(broker, { warmupSeconds: 0, seconds });
    }
  },
  run(broker, timing) {
    holdMemory();
    return produceEachBatch(broker, timing);
  },
} satisfies Scenario;

async function produceEachBatch(broker: BenchBroker, timing: Timing): Promise<Figures> {
  const figures: Figures = {};
  for (const records of BATCH_RECORDS) {
    for (const codec of CODECS) {
      const batch = await orderBatch(broker, codec, records);
      const load = { ...LOAD, batchBase64: batch.toString('base64'), records };
      const { messagesPerSecond } = await runProduceLoad(broker, load, timing);
      figures[`${codec}Batch${records}PerSecond`] = messagesPerSecond;
    }
  }
  return figures;
}
