import { count, shellCommand } from '../../../common/collections/wording.ts';
import type { GroupView, MemberView } from '../evidence.ts';
import { nameOf } from '../libraries.ts';
import { type Detector, type Found, found, isSettled, MAX_TOPICS, some } from './detector.ts';

/** A group has more members than its topics have partitions. The extra members may be standbys. */
export const idleConsumers: Detector = (evidence) =>
  evidence.groups.flatMap((group) => {
    const { members, isManaged } = group;
    const assigned = new Set(members.flatMap(({ partitions }) => partitions.map(({ topic }) => topic)));
    const topics = [...assigned];
    const most = topics.reduce((max, topic) => Math.max(max, evidence.partitionCount(topic) ?? 0), 0);
    const sharing = members.filter((member) => member.topics?.some((topic) => assigned.has(topic)) ?? true);
    const waiting = sharing.filter(({ partitions }) => partitions.length === 0);
    const hasTooMany = waiting.length > 0 && most > 0 && sharing.length > most;
    if (isManaged || !isSettled(group, evidence) || !hasTooMany) return [];
    return describe(group, waiting, topics, most, sharing.length);
  });

function describe(
  { groupId, members }: GroupView,
  waiting: MemberView[],
  topics: string[],
  most: number,
  needed: number,
): Found {
  const has = topics.length === 1 ? 'has only' : 'have at most';
  const text = `${waiting.length} of the ${members.length} consumers in group ${groupId} will receive nothing, because ${some(topics)} ${has} ${count(most, 'partition')}. One of them is ${nameOf(waiting[0]!.client)}.`;
  const advice = `If each consumer needs every record, give each its own group. To share the work, run: ${shellCommand`samsa topic alter ${topics[0]!} --partitions ${needed}`}`;
  const about = { groupId, topic: topics[0]!, topics: topics.slice(0, MAX_TOPICS) };
  return found(waiting[0]!.client, { code: 'idle-consumers', status: 'note', ...about, text, advice });
}
