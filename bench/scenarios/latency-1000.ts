import { javaLatencyScenario } from '../support/java.ts';

export default javaLatencyScenario({
  title: 'Java client, end to end, 1,000 records of 100 B a second one at a time, linger.ms=0, acks=all',
  partitions: 1,
  rate: 1000,
  recordBytes: 100,
  lingerMs: 0,
  seconds: 5,
});
