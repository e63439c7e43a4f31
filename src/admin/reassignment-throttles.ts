/** Throttles reassignments with the same configs that `kafka-reassign-partitions --throttle` sets (KIP-73). */

import { AlterConfigOp, ConfigResourceType, ConfigSource } from '../../protocol/constants.ts';
import { KafkaError } from '../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import { unlessDeleted } from '../client/errors.ts';
import { alterConfigs, type ConfigChange, describeConfigs, topicConfigs } from '../client/resources/configs.ts';
import { count } from '../common/text/wording.ts';
import type { Move } from './balancer/layout.ts';
import type { Run } from './changes/change.ts';
import { listReassignments } from './replicas.ts';

export const RATES = ['leader.replication.throttled.rate', 'follower.replication.throttled.rate'] as const;
export const SOURCES = 'leader.replication.throttled.replicas';
export const TARGETS = 'follower.replication.throttled.replicas';
/**
 * Operators set a throttled replica list to this value to throttle all replicas of a topic. That already includes the
 * replicas being reassigned, so the value is left unchanged.
 */
const ALL = '*';

type Copy = Pick<Move, 'topic' | 'partition' | 'from' | 'to'>;

/**
 * Adds the moving replicas to their topics' throttled replica lists, and sets the throttle rates on all live brokers.
 * @param bytesPerSecond each broker's maximum send rate and maximum receive rate for these moves
 * @param sparesOthers keep any rate that is already set on a broker
 * @returns a line for the operator if another rate was kept
 */
export async function throttleReassignments(
  cluster: Cluster,
  moves: readonly Copy[],
  bytesPerSecond: number,
  sparesOthers = false,
): Promise<string | undefined> {
  const copying = moves.filter(isCopy);
  if (copying.length === 0) return undefined;
  const value = `${bytesPerSecond}`;
  let keptRate: string | null = null;
  await changeRates(cluster, value, (own) => {
    if (!sparesOthers || own === undefined) return true;
    if (own !== value) keptRate = own;
    return false;
  });

  const topics = [...new Set(copying.map(({ topic }) => topic))];
  for (const name of [SOURCES, TARGETS]) {
    for (const [topic, before] of await topicConfigs(await cluster.any(), topics, name)) {
      if (before === ALL) continue;
      const replicas = copying
        .filter((move) => move.topic === topic)
        .flatMap(({ partition, from, to }) =>
          (name === SOURCES ? from : to.filter((id) => !from.includes(id))).map((id) => `${partition}:${id}`),
        );
      await changeTopic(cluster, topic, [{ name, value: replicas.join(), configOperation: AlterConfigOp.APPEND }]);
    }
  }

  if (keptRate === null) return undefined;
  return `the existing throttle of ${count(Number(keptRate), 'byte')} per second applies; \`samsa cluster throttle set\` changes it`;
}

/** Whether a live broker has a throttled replica that catches up without a reassignment, as on a replaced disk. */
export async function isRefilling(cluster: Cluster): Promise<boolean> {
  const lagging = await catchingUp(cluster, []);
  if (lagging.length === 0) return false;
  const moving = new Set((await listReassignments(cluster)).map(partitionName));
  const live = new Set((await cluster.metadata([])).brokers.map(({ nodeId }) => nodeId));
  return lagging.some((each) => live.has(each.broker) && !moving.has(partitionName(each)));
}

interface Removal {
  /** The moves that the caller has completed or given up. Their new replicas need no throttle, even if they lag. */
  readonly moves?: readonly Copy[];
  /** If set, removes only what `throttleReassignments` set for `moves` at this rate. */
  readonly bytesPerSecond?: number | undefined;
  /** Receives a step for each throttle that was removed. */
  readonly onEvent?: Run['onEvent'];
}

/**
 * Removes the throttles that no replica needs, including any left behind by a command that was killed. A partition
 * needs its throttle while it is being reassigned, or while a throttled replica catches up, as on a replaced disk. The
 * other partitions are taken off the throttled replica lists. If none needs it, the live brokers' rates are removed too.
 */
export async function removeReassignmentThrottles(
  cluster: Cluster,
  { moves = [], bytesPerSecond, onEvent }: Removal,
): Promise<void> {
  const ongoing = await listReassignments(cluster);
  const needed = new Set([...ongoing, ...(await catchingUp(cluster, moves))].map(partitionName));
  const own = bytesPerSecond === undefined ? undefined : moves.filter(isCopy);
  const owned = own && new Set(own.map(partitionName));
  const stays = (each: TopicPartition): boolean =>
    needed.has(partitionName(each)) || owned?.has(partitionName(each)) === false;

  const topics = own === undefined ? await allTopics(cluster) : [...new Set(own.map(({ topic }) => topic))];
  for (const { topic, leader, follower } of await throttledLists(cluster, topics)) {
    const isKept = (partition: number): boolean => stays({ topic, partition });
    const changes = [...removalFrom(SOURCES, leader, isKept), ...removalFrom(TARGETS, follower, isKept)];
    if (changes.length === 0) continue;
    await changeTopic(cluster, topic, changes);
    const isWhole = changes.every(({ configOperation }) => configOperation === AlterConfigOp.DELETE);
    onEvent?.({ type: 'step', text: `removed the throttle of ${isWhole ? '' : 'some partitions of '}topic ${topic}` });
  }
  if (needed.size > 0) return;

  const isOwn = (rate: string) => bytesPerSecond === undefined || rate === `${bytesPerSecond}`;
  await changeRates(
    cluster,
    null,
    (rate) => typeof rate === 'string' && isOwn(rate),
    (broker) => onEvent?.({ type: 'step', text: `removed the throttle rate of broker ${broker}` }),
  );
}

