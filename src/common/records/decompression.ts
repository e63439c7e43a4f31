/**
 * Decompresses batches without blocking the event loop or using too much memory. A 1 MB batch can expand to a gigabyte,
 * and the decompressed size is not known in advance. Work therefore runs in one of three tiers: the event loop, the
 * shared worker threads, or a thread that runs one large job at a time. If it exceeds a tier's size limit, it restarts
 * in the next tier (ADR 0032).
 */
import { KafkaError } from '../../../protocol/errors.ts';
import type { BatchView } from '../../../protocol/records/batch.ts';
import { DecompressedTooLargeError } from '../../../protocol/records/compression.ts';
import type { Executor, Job, Requester } from '../platform/workers/executor.ts';

/** The limit on decompressed size for work done on the event loop. Decompressing this many bytes takes at most 1 ms. */
export const LOOP_BYTES = 256 * 1024;
/** Batches above this size are expected to decompress to more than `LOOP_BYTES`. */
export const COMPRESSED_LOOP_BYTES = 32 * 1024;
/** The limit for work on a small batch that several threads may do at once. Anything above it is a large job. */
export const SHARED_THREAD_BYTES = 2 * 1024 ** 2;
/** A larger stored batch is a large job from the start, because each thread works on a copy of it. */
export const LARGE_BATCH_BYTES = 8 * 1024 ** 2;
/**
 * A larger batch may expand by this factor in a shared thread, up to `LARGE_BATCH_BYTES`. Full batches of JSON do, and
 * would otherwise be decompressed twice, and one at a time.
 */
const ORDINARY_EXPANSION = 16;

/** The error for a batch above `samsa.max.decompressed.batch.bytes`. */
export function expansionError(what: string, maxBytes: number): KafkaError {
  const advice = 'use smaller batches, or raise samsa.max.decompressed.batch.bytes on all brokers';
  return new KafkaError('MESSAGE_TOO_LARGE', `${what} decompresses to more than ${maxBytes} bytes; ${advice}`);
}

interface WithRecords {
  /** The bytes of one or more complete record batches. */
  readonly records: Uint8Array;
}

/** An operation that decompresses batches. */
export interface Decompression<Input extends WithRecords, Output> {
  /** Throws a `DecompressedTooLargeError` if a batch decompresses to more than `maxBytes`. */
  readonly run: (input: Input, maxBytes?: number) => Output;
  /** Wraps `run` as an executor job. The job's output is null if a batch decompresses to more than `maxBytes`. */
  readonly job: Job<{ readonly input: Input; readonly maxBytes: number }, Output | null>;
}

/** @param buffersOf see `Job.buffersOf` */
export function decompression<Input extends WithRecords, Output>(
  name: string,
  run: (input: Input, maxBytes?: number) => Output,
  buffersOf: (output: Output) => readonly unknown[] = (output) => [output],
): Decompression<Input, Output> {
  return {
    run,
    job: {
      name,
      // biome-ignore lint/correctness/useYield: one batch is decompressed in one go.
      *run({ input, maxBytes }) {
        try {
          return run(input, maxBytes);
        } catch (error) {
          if (error instanceof DecompressedTooLargeError) return null;
          throw error;
        }
      },
      buffersOf: (output) => (output === null ? [] : buffersOf(output)),
      copy({ input, maxBytes }) {
        const records = new Uint8Array(input.records);
        return { input: { input: { ...input, records }, maxBytes }, transfer: [records.buffer] };
      },
    },
  };
}

/** Whether a batch is uncompressed, and so small that walking its records takes a few milliseconds at most. */
export function isCheapToWalk({ compression, sizeInBytes }: BatchView): boolean {
  return compression === 'none' && sizeInBytes <= SHARED_THREAD_BYTES;
}

/** Runs the work on the event loop. Returns `undefined` if a batch is too large to decompress there. */
export function tryOnEventLoop<Input extends WithRecords, Output>(
  { run }: Decompression<Input, Output>,
  input: Input,
): Output | undefined {
  if (input.records.length > COMPRESSED_LOOP_BYTES) return undefined;
  try {
    return run(input, LOOP_BYTES);
  } catch (error) {
    if (error instanceof DecompressedTooLargeError) return undefined;
    throw error;
  }
}

/**
 * Runs the work in a worker thread, on a copy of `records` made when the job starts. Rejects with the work's error,
 * with `MESSAGE_TOO_LARGE` if a batch exceeds `maxBatchBytes`, or with an `ExecutorError`. The queue has no limit, so
 * the caller must have charged `records` to the client, or have waited for the client's time budget before reading them.
 */
export async function runInWorker<Input extends WithRecords, Output>(
  { job }: Decompression<Input, Output>,
  input: Input,
  executor: Executor,
  maxBatchBytes: number,
  { client, signal }: Requester,
): Promise<Output> {
  const run = (maxBytes: number, isLarge: boolean): Promise<Output | null> =>
    executor.run(job, { input, maxBytes }, { client, signal, isLarge });
  const { length } = input.records;
  const ordinaryBytes = Math.min(length * ORDINARY_EXPANSION, LARGE_BATCH_BYTES, maxBatchBytes);
  const shared = length > LARGE_BATCH_BYTES ? null : await run(Math.max(SHARED_THREAD_BYTES, ordinaryBytes), false);
  const output = shared ?? (await run(maxBatchBytes, true));
  if (output !== null) return output;
  throw expansionError(`a batch of ${length} bytes`, maxBatchBytes);
}
