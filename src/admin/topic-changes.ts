/**
 * Changes the replication factor, partition count and configs of multiple topics. `min.insync.replicas` tracks the
 * replication factor: it is lowered before the reassignment and raised once the new replicas are in sync, so that
 * producers with acks=all never fail. While it is lowered, the topic stores the final value, so that another run can
 * finish the change (ADR 0063).
 */

import { ConfigResourceType, ConfigSource } from '../../protocol/constants.ts';
import { KafkaError } from '../../protocol/errors.ts';
import { DESCRIBE_BROKER_STATUS } from '../../protocol/samsa/schema/describe-broker-status.ts';
import type { Cluster } from '../client/cluster.ts';
import { isError, unlessDeleted } from '../client/errors.ts';
import { alterConfigs, describeConfigs, topicConfigs } from '../client/resources/configs.ts';
import type { SystemTopics } from '../common/config/system-topics.ts';
import { PENDING_MIN_ISR } from '../common/config/topic-keys.ts';
import type { RunOptions } from './balance.ts';
import { newPlan, type Run } from './changes/change.ts';
import { configLosses, configStep } from './changes/configs.ts';
import { moveSteps, replicaLosses, targetsOf, withCleanup } from './changes/moves.ts';
import { MIN_ISR } from './health/partition-health.ts';
import { readLayout } from './layout.ts';
import { addPartitions } from './partitions.ts';
import { removeLeftoverThrottles } from './reassignment-throttles.ts';
import { awaitEarlierReassignments, executeReassignments, type Transfer } from './reassignments.ts';
import { replicasFor } from './replicas.ts';
import { matchTopics, type NamedTopic } from './topic-patterns.ts';

/** How long to wait for a broker's metadata to catch up with a change that the controller has made. */
const METADATA_LAG_MS = 10_000;

/** The value of `PENDING_MIN_ISR` for a topic that will have no override. */
const NO_OVERRIDE = 'default';

export interface TopicChangeRequest {
  /** Topic names or glob patterns. */
  readonly topics: readonly string[];
  readonly partitions?: number | undefined;
  readonly replicationFactor?: number | undefined;
  /**
   * The topic configs to set; a null value resets the config to its default. An explicit `min.insync.replicas`
   * overrides the value derived from the replication factor.
   */
  readonly configs: Readonly<Record<string, string | null>>;
}

/**
 * A topic's effective `min.insync.replicas` before, during and after the reassignment. Each value may be a topic
 * override or a broker default.
 */
interface MinIsr {
  readonly before: number;
  /** The `min.insync.replicas` value that applies while the reassignment is running. */
  readonly during: number;
  readonly after: number;
  /** The original topic-level override, or null if there was none. */
  readonly own: string | null;
  /** The final topic-level override, or null if there will be none. */
  readonly ownAfter: string | null;
  /** The `PENDING_MIN_ISR` that an unfinished earlier change has left, or null if there is none. */
  readonly pending: string | null;
}

/**
 * Plans the topic changes. Every change is validated against the cluster up front, so that nothing is applied if any of
 * them is invalid. Each topic has null for what does not change, and a null config value is inherited from the broker.
 * @param onlyIds the topics of an earlier plan, which must not grow to include topics that were created since
 */
export async function planTopicChanges(cluster: Cluster, request: TopicChangeRequest, onlyIds?: readonly string[]) {
  const { partitions: count, replicationFactor: factor } = request;
  const allowed = onlyIds && new Set(onlyIds);
  const matched = (await matchTopics(cluster, request.topics)).filter(({ topicId }) => allowed?.has(topicId) ?? true);
  const moves = factor === undefined ? [] : await movesFor(cluster, matched, factor);
  const topics = [];
  const losses: string[] = [];
  const minIsrs = new Map<string, MinIsr>();
  for (const { name, partitions } of matched) {
    const sizes = moves.filter(({ topic }) => topic === name).map(({ from }) => from.length);
    const { configs, described, minIsr } = await configsFor(cluster, name, request, sizes);
    losses.push(...configLosses(described, configs).map((loss) => `${name}: ${loss}`));
    const isGrowing = count !== undefined && count !== partitions.length;
    if (isGrowing) await cluster.retrying(() => addPartitions(cluster, name, count, { validateOnly: true }));
    await writeConfigs(cluster, name, configs, true);
    const [furthest] = sizes.sort((a, b) => Math.abs(b - factor!) - Math.abs(a - factor!));
    topics.push({
      topic: name,
      partitions: isGrowing ? { from: partitions.length, to: count } : null,
      // If the partitions have different replica counts, `from` is the one that differs most.
      replicationFactor: furthest === undefined ? null : { from: furthest, to: factor! },
      configs,
    });
    if (minIsr !== undefined) minIsrs.set(name, minIsr);
  }
  return { topics, topicIds: matched.map(({ topicId }) => topicId), moves, losses, minIsrs };
}

