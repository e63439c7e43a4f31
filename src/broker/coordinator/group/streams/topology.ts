/**
 * The topology of a streams group: its subtopologies, and the topics that they read and write. The first member sends it, and it
 * cannot be changed afterwards.
 */

import { isDeepStrictEqual } from 'node:util';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { invalidTopicName } from '../../../../../protocol/topic-name.ts';
import { isInternalTopic } from '../../../../common/config/system-topics.ts';
import { abridged, someOf } from '../../../../common/text/wording.ts';
import type { ValueOf } from '../modern/modern-records.ts';

export type Topology = ValueOf<'StreamsGroupTopology'>;
export type Subtopology = Topology['subtopologies'][number];
/**
 * A repartition or changelog topic. If its partition count or replication factor is 0, the broker chooses the value.
 */
export type InternalTopic = Subtopology['stateChangelogTopics'][number];

/**
 * The maximum combined number of subtopologies and topics. It is limited because resolving a topology blocks the event
 * loop.
 */
const MAX_SIZE = 20_000;

/** The topics that a subtopology's tasks read. */
export function inputsOf({
  sourceTopics,
  repartitionSourceTopics,
}: Pick<Subtopology, 'sourceTopics' | 'repartitionSourceTopics'>): string[] {
  return [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)];
}

/** The topics that the broker creates for a subtopology. */
export function internalTopicsOf({ repartitionSourceTopics, stateChangelogTopics }: Subtopology): InternalTopic[] {
  return [...repartitionSourceTopics, ...stateChangelogTopics];
}

/** The names of all topics that a subtopology references. */
export function topicsOf(subtopology: Omit<Subtopology, 'sourceTopicRegex' | 'copartitionGroups'>): string[] {
  const { repartitionSinkTopics, stateChangelogTopics } = subtopology;
  return [...inputsOf(subtopology), ...repartitionSinkTopics, ...stateChangelogTopics.map(({ name }) => name)];
}

export function bySubtopologyId(a: Pick<Subtopology, 'subtopologyId'>, b: Pick<Subtopology, 'subtopologyId'>): number {
  return a.subtopologyId < b.subtopologyId ? -1 : 1;
}

/**
 * Converts a topology from a request into its stored form. Unknown tagged fields are dropped, because the same tag
 * numbers have a different meaning in records.
 */
export function storedTopology({ epoch, subtopologies }: Topology): Topology {
  const topic = (sent: InternalTopic): InternalTopic => ({
    ...withoutTags(sent),
    topicConfigs: sent.topicConfigs.map(withoutTags),
  });
  return {
    epoch,
    subtopologies: subtopologies.map((sent) => ({
      ...withoutTags(sent),
      stateChangelogTopics: sent.stateChangelogTopics.map(topic),
      repartitionSourceTopics: sent.repartitionSourceTopics.map(topic),
      copartitionGroups: sent.copartitionGroups.map(withoutTags),
    })),
  };
}

export function withoutTags<T extends { unknownTaggedFields?: unknown }>({ unknownTaggedFields: _, ...known }: T) {
  return known;
}

/** Clients list subtopologies, copartition groups and the topics of such a group in any order. */
export function isSameTopology(a: Topology, b: Topology): boolean {
  const sorted = ({ subtopologies }: Topology) =>
    subtopologies.toSorted(bySubtopologyId).map((subtopology) => ({
      ...subtopology,
      copartitionGroups: subtopology.copartitionGroups.map(copartitionKey).sort(),
    }));
  return a.epoch === b.epoch && isDeepStrictEqual(sorted(a), sorted(b));
}

function copartitionKey(group: Subtopology['copartitionGroups'][number]): string {
  const lists = [group.sourceTopics, group.sourceTopicRegex, group.repartitionSourceTopics];
  return JSON.stringify(lists.map((indexes) => indexes.toSorted((a, b) => a - b)));
}

/**
 * Returns the distinct topic names in the topology.
 * @throws STREAMS_INVALID_TOPOLOGY if the topology is too large, or if a topic name is invalid or prohibited
 */
export function checkedTopics({ subtopologies }: Topology): string[] {
  const mentioned = subtopologies.flatMap(topicsOf);
  if (subtopologies.length + mentioned.length > MAX_SIZE) {
    throw invalidTopology(`The topology has more than ${MAX_SIZE} subtopologies and topics. Split the application.`);
  }
  const names = [...new Set(mentioned)];
  const internal = names.filter(isInternalTopic);
  if (internal.length > 0) {
    throw invalidTopology(`the topology uses ${someOf(internal)}, which only brokers may use; choose other topics`);
  }
  const invalid = names.filter((name) => invalidTopicName(name) !== undefined);
  if (invalid.length > 0) {
    throw invalidTopology(
      `the topology has illegal topic names: ${someOf(invalid.map((name) => abridged(name)))}; use up to 249 letters, digits, dots, underscores and hyphens`,
    );
  }
  return names;
}

/**
 * Validates a topology without using cluster metadata. Kafka validates only the changelog topics, and fails later with
 * UNKNOWN_SERVER_ERROR if anything else is wrong.
 * @throws STREAMS_INVALID_TOPOLOGY
 */
export function checkTopology({ epoch, subtopologies }: Topology): void {
  if (epoch < 0) throw invalidTopology(`The topology epoch is ${epoch}, but must not be negative.`);
  const ids = new Set<string>();
  for (const subtopology of subtopologies) {
    const { subtopologyId: id } = subtopology;
    if (ids.has(id)) throw invalidTopology(`Duplicate subtopology ID ${id}.`);
    ids.add(id);
    checkSubtopology(subtopology);
  }
}

function checkSubtopology(subtopology: Subtopology): void {
  const { subtopologyId, sourceTopics, repartitionSourceTopics, stateChangelogTopics, copartitionGroups } = subtopology;
  for (const { name, partitions } of stateChangelogTopics) {
    if (partitions === 0) continue;
    throw invalidTopology(
      `the topology sets ${partitions} partitions for changelog ${name}; send 0, because a changelog gets one partition per task`,
    );
  }
  for (const { name, partitions } of repartitionSourceTopics) {
    if (partitions < 0) throw invalidTopology(`Repartition topic ${name} cannot have ${partitions} partitions.`);
  }
  const areKnown = copartitionGroups.every(
    (group) =>
      group.sourceTopics.every((index) => index in sourceTopics) &&
      group.repartitionSourceTopics.every((index) => index in repartitionSourceTopics),
  );
  if (!areKnown) {
    throw invalidTopology(
      `A copartition group of subtopology ${subtopologyId} references a topic that it does not read.`,
    );
  }
}

export function invalidTopology(message: string): KafkaError {
  return new KafkaError('STREAMS_INVALID_TOPOLOGY', message);
}
