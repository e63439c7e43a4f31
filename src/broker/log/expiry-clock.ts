import type { Advice } from '../../../protocol/samsa/advice.ts';
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import { Mutex } from '../../common/async/mutex.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { adviceLine, suggest } from '../../common/text/advice.ts';

export interface ExpiryClockOptions {
  readonly clock: Clock;
  /** See `Clock.suspendedMs`. */
  readonly suspendedMs: () => number;
  readonly fs: FileSystem;
  readonly logger: Logger;
  /** The directory in which the current time is saved, so that a clock jump can be detected across a restart. */
  readonly directory: string;
  /** The current `samsa.clock.jump.grace.ms`. */
  readonly graceMs: () => number;
}

export interface ClockJump {
  /** How far the wall clock is ahead of the expected time. Negative if it is behind. */
  readonly aheadMs: number;
  /** The time remaining in the grace period. */
  readonly remainingMs: number;
}

/**
 * The name of the file that stores this clock's time and how much of the grace period has elapsed, both in
 * milliseconds.
 */
export const CLOCK_CHECKPOINT = '.samsa-clock';

const MINUTE_MS = 60_000;
/**
 * The largest step of the system clock that is accepted immediately, such as an NTP correction. Larger steps
 * start a grace period.
 */
const MAX_STEP_MS = 10 * MINUTE_MS;
/**
 * If the broker appears to have been down for longer than this, the gap is treated as a clock jump, because it cannot
 * be distinguished from a machine that booted with the wrong time.
 */
const MAX_DOWNTIME_MS = 24 * 60 * MINUTE_MS;
/**
 * The largest jump after which overdue delayed messages are delivered immediately. A virtual machine that wakes from
 * sleep sees a jump, and users wait for overdue jobs, whereas nobody waits for data to expire (ADR 0098).
 */
const MAX_DELIVERY_STEP_MS = 7 * MAX_DOWNTIME_MS;
const CHECK_INTERVAL_MS = MINUTE_MS;
const CHECKPOINT_INTERVAL_MS = 10 * MINUTE_MS;

/**
 * The clock used to decide whether data has expired. It normally follows the system clock. If the system clock jumps
 * forward, this clock ignores the jump for a grace period, so that an operator can correct the time before data is
 * deleted (ADR 0085). If it jumps back, `nodeClock` does the same, so that nothing gets a timestamp by which it
 * would expire after the correction. Whichever time is right, the earlier one deletes and the later one stamps.
 */
export class ExpiryClock {
  /** The clock for everything else on the node. It has the system time, except in the grace period of a jump back. */
  readonly nodeClock: Clock;
  readonly #options: ExpiryClockOptions;
  readonly #tasks: BackgroundTasks;
  readonly #writes = new Mutex();
  /**
   * The difference between this clock's time and the monotonic time. Adding it to the monotonic time gives this clock's
   * current time.
   */
  #originMs: number;
  #suspendedMs: number;
  /**
   * The clock jump that is currently being ignored. `sinceMs` is the monotonic time at which its grace period began.
   */
  #held: { readonly aheadMs: number; readonly sinceMs: number } | undefined;
  #nextCheckpointMs = 0;
  /** Stays false on a node that is only a controller. */
  #isStarted = false;

  constructor(options: ExpiryClockOptions) {
    const { clock, logger, suspendedMs } = options;
    this.#options = options;
    this.#tasks = new BackgroundTasks(clock, logger);
    this.#originMs = clock.now() - clock.monotonic();
    this.#suspendedMs = suspendedMs();
    this.nodeClock = {
      now: () => {
        const nowMs = clock.now();
        return this.#isStarted ? nowMs - Math.min(this.#aheadMs(nowMs), 0) : nowMs;
      },
      monotonic: () => clock.monotonic(),
      after: (delayMs, callback, kind) => clock.after(delayMs, callback, kind),
      nextIteration: (callback) => clock.nextIteration(callback),
    };
  }

