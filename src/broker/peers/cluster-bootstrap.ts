/**
 * Lets new controllers that have the same `controller.quorum.bootstrap.servers` bootstrap a cluster together (ADR
 * 0035). Each controller queries the others. If any of them already belongs to a cluster, it joins that cluster. If all
 * of them are new, the one with the lowest node ID bootstraps a cluster with all of them as voters.
 */
import { sameClusterId } from '../../../protocol/cluster-id.ts';
import { EndpointType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { DESCRIBE_QUORUM } from '../../../protocol/schema/55-describe-quorum.ts';
import { DESCRIBE_CLUSTER } from '../../../protocol/schema/60-describe-cluster.ts';
import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';
import type { Address } from '../../client/connection/client-config.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { sleep } from '../../common/async/sleep.ts';
import { hostAndPort } from '../../common/net/address.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { type Random, randomUuid } from '../../common/platform/random.ts';
import type { ControllerAddress } from '../config/quorum-config.ts';
import type { FirstStart } from '../metadata/directories/data-directories.ts';
import { voterAt } from '../metadata/directories/write-metadata.ts';
import type { Voters } from '../raft/logged-batch.ts';
import type { QuorumDescription } from '../raft/messages.ts';
import { NO_DIRECTORY, type ReplicaKey } from '../raft/replica-key.ts';
import { isVoter } from '../raft/voter-set.ts';

export const RETRY_MS = 500;
/**
 * How long to wait before logging a warning. Nodes usually start at about the same time, so the first attempts to reach
 * the others often fail.
 */
const TIMEOUT_MS = 5000;

export interface NewController {
  readonly key: ReplicaKey;
  /** The configured `CLUSTER_ID`, or null. */
  readonly clusterId: string | null;
  /** `controller.quorum.bootstrap.servers` */
  readonly list: readonly ControllerAddress[];
  /** The entries of `list` known to refer to this node. */
  readonly own: readonly ControllerAddress[];
  readonly listenerName: string;
}

export interface ClusterBootstrapPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Aborts the wait for other controllers. */
  readonly signal: AbortSignal;
  readonly connect: (address: Address) => Promise<BrokerLink>;
  /** Starts serving requests from other new controllers. Returns a function that stops serving them. */
  readonly startServing: (self: QuorumDescription, clusterId: string) => Promise<() => void>;
}

/** A controller that does not belong to a cluster yet. */
interface Newcomer {
  readonly at: ControllerAddress;
  readonly key: ReplicaKey;
  /** The controller's cluster ID, or an empty string if it has none. */
  readonly clusterId: string;
  readonly list: string;
}

interface Member {
  readonly at: ControllerAddress;
  readonly clusterId: string;
  /**
   * The cluster's voters. Empty if the leader is known, because this node will then get the voter set from the leader.
   */
  readonly voters: Voters;
}

export async function bootstrapOrJoin(node: NewController, ports: ClusterBootstrapPorts): Promise<FirstStart> {
  const { clock, logger, signal } = ports;
  const names = node.list.map(nameOf).join(', ');
  logger.info({}, `this node is new: it will join the controllers at ${names}, or bootstrap a cluster with them`);
  const warnAfterMs = clock.monotonic() + TIMEOUT_MS;
  const stopServing = await ports.startServing(describeNewController(node), node.clusterId ?? '');
  let lastLogged = '';
  try {
    for (;;) {
      const peers = await Promise.all(
        node.list.map((at) => (node.own.includes(at) ? newcomer(node, at) : probe(at, ports.connect))),
      );
      signal.throwIfAborted();
      const decision = decide(node, peers, ports.random);
      if (typeof decision !== 'string') return decision;
      if (decision !== lastLogged && clock.monotonic() >= warnAfterMs) {
        lastLogged = decision;
        logger.warn({}, `this node is new and belongs to no cluster yet: ${decision}`);
      }
      await sleep(clock, RETRY_MS);
      signal.throwIfAborted();
    }
  } finally {
    stopServing();
  }
}

