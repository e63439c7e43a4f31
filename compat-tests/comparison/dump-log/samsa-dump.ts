/** Exports Samsa's dump-log implementation and the random log generator for the comparison. */
export { dumpLogFiles } from '../../../src/cli/dump-log/dump-log.ts';
export { RandomBatches, runSamsa } from '../compaction/samsa-log.ts';
