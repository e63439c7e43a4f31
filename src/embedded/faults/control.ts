import { KafkaError } from '../../../protocol/errors.ts';
import type { Cluster } from '../../client/cluster.ts';
import { sleep } from '../../common/async/sleep.ts';
import { codedError } from '../../common/text/coded-errors.ts';

const POLL_MS = 20;

/**
 * One call of a method that disturbs a group. It ends with its effect, or fails with what it was still waiting for.
 */
export class Control {
  /** A client whose timers run in real time. */
  readonly cluster: Cluster;
  /** Aborted when the time is up, or when the broker is reset or closed. */
  readonly signal: AbortSignal;
  /** Why the effect has not happened yet, for the message of a timeout. */
  obstacle = 'the broker has not responded';
  /** Whether the caller waits for the members to react. */
  readonly waits: boolean;
  /** Set once it is certain that the effect has not happened. */
  hasNoEffect = false;
  readonly #action: string;
  readonly #timeout = new AbortController();
  readonly #begun = Promise.withResolvers<void>();

  /** @param action completes "cannot …" */
  constructor(action: string, cluster: Cluster, waits: boolean, gone: AbortSignal) {
    this.waits = waits;
    this.#action = action;
    this.cluster = cluster;
    this.signal = AbortSignal.any([gone, this.#timeout.signal]);
  }

  /** Resolves once the broker has acted, which the members may not know yet. */
  get begun(): Promise<void> {
    return this.#begun.promise;
  }

  markBegun(): void {
    this.#begun.resolve();
  }

  async run(timeoutMs: number, work: (control: Control) => Promise<void>): Promise<void> {
    const timer = this.cluster.ports.clock.after(timeoutMs, () => this.#timeout.abort());
    try {
      await work(this);
    } catch (failure) {
      if (!this.signal.aborted || failure !== this.signal.reason) throw failure;
      if (!this.#timeout.signal.aborted) throw this.interrupted('the broker was reset or closed');
      this.hasNoEffect = true;
      throw timedOut(this.#action, timeoutMs, this.obstacle);
    } finally {
      timer.cancel();
    }
  }

  /** Repeats `check` until it returns no obstacle. */
  async until(check: () => Promise<string | undefined>): Promise<void> {
    for (let obstacle = await check(); obstacle !== undefined; obstacle = await check()) {
      this.obstacle = obstacle;
      await sleep(this.cluster.ports.clock, POLL_MS, this.signal);
    }
  }

  /** The error for an effect that no wait can bring about. */
  impossible(reason: string): Error {
    this.hasNoEffect = true;
    return this.interrupted(reason);
  }

  /** The error for an effect that can no longer be confirmed. */
  interrupted(reason: string): Error {
    return codedError('NO_EFFECT', `cannot ${this.#action}: ${reason}`);
  }
}

export function timedOut(action: string, timeoutMs: number, obstacle: string): KafkaError {
  const message = `cannot ${action} within ${timeoutMs} ms: ${obstacle}`;
  return new KafkaError('REQUEST_TIMED_OUT', message, { cause: codedError('NO_EFFECT', message) });
}
