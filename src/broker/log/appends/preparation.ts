import { KafkaError } from '../../../../protocol/errors.ts';
import { allBatches, type BatchView } from '../../../../protocol/records/batch.ts';
import { ATTRIBUTES, BATCH_HEADER_BYTES, COMPRESSION_MASK, COUNT } from '../../../../protocol/records/layout.ts';
import { readInt32 } from '../../../../protocol/wire/integers.ts';
import type { BytePool, Lease } from '../../../common/async/byte-pool.ts';
import type { TimeBudget } from '../../../common/async/time-budget.ts';
import { bufferOf } from '../../../common/collections/kept-copy.ts';
import { type Executor, ExecutorError } from '../../../common/platform/workers/executor.ts';
import {
  COMPRESSED_LOOP_BYTES,
  decompression,
  LARGE_BATCH_BYTES,
  runInWorker,
  SHARED_THREAD_BYTES,
  tryOnEventLoop,
} from '../../../common/records/decompression.ts';
import type { LogConfig } from '../log-config.ts';
import { checkDecompressed, type PreparedBatches, type PrepareRules, prepare, workOn } from './prepare.ts';

export interface PreparationInput extends PrepareRules {
  readonly records: Uint8Array;
}

/**
 * The result of preparing a batch. Most batches are not modified, so the worker returns 'unchanged' instead of a copy
 * that the main thread would have to garbage-collect.
 */
type Output = PreparedBatches<Uint8Array> | 'unchanged';

export const preparation = decompression('preparation', prepareInput, (output) =>
  output === 'unchanged' ? [] : [output.records, output.scheduled],
);

function prepareInput(input: PreparationInput, maxBytes?: number): Output {
  const buffer = bufferOf(input.records);
  const found = allBatches(buffer);
  // Leave corrupt batches untouched, because correcting the header would give them a valid checksum.
  if (!found.every((batch) => batch.isValid())) return 'unchanged';
  // Compare whole headers rather than checksums: a client could craft a wrong timestamp whose correction leaves the
  // checksum unchanged.
  const headers = found.map((batch) => Buffer.from(batch.bytes().subarray(0, BATCH_HEADER_BYTES)));
  const prepared = prepare(buffer, found, input, maxBytes);
  const isSame = found.every(({ start }, at) => headers[at]!.compare(buffer, start, start + headers[at]!.length) === 0);
  return prepared.records === buffer && isSame ? 'unchanged' : prepared;
}

/** Validates batches without converting them. Returns whether they can be written as they are. */
const check = decompression('check', (input: PreparationInput, maxBytes): boolean => {
  const found = allBatches(bufferOf(input.records));
  // The append rejects corrupt batches. See `prepareInput`.
  if (!found.every((batch) => batch.isValid())) return true;
  return found.every((batch) => workOn(batch, input) === 'nothing' || checkDecompressed(batch, input, maxBytes));
});

/**
 * Compressing is several times slower than decompressing, so only batches below these sizes are converted on the event
 * loop (ADR 0008). The first applies to batches that arrive uncompressed.
 */
const LOOP_COMPRESSION_BYTES = 4096;
const LOOP_RECOMPRESSION_BYTES = 1024;

/**
 * Uncompressed batches with up to this many records are validated on the event loop. This takes at most 0.3 ms per
 * batch, and a request can contain a hundred batches.
 */
const LOOP_RECORDS = 20_000;

/**
 * Whether the records may need preparation. This quick check looks only at the first batch, because most appends
 * consist of a single uncompressed batch, which needs no preparation.
 */
export function mayNeedPreparation(records: Buffer, { compressionType }: LogConfig): boolean {
  if (compressionType !== 'producer' || records.length > LARGE_BATCH_BYTES) return true;
  if (records.length < BATCH_HEADER_BYTES) return false;
  return (records[ATTRIBUTES + 1]! & COMPRESSION_MASK) !== 0 || readInt32(records, COUNT) > LOOP_RECORDS;
}

