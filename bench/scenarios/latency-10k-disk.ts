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
    // Each round must include a background flush, which Samsa runs once a minute (ADR 0221).
    seconds: 62,
  }),
  maxRounds: 3,
  start: startOnDisk,
} satisfies Scenario;
