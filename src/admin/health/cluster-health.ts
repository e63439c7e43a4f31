/** The nodes of a cluster, and what is wrong with them. */
import { DESCRIBE_CLUSTER, describeClusterRequest } from '../../../protocol/schema/60-describe-cluster.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../../client/cluster.ts';
import { topicConfigs } from '../../client/configs.ts';
import type { BrokerLink } from '../../client/connection-pool.ts';
import { throwIfFailed } from '../../client/errors.ts';
import type { LogDir } from '../../client/log-dirs.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { tierFindings } from '../tiers.ts';
import { autoBalanceFindings } from './auto-balance-health.ts';
import { certificateFindings } from './certificate-health.ts';
import { quorumOrReason } from './controllers.ts';
import type { Finding } from './finding.ts';
import { askForLogDirs, logDirFindings, logDirSpaces } from './log-dir-health.ts';
import { machineFindings } from './machine-health.ts';
import { MIN_ISR, partitionFindings } from './partition-health.ts';
import { isSilent, quorumFindings } from './quorum-health.ts';

const FIRST_VERSION_WITH_FENCED = 2;

export interface NodeHealth {
  readonly id: number;
  readonly roles: readonly ('broker' | 'controller')[];
  /** The address for clients. Null if the node is down or is not a broker. */
  readonly endpoint: { readonly host: string; readonly port: number } | null;
  readonly rack: string | null;
  /** An `unreachable` broker does not respond, although the controller has not fenced it. */
  readonly state: 'up' | 'down' | 'unreachable';
  /** The number of partitions that it leads. */
  readonly leads: number;
  /** The partitions of which it is the first replica, and could be the leader, but is not. */
  readonly couldLead: number;
  readonly replicas: number;
  /** The replicas that are not in sync. */
  readonly behind: number;
  /** How much smaller these are than their leaders' logs. Null if the broker does not tell its sizes. */
  readonly behindBytes: number | null;
  /** Empty if the broker does not tell them. */
  readonly logDirs: readonly LogDir[];
}

export interface ClusterHealth {
  readonly clusterId: string;
  /** The active controller; null if it is not known. */
  readonly controllerId: number | null;
  /** By id. */
  readonly nodes: readonly NodeHealth[];
  readonly findings: readonly Finding[];
}

/**
 * Sends a few requests to each broker, however many topics there are.
 * @param patienceMs how long to wait for other nodes. Without an active controller, brokers wait for a minute before they
 * answer.
 */
export async function clusterHealth(cluster: Cluster, patienceMs: number): Promise<ClusterHealth> {
  const link = await cluster.any();
  const response = await describeBrokers(link);
  const { topics } = await cluster.metadata(null);
  const topicNames = topics.flatMap(({ name }) => name ?? []);
  const minIsrs = await topicConfigs(link, topicNames, MIN_ISR);
  const registered = new Set(response.brokers.map(({ brokerId }) => brokerId));
  const live = new Set(response.brokers.flatMap(({ brokerId, isFenced }) => (isFenced ? [] : [brokerId])));
  // The answers of a connection come in order, and that about the quorum may not come at all.
  const apart = cluster.apart();
  const [quorum, { logDirs, unreachable }] = await Promise.all([
    quorumOrReason(apart, { registered, live }, patienceMs).finally(() => apart.close()),
    askForLogDirs(cluster, live, { patienceMs, withSizes: true }),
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
        endpoint: broker !== undefined && isUp ? { host: broker.host, port: broker.port } : null,
        rack: broker?.rack ?? null,
        state: unreachable.has(id) ? 'unreachable' : isUp ? 'up' : 'down',
        ...shareOf(id, isUp),
        logDirs: logDirs.get(id) ?? [],
      };
    });
  const hosts = new Map(nodes.flatMap(({ id, endpoint }) => (endpoint === null ? [] : [[id, endpoint.host] as const])));
  const findings = [
    ...nodes.flatMap(unreachableFinding),
    ...(isKnown ? quorumFindings({ ...quorum, nodeCount: nodes.length }) : [quorum]),
    ...partitionFindings(topics, minIsrs, { live, registered }),
    ...machineFindings({ brokers: hosts, voters: isKnown ? quorum.voterHosts : new Map() }, topics, minIsrs),
    ...logDirFindings(logDirSpaces(logDirs)),
    ...(await tierFindings(cluster, logDirs.keys())),
    ...(
      await Promise.all(
        [autoBalanceFindings, certificateFindings].map((find) => find(cluster, [...logDirs.keys()], patienceMs)),
      )
    ).flat(),
  ];
  return {
    clusterId: response.clusterId,
    controllerId: isKnown && quorum.leaderId >= 0 ? quorum.leaderId : null,
    nodes,
    // The metadata calls a broker well until the controller fences it.
    findings: unreachable.size === 0 ? findings : findings.filter(({ status }) => status !== 'ok'),
  };
}

/** The registered brokers. Older clusters leave out those that are fenced. */
export async function describeBrokers(link: BrokerLink) {
  const isNew = (link.versionOf(describeClusterRequest) ?? 0) >= FIRST_VERSION_WITH_FENCED;
  const response = await link.send(DESCRIBE_CLUSTER, isNew ? { includeFencedBrokers: true } : {});
  throwIfFailed(response, 'the cluster');
  return response;
}

function unreachableFinding({ id, state, endpoint }: NodeHealth): Finding[] {
  if (state !== 'unreachable' || endpoint === null) return [];
  const address = hostAndPort(endpoint.host, endpoint.port);
  const advice = `Start it, or look at its log. If it runs, samsa doctor ${address} finds out why it cannot be reached.`;
  return [{ status: 'problem', text: `broker ${id} does not answer at ${address}`, advice }];
}

type Share = Pick<NodeHealth, 'leads' | 'couldLead' | 'replicas' | 'behind' | 'behindBytes'>;

/** Returns a function that counts the partitions of a node. */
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

/** By `topic-partition`. */
export function sizesIn(dirs: readonly LogDir[]): Map<string, number> {
  const sizes = new Map<string, number>();
  for (const { name: topic, partitions } of dirs.flatMap(({ topics }) => topics)) {
    for (const { partitionIndex: partition, partitionSize, isFutureKey } of partitions) {
      if (!isFutureKey) sizes.set(partitionName({ topic, partition }), partitionSize);
    }
  }
  return sizes;
}
