/** A script that runs one job without closing the executor, to test that the process still exits. */
import { WorkerExecutor } from '../../../src/common/platform/workers/worker-executor.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { double, errors } from './executor-jobs.ts';

const executor = new WorkerExecutor({ file: process.argv[2]!, errors, idleMs: NEVER_MS });
void executor.run(double, 21).then((response) => console.log(response));
