import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { InFlightRequest } from './in-flight-request.ts';

/**
 * Keeps a connection from starting requests while its client is over a quota. As in Kafka, which mutes the channel, the
 * answer is sent at once, and clients that ignore its `throttle_time_ms` are slowed down as well. Of several pauses, the
 * one that ends last counts.
 */
export class QuotaPause {
  readonly #clock: Clock;
  readonly #onEnd: () => void;
  /** Requests whose answers have not been sent. */
  #unsent = 0;
  /** Pauses that are running. Null if the connection has no more pauses. */
  #timers: Set<Timer> | null = new Set();

  constructor(clock: Clock, onEnd: () => void) {
    this.#clock = clock;
    this.#onEnd = onEnd;
  }

  get isActive(): boolean {
    return this.#timers !== null && (this.#unsent > 0 || this.#timers.size > 0);
  }

  /** Pauses from now on until `ms` after the request's answer was sent. */
  begin(request: InFlightRequest, ms: number): void {
    if (request.outcome !== null) {
      this.#start(ms);
      return;
    }
    this.#unsent++;
    request.onSent(() => {
      this.#unsent--;
      this.#start(ms);
    });
  }

  #start(ms: number): void {
    const timers = this.#timers;
    if (timers === null) return;
    const timer = this.#clock.after(ms, () => {
      timers.delete(timer);
      if (!this.isActive) this.#onEnd();
    });
    timers.add(timer);
  }

  /** Ends all pauses without a call of `onEnd`, and ignores later ones. */
  cancel(): void {
    for (const timer of this.#timers ?? []) timer.cancel();
    this.#timers = null;
  }
}
