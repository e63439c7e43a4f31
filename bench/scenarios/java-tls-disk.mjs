import { startWithTls } from '../support/brokers.mjs';
import { perfToolsScenario } from '../support/java.mjs';

export default {
  ...perfToolsScenario({
    title: 'Java perf tools over TLS, 12 partitions on disk, records of 1 KB: produce as fast as it goes, then consume',
    partitions: 12,
    recordBytes: 1024,
    warmupRecords: 200_000,
    records: 300_000,
  }),
  start: startWithTls,
};
