/**
 * Takes records out of fetched batches. All reads inside a broker's process go through here: HTTP, WebSockets, queues and the embedded
 * API. One read has one budget for all its partitions, and works in slices (ADR 0064).
 */
import { KafkaError } from '../../protocol/errors.ts';
import { BatchView, batches } from '../../protocol/records/batch.ts';
import { withCodec } from '../../protocol/records/builder.ts';
import { COUNT } from '../../protocol/records/layout.ts';
import { RecordCursor } from '../../protocol/records/record-cursor.ts';
import type { Slices } from '../common/async/scheduler.ts';
import { runToEnd } from '../common/platform/workers/executor.ts';
import type { ClientPorts, Excerpt, ExcerptLimits } from './broker-connection.ts';

/** What the object of a record or a header counts in the budget. Stored, it may take two bytes. */
const OBJECT_BYTES = 64;
/** Smaller uncompressed batches are within all limits of an excerpt. */
const HARMLESS_BYTES = 16 * 1024;
/** A record that is too large may have cost a gigabyte of decompression. So many of them use up a budget. */
const MAX_TOO_LARGE = 4;

export class Unpacker {
  readonly #excerpt: Excerpt | undefined;
  readonly #slices: Slices | undefined;
  readonly #budgetBytes: number;
  #spentBytes = 0;

  /** Without `ports.excerpt`, as in the command line, batches stay as they are and the budget has no end. */
  constructor({ excerpt, scheduler }: Pick<ClientPorts, 'excerpt' | 'scheduler'>, budgetBytes: number) {
    this.#excerpt = excerpt;
    this.#slices = scheduler?.slices().begin();
    this.#budgetBytes = budgetBytes;
  }

  /** Whether the rest must be left for the next read. */
  get isSpent(): boolean {
    return this.#spentBytes >= this.#budgetBytes;
  }

  /**
   * A part of the batch that is cheap to read, see `Excerpt`. Resolves with MESSAGE_TOO_LARGE if the first wanted record
   * exceeds a limit, and rejects with other errors.
   */
  async part(batch: BatchView, wanted: ExcerptLimits): Promise<BatchView | KafkaError> {
    if (this.#slices?.isOver) await this.#slices.pause();
    if (this.#excerpt === undefined || batch.magic < 2) return batch;
    const isWanted = batch.baseOffset >= wanted.fromOffset && batch.count <= wanted.maxRecords;
    const isHarmless = isWanted && batch.compression === 'none' && batch.sizeInBytes <= HARMLESS_BYTES;
    const taken = isHarmless ? undefined : await this.#excerpt(batch.bytes(), wanted).catch(tooLarge);
    if (taken instanceof KafkaError) {
      this.#spentBytes += this.#budgetBytes / MAX_TOO_LARGE;
      return taken;
    }
    const part = taken === undefined ? batch : new BatchView(taken);
    this.#spentBytes += part.sizeInBytes;
    for (const cursor = new RecordCursor(part); cursor.next(); ) this.#spentBytes += cursor.objects * OBJECT_BYTES;
    return part;
  }

  /**
   * The wanted part of fetched batches, without compression. Ends early when there are enough records or bytes. Has at least
   * one record, unless the budget is spent. A copy, so that a few records do not keep large batches in memory.
   * @param isAborted is asked for each batch in order. Nobody sees the records of such a batch, so none is too large.
   */
  async uncompressed(bytes: Buffer, wanted: ExcerptLimits, isAborted?: (batch: BatchView) => boolean): Promise<Buffer> {
    if (this.#excerpt === undefined) return bytes;
    const parts: Buffer[] = [];
    let size = 0;
    let count = 0;
    for (const batch of batches(bytes)) {
      if (size >= wanted.maxBytes || count >= wanted.maxRecords || this.isSpent) break;
      const isHidden = isAborted?.(batch) === true;
      const taken = await this.part(batch, wanted);
      const part = isHidden && taken instanceof KafkaError ? withoutRecords(batch) : taken;
      if (part instanceof KafkaError) {
        // The records before it are returned, and the next read fails.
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

  /** Runs `steps` to the end, in the slices of this read. */
  async run<T>(steps: Generator<undefined, T>): Promise<T> {
    return this.#slices === undefined ? runToEnd(steps) : this.#slices.run(steps);
  }
}

function withoutRecords(batch: BatchView): BatchView {
  const empty = withCodec(batch, 'none', Buffer.alloc(0));
  empty.writeInt32BE(0, COUNT);
  return new BatchView(empty);
}

/** Returns the error of an excerpt whose first record is too large, and throws all others. */
export function tooLarge(failure: unknown): KafkaError {
  if (failure instanceof KafkaError && failure.error === 'MESSAGE_TOO_LARGE') return failure;
  throw failure;
}
