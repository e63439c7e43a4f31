/**
 * Limits the time that the local requests of one client's streams and consumers take per event loop turn (ADR 0031). They
 * are sent from timers and promises, so nothing else would stop hundreds of them from running in the same turn.
 */
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { afterMicrotasks } from '../../../common/platform/microtasks.ts';

/** A step is charged until its microtasks have run, because that is where a response is copied and decoded. */
const MS_PER_TURN = 1;
/** The least that a step is charged, so that the limit does not depend on the resolution of the clock. */
const MIN_STEP_MS = 1 / 16;
/** One turn accepts a connection, and the next reads its request. */
const HOLD_TURNS = 2;
/** While a client keeps opening streams, its requests still run after this many turns. */
const MAX_SKIPPED_TURNS = 32;

interface Pace {
  readonly waiting: (() => void)[];
  isRunning: boolean;
  spentMs: number;
  heldTurns: number;
  skippedTurns: number;
}

export class Pacing {
  readonly #clock: Clock;
  /** The clients that are active in this turn. */
  readonly #paces = new Map<string, Pace>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `start` after the client's earlier steps, in the first turn with time left. It must not throw. */
  run(client: string, start: () => void): void {
    const pace = this.#paceOf(client);
    pace.waiting.push(start);
    this.#runNext(pace);
  }

  /**
   * Holds back the requests of a client that has just opened a stream or WebSocket. Node accepts one connection per turn,
   * so turns must be short while more of them may be in the accept queue, ahead of those of other clients.
   */
  hold(client: string): void {
    const pace = this.#paceOf(client);
    pace.spentMs = MS_PER_TURN;
    pace.heldTurns = HOLD_TURNS;
  }

  #paceOf(client: string): Pace {
    return getOrInsert(this.#paces, client, () => {
      const pace = { waiting: [], isRunning: false, spentMs: 0, heldTurns: 0, skippedTurns: 0 };
      this.#clock.nextTurn(() => this.#renew(client, pace));
      return pace;
    });
  }

  #renew(client: string, pace: Pace): void {
    const isHeld = pace.heldTurns-- > 0 && pace.skippedTurns++ < MAX_SKIPPED_TURNS;
    if (!isHeld && pace.waiting.length === 0) {
      this.#paces.delete(client);
      return;
    }
    this.#clock.nextTurn(() => this.#renew(client, pace));
    if (isHeld) return;
    pace.spentMs = 0;
    pace.skippedTurns = 0;
    this.#runNext(pace);
  }

  #runNext(pace: Pace): void {
    if (pace.isRunning || pace.spentMs >= MS_PER_TURN || pace.waiting.length === 0) return;
    const startMs = this.#clock.monotonic();
    pace.isRunning = true;
    pace.waiting.shift()!();
    afterMicrotasks(() => {
      pace.isRunning = false;
      pace.spentMs += Math.max(MIN_STEP_MS, this.#clock.monotonic() - startMs);
      this.#runNext(pace);
    });
  }
}
