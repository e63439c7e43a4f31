/**
 * Computes the partition counts of a topology's internal topics, like Kafka's `RepartitionTopics`,
 * `CopartitionedTopicsEnforcer` and `ChangelogTopics`. Applications may migrate between Samsa and Apache Kafka, so the
 * results must match, even where they depend on Java's `HashMap` iteration order.
 */

import { inHashMapOrder } from '../../../../common/collections/java-hash.ts';
import { abridged } from '../../../../common/text/wording.ts';
import { inputsOf, invalidTopology, type Subtopology, type Topology } from './topology.ts';

/**
 * The maximum number of passes over a topology when computing partition counts. Each pass determines the count of at
 * least one more topic in every chain of repartition topics.
 */
const MAX_PASSES = 200;

/** The number of partitions of a topic; undefined if it does not exist. */
export type ExistingCount = (topic: string) => number | undefined;

/**
 * Thrown when topics that must have the same number of partitions have different numbers. The topology itself is valid,
 * so an administrator can resolve the problem by changing the topics.
 */
export class IncorrectPartitions extends Error {}

/**
 * The required partition count of each internal topic. All source topics must exist.
 * @throws IncorrectPartitions, STREAMS_INVALID_TOPOLOGY
 */
export function internalPartitionCounts(topology: Topology, existing: ExistingCount): ReadonlyMap<string, number> {
  const subtopologies = inHashMapOrder(topology.subtopologies, ({ subtopologyId }) => subtopologyId);
  const counts = repartitionCounts(subtopologies, existing);
  const countOf = (topic: string): number => existing(topic) ?? counts.get(topic)!;

  const repartitions = subtopologies.flatMap(({ repartitionSourceTopics }) => repartitionSourceTopics);
  const kinds = {
    all: new Set(repartitions.map(({ name }) => name)),
    fixed: new Set(repartitions.filter(({ partitions }) => partitions !== 0).map(({ name }) => name)),
  };

  // Copartitioned topics must have the same number of partitions.
  for (const topics of subtopologies.flatMap(copartitionGroupsOf)) {
    const internal = topics.filter((topic) => kinds.all.has(topic));
    const count = commonCount(topics, kinds, countOf);
    for (const topic of internal) {
      if (kinds.fixed.has(topic) && countOf(topic) !== count) {
        throw new IncorrectPartitions(
          `repartition topic ${topic} is set to ${countOf(topic)} partitions, but is joined with topics that have ${count}; change its partition count in the topology`,
        );
      }
      counts.set(topic, count);
    }
  }

  // A changelog has one partition per task, and a subtopology has one task per partition of its largest input.
  const changelogs = subtopologies.flatMap((subtopology) => {
    const count = largest(inputsOf(subtopology).map(countOf));
    if (count === undefined) {
      throw invalidTopology(`subtopology ${abridged(subtopology.subtopologyId)} reads no topic; give it a source`);
    }
    return subtopology.stateChangelogTopics.map(({ name }): [string, number] => [name, count]);
  });

  return new Map([...counts, ...changelogs]);
}

/**
 * Unless its partition count is fixed, a repartition topic gets as many partitions as the largest known input of the
 * subtopology that writes it.
 */
function repartitionCounts(subtopologies: readonly Subtopology[], existing: ExistingCount): Map<string, number> {
  const sources = subtopologies.flatMap(({ repartitionSourceTopics }) => repartitionSourceTopics);
  const counts = new Map<string, number>();
  for (const { name, partitions } of sources) if (partitions !== 0) counts.set(name, partitions);
  const isOpen = ({ repartitionSinkTopics }: Subtopology) => repartitionSinkTopics.some((name) => !counts.has(name));
  let numPasses = 0;
  for (let open = subtopologies.filter(isOpen); open.length > 0; open = open.filter(isOpen)) {
    if (++numPasses > MAX_PASSES) {
      throw undecided(`more than ${MAX_PASSES} of them form a chain`);
    }
    const numKnown = counts.size;
    for (const { sourceTopics, repartitionSourceTopics, repartitionSinkTopics } of open) {
      const count = largest([
        ...sourceTopics.map(existing),
        ...repartitionSourceTopics.map(({ name }) => counts.get(name)),
      ]);
      if (count === undefined) continue;
      for (const name of repartitionSinkTopics) if (!counts.has(name)) counts.set(name, count);
    }
    if (counts.size === numKnown) throw undecided('some depend only on each other');
  }
  if (sources.every(({ name }) => counts.has(name))) return counts;
  throw undecided('the topology reads one that it never writes to');
}

function undecided(reason: string): Error {
  return invalidTopology(`repartition topics cannot be sized: ${reason}; set their partition counts in the topology`);
}

/**
 * Returns the groups of topics that are involved in each stream join. The topics in a group must be co-partitioned, so
 * that a key maps to the same partition number in all of them.
 */
function copartitionGroupsOf({ copartitionGroups, sourceTopics, repartitionSourceTopics }: Subtopology): string[][] {
  return copartitionGroups
    .map((group) => [
      ...group.sourceTopics.map((index) => sourceTopics[index]!),
      ...group.repartitionSourceTopics.map((index) => repartitionSourceTopics[index]!.name),
    ])
    .filter((topics) => topics.length > 0);
}

/**
 * A copartition group takes its partition count from its external topics. If it has none, the count comes from its
 * fixed-size repartition topics, or else from its largest topic.
 */
function commonCount(
  topics: readonly string[],
  repartitions: { readonly all: ReadonlySet<string>; readonly fixed: ReadonlySet<string> },
  countOf: (topic: string) => number,
): number {
  const external = topics.filter((topic) => !repartitions.all.has(topic));
  const deciding = external.length > 0 ? external : topics.filter((topic) => repartitions.fixed.has(topic));
  const counts = deciding.map(countOf);
  if (counts.every((count) => count === counts[0])) return counts[0] ?? largest(topics.map(countOf))!;
  const named = [...new Set(deciding)].sort();
  const list = named.map((topic) => `${topic}=${countOf(topic)}`).join(', ');
  throw new IncorrectPartitions(
    `joined topics need equal partition counts, but have ${list}; add partitions, or repartition before the join`,
  );
}

export function largest(counts: readonly (number | undefined)[]): number | undefined {
  let max: number | undefined;
  for (const count of counts) if (count !== undefined && count > (max ?? 0)) max = count;
  return max;
}
