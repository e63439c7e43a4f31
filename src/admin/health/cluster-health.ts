/** Describes the nodes of a cluster and diagnoses their problems. */

import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { DESCRIBE_CLUSTER, describeClusterRequest } from '../../../protocol/schema/60-describe-cluster.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import type { Cluster, TopicMetadata } from '../../client/cluster.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { topicConfigs } from '../../client/resources/configs.ts';
import { type LogDir, sizesIn } from '../../client/resources/log-dirs.ts';
import { configsOfBrokers, fromBrokers, readReports } from '../../client/samsa/reports.ts';
import { AUTO_BALANCE, EXCLUDED_BROKERS } from '../../common/config/balance-keys.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { suggest } from '../../common/text/advice.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { mirrorFindings } from '../mirror/mirror-status.ts';
import { tierFindings } from '../tiers.ts';
import { quorumOrReason } from './controllers.ts';
import { backupFindings } from './last-backup.ts';
import { logDirFindings, queryLogDirs } from './log-dir-health.ts';
import { machineFindings } from './machine-health.ts';
import { MIN_ISR, partitionFindings, partitionsOf } from './partition-health.ts';
import { isSilent, quorumFindings } from './quorum-health.ts';
import { reassignmentFindings, replicasBeingAdded } from './reassignment-health.ts';
import { isAnyUnknown, reportedFindings, unlessSuperseded } from './reported-findings.ts';
import { byRootCause, CAUSES } from './root-causes.ts';
import { metadataDespiteStalls, stallsOfFenced, withStalls } from './stalled-brokers.ts';

const FIRST_VERSION_WITH_FENCED = 2;

export interface NodeHealth {
  readonly id: number;
  readonly roles: readonly ('broker' | 'controller')[];
  /** The client-facing address from the broker's most recent registration. Null if the node is not a broker. */
  readonly endpoint: { readonly host: string; readonly port: number } | null;
  readonly rack: string | null;
  /** An `unreachable` broker does not respond, although the controller has not fenced it. */
  readonly state: 'up' | 'down' | 'unreachable';
  /** The number of partitions that the node leads. */
  readonly leads: number;
  /** The number of partitions for which the node is the preferred replica and in sync, but not the leader. */
  readonly couldLead: number;
  readonly replicas: number;
  /** The number of out-of-sync replicas. */
  readonly behind: number;
  /**
   * The total lag of the out-of-sync replicas, in bytes. Null if the broker does not report the sizes of its replicas.
   */
  readonly behindBytes: number | null;
  /** The broker's log directories. The list is empty if the broker does not report them. */
  readonly logDirs: readonly LogDir[];
}

export interface ClusterHealth {
  readonly clusterId: string;
  /** The active controller; null if it is not known. */
  readonly controllerId: number | null;
  /** The nodes of the cluster, sorted by node ID. */
  readonly nodes: readonly NodeHealth[];
  /** The findings of the health check, grouped by root cause. */
  readonly findings: readonly Finding[];
}

/**
 * Checks the cluster's health with a few requests per broker, regardless of the number of topics.
 * @param timeoutMs how long to wait for other nodes. Without an active controller, brokers take a minute to respond.
 */
