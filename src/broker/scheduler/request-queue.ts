import { BatchView } from '../../../protocol/records/batch.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { SchedulerRequest } from './records.ts';

/**
 * What one owner may have in flight to one scheduler partition, which can decide all of it in one event loop iteration. A larger
 * request runs alone.
 */
const WINDOW_BYTES = 64 * 1024;
/** The work for a request and for a record, as bytes of the window. */
const REQUEST_BYTES = 256;
const RECORD_BYTES = 64;
/** Batches above this size run alone in their window, so none is overtaken while it waits for `ALL_LARGE_BYTES`. */
const LARGE_BYTES = 4 * WINDOW_BYTES;
/** For all owners together, because a batch is copied several times on its way. */
const ALL_LARGE_BYTES = 8 * 1024 ** 2;

type Queued = Pick<SchedulerRequest, 'owner' | 'batch'> & Partial<Pick<SchedulerRequest, 'transactionalId'>>;

/** Limits the time and memory that clients' requests to the message scheduler take at once (ADR 0126). */
export class RequestQueue {
  readonly #timeBudget: TimeBudget;
  /** Keyed by scheduler partition and owner. */
  readonly #windows = new Semaphore({ perKey: WINDOW_BYTES });
  readonly #large = new Semaphore({ total: ALL_LARGE_BYTES });

  constructor(timeBudget: TimeBudget) {
    this.#timeBudget = timeBudget;
  }

  /** Calls `work` once the owner's earlier requests for the partition have started, and have left room for this one. */
  inOrder<T>({ owner, batch, transactionalId }: Queued, partition: number, work: () => Promise<T>): Promise<T> {
    // The batch may not have been validated yet.
    const batchBytes = batch ? batch.length + RECORD_BYTES * Math.max(0, new BatchView(batch).count) : 0;
    const weight = REQUEST_BYTES + batchBytes + Buffer.byteLength(transactionalId ?? '');
    return this.#windows.run(`${partition} ${owner}`, work, { weight });
  }

  /**
   * Calls `send` when there is time and memory for it. This covers one attempt, because a client chooses how long its
   * request is retried.
   */
  attempt<T>({ owner, batch }: Queued, send: () => Promise<T>): Promise<T> {
    const withinBudget = () => this.#timeBudget.call(owner, send);
    return batch && batch.length > LARGE_BYTES
      ? this.#large.run('', withinBudget, { weight: batch.length })
      : withinBudget();
  }
}
