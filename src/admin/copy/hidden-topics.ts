/** Finds the topics that the user of a backup, restore or mirror cannot see. */

import { PatternType, ResourceType, WILDCARD } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { Cluster } from '../../client/cluster.ts';
import { describeLogDirs } from '../../client/resources/log-dirs.ts';
import { SCHEMAS_TOPIC, SystemTopics } from '../../common/config/system-topics.ts';
import { describeBrokers } from '../health/cluster-health.ts';
import { readAcls } from './acls.ts';
import { forbiddenTopics } from './topics.ts';

/**
 * The topics that exist, but that the user may not describe. The log directories of the live brokers name them to any
 * user with Describe on the cluster. Rejects if a broker that is down may have others.
 */
export async function hiddenTopics(cluster: Cluster): Promise<string[]> {
  const unlisted = await cluster.retrying(async () => {
    const { topics } = await cluster.metadata(null);
    const { brokers } = await describeBrokers(await cluster.any());
    const down = brokers.find(({ isFenced }) => isFenced);
    if (down !== undefined && !(await mayDescribeAllTopics(cluster))) {
      throw new KafkaError(
        'REPLICA_NOT_AVAILABLE',
        `broker ${down.brokerId} is down, and may have topics that this user cannot see. Start or remove it, or use a user with Describe on all topics`,
      );
    }
    const names = new Set<string>();
    for (const { brokerId } of brokers.filter(({ isFenced }) => !isFenced)) {
      for (const directory of await describeLogDirs(await cluster.broker(brokerId))) {
        for (const { name } of directory.topics) names.add(name);
      }
    }
    for (const { name } of topics) names.delete(name!);
    return [...names];
  });
  return unlisted.length === 0 ? [] : forbiddenTopics(cluster, unlisted);
}

/**
 * The hidden topics that a copy of a whole cluster would lack. Brokers are asked for their logs only if the ACLs can hide
 * a topic, so that a slow disk does not delay other copies. Rejects if the user may not describe the cluster.
 */
export async function hiddenDataTopics(cluster: Cluster, schemasTopic: string | null): Promise<string[]> {
  if (await cluster.retrying(() => mayDescribeAllTopics(cluster))) return [];

  const system = new SystemTopics(SCHEMAS_TOPIC);
  return (await hiddenTopics(cluster)).filter((name) => name === schemasTopic || !system.has(name)).sort();
}

/** Tries each name and prefix that has an ACL. The wildcard stands for all other names. */
async function mayDescribeAllTopics(cluster: Cluster): Promise<boolean> {
  const acls = (await readAcls(cluster, { isPermissionRequired: true })) ?? [];
  const names = acls
    .filter(({ resourceType }) => resourceType === ResourceType.TOPIC)
    .map(({ resourceName, patternType }) =>
      patternType === PatternType.PREFIXED ? resourceName + WILDCARD : resourceName,
    );
  return (await forbiddenTopics(cluster, [...new Set([WILDCARD, ...names])])).length === 0;
}
