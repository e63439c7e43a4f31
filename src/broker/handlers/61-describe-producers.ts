/** DescribeProducers (KIP-664): a partition's active producers and their open transactions. */

import { AclOperation } from '../../../protocol/acls.ts';
import { ErrorCode, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { DESCRIBE_PRODUCERS } from '../../../protocol/schema/61-describe-producers.ts';
import { invalidTopicName } from '../../../protocol/topic-name.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Log } from '../log/log.ts';
import { checkTopicAccess } from './access/access.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import type { RequestContext } from './request-context.ts';

export const describeProducers = handler({
  api: DESCRIBE_PRODUCERS,
  access: 'byHandler',
  describes: [['topics', 'partitionIndexes']],
  pieces: [{ entries: ['topics', 'partitionIndexes'], responses: ['topics', 'partitions'] }],

  handle: ({ topics }, context, broker) => ({
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        ...describe({ topic: name, partition: partitionIndex }, context, broker),
      })),
    })),
  }),

  failed: ({ topics }, { errorCode, message: errorMessage }) => ({
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode, errorMessage })),
    })),
  }),
});

/** Describes one partition's producers. Works on followers as well as leaders. */
function describe(partition: TopicPartition, context: RequestContext, broker: BrokerContext) {
  try {
    const reason = invalidTopicName(partition.topic);
    if (reason !== undefined) throw new KafkaError('INVALID_TOPIC_EXCEPTION', reason);
    checkTopicAccess(broker, context, AclOperation.READ, partition.topic);
    const found = broker.replicas.get(partition);
    found.checkOnline();
    return { errorCode: ErrorCode.NONE, activeProducers: activeProducers(found.log) };
  } catch (thrown) {
    const { errorCode, message: errorMessage } = toKafkaError(thrown);
    return { errorCode, errorMessage };
  }
}

function activeProducers({ producers }: Log) {
  // Rest and spread syntax would be several times slower, and a log may have hundreds of thousands of producers.
  return Array.from(producers.entries(), (entry) => ({
    producerId: entry.producerId,
    producerEpoch: entry.producerEpoch,
    lastSequence: entry.batches.at(-1)?.lastSequence ?? -1,
    lastTimestamp: entry.lastTimestamp,
    coordinatorEpoch: entry.coordinatorEpoch,
    currentTxnStartOffset: entry.currentTransactionFirstOffset,
  }));
}
