import { exponentialBackoff } from '../../common/async/retry.ts';
import type { Timer } from '../../common/platform/clock.ts';
import type { TierPorts } from './ports.ts';

export type RoundsPorts = Pick<TierPorts, 'clock' | 'random' | 'config'>;

/** Runs a background task periodically and when woken, and retries failures with backoff. Runs never overlap. */
export class Rounds {
  readonly #ports: RoundsPorts;
  readonly #run: () => Promise<void>;
  #timer: Timer | undefined;
  #isRunning = false;
  #isWoken = false;
  #failures = 0;
  #isStopped = false;

  /** @param run the task, which must log its own errors before rejecting. It does not run until `wake` is called. */
  constructor(ports: RoundsPorts, run: () => Promise<void>) {
    this.#ports = ports;
    this.#run = run;
  }

  /**
   * Schedules another run as soon as possible. If the last run failed, the next one still waits for the backoff to
   * elapse.
   */
  wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    if (!this.#isRunning && this.#failures === 0) this.#arm(0);
  }

  /** Like `wake`, but also cancels the backoff after a failure. */
  restart(): void {
    this.#failures = 0;
    this.#isWoken = false;
    this.wake();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #arm(delayMs: number): void {
    this.#timer?.cancel();
    if (this.#isStopped) return;
    this.#timer = this.#ports.clock.after(delayMs, () => void this.#round(), delayMs > 0 ? 'upkeep' : 'deadline');
  }

  async #round(): Promise<void> {
    this.#isRunning = true;
    this.#isWoken = false;
    this.#failures = await this.#run().then(
      () => 0,
      () => this.#failures + 1,
    );
    this.#isRunning = false;
    if (this.#failures > 0) this.#arm(this.#backoffMs());
    else this.#arm(this.#isWoken ? 0 : this.#ports.config().remoteLogManagerTaskIntervalMs);
  }

  #backoffMs(): number {
    const config = this.#ports.config();
    const { remoteLogManagerTaskRetryBackoffMs: firstMs, remoteLogManagerTaskRetryBackoffMaxMs: maxMs } = config;
    const jitter = config.remoteLogManagerTaskRetryJitter * (2 * this.#ports.random.float() - 1);
    return exponentialBackoff(firstMs, maxMs, this.#failures - 1) * (1 + jitter);
  }
}