/** @param systemTopics refuses damage to these topics, whose replication factor may still change */
export async function prepareTopicChanges(
  cluster: Cluster,
  request: TopicChangeRequest & { readonly bytesPerSecond: number },
  systemTopics: SystemTopics | undefined,
) {
  const planned = await planTopicChanges(cluster, request);
  const { topics, topicIds, moves, losses } = planned;
  const steps = moveSteps(moves);
  for (const { topic, partitions, replicationFactor: factor, configs } of topics) {
    const values = configs.map(({ name, to }) => ({ name, value: to }));
    systemTopics?.rejectConfigChanges(topic, values);
    if (partitions !== null) systemTopics?.refuse(topic, 'adding partitions');

    if (partitions !== null) steps.push(`${topic}: partitions ${partitions.from} → ${partitions.to}`);
    if (factor !== null) steps.push(`${topic}: replicas ${factor.from} → ${factor.to}`);
    steps.push(...configs.map((change) => `${topic}: ${configStep(change, 'default')}`));
  }

  const isGrowing = topics.some(({ partitions }) => partitions !== null);
  const plan = newPlan({
    scope: [topics, topicIds, targetsOf(moves), losses],
    steps,
    warnings: isGrowing ? ['Partitions cannot be removed later, and existing keys may map to other partitions.'] : [],
    losses: [...losses, ...replicaLosses(moves)],
  });
  const isMoving = request.replicationFactor !== undefined;
  return {
    preview: async () => ({ topics, moves, plan: isMoving ? await withCleanup(cluster, plan) : plan, changed: false }),
    async apply(cluster: Cluster, run: Run) {
      await changeTopics(cluster, request, planned, { ...run, bytesPerSecond: request.bytesPerSecond });
      return { topics, moves, changed: true };
    },
  };
}

/**
 * Applies the plan, changing the replication factor first so that new partitions inherit it. On abort or failure,
 * restores any `min.insync.replicas` that was lowered for the reassignment. Skips topics deleted in the meantime. Call
 * it again to resume.
 * @param planned the plan for the request; recomputed if earlier reassignments of its topics had to finish first
 */
export async function changeTopics(
  cluster: Cluster,
  request: TopicChangeRequest,
  planned: Awaited<ReturnType<typeof planTopicChanges>>,
  options: RunOptions,
): Promise<void> {
  const names = new Set(planned.topics.map(({ topic }) => topic));
  const hasWaited =
    request.replicationFactor !== undefined &&
    (await awaitEarlierReassignments(cluster, options, ({ topic }) => names.has(topic)));
  const { topics, moves, minIsrs } = hasWaited ? await planTopicChanges(cluster, request, planned.topicIds) : planned;

  const lowered = new Map([...minIsrs].filter(([, { before, during }]) => during < before));
  let lacking: string[];
  try {
    for (const [topic, minIsr] of lowered) await lowerMinIsr(cluster, topic, minIsr, options).catch(unlessDeleted);
    // The command that started the earlier reassignments may have been killed, and left its throttles behind.
    if (moves.length > 0 || hasWaited) {
      await executeReassignments(cluster, moves, { ...options, mayResize: true });
    } else if (request.replicationFactor !== undefined) {
      await cluster.retrying(() => removeLeftoverThrottles(cluster, options.onEvent));
    }
    lacking = await topicsLackingReplicas(cluster, minIsrs);

    for (const { topic, partitions, configs } of topics) {
      options.signal.throwIfAborted();
      const minIsr = lowered.get(topic);
      const others = configs.filter(({ name }) => name !== MIN_ISR);
      const all = minIsr === undefined ? configs : [...others, { name: MIN_ISR, to: minIsr.ownAfter }];
      const keepsMinIsr =
        lacking.includes(topic) || (minIsr !== undefined && (await isSuperseded(cluster, topic, minIsr)));
      await writeConfigs(cluster, topic, keepsMinIsr ? others : all).catch(unlessDeleted);
      lowered.delete(topic);

      if (partitions !== null) await addPartitions(cluster, topic, partitions.to).catch(unlessDeleted);
    }
  } catch (failure) {
    for (const [topic, minIsr] of lowered) await revertMinIsr(cluster, topic, minIsr).catch(unlessDeleted);
    throw failure;
  }

  if (lacking.length === 0) return;
  const advice = 'Retry the change once their replicas are in sync.';
  const message = `${MIN_ISR} of ${lacking.join(', ')} was not raised, because producers would fail. ${advice}`;
  throw new KafkaError('NOT_ENOUGH_REPLICAS', message);
}

