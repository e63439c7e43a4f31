/** Runs inside a worker thread and executes its jobs one after another. */
import { constants, getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { freeMemory } from '../free-memory.ts';
import { COLLECT_GARBAGE, type Job } from './executor.ts';
import { GarbageLimit } from './garbage.ts';
import type { ErrorCodec, JobMessage, OutcomeMessage } from './worker-messages.ts';

// biome-ignore lint/suspicious/noExplicitAny: each job knows its own input, which its caller was held to.
type AnyJob = Job<any, unknown>;

/**
 * Runs the jobs that are sent to this thread. Call it once, in the worker's entry point.
 * @param dropCaches releases memory that the jobs keep for reuse
 */
export function serveJobs(jobs: readonly AnyJob[], errors: ErrorCodec, dropCaches = (): void => {}): void {
  if (parentPort === null) throw new Error('serveJobs() must run in a worker thread');
  if (workerData?.isBackground === true) lowerPriority();
  const port = parentPort;
  const byName = new Map(jobs.map((job) => [job.name, job]));
  const garbage = new GarbageLimit(dropCaches);

  async function serve({ job, input, transfer }: JobMessage): Promise<void> {
    let outcome: OutcomeMessage;
    let memory: ArrayBuffer[] = [];
    try {
      const found = byName.get(job);
      if (found === undefined) throw new Error(`unknown worker job ${job}`);
      const output = await runJob(found, input, garbage);
      memory = (found.buffersOf?.(output) ?? [output]).flatMap(memoryOf);
      outcome = { output };
    } catch (error) {
      outcome = { error: errors.encode(error) };
    }
    // The next large job may start as soon as the outcome has arrived.
    await garbage.check();
    port.postMessage(outcome, memory);
    for (const buffer of transfer) freeMemory({ buffer });
  }

  port.on('message', (message: JobMessage) => void serve(message));
}

async function runJob(job: AnyJob, input: unknown, garbage: GarbageLimit): Promise<unknown> {
  for (const steps = job.run(input); ;) {
    const collecting = garbage.check();
    if (collecting !== undefined) await collecting;
    const step = steps.next();
    if (step.done === true) return step.value;
    if (step.value === COLLECT_GARBAGE) await garbage.collectAll();
    else step.value?.block();
  }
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
 * Returns the memory to transfer with a part of a job's output. If it is a view that spans its whole ArrayBuffer, that
 * buffer is transferred instead of being copied.
 */
function memoryOf(output: unknown): ArrayBuffer[] {
  if (!ArrayBuffer.isView(output) || !(output.buffer instanceof ArrayBuffer)) return [];
  return output.byteLength === output.buffer.byteLength ? [output.buffer] : [];
}
