import type { MemberView } from '../evidence.ts';
import { nameOf, type Sender, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found, isSettled, MAX_TOPICS, some } from './detector.ts';

/**
 * The members of a group subscribe to different topics. Most assignors support that, and it happens during deployments,
 * so it is a warning only if partitions are left unread, as with kafkajs.
 */
export const mixedSubscriptions: Detector = (evidence) =>
  evidence.groups.flatMap((group) => {
    const { groupId, members, isManaged } = group;
    if (isManaged || !isSettled(group, evidence)) return [];

    const hasUnknownSubscription = members.some(({ topics }) => !topics?.length);
    if (hasUnknownSubscription) return [];

    const subscriptions = members.map(({ client, topics }) => ({ client, names: (topics ?? []).toSorted() }));
    const [first] = subscriptions;
    const usual = first?.names.join();
    const other = subscriptions.find(({ names }) => names.join() !== usual);
    if (first === undefined || other === undefined) return [];

    const topics = [...new Set(subscriptions.flatMap(({ names }) => names))];
    const read = countReadPartitions(members);
    const unread = topics.filter((topic) => (read.get(topic) ?? 0) < (evidence.partitionCount(topic) ?? 0));
    return describe(groupId, first, other, unread);
  });

/** For each topic, counts the partitions that are assigned to a member that subscribes to it. */
function countReadPartitions(members: readonly MemberView[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const member of members) {
    const subscribed = new Set(member.topics);
    for (const { topic } of member.partitions) {
      if (subscribed.has(topic)) counts.set(topic, (counts.get(topic) ?? 0) + 1);
    }
  }
  return counts;
}

type Subscription = { readonly client: Sender; readonly names: readonly string[] };

function describe(groupId: string, first: Subscription, other: Subscription, unread: readonly string[]): Detection {
  const status = unread.length === 0 ? 'note' : 'warning';
  const topics = [...new Set([first.names, other.names, unread].flatMap((names) => names.slice(0, MAX_TOPICS)))];

  const effect = unread.length === 0 ? '' : ` As a result, nobody reads some or all partitions of ${some(unread)}.`;
  const text =
    `The members of group ${groupId} subscribe to different topics: ` +
    `${nameOf(first.client)} to ${some(first.names)}, and ${nameOf(other.client)} to ${some(other.names)}.${effect}`;
  const advice =
    `If these are different applications, give each its own ${termsOf(other.client).groupId}. ` +
    'Members of one group divide the records among them, and rebalance together.';
  return found(other.client, { code: 'mixed-subscriptions', status, groupId, topics, text, advice });
}
