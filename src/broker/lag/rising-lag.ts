/**
 * Decides whether a group's lag keeps rising although it commits. Lag climbs between commits and during bursts, so only
 * its low points count: the lowest lag of each period must exceed that of the period before.
 */
import { MIN_LAG } from '../../client/groups/outlook.ts';
import { type GroupProgress, type TopicProgress, totalsOf } from './group-progress.ts';
import { commitAtOrBefore, currentCommit, type LagHistory, type LagSeries, type Rates } from './lag-history.ts';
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

interface Backlog extends Rates {
  readonly lag: number;
  /** For how long the lag has risen. Null if that is not long enough to tell. */
  readonly forMs: number | null;
}

/** A topic in which a group commits, but the lag of a partition, or of all together, has risen for minutes. */
export interface RisingLag
  extends Pick<GroupProgress, 'groupId' | 'isShare' | 'members'>,
    Pick<TopicProgress, 'topic' | 'topicId'> {
  readonly partitionCount: number;
  /** How many partitions are behind, and receive more than the group handles. */
  readonly growing: number;
  readonly total: Backlog;
  /** The partition whose lag grows fastest. */
  readonly worst: Backlog & { readonly partition: number };
}

export function risingLagOf(group: GroupProgress, topic: TopicProgress, history: LagHistory): RisingLag | undefined {
  const ofTopic = riseOf(history.series);
  const rises = new Map<number, Rise>();
  for (const [partition, series] of topic.partitions.length === 1 ? [[0, history.series] as const] : history.behind) {
    const rise = series === history.series ? ofTopic : riseOf(series);
    if (rise !== undefined) rises.set(partition, rise);
  }
  if (ofTopic === undefined && rises.size === 0) return undefined;

  const outlooks = history.outlooks(topic);
  const read = topic.partitions.filter(({ isRead }) => isRead);
  const backlogs = read.map(({ partition, lag }) => {
    return { partition, lag, forMs: null, ...history.ratesOf(partition), ...rises.get(partition) };
  });
  const growthOf = ({ inPerSecond, outPerSecond }: Rates): number => inPerSecond - outPerSecond || 0;
  const growing = backlogs.filter(
    (each) =>
      each.forMs !== null || (each.lag > 0 && growthOf(each) > 0 && outlooks[each.partition]!.trend !== 'keeping up'),
  );
  // Without a rise of the total, only a partition's own rise is evidence.
  const suspects = ofTopic === undefined ? growing.filter(({ forMs }) => forMs !== null) : backlogs;
  const worst = suspects.reduce((a, b) => (growthOf(b) > growthOf(a) ? b : a));

  const { groupId, isShare, members } = group;
  return {
    groupId,
    isShare,
    members,
    topic: topic.topic,
    topicId: topic.topicId,
    partitionCount: read.length,
    growing: growing.length,
    total: { lag: totalsOf(topic).lag, forMs: null, ...history.rates(), ...ofTopic },
    worst,
  };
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
