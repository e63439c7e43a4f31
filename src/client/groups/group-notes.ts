/** Words a group's rebalances and its hot key, in the same way for the command line and the console. */

import type { RebalanceCause, Rebalances } from '../../../protocol/samsa/rebalances.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { abridged, count } from '../../common/text/wording.ts';
import { age } from './outlook.ts';

/** A key that has most of a partition's recent records. */
export interface HotKey extends TopicPartition {
  /** Cut short if it is long. */
  readonly key: string;
  readonly encoding: 'text' | 'hex';
  /** How many of the `sampled` records have it. */
  readonly records: number;
  readonly sampled: number;
}

const BECAUSE: Readonly<Record<RebalanceCause, (client: string) => string>> = {
  joined: (client) => `${client} joined`,
  left: (client) => `${client} left`,
  rejoined: (client) => `${client} rejoined`,
  'subscription-changed': (client) => `${client} changed its subscription`,
  'session-expired': (client) => `${client} exceeded its session timeout`,
  'rebalance-timeout': (client) => `${client} exceeded its rebalance timeout`,
  'poll-timeout': (client) => `${client} exceeded its poll interval`,
  'suspected-poll-timeout': (client) => `${client} probably exceeded its poll interval`,
  'topics-changed': () => 'its topics or their partitions changed',
  'config-changed': () => 'a config changed',
  coordinator: () => 'its coordinator needed a new assignment',
};

/** One line for each thing that is known about the group. */
export function groupNotes(group: {
  readonly hotKey?: HotKey | null | undefined;
  readonly rebalances: Rebalances | null;
}): string[] {
  const { hotKey, rebalances } = group;
  return [...(hotKey ? [hotKeyText(hotKey)] : []), ...(rebalances ? [rebalanceText(rebalances)] : [])];
}

function hotKeyText({ key, encoding, records, sampled, ...partition }: HotKey): string {
  const shown = encoding === 'hex' ? `0x${key}` : `"${key}"`;
  return `hot key: ${records} of ${sampled} recent records in ${partitionName(partition)} have the key ${shown}`;
}

/** For example, `14 rebalances in 2 minutes; the last 5 seconds ago, because shipper-2 exceeded its poll interval`. */
function rebalanceText({ recent, recentMs, last }: Rebalances): string {
  const client = abridged(last.clientId || last.memberId || 'a member');
  // A later release may report a cause that this one does not know.
  const cause = Object.hasOwn(BECAUSE, last.cause) ? BECAUSE[last.cause](client) : `of ${last.cause}`;
  const latest = `${age(last.ageMs)} ago, because ${cause}${last.isReturn ? ' and then rejoined' : ''}`;
  if (recent < 2) return `last rebalance ${latest}`;

  const minutes = Math.max(1, Math.ceil(recentMs / 60_000));
  return `${recent} rebalances in ${count(minutes, 'minute')}; the last ${latest}`;
}

/** Kafka calls a group stable between any two rebalances, even while its members keep losing their partitions. */
export function shownState(
  state: string,
  findings: readonly { readonly code: string; readonly status: string }[],
): string {
  const isLosingMembers = findings.some(
    ({ code, status }) => status === 'warning' && (code === 'rebalance-loop' || code === 'slow-handler'),
  );
  return state === 'Stable' && isLosingMembers ? 'Unstable' : state;
}