/** Decides whether to join or bootstrap a cluster. If neither is possible yet, returns the reason. */
function decide(
  node: NewController,
  responses: readonly (Newcomer | Member | 'denied' | undefined)[],
  random: Random,
): FirstStart | string {
  const peers = responses.filter((each) => each !== 'denied');
  const member = peers.find((each) => each !== undefined && 'voters' in each);
  if (member !== undefined && 'voters' in member) return join(node, member);

  const denying = node.list[responses.indexOf('denied')];
  if (denying !== undefined) return deniedBy(denying);

  const newcomers = peers.filter((each) => each !== undefined && 'key' in each);
  const missing = node.list.filter((_, index) => peers[index] === undefined).map(nameOf);
  if (missing.length > 0) {
    return (
      `waiting for the ${missing.length > 1 ? 'controllers' : 'controller'} at ${missing.join(', ')}. A new cluster is bootstrapped when ` +
      'all controllers in controller.quorum.bootstrap.servers are running. If they are, check the network and the TLS and SASL ' +
      'settings. Only if the cluster does not exist yet, samsa format --standalone lets one controller start alone'
    );
  }

  const initialVoters = new Map<number, Newcomer>();
  for (const each of newcomers) {
    const known = initialVoters.get(each.key.id) ?? each;
    if (known.key.directoryId !== each.key.directoryId) {
      return `the controllers at ${nameOf(known.at)} and ${nameOf(each.at)} both have node.id=${each.key.id}. Give each a unique ID`;
    }
    if (each.list !== namesOf(node.list)) {
      return `controller.quorum.bootstrap.servers is ${each.list} at ${nameOf(each.at)}, and ${namesOf(node.list)} here. Use the same value on all controllers`;
    }
    initialVoters.set(known.key.id, known);
  }

  const clusterIds = new Set(newcomers.flatMap(({ clusterId }) => (clusterId === '' ? [] : [clusterId])));
  if ([...clusterIds].some((id, _, [first]) => !sameClusterId(id, first!))) {
    return `its controllers have different cluster IDs: ${[...clusterIds].join(', ')}`;
  }

  if (initialVoters.size === 1 && initialVoters.has(node.key.id)) {
    return (
      `${namesOf(node.list)} all resolve to this node. If it is the only controller, list only its own address in ` +
      'controller.quorum.bootstrap.servers; otherwise list one address per controller'
    );
  }

  // The controller with the lowest node ID bootstraps the cluster, so that only one does.
  const [bootstrapperId = -1] = [...initialVoters.keys()].sort((a, b) => a - b);
  if (bootstrapperId !== node.key.id) return `node ${bootstrapperId} will bootstrap the cluster`;
  const voters = Array.from(initialVoters.values(), ({ key, at }) => voterAt(key, { name: node.listenerName, ...at }));
  return { clusterId: [...clusterIds][0] ?? randomUuid(random), voters };
}

export function deniedBy(controller: ControllerAddress): string {
  return (
    `the controller at ${nameOf(controller)} denies this node access. Its log names this node's principal: add that to ` +
    'super.users in the configuration file of every node, and restart them one at a time'
  );
}

function join({ clusterId, key }: NewController, member: Member): FirstStart | string {
  if (clusterId !== null && !sameClusterId(clusterId, member.clusterId)) {
    return `the cluster at ${nameOf(member.at)} has ID ${member.clusterId}, but this node has CLUSTER_ID=${clusterId}`;
  }
  return { clusterId: member.clusterId, voters: isVoter(member.voters, key) ? member.voters : null };
}

/** Queries a controller's state. Returns undefined if it does not respond. */
async function probe(
  at: ControllerAddress,
  connect: ClusterBootstrapPorts['connect'],
): Promise<Newcomer | Member | 'denied' | undefined> {
  try {
    const link = await connect(at);
    try {
      const described = await link.send(DESCRIBE_CLUSTER, { endpointType: EndpointType.CONTROLLER });
      if (described.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) return 'denied';
      const { clusterId } = described;

      const { topics, nodes } = await link.send(DESCRIBE_QUORUM, {
        topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }],
      });
      const partition = topics[0]?.partitions[0];
      if (partition === undefined) return undefined;

      const { errorCode, leaderId, observers, currentVoters } = partition;
      const [self] = observers;
      const listenersOf = (id: number) => nodes.find(({ nodeId }) => nodeId === id)?.listeners ?? [];
      if (errorCode === ErrorCode.NONE && leaderId < 0 && self !== undefined) {
        const list = nodes.flatMap(({ listeners }) => listeners);
        return {
          at,
          key: { id: self.replicaId, directoryId: self.replicaDirectoryId },
          clusterId,
          list: namesOf(list),
        };
      }

      if (clusterId === '') return undefined;
      const voters = currentVoters.flatMap(({ replicaId: id, replicaDirectoryId: directoryId }) =>
        listenersOf(id).map((listener) => voterAt({ id, directoryId }, listener)),
      );
      return { at, clusterId, voters: leaderId < 0 ? voters : [] };
    } finally {
      link.close();
    }
  } catch {
    return undefined;
  }
}

/**
 * Builds the DescribeQuorum response of a controller that belongs to no cluster yet. The response has no voters, and
 * lists the configured controllers as nodes.
 */
export function describeNewController({ key, list, listenerName }: NewController): QuorumDescription {
  const unknown = { lastFetchTimestamp: -1, lastCaughtUpTimestamp: -1 };
  return {
    error: 'NONE',
    leaderId: -1,
    leaderEpoch: 0,
    leaderEndpoints: [],
    highWatermark: -1,
    voters: [],
    observers: [{ ...key, logEndOffset: 0, ...unknown }],
    // As in Kafka, bootstrap servers are given IDs below −1, so that they cannot be confused with real nodes.
    nodes: list.map((at, index) =>
      voterAt({ id: -2 - index, directoryId: NO_DIRECTORY }, { name: listenerName, ...at }),
    ),
  };
}

function newcomer({ key, clusterId, list }: NewController, at: ControllerAddress): Newcomer {
  return { at, key, clusterId: clusterId ?? '', list: namesOf(list) };
}

function nameOf({ host, port }: ControllerAddress): string {
  return hostAndPort(host, port);
}

/** Formats a controller list in a canonical form that does not depend on its order. */
function namesOf(list: readonly ControllerAddress[]): string {
  return list
    .map((each) => nameOf(each).toLowerCase())
    .sort()
    .join(',');
}
