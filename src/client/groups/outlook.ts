/** Sums and words a group's progress, in the same way for the command line and the console. */
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { count, perSecond } from '../../common/text/wording.ts';
import { totalLag } from './total-lag.ts';

/** A figure is null if it is unknown. Rates count offsets. */
export interface Progress {
  readonly lag: number | null;
  /** The age of the oldest unread record. */
  readonly ageMs: number | null;
  readonly inPerSecond: number | null;
  readonly outPerSecond: number | null;
  /** Set if a coordinator has judged the partitions by their history. Otherwise the figures decide. */
  readonly outlook?: Outlook | undefined;
}

/** Worst first. A partition that is unknown may be worse than those that come after it. */
export const TRENDS = [
  'falling behind',
  'no recent commits',
  'not catching up',
  'unknown',
  'catching up',
  'keeping up',
  'committed beyond the end',
  'caught up',
] as const;

/** Where a lag is heading at the current rates. */
export interface Outlook {
  readonly trend: (typeof TRENDS)[number];
  /** NaN unless it is catching up. */
  readonly catchUpMs: number;
}

export const UNKNOWN_OUTLOOK: Outlook = { trend: 'unknown', catchUpMs: Number.NaN };

export const LAG_ONLY = { ageMs: null, inPerSecond: null, outPerSecond: null };

/** A smaller lag is never called a problem, because a few records decide the rates of a quiet topic. */
export const MIN_LAG = 100;
/** Up to this many seconds of traffic are normally waiting for the next commit. */
const UNCOMMITTED_SECONDS = 15;
/** Rates that differ by less can be the same rate, measured at different points between two commits. */
const RATE_TOLERANCE = 1.1;

/** The sums of the figures, and the outlook of the worst part. */
export function totalProgress(parts: readonly Progress[]): Progress {
  const total = (name: Exclude<keyof Progress, 'outlook'>, add: (a: number, b: number) => number): number | null => {
    const known = parts.flatMap((each) => each[name] ?? []);
    return known.length === 0 || known.length < parts.length ? null : known.reduce(add);
  };
  return {
    lag: totalLag(parts),
    ageMs: total('ageMs', (a, b) => Math.max(a, b)),
    inPerSecond: total('inPerSecond', (a, b) => a + b),
    outPerSecond: total('outPerSecond', (a, b) => a + b),
    outlook: worstOutlook(parts.map(judge)),
  };
}

export const FALLING_BEHIND = 'falling behind';

/**
 * Judges one partition. Unknown figures are NaN.
 * @param backlog its lag together with that of the other partitions that are behind
 */
export function outlookFromRates(
  { lag, inPerSecond, outPerSecond }: Readonly<Record<'lag' | 'inPerSecond' | 'outPerSecond', number>>,
  backlog = lag,
): Outlook {
  const of = (trend: Outlook['trend']): Outlook => ({ trend, catchUpMs: Number.NaN });
  if (lag <= 0) return of(lag === 0 ? 'caught up' : 'committed beyond the end');
  if (Number.isNaN(lag + inPerSecond + outPerSecond)) return UNKNOWN_OUTLOOK;
  if (outPerSecond === 0) return of('no recent commits');
  if (lag <= outPerSecond * UNCOMMITTED_SECONDS) return of('keeping up');
  if (outPerSecond > inPerSecond * RATE_TOLERANCE) {
    return { trend: 'catching up', catchUpMs: (1000 * lag) / (outPerSecond - inPerSecond) };
  }
  if (backlog < MIN_LAG) return UNKNOWN_OUTLOOK;
  return of(inPerSecond > outPerSecond * RATE_TOLERANCE ? FALLING_BEHIND : 'not catching up');
}

function judge({ outlook, lag, inPerSecond, outPerSecond }: Progress): Outlook {
  if (outlook !== undefined) return outlook;
  return outlookFromRates({
    lag: lag ?? Number.NaN,
    inPerSecond: inPerSecond ?? Number.NaN,
    outPerSecond: outPerSecond ?? Number.NaN,
  });
}

/** Negative if `a` is the worse one. */
function compareOutlooks(a: Outlook, b: Outlook): number {
  return TRENDS.indexOf(a.trend) - TRENDS.indexOf(b.trend) || b.catchUpMs - a.catchUpMs || 0;
}

export function worstOutlook(outlooks: readonly Outlook[]): Outlook {
  return outlooks.reduce((a, b) => (compareOutlooks(b, a) < 0 ? b : a), outlooks[0] ?? UNKNOWN_OUTLOOK);
}

/**
 * Names the partition that gives a group a bad outlook, such as `orders-3 receives 10/s, and shipper-2 handles 4/s`.
 * Null if the outlook is not bad, or if the group reads only that partition.
 */
export function describeWorst(partitions: readonly ReadPartition[]): string | null {
  const [worst] = partitions.toSorted((a, b) => compareOutlooks(judge(a), judge(b)) || (b.lag ?? 0) - (a.lag ?? 0));
  if (worst === undefined || partitions.length === 1) return null;
  if (compareOutlooks(judge(worst), UNKNOWN_OUTLOOK) >= 0) return null;
  const handled = `${worst.member?.clientId || 'the group'} handles ${perSecond(worst.outPerSecond ?? 0)}`;
  return `${partitionName(worst)} receives ${perSecond(worst.inPerSecond ?? 0)}, and ${handled}`;
}

type ReadPartition = TopicPartition & Progress & { readonly member: { readonly clientId: string } | undefined };

/** The outlook in words, such as `catches up in 4 minutes`. Null if it is unknown. */
export function outlookOf(progress: Progress): string | null {
  const { trend, catchUpMs } = judge(progress);
  if (trend === 'catching up') return `catches up in ${age(catchUpMs)}`;
  if (trend === 'no recent commits' && progress.outPerSecond) return 'no recent commits in a partition';
  return trend === 'unknown' ? null : trend;
}

/** Formats a duration using the largest unit in which its value is at least 2, such as `90 seconds` or `4 minutes`. */
export function age(ms: number): string {
  const units = Object.entries({ day: 86_400_000, hour: 3_600_000, minute: 60_000 });
  const [unit, unitMs] = units.find(([, each]) => ms >= 2 * each) ?? ['second', 1000];
  return count(Math.max(1, Math.floor(ms / unitMs)), unit);
}
