import { startOnDisk } from '../support/brokers.ts';
import { javaLatencyScenario } from '../support/java.ts';
import type { Scenario } from '../support/scenarios.ts';

export default {
  ...javaLatencyScenario({
    title: 'Java client, end to end, 10,000 records of 1 KB per second over 16 partitions, linger.ms=1, on disk',
    partitions: 16,
    rate: 10_000,
    recordBytes: 1024,
    lingerMs: 1,
    seconds: 10,
  }),
  start: startOnDisk,
} satisfies Scenario;
