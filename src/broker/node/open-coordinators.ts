import { setMaxListeners } from 'node:events';
import { ConfigResourceType, CoordinatorType } from '../../../protocol/constants.ts';
import { errorName, KafkaError } from '../../../protocol/errors.ts';
import { WRITE_TXN_MARKERS } from '../../../protocol/schema/27-write-txn-markers.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { TRANSACTION_STATE_TOPIC } from '../../common/config/system-topics.ts';
import { TimeHistogram } from '../../common/metrics/time-histogram.ts';
import { groupNumber, rackAwareTags } from '../config/group-config.ts';
import { Coordinators, type CoordinatorTopic } from '../coordinator/coordinators.ts';
import { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import type { PartitionWriter } from '../coordinator/runtime/partition-writer.ts';
import { StateBudget } from '../coordinator/runtime/state-budget.ts';
import { ClusterPersister } from '../coordinator/share/cluster-persister.ts';
import type { Persister } from '../coordinator/share/persister.ts';
import { ShareCoordinator } from '../coordinator/share/share-coordinator.ts';
import type { MarkerChannel } from '../coordinator/transaction/endings.ts';
import type { MarkerErrors, TransactionMarker } from '../coordinator/transaction/requests.ts';
import { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts';
import type { SharePositions } from '../handlers/context.ts';
import { TRANSACTION_VERSION } from '../metadata/features.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import type { ProducerIds } from '../peers/producer-ids.ts';
import { sharePositions } from '../peers/share-positions.ts';
import { openTransactionalWrites, VerificationStats } from '../peers/transaction-checks.ts';
import type { BrokerPorts } from '../ports.ts';
import type { Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { TransactionalWrite, TransactionalWrites } from '../replication/transactions/transactional-writes.ts';
import {
  offsetsTopic,
  scheduledMessagesTopic,
  shareStateTopic,
  transactionTopic,
} from '../settings/coordinator-topics.ts';
import { groupCoordinatorConfig, shareCoordinatorConfig, transactionCoordinatorConfig } from '../settings/settings.ts';
import { openScheduler } from './open-scheduler.ts';

export interface OpenCoordinators extends ReturnType<typeof openScheduler> {
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly shareStates: ShareCoordinator;
  readonly shareWriteTimes: TimeHistogram;
  /** The client for the share coordinators on all brokers. */
  readonly persister: Persister;
  readonly sharePositions: SharePositions;
  readonly coordinators: Coordinators;
  readonly transactionalWrites: TransactionalWrites;
  readonly verifications: VerificationStats;
  /**
   * Aborts pending requests to other coordinators, namely transaction verifications and retried writes of share state.
   * Call this on shutdown.
   */
  readonly abortCoordinatorRequests: () => void;
}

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
): OpenCoordinators {
  const { config, view, loggers, clock, expiryClock, scheduler, random } = ports;
  const image = () => metadata.image();
  const verifications = new VerificationStats();
  const stopping = new AbortController();
  // Lift the listener limit, because each in-flight transaction verification adds an abort listener.
  setMaxListeners(0, stopping.signal);
  const transactionalWrites = openTransactionalWrites(ports, image, brokerClient, verifications, stopping.signal);
  const writer = new CoordinatorPartitions(replicas, transactionalWrites);
  // The configured partition count is used only until the topic is created. After that, the topic's actual partition
  // count applies.
  const numPartitions =
    ({ name, numPartitions }: CoordinatorTopic) =>
    () =>
      image().topicsByName.get(name)?.partitions.size ?? numPartitions;
  const ofShares = shareStateTopic(config);
  const shareWriteTimes = new TimeHistogram();
  const shareStates = new ShareCoordinator({
    clock,
    scheduler,
    image,
    writer,
    logger: loggers.named('samsa.coordinator.share'),
    config: shareCoordinatorConfig(config),
    numPartitions: numPartitions(ofShares),
    onWritten: (durationMs) => shareWriteTimes.took(durationMs),
  });
  const persister = new ClusterPersister({
    clock,
    image,
    send: (brokerId, api, body) => brokerClient.send(brokerId, api, body),
    createStateTopic: () => createInternalTopic(ofShares.name),
  });
  const configsOf = (groupId: string) => image().configs(ConfigResourceType.GROUP, groupId);
  const budget = new StateBudget(config.samsaCoordinatorMaxStateBytes, clock, loggers.named('samsa.coordinator'));
  const ofGroups = offsetsTopic(config);
  const groups = new GroupCoordinator({
    clock,
    expiryClock,
    scheduler,
    image,
    random,
    writer,
    persister,
    budget,
    logger: loggers.named('samsa.coordinator.group'),
    config: groupCoordinatorConfig(config, {
      groupNumber: (groupId, name) => groupNumber(view.current().settings, configsOf(groupId), name),
      rackAwareTags: (groupId) => rackAwareTags(view.current().settings, configsOf(groupId)),
    }),
    numPartitions: numPartitions(ofGroups),
  });
  const ofTransactions = transactionTopic(config);
  const transactions = new TransactionCoordinator({
    clock,
    expiryClock,
    scheduler,
    image,
    writer,
    producerIds,
    budget,
    logger: loggers.named('samsa.coordinator.transaction'),
    config: transactionCoordinatorConfig(config),
    numPartitions: numPartitions(ofTransactions),
    transactionVersion: () => image().features.get(TRANSACTION_VERSION) ?? 0,
    markers: markerChannel(brokerClient, image),
  });
  const ofScheduler = scheduledMessagesTopic(config);
  const scheduling = openScheduler(ports, {
    image,
    writer,
    brokerClient,
    producerIds,
    numPartitions: numPartitions(ofScheduler),
    createTopic: () => createInternalTopic(ofScheduler.name),
  });
  const registered = [
    { keyType: CoordinatorType.GROUP, topic: ofGroups, coordinator: groups },
    { keyType: CoordinatorType.TRANSACTION, topic: ofTransactions, coordinator: transactions },
    { keyType: CoordinatorType.SHARE, topic: ofShares, coordinator: shareStates },
    { keyType: null, topic: ofScheduler, coordinator: scheduling.messageScheduler },
  ];
  const coordinators = new Coordinators(registered, loggers.named('samsa.coordinator'));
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
    transactionalWrites,
    verifications,
    abortCoordinatorRequests,
  };
}

/** Gives coordinators access to the partitions that store their records. */
class CoordinatorPartitions implements PartitionWriter {
  readonly #replicas: ReplicaManager;
  readonly #transactionalWrites: TransactionalWrites;
  readonly #listeners = new Map<string, Set<(highWatermark: number) => void>>();

  constructor(replicas: ReplicaManager, transactionalWrites: TransactionalWrites) {
    this.#replicas = replicas;
    this.#transactionalWrites = transactionalWrites;
    replicas.onPartitionChange((partition) => this.#notifyListeners(partition));
  }

  async append(
    topicPartition: TopicPartition,
    batch: Buffer,
    leaderEpoch: number,
    transactionVersion = 0,
  ): Promise<{ lastOffset: number }> {
    const partition = this.#replicas.get(topicPartition);
    partition.checkLeader(leaderEpoch);
    // As in Kafka, transaction state is written with acks=all.
    if (topicPartition.topic === TRANSACTION_STATE_TOPIC) partition.leader.checkEnoughInSync();
    const rules = { transactionVersion, ...this.#transactionalWrites.rules };
    const { lastOffset } = await partition.append(batch, 'coordinator', rules);
    return { lastOffset };
  }

  async verify(topicPartition: TopicPartition, producer: Omit<TransactionalWrite, 'baseSequence'>): Promise<void> {
    const partition = this.#replicas.get(topicPartition);
    // Batches written by a coordinator have no sequence numbers, so use 0 as a placeholder.
    const write = { ...producer, baseSequence: 0 };
    await new Promise<void>((verified, refused) =>
      this.#transactionalWrites.admit(partition, write, { verified, refused }),
    );
  }

  highWatermark(topicPartition: TopicPartition): number {
    return this.#replicas.get(topicPartition).log.highWatermark;
  }

  onHighWatermark(topicPartition: TopicPartition, listener: (highWatermark: number) => void): () => void {
    const key = partitionName(topicPartition);
    const listeners = this.#listeners.get(key) ?? new Set();
    this.#listeners.set(key, listeners);
    listeners.add(listener);
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0) this.#listeners.delete(key);
    };
  }

  settled(topicPartition: TopicPartition): Promise<void> {
    return this.#replicas.get(topicPartition).log.settled();
  }

  async read(topicPartition: TopicPartition, startOffset: number, maxBytes: number): Promise<{ records: Buffer[] }> {
    const limits = { maxBytes, minOneMessage: true, isolation: 'logEnd' } as const;
    const { records } = await this.#replicas.get(topicPartition).read(startOffset, limits);
    return { records };
  }

  reportCorruption({ topic, partition }: TopicPartition, offset: number): void {
    this.#replicas.find(topic, partition)?.log.reportCorruption(offset);
  }

  maxBatchBytes(topicPartition: TopicPartition): number {
    return this.#replicas.get(topicPartition).log.config.maxMessageBytes;
  }

  logStartOffset(topicPartition: TopicPartition): number {
    return this.#replicas.get(topicPartition).log.logStartOffset;
  }

  logEndOffset(topicPartition: TopicPartition): number {
    return this.#replicas.get(topicPartition).log.logEndOffset;
  }

  deleteRecordsBefore(topicPartition: TopicPartition, offset: number): void {
    const partition = this.#replicas.get(topicPartition);
    partition.checkLeader(-1);
    partition.deleteRecordsBefore(offset);
  }

  #notifyListeners({ name, log }: Partition): void {
    const listeners = this.#listeners.get(name);
    if (listeners !== undefined) for (const listener of [...listeners]) listener(log.highWatermark);
  }
}

/** Sends transaction markers to partition leaders. */
function markerChannel(brokerClient: BrokerClient, image: () => MetadataImage): MarkerChannel {
  return {
    leaderOf: ({ topic, partition }) => image().topicsByName.get(topic)?.partitions.get(partition)?.leader,
    async write(brokerId, { committed, partitions, ...marker }: TransactionMarker): Promise<MarkerErrors> {
      const topics = byTopic(partitions).map(([name, partitionIndexes]) => ({ name, partitionIndexes }));
      const request = { markers: [{ ...marker, transactionResult: committed, topics }] };
      const response = await brokerClient.send(brokerId, WRITE_TXN_MARKERS, request);
      const codes = new Map<string, number>();
      for (const { name: topic, partitions: written } of response.markers[0]?.topics ?? []) {
        for (const { partitionIndex: partition, errorCode } of written)
          codes.set(partitionName({ topic, partition }), errorCode);
      }
      return partitions.map((each) => errorName(codes.get(partitionName(each)) ?? -1));
    },
  };
}
