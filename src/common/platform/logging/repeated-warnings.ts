import { LRUCache } from 'lru-cache';
import type { Clock } from '../clock.ts';

const INTERVAL_MS = 60_000;
const MAX_SUBJECTS_BYTES = 64 * 1024;
/** The estimated size of an entry, excluding its key. */
const SUBJECT_BYTES = 600;

interface Subject {
  readonly warnedMs: number;
  readonly magnitude: number;
  leftOut: number;
}

/** Rate-limits warnings that clients can trigger repeatedly, so that each subject is logged at most once per minute. */
export class RepeatedWarnings {
  readonly #clock: Clock;
  readonly #subjects = new LRUCache<string, Subject>({
    maxSize: MAX_SUBJECTS_BYTES,
    // Cap the reported size. The cache would refuse to store an oversized entry, and that warning would then never be
    // suppressed.
    sizeCalculation: (_, subject) => Math.min(SUBJECT_BYTES + 2 * subject.length, MAX_SUBJECTS_BYTES),
  });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `warn`, unless a warning about this subject was logged within the last minute. The callback receives the
   * number of warnings suppressed since the last one.
   * @param magnitude a warning is never suppressed by one with a lower magnitude
   */
  warn(subject: string, warn: (leftOut: number) => void, magnitude = 0): void {
    const nowMs = this.#clock.monotonic();
    const last = this.#subjects.get(subject);
    if (last !== undefined && nowMs - last.warnedMs < INTERVAL_MS && magnitude <= last.magnitude) {
      last.leftOut++;
      return;
    }
    this.#subjects.set(subject, { warnedMs: nowMs, magnitude, leftOut: 0 });
    warn(last?.leftOut ?? 0);
  }
}
