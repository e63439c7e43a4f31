import { KafkaError } from '../../../protocol/errors.ts';
import { BatchView, batches } from '../../../protocol/records/batch.ts';
import { withCodec } from '../../../protocol/records/builder.ts';
import { COUNT } from '../../../protocol/records/layout.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import type { Slices, TimeBudget } from '../async/time-budget.ts';
import { runToEnd } from '../platform/workers/executor.ts';
import { type Excerpt, type ExcerptLimits, uncompressedBatch } from './excerpt.ts';
import { OBJECT_BYTES } from './scan-budget.ts';

/** An uncompressed batch up to this size is read in full, without first extracting the requested records from it. */
const HARMLESS_BYTES = 16 * 1024;
/** The `maxObjects` of a queue's reads and of scans. A broker copies the records and headers of one such read in one step. */
export const QUEUE_MAX_OBJECTS = 8192;
/**
 * A read stops after this many oversized records, because finding each one may have required decompressing a gigabyte
 * of data.
 */
const MAX_TOO_LARGE = 4;

interface UnpackerPorts {
  readonly excerpt?: Excerpt;
  readonly timeBudget?: TimeBudget;
}

/**
 * Extracts records from fetched batches for all of Samsa's clients: HTTP, WebSockets, queues, mirrors, the embedded API
 * and the CLI. Each read has a single memory budget for all its partitions, and yields to the event loop periodically
 * (ADR 0125).
 */
export class Unpacker {
  readonly #excerpt: Excerpt | undefined;
  readonly #slices: Slices | undefined;
  readonly #budgetBytes: number;
  readonly #maxObjects: number | undefined;
  #spentBytes = 0;

  /**
   * Without `ports.excerpt`, as in the CLI, whole batches are decompressed on the current thread.
   * @param maxObjects if set, about this many records and headers use up the budget
   */
  constructor({ excerpt, timeBudget }: UnpackerPorts, budgetBytes: number, maxObjects?: number) {
    this.#excerpt = excerpt;
    this.#slices = timeBudget?.slices().begin();
    this.#budgetBytes = budgetBytes;
    this.#maxObjects = maxObjects;
  }

  /** Whether the budget is exhausted, so that remaining records must wait for the next read. */
  get isSpent(): boolean {
    return this.#spentBytes >= this.#budgetBytes;
  }

  /**
   * Returns an excerpt that contains the requested records of the batch and is cheap to read (see `Excerpt`). If the
   * first requested record exceeds a limit, the promise resolves with a MESSAGE_TOO_LARGE error. It rejects on any
   * other error.
   */
  async part(batch: BatchView, wanted: ExcerptLimits): Promise<BatchView | KafkaError> {
    if (this.#slices?.isOver) await this.#slices.pause();
    const part = await this.#take(batch, wanted);
    if (part instanceof KafkaError) {
      this.#spentBytes += this.#budgetBytes / MAX_TOO_LARGE;
      return part;
    }
    this.#spentBytes += part.sizeInBytes;
    const objectBytes = this.#maxObjects === undefined ? OBJECT_BYTES : this.#budgetBytes / this.#maxObjects;
    for (const cursor = new RecordCursor(part); cursor.next();) this.#spentBytes += cursor.objects * objectBytes;
    return part;
  }

  #take(batch: BatchView, wanted: ExcerptLimits): BatchView | Promise<BatchView | KafkaError> {
    if (this.#excerpt === undefined) return uncompressedBatch(batch);
    const isHarmless = batch.compression === 'none' && batch.sizeInBytes <= HARMLESS_BYTES;
    if (isHarmless && batch.baseOffset >= wanted.fromOffset && batch.count <= wanted.maxRecords) {
      return uncompressedBatch(batch);
    }
    const limits = { ...wanted, maxObjects: this.#maxObjects };
    return this.#excerpt(batch.bytes(), limits).then((bytes) => new BatchView(bytes), tooLarge);
  }

  /**
   * Returns an uncompressed copy of the requested records, up to the record or byte limit. It returns at least one
   * record unless the memory budget is exhausted. The records are copied so that a few of them cannot keep a large
   * batch in memory.
   * @param isAborted called for each batch in order; an oversized record in an aborted batch does not cause an error
   */
  async uncompressed(bytes: Buffer, wanted: ExcerptLimits, isAborted?: (batch: BatchView) => boolean): Promise<Buffer> {
    const parts: Buffer[] = [];
    let size = 0;
    let count = 0;
    for (const batch of batches(bytes)) {
      if (size >= wanted.maxBytes || count >= wanted.maxRecords || this.isSpent) break;
      const isHidden = isAborted?.(batch) === true;
      const taken = await this.part(batch, wanted);
      const part = isHidden && taken instanceof KafkaError ? withoutRecords(batch) : taken;
      if (part instanceof KafkaError) {
        // Return the records before the oversized one; the next read reports the error.
        if (parts.length > 0) break;
        throw part;
      }
      parts.push(part.bytes());
      size += part.sizeInBytes;
      count += part.count;
      if (part.nextOffset < batch.nextOffset) break;
    }
    const isCopy = parts.length === 1 && size === parts[0]!.buffer.byteLength;
    return isCopy ? parts[0]! : Buffer.concat(parts);
  }

  /**
   * Runs the `steps` generator to completion, yielding to the event loop whenever this read has used up its time slice.
   */
  async run<T>(steps: Generator<undefined, T>): Promise<T> {
    return this.#slices === undefined ? runToEnd(steps) : this.#slices.run(steps);
  }
}

function withoutRecords(batch: BatchView): BatchView {
  const empty = withCodec(batch, 'none', Buffer.alloc(0));
  empty.writeInt32BE(0, COUNT);
  return new BatchView(empty);
}

/**
 * A `catch` handler for `Excerpt` calls. It returns a MESSAGE_TOO_LARGE error as a value and rethrows any other error.
 */
export function tooLarge(failure: unknown): KafkaError {
  if (failure instanceof KafkaError && failure.error === 'MESSAGE_TOO_LARGE') return failure;
  throw failure;
}
