/** Lists the controllers of a cluster, and adds or removes voters (KIP-853). */

import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { ADD_RAFT_VOTER } from '../../../protocol/schema/80-add-raft-voter.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Address } from '../../client/connection/client-config.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { describeBroker } from '../../client/samsa/reports.ts';
import { type Endpoint, parseEndpoints } from '../../common/config/listeners.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { newPlan } from '../changes/change.ts';
import { describeBrokers } from '../health/cluster-health.ts';
import { quorumOf, quorumOrReason, replicaOf } from '../health/controllers.ts';
import { isSilent } from '../health/quorum-health.ts';
import { checkQuorum, choosesVoters, joinsByItself, membershipOf, removeVoter } from './membership.ts';

/** How long to wait for the DescribeQuorum response when listing the controllers. */
const TIMEOUT_MS = 5_000;
const BY_HAND = 'To manage them manually, restart all controllers with samsa.auto.voters=false.';
const ANY_HOST = ['', '0.0.0.0', '::'];

/** The voters, plus running controllers that are observers. A node whose disk was replaced can appear as both. */
export async function listControllers(cluster: Cluster) {
  const { brokers } = await describeBrokers(await cluster.any());
  const registered = new Set(brokers.map(({ brokerId }) => brokerId));
  const live = new Set(brokers.flatMap(({ brokerId, isFenced }) => (isFenced ? [] : [brokerId])));
  // Use separate connections: the DescribeQuorum response may never come, and would block all later responses.
  const child = cluster.createChild();
  const quorum = await quorumOrReason(child, { registered, live }, TIMEOUT_MS).finally(() => child.close());
  if (!('leaderId' in quorum)) {
    throw new KafkaError(quorum.status === 'warning' ? 'CLUSTER_AUTHORIZATION_FAILED' : 'NOT_CONTROLLER', quorum.text);
  }
  const { leaderId, voters, voteless, down } = quorum;
  return [...voters, ...voteless]
    .map((replica) => {
      const { nodeId: node, directoryId } = replica;
      const isVoter = voters.includes(replica);
      const isUp = !isSilent(replica, voters) && !down.has(node);
      const state = isVoter && node === leaderId ? ('active' as const) : isUp ? ('up' as const) : ('down' as const);
      return { node, isVoter, state, directoryId };
    })
    .sort((a, b) => a.node - b.node);
}

interface Addition {
  /** The node's controller listener address. It can be discovered only if the node is also a broker. */
  readonly address?: Address | undefined;
  /**
   * Whether the node was a voter under its old directory ID when the caller last checked. The active controller may
   * since have removed that voter entry.
   */
  readonly hadVote?: boolean;
}

/**
 * Adds a running controller as a voter. If its disk was replaced, first removes the voter with the old directory ID.
 */
export async function prepareVoterAddition(cluster: Cluster, id: number, { address, hadVote = false }: Addition) {
  const refuse = (why: string) => new KafkaError('INVALID_REQUEST', `node ${id} cannot become a voter: ${why}`);
  const { currentVoters, observers, leaderId, nodes } = await cluster.retrying(() => quorumOf(cluster));
  const voters = currentVoters.map(replicaOf);
  const from = voters.map(({ nodeId }) => nodeId).sort((a, b) => a - b);

  const earlier = voters.find(({ nodeId }) => nodeId === id);
  const [observer] = observers
    .map(replicaOf)
    .filter((each) => each.nodeId === id && !isSilent(each, voters) && each.lastFetchMs > (earlier?.lastFetchMs ?? -1))
    .sort((a, b) => b.lastFetchMs - a.lastFetchMs);
  if (earlier !== undefined && observer === undefined) return voterChange(id, from, from);

  if ((await membershipOf(cluster, leaderId)).vote?.isStatic) {
    throw refuse('the voters are static. Run `samsa cluster features upgrade kraft.version=1` first.');
  }
  if (earlier === undefined && !hadVote && (await choosesVoters(cluster, leaderId))) {
    throw refuse(`the active controller manages the voters. ${BY_HAND}`);
  }
  if (observer === undefined) {
    throw refuse('it is not fetching from the active controller. Start it and let it catch up.');
  }

  const [{ name } = { name: 'CONTROLLER' }] = nodes.find(({ nodeId }) => nodeId === leaderId)?.listeners ?? [];
  const advertised = await controllerListeners(cluster, id);
  if (advertised?.length === 0) throw refuse('it is only a broker. Restart it with process.roles=broker,controller.');
  const listeners = address === undefined ? advertised : [{ name, host: address.host, port: address.port }];
  if (listeners === undefined || listeners.some(({ port }) => port === 0)) {
    throw refuse('its controller listener address is unknown. Specify it as host:port.');
  }

  // Check that the address does not belong to another node, because the active controller does not verify which node
  // responds there.
  for (const { host, port } of listeners) {
    const owner = nodes.find((node) => node.listeners.some((own) => own.host === host && own.port === port))?.nodeId;
    if (owner !== undefined && owner !== id) {
      throw refuse(`${hostAndPort(host, port)} is the address of node ${owner}.`);
    }
  }

  const to = [...new Set([...from, id])].sort((a, b) => a - b);
  return voterChange(id, from, to, async (cluster) => {
    if (earlier !== undefined) await removeVoter(cluster, id, earlier.directoryId);
    await cluster.retrying(async () => {
      const { clusterId } = await cluster.metadata([]);
      const voter = { voterId: id, voterDirectoryId: observer.directoryId, listeners };
      const body = { clusterId, timeoutMs: cluster.config.requestTimeoutMs, ...voter };
      const response = await (await cluster.any()).send(ADD_RAFT_VOTER, body);
      if (response.errorCode !== ErrorCode.DUPLICATE_VOTER) throwIfFailed(response, `the addition of voter ${id}`);
    });
  });
}

