/** The busiest neighbour that a client library can be. It has its own JVM, whose pauses do not affect the service. */
import { holdMemory } from '../support/held-memory.ts';
import { MeasuringClient } from '../support/java.ts';
import type { Scenario } from '../support/scenarios.ts';
import type { Figures } from '../support/table.ts';

const SERVICE = { partitions: 1, rate: 1000, recordBytes: 100, lingerMs: 0 };
const BACKFILL_PARTITIONS = 6;

let service: MeasuringClient | undefined;
let backfill: MeasuringClient | undefined;

export default {
  title: 'Java client, end to end, 1,000 records per second beside a Java producer that backfills JSON at full speed',
  maxRounds: 3,
  kafkaWarmupSeconds: 30,
  async run({ address, topics }, { warmupSeconds, seconds }) {
    service ??= new MeasuringClient('Latency');
    backfill ??= new MeasuringClient('Backfill');
    const { partitions, rate, recordBytes, lingerMs } = SERVICE;
    const figures: Figures = {};
    holdMemory();
    for (const codec of ['none', 'lz4', 'zstd', 'gzip'] as const) {
      const live = await topics.create(partitions);
      const bulk = await topics.create(BACKFILL_PARTITIONS);
      await backfill.run([address, bulk.name, codec]);
      const workload = [address, live.name, partitions, rate, recordBytes, lingerMs, warmupSeconds, seconds];
      figures[`${codec}P99Ms`] = (await service.run<{ p99Ms: number }>(workload)).p99Ms;
      figures[`${codec}PerSecond`] = (await backfill.run<{ messagesPerSecond: number }>(['stop'])).messagesPerSecond;
      for (const topic of [live, bulk]) await topic.delete();
    }
    return figures;
  },
  end: () => Promise.all([service?.end(), backfill?.end()]),
} satisfies Scenario;
