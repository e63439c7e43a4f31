/** Lists the controllers of a cluster, and gives or takes their votes (KIP-853). */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { ADD_RAFT_VOTER } from '../../../protocol/schema/80-add-raft-voter.ts';
import type { Address } from '../../client/client-config.ts';
import type { Cluster } from '../../client/cluster.ts';
import { describeConfigs } from '../../client/configs.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { type Endpoint, parseEndpoints } from '../../common/config/listeners.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { describeBrokers } from '../health/cluster-health.ts';
import { quorumOf, quorumOrReason, replicaOf } from '../health/controllers.ts';
import { isSilent } from '../health/quorum-health.ts';
import { checkQuorum, choosesVoters, joinsByItself, membershipOf, removeVoter } from './membership.ts';

/** How long a list waits for the controllers. */
const TIMEOUT_MS = 5_000;
const BY_HAND = 'To choose them yourself, restart all controllers with samsa.auto.voters=false.';
const ANY_HOST = ['', '0.0.0.0', '::'];

/** The voters before and after a change, sorted. They are equal if nothing had to change, or a vote went to a new directory. */
export interface VoterChange {
  readonly node: number;
  readonly from: number[];
  readonly to: number[];
  readonly isNeeded: boolean;
}

/** The voters, and the running controllers without a vote. A node whose disk was replaced can be both. */
export async function listControllers(cluster: Cluster) {
  const { brokers } = await describeBrokers(await cluster.any());
  const registered = new Set(brokers.map(({ brokerId }) => brokerId));
  const live = new Set(brokers.flatMap(({ brokerId, isFenced }) => (isFenced ? [] : [brokerId])));
  // The answer about the quorum may not come, and would hold up all later ones.
  const apart = cluster.apart();
  const quorum = await quorumOrReason(apart, { registered, live }, TIMEOUT_MS).finally(() => apart.close());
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
  /** Of its controller listener. Only a node that is also a broker tells it by itself. */
  readonly address?: Address | undefined;
  readonly dryRun: boolean;
  /** The caller has seen a vote of its lost disk, which the active controller may have taken meanwhile. */
  readonly hadVote?: boolean;
}

/** Makes a running controller a voter. If its disk was replaced, its earlier directory loses the vote first. */
export async function addController(
  cluster: Cluster,
  id: number,
  { address, dryRun, hadVote = false }: Addition,
): Promise<VoterChange> {
  const refuse = (why: string) => new KafkaError('INVALID_REQUEST', `node ${id} cannot get a vote: ${why}`);
  const { currentVoters, observers, leaderId, nodes } = await cluster.retrying(() => quorumOf(cluster));
  const voters = currentVoters.map(replicaOf);
  const from = voters.map(({ nodeId }) => nodeId).sort((a, b) => a - b);
  const earlier = voters.find(({ nodeId }) => nodeId === id);
  const [observer] = observers
    .map(replicaOf)
    .filter((each) => each.nodeId === id && !isSilent(each, voters) && each.lastFetchMs > (earlier?.lastFetchMs ?? -1))
    .sort((a, b) => b.lastFetchMs - a.lastFetchMs);
  if (earlier !== undefined && observer === undefined) return { node: id, from, to: from, isNeeded: false };
  if ((await membershipOf(cluster, leaderId)).vote?.isStatic) {
    throw refuse('the voters are static. Run `samsa cluster features upgrade kraft.version=1` first.');
  }
  if (earlier === undefined && !hadVote && (await choosesVoters(cluster, leaderId))) {
    throw refuse(`the active controller chooses the voters. ${BY_HAND}`);
  }
  if (observer === undefined) throw refuse('it does not follow the active controller. Start it, and let it catch up.');
  const [{ name } = { name: 'CONTROLLER' }] = nodes.find(({ nodeId }) => nodeId === leaderId)?.listeners ?? [];
  const told = await controllerListeners(cluster, id);
  if (told?.length === 0) throw refuse('it is only a broker. Restart it with process.roles=broker,controller.');
  const listeners = address === undefined ? told : [{ name, host: address.host, port: address.port }];
  if (listeners === undefined || listeners.some(({ port }) => port === 0)) {
    throw refuse('the address of its controller listener is not known. Name it, as host:port.');
  }
  // The active controller only checks that some controller answers there.
  for (const { host, port } of listeners) {
    const owner = nodes.find((node) => node.listeners.some((own) => own.host === host && own.port === port))?.nodeId;
    if (owner !== undefined && owner !== id)
      throw refuse(`${hostAndPort(host, port)} is the address of node ${owner}.`);
  }
  const change = { node: id, from, to: [...new Set([...from, id])].sort((a, b) => a - b), isNeeded: true };
  if (dryRun) return change;
  if (earlier !== undefined) await removeVoter(cluster, id, earlier.directoryId);
  await cluster.retrying(async () => {
    const { clusterId } = await cluster.metadata([]);
    const voter = { voterId: id, voterDirectoryId: observer.directoryId, listeners };
    const body = { clusterId, timeoutMs: cluster.config.requestTimeoutMs, ...voter };
    const response = await (await cluster.any()).send(ADD_RAFT_VOTER, body);
    if (response.errorCode !== ErrorCode.DUPLICATE_VOTER) throwIfFailed(response, `the addition of voter ${id}`);
  });
  return change;
}

/** Takes a node's vote, if the others keep a majority. The node keeps running, and keeps its replicas. */
export async function removeController(cluster: Cluster, id: number, dryRun: boolean): Promise<VoterChange> {
  const { currentVoters, leaderId } = await cluster.retrying(() => quorumOf(cluster));
  const from = currentVoters.map(({ replicaId }) => replicaId).sort((a, b) => a - b);
  const node = await membershipOf(cluster, id);
  if (node.vote === null) return { node: id, from, to: from, isNeeded: false };
  checkQuorum(id, node, false);
  if (node.isBroker && node.isRunning && (await joinsByItself(cluster, id))) {
    const advice = (await choosesVoters(cluster, leaderId))
      ? `The active controller chooses the voters. ${BY_HAND}`
      : 'Stop it, or restart it without controller.quorum.auto.join.enable.';
    throw new KafkaError('INVALID_REQUEST', `node ${id} would join the quorum again. ${advice}`);
  }
  if (!dryRun) await removeVoter(cluster, id, node.vote.directoryId);
  return { node: id, from, to: from.filter((voter) => voter !== id), isNeeded: true };
}

/** As a live broker advertises them: empty if it is no controller. Undefined for any other node. */
async function controllerListeners(cluster: Cluster, id: number): Promise<Endpoint[] | undefined> {
  const broker = (await cluster.metadata([])).brokers.find(({ nodeId }) => nodeId === id);
  if (broker === undefined) return undefined;
  const keys = ['process.roles', 'controller.listener.names', 'advertised.listeners', 'listeners'];
  const configs = await describeConfigs(cluster, { type: ConfigResourceType.BROKER, name: `${id}` }, { keys });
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
