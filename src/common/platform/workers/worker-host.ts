/** Runs inside a worker thread and executes its jobs one after another. */
import { constants, getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { freeMemory } from '../free-memory.ts';
import { type Job, runToEnd } from './executor.ts';
import type { ErrorCodec, JobMessage, OutcomeMessage } from './worker-messages.ts';

// biome-ignore lint/suspicious/noExplicitAny: each job knows its own input, which its caller was held to.
type AnyJob = Job<any, unknown>;

/** Runs the jobs that are sent to this thread. Call it once, in the worker's entry point. */
export function serveJobs(jobs: readonly AnyJob[], errors: ErrorCodec): void {
  if (parentPort === null) throw new Error('serveJobs() must run in a worker thread');
  if (workerData?.isBackground === true) lowerPriority();
  const port = parentPort;
  const byName = new Map(jobs.map((job) => [job.name, job]));
  port.on('message', ({ job, input, transfer }: JobMessage) => {
    let outcome: OutcomeMessage;
    try {
      const found = byName.get(job);
      if (found === undefined) throw new Error(`unknown worker job ${job}`);
      outcome = { output: runToEnd(found.run(input)) };
    } catch (error) {
      outcome = { error: errors.encode(error) };
    }
    port.postMessage(outcome, 'output' in outcome ? memoryOf(outcome.output) : []);
    for (const buffer of transfer) freeMemory({ buffer });
  });
}

/** Only Linux has a priority per thread. Elsewhere, `setPriority` would affect the whole process. */
function lowerPriority(): void {
  if (process.platform !== 'linux') return;
  const { PRIORITY_BELOW_NORMAL, PRIORITY_LOW } = constants.priority;
  try {
    setPriority(Math.min(getPriority() + PRIORITY_BELOW_NORMAL, PRIORITY_LOW));
  } catch {
    // A sandbox may forbid the call, in which case the thread keeps its priority.
  }
}

/**
 * Returns the memory to transfer with a job's output. If the output is a view that spans its whole ArrayBuffer, that
 * buffer is transferred instead of being copied.
 */
function memoryOf(output: unknown): ArrayBuffer[] {
  if (!ArrayBuffer.isView(output) || !(output.buffer instanceof ArrayBuffer)) return [];
  return output.byteLength === output.buffer.byteLength ? [output.buffer] : [];
}
