/**
 * Limits the time that the local requests of one client's streams and consumers take per event loop turn (ADR 0031). They
 * are sent from timers and promises, so nothing else would stop hundreds of them from running in the same turn.
 */
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { Clock } from '../../../common/platform/clock.ts';

/** This covers only the start of each request. Its response and its writes can take several times as long. */
const MS_PER_TURN = 1;
/** The least that a step is charged, because some do all their work in microtasks. */
const MIN_STEP_MS = 1 / 16;
/** One turn accepts a connection, and the next reads its request. */
const HOLD_TURNS = 2;
/** While a client keeps opening streams, its requests still run after this many turns. */
const MAX_SKIPPED_TURNS = 32;

interface Pace {
  readonly waiting: (() => void)[];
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

  /** Calls `start` now if the client has time left, and otherwise in a later turn, in order. It must not throw. */
  run(client: string, start: () => void): void {
    const pace = this.#paceOf(client);
    if (pace.waiting.length === 0 && pace.spentMs < MS_PER_TURN) this.#charge(pace, start);
    else pace.waiting.push(start);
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
      const pace = { waiting: [], spentMs: 0, heldTurns: 0, skippedTurns: 0 };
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
    while (pace.waiting.length > 0 && pace.spentMs < MS_PER_TURN) this.#charge(pace, pace.waiting.shift()!);
  }

  #charge(pace: Pace, start: () => void): void {
    const startMs = this.#clock.monotonic();
    start();
    pace.spentMs += Math.max(MIN_STEP_MS, this.#clock.monotonic() - startMs);
  }
}
