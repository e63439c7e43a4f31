/** Shows how far behind a group is, and where its lag is heading. */
import { age, FALLING_BEHIND } from '../../src/client/groups/outlook.ts';
import { type Group, listGroups } from '../api/groups.ts';
import { backlogOf } from '../api/queues.ts';
import { type LoadState, useLoaded } from '../app/use-loaded.ts';
import { useFindings } from '../findings/application-findings.tsx';
import { receivesNothing } from './receives-nothing.ts';

const LIST_REFRESH_MS = 3000;

/** A queue's lag includes its delayed jobs, which are in no partition yet. */
export function useGroups(topic?: string): LoadState<readonly Group[]> {
  const load = async (signal: AbortSignal) =>
    (await listGroups(signal, topic)).map((each) => ({
      ...each,
      lag: each.queue === undefined ? each.lag : backlogOf(each.queue),
    }));
  return useLoaded(`lags ${topic ?? ''}`, load, LIST_REFRESH_MS, { isCached: true });
}

/** Describes a group's lag in words, such as `4 minutes behind, falling behind`. Unknown parts are left out. */
export function LagTrend(props: Pick<Group, 'group' | 'lag' | 'timeLagMs' | 'outPerSecond' | 'outlook'>) {
  const { group, lag, timeLagMs, outlook } = props;
  const isIdle = receivesNothing(props, useFindings({ group }));
  const parts = [timeLagMs && `${age(timeLagMs)} behind`, outlook].filter(Boolean);
  const tone = lag === 0 ? 'muted' : outlook === FALLING_BEHIND ? 'note' : '';
  return <span className={`lag-trend ${tone}`}>{isIdle ? 'not receiving records' : parts.join(', ')}</span>;
}
