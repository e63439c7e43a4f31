import { LRUCache } from 'lru-cache';
import type { Clock } from '../clock.ts';

const INTERVAL_MS = 60_000;
const MAX_SUBJECTS_BYTES = 64 * 1024;
/** The estimated memory of an entry without its key. */
const SUBJECT_BYTES = 600;

interface Subject {
  readonly warnedMs: number;
  leftOut: number;
}

/** Limits warnings that clients can cause repeatedly: one a minute for each subject. */
export class RepeatedWarnings {
  readonly #clock: Clock;
  readonly #subjects = new LRUCache<string, Subject>({
    maxSize: MAX_SUBJECTS_BYTES,
    // An entry that did not fit would be dropped, and its warning repeated without a limit.
    sizeCalculation: (_, subject) => Math.min(SUBJECT_BYTES + 2 * subject.length, MAX_SUBJECTS_BYTES),
  });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `warn` unless the subject had a warning within the last minute. Passes the number of suppressed warnings. */
  warn(subject: string, warn: (leftOut: number) => void): void {
    const nowMs = this.#clock.monotonic();
    const last = this.#subjects.get(subject);
    if (last !== undefined && nowMs - last.warnedMs < INTERVAL_MS) {
      last.leftOut++;
      return;
    }
    this.#subjects.set(subject, { warnedMs: nowMs, leftOut: 0 });
    warn(last?.leftOut ?? 0);
  }
}
