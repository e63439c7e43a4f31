/**
 * Handles a node's first start, when its directories are empty. The node bootstraps a standalone cluster only if no
 * other controller is configured. If all configured controllers are new, they bootstrap a cluster together. Otherwise
 * the node joins the existing cluster instead of accidentally creating a second one (ADR 0035).
 */
import { EndpointType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { DESCRIBE_CLUSTER } from '../../../protocol/schema/60-describe-cluster.ts';
import { sleep } from '../../common/async/sleep.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { hostAndPort } from '../../common/net/address.ts';
import type { Network } from '../../common/platform/network/network.ts';
import { randomUuid } from '../../common/platform/random.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { standaloneBootstrapError, standaloneBootstrapWarning } from '../config/lonely-node.ts';
import type { ControllerAddress, StaticVoter } from '../config/quorum-config.ts';
import type { FirstStart, NewDirectory } from '../metadata/directories/data-directories.ts';
import { derivedClusterId } from '../metadata/directories/meta-properties.ts';
import { bootstrapOrJoin, type ClusterBootstrapPorts, deniedBy, RETRY_MS } from './cluster-bootstrap.ts';

export interface FirstStartPorts extends ClusterBootstrapPorts {
  readonly network: Network;
}

/** @param own the addresses of this node's controller */
export async function firstStart(
  directory: NewDirectory,
  config: BrokerConfig,
  own: readonly ControllerAddress[],
  ports: FirstStartPorts,
): Promise<FirstStart> {
  const { nodeId, roles, quorumVoters, quorumBootstrapServers: list } = config;
  const clusterId = directory.clusterId ?? config.clusterId;
  const isStatic = quorumVoters.length > 0;
  const others = isStatic
    ? quorumVoters.filter((voter) => voter.nodeId !== nodeId)
    : await otherControllers(config, own, ports.network);

  if (roles.controller && others.length === 0) {
    const reason = directory.hasData ? undefined : standaloneBootstrapError(config);
    if (reason !== undefined) throw new ConfigError(reason);
    const warning = standaloneBootstrapWarning(config);
    if (warning !== undefined) ports.logger.warn({}, warning);
    return { voters: 'self', clusterId: clusterId ?? randomUuid(ports.random) };
  }

  if (roles.controller && !isStatic && !directory.hasData) {
    const node = {
      clusterId,
      list,
      own: list.filter((each) => !others.includes(each)),
      key: { id: nodeId, directoryId: await directory.keepId() },
      listenerName: config.controllerListenerNames[0] ?? '',
    };
    return bootstrapOrJoin(node, ports);
  }

  if (clusterId !== null) return { voters: null, clusterId };
  const isInitialVoter = isStatic && roles.controller;
  return {
    voters: null,
    clusterId: isInitialVoter ? clusterIdOf(quorumVoters) : await discoverClusterId(others, ports),
  };
}

/**
 * Returns the entries of `controller.quorum.bootstrap.servers` that refer to other nodes. If an entry exactly matches
 * one of the `own` addresses, all remaining entries are assumed to be other nodes, even those on this machine.
 * Otherwise, host names are resolved to find out which entry refers to this node.
 */
export async function otherControllers(
  { quorumBootstrapServers }: Pick<BrokerConfig, 'quorumBootstrapServers'>,
  own: readonly ControllerAddress[],
  network: Pick<Network, 'isOwnHost'>,
): Promise<ControllerAddress[]> {
  const isNamed = ({ host, port }: ControllerAddress) => own.some((each) => each.host === host && each.port === port);
  if (quorumBootstrapServers.some(isNamed)) return quorumBootstrapServers.filter((server) => !isNamed(server));
  const isOwn = await Promise.all(
    quorumBootstrapServers.map(
      async ({ host, port }) => own.some((each) => each.port === port) && (await network.isOwnHost(host)),
    ),
  );
  return quorumBootstrapServers.filter((_, at) => !isOwn[at]);
}

/** Derives the cluster ID from the static voters, so that new nodes agree on it without querying each other. */
export function clusterIdOf(voters: readonly StaticVoter[]): string {
  const entries = voters.map(({ nodeId, host, port }) => `${nodeId}@${hostAndPort(host, port)}`);
  return derivedClusterId(entries.sort().join());
}

/** Polls the controllers until one returns the cluster ID. */
async function discoverClusterId(
  controllers: readonly ControllerAddress[],
  { clock, logger, signal, connect }: FirstStartPorts,
): Promise<string> {
  const names = controllers.map(({ host, port }) => hostAndPort(host, port)).join(', ');
  logger.info({}, `this node is new and will join the controllers at ${names}`);
  for (let round = 0; ; round++) {
    for (const address of controllers) {
      try {
        const link = await connect(address);
        try {
          const { clusterId, errorCode } = await link.send(DESCRIBE_CLUSTER, { endpointType: EndpointType.CONTROLLER });
          if (clusterId !== '') return clusterId;
          if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED && round === 1) logger.warn({}, deniedBy(address));
        } finally {
          link.close();
        }
      } catch (err) {
        // Log a warning only in the second round of attempts. Nodes usually start at about the same time, so failures
        // in the first round are normal.
        const level = round === 1 ? 'warn' : 'debug';
        const name = hostAndPort(address.host, address.port);
        logger[level]({ err }, `the controller at ${name} is not responding yet; waiting to join its cluster`);
      }
    }
    await sleep(clock, RETRY_MS);
    signal.throwIfAborted();
  }
}