export interface PreparationOptions {
  readonly executor: Executor;
  /** Once the time budget is spent, small batches wait for the next iteration of the event loop. */
  readonly timeBudget: TimeBudget;
  /**
   * The memory by which batches have grown, until they are stored. One request of a few kilobytes can decompress to
   * gigabytes, so a client's batches wait for their preparation while it has used up its share.
   */
  readonly memory?: BytePool | undefined;
  readonly client: string;
}

/**
 * Validates and, if necessary, recompresses a batch ahead of its append when that work is expensive: when the batch is
 * compressed, must be compressed, or has many records. Large batches go to a worker thread while the append waits (see
 * `WaitingAppends`). The append itself still validates the header and checksum (ADR 0008).
 */
export class Preparation {
  /** Resolves when the preparation has finished, even if it failed. `undefined` from then on. */
  done: Promise<void> | undefined;
  /** The topic config when the batch arrived. As in Kafka, a later change applies only to later batches. */
  readonly config: LogConfig;
  /** The client's memory for the result. */
  lease: Lease | undefined;
  readonly #sent: Buffer;
  #prepared: PreparedBatches | undefined;
  #failure: unknown;
  #isAborted = false;
  #job: AbortController | undefined;

  /**
   * Starts preparing the batches. Returns `undefined` if they are invalid, or if they are cheap enough to prepare
   * during the append itself.
   * @param isLate whether the append has found scheduled records in an uncompressed batch
   */
  static begin(input: PreparationInput, options: PreparationOptions, isLate = false): Preparation | undefined {
    const plan = planOf(input) ?? (isLate ? 'event-loop' : undefined);
    if (plan === undefined) return undefined;
    // A late batch does not grow. It must not wait for memory, which the batches behind it may hold.
    return new Preparation(input, plan, isLate ? { ...options, memory: undefined } : options);
  }

  private constructor(input: PreparationInput, plan: Plan, options: PreparationOptions) {
    const { timeBudget, client } = options;
    this.config = input.config;
    this.#sent = bufferOf(input.records);

    // Even a batch for a worker starts through the time budget, which keeps each client's batches in order. If a later
    // batch got memory first, it could not be appended, and so would hold that memory forever (ADR 0126).
    const start = () => this.#start(input, plan, options);
    const running = timeBudget.hasTime(client) ? timeBudget.try(start) : timeBudget.call(client, start);
    this.done = running?.then(() => {
      this.done = undefined;
      this.#job = undefined;
    });
  }

  /** Does what is possible on the event loop. Returns a promise if the batch must wait for memory or a worker. */
  #start(input: PreparationInput, plan: Plan, options: PreparationOptions): Promise<void> | undefined {
    // Once the append has been rejected, its buffer may hold another request.
    if (this.#isAborted) return undefined;

    const { memory, client } = options;
    try {
      let place = plan === 'check' ? this.#check(input) : plan;
      if (place === undefined) return undefined;

      if (place === 'event-loop' && memory?.hasRoom(client) !== false) {
        const output = tryOnEventLoop(preparation, input);
        if (output !== undefined) {
          this.lease = memory?.lease(client, 0);
          this.#keep(output);
          return undefined;
        }
        place = 'worker';
      }

      this.#job = new AbortController();
      return this.#prepareLater(input, place, options, this.#job.signal);
    } catch (error) {
      this.#failure = error;
      return undefined;
    }
  }

