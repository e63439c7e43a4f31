/**
 * Shows whether consumer lag is growing or shrinking, and how far behind a group is in time. Brokers keep no lag
 * history, so the trend covers only the period since the page was opened.
 */
import { describeTimeLags, type Group, listGroups } from '../api/groups.ts';
import { backlogOf } from '../api/queues.ts';
import { type LoadState, useLoaded } from '../app/use-loaded.ts';
import { useFindings } from '../findings/application-findings.tsx';
import { type LagSample, lagSentence, type TimeLag, timeLagOf, trendOf, withSample } from './lag-trend.ts';

const LIST_REFRESH_MS = 3000;
/**
 * The refresh interval for time lags. It is longer than the usual interval, because the broker has to read a message
 * from each lagging partition.
 */
export const TIME_REFRESH_MS = 10_000;
const MAX_TIMED_GROUPS = 20;
const RECEIVES_NOTHING = ['missing-topic', 'empty-topic', 'starts-at-latest'];

const samples = new Map<string, readonly LagSample[]>();

/**
 * Records a group's current lag, and returns its recent samples.
 * @param topic the topic name, if `lag` is the group's lag on a single topic rather than its total lag
 */
export function sampleLag(group: string, lag: number | null, topic = ''): readonly LagSample[] {
  const key = `${topic} ${group}`;
  const recent = lag === null ? [] : withSample(samples.get(key) ?? [], { atMs: Date.now(), lag });
  samples.set(key, recent);
  return recent;
}

export interface LaggingGroup extends Group {
  readonly samples: readonly LagSample[];
  readonly time: TimeLag | undefined;
}

/**
 * Loads the groups together with their recent lag samples. For the groups with the highest lag, the time lag is loaded
 * as well.
 */
export function useGroups(topic?: string): LoadState<readonly LaggingGroup[]> {
  const load = async (signal: AbortSignal) =>
    (await listGroups(signal, topic)).map((each) => {
      const lag = each.queue === undefined ? each.lag : backlogOf(each.queue);
      return { ...each, lag, samples: sampleLag(each.group, lag, topic) };
    });
  const groups = useLoaded(`lags ${topic ?? ''}`, load, LIST_REFRESH_MS, { isCached: true });
  const lagging = (groups.data ?? []).filter(({ lag }) => (lag ?? 0) > 0).sort((a, b) => b.lag! - a.lag!);
  const loadTimes = async (signal: AbortSignal) => {
    const times = new Map<string, TimeLag | undefined>();
    for (const { group, queue } of lagging.slice(0, MAX_TIMED_GROUPS)) {
      // The request fails if the group has just been deleted. In that case, the group's row shows no time lag.
      const offsets = await describeTimeLags(group, signal).catch(() => undefined);
      const shown = offsets?.filter((each) => topic === undefined || each.topic === topic);
      times.set(group, shown && timeLagOf(shown, (queue?.delayed ?? 0) > 0));
    }
    return times;
  };
  const { data: times } = useLoaded(`time lags ${lagging.length > 0} ${topic ?? ''}`, loadTimes, TIME_REFRESH_MS);
  return { ...groups, data: groups.data?.map((each) => ({ ...each, time: times?.get(each.group) })) };
}

export function LagTrend({
  group,
  lag,
  samples: recent,
  time,
}: Pick<LaggingGroup, 'group' | 'lag' | 'samples' | 'time'>) {
  // A group that reads the wrong topic, or has skipped its records, has no lag either.
  const isIdle = useFindings({ group }).some(({ code }) => RECEIVES_NOTHING.includes(code)) && lag === 0;
  const trend = trendOf(recent);
  const tone = lag === 0 ? 'muted' : trend === 'growing' ? 'note' : '';
  return (
    <span className={`lag-trend ${tone}`}>
      <Sparkline samples={recent} />
      <span className="sentence">{isIdle ? 'not receiving messages' : lagSentence(lag, time, trend)}</span>
    </span>
  );
}

/**
 * A small inline chart of recent lag. Its vertical axis starts at zero, so that a small change in a large lag is not
 * exaggerated.
 */
function Sparkline({ samples: recent }: { readonly samples: readonly LagSample[] }) {
  const startMs = recent[0]?.atMs ?? 0;
  const endMs = recent.at(-1)?.atMs ?? 0;
  const highest = Math.max(1, ...recent.map(({ lag }) => lag));
  const points = recent.map(
    ({ atMs, lag }) => `${(100 * (atMs - startMs)) / (endMs - startMs || 1)},${100 - (100 * lag) / highest}`,
  );
  // Extend the line to the right edge, so that even a single sample is drawn as a horizontal line.
  const line = [...points, ...points.slice(-1).map((last) => last.replace(/^[^,]+/, '100'))].join(' ');
  return (
    <svg className="sparkline" viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
      {line !== '' && <polygon points={`0,100 ${line} 100,100`} />}
      <polyline points={line} />
    </svg>
  );
}
