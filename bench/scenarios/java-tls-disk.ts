import { startWithTls } from '../support/brokers.ts';
import { perfToolsScenario } from '../support/java.ts';
import type { Scenario } from '../support/scenarios.ts';

export default {
  ...perfToolsScenario({
    title: 'Java perf tools over TLS, 12 partitions on disk, records of 1 KB: produce as fast as it goes, then consume',
    partitions: 12,
    recordBytes: 1024,
    warmupRecords: 200_000,
    records: 300_000,
  }),
  start: startWithTls,
} satisfies Scenario;
