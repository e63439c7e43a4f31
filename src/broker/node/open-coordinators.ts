import { setMaxListeners } from 'node:events';
import { ConfigResourceType, CoordinatorType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { hasSafeguard } from '../../common/config/safeguards.ts';
import { TimeHistogram } from '../../common/metrics/time-histogram.ts';
import { heapLimitBytes } from '../../common/platform/heap-limit.ts';
import { groupNumber, rackAwareTags } from '../config/group-config.ts';
import { CoordinatorPartitions } from '../coordinator/coordinator-partitions.ts';
import { Coordinators, type CoordinatorTopic } from '../coordinator/coordinators.ts';
import { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import { LostOffsets } from '../coordinator/lost-offsets.ts';
import { PositionChecks } from '../coordinator/position-checks.ts';
import { ClusterPersister } from '../coordinator/share/cluster-persister.ts';
import { ShareCoordinator } from '../coordinator/share/share-coordinator.ts';
import type { SendToBroker } from '../coordinator/share/state-requests.ts';
import { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts';
import { groupCoordinatorConfig } from '../effective-config/component-options.ts';
import {
  offsetsTopic,
  scheduledMessagesTopic,
  shareStateTopic,
  transactionTopic,
} from '../effective-config/coordinator-topics.ts';
import { TRANSACTION_VERSION } from '../metadata/features.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import { markerChannel } from '../peers/marker-channel.ts';
import type { ProducerIds } from '../peers/producer-ids.ts';
import { sharePositions } from '../peers/share-positions.ts';
import { openTransactionalWrites, VerificationStats } from '../peers/transaction-checks.ts';
import type { BrokerPorts } from '../ports.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { openScheduler } from './open-scheduler.ts';

interface Dependencies {
  readonly brokerClient: BrokerClient;
  readonly producerIds: ProducerIds;
  readonly createInternalTopic: (name: string) => Promise<void>;
}

/** Creates the broker's coordinators. Each serves the partitions of its internal topic that this broker leads. */
export function openCoordinators(
  ports: BrokerPorts,
  metadata: MetadataNode,
  replicas: ReplicaManager,
  { brokerClient, producerIds, createInternalTopic }: Dependencies,
) {
  const { config, view, loggers, clock, expiryClock, timeBudget, limits } = ports;
  const image = () => metadata.image();

  const verifications = new VerificationStats();
  const stopping = new AbortController();
  // Lift the listener limit, because each in-flight transaction verification adds an abort listener.
  setMaxListeners(0, stopping.signal);
  const transactionalWrites = openTransactionalWrites(ports, image, brokerClient, verifications, stopping.signal);
  const writer = new CoordinatorPartitions(replicas, transactionalWrites);
  const send: SendToBroker = (brokerId, api, body) => brokerClient.send(brokerId, api, body);
  const lostOffsets = new LostOffsets({
    clock,
    image,
    send,
    incidents: ports.incidents,
    logger: loggers.named('samsa.broker'),
    isMirror: (topic) => view.logConfig(topic).mirror !== null,
  });
  ports.reports.provide('incidents', () => [...ports.incidents.findings(), ...lostOffsets.findings()]);
  const optionsFor = (topic: CoordinatorTopic, name: string) => ({
    clock,
    timeBudget,
    image,
    writer,
    logger: loggers.named(`samsa.coordinator.${name}`),
    numPartitions: () => partitionCount(image(), topic),
  });
  const ofClientState = {
    expiryClock,
    maxStateBytes: () => view.current().samsaCoordinatorMaxStateBytes ?? heapLimitBytes() / 4,
    readsAtOnce: !hasSafeguard(config, 'coordinator-reads'),
  };

  const ofShares = shareStateTopic(config);
  const shareWriteTimes = new TimeHistogram();
  const shareStates = new ShareCoordinator({
    ...optionsFor(ofShares, 'share'),
    config,
    lostOffsets,
    onWritten: (durationMs) => shareWriteTimes.took(durationMs),
  });

  // The persister precedes the group coordinator, which uses it to initialize and delete the state of share groups.
  const persister = new ClusterPersister({
    clock,
    image,
    send,
    createStateTopic: () => createInternalTopic(ofShares.name),
  });

  const ofGroups = offsetsTopic(config);
  const configsOf = (groupId: string) => image().configs(ConfigResourceType.GROUP, groupId);
  const groups = new GroupCoordinator({
    ...optionsFor(ofGroups, 'group'),
    ...ofClientState,
    grace: ports.memberGrace,
    random: ports.random,
    persister,
    lostOffsets,
    config: groupCoordinatorConfig(config, {
      groupNumber: (groupId, name) => groupNumber(view.current().settings, configsOf(groupId), name),
      rackAwareTags: (groupId) => rackAwareTags(view.current().settings, configsOf(groupId)),
    }),
  });
  limits.watch('groups', () => groups.usage('groups'));
  limits.watch('offsets', () => groups.usage('offsets'));

  const ofTransactions = transactionTopic(config);
  const transactions = new TransactionCoordinator({
    ...optionsFor(ofTransactions, 'transaction'),
    ...ofClientState,
    config,
    producerIds,
    transactionVersion: () => image().features.get(TRANSACTION_VERSION) ?? 0,
    markers: markerChannel(brokerClient, image),
  });
  limits.watch('transactional-ids', () => transactions.usage());

  const ofScheduler = scheduledMessagesTopic(config);
  const scheduling = openScheduler(ports, {
    image,
    writer,
    brokerClient,
    producerIds,
    numPartitions: () => partitionCount(image(), ofScheduler),
    isDiskFull: (partition) => replicas.find(ofScheduler.name, partition)?.log.diskSpace?.isFull === true,
    createTopic: () => createInternalTopic(ofScheduler.name),
  });

  const registered = [
    { keyType: CoordinatorType.GROUP, topic: ofGroups, coordinator: groups },
    { keyType: CoordinatorType.TRANSACTION, topic: ofTransactions, coordinator: transactions },
    { keyType: CoordinatorType.SHARE, topic: ofShares, coordinator: shareStates },
    { keyType: null, topic: ofScheduler, coordinator: scheduling.messageScheduler },
  ];
  const coordinators = new Coordinators(registered, loggers.named('samsa.coordinator'));
  const positionChecks = new PositionChecks({
    clock,
    image,
    logger: loggers.named('samsa.coordinator'),
    coordinators: [groups, shareStates],
  });

  /** Call this on shutdown, to abort transaction verifications and retried writes of share state. */
  const abortCoordinatorRequests = (): void => {
    stopping.abort(new KafkaError('NOT_LEADER_OR_FOLLOWER', 'this broker is stopping'));
    persister.stopRetrying();
    scheduling.schedulerClient.stop();
  };

  return {
    ...scheduling,
    groups,
    transactions,
    shareStates,
    shareWriteTimes,
    persister,
    sharePositions: sharePositions(persister, brokerClient, image),
    coordinators,
    positionChecks,
    transactionalWrites,
    verifications,
    abortCoordinatorRequests,
  };
}

/** The topic's actual partition count, or the configured count until the topic is created. */
function partitionCount(image: MetadataImage, { name, numPartitions }: CoordinatorTopic): number {
  return image.topicsByName.get(name)?.partitions.size ?? numPartitions;
}
