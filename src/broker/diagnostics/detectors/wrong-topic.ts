import { count, shellCommand } from '../../../common/collections/wording.ts';
import type { Evidence, MissingTopic } from '../evidence.ts';
import { nameOf } from '../libraries.ts';
import { type Detector, type Found, found, isSettled } from './detector.ts';

/** One lookup of a topic may only be a check whether it exists. */
const MIN_LOOKUPS = 3;
const MAX_MISSING_PER_GROUP = 10;

/** A client uses a topic that does not exist, or subscribes to an empty topic next to a similar one with records. */
export const wrongTopic: Detector = (evidence) => {
  const { nowMs, settleMs, isFinal, groups, missingTopics, similar } = evidence;
  const isRetrying = ({ requests, topic, sinceMs, lastMs }: MissingTopic): boolean =>
    requests >= MIN_LOOKUPS && (similar.has(topic) || lastMs - sinceMs >= settleMs);
  const findings = missingTopics
    .filter(({ sinceMs }) => nowMs - sinceMs >= settleMs)
    .filter((lookup) => lookup.groupId !== null || isRetrying(lookup))
    .filter((lookup) => !readsSimilar(lookup, evidence))
    .map((lookup) => missing(lookup, evidence));
  for (const group of groups) {
    if (!isSettled(group, evidence)) continue;
    const { groupId, members } = group;
    const subscribers = new Map(
      members.flatMap(({ topics, client }) => (topics ?? []).map((topic) => [topic, client])),
    );
    // A test may stop its consumer before it checks the findings.
    for (const { topic, start } of isFinal && members.length === 0 ? group.partitions : [])
      if (start !== undefined && evidence.partitionCount(topic)) subscribers.set(topic, start.member.client);
    let missingLeft = MAX_MISSING_PER_GROUP;
    for (const [topic, client] of subscribers) {
      const other = similar.get(topic);
      if (other !== undefined && subscribers.has(other)) continue;
      const records = other === undefined ? 0 : (evidence.written(other) ?? 0);
      if (evidence.partitionCount(topic) === undefined) {
        if (other !== undefined || missingLeft-- > 0) findings.unshift(missing({ client, topic, groupId }, evidence));
      } else if (other !== undefined && records > 0 && evidence.written(topic) === 0) {
        // Two topics that each have their own consumers may both be intended.
        const isRead = groups.some(({ partitions }) => partitions.some((each) => each.topic === other));
        findings.push(
          found(client, {
            code: 'empty-topic',
            status: isFinal && !isRead ? 'warning' : 'note',
            groupId,
            topic,
            topics: [topic, other],
            text: `${nameOf(client)} subscribes to ${topic}, which has never had a record, while ${other} has had ${count(records, 'record')}.`,
            advice:
              'If one of the names is a typo, correct it. A misspelled topic is created automatically on first use.',
          }),
        );
      }
    }
  }
  // Queue workers subscribe to their retry topic before it exists.
  return findings.filter(({ topic }) => !topic?.startsWith('samsa.'));
};

/** Whether the client or its group reads the similar topic, so that it has no typo, or has corrected it. */
function readsSimilar({ topic, groupId, consumes }: MissingTopic, { groups, similar }: Evidence): boolean {
  const other = similar.get(topic);
  const members = groups.find((group) => group.groupId === groupId)?.members ?? [];
  return other !== undefined && (consumes.includes(other) || members.some(({ topics }) => topics?.includes(other)));
}

function missing(
  { client, topic, groupId }: Pick<MissingTopic, 'client' | 'topic' | 'groupId'>,
  evidence: Evidence,
): Found {
  const other = evidence.similar.get(topic);
  const create = shellCommand`samsa topic create ${topic}`;
  return found(client, {
    code: 'missing-topic',
    // An application may start before its topics are created.
    status: other === undefined ? 'note' : 'warning',
    groupId,
    topic,
    topics: other === undefined ? [topic] : [topic, other],
    text: `${nameOf(client)} is waiting for the topic ${topic}, which does not exist.`,
    advice: other === undefined ? `Create it with: ${create}` : `Did you mean ${other}? If not, run: ${create}`,
  });
}