/**
 * Returns the `min.insync.replicas` value for a new replication factor. It is at least 2 for three or more replicas.
 * When the factor is being reduced, it is low enough to tolerate one replica being down.
 */
export function followingMinIsr(present: number, factor: number, isShrinking: boolean): number {
  return Math.max(factor >= 3 ? 2 : 1, isShrinking ? Math.min(present, factor - 1) : present);
}

/** Assigns replicas for all topics together, so that many small topics do not end up on the same brokers. */
async function movesFor(cluster: Cluster, topics: readonly NamedTopic[], factor: number): Promise<Transfer[]> {
  const names = new Set(topics.map(({ name }) => name));
  const layout = await readLayout(cluster);
  const changing = layout.partitions.filter(({ topic, replicas }) => names.has(topic) && replicas.length !== factor);
  const leaderless = changing.find(({ leader }) => leader < 0);
  if (leaderless !== undefined) {
    const message = `partition ${leaderless.partition} of ${leaderless.topic} has no leader; run \`samsa cluster\` for advice`;
    throw new KafkaError('LEADER_NOT_AVAILABLE', message);
  }
  const brokers = layout.brokers.flatMap(({ id: nodeId, rack, state, isClosed = false }) =>
    state === 'up' ? [{ nodeId, rack, isClosed }] : [],
  );
  // When reducing the replication factor, remove the out-of-sync replicas first.
  const ordered = changing.map(({ replicas, isr }) =>
    replicas.length < factor
      ? replicas
      : replicas.toSorted((a, b) => Number(isr.includes(b)) - Number(isr.includes(a))),
  );
  const targets = replicasFor(ordered, brokers, factor);
  return changing.map(({ topic, partition, replicas: from, bytes }, at) => ({
    topic,
    partition,
    from,
    to: targets[at]!,
    bytes: bytes * Math.max(0, factor - from.length),
  }));
}

/**
 * Computes a topic's config changes, including those to `min.insync.replicas`.
 * @param sizes the current replica counts of the partitions being reassigned
 */
async function configsFor(cluster: Cluster, topic: string, request: TopicChangeRequest, sizes: readonly number[]) {
  const { replicationFactor: factor } = request;
  const wanted = new Map(Object.entries(request.configs));
  if (factor === undefined && wanted.size === 0) return { configs: [], described: [] };

  const resource = { type: ConfigResourceType.TOPIC, name: topic };
  const described = await cluster.retrying(
    () => describeConfigs(cluster, resource, { keys: [MIN_ISR, PENDING_MIN_ISR, ...wanted.keys()] }),
    METADATA_LAG_MS,
  );
  const ownValue = (key: string): string | null =>
    described.find(({ name, configSource }) => name === key && configSource === ConfigSource.TOPIC_CONFIG)?.value ??
    null;

  const { synonyms = [] } = described.find(({ name }) => name === MIN_ISR) ?? {};
  // A default that the brokers derive follows the replica count by itself, so only a configured value counts here.
  const configured = synonyms.find(
    ({ source }) => source !== ConfigSource.TOPIC_CONFIG && source !== ConfigSource.DEFAULT_CONFIG,
  );
  const inherited = configured?.value ?? 1;
  const own = ownValue(MIN_ISR);
  const before = Number(own ?? inherited);
  const override = (): string | null => (wanted.has(MIN_ISR) ? (wanted.get(MIN_ISR) ?? null) : own);
  const effective = (): number => Number(override() ?? inherited);
  const pending = ownValue(PENDING_MIN_ISR);
  if (factor !== undefined && !wanted.has(MIN_ISR)) {
    if (pending !== null) wanted.set(MIN_ISR, pending === NO_OVERRIDE ? null : pending);
    const isShrinking = sizes.some((size) => size > factor);
    const following = followingMinIsr(effective(), factor, isShrinking);
    // Samsa raises its default by itself, and a cluster-wide 1 there is the operator's choice.
    const isSamsa = (await cluster.any()).versionOf(DESCRIBE_BROKER_STATUS[0]) !== undefined;
    const isLeftAlone = isSamsa && override() === null && following > effective();
    if (following !== effective() && !isLeftAlone) wanted.set(MIN_ISR, `${following}`);
  }

  const after = effective();
  const ownAfter = override();
  // A leader caps `min.insync.replicas` at the partition's replica count, and that count includes new replicas that are
  // not yet in sync.
  const during = sizes.reduce((min, size) => Math.min(min, size, after), before);

  const configs = [...wanted].map(([name, to]) => ({ name, from: ownValue(name), to }));
  return {
    // Writing `min.insync.replicas` removes the pending value, so it is written even if it does not change.
    configs: configs.filter(({ name, from, to }) => from !== to || (name === MIN_ISR && pending !== null)),
    described,
    minIsr: { before, during, after, own, ownAfter, pending },
  };
}

