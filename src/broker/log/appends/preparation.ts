/**
 * Prepares a batch before its append's turn if that takes long: if the batch is compressed, must be compressed, or has many
 * records. A large batch goes to a worker thread, and its append waits in the log's queue. The append still checks the
 * header and the checksum at its turn, and takes only the result of the preparation from here (ADR 0008).
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { allBatches } from '../../../../protocol/records/batch.ts';
import { ATTRIBUTES, BATCH_HEADER_BYTES, COMPRESSION_MASK, COUNT } from '../../../../protocol/records/layout.ts';
import { readInt32 } from '../../../../protocol/wire/integers.ts';
import { type Executor, ExecutorError } from '../../../common/platform/workers/executor.ts';
import { decompression, runElsewhere, tryHere } from '../decompression.ts';
import type { LogConfig } from '../log-config.ts';
import { type PrepareRules, prepare, workOn } from './prepare.ts';

export interface PreparationInput extends PrepareRules {
  readonly records: Uint8Array;
}

/** Nearly always the batches stay as they are. A copy of them would be garbage on the event loop. */
type Prepared = Uint8Array | 'unchanged';

export const preparation = decompression('preparation', (input: PreparationInput, maxBytes): Prepared => {
  const buffer = bufferOf(input.records);
  const found = allBatches(buffer);
  // A correction of the header would give a damaged batch a right checksum.
  if (!found.every((batch) => batch.isValid())) return 'unchanged';
  // Checksums would not show every correction: a client can choose a wrong timestamp that has the same one.
  const headers = found.map((batch) => Buffer.from(batch.bytes().subarray(0, BATCH_HEADER_BYTES)));
  const prepared = prepare(buffer, found, input, maxBytes);
  const isSame = found.every(({ start }, at) => headers[at]!.compare(buffer, start, start + headers[at]!.length) === 0);
  return prepared === buffer && isSame ? 'unchanged' : prepared;
});

/**
 * Smaller batches block the event loop for at most 0.2 ms, and a worker's result would come 0.1 ms later (ADR 0008).
 * A batch that is decompressed and compressed again takes longer, so its limit is lower.
 */
const PREPARED_HERE_BYTES = 4096;
const CONVERTED_HERE_BYTES = 1024;

/** Checking fewer uncompressed records blocks the event loop for at most 0.3 ms. A request can have a hundred batches. */
const CHECKED_HERE_RECORDS = 20_000;

/** A quick look at the first batch. Most appends have one uncompressed batch, which is checked in place. */
export function mayNeedPreparation(records: Buffer, { compressionType }: LogConfig): boolean {
  if (compressionType !== 'producer') return true;
  if (records.length < BATCH_HEADER_BYTES) return false;
  return (records[ATTRIBUTES + 1]! & COMPRESSION_MASK) !== 0 || readInt32(records, COUNT) > CHECKED_HERE_RECORDS;
}

export interface PreparationOptions {
  readonly executor: Executor;
  /** Aborted when the log closes. */
  readonly signal: () => AbortSignal;
  /** See `RunOptions.client`. */
  readonly sender?: { readonly client?: string };
}

export class Preparation {
  /** Resolves when the result is there, even if it is a failure. `undefined` if it is there already. */
  readonly done: Promise<void> | undefined;
  readonly #config: LogConfig;
  #records: Buffer | undefined;
  #failure: unknown;

  /** `undefined` if the batches can be prepared in place, which takes little time, or are invalid. */
  static begin(input: PreparationInput, options: PreparationOptions): Preparation | undefined {
    const placed = placeOf(input);
    return placed === undefined ? undefined : new Preparation(input, placed === 'here', options);
  }

  private constructor(
    input: PreparationInput,
    isSmall: boolean,
    { executor, signal: getSignal, sender }: PreparationOptions,
  ) {
    this.#config = input.config;
    const keep = (made: Prepared): void => {
      this.#records = bufferOf(made === 'unchanged' ? input.records : made);
    };
    if (isSmall) {
      try {
        const made = tryHere(preparation, input);
        if (made !== undefined) {
          keep(made);
          return;
        }
      } catch (error) {
        this.#failure = error;
        return;
      }
    }
    const signal = getSignal();
    this.done = runElsewhere(preparation, input, executor, signal, sender?.client).then(keep, (error) => {
      if (!signal.aborted) this.#failure = failureOf(error, input.name);
    });
  }

  /**
   * The result of `prepare`, or its error. `undefined` if it must be called now, because the topic's settings have
   * changed or the executor was closed.
   */
  outcome(config: LogConfig): Buffer | undefined {
    if (config !== this.#config) return undefined;
    if (this.#failure !== undefined) throw this.#failure;
    return this.#records;
  }
}

/** Where to prepare the batches; `undefined` at the append's turn. */
function placeOf(input: PreparationInput): 'here' | 'elsewhere' | undefined {
  let place: 'here' | undefined;
  try {
    for (const batch of allBatches(bufferOf(input.records))) {
      const work = workOn(batch, input);
      const isCompressed = batch.compression !== 'none';
      if (work === 'nothing') continue;
      if (work === 'check' && !isCompressed) {
        if (batch.count > CHECKED_HERE_RECORDS) return 'elsewhere';
        continue;
      }
      const isTwice = isCompressed && work === 'convert';
      if (batch.sizeInBytes >= (isTwice ? CONVERTED_HERE_BYTES : PREPARED_HERE_BYTES)) return 'elsewhere';
      place = 'here';
    }
  } catch {
    // The append's own checks will report the error.
    return undefined;
  }
  return place;
}

/** `undefined` if the event loop can do the job instead. */
function failureOf(error: unknown, name: string): KafkaError | undefined {
  if (error instanceof KafkaError) return error;
  if (error instanceof ExecutorError && error.code !== 'WORKER_DIED') return undefined;
  // A batch that crashed a worker would crash the broker as well.
  const message = `a batch for ${name} cannot be prepared: ${error instanceof Error ? error.message : error}`;
  return new KafkaError('UNKNOWN_SERVER_ERROR', message, { cause: error });
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
