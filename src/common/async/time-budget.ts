/**
 * Schedules work on the event loop (ADR 0031).
 * 1. Requests start as soon as they arrive. Nearly all of them, including heartbeats, take microseconds and are never
 *    queued.
 * 2. After running for `SLICE_MS`, work yields to the event loop: a connection stops starting new requests, and a large
 *    request pauses.
 * 3. The remaining work is queued by class. Each event loop iteration runs only a few items from each class, so the delay
 *    for a small request stays bounded however long the queues are.
 * 4. Expensive steps that cannot yield, such as decompressing a small batch, share one budget of `BUDGET_MS` per iteration.
 */
import type { Clock } from '../platform/clock.ts';

/**
 * How long one client's requests may occupy the event loop before they must yield. This is enough time for a hundred
 * small requests.
 */
export const SLICE_MS = 0.5;

/** How long the steps of `TimeBudget.try`, `run` and `call` may take together in one event loop iteration. */
const BUDGET_MS = 10;

/** The classes of queued work, and how many items of each class run per event loop iteration. */
const PARTS_PER_ITERATION = {
  /** Time slices of large requests, and requests from a connection that has a backlog. Each item takes `SLICE_MS`. */
  long: 1,
  /** Chunks of large responses, read from a file (ADR 0030) or from memory. Each chunk takes up to 0.2 ms. */
  files: 2,
  /**
   * Responses to the members of a group, which all become ready to send at once when a rebalance completes. Each takes
   * about 50 µs.
   */
  members: 50,
  /** HTTP requests that arrive in a burst. */
  http: 20,
} as const;

export type WorkClass = keyof typeof PARTS_PER_ITERATION;

/** Shares the event loop's time fairly. All work on the same event loop should share one instance. */
export class TimeBudget {
  readonly #clock: Clock;
  readonly #onBegin: (nowMs: number) => void;
  readonly #queues: ReadonlyMap<string, WorkQueue>;
  /** The steps that wait for the next iteration's budget, by client. */
  readonly #deferred = new Map<string, (() => unknown)[]>();
  #spentMs = 0;

  /**
   * @param onBegin called with the monotonic time whenever the broker starts or resumes processing a client's requests
   */
  constructor(clock: Clock, onBegin: (nowMs: number) => void = () => {}) {
    this.#clock = clock;
    this.#onBegin = onBegin;
    this.#queues = new Map(
      Object.entries(PARTS_PER_ITERATION).map(([work, parts]) => [work, new WorkQueue(clock, parts)]),
    );
  }

  /** Calls `run` in a later event loop iteration, after all previously queued work of the same class. */
  wait(work: WorkClass, run: () => void): void {
    this.#queues.get(work)!.add(run);
  }

  /**
   * Records that the broker is starting or resuming work on a client's requests, and returns the monotonic time. The
   * caller should yield to the event loop after `SLICE_MS`.
   */
  begin(): number {
    const nowMs = this.#clock.monotonic();
    this.#onBegin(nowMs);
    return nowMs;
  }

  /**
   * Creates a `Slices` object for one piece of long-running work.
   * @param onSlice called before each time slice
   */
  slices(onSlice: () => void = () => {}): Slices {
    return new Slices(this.#clock, this, onSlice);
  }

  /** Whether the steps that cannot yield have used up this iteration's budget. */
  get isSpent(): boolean {
    return this.#spentMs >= BUDGET_MS;
  }

  /** Whether `run` would call a step of this client immediately. */
  hasTime(client: string): boolean {
    return !this.isSpent && !this.#deferred.has(client);
  }

  /** Runs `work` and charges its duration, even if it throws. Returns `undefined` instead if the budget is spent. */
  try<T>(work: () => T): T | undefined {
    if (this.isSpent) return undefined;
    const startMs = this.#clock.monotonic();
    try {
      return work();
    } finally {
      const tookMs = this.#clock.monotonic() - startMs;
      if (this.#spentMs === 0 && tookMs > 0) this.#clock.nextIteration(this.#renew);
      this.#spentMs += tookMs;
    }
  }

  /**
   * Calls `step` now if there is time, and otherwise in a later iteration. It is called again for as long as it returns
   * true, and must not throw. The steps of one client run in order, and clients are served round-robin.
   */
  run(client: string, step: () => unknown): void {
    while (!this.#deferred.has(client)) {
      const isDone = this.try(() => step() !== true);
      if (isDone === true) return;
      if (isDone === undefined) break;
    }
    const steps = this.#deferred.get(client) ?? [];
    if (steps.push(step) === 1) this.#deferred.set(client, steps);
  }

  /** Like `run` with a single step, which may throw. Settles with the result of `work`. */
  call<T>(client: string, work: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve) => this.run(client, () => resolve((async () => work())())));
  }

  readonly #renew = (): void => {
    this.#spentMs = 0;
    // A client that has more steps is moved to the end of the map, where this loop reaches it again.
    for (const [client, steps] of this.#deferred) {
      const isDone = this.try(() => steps[0]!() !== true);
      if (isDone === undefined) return;
      if (isDone) steps.shift();
      this.#deferred.delete(client);
      if (steps.length > 0) this.#deferred.set(client, steps);
    }
  };
}

/** Splits long-running work, such as a large request, into slices of `SLICE_MS`. */
export class Slices {
  readonly #clock: Clock;
  readonly #timeBudget: TimeBudget;
  readonly #onSlice: () => void;
  #endMs = 0;

  constructor(clock: Clock, timeBudget: TimeBudget, onSlice: () => void) {
    this.#clock = clock;
    this.#timeBudget = timeBudget;
    this.#onSlice = onSlice;
  }

  /**
   * Starts the first time slice immediately. If this is not called, the work yields to the event loop before it starts.
   */
  begin(): this {
    this.#endMs = this.#timeBudget.begin() + SLICE_MS;
    this.#onSlice();
    return this;
  }

  /** Whether the current time slice has ended. This check is cheap, because it only reads the clock. */
  get isOver(): boolean {
    return this.#clock.monotonic() >= this.#endMs;
  }

  /** Yields to the event loop, then starts the next slice. */
  async pause(): Promise<void> {
    await new Promise<void>((resolve) => this.#timeBudget.wait('long', resolve));
    this.begin();
  }

  /** Runs the `steps` generator to completion, yielding to the event loop between time slices. */
  async run<T>(steps: Generator<undefined, T>): Promise<T> {
    for (;;) {
      if (this.isOver) await this.pause();
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }
}

/** A FIFO queue for one class of work, which runs a limited number of items per event loop iteration. */
class WorkQueue {
  readonly #clock: Clock;
  readonly #partsPerIteration: number;
  readonly #waiting: (() => void)[] = [];
  #isScheduled = false;

  constructor(clock: Clock, partsPerIteration: number) {
    this.#clock = clock;
    this.#partsPerIteration = partsPerIteration;
  }

  add(run: () => void): void {
    this.#waiting.push(run);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.nextIteration(this.#runParts);
  }

  readonly #runParts = (): void => {
    try {
      for (let left = this.#partsPerIteration; left > 0 && this.#waiting.length > 0; left--) this.#waiting.shift()!();
    } finally {
      this.#isScheduled = this.#waiting.length > 0;
      if (this.#isScheduled) this.#clock.nextIteration(this.#runParts);
    }
  };
}