  /** Restores the clock's state from its checkpoint file. Call this before the logs are loaded. */
  start(): void {
    const { clock, fs, graceMs } = this.#options;
    this.#isStarted = true;
    const saved = /^(\d+) (-1|\d+)\n$/.exec(String(fs.startup.readFile(this.#path) ?? ''));
    if (saved !== null && graceMs() > 0) {
      const timeMs = Number(saved[1]);
      const heldMs = Number(saved[2]);
      const aheadMs = clock.now() - timeMs;
      if (aheadMs < -MAX_STEP_MS || aheadMs > (heldMs < 0 ? MAX_DOWNTIME_MS : MAX_STEP_MS)) {
        this.#originMs = timeMs - clock.monotonic();
        this.#hold(
          aheadMs,
          Math.max(heldMs, 0),
          `has ${aheadMs < 0 ? 'gone back' : 'advanced'} since this broker last ran by`,
        );
      }
    }
    this.#tasks.every(CHECK_INTERVAL_MS, 'the clock checkpoint', () => {
      const checkpointed = this.#checkpointIfDue();
      // Account for time spent suspended at every check. Otherwise, many short suspensions could add up and hide a
      // later clock jump. Outside a grace period, this clock has already followed the system clock through them.
      const sleptMs = this.#newSuspensionMs();
      if (this.#held !== undefined) this.#originMs += sleptMs;
      return checkpointed;
    });
  }

  async stop(): Promise<void> {
    this.#isStarted = false;
    this.#tasks.stop();
    await this.#tasks.settled();
  }

  /**
   * Returns the current time for expiry decisions. Checks for a clock jump on every call, so that nothing is deleted
   * before a jump is detected.
   */
  now(): number {
    const nowMs = this.#options.clock.now();
    return nowMs - Math.max(this.#aheadMs(nowMs), 0);
  }

  /** The clock jump whose grace period is running, or undefined if there is none. */
  get jump(): ClockJump | undefined {
    const aheadMs = this.#aheadMs();
    return this.#held && { aheadMs, remainingMs: this.#options.graceMs() - this.#heldMs };
  }

  /** How far the time that decides which delayed messages are due is kept behind the system clock. Normally 0. */
  get deliveryLagMs(): number {
    return deliveryLagOf(this.#aheadMs());
  }

  get #path(): string {
    return `${this.#options.directory}/${CLOCK_CHECKPOINT}`;
  }

  /** How much of the grace period has elapsed, or −1 if no grace period is running. */
  get #heldMs(): number {
    return this.#held === undefined ? -1 : Math.round(this.#options.clock.monotonic() - this.#held.sinceMs);
  }

  /** `ClockJump.aheadMs`, or 0 outside a grace period. Starts and ends grace periods. */
  #aheadMs(nowMs = this.#options.clock.now()): number {
    const { clock, graceMs, logger } = this.#options;
    let aheadMs = nowMs - clock.monotonic() - this.#originMs;
    const knownMs = this.#held?.aheadMs ?? 0;
    const maxMs = Math.max(knownMs, 0) + MAX_STEP_MS;
    const isBack = aheadMs < Math.min(knownMs, 0) - MAX_STEP_MS;
    if (aheadMs > maxMs) {
      const sleptMs = this.#newSuspensionMs();
      this.#originMs += sleptMs;
      aheadMs -= sleptMs;
    }
    if ((isBack || aheadMs > maxMs) && graceMs() > 0) {
      this.#hold(aheadMs, 0, isBack ? 'jumped back by' : 'jumped ahead by');
      this.#tasks.start('the clock checkpoint', () => this.#checkpointIfDue());
    }
    if (this.#held !== undefined) {
      // If the system clock was only partly corrected, remember the smaller offset, so that any further jump is
      // measured from the corrected time.
      if (Math.abs(aheadMs) < Math.abs(this.#held.aheadMs)) this.#held = { ...this.#held, aheadMs };
      const isCorrected = Math.abs(aheadMs) <= MAX_STEP_MS;
      if (!isCorrected && this.#heldMs < graceMs()) return Math.round(aheadMs);
      this.#held = undefined;
      this.#nextCheckpointMs = 0;
      if (isCorrected) {
        logger.info({}, 'the system clock was corrected');
      } else {
        logger.warn(
          { aheadMs: Math.round(aheadMs) },
          'accepting the new system clock time; data expiration is now based on it',
        );
      }
    }
    this.#originMs += aheadMs;
    return 0;
  }

  /** The time that the machine has slept since the last call. */
  #newSuspensionMs(): number {
    const before = this.#suspendedMs;
    this.#suspendedMs = this.#options.suspendedMs();
    return Math.max(0, this.#suspendedMs - before);
  }

  #hold(aheadMs: number, heldMs: number, what: string): void {
    const { clock, logger, graceMs } = this.#options;
    this.#held = { aheadMs, sinceMs: clock.monotonic() - heldMs };
    this.#nextCheckpointMs = 0;
    const jump = { aheadMs: Math.round(aheadMs), remainingMs: Math.max(0, graceMs() - heldMs) };
    const advice = adviceLine(clockJumpAdvice(jump));
    logger.warn(jump, `the system clock ${what} ${hoursOf(jump)}. ${advice}`);
  }

  async #checkpointIfDue(): Promise<void> {
    const { clock, fs, graceMs } = this.#options;
    const nowMs = Math.floor(clock.now() - this.#aheadMs());
    if (graceMs() === 0 || clock.monotonic() < this.#nextCheckpointMs) return;
    this.#nextCheckpointMs =
      clock.monotonic() + (this.#held === undefined ? CHECKPOINT_INTERVAL_MS : CHECK_INTERVAL_MS);
    const text = `${nowMs} ${this.#heldMs}\n`;
    await this.#writes.run(() => fs.replaceFile(this.#path, text));
  }
}

function deliveryLagOf(aheadMs: number): number {
  return aheadMs > MAX_DELIVERY_STEP_MS ? aheadMs : 0;
}

/** Formats the size of a clock jump, for example as "192.0 hours". */
function hoursOf({ aheadMs }: ClockJump): string {
  return `${(Math.abs(aheadMs) / (60 * MINUTE_MS)).toFixed(1)} hours`;
}

/** Completes "the clock is ...". */
export function describeJump(jump: ClockJump): string {
  return `${hoursOf(jump)} ${jump.aheadMs < 0 ? 'behind' : 'ahead of'} the expected time`;
}

export function clockJumpAdvice({ aheadMs, remainingMs }: ClockJump): Advice {
  const minutes = Math.ceil(remainingMs / MINUTE_MS);
  const expiry = `In ${minutes} min, records and committed offsets will expire by the new time.`;
  const ifWrong =
    'If the clock is wrong, correct it and restart the broker before then, or raise samsa.clock.jump.grace.ms.';
  const endGrace = (why: string) => [
    suggest(`If the clock is right, ${why}`, 'samsa config set broker default samsa.clock.jump.grace.ms=0'),
    suggest('Afterwards, restore the grace period', 'samsa config unset broker default samsa.clock.jump.grace.ms'),
  ];
  if (aheadMs < 0) {
    const advice = `For ${minutes} more min, the broker stamps records, delayed messages and commits with the expected time.`;
    return { advice: `${advice} ${ifWrong}`, commands: endGrace('use it now') };
  }
  if (deliveryLagOf(aheadMs) === 0) {
    return { advice: `${expiry} Overdue delayed messages and retries are delivered now. ${ifWrong}` };
  }
  return {
    advice: `${expiry} Until then, delayed messages and retries that are due by the new time are held back. ${ifWrong}`,
    commands: endGrace('deliver them now'),
  };
}
