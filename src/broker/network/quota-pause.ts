import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { InFlightRequest } from './in-flight-request.ts';

/**
 * Stops a connection from starting requests while its client exceeds a quota, like muting the channel in Kafka. The
 * response is sent immediately, and clients that ignore its `throttle_time_ms` are still throttled. Overlapping pauses
 * last until the latest one ends.
 */
export class QuotaPause {
  readonly #clock: Clock;
  readonly #onEnd: () => void;
  /** The number of throttled requests whose responses have not been sent. */
  #unsent = 0;
  /** Timers of the active pauses. Null after `cancel`. */
  #timers: Set<Timer> | null = new Set();

  constructor(clock: Clock, onEnd: () => void) {
    this.#clock = clock;
    this.#onEnd = onEnd;
  }

  get isActive(): boolean {
    return this.#timers !== null && (this.#unsent > 0 || this.#timers.size > 0);
  }

  /** Pauses from now until `ms` after the request's response has been sent. */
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

  /** Cancels all pauses without calling `onEnd`, and ignores later ones. */
  cancel(): void {
    for (const timer of this.#timers ?? []) timer.cancel();
    this.#timers = null;
  }
}
