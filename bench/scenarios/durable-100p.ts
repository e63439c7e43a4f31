/**
 * Compares Samsa with disk flushing enabled against Samsa and Apache Kafka with flushing disabled. It flushes even in a
 * run with `--in-memory`.
 */
import { startOnDisk } from '../support/brokers.ts';
import { produceScenario } from '../support/produce.ts';
import type { Scenario } from '../support/scenarios.ts';

export default {
  ...produceScenario({
    title:
      'raw loader, real disk, 100 partitions, 4 KB batches, 16 connections, 5 in flight each; only "samsa" flushes before it acknowledges',
    partitions: 100,
    connections: 16,
    inFlight: 5,
    recordBytes: 1000,
    records: 4,
  }),
  alsoAgainst: ['unflushed'],
  start(name, where) {
    const isDurable = name !== 'unflushed';
    return startOnDisk(name, { ...where, isDurable });
  },
} satisfies Scenario;
