import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import type { Evidence, GroupView, MissingTopic } from '../evidence.ts';
import { nameOf } from '../libraries.ts';
import { type Detection, type Detector, found, isSettled } from './detector.ts';

/** One lookup of a topic may only be a check whether it exists. */
const MIN_LOOKUPS = 3;
const MAX_MISSING_PER_GROUP = 10;

/** A client uses a topic that does not exist, or subscribes to an empty topic next to a similar one with records. */
export const wrongTopic: Detector = (evidence) => {
  const settledGroups = evidence.groups.filter((group) => isSettled(group, evidence));
  const ofGroups = settledGroups.flatMap((group) => ofGroup(group, evidence));

  const awaited = evidence.missingTopics.filter((lookup) => isAwaited(lookup, evidence));
  const ofLookups = awaited.map((lookup) => describeMissing(lookup, evidence));

  // Queue workers subscribe to their retry topic before it exists.
  return [...ofGroups, ...ofLookups].filter(({ topic }) => !topic?.startsWith('samsa.'));
};

type Use = Pick<MissingTopic, 'client' | 'topic' | 'groupId'>;

function isAwaited(lookup: MissingTopic, evidence: Evidence): boolean {
  const { nowMs, settleMs, similar } = evidence;
  const { requests, topic, groupId, sinceMs, lastMs } = lookup;
  const isRetrying = requests >= MIN_LOOKUPS && (similar.has(topic) || lastMs - sinceMs >= settleMs);
  const hasLasted = nowMs - sinceMs >= settleMs;
  return hasLasted && (groupId !== null || isRetrying) && !readsSimilar(lookup, evidence);
}

function ofGroup({ groupId, members, partitions }: GroupView, evidence: Evidence): Detection[] {
  const { isFinal, similar, partitionCount } = evidence;
  const subscribers = new Map(members.flatMap(({ topics, client }) => (topics ?? []).map((topic) => [topic, client])));

  // A test may stop its consumer before it checks the findings.
  if (isFinal && members.length === 0) {
    for (const { topic, start } of partitions) {
      if (start !== undefined && partitionCount(topic)) subscribers.set(topic, start.member.client);
    }
  }

  let missingLeft = MAX_MISSING_PER_GROUP;
  return [...subscribers].flatMap(([topic, client]) => {
    const use = { client, topic, groupId };
    const other = similar.get(topic);
    const exists = partitionCount(topic) !== undefined;
    if (other === undefined) {
      if (exists || missingLeft === 0) return [];
      missingLeft--;
      return describeMissing(use, evidence);
    }

    if (subscribers.has(other)) return [];
    if (!exists) return describeMissing(use, evidence);
    return isLikelyTypo(topic, other, evidence) ? describeEmpty(use, other, evidence) : [];
  });
}

function isLikelyTypo(topic: string, other: string, { written, createdTopics }: Evidence): boolean {
  const areBothIntended = createdTopics.has(topic) && createdTopics.has(other);
  return !areBothIntended && written(topic) === 0 && (written(other) ?? 0) > 0;
}

function describeEmpty(
  { client, topic, groupId }: Use,
  other: string,
  { groups, isFinal, written }: Evidence,
): Detection {
  // Two topics that each have their own consumers may both be intended.
  const isOtherRead = groups.some(({ partitions }) => partitions.some((each) => each.topic === other));
  const status = isFinal && !isOtherRead ? 'warning' : 'note';

  const text =
    `${nameOf(client)} subscribes to ${topic}, which has never had a record, ` +
    `while ${other} has had ${count(written(other)!, 'record')}.`;
  const advice = 'If one of the names is a typo, correct it. A misspelled topic is created automatically on first use.';
  return found(client, { code: 'empty-topic', status, groupId, topic, topics: [topic, other], text, advice });
}

/** Whether the client or its group reads the similar topic, so that it has no typo, or has corrected it. */
function readsSimilar({ topic, groupId, consumes }: MissingTopic, { groups, similar }: Evidence): boolean {
  const other = similar.get(topic);
  const members = groups.find((group) => group.groupId === groupId)?.members ?? [];
  return other !== undefined && (consumes.includes(other) || members.some(({ topics }) => topics?.includes(other)));
}

function describeMissing({ client, topic, groupId }: Use, evidence: Evidence): Detection {
  const other = evidence.similar.get(topic);
  return found(client, {
    code: 'missing-topic',
    // An application may start before its topics are created.
    status: other === undefined ? 'note' : 'warning',
    groupId,
    topic,
    topics: other === undefined ? [topic] : [topic, other],
    text: `${nameOf(client)} is waiting for the topic ${topic}, which does not exist.`,
    advice:
      other === undefined
        ? 'Check the name. If it is right, the topic has to be created.'
        : `Did you mean ${other}? If not, the topic has to be created.`,
    commands: [suggest('Create it', shellCommand`samsa topic create ${topic}`)],
  });
}
