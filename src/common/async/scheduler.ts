/**
 * Schedules work on the event loop (ADR 0031).
 * 1. Requests start as soon as they arrive. Nearly all of them, including heartbeats, take microseconds and are never
 *    queued.
 * 2. After running for `TURN_MS`, work yields to the event loop: a connection stops starting new requests, and a large
 *    request pauses.
 * 3. The remaining work is queued by class. Each event loop turn runs only a few items from each class, so the delay
 *    for a small request stays bounded however long the queues are.
 * 4. Some steps of long work cannot yield. After a slow one, the queue rests for a few milliseconds, because a small
 *    request needs several turns, and would otherwise wait for such a step in each of them.
 */
import type { Clock } from '../platform/clock.ts';

/**
 * How long one client's requests may occupy the event loop before they must yield. This is enough time for a hundred
 * small requests.
 */
export const TURN_MS = 0.5;

/**
 * How long all connections of one client may take in one event loop turn. A small request can be slow, because it works
 * on a large session or group, and `TURN_MS` alone would allow one of those per connection.
 */
const CLIENT_MS_PER_TURN = 50;

/** A `long` item that takes at least this long is followed by a rest. */
const SLOW_ITEM_MS = 20;
/** Long enough for a small request to write to its log and respond. */
const REST_MS = 5;

