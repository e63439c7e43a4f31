/**
 * Creates, lists and promotes mirror topics. A mirror topic is a read-only topic that holds a source's records at their
 * original offsets (ADR 0093).
 */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { MirrorTopicState } from '../../../protocol/samsa/mirror.ts';
import { DESCRIBE_CONFIGS } from '../../../protocol/schema/32-describe-configs.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { errorOf, throwIfFailed } from '../../client/errors.ts';
import { alterConfigs, type ConfigChange } from '../../client/resources/configs.ts';
import { createTopic, type NewTopic } from '../../client/resources/topics.ts';
import { readReport } from '../../client/samsa/reports.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { isMirrorKey, MIRROR_TOPIC_KEYS, mirrorTopicState } from '../../common/config/mirror-keys.ts';
import { SCHEMAS_TOPIC, SystemTopics } from '../../common/config/system-topics.ts';
import { findTopicKey, isPortableConfig } from '../../common/config/topic-keys.ts';
import { count, someOf } from '../../common/text/wording.ts';
import { deletedBefore } from '../copy/copy-summary.ts';
import { sendMirrorOperation } from './partition-writer.ts';

export const MIN_ISR = 'min.insync.replicas';
/** The number of gaps that a topic's config lists. */
export const MAX_GAPS = 20;
/** Limits how many partitions are stopped at once, because each may have many open transactions to abort. */
const PARALLEL_STOPS = 8;
/** Topics are described in several requests, because brokers limit the number of elements in one. */
const TOPICS_PER_REQUEST = 1000;

export interface NewMirrorTopic {
  readonly name: string;
  readonly partitions: number;
  /** The configs of the source topic. Configs that are specific to the source cluster are omitted. */
  readonly configs: ReadonlyMap<string, string>;
  readonly mirror: string;
  /** An identifier for the data that this topic is a copy of, such as the ID of the source topic. */
  readonly source: string;
  /** The replication factor. Defaults to the cluster's default replication factor. */
  readonly replicationFactor?: number | undefined;
  /** The topic's own `min.insync.replicas`, if it is to have one. */
  readonly minIsr?: string | undefined;
  /** The source's log start offset in each partition. Records that are deleted after that are reported as a gap. */
  readonly startOffsets?: readonly number[] | undefined;
}

export interface MirrorTopic extends MirrorTopicState {
  readonly name: string;
  readonly partitions: number;
}

/**
 * Returns the source's configs as a copy of the topic gets them, with a sentence for each that is changed or unknown.
 * Kafka before 4.0 allowed smaller segments, whose size does not affect which records a topic accepts.
 */
