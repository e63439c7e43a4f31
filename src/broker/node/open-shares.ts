/** Wires the share partitions to the rest of the broker. */

import { Semaphore } from '../../common/async/semaphore.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import { excerptsBy } from '../../common/records/excerpt.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import { brokerProducer } from '../peers/broker-producer.ts';
import { RetryScheduler } from '../peers/queues/retry-scheduler.ts';
import type { JobSources } from '../peers/queues/unfinished-jobs.ts';
import { findWrittenLetters } from '../peers/queues/written-letters.ts';
import type { TopicCreation } from '../peers/topic-creation.ts';
import type { BrokerPorts } from '../ports.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { SchedulerClient } from '../scheduler/scheduler-client.ts';
import { deadLetterFindings } from '../share/dead-letter-findings.ts';
import { type DeadLetterPorts, writeDeadLetters } from '../share/dead-letters.ts';
import { SharePartitions } from '../share/share-partitions.ts';
import { type SharePorts, ShareStats } from '../share/share-ports.ts';

/** The size of the dead letters that a broker writes at a time. Each of them exists in up to four copies. */
const DEAD_LETTER_BYTES = 32 * 1024 ** 2;

interface Dependencies extends Pick<SharePorts, 'parked' | 'fetchMemory' | 'persister'> {
  readonly image: () => MetadataImage;
  readonly replicas: ReplicaManager;
  readonly brokerClient: BrokerClient;
  readonly topics: TopicCreation;
  readonly schedulerClient: SchedulerClient;
  readonly withClient: JobSources['withClient'];
}

export function openShares(ports: BrokerPorts, neighbours: Dependencies): SharePartitions {
  const { config, view, clock, random, buffers, executor, loggers } = ports;
  const { image, replicas, brokerClient, topics, parked, fetchMemory, persister } = neighbours;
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
    memory: new Semaphore({ total: DEAD_LETTER_BYTES, perKey: DEAD_LETTER_BYTES / 4 }),
    warn,
    createTopic: (name, configs) => topics.createWith(name, configs),
    produce: brokerProducer(brokerClient, { connection: 'dead letters' }),
    findWritten: (search) => neighbours.withClient((cluster) => findWrittenLetters(cluster, search)),
  };

  const shares = new SharePartitions({
    image,
    settings,
    maxSessions: config.groupShareMaxShareSessions,
    ports: {
      ...reading,
      random,
      persister,
      writeDeadLetters: (dead) => writeDeadLetters(dead, deadLetters),
      retries: new RetryScheduler({ ...neighbours, clock, logConfig: (topic) => view.logConfig(topic) }),
      warn,
      stats,
      memberGrace: ports.memberGrace,
      timeBudget: ports.timeBudget,
    },
  });

  replicas.onPartitionChange((partition) => shares.partitionChanged(partition));
  ports.limits.watch('share-sessions', () => shares.sessions.usage);
  ports.reports.provide('deadLetters', () => deadLetterFindings(shares.groups, image()));
  return shares;
}
