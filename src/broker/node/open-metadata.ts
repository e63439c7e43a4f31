/** Connects a node to its cluster: the metadata log, the controller channel, and the broker lifecycle. */

import { KafkaError } from '../../../protocol/errors.ts';
import type { BoundListener, FrameHandler } from '../../common/net/connection.ts';
import { diskAdvice } from '../../common/platform/files/disk-advice.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { ControllerAddress } from '../config/quorum-config.ts';
import { raftConfig, snapshotConfig } from '../effective-config/component-options.ts';
import { offersDerivedMinIsr } from '../effective-config/config-view.ts';
import { BrokerLifecycle } from '../metadata/broker-lifecycle.ts';
import { voterAt } from '../metadata/directories/write-metadata.ts';
import { MetadataNode } from '../metadata/metadata-node.ts';
import { ControllerChannel } from '../peers/controller-channel.ts';
import { endedBrokers } from '../peers/ended-brokers.ts';
import { type FirstStartPorts, firstStart } from '../peers/first-start.ts';
import { QuorumNetwork } from '../peers/quorum-network.ts';
import type { BrokerPorts } from '../ports.ts';
import type { VoterEndpoint } from '../raft/messages.ts';
import { NO_DIRECTORY } from '../raft/replica-key.ts';
import { controllerEndpoints } from './listeners.ts';

export interface ClusterMember {
  readonly metadata: MetadataNode;
  readonly channel: ControllerChannel;
  readonly life: BrokerLifecycle;
}

/** Kafka's `controller.socket.timeout.ms`. */
const REQUEST_TIMEOUT_MS = 30_000;

/**
 * Opens this node's replica of the metadata log. On a new node, this may block until the cluster's controllers are
 * reachable.
 * @param logDirs the usable log directories
 * @param ignoresCase whether a disk of this node ignores the case of file names
 */
export function openMetadata(
  {
    config,
    view,
    loggers,
    fs,
    livenessClock: clock,
    random,
    network,
    nodeConnections,
    newClusterFeatures,
    onFatal,
  }: BrokerPorts,
  { logDirs, ignoresCase }: { readonly logDirs: readonly string[]; readonly ignoresCase: boolean },
  bound: readonly BoundListener[],
  { signal, startServing }: Pick<FirstStartPorts, 'signal' | 'startServing'>,
): Promise<MetadataNode> {
  const { nodeId, metadataLogDir, clusterId, quorumVoters, quorumBootstrapServers } = config;
  const listenerName = config.controllerListenerNames[0] ?? '';
  const nodes = nodeConnections.client(listenerName, {
    clientId: `raft-client-${nodeId}`,
    requestTimeoutMs: config.controllerQuorumRequestTimeoutMs,
  });

  const endpoints = controllerEndpoints(config, bound);
  const at = ({ host, port }: ControllerAddress): VoterEndpoint => ({ name: listenerName, host, port });
  const connect = (address: ControllerAddress) => nodes.open({ id: -1, endpoints: [at(address)] });

  const staticVoters = quorumVoters.map((voter) => voterAt({ id: voter.nodeId, directoryId: NO_DIRECTORY }, at(voter)));
  const quorum = {
    network: new QuorumNetwork(nodes, listenerName, config.samsaAutoVoters ? endpoints[0]?.host : undefined),
    staticVoters,
    // As in Kafka, bootstrap servers are given IDs below −1, so that they cannot be confused with real nodes.
    bootstrap: quorumBootstrapServers.map((server, index) => ({ id: -2 - index, endpoints: [at(server)] })),
    joinsQuorum: config.roles.controller && config.controllerQuorumAutoJoinEnable,
  };

  const isReachable = endpoints.length > 0 || !config.roles.controller;
  const logger = loggers.named('samsa.metadata');
  return MetadataNode.open({
    nodeId,
    isBroker: config.roles.broker,
    logDirs,
    metadataLogDir,
    fs,
    clock,
    random,
    logger,
    controllerEndpoints: endpoints,
    newClusterFeatures,
    ...(clusterId === null ? {} : { clusterId }),
    firstStart: (directory) =>
      firstStart(directory, config, endpoints, { clock, random, network, logger, signal, connect, startServing }),
    config: { ...view.controllerConfig, diskIgnoresCase: ignoresCase },
    raftConfig: raftConfig(config),
    snapshotConfig: snapshotConfig(config),
    logSegments: { bytes: config.metadataLogSegmentBytes, ms: config.metadataLogSegmentMs },
    ...(isReachable ? { quorum } : {}),
    hasEnded: endedBrokers(config.interBrokerListenerName, { clock, network }),
    onFatal: (cause) => {
      const advice = diskAdvice(cause, metadataLogDir);
      const whatToDo = advice === undefined ? '' : `; ${advice}; then start the broker again`;
      onFatal(new Error(`the metadata log in ${metadataLogDir} has failed: ${cause.message}${whatToDo}`, { cause }));
    },
  });
}