export function adaptConfigs(topic: string, source: ReadonlyMap<string, string>) {
  const configs = new Map([...source].filter(([key]) => isPortableConfig(key)));
  const unknown = [...source.keys()].filter((key) => findTopicKey(key) === undefined && !isMirrorKey(key));
  const changes = unknown.length === 0 ? [] : [`${topic} has configs that Samsa does not have: ${someOf(unknown)}`];
  for (const [key, value] of configs) {
    const minimum = key.startsWith('segment.') ? /^\[(\d+),/.exec(findTopicKey(key)?.valid ?? '')?.[1] : undefined;
    if (!(Number(value) < Number(minimum))) continue;
    configs.set(key, minimum!);
    changes.push(`${topic} has ${key}=${Number(value)}, which is raised to the minimum of ${minimum}`);
  }
  return { configs, changes };
}

/** Describes the records that the source deleted before they were copied. Returns null if there are none. */
export function gapsOf({ name, gaps, overtaken }: MirrorTopic): string | null {
  const stale = `${name} may have deleted keys and aborted records, because the mirror was behind for longer than delete.retention.ms and may have missed tombstones and transaction markers`;
  return [gaps && deletedRanges(name, gaps), overtaken && stale].filter(Boolean).join('; ') || null;
}

function deletedRanges(topic: string, gaps: string): string {
  const all = gaps.split(',');
  const [partition = 0, from = 0, to = 0] = all[0]!.split(/[:-]/).map(Number);
  const first = deletedBefore('mirrored', partitionName({ topic, partition }), from, to);
  if (all.length === 1) return first;
  return `${first}, as were ${all.length < MAX_GAPS ? '' : 'at least '}${count(all.length - 1, 'more range')}; see the broker logs`;
}

/**
 * Rejects if any live broker lacks support for mirror topics. Such a broker would not treat them as read-only, and
 * would accept client writes to the partitions that it leads.
 */
export async function checkMirrorSupport(cluster: Cluster): Promise<void> {
  await cluster.retrying(async () => {
    for (const { nodeId } of (await cluster.metadata([])).brokers) {
      if ((await readReport(cluster, nodeId, 'mirrors')) !== null) continue;
      throw new KafkaError(
        'UNSUPPORTED_VERSION',
        `broker ${nodeId} does not support mirror topics; every broker of the destination must run a current version of Samsa`,
      );
    }
  });
}

/**
 * Creates a mirror topic, and resolves with its replication factor. Rejects with TOPIC_ALREADY_EXISTS if the name is
 * taken.
 */
export async function createMirrorTopic(
  cluster: Cluster,
  topic: NewMirrorTopic,
  { validateOnly = false } = {},
): Promise<number> {
  const created = await createTopic(cluster, mirrorTopicRequest(topic), { validateOnly });
  throwIfFailed(created, `topic ${topic.name}`);
  return created.replicationFactor;
}

export function mirrorTopicRequest(topic: NewMirrorTopic): NewTopic {
  const { name, partitions, configs, mirror, source, replicationFactor = -1, minIsr, startOffsets } = topic;
  // Brokers act on the records of system topics, so a source or an archive must not supply them.
  if (new SystemTopics(SCHEMAS_TOPIC).has(name)) {
    throw new KafkaError('INVALID_TOPIC_EXCEPTION', `${name} is a system topic, and cannot be mirrored or restored`);
  }
  return {
    name,
    numPartitions: partitions,
    replicationFactor,
    configs: {
      ...Object.fromEntries(adaptConfigs(name, configs).configs),
      ...(minIsr !== undefined && { [MIN_ISR]: minIsr }),
      [MIRROR_TOPIC_KEYS.name]: mirror,
      [MIRROR_TOPIC_KEYS.source]: source,
      ...(startOffsets && { [MIRROR_TOPIC_KEYS.startOffsets]: startOffsets.join() }),
    },
  };
}

/**
 * The mirror topics, sorted by name.
 * @param names the topics to consider; null for all
 */
export function listMirrorTopics(cluster: Cluster, names: readonly string[] | null = null): Promise<MirrorTopic[]> {
  return cluster.retrying(async () => {
    const { topics } = await cluster.metadata(names);
    const counts = new Map(topics.map(({ name, partitions }) => [name!, partitions.length]));
    const states = await readStates(await cluster.any(), [...counts.keys()].sort());
    return Array.from(states, ([name, state]) => ({ name, partitions: counts.get(name)!, ...state }));
  });
}

async function readStates(link: BrokerLink, names: readonly string[]): Promise<Map<string, MirrorTopicState>> {
  const configurationKeys = Object.values(MIRROR_TOPIC_KEYS);
  const resourceType = ConfigResourceType.TOPIC;
  const resources = names.map((resourceName) => ({ resourceType, resourceName, configurationKeys }));
  const states = new Map<string, MirrorTopicState>();
  for (let at = 0; at < resources.length; at += TOPICS_PER_REQUEST) {
    const { results } = await link.send(DESCRIBE_CONFIGS, { resources: resources.slice(at, at + TOPICS_PER_REQUEST) });
    for (const result of results) {
      const error = errorOf(result, `DescribeConfigs for ${result.resourceName}`);
      if (error !== null && error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
      const state = mirrorTopicState(new Map(result.configs.map(({ name, value }) => [name, value ?? ''])));
      if (state !== null) states.set(result.resourceName, state);
    }
  }
  return states;
}

/**
 * Makes mirror topics writable: stops copying, aborts the transactions that the source left open, and removes the mirror
 * configs. Resolves once every live broker accepts writes. Call it again to resume; writable topics are skipped.
 * @param onStopped runs when the topics' records are final, and before any of them is writable
 */
export async function promoteTopics(
  cluster: Cluster,
  names: readonly string[],
  onStopped?: (topics: readonly MirrorTopic[]) => Promise<void>,
): Promise<void> {
  const alter = (name: string, changes: readonly ConfigChange[]) =>
    cluster.retrying(() => alterConfigs(cluster, { type: ConfigResourceType.TOPIC, name }, changes));

  const topics = await listMirrorTopics(cluster, names);
  for (const { name } of topics) {
    await alter(name, [{ name: MIRROR_TOPIC_KEYS.stopping, value: 'true' }]).catch(async (failure) => {
      // Ignore the failure if the topic is no longer a mirror topic, which means that an earlier promotion attempt
      // has finished in the meantime.
      if ((await listMirrorTopics(cluster, [name])).length > 0) throw failure;
    });
  }

  const removals = Object.values(MIRROR_TOPIC_KEYS).map((name) => ({ name, value: null }));
  for (const { name: topic } of topics) {
    const { partitions } = await cluster.topic(topic);
    await inParallel(partitions, PARALLEL_STOPS, async ({ partitionIndex: partition }) => {
      await cluster.retrying(() => sendMirrorOperation(cluster, { topic, partition }, 'stop'));
    });
  }
  await onStopped?.(topics);

  for (const { name } of topics) await alter(name, removals);
  await cluster.retrying(async () => {
    for (const { nodeId } of (await cluster.metadata([])).brokers) {
      const [topic] = (await readStates(await cluster.broker(nodeId), names)).keys();
      if (topic === undefined) continue;
      throw new KafkaError('REQUEST_TIMED_OUT', `broker ${nodeId} has not yet applied the promotion of ${topic}`);
    }
  });
}
