import { sleep } from '../../common/async/sleep.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { ProcessTree } from '../processes/process-tree.ts';

/** curl's exit code if it could not connect. Then the request has certainly had no effect. */
const NOT_CONNECTED = 7;
const RETRY_MS = 250;
const MAX_RETRY_MS = 2000;

export interface RequestOutcome {
  readonly isAcknowledged: boolean;
  /** The number of attempts that may have reached the application. */
  readonly attempts: number;
}

export interface RequestHost {
  readonly clock: Clock;
  /** Resolves when the command has ended. */
  attempt(request: number): Promise<ProcessTree>;
  /** How long to repeat a request that the application rejects, before going on to the next one. */
  retryMs(isLastQueued: boolean): number;
  onOutcome(request: number, outcome: RequestOutcome): Promise<void>;
}

/** Runs `--drive` once per request, one at a time and in the background. */
export class Requests {
  readonly outcomes = new Map<number, RequestOutcome>();
  /** The latest attempt that failed. */
  failure: (Pick<ProcessTree, 'exit' | 'log'> & { readonly request: number }) | undefined;
  readonly #host: RequestHost;
  readonly #queue: number[] = [];
  #working: Promise<void> = Promise.resolve();
  #error: unknown;
  /**
   * True from a start or a fault until the application acknowledges a request. Failed requests are retried during that
   * time.
   */
  #isAwaited = true;
  #isStopped = false;

  constructor(host: RequestHost) {
    this.#host = host;
  }

  /** The request in progress. Throws if the command could not be run. */
  get current(): number | undefined {
    if (this.#error !== undefined) throw this.#error;
    return this.#queue[0];
  }

  get acknowledged(): number[] {
    return [...this.outcomes].flatMap(([request, { isAcknowledged }]) => (isAcknowledged ? request : []));
  }

  /** Repeats the following requests until the application has acknowledged one. */
  awaitRecovery(): void {
    this.#isAwaited = true;
  }

  send(requests: readonly number[]): void {
    for (const request of requests) {
      this.#queue.push(request);
      this.#working = this.#working
        .then(() => this.#deliver(request))
        .catch((error: unknown) => {
          this.#error ??= error;
        })
        .finally(() => this.#queue.shift());
    }
  }

  /** Starts no further attempt, and resolves when the current one has ended. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#working;
  }

  async #deliver(request: number): Promise<void> {
    const { clock, attempt, retryMs, onOutcome } = this.#host;
    let attempts = 0;
    let startedMs = clock.monotonic();
    while (!this.#isStopped) {
      const isAwaited = this.#isAwaited;
      const { exit, log } = await attempt(request);
      if (exit === NOT_CONNECTED) startedMs = clock.monotonic();
      else attempts++;
      const outcome = { isAcknowledged: exit === 0, attempts };
      this.outcomes.set(request, outcome);
      if (exit !== 0) this.failure = { request, exit, log };
      else if (isAwaited) this.#isAwaited = false;
      // Limit the retries, because a partly applied attempt can make all later ones fail, for example on a unique
      // constraint.
      const repeats =
        exit === NOT_CONNECTED ||
        (exit !== 0 && isAwaited && clock.monotonic() - startedMs < retryMs(this.#queue.length === 1));
      if (!repeats) return onOutcome(request, outcome);
      await sleep(clock, Math.min(RETRY_MS * (attempts + 1), MAX_RETRY_MS));
    }
  }
}
