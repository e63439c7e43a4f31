/**
 * Decides who gets the event loop next (ADR 0031).
 *
 * 1. Requests start as soon as they have arrived. Nearly all take microseconds, heartbeats among them, and never wait here.
 * 2. Whoever has the event loop gives it back after `TURN_MS`: a connection starts no more requests, and a large request pauses.
 * 3. The rest waits in the line of its class. In each turn of the event loop, a few parts of each class run. So a small
 *    request waits for these parts only, however many are in the lines.
 */
import type { Clock } from '../platform/clock.ts';

/** How long requests of one client may hold the event loop. Enough for a hundred small ones. */
export const TURN_MS = 0.5;

/** The classes of work that waits, with the number of parts that run in a turn of the event loop. */
const PARTS_PER_TURN = {
  /** `TURN_MS` each: slices of large requests, and the requests of a connection that has sent many. */
  long: 1,
  /** 0.1 ms each: pieces of large answers, from a file (ADR 0030) or from memory. */
  files: 4,
  /** 50 µs each: the answers to a group's members, which become ready together when a rebalance ends. */
  members: 50,
  /** HTTP requests that have arrived together. */
  http: 20,
} as const;

export type WorkClass = keyof typeof PARTS_PER_TURN;

/** All work on an event loop should share one scheduler. */
export class Scheduler {
  readonly #clock: Clock;
  readonly #onBegin: (nowMs: number) => void;
  readonly #lines: ReadonlyMap<string, Line>;

  /** @param onBegin called with the monotonic time when a client's requests begin or continue */
  constructor(clock: Clock, onBegin: (nowMs: number) => void = () => {}) {
    this.#clock = clock;
    this.#onBegin = onBegin;
    this.#lines = new Map(Object.entries(PARTS_PER_TURN).map(([work, parts]) => [work, new Line(clock, parts)]));
  }

  /** Calls `run` in a later turn of the event loop, after all parts of the same class that wait already. */
  wait(work: WorkClass, run: () => void): void {
    this.#lines.get(work)!.add(run);
  }

  /** A client's requests begin or continue now. Returns the monotonic time; they should pause `TURN_MS` later. */
  begin(): number {
    const nowMs = this.#clock.monotonic();
    this.#onBegin(nowMs);
    return nowMs;
  }

  /** @param onSlice called before each slice */
  slices(onSlice: () => void = () => {}): Slices {
    return new Slices(this.#clock, this, onSlice);
  }
}

/** Long work, such as a large request, in slices of `TURN_MS`. */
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

  /** Begins the first slice now. Without it, the work begins with a pause. */
  begin(): this {
    this.#endMs = this.#scheduler.begin() + TURN_MS;
    this.#onSlice();
    return this;
  }

  /** Whether it is time for a pause. Only reads the clock, so it may be called often. */
  get isOver(): boolean {
    return this.#clock.monotonic() >= this.#endMs;
  }

  /** Lets others have the event loop, then begins the next slice. */
  async pause(): Promise<void> {
    await new Promise<void>((resolve) => this.#scheduler.wait('long', resolve));
    this.begin();
  }

  /** Runs `steps` to the end, with pauses. */
  async run<T>(steps: Generator<undefined, T>): Promise<T> {
    for (;;) {
      if (this.isOver) await this.pause();
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }
}

/** The waiting parts of a class. */
class Line {
  readonly #clock: Clock;
  readonly #partsPerTurn: number;
  readonly #waiting: (() => void)[] = [];
  #isTurnScheduled = false;

  constructor(clock: Clock, partsPerTurn: number) {
    this.#clock = clock;
    this.#partsPerTurn = partsPerTurn;
  }

  add(run: () => void): void {
    this.#waiting.push(run);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isTurnScheduled || this.#waiting.length === 0) return;
    this.#isTurnScheduled = true;
    this.#clock.nextTurn(() => {
      try {
        for (let left = this.#partsPerTurn; left > 0 && this.#waiting.length > 0; left--) this.#waiting.shift()!();
      } finally {
        this.#isTurnScheduled = false;
        this.#schedule();
      }
    });
  }
}
