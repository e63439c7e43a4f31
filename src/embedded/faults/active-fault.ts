import { type Random, seededRandom } from '../../common/platform/random.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import { count } from '../../common/text/wording.ts';
import { booleanOf, readOptions } from '../read-options.ts';
import type { AffectedRequest, Fault } from './fault.ts';
import { Selection } from './selection.ts';

/**
 * The handle that `faults.inject` returns.
 * @example
 * const fault = broker.faults.inject({ api: 'Produce', barrier: true });
 * await fault.whenFired();
 * fault.remove();
 */
export interface InjectedFault {
  /** The number of requests affected so far. */
  readonly fired: number;
  /** The number of requests that the fault is holding now. */
  readonly held: number;
  /** The latest request that the fault affected, or null. */
  readonly request: AffectedRequest | null;
  /**
   * Resolves once the fault has affected `times` requests (default: 1). Rejects if the fault is removed or exhausted
   * before that.
   */
  whenFired(times?: number): Promise<void>;
  /** Resumes the held requests, or with `disconnect` drops them and closes their connections. The fault stays active. */
  release(options?: { readonly disconnect?: boolean }): void;
  /** Removes the fault. Requests held by a barrier or delay resume; black-holed connections are closed. Idempotent. */
  remove(): void;
}

/** Injects faults into a broker or cluster. */
export interface FaultInjector {
  /** Activates a fault. Throws a `TypeError` if it is invalid. */
  inject(fault: Fault): InjectedFault;
  clear(): void;
  /**
   * Throws if a fault that is not `optional` has never fired, or if a `callback` has failed. Each problem is reported
   * once. `reset()` and `close()` call this too.
   */
  verify(): void;
}

/** A request held by a fault. */
export interface HeldRequest {
  resume(): void;
  /** Aborts the request and closes its connection. */
  end(): void;
}

interface Waiting {
  readonly times: number;
  resolve(): void;
  reject(failure: Error): void;
}

/** An injected fault and the requests that it holds. */
export class ActiveFault implements InjectedFault {
  readonly fault: Fault;
  readonly selection: Selection;
  readonly heldRequests = new Set<HeldRequest>();
  fired = 0;
  request: AffectedRequest | null = null;
  readonly #count: number;
  readonly #random: Random;
  #matched = 0;
  #hasEnded = false;
  readonly #onEnd = new Set<() => void>();
  readonly #waiting = new Set<Waiting>();

  /** @param onEnd called when the fault stops affecting requests */
  constructor(fault: Fault, onEnd: () => void) {
    this.fault = fault;
    this.selection = new Selection(fault);
    this.#count = fault.count ?? (fault.nth === undefined ? Number.POSITIVE_INFINITY : 1);
    this.#random = seededRandom(fault.seed ?? 0);
    this.onEnd(onEnd);
  }

  get held(): number {
    return this.heldRequests.size;
  }

  /** Counts a matching request, and decides by `nth` and `probability` whether the fault applies to it. */
  takesMatch(): boolean {
    const { nth = 1, probability = 1 } = this.fault;
    return !this.#hasEnded && ++this.#matched >= nth && this.#random.float() < probability;
  }

  /** Explains why the fault has not fired. */
  whyNotFired(): string {
    if (this.#matched === 0) return this.selection.whyNoMatch();
    return `${count(this.#matched, 'request')} matched, but none was affected.`;
  }

  /**
   * Registers `callback` to be called exactly once, either when the fault ends or when the returned function is called,
   * whichever comes first.
   */
  onEnd(callback: () => void): () => void {
    this.#onEnd.add(callback);
    return () => {
      if (this.#onEnd.delete(callback)) callback();
    };
  }

  fire(request: AffectedRequest | null): void {
    this.fired++;
    this.request = request;
    for (const waiting of this.#waiting) {
      if (this.fired < waiting.times) continue;
      this.#waiting.delete(waiting);
      waiting.resolve();
    }
    if (this.fired >= this.#count) this.#end();
  }

  whenFired(times = 1): Promise<void> {
    if (this.fired >= times) return Promise.resolve();
    if (this.#hasEnded) return Promise.reject(this.#endedBefore(times));
    const limit = this.#count;
    if (times > limit) {
      return Promise.reject(codedError('UNMET_FAULTS', `${this} cannot fire ${times} times: its count is ${limit}`));
    }
    return new Promise((resolve, reject) => this.#waiting.add({ times, resolve, reject }));
  }

  release(options: { readonly disconnect?: boolean } = {}): void {
    const { disconnect } = readOptions('release', options, { disconnect: booleanOf });
    for (const request of this.heldRequests) {
      if (disconnect || 'blackHole' in this.fault) request.end();
      else request.resume();
    }
  }

  remove(): void {
    this.#end();
    this.release();
  }

  /** Ends the fault and closes the connections of all held requests. */
  abandon(): void {
    this.#end();
    this.release({ disconnect: true });
  }

  toString(): string {
    return `the fault ${JSON.stringify(this.fault)}`;
  }

  #end(): void {
    this.#hasEnded = true;
    for (const callback of this.#onEnd) callback();
    this.#onEnd.clear();
    for (const { times, reject } of this.#waiting) reject(this.#endedBefore(times));
    this.#waiting.clear();
  }

  #endedBefore(times: number): Error {
    return codedError('UNMET_FAULTS', `${this} has ended: it fired ${count(this.fired, 'time')}, not ${times}`);
  }
}
