import type { Fault } from './fault.ts';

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
  /**
   * Resolves once the fault has affected `times` requests (default: 1). Rejects if the fault is removed or exhausted
   * before that.
   */
  whenFired(times?: number): Promise<void>;
  /** Removes the fault. Requests held by a barrier or delay resume; black-holed connections are closed. Idempotent. */
  remove(): void;
}

/** Injects faults into a broker or cluster. */
export interface FaultInjector {
  /** Activates a fault. Throws a `TypeError` if it is invalid. */
  inject(fault: Fault): InjectedFault;
  clear(): void;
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
  readonly held = new Set<HeldRequest>();
  fired = 0;
  #hasEnded = false;
  readonly #onEnd = new Set<() => void>();
  readonly #waiting = new Set<Waiting>();

  /** @param onEnd called when the fault stops affecting requests */
  constructor(fault: Fault, onEnd: () => void) {
    this.fault = fault;
    this.onEnd(onEnd);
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

  fire(): void {
    this.fired++;
    for (const waiting of this.#waiting) {
      if (this.fired < waiting.times) continue;
      this.#waiting.delete(waiting);
      waiting.resolve();
    }
    if (this.fired >= (this.fault.count ?? Number.POSITIVE_INFINITY)) this.#end();
  }

  whenFired(times = 1): Promise<void> {
    if (this.fired >= times) return Promise.resolve();
    if (this.#hasEnded) return Promise.reject(this.#endedBefore(times));
    const { count = Number.POSITIVE_INFINITY } = this.fault;
    if (times > count) return Promise.reject(new Error(`${this} cannot fire ${times} times: its count is ${count}`));
    return new Promise((resolve, reject) => this.#waiting.add({ times, resolve, reject }));
  }

  remove(): void {
    this.#end();
    for (const request of this.held) {
      if ('blackHole' in this.fault) request.end();
      else request.resume();
    }
  }

  /** Ends the fault and closes the connections of all held requests. */
  abandon(): void {
    this.#end();
    for (const request of this.held) request.end();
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
    return new Error(`${this} has ended: it fired ${this.fired} ${this.fired === 1 ? 'time' : 'times'}, not ${times}`);
  }
}
