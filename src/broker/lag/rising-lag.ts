/**
 * Decides whether a group's lag keeps rising although it commits. Lag climbs between commits and during bursts, so only
 * its low points count: the lowest lag of each period must exceed that of the period before.
 */
import { MIN_LAG } from '../../client/groups/outlook.ts';
import { commitAtOrBefore, currentCommit, type LagSeries, type Rates } from './lag-history.ts';
import type { GroupLag, TopicLag } from './lag-meter.ts';
import { SAMPLE_MS } from './series.ts';

/** In samples. The longer periods reveal a consumer that is only a few percent too slow. */
const PERIODS = [4, 12, 30];
const MIN_PERIODS = 5;
/** A period is extended until it includes a commit, so a group that rarely commits needs fewer. */
const MIN_RISES = 2;
/** With a commit every five seconds, a sample shows up to five seconds of records that the group has already handled. */
const NOISE_SECONDS = 6;

interface Rise extends Rates {
  readonly forMs: number;
}

/** A topic in which a group commits, but its lag has risen for minutes. */
export interface RisingLag
  extends Rise,
    Pick<GroupLag, 'groupId' | 'isShare' | 'members'>,
    Omit<TopicLag, 'partitions'> {
  /** By partition. */
  readonly lags: readonly number[];
}

export function riseOf(series: LagSeries): Rise | undefined {
  const isLagging = series.get('lag', series.lastTick) >= MIN_LAG;
  const lastCommit = isLagging ? currentCommit(series) : undefined;
  if (lastCommit === undefined) return undefined;

  for (const period of PERIODS) {
    const starts = risingPeriods(series, period);
    const ticks = series.lastTick + 1 - (starts.at(-1) ?? series.lastTick);
    if (starts.length <= MIN_RISES || ticks < MIN_PERIODS * period) continue;

    // Measure from one commit to another, because a part of an interval would distort the rate out.
    const from = starts[MIN_RISES]!;
    const inPerSecond = series.mean('inPerSecond', from, lastCommit);
    const outPerSecond = series.mean('outPerSecond', from, lastCommit);
    const isStillRising = series.get('lag', lastCommit) >= series.get('lag', starts[0]!);
    if (isStillRising && inPerSecond > outPerSecond) return { inPerSecond, outPerSecond, forMs: ticks * SAMPLE_MS };
  }
  return undefined;
}

/**
 * The first ticks of the latest periods whose low points rise, newest first. All but the first period of a history
 * start with a commit.
 */
function risingPeriods(series: LagSeries, period: number): number[] {
  const starts: number[] = [];
  let end = series.lastTick;
  let nextLow = Number.POSITIVE_INFINITY;
  while (end >= series.firstTick) {
    const start = commitAtOrBefore(series, end - period + 1) ?? series.firstTick;

    let low = Number.POSITIVE_INFINITY;
    for (let tick = start; tick <= end; tick++) if (series.get('lag', tick) < low) low = series.get('lag', tick);
    const noise = NOISE_SECONDS * series.mean('inPerSecond', start - 1, end + 1);
    if (!(nextLow > low + noise)) break;

    starts.push(start);
    nextLow = low;
    end = start - 1;
  }
  return starts;
}