export async function clusterHealth(cluster: Cluster, timeoutMs: number): Promise<ClusterHealth> {
  const link = await cluster.any();
  const response = await describeBrokers(link);
  const { topics, brokers } = await cluster.metadata(null).catch((failure: unknown) => {
    if (!link.isClosed) throw failure;
    return metadataDespiteStalls(cluster, response, timeoutMs);
  });
  const topicNames = topics.flatMap(({ name }) => name ?? []);
  const minIsrs = await topicConfigs(await cluster.any(), topicNames, MIN_ISR);
  const registered = new Set(response.brokers.map(({ brokerId }) => brokerId));
  // If all brokers are fenced, Metadata lists them nonetheless.
  const isAllFenced = response.brokers.every(({ isFenced }) => isFenced);
  // Use the same response as for the replicas. Otherwise a broker that has just stopped looks like one with a failed disk.
  const live = new Set(isAllFenced ? [] : brokers.map(({ nodeId }) => nodeId));

  const fenced = new Map(
    response.brokers.flatMap(({ brokerId, host, port }) => (live.has(brokerId) ? [] : [[brokerId, { host, port }]])),
  );

  // Use separate connections: the DescribeQuorum response may never come, and would block all later responses.
  const child = cluster.createChild();
  const [quorum, { logDirs, unreachable }, stalls, adding] = await Promise.all([
    quorumOrReason(child, { registered, live }, timeoutMs).finally(() => child.close()),
    queryLogDirs(cluster, live, { timeoutMs, withSizes: true }),
    stallsOfFenced(cluster, fenced, timeoutMs),
    replicasBeingAdded(cluster, topics, timeoutMs),
  ]);

  const isKnown = 'leaderId' in quorum;
  const controllers = new Map(isKnown ? [...quorum.voteless, ...quorum.voters].map((each) => [each.nodeId, each]) : []);
  const shareOf = shares(topics, logDirs);
  const nodes = [...new Set([...registered, ...controllers.keys()])]
    .sort((a, b) => a - b)
    .map((id): NodeHealth => {
      const broker = response.brokers.find(({ brokerId }) => brokerId === id);
      const controller = controllers.get(id);
      const isUp = broker === undefined ? isKnown && !isSilent(controller!, quorum.voters) : live.has(id);
      return {
        id,
        roles: (['broker', 'controller'] as const).filter((_, at) => [broker, controller][at] !== undefined),
        endpoint: broker === undefined || broker.port < 0 ? null : { host: broker.host, port: broker.port },
        rack: broker?.rack ?? null,
        state: unreachable.has(id) ? 'unreachable' : isUp ? 'up' : 'down',
        ...shareOf(id, isUp),
        logDirs: logDirs.get(id) ?? [],
      };
    });

  const hosts = new Map(nodes.flatMap(({ id, endpoint }) => (endpoint === null ? [] : [[id, endpoint.host] as const])));
  const staticVoters = new Set(
    isKnown ? quorum.voters.flatMap(({ nodeId, directoryId }) => (directoryId === ZERO_UUID ? [nodeId] : [])) : [],
  );
  // If the quorum finding is only a warning, the user is not authorized to describe the quorum, so its state is
  // unknown.
  const control = isKnown || quorum.status === 'problem' ? { isActive: isKnown, staticVoters } : undefined;
  // Advice about spreading nodes across machines is given only when there is no outage, because it cannot be followed
  // during one.
  const isComplete = live.size === registered.size && control?.isActive !== false;
  const machines = { brokers: hosts, voters: isKnown ? quorum.voterHosts : new Map() };

  const responsive = [...live].filter((id) => !unreachable.has(id));
  const [balancing, reported, backups] = await Promise.all(
    [autoBalanceFindings, reportedFindings, backupFindings].map((find) => find(cluster, responsive, timeoutMs)),
  );
  const sources = { cluster, link: await cluster.any(), brokers: responsive, timeoutMs, reported: reported! };

  const found = [
    ...nodes.flatMap(unreachableFinding),
    ...(isKnown ? quorumFindings({ ...quorum, nodeCount: nodes.length }) : [quorum]),
    ...unlessSuperseded(partitionFindings(topics, minIsrs, { live, registered, adding }, control), reported!),
    ...(await reassignmentFindings(partitionsOf(topics, minIsrs, adding), sources)),
    ...(isComplete ? machineFindings(machines, topics, minIsrs) : []),
    ...logDirFindings(logDirs, reported),
    ...(await tierFindings(cluster, logDirs.keys())),
    ...(await mirrorFindings(cluster, logDirs.keys(), timeoutMs)),
    ...[balancing!, reported!, backups!].flat(),
  ];
  const findings = byRootCause(withStalls(found, stalls));
  const isKnownEverywhere = unreachable.size === 0 && !isAnyUnknown(findings, live);

  return {
    clusterId: response.clusterId,
    controllerId: isKnown && quorum.leaderId >= 0 ? quorum.leaderId : null,
    nodes,
    // If a broker is unreachable or its report has failed, omit the "ok" findings. They are based on cluster metadata,
    // which shows that broker as healthy until the controller fences it.
    findings: isKnownEverywhere ? findings : findings.filter(({ status }) => status !== 'ok'),
  };
}

