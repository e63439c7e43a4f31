import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import type { GroupView, MemberView } from '../evidence.ts';
import { nameOf } from '../libraries.ts';
import { type Detection, type Detector, found, isSettled, MAX_TOPICS, some } from './detector.ts';

/** A group has more members than its topics have partitions. The extra members may be standbys. */
export const idleConsumers: Detector = (evidence) =>
  evidence.groups.flatMap((group) => {
    const { members, isManaged } = group;
    const assigned = new Set(members.flatMap(({ partitions }) => partitions.map(({ topic }) => topic)));
    const topics = [...assigned];
    const maxPartitions = topics.reduce((max, topic) => Math.max(max, evidence.partitionCount(topic) ?? 0), 0);

    const subscribers = members.filter((member) => member.topics?.some((topic) => assigned.has(topic)) ?? true);
    const idle = subscribers.filter(({ partitions }) => partitions.length === 0);
    const hasTooMany = idle.length > 0 && maxPartitions > 0 && subscribers.length > maxPartitions;
    if (isManaged || !isSettled(group, evidence) || !hasTooMany) return [];

    return describe(group, idle, topics, maxPartitions, subscribers.length);
  });

function describe(
  { groupId, members }: GroupView,
  idle: MemberView[],
  topics: string[],
  maxPartitions: number,
  needed: number,
): Detection {
  const { client } = idle[0]!;
  const topic = topics[0]!;
  const has = topics.length === 1 ? 'has only' : 'have at most';
  const text =
    `${idle.length} of the ${members.length} consumers in group ${groupId} will receive nothing, ` +
    `because ${some(topics)} ${has} ${count(maxPartitions, 'partition')}. One of them is ${nameOf(client)}.`;

  const advice = 'If each consumer needs every record, give each its own group.';
  const commands = [
    suggest('To share the work, add partitions', shellCommand`samsa topic alter ${topic} --partitions ${needed}`),
  ];
  return found(client, {
    code: 'idle-consumers',
    status: 'note',
    groupId,
    topic,
    topics: topics.slice(0, MAX_TOPICS),
    text,
    advice,
    commands,
  });
}