/** Removes a voter if the remaining voters still have a majority. The node keeps running and keeps its replicas. */
export async function prepareVoterRemoval(cluster: Cluster, id: number) {
  const { currentVoters, leaderId } = await cluster.retrying(() => quorumOf(cluster));
  const from = currentVoters.map(({ replicaId }) => replicaId).sort((a, b) => a - b);
  const node = await membershipOf(cluster, id);
  if (node.vote === null) return voterChange(id, from, from);
  checkQuorum(id, node, false);
  if (node.isBroker && node.isRunning && (await joinsByItself(cluster, id))) {
    const advice = (await choosesVoters(cluster, leaderId))
      ? `The active controller manages the voters. ${BY_HAND}`
      : 'Stop it, or restart it without controller.quorum.auto.join.enable.';
    throw new KafkaError('INVALID_REQUEST', `node ${id} would rejoin the quorum. ${advice}`);
  }
  const { directoryId } = node.vote;
  const to = from.filter((voter) => voter !== id);
  return voterChange(id, from, to, (cluster) => removeVoter(cluster, id, directoryId));
}

/**
 * @param to the sorted voter IDs afterwards, which equal `from` if only a directory ID is replaced
 * @param work undefined if no change is needed
 */
function voterChange(node: number, from: number[], to: number[], work?: (cluster: Cluster) => Promise<void>) {
  const steps = work === undefined ? [] : [`Voters: ${from.join(', ')} → ${to.join(', ')}`];
  const plan = newPlan({
    scope: [node, steps],
    steps,
    warnings: to.length === 2 ? ['A quorum of two voters cannot tolerate a failure. Use one voter or three.'] : [],
    losses: to.length < from.length ? ['A smaller quorum may tolerate fewer controller failures.'] : [],
  });
  return {
    preview: async () => ({ from, to, plan, changed: false }),
    async apply(cluster: Cluster) {
      await work?.(cluster);
      return { from, to, changed: work !== undefined };
    },
  };
}

/**
 * Returns the controller listeners that a live broker advertises, or an empty list if it has no controller role.
 * Returns undefined if the node is not a live broker.
 */
async function controllerListeners(cluster: Cluster, id: number): Promise<Endpoint[] | undefined> {
  const broker = (await cluster.metadata([])).brokers.find(({ nodeId }) => nodeId === id);
  if (broker === undefined) return undefined;
  const keys = ['process.roles', 'controller.listener.names', 'advertised.listeners', 'listeners'];
  const configs = await describeBroker(cluster, id, keys);
  const [roles = [], names = [], advertised = [], bound = []] = keys.map(
    (key) => configs.find(({ name }) => name === key)?.value?.match(/[^,\s]+/g) ?? [],
  );
  if (!roles.some((role) => role === 'controller')) return [];
  const endpoints = [...parseEndpoints('advertised.listeners', advertised), ...parseEndpoints('listeners', bound)];
  return names.flatMap((wanted) => {
    const endpoint = endpoints.find(({ name }) => name === wanted.toUpperCase());
    if (endpoint === undefined) return [];
    return [ANY_HOST.includes(endpoint.host) ? { ...endpoint, host: broker.host } : endpoint];
  });
}
