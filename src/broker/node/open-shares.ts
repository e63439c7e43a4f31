/** Wires the share partitions to the rest of the broker. */

import { KeyedMutex } from '../../common/async/mutex.ts';
import { TurnBudget } from '../../common/async/scheduler.ts';
import { FairPool } from '../../common/collections/fair-pool.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import { excerptsBy } from '../../common/records/excerpt.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import { brokerProducer } from '../peers/broker-producer.ts';
import type { TopicCreation } from '../peers/topic-creation.ts';
import type { BrokerPorts } from '../ports.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { DeadLetterBudget } from '../share/dead-letter-budget.ts';
import { type DeadLetterPorts, writeDeadLetters } from '../share/dead-letters.ts';
import { SharePartitions } from '../share/share-partitions.ts';
import { ERRORS_FRACTION, type SharePorts, ShareStats, STATE_BYTES_PER_RUN } from '../share/share-ports.ts';

interface Dependencies extends Pick<SharePorts, 'parked' | 'fetchMemory' | 'persister' | 'timeSearches'> {
  readonly image: () => MetadataImage;
  readonly replicas: ReplicaManager;
  readonly brokerClient: BrokerClient;
  readonly topics: TopicCreation;
}

export function openShares(ports: BrokerPorts, neighbours: Dependencies): SharePartitions {
  const { config, view, clock, random, buffers, executor, loggers } = ports;
  const { image, replicas, brokerClient, topics, parked, fetchMemory, persister, timeSearches } = neighbours;
  const logger = loggers.named('samsa.broker');
  const warnings = new RepeatedWarnings(clock);
  const warn: SharePorts['warn'] = (kind, message) =>
    warnings.warn(kind, (leftOut) => logger.warn({ leftOut }, message));
  const settings = () => view.current().settings;
  const reading = {
    clock,
    parked,
    fetchMemory,
    buffers,
    excerptFor: excerptsBy(executor, config.samsaMaxDecompressedBatchBytes),
  };
  const stats = new ShareStats();
  const deadLetters: DeadLetterPorts = {
    ...reading,
    image,
    settings,
    maxMessageBytes: (topic) => view.logConfig(topic).maxMessageBytes,
    executor,
    budget: new DeadLetterBudget(clock),
    warn,
    stats,
    createTopic: (name, configs) => topics.createWith(name, configs),
    produce: brokerProducer(brokerClient, { connection: 'dead letters' }),
  };
  const shares = new SharePartitions({
    image,
    settings,
    maxSessions: config.groupShareMaxShareSessions,
    ports: {
      ...reading,
      random,
      persister,
      timeSearches,
      writeDeadLetters: (dead) => writeDeadLetters(dead, deadLetters),
      warn,
      stats,
      runs: new FairPool(config.samsaCoordinatorMaxStateBytes / STATE_BYTES_PER_RUN),
      errors: new FairPool(config.samsaCoordinatorMaxStateBytes * ERRORS_FRACTION),
      lookups: new KeyedMutex(),
      turns: new TurnBudget(clock),
    },
  });
  replicas.onPartitionChange((partition) => shares.partitionChanged(partition));
  return shares;
}
