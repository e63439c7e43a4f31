/** Sums and words a group's progress, in the same way for the command line and the console. */
import { count } from '../../common/text/wording.ts';
import { totalLag } from './total-lag.ts';

/** A figure is null if it is unknown. Rates count offsets. */
export interface Progress {
  readonly lag: number | null;
  /** The age of the oldest unread record. */
  readonly ageMs: number | null;
  readonly inPerSecond: number | null;
  readonly outPerSecond: number | null;
}

export const LAG_ONLY = { ageMs: null, inPerSecond: null, outPerSecond: null };

/** A smaller lag is never called a problem, because a few records decide the rates of a quiet topic. */
export const MIN_LAG = 100;
/** Up to this many seconds of traffic are normally waiting for the next commit. */
const UNCOMMITTED_SECONDS = 15;
/** Rates that differ by less can be the same rate, measured at different points between two commits. */
const RATE_TOLERANCE = 1.1;

export function totalProgress(parts: readonly Progress[]): Progress {
  const total = (name: keyof Progress, add: (a: number, b: number) => number): number | null => {
    const known = parts.flatMap((each) => each[name] ?? []);
    return known.length === 0 || known.length < parts.length ? null : known.reduce(add);
  };
  return {
    lag: totalLag(parts),
    ageMs: total('ageMs', (a, b) => Math.max(a, b)),
    inPerSecond: total('inPerSecond', (a, b) => a + b),
    outPerSecond: total('outPerSecond', (a, b) => a + b),
  };
}

export const FALLING_BEHIND = 'falling behind';

/** Where the lag is heading at the current rates, such as `catches up in 4 minutes`. Null if that is unknown. */
export function outlookOf({ lag, inPerSecond, outPerSecond }: Progress): string | null {
  if (lag !== null && lag <= 0) return lag === 0 ? 'caught up' : 'committed beyond the end';
  if (lag === null || inPerSecond === null || outPerSecond === null) return null;
  if (outPerSecond === 0) return 'no recent commits';
  if (lag <= outPerSecond * UNCOMMITTED_SECONDS) return 'keeping up';
  if (outPerSecond > inPerSecond * RATE_TOLERANCE) {
    return `catches up in ${age((1000 * lag) / (outPerSecond - inPerSecond))}`;
  }
  if (lag < MIN_LAG) return null;
  return inPerSecond > outPerSecond * RATE_TOLERANCE ? FALLING_BEHIND : 'not catching up';
}

/** Formats a duration using the largest unit in which its value is at least 2, such as `90 seconds` or `4 minutes`. */
export function age(ms: number): string {
  const units = Object.entries({ day: 86_400_000, hour: 3_600_000, minute: 60_000 });
  const [unit, unitMs] = units.find(([, each]) => ms >= 2 * each) ?? ['second', 1000];
  return count(Math.max(1, Math.floor(ms / unitMs)), unit);
}
