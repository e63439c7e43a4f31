/** Describes how a group's lag is changing over time. */
import { counted } from '../format/numbers.ts';

export interface LagSample {
  readonly atMs: number;
  readonly lag: number;
}

export type Trend = 'growing' | 'shrinking' | 'steady';

const KEPT_MS = 300_000;
const TREND_MS = 30_000;
/** The minimum period over which a lag trend is computed. It is twice a consumer's default auto-commit interval. */
const MIN_TREND_MS = 10_000;
const MIN_SAMPLES = 4;

export function withSample(samples: readonly LagSample[], sample: LagSample): LagSample[] {
  return [...samples.filter(({ atMs }) => atMs > sample.atMs - KEPT_MS), sample];
}

/**
 * Computes the trend of a group's lag, or returns undefined if there are not enough samples yet. Lag rises between
 * commits and drops at each commit. To see past this sawtooth pattern, the function compares the minimum lag in the
 * first and second half of the period, and ignores a difference that is small relative to the fluctuations.
 */
export function trendOf(samples: readonly LagSample[]): Trend | undefined {
  const endMs = samples.at(-1)?.atMs ?? 0;
  const recent = samples.filter(({ atMs }) => atMs >= endMs - TREND_MS);
  if (recent.length < MIN_SAMPLES || endMs - recent[0]!.atMs < MIN_TREND_MS) return undefined;
  const lags = recent.map(({ lag }) => lag);
  const first = lags.slice(0, lags.length >> 1);
  const second = lags.slice(lags.length >> 1);
  const rises = (from: number[], to: number[]): boolean =>
    Math.min(...to) - Math.min(...from) > (Math.max(...from) - Math.min(...from)) / 2;
  return rises(first, second) ? 'growing' : rises(second, first) ? 'shrinking' : 'steady';
}

export interface TimeLag {
  readonly ms: number;
  /** False if the time lag of some partition is unknown. */
  readonly isExact: boolean;
}

/**
 * Returns the time lag of the partition that is furthest behind, or undefined if the time lag is unknown for every
 * lagging partition, or if none lags.
 * @param hasDelayed whether a queue also has jobs that are not due yet, which are in no partition
 */
export function timeLagOf(
  offsets: readonly { readonly timeLagMs?: number | null | undefined }[],
  hasDelayed = false,
): TimeLag | undefined {
  const known = offsets.flatMap(({ timeLagMs }) => timeLagMs ?? []);
  const ms = known.reduce((max, each) => Math.max(max, each), 0);
  return ms === 0 ? undefined : { ms, isExact: known.length === offsets.length && !hasDelayed };
}

/** Describes a group's lag in words, such as `4 minutes behind, growing`. Parts that are unknown are left out. */
export function lagSentence(lag: number | null, time: TimeLag | undefined, trend: Trend | undefined): string {
  if (lag !== null && lag <= 0) return lag === 0 ? 'caught up' : 'committed beyond the end';
  const behind = time === undefined ? [] : [`${time.isExact ? '' : 'at least '}${age(time.ms)} behind`];
  return [...behind, ...(trend === undefined ? [] : [trend])].join(', ');
}

/** Formats a duration using the largest unit in which its value is at least 2, such as `90 seconds` or `4 minutes`. */
export function age(ms: number): string {
  const units = Object.entries({ day: 86_400_000, hour: 3_600_000, minute: 60_000 });
  const [unit, unitMs] = units.find(([, each]) => ms >= 2 * each) ?? ['second', 1000];
  return counted(Math.max(1, Math.floor(ms / unitMs)), unit);
}