  /** Validates the batches, which needs no lease. If work remains, returns where to do it. */
  #check(input: PreparationInput): Place | undefined {
    const isReady = tryOnEventLoop(check, input);
    if (isReady === undefined) return 'worker';
    if (!isReady) return this.#sent.length < LOOP_RECOMPRESSION_BYTES ? 'event-loop' : 'worker';
    this.#keep('unchanged');
    return undefined;
  }

  /** Waits for the client's memory, and then for time on the event loop or for a worker thread. */
  async #prepareLater(input: PreparationInput, place: Place, options: PreparationOptions, signal: AbortSignal) {
    const { executor, timeBudget, memory, client } = options;
    try {
      const mustWait = memory?.hasRoom(client) === false;
      this.lease = mustWait
        ? await memory.acquire(client, SHARED_THREAD_BYTES, signal)
        : memory?.lease(client, SHARED_THREAD_BYTES);

      let prepared: Output | undefined;
      if (place === 'event-loop') {
        prepared = await timeBudget.call(client, () => {
          // Once the append has been rejected, its buffer may hold another request.
          signal.throwIfAborted();
          return tryOnEventLoop(preparation, input);
        });
      }
      const { maxDecompressedBatchBytes } = input.config;
      prepared ??= await runInWorker(preparation, input, executor, maxDecompressedBatchBytes, { client, signal });
      this.#keep(prepared);
    } catch (error) {
      this.lease?.release();
      if (!signal.aborted) this.#failure = failureOf(error, input.name);
    }
  }

  #keep(output: Output): void {
    if (output === 'unchanged') {
      this.#prepared = { records: this.#sent };
      this.lease?.resize(0);
      return;
    }

    const { records, scheduled } = output;
    this.#prepared = { records: bufferOf(records), scheduled: scheduled && bufferOf(scheduled) };
    this.lease?.resize(Math.max(0, records.length + (scheduled?.length ?? 0) - this.#sent.length));
  }

  /** Releases the memory after the append, unless the listener has taken it over with the scheduled records. */
  appended(): void {
    if (this.#prepared?.scheduled === undefined) this.lease?.release();
  }

  /** Cancels the job and releases the memory, because the append has been rejected. */
  abort(reason: unknown): void {
    this.#isAborted = true;
    this.#job?.abort(reason);
    this.lease?.release();
  }

  /** Returns the result of `prepare`, or throws its error. Does the work now if the executor was closed. */
  outcome(found: readonly BatchView[], rules: PrepareRules): PreparedBatches {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#prepared ?? prepare(this.#sent, found, rules);
  }
}

type Place = 'event-loop' | 'worker';

/** `check` stands for validation on the event loop, which is all that a batch without scheduled records needs. */
type Plan = Place | 'check';

/** Decides where to prepare the batches. Returns `undefined` if the append itself should do it. */
function planOf(input: PreparationInput): Plan | undefined {
  let plan: Plan | undefined;
  try {
    for (const batch of allBatches(bufferOf(input.records))) {
      const work = workOn(batch, input);
      const isCompressed = batch.compression !== 'none';
      if (work === 'nothing') continue;
      if (work === 'check' && !isCompressed) {
        // A single record can have millions of headers.
        if (batch.count > LOOP_RECORDS || batch.sizeInBytes > LARGE_BATCH_BYTES) return 'worker';
        continue;
      }
      const conversionBytes = isCompressed ? LOOP_RECOMPRESSION_BYTES : LOOP_COMPRESSION_BYTES;
      if (batch.sizeInBytes >= (work === 'convert' ? conversionBytes : COMPRESSED_LOOP_BYTES)) return 'worker';
      plan = work === 'convert' ? 'event-loop' : (plan ?? 'check');
    }
  } catch {
    // Ignore the error here, because the append validates the batches again and will report it.
    return undefined;
  }
  return plan;
}

/**
 * Converts a worker failure to a `KafkaError`. Returns `undefined` if the work can safely be retried on the event loop
 * instead.
 */
function failureOf(error: unknown, name: string): KafkaError | undefined {
  if (error instanceof KafkaError) return error;
  if (error instanceof ExecutorError && error.code !== 'WORKER_DIED') return undefined;
  // Do not fall back to the event loop: a batch that crashed a worker thread would crash the broker as well.
  const message = `a batch for ${name} cannot be prepared: ${error instanceof Error ? error.message : error}`;
  return new KafkaError('UNKNOWN_SERVER_ERROR', message, { cause: error });
}
