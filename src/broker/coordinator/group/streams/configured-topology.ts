/**
 * Resolves a topology against the cluster's topics to determine its tasks or, if it cannot run yet, the reason.
 * Equivalent to Kafka's `InternalTopicManager`.
 */

import { inHashMapOrder } from '../../../../common/collections/java-hash.ts';
import { someOf } from '../../../../common/text/wording.ts';
import { type ExistingCount, IncorrectPartitions, internalPartitionCounts, largest } from './partition-counts.ts';
import { type Status, status } from './status.ts';
import {
  bySubtopologyId,
  type InternalTopic,
  inputsOf,
  internalTopicsOf,
  invalidTopology,
  type Subtopology,
  type Topology,
} from './topology.ts';

/**
 * The maximum number of tasks per group. A limit is needed because even a small topology can request billions of tasks,
 * while a member's record takes 8 bytes per task and must fit in a 1 MiB batch.
 */
export const MAX_TASKS = 100_000;
/** The maximum number of topics listed in a status message. */
const MAX_NAMED = 3;

/** A subtopology whose internal topics have resolved partition counts. */
export interface ConfiguredSubtopology extends Subtopology {
  readonly numTasks: number;
}

export interface ConfiguredTopology {
  /** The reason why the topology cannot run, such as a missing source topic, or null if it can run. */
  readonly problem: Status | null;
  /** The resolved subtopologies, keyed and sorted by subtopology ID. The map is empty if `problem` is set. */
  readonly subtopologies: ReadonlyMap<string, ConfiguredSubtopology>;
  /** The internal topics to create, with their partition counts. */
  readonly missingTopics: readonly InternalTopic[];
}

/**
 * Resolves a topology against the existing topics.
 * @throws STREAMS_INVALID_TOPOLOGY if the topology would be invalid no matter which topics existed
 */
export function configureTopology(topology: Topology, existing: ExistingCount): ConfiguredTopology {
  const sources = new Set(topology.subtopologies.flatMap(({ sourceTopics }) => sourceTopics));
  const missing = [...sources].filter((topic) => existing(topic) === undefined).sort();
  if (missing.length > 0) {
    return notReady(
      status('MISSING_SOURCE_TOPICS', `create the topics that the topology reads: ${someOf(missing, MAX_NAMED)}`),
    );
  }
  try {
    return withInternalTopics(topology, existing);
  } catch (failure) {
    if (!(failure instanceof IncorrectPartitions)) throw failure;
    return notReady(status('INCORRECTLY_PARTITIONED_TOPICS', failure.message));
  }
}

function withInternalTopics(topology: Topology, existing: ExistingCount): ConfiguredTopology {
  const counts = internalPartitionCounts(topology, existing);
  const counted = (topic: InternalTopic) => ({ ...topic, partitions: topic.partitions || counts.get(topic.name)! });
  const subtopologies = topology.subtopologies.toSorted(bySubtopologyId).map(
    (subtopology): ConfiguredSubtopology => ({
      ...subtopology,
      repartitionSourceTopics: subtopology.repartitionSourceTopics.map(counted),
      stateChangelogTopics: subtopology.stateChangelogTopics.map(counted),
      numTasks: largest(inputsOf(subtopology).map((topic) => existing(topic) ?? counts.get(topic)))!,
    }),
  );
  const wanted = new Map(subtopologies.flatMap(internalTopicsOf).map((topic) => [topic.name, topic]));
  const missingTopics = inHashMapOrder([...wanted.values()], ({ name }) => name).filter(({ name, partitions }) => {
    const found = existing(name);
    if (found === undefined || found === partitions) return found === undefined;
    throw new IncorrectPartitions(
      `internal topic ${name} has ${found} partitions, but the topology needs ${partitions}; reset the application to recreate it`,
    );
  });
  if (missingTopics.length > 0) {
    const names = missingTopics.map(({ name }) => name);
    const detail = `waiting for internal topics to be created: ${someOf(names, MAX_NAMED)}`;
    return notReady(status('MISSING_INTERNAL_TOPICS', detail), missingTopics);
  }
  if (subtopologies.reduce((sum, { numTasks }) => sum + numTasks, 0) > MAX_TASKS) {
    throw invalidTopology(`The topology has more than ${MAX_TASKS} tasks. Split the application.`);
  }
  const byId = new Map(subtopologies.map((subtopology) => [subtopology.subtopologyId, subtopology]));
  return { problem: null, subtopologies: byId, missingTopics };
}

function notReady(problem: Status, missingTopics: readonly InternalTopic[] = []): ConfiguredTopology {
  return { problem, subtopologies: new Map(), missingTopics };
}