/**
 * Opens the channel to the active controller, and registers this node's own controller.
 * @param serve handles this node's requests to its own controller
 */
export function openChannel(
  { config, loggers, livenessClock: clock, nodeConnections }: BrokerPorts,
  metadata: MetadataNode,
  serve: FrameHandler,
): ControllerChannel {
  const listenerName = config.controllerListenerNames[0] ?? '';
  const nodes = nodeConnections.client(
    listenerName,
    {
      clientId: String(config.nodeId),
      requestTimeoutMs: Math.min(REQUEST_TIMEOUT_MS, config.brokerSessionTimeoutMs),
    },
    serve,
  );

  const channel = new ControllerChannel({
    nodes,
    clock,
    sessionTimeoutMs: config.brokerSessionTimeoutMs,
    activeController: () => {
      const { quorum } = metadata;
      if (quorum.hasFailed) throw new KafkaError('KAFKA_STORAGE_ERROR', 'the metadata log of this node failed');
      if (quorum.isStranded) throw new KafkaError('BROKER_NOT_AVAILABLE', 'a majority of the controllers have stopped');
      return quorum.leader;
    },
    applied: (metadataOffset) => metadata.applied(({ offset }) => offset >= metadataOffset),
  });

  metadata.onControllerChange(() => channel.controllerChanged(metadata.quorum.leaderId));
  if (config.roles.controller) void registerController(metadata, channel, loggers.named('samsa.metadata'));
  return channel;
}

export function brokerLife(
  { config, view, loggers, livenessClock: clock, random }: BrokerPorts,
  metadata: MetadataNode,
  channel: ControllerChannel,
): BrokerLifecycle {
  return new BrokerLifecycle({
    metadata,
    clock,
    random,
    controller: channel,
    heartbeatIntervalMs: config.brokerHeartbeatIntervalMs,
    sessionTimeoutMs: config.brokerSessionTimeoutMs,
    registrationTimeoutMs: config.initialBrokerRegistrationTimeoutMs,
    derivesMinIsr: offersDerivedMinIsr(config),
    isCordoned: (logDir) => view.isCordoned(logDir),
    logger: loggers.named('samsa.broker'),
  });
}

/**
 * Registers this node's controller in the metadata, even if it is not the active controller. Tools use the
 * registrations to discover controllers, and a metadata.version upgrade uses them to check that every controller
 * supports the new version. Corresponds to Kafka's `ControllerRegistrationManager`.
 */
function registerController(
  metadata: MetadataNode,
  channel: Pick<ControllerChannel, 'registerController'>,
  logger: Logger,
): Promise<void> {
  let isInFlight = false;
  return metadata.addListener((image) => {
    const registration = metadata.controller.missingRegistration(image);
    if (registration === undefined || isInFlight) return;
    isInFlight = true;
    channel
      .registerController(registration)
      .catch((err: unknown) =>
        logger.warn({ err }, 'failed to register this controller; retrying after the next metadata change'),
      )
      .finally(() => {
        isInFlight = false;
      });
  });
}