/** The registered brokers. Older clusters omit fenced brokers. */
export async function describeBrokers(link: BrokerLink) {
  const isNew = (link.versionOf(describeClusterRequest) ?? 0) >= FIRST_VERSION_WITH_FENCED;
  const response = await link.send(DESCRIBE_CLUSTER, isNew ? { includeFencedBrokers: true } : {});
  throwIfFailed(response, 'the cluster');
  return response;
}

function unreachableFinding({ id, state, endpoint }: NodeHealth): Finding[] {
  if (state !== 'unreachable' || endpoint === null) return [];
  const address = hostAndPort(endpoint.host, endpoint.port);
  const advice = 'Start it, or check its log.';
  const commands = [suggest('If it is running, diagnose the connection', shellCommand`samsa doctor ${address}`)];
  return [
    {
      status: 'problem',
      text: `broker ${id} is not responding at ${address}`,
      advice,
      commands,
      cause: CAUSES.unresponsive(id),
    },
  ];
}

type Share = Pick<NodeHealth, 'leads' | 'couldLead' | 'replicas' | 'behind' | 'behindBytes'>;

/** Returns a function that computes a node's leader and replica counts. */
function shares(topics: readonly TopicMetadata[], logDirs: ReadonlyMap<number, readonly LogDir[]>) {
  const partitions = topics.flatMap(({ name, partitions: all }) =>
    all.map((each) => ({ ...each, name: partitionName({ topic: name ?? '', partition: each.partitionIndex }) })),
  );
  const sizes = new Map([...logDirs].map(([id, dirs]) => [id, sizesIn(dirs)]));
  return (id: number, isUp: boolean): Share => {
    const own = partitions.filter(({ replicaNodes }) => replicaNodes.includes(id));
    const behind = own.filter(({ isrNodes }) => !isUp || !isrNodes.includes(id));
    const missingBytes = ({ leaderId, name }: (typeof own)[number]): number =>
      Math.max(0, (sizes.get(leaderId)?.get(name) ?? 0) - (sizes.get(id)?.get(name) ?? 0));
    const givenAway = own.filter(({ replicaNodes, leaderId }) => replicaNodes[0] === id && leaderId !== id);
    return {
      leads: own.filter(({ leaderId }) => leaderId === id).length,
      couldLead: givenAway.filter(({ isrNodes }) => isUp && isrNodes.includes(id)).length,
      replicas: own.length,
      behind: behind.length,
      behindBytes: sizes.has(id) ? behind.reduce((sum, each) => sum + missingBytes(each), 0) : null,
    };
  };
}

/**
 * The status of automatic balancing (`samsa.auto.balance`). Empty if balancing is off and no broker is excluded, or if
 * the user is not authorized to describe broker configs.
 */
async function autoBalanceFindings(
  cluster: Cluster,
  brokerIds: readonly number[],
  timeoutMs: number,
): Promise<Finding[]> {
  const [configs, statuses] = await Promise.all([
    configsOfBrokers(cluster, brokerIds, [AUTO_BALANCE, EXCLUDED_BROKERS], timeoutMs),
    fromBrokers(cluster, { timeoutMs, brokers: brokerIds }, (id) => readReports(cluster, id, ['autoBalance'])),
  ]);
  const samsaBrokers = statuses.flatMap(({ report }) => report ?? []);
  const valuesOf = (key: string) => configs.flat().flatMap(({ name, value }) => (name === key && value ? [value] : []));
  const findings = samsaBrokers.flatMap(({ autoBalance }) => autoBalance ?? []);
  const on = valuesOf(AUTO_BALANCE).filter((value) => value === 'true').length;
  if (on > 0 && on < samsaBrokers.length) {
    const advice = `Set ${AUTO_BALANCE} to the same value on all brokers.`;
    findings.push({ status: 'warning', text: 'automatic balancing is enabled on only some brokers', advice });
  }
  const [excluded] = valuesOf(EXCLUDED_BROKERS);
  if (excluded !== undefined) {
    const advice = `Finish removing them from the cluster, or take them out of ${EXCLUDED_BROKERS}.`;
    const commands = [suggest('Remove a broker', 'samsa cluster remove ID')];
    findings.push({
      status: 'warning',
      text: `these brokers are excluded from balancing: ${excluded}`,
      advice,
      commands,
    });
  }
  return findings;
}
