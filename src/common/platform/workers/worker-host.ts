/** Runs inside a worker thread and executes its jobs one after another. */
import { parentPort } from 'node:worker_threads';
import { type Job, runToEnd } from './executor.ts';
import type { ErrorCodec, JobMessage, OutcomeMessage } from './worker-messages.ts';

// biome-ignore lint/suspicious/noExplicitAny: each job knows its own input, which its caller was held to.
type AnyJob = Job<any, unknown>;

/** Runs the jobs that are sent to this thread. Call it once, in the worker's entry point. */
export function serveJobs(jobs: readonly AnyJob[], errors: ErrorCodec): void {
  if (parentPort === null) throw new Error('serveJobs() must run in a worker thread');
  const port = parentPort;
  const byName = new Map(jobs.map((job) => [job.name, job]));
  port.on('message', ({ job, input }: JobMessage) => {
    let outcome: OutcomeMessage;
    try {
      const found = byName.get(job);
      if (found === undefined) throw new Error(`unknown worker job ${job}`);
      outcome = { output: runToEnd(found.run(input)) };
    } catch (error) {
      outcome = { error: errors.encode(error) };
    }
    port.postMessage(outcome, 'output' in outcome ? memoryOf(outcome.output) : []);
  });
}

/**
 * Returns the memory to transfer with a job's output. If the output is a view that spans its whole ArrayBuffer, that
 * buffer is transferred instead of being copied.
 */
function memoryOf(output: unknown): ArrayBuffer[] {
  if (!ArrayBuffer.isView(output) || !(output.buffer instanceof ArrayBuffer)) return [];
  return output.byteLength === output.buffer.byteLength ? [output.buffer] : [];
}
