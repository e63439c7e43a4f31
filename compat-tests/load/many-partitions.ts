/** What the two files of the suite `partitions` share. `--partitions N` sets the count. */
import { suiteOptions } from '../harness/suite.ts';

export const partitions = Number(suiteOptions({ partitions: { type: 'string', default: '10000' } }).partitions);
export const limits = { startTimeoutMs: 120_000, stopTimeoutMs: 120_000 };
