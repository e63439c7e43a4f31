/** Queries the controller quorum through a broker. */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { DESCRIBE_QUORUM } from '../../../protocol/schema/55-describe-quorum.ts';
import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { isError, throwIfFailed } from '../../client/errors.ts';
import { describeConfigs } from '../../client/resources/configs.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import type { Brokers } from './partition-health.ts';
import { isSilent, type QuorumHealth, type QuorumReplica } from './quorum-health.ts';
import { CAUSES } from './root-causes.ts';

type Quorum = Awaited<ReturnType<typeof quorumOf>>;

/**
 * Returns the state of the controller quorum, or a health finding that explains why the state could not be retrieved.
 */
export async function quorumOrReason(
  cluster: Cluster,
  brokers: Brokers,
  timeoutMs: number,
): Promise<(Omit<QuorumHealth, 'nodeCount'> & Pick<Quorum, 'voterHosts'>) | Finding> {
  const late = new AbortController();
  const timer = cluster.ports.clock.after(timeoutMs, () => late.abort(new Error('no controller responded')));

  try {
    const { leaderId, currentVoters, observers, voterHosts } = await quorumOf(cluster, late.signal);
    const voters = currentVoters.map(replicaOf);
    const running = observers.map(replicaOf).filter((replica) => !isSilent(replica, voters));
    const roles = await Promise.all(
      running.map(({ nodeId }) =>
        voters.some((voter) => voter.nodeId === nodeId) ? 'controller' : roleOf(cluster, nodeId, brokers, late.signal),
      ),
    );

    // A controller that has just been elected has not heard from every node yet.
    const known = [...voters, ...observers.map(replicaOf)].filter(({ lastFetchMs }) => lastFetchMs >= 0);
    const isHanging = (id: number): boolean => {
      const replicas = known.filter(({ nodeId }) => nodeId === id);
      return replicas.length > 0 && replicas.every((replica) => isSilent(replica, voters));
    };
    return {
      leaderId,
      voters,
      voterHosts,
      voteless: running.filter((_, at) => roles[at] !== 'broker'),
      spares: new Set(running.flatMap(({ nodeId }, at) => (roles[at] === 'spare' ? [nodeId] : []))),
      hanging: [...brokers.live].filter(isHanging),
      down: new Set([...brokers.registered].filter((id) => !brokers.live.has(id))),
    };
  } catch (failure) {
    const isRefused = isError(failure, 'CLUSTER_AUTHORIZATION_FAILED');
    const isLeaderless = isError(failure, 'NOT_LEADER_OR_FOLLOWER');
    const why = isLeaderless ? 'no controller is active' : failure instanceof Error ? failure.message : failure;
    return {
      status: isRefused ? 'warning' : 'problem',
      text: `cannot describe the controller quorum: ${why}`,
      advice: isRefused
        ? 'Allow this user to describe the cluster.'
        : 'Start the controllers, or check their logs. Without a majority of them, no leader can be elected.',
      ...(!isRefused && { cause: CAUSES.noQuorum }),
    };
  } finally {
    timer.cancel();
  }
}

export function replicaOf(state: Quorum['currentVoters'][number]): QuorumReplica {
  return {
    nodeId: state.replicaId,
    directoryId: state.replicaDirectoryId,
    lastFetchMs: state.lastFetchTimestamp,
    lastCaughtUpMs: state.lastCaughtUpTimestamp,
  };
}

/**
 * Determines whether a node that replicates the metadata log is a controller or only a broker. A broker that does not
 * respond is assumed to be only a broker.
 */
async function roleOf(
  cluster: Cluster,
  id: number,
  brokers: Brokers,
  signal: AbortSignal,
): Promise<'broker' | 'controller' | 'spare'> {
  if (!brokers.live.has(id)) return brokers.registered.has(id) ? 'broker' : 'controller';
  const resource = { type: ConfigResourceType.BROKER, name: String(id) };
  // The signal alone does not abort a pending connection attempt.
  const described = describeConfigs(cluster, resource, { keys: ['process.roles', 'samsa.auto.voters'], signal });
  const configs = await unlessAborted(described, signal).catch(() => []);
  if (!configs.some(({ value }) => value?.includes('controller') === true)) return 'broker';
  return configs.some(({ value }) => value === 'true') ? 'spare' : 'controller';
}

/**
 * The replication state of the metadata log, as seen by the active controller. `nodes` has the voters' listeners, and
 * `voterHosts` their hosts by node ID. Both are empty before DescribeQuorum v2.
 */
export async function quorumOf(cluster: Cluster, signal?: AbortSignal) {
  const topics = [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }];
  const response = await (await cluster.any()).send(DESCRIBE_QUORUM, { topics }, { signal });
  throwIfFailed(response, 'the quorum');
  const partition = response.topics[0]!.partitions[0]!;
  throwIfFailed(partition, 'the quorum');
  const hosts = response.nodes.flatMap(({ nodeId, listeners: [first] }) =>
    first ? [[nodeId, first.host] as const] : [],
  );
  return { ...partition, voterHosts: new Map(hosts), nodes: response.nodes };
}
