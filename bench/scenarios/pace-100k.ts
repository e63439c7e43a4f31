import { perfToolsScenario } from '../support/java.ts';

export default perfToolsScenario({
  title: 'kafka-producer-perf-test, 100,000 records of 100 B a second through one partition',
  partitions: 1,
  recordBytes: 100,
  warmupRecords: 750_000,
  records: 500_000,
  throughput: 100_000,
});