/** The change that takes partitions off a throttled replica list. Empty if they all stay. */
function removalFrom(name: string, list: string | null, stays: (partition: number) => boolean): ConfigChange[] {
  if (!list || list === ALL) return [];
  const entries = list.split(',');
  const gone = entries.filter((entry) => !stays(Number.parseInt(entry, 10)));
  if (gone.length === 0) return [];
  const configOperation = gone.length < entries.length ? AlterConfigOp.SUBTRACT : AlterConfigOp.DELETE;
  return [{ name, value: gone.join(), configOperation }];
}

/** The throttled followers that are out of sync, other than the new replicas of `ended`. */
async function catchingUp(cluster: Cluster, ended: readonly Copy[]): Promise<(TopicPartition & { broker: number })[]> {
  const added = new Set(ended.flatMap((move) => addedBy(move).map((id) => `${partitionName(move)}:${id}`)));
  const lagging = (await cluster.metadata(null)).topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, replicaNodes, isrNodes }) =>
      replicaNodes.filter((id) => !isrNodes.includes(id)).map((broker) => ({ topic: name ?? '', partition, broker })),
    ),
  );
  const others = lagging.filter((each) => !added.has(`${partitionName(each)}:${each.broker}`));
  if (others.length === 0) return [];

  const targets = await topicConfigs(await cluster.any(), [...new Set(others.map(({ topic }) => topic))], TARGETS);
  return others.filter(({ topic, partition, broker }) => isListed(targets.get(topic), partition, broker));
}

/** Whether a topic's throttled replica list includes the partition's replica on this broker. */
export function isListed(list: string | null | undefined, partition: number, broker: number): boolean {
  const entries = list?.split(',') ?? [];
  return entries.includes(ALL) || entries.includes(`${partition}:${broker}`);
}

/**
 * Removes the throttles of a killed command, on behalf of a command that has nothing to move. Keeps the rates if they
 * apply only to whole topics, because only an operator throttles those. Does nothing for a user who lacks the rights,
 * because that user's commands cannot have set a throttle.
 */
export async function removeLeftoverThrottles(cluster: Cluster, onEvent: Run['onEvent']): Promise<void> {
  try {
    const lists = await throttledLists(cluster, await allTopics(cluster));
    if (!areOnlyWholeTopics(lists)) await removeReassignmentThrottles(cluster, { onEvent });
  } catch (failure) {
    if (!(failure instanceof KafkaError) || !failure.error.endsWith('AUTHORIZATION_FAILED')) throw failure;
  }
}

/** The throttled replica lists of those topics that have any: `partition:broker,…`, or `*` for all replicas. */
export async function throttledLists(cluster: Cluster, topics: readonly string[]) {
  const link = await cluster.any();
  const leaders = await topicConfigs(link, topics, SOURCES);
  const followers = await topicConfigs(link, topics, TARGETS);
  return topics
    .map((topic) => ({ topic, leader: leaders.get(topic) || null, follower: followers.get(topic) || null }))
    .filter(({ leader, follower }) => leader !== null || follower !== null);
}

/** Whether there are lists, and all of them are an operator's for a whole topic. */
export function areOnlyWholeTopics(lists: Awaited<ReturnType<typeof throttledLists>>): boolean {
  return (
    lists.length > 0 && lists.every(({ leader, follower }) => (leader ?? ALL) === ALL && (follower ?? ALL) === ALL)
  );
}

async function allTopics(cluster: Cluster): Promise<string[]> {
  return (await cluster.metadata(null)).topics.flatMap(({ name }) => name ?? []);
}

function isCopy(move: Copy): boolean {
  return addedBy(move).length > 0;
}

export function addedBy({ from, to }: Copy): number[] {
  return to.filter((id) => !from.includes(id));
}

/**
 * @param isWanted decides whether to change a broker's rate. It receives the rate that is currently set on that broker,
 * or undefined if none is set
 */
async function changeRates(
  cluster: Cluster,
  value: string | null,
  isWanted: (own: string | null | undefined) => boolean,
  onChanged?: (broker: number) => void,
): Promise<void> {
  const { brokers } = await cluster.metadata([]);
  for (const { nodeId } of brokers.toSorted((a, b) => a.nodeId - b.nodeId)) {
    const broker = { type: ConfigResourceType.BROKER, name: `${nodeId}` };
    const configs = await describeConfigs(cluster, broker, { keys: RATES });
    const own = configs.filter(({ configSource }) => configSource === ConfigSource.DYNAMIC_BROKER_CONFIG);
    const names = RATES.filter((name) => isWanted(own.find((config) => config.name === name)?.value));
    if (names.length === 0) continue;
    const changes = names.map((name) => ({ name, value }));
    await alterConfigs(cluster, broker, changes);
    onChanged?.(nodeId);
  }
}

function changeTopic(cluster: Cluster, name: string, changes: ConfigChange[]): Promise<void> {
  return alterConfigs(cluster, { type: ConfigResourceType.TOPIC, name }, changes).catch(unlessDeleted);
}
