/** Selects topics and partitions by glob patterns such as `orders*`. */
import { KafkaError } from '../../protocol/errors.ts';
import type { TopicPartition } from '../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../client/cluster.ts';
import { MissingTopicError, throwIfTopicFailed } from '../client/errors.ts';

export type NamedTopic = TopicMetadata & { readonly name: string };
export type ChosenPartition = TopicPartition & TopicMetadata['partitions'][number];

/** The maximum number of glob patterns. The limit exists because each pattern is matched against every topic. */
const MAX_GLOBS = 100;

export interface PartitionChoice {
  /** Topic names or glob patterns. An empty list selects all topics, including internal topics. */
  readonly topics: readonly string[];
  /** If set, only the partition with this number is selected from each topic. */
  readonly partition?: number | undefined;
}

/**
 * Compiles a glob. `*` matches any characters except a leading underscore, so it never selects `__consumer_offsets` or
 * `_schemas`. Avoids regular expressions, which can take exponential time on patterns with many wildcards.
 */
export function globMatcher(pattern: string): (name: string) => boolean {
  // Each literal between wildcards consumes at least one character, so the number of matching steps never exceeds the
  // length of the name.
  const [first = '', ...rest] = pattern.split(/\*+/);
  const last = rest.pop();
  return (name) => {
    if (last === undefined) return name === pattern;
    if (!name.startsWith(first) || (first === '' && name.startsWith('_'))) return false;
    let at = first.length;
    for (const part of rest) {
      const found = name.indexOf(part, at);
      if (found < 0) return false;
      at = found + part.length;
    }
    return name.length - last.length >= at && name.endsWith(last);
  };
}

/**
 * Returns the matching topics sorted by name, or all topics if there are no patterns. Rejects with
 * UNKNOWN_TOPIC_OR_PARTITION if a pattern matches nothing.
 */
export async function matchTopics(cluster: Cluster, patterns: readonly string[]): Promise<NamedTopic[]> {
  const wanted = new Set(patterns);
  const globs = [...wanted].filter((pattern) => pattern.includes('*'));
  if (globs.length > MAX_GLOBS) {
    throw new KafkaError('INVALID_REQUEST', `at most ${MAX_GLOBS} topic patterns may contain *, found ${globs.length}`);
  }
  const needsAll = patterns.length === 0 || globs.length > 0;
  const { topics } = await cluster.retrying(() => cluster.metadata(needsAll ? null : [...wanted]));
  const named = topics.map((topic) => ({ ...topic, name: topic.name ?? '' }));
  const matchers = new Map(globs.map((glob) => [glob, globMatcher(glob)]));
  const names = named.map(({ name }) => name);
  const existing = new Set(names);
  const unmatched = [...wanted].find((pattern) => {
    const matches = matchers.get(pattern);
    return matches === undefined ? !existing.has(pattern) : !names.some(matches);
  });
  if (unmatched !== undefined) throw noMatch(unmatched);
  const tests = [...matchers.values(), (name: string) => wanted.size === 0 || wanted.has(name)];
  const chosen = named.filter(({ name }) => tests.some((matches) => matches(name)));
  for (const topic of chosen) throwIfTopicFailed(topic);
  return chosen.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The error for a name or pattern that matches no topic. */
export function noMatch(pattern: string): KafkaError {
  if (!pattern.includes('*')) return new MissingTopicError(pattern);
  return new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `no topic matches ${pattern}`);
}

/**
 * Returns the selected partitions, sorted. Rejects with UNKNOWN_TOPIC_OR_PARTITION if no selected topic has the
 * requested partition.
 */
export async function matchPartitions(cluster: Cluster, choice: PartitionChoice): Promise<ChosenPartition[]> {
  const { topics, partition } = choice;
  if (partition !== undefined && topics.length === 0) {
    throw new KafkaError('INVALID_REQUEST', 'a partition can only be selected together with a topic');
  }
  const chosen = (await matchTopics(cluster, topics)).flatMap(({ name, partitions }) =>
    partitions
      .filter(({ partitionIndex }) => partitionIndex === (partition ?? partitionIndex))
      .map((each) => ({ ...each, topic: name, partition: each.partitionIndex }))
      .sort((a, b) => a.partition - b.partition),
  );
  if (chosen.length > 0 || partition === undefined) return chosen;
  throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `${topics.join(', ')} has no partition ${partition}`);
}
