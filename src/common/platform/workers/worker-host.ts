/** Runs inside a worker thread and executes its jobs one after another. */
import { once } from 'node:events';
import { constants, getPriority, setPriority } from 'node:os';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { freeMemory } from '../free-memory.ts';
import { COLLECT_GARBAGE, type Job } from './executor.ts';
import { GarbageLimit } from './garbage.ts';
import {
  type ErrorCodec,
  type JobMessage,
  memoryOf,
  memoryOfBytes,
  type OutcomeMessage,
  type ReplyMessage,
} from './worker-messages.ts';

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
      const output = await runJob(found, input, garbage, port);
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

  port.on('message', (message: JobMessage | ReplyMessage) => {
    if ('job' in message) void serve(message);
  });
}

async function runJob(job: AnyJob, input: unknown, garbage: GarbageLimit, port: MessagePort): Promise<unknown> {
  let replied: unknown;
  for (const steps = job.run(input); ;) {
    const collecting = garbage.check();
    if (collecting !== undefined) await collecting;
    const step = steps.next(replied);
    if (step.done === true) return step.value;
    if (step.value === COLLECT_GARBAGE) await garbage.collectAll();
    replied = typeof step.value === 'object' ? await ask(port, step.value.message) : undefined;
  }
}

async function ask(port: MessagePort, message: unknown): Promise<unknown> {
  port.postMessage({ message }, memoryOfBytes(message));
  const [{ reply }] = await once(port, 'message');
  return reply;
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