/** The classes of queued work, and how many items of each class run per event loop turn. */
const PARTS_PER_TURN = {
  /** Time slices of large requests, and requests from a connection that has a backlog. Each item takes `TURN_MS`. */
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

export type WorkClass = keyof typeof PARTS_PER_TURN;

/** Schedules work fairly on the event loop. All work on the same event loop should use the same scheduler. */
export class Scheduler {
  /** For requests that continue after a wait, because one event can end the waits of any number of them. */
  readonly resumed: TurnBudget;
  readonly #clock: Clock;
  readonly #onBegin: (nowMs: number) => void;
  readonly #lines: ReadonlyMap<string, WorkQueue>;
  /** How long each client's slow requests have taken in this event loop turn. */
  readonly #spentMs = new Map<string, number>();

  /**
   * @param onBegin called with the monotonic time whenever the broker starts or resumes processing a client's requests
   */
  constructor(clock: Clock, onBegin: (nowMs: number) => void = () => {}) {
    this.#clock = clock;
    this.#onBegin = onBegin;
    this.resumed = new TurnBudget(clock);
    this.#lines = new Map(
      Object.entries(PARTS_PER_TURN).map(([work, parts]) => [work, new WorkQueue(clock, parts, work === 'long')]),
    );
  }

  /** Calls `run` in a later event loop turn, after all previously queued work of the same class. */
  wait(work: WorkClass, run: () => void): void {
    this.#lines.get(work)!.add(run);
  }

  /**
   * Records that the broker is starting or resuming work on a client's requests, and returns the monotonic time. The
   * caller should yield to the event loop after `TURN_MS`.
   */
  begin(): number {
    const nowMs = this.#clock.monotonic();
    this.#onBegin(nowMs);
    return nowMs;
  }

  /** Charges a client for the time that one of its connections has taken to start requests. */
  charge(client: string, tookMs: number): void {
    if (tookMs < 2 * TURN_MS) return;
    if (this.#spentMs.size === 0) this.#clock.nextTurn(() => this.#spentMs.clear());
    this.#spentMs.set(client, (this.#spentMs.get(client) ?? 0) + tookMs);
  }

  /** Whether the client's connections must yield before they start further requests. */
  isSpent(client: string): boolean {
    return this.#spentMs.size > 0 && (this.#spentMs.get(client) ?? 0) >= CLIENT_MS_PER_TURN;
  }

  /**
   * Creates a `Slices` object for one piece of long-running work.
   * @param onSlice called before each time slice
   */
  slices(onSlice: () => void = () => {}): Slices {
    return new Slices(this.#clock, this, onSlice);
  }
}

/** Splits long-running work, such as a large request, into slices of `TURN_MS`. */
export class Slices {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #onSlice: () => void;
  #endMs = 0;

  constructor(clock: Clock, scheduler: Scheduler, onSlice: () => void) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#onSlice = onSlice;
  }

  /**
   * Starts the first time slice immediately. If this is not called, the work yields to the event loop before it starts.
   */
  begin(): this {
    this.#endMs = this.#scheduler.begin() + TURN_MS;
    this.#onSlice();
    return this;
  }

  /** Whether the current time slice has ended. This check is cheap, because it only reads the clock. */
  get isOver(): boolean {
    return this.#clock.monotonic() >= this.#endMs;
  }

  /** Yields to the event loop, then starts the next slice. */
  async pause(): Promise<void> {
    await new Promise<void>((resolve) => this.#scheduler.wait('long', resolve));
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

/** How long a `TurnBudget` lets its work run in one event loop turn. */
const BUDGET_MS_PER_TURN = 10;

/**
 * Limits the time that one kind of work takes in each event loop turn. One budget serves all connections, because a
 * limit per request or per connection is multiplied by their number.
 */
export class TurnBudget {
  readonly #clock: Clock;
  /** The deferred steps of each client, with clients in round-robin order. Empty unless a renewal is scheduled. */
  readonly #waiting = new Map<string, (() => unknown)[]>();
  #spentMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `work` and charges its duration, even if it throws. Returns `undefined` instead if this turn's time is spent. */
  try<T>(work: () => T): T | undefined {
    if (this.#spentMs >= BUDGET_MS_PER_TURN) return undefined;
    const startMs = this.#clock.monotonic();
    try {
      return work();
    } finally {
      const tookMs = this.#clock.monotonic() - startMs;
      if (this.#spentMs === 0 && tookMs > 0) this.#clock.nextTurn(this.#renew);
      this.#spentMs += tookMs;
    }
  }

  /**
   * Calls `step` now if there is time, and otherwise in a later turn. It is called again for as long as it returns
   * true, and must not throw. The steps of one client run in order, and clients take turns.
   */
  run(client: string, step: () => unknown): void {
    while (!this.#waiting.has(client)) {
      const isDone = this.try(() => step() !== true);
      if (isDone === true) return;
      if (isDone === undefined) break;
    }
    const steps = this.#waiting.get(client) ?? [];
    if (steps.push(step) === 1) this.#waiting.set(client, steps);
  }

  /** Like `run` with a single step, which may throw. Settles with the result of `work`. */
  call<T>(client: string, work: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve) => this.run(client, () => resolve((async () => work())())));
  }

  readonly #renew = (): void => {
    this.#spentMs = 0;
    // The loop also visits the clients that it moves to the back.
    for (const [client, steps] of this.#waiting) {
      const isDone = this.try(() => steps[0]!() !== true);
      if (isDone === undefined) return;
      if (isDone) steps.shift();
      this.#waiting.delete(client);
      if (steps.length > 0) this.#waiting.set(client, steps);
    }
  };
}

class WorkQueue {
  readonly #clock: Clock;
  readonly #partsPerTurn: number;
  readonly #mayRest: boolean;
  readonly #waiting: (() => void)[] = [];
  #isTurnScheduled = false;
  #turnBeganMs = 0;
  #restEndMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, partsPerTurn: number, mayRest: boolean) {
    this.#clock = clock;
    this.#partsPerTurn = partsPerTurn;
    this.#mayRest = mayRest;
  }

  add(run: () => void): void {
    this.#waiting.push(run);
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    this.#clock.nextTurn(this.#turn);
  }

  readonly #turn = (): void => {
    if (this.#mayRest) this.#turnBeganMs = this.#clock.monotonic();
    if (this.#turnBeganMs < this.#restEndMs) {
      this.#clock.after(this.#restEndMs - this.#turnBeganMs, this.#continue);
      this.#restEndMs = Number.NEGATIVE_INFINITY;
      return;
    }
    try {
      for (let left = this.#partsPerTurn; left > 0 && this.#waiting.length > 0; left--) this.#waiting.shift()!();
    } finally {
      this.#continue();
    }
  };

  /** Schedules the items that had to wait for others. */
  readonly #continue = (): void => {
    this.#isTurnScheduled = this.#waiting.length > 0;
    if (!this.#isTurnScheduled) return;
    this.#clock.nextTurn(this.#turn);
    // Items do most of their work in microtasks, which have run by the time of the next callback.
    if (this.#mayRest) this.#clock.nextTurn(this.#restIfSlow);
  };

  readonly #restIfSlow = (): void => {
    const nowMs = this.#clock.monotonic();
    if (nowMs - this.#turnBeganMs >= SLOW_ITEM_MS) this.#restEndMs = nowMs + REST_MS;
  };
}
