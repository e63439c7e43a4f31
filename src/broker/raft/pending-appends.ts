import { KafkaError } from '../../../protocol/errors.ts';
import type { LoggedBatch } from './logged-batch.ts';
import type { OffsetAndEpoch } from './messages.ts';
import type { RaftLog } from './raft-log.ts';

interface Pending {
  readonly batch: LoggedBatch;
  readonly written: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (failure: Error) => void;
}

/** The batches that this replica has appended as leader and that are not committed yet. */
export class PendingAppends {
  readonly #log: RaftLog;
  #uncommitted: Pending[] = [];
  #unflushed: Pending[] = [];
  #lastCommit: Promise<void> = Promise.resolve();
  /** The promise for the most recent write, or undefined if nothing has been written yet. */
  #lastWritten: Promise<void> | undefined;

  constructor(log: RaftLog) {
    this.#log = log;
  }

  /** Writes the encoded batch. The promise resolves once the batch has been committed and delivered to the listener. */
  append(batch: LoggedBatch, encoded: Buffer): Promise<void> {
    const written = this.#log.appendAsLeader(encoded, { leaderEpoch: batch.epoch, origin: 'raft' }).then((info) => {
      if (info.baseOffset !== batch.baseOffset) {
        throw new Error(`the metadata log wrote at offset ${info.baseOffset}, but ${batch.baseOffset} was expected`);
      }
    });
    // `flush` awaits this promise later. The empty handler prevents an unhandled rejection in the meantime.
    written.catch(() => {});
    this.#lastWritten = written;
    const committed = new Promise<void>((resolve, reject) => {
      const pending = { batch, written, resolve, reject };
      this.#uncommitted.push(pending);
      this.#unflushed.push(pending);
    });
    committed.catch(() => {});
    this.#lastCommit = committed;
    return committed;
  }

  get hasUnflushed(): boolean {
    return this.#unflushed.length > 0;
  }

  /** Flushes everything appended so far. Returns the flushed end offset and epoch. */
  async flush(): Promise<OffsetAndEpoch> {
    const under = this.#unflushed;
    this.#unflushed = [];
    for (const { written } of under) await written;
    await this.#log.flush();
    const { lastOffset, epoch } = under.at(-1)!.batch;
    return { endOffset: lastOffset + 1, epoch };
  }

  /** Waits for any pending writes that this replica made in an earlier epoch, and flushes them. */
  async settle(): Promise<void> {
    if (this.#lastWritten === undefined) return;
    await this.#lastWritten;
    await this.#log.flush();
  }

  /** The first batch that is not committed. */
  get first(): LoggedBatch | undefined {
    return this.#uncommitted[0]?.batch;
  }

  /** Marks the first batch as committed and delivered. */
  commitFirst(): void {
    this.#uncommitted.shift()?.resolve();
  }

  /** Resolves when everything appended so far is committed. */
  committed(): Promise<void> {
    return this.#lastCommit;
  }

  /**
   * Rejects all uncommitted appends when this replica loses leadership. Their records are still flushed to the log, and
   * may yet be committed by the next leader.
   */
  lose(): void {
    const lost = new KafkaError('NOT_CONTROLLER', 'this node is no longer the metadata quorum leader');
    for (const { reject } of this.#uncommitted) reject(lost);
    this.#uncommitted = [];
  }

  fail(failure: Error): void {
    const error = new KafkaError('KAFKA_STORAGE_ERROR', `the metadata log failed: ${failure.message}`, {
      cause: failure,
    });
    for (const { reject } of [...this.#uncommitted, ...this.#unflushed]) reject(error);
    this.#uncommitted = [];
    this.#unflushed = [];
  }
}