async function writeConfigs(
  cluster: Cluster,
  topic: string,
  values: readonly { readonly name: string; readonly to: string | null }[],
  validateOnly = false,
): Promise<void> {
  if (values.length === 0) return;

  const changes = values.map(({ name, to }) => ({ name, value: to }));
  const resource = { type: ConfigResourceType.TOPIC, name: topic };
  await cluster.retrying(() => alterConfigs(cluster, resource, changes, { validateOnly }), METADATA_LAG_MS);
}

/**
 * Lowers min ISR, stores its final value in the same request, and waits until every broker has the lower value. Apache
 * Kafka applies replica changes before any config changes that arrive with them.
 */
async function lowerMinIsr(cluster: Cluster, topic: string, minIsr: MinIsr, { onEvent }: RunOptions): Promise<void> {
  const { during: value, after, ownAfter } = minIsr;
  const lower = { name: MIN_ISR, to: `${value}` };
  try {
    await writeConfigs(cluster, topic, [lower, { name: PENDING_MIN_ISR, to: ownAfter ?? NO_OVERRIDE }]);
  } catch (failure) {
    // Apache Kafka rejects topic configs that it does not know.
    if (!isError(failure, 'INVALID_CONFIG')) throw failure;
    const advice = `if this change is killed, run it again with -c ${MIN_ISR}=${after}`;
    onEvent({ type: 'step', text: `lowering ${MIN_ISR} of ${topic} to ${value}; ${advice}` });
    await writeConfigs(cluster, topic, [lower]);
  }

  const resource = { type: ConfigResourceType.TOPIC, name: topic };
  await cluster.retrying(async () => {
    for (const { nodeId } of (await cluster.metadata([])).brokers) {
      const [config] = await describeConfigs(cluster, resource, { keys: [MIN_ISR], nodeId });
      if (config?.value === `${value}`) continue;
      throw new KafkaError('REQUEST_TIMED_OUT', `broker ${nodeId} has not yet applied the new ${MIN_ISR} of ${topic}`);
    }
  });
}

/** Undoes `lowerMinIsr`, unless someone has chosen another value since. */
async function revertMinIsr(cluster: Cluster, topic: string, minIsr: MinIsr): Promise<void> {
  if (await isSuperseded(cluster, topic, minIsr)) return;
  const earlier = minIsr.pending === null ? [] : [{ name: PENDING_MIN_ISR, to: minIsr.pending }];
  await writeConfigs(cluster, topic, [{ name: MIN_ISR, to: minIsr.own }, ...earlier]);
}

/** Whether someone else has set `min.insync.replicas` to another value since it was lowered. */
async function isSuperseded(cluster: Cluster, topic: string, { before, during }: MinIsr): Promise<boolean> {
  const values = await cluster.retrying(
    async () => topicConfigs(await cluster.any(), [topic], MIN_ISR),
    METADATA_LAG_MS,
  );
  return ![before, during].includes(Number(values.get(topic) ?? during));
}

/**
 * Returns the topics whose new `min.insync.replicas` would exceed their ISR size, after waiting briefly for newly
 * assigned replicas to catch up.
 */
async function topicsLackingReplicas(cluster: Cluster, minIsrs: ReadonlyMap<string, MinIsr>): Promise<string[]> {
  const rising = [...minIsrs].flatMap(([topic, { during, after }]) => (after > during ? [topic] : []));
  let lacking: string[] = [];
  if (rising.length === 0) return lacking;
  const lack = new KafkaError('NOT_ENOUGH_REPLICAS', 'too few replicas are in sync');
  const check = async (): Promise<void> => {
    const { topics } = await cluster.metadata(rising);
    lacking = topics.flatMap(({ name, partitions }) => {
      const { after } = minIsrs.get(name!)!;
      const isShort = partitions.some((each) => each.isrNodes.length < Math.min(after, each.replicaNodes.length));
      return isShort ? [name!] : [];
    });
    if (lacking.length > 0) throw lack;
  };
  await cluster.retrying(check, Math.min(METADATA_LAG_MS, cluster.config.apiTimeoutMs)).catch((failure) => {
    if (failure !== lack) throw failure;
  });
  return lacking;
}
