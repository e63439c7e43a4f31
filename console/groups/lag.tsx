/** Consumer lag as a trend and in time. Brokers keep no lag history, so the trend covers the time that the page is open. */
import { describeTimeLags, type Group, listGroups } from '../api/groups.ts';
import { type Loaded, useLoaded } from '../app/use-loaded.ts';
import { type LagSample, lagSentence, type TimeLag, timeLagOf, trendOf, withSample } from './lag-trend.ts';

const LIST_REFRESH_MS = 3000;
/** Longer, because the broker reads a message from each lagging partition. */
export const TIME_REFRESH_MS = 10_000;
const MAX_TIMED_GROUPS = 20;

const samples = new Map<string, readonly LagSample[]>();

/**
 * Records a group's current lag, and returns its recent samples.
 * @param topic set if the lag is that of one topic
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

/** The groups with their lag samples. Those with the most lag also get their time lag. */
export function useGroups(topic?: string): Loaded<readonly LaggingGroup[]> {
  const load = async (signal: AbortSignal) =>
    (await listGroups(signal, topic)).map((each) => ({ ...each, samples: sampleLag(each.group, each.lag, topic) }));
  const groups = useLoaded(`lags ${topic ?? ''}`, load, LIST_REFRESH_MS);
  const lagging = (groups.data ?? []).filter(({ lag }) => (lag ?? 0) > 0).sort((a, b) => b.lag! - a.lag!);
  const loadTimes = async (signal: AbortSignal) => {
    const times = new Map<string, TimeLag | undefined>();
    for (const { group } of lagging.slice(0, MAX_TIMED_GROUPS)) {
      // The group may have been deleted. Its row then shows no time.
      const offsets = await describeTimeLags(group, signal).catch(() => undefined);
      times.set(group, offsets && timeLagOf(offsets.filter((each) => topic === undefined || each.topic === topic)));
    }
    return times;
  };
  const { data: times } = useLoaded(`time lags ${lagging.length > 0} ${topic ?? ''}`, loadTimes, TIME_REFRESH_MS);
  return { ...groups, data: groups.data?.map((each) => ({ ...each, time: times?.get(each.group) })) };
}

export function LagTrend({ lag, samples: recent, time }: Pick<LaggingGroup, 'lag' | 'samples' | 'time'>) {
  const trend = trendOf(recent);
  const tone = lag === 0 ? 'muted' : trend === 'growing' ? 'note' : '';
  return (
    <span className={`lag-trend ${tone}`}>
      <Sparkline samples={recent} />
      <span className="sentence">{lagSentence(lag, time, trend)}</span>
    </span>
  );
}

/** The vertical axis starts at zero, so that a small change in a large lag looks small. */
function Sparkline({ samples: recent }: { readonly samples: readonly LagSample[] }) {
  const [startMs, endMs] = [recent[0]?.atMs ?? 0, recent.at(-1)?.atMs ?? 0];
  const highest = Math.max(1, ...recent.map(({ lag }) => lag));
  const points = recent.map(
    ({ atMs, lag }) => `${(100 * (atMs - startMs)) / (endMs - startMs || 1)},${100 - (100 * lag) / highest}`,
  );
  // A single sample is drawn as a level line.
  const line = [...points, ...points.slice(-1).map((last) => last.replace(/^[^,]+/, '100'))].join(' ');
  return (
    <svg className="sparkline" viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
      {line !== '' && <polygon points={`0,100 ${line} 100,100`} />}
      <polyline points={line} />
    </svg>
  );
}
