/** Connects the scheduler that delivers delayed messages to the rest of the broker. */
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { PartitionWriter } from '../coordinator/runtime/partition-writer.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import { brokerProducer, sendBatch } from '../peers/broker-producer.ts';
import type { ProducerIds } from '../peers/producer-ids.ts';
import type { BrokerPorts } from '../ports.ts';
import { MessageScheduler } from '../scheduler/message-scheduler.ts';
import { SchedulerClient } from '../scheduler/scheduler-client.ts';

/**
 * The timeout for delivering messages to their topic. It is short because a write that is waiting for a partition's
 * followers delays the other responses on the same connection.
 */
const DELIVERY_TIMEOUT_MS = 1_000;

interface Dependencies {
  readonly image: () => MetadataImage;
  readonly writer: PartitionWriter;
  readonly brokerClient: BrokerClient;
  readonly producerIds: ProducerIds;
  readonly numPartitions: () => number;
  readonly isDiskFull: (partition: number) => boolean;
  readonly createTopic: () => Promise<void>;
}

export function openScheduler(ports: BrokerPorts, { brokerClient, createTopic, ...dependencies }: Dependencies) {
  const { config, view, clock, expiryClock, timeBudget, buffers, loggers, random } = ports;
  const logger = loggers.named('samsa.broker');
  const warnings = new RepeatedWarnings(clock);

  const messageScheduler = new MessageScheduler({
    ...dependencies,
    clock,
    expiryClock,
    timeBudget,
    buffers,
    logger,
    random,
    limits: { messages: config.samsaSchedulerMaxMessages, bytes: config.samsaSchedulerMaxBytes },
    producerIdExpirationMs: () => view.current().producerIdExpirationMs,
    maxMessageBytes: (topic) => view.logConfig(topic).maxMessageBytes,
    produce: brokerProducer(brokerClient, { connection: 'scheduled messages', timeoutMs: DELIVERY_TIMEOUT_MS }),
    warn: (kind, message) => warnings.warn(kind, (leftOut) => logger.warn({ leftOut }, message)),
  });
  ports.limits.watch('delayed-messages', () => messageScheduler.usage('messages'));
  ports.limits.watch('delayed-bytes', () => messageScheduler.usage('bytes'));

  const schedulerClient = new SchedulerClient({
    clock,
    timeBudget,
    image: dependencies.image,
    createTopic,
    partitionFor: (key) => messageScheduler.partitionFor(key),
    send: (leaderId, topic, partition, batch) =>
      sendBatch(brokerClient, { connection: `scheduler ${partition}` }, leaderId, topic, partition, batch),
  });

  return { messageScheduler, schedulerClient };
}
