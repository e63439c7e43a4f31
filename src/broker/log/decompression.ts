/**
 * Runs work that decompresses batches, so that it neither holds the event loop nor takes much memory. A batch of 1 MB
 * can hold a gigabyte, and only decompressing shows it. So each place has a limit, and work that reaches it starts
 * again in the next place: the event loop, the threads that all jobs share, and a thread that runs one large job at a
 * time (ADR 0032).
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { DEFAULT_MAX_DECOMPRESSED_BYTES, DecompressedTooLargeError } from '../../../protocol/records/compression.ts';
import type { Executor, Job } from '../../common/platform/workers/executor.ts';

/** Takes the event loop at most a millisecond. */
const LOOP_BYTES = 256 * 1024;
/** Larger batches will exceed `LOOP_BYTES` after decompression. */
const COMPRESSED_LOOP_BYTES = 32 * 1024;
const SHARED_THREAD_BYTES = 16 * 1024 ** 2;

interface WithRecords {
  /** Whole batches. */
  readonly records: Uint8Array;
}

/** Work on compressed batches. */
export interface Decompression<Input extends WithRecords, Output> {
  /** Throws a `DecompressedTooLargeError` if a batch has more than `maxBytes` after decompression. */
  readonly run: (input: Input, maxBytes?: number) => Output;
  /** The same for an executor. Its output is null if a batch was too large. */
  readonly job: Job<{ readonly input: Input; readonly maxBytes: number }, Output | null>;
}

export function decompression<Input extends WithRecords, Output>(
  name: string,
  run: (input: Input, maxBytes?: number) => Output,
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
      copy({ input, maxBytes }) {
        const records = new Uint8Array(input.records);
        return { input: { input: { ...input, records }, maxBytes }, transfer: [records.buffer] };
      },
    },
  };
}

/** The result on the event loop; `undefined` if a batch is too large for it. */
export function tryHere<Input extends WithRecords, Output>(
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
 * Runs the work in a worker thread, with a copy of `records` that is made when it begins. Rejects with its error,
 * with `MESSAGE_TOO_LARGE` for a batch that is too large everywhere, or with an `ExecutorError`.
 */
export async function runElsewhere<Input extends WithRecords, Output>(
  { job }: Decompression<Input, Output>,
  input: Input,
  executor: Executor,
  signal?: AbortSignal,
  client?: string,
): Promise<Output> {
  const run = (maxBytes: number, isLarge: boolean): Promise<Output | null> =>
    executor.run(job, { input, maxBytes }, { client, signal, isLarge });
  const output = (await run(SHARED_THREAD_BYTES, false)) ?? (await run(DEFAULT_MAX_DECOMPRESSED_BYTES, true));
  if (output !== null) return output;
  throw new KafkaError(
    'MESSAGE_TOO_LARGE',
    `a batch of ${input.records.length} bytes decompresses to more than ${DEFAULT_MAX_DECOMPRESSED_BYTES}`,
  );
}
