import { KafkaError } from '../../../../protocol/errors.ts';
import { Ring } from '../../../common/collections/ring.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { Completion } from './deferred-queue.ts';

interface Deadline {
  readonly deadlineMs: number;
  readonly completion: Completion;
}

/** Fails operations that are not committed in time. All operations have the same timeout, so one timer is enough. */
export class WriteTimeouts {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #enqueue: (work: () => void) => void;
  /** The deadlines of the writes, earliest first. */
  readonly #deadlines = new Ring<Deadline>();
  #timer: Timer | null = null;

  constructor(clock: Clock, timeoutMs: number, enqueue: (work: () => void) => void) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#enqueue = enqueue;
  }

  add(completion: Completion): void {
    this.#skipDone();
    this.#deadlines.push({ deadlineMs: this.#clock.monotonic() + this.#timeoutMs, completion });
    this.#arm();
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#deadlines.clear();
  }

  /** Drops the entries of completed writes, which would otherwise keep their requests and records in memory. */
  #skipDone(): void {
    while (this.#deadlines.at(0)?.completion.isDone === true) this.#deadlines.shift();
  }

  #arm(): void {
    const first = this.#deadlines.at(0);
    if (this.#timer !== null || first === undefined) return;
    this.#timer = this.#clock.after(first.deadlineMs - this.#clock.monotonic(), () => {
      this.#timer = null;
      this.#enqueue(() => this.#expire());
    });
  }

  #expire(): void {
    const nowMs = this.#clock.monotonic();
    for (let next = this.#deadlines.at(0); next !== undefined; next = this.#deadlines.at(0)) {
      if (next.deadlineMs > nowMs && !next.completion.isDone) break;
      this.#deadlines.shift();
      next.completion.complete(
        new KafkaError('REQUEST_TIMED_OUT', `the write was not committed within ${this.#timeoutMs} ms`),
      );
    }
    this.#arm();
  }
}
