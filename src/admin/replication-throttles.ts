/** Lists, sets and removes replication throttles (KIP-73), regardless of which tool set them. */

import { ConfigResourceType, ConfigSource } from '../../protocol/constants.ts';
import { KafkaError } from '../../protocol/errors.ts';
import type { Cluster } from '../client/cluster.ts';
import { alterConfigs, describeConfigs } from '../client/resources/configs.ts';
import { roughly } from '../common/config/units.ts';
import { count } from '../common/text/wording.ts';
import { newPlan } from './changes/change.ts';
import {
  areOnlyWholeTopics,
  RATES,
  SOURCES,
  TARGETS,
  throttledLists,
  throttleReassignments,
} from './reassignment-throttles.ts';
import { listReassignments } from './replicas.ts';
import { matchTopics } from './topic-patterns.ts';

const { BROKER, TOPIC } = ConfigResourceType;

/**
 * Returns each broker's leader send rate and follower receive rate in bytes per second, where a null `broker` is the
 * cluster-wide default. The rates apply only to the replicas in a topic's lists: `partition:broker,…`, or `*` for all.
 * Brokers that are down, and brokers and topics without a throttle, are omitted.
 */
export function listThrottles(cluster: Cluster) {
  return cluster.retrying(async () => {
    const { brokers, topics } = await cluster.metadata(null);
    const rates = [];
    for (const broker of [null, ...brokers.map(({ nodeId }) => nodeId).sort((a, b) => a - b)]) {
      const configs = await describeConfigs(cluster, { type: BROKER, name: `${broker ?? ''}` }, { keys: RATES });
      const source = broker === null ? ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG : ConfigSource.DYNAMIC_BROKER_CONFIG;
      const own = configs.filter(({ configSource }) => configSource === source);
      const [leader = null, follower = null] = RATES.map((key) => {
        const value = own.find(({ name }) => name === key)?.value;
        return typeof value === 'string' ? Number(value) : null;
      });
      if (leader !== null || follower !== null) rates.push({ broker, leader, follower });
    }
    const names = topics.flatMap(({ name }) => name ?? []).sort();
    return { brokers: rates, topics: await throttledLists(cluster, names) };
  });
}

/**
 * Whether there are throttles that `removeLeftoverThrottles` would remove once no replica needs them. False for a user
 * who may not see them.
 */
export async function hasReassignmentThrottles(cluster: Cluster): Promise<boolean> {
  try {
    const { brokers, topics } = await listThrottles(cluster);
    return topics.length > 0 ? !areOnlyWholeTopics(topics) : brokers.some(({ broker }) => broker !== null);
  } catch (failure) {
    if (failure instanceof KafkaError && failure.error.endsWith('AUTHORIZATION_FAILED')) return false;
    throw failure;
  }
}

/**
 * Sets the throttle rate on all live brokers. The rate applies to ongoing reassignments, and to all replicas of the
 * topics that match a pattern.
 */
export async function prepareThrottle(cluster: Cluster, bytesPerSecond: number, patterns: readonly string[]) {
  const topics = patterns.length === 0 ? [] : (await matchTopics(cluster, patterns)).map(({ name }) => name);
  const brokers = (await cluster.metadata([])).brokers.map(({ nodeId }) => nodeId).sort((a, b) => a - b);
  const ongoing = await cluster.retrying(() => listReassignments(cluster));
  const writeAll = async (cluster: Cluster, validateOnly: boolean): Promise<void> => {
    for (const id of brokers) await write(cluster, BROKER, `${id}`, `${bytesPerSecond}`, validateOnly);
    for (const topic of topics) await write(cluster, TOPIC, topic, '*', validateOnly);
  };

  const details = { bytesPerSecond, brokers, topics, moves: ongoing.length };
  const throttled = [count(ongoing.length, 'reassignment'), ...topics].join(', ');
  const steps = [`${roughly(bytesPerSecond, 'bytes')} per second for ${throttled}`];
  return {
    async preview() {
      await writeAll(cluster, true);
      return { ...details, plan: newPlan({ scope: details, steps }), changed: false };
    },
    async apply(cluster: Cluster) {
      await writeAll(cluster, false);
      const moves = ongoing.map((each) => ({ ...each, from: each.origin, to: each.target }));
      await cluster.retrying(() => throttleReassignments(cluster, moves, bytesPerSecond));
      return { ...details, changed: true };
    },
  };
}

/** Removes all throttles or, given patterns, only the throttled replica lists of matching topics. */
export async function prepareThrottleRemoval(cluster: Cluster, patterns: readonly string[]) {
  const chosen = new Set((await matchTopics(cluster, patterns)).map(({ name }) => name));
  const all = await listThrottles(cluster);
  const brokers = patterns.length === 0 ? all.brokers : [];
  const topics = all.topics.filter(({ topic }) => chosen.has(topic));
  const writeAll = async (cluster: Cluster, validateOnly: boolean) => {
    for (const { topic } of topics) await write(cluster, TOPIC, topic, null, validateOnly);
    for (const { broker } of brokers) await write(cluster, BROKER, `${broker ?? ''}`, null, validateOnly);
    return { brokers, topics, changed: !validateOnly };
  };

  const names = [...brokers.map(({ broker }) => `broker ${broker ?? 'default'}`), ...topics.map(({ topic }) => topic)];
  const plan = newPlan({ scope: [brokers, topics], steps: names.map((name) => `Remove the throttle for ${name}`) });
  return {
    preview: async () => ({ ...(await writeAll(cluster, true)), plan }),
    apply: (cluster: Cluster) => writeAll(cluster, false),
  };
}

/** Sets the leader and follower throttle configs. A null value deletes them. */
function write(cluster: Cluster, type: number, name: string, value: string | null, validateOnly: boolean) {
  const changes = (type === BROKER ? RATES : [SOURCES, TARGETS]).map((key) => ({ name: key, value }));
  return cluster.retrying(() => alterConfigs(cluster, { type, name }, changes, { validateOnly }));
}
