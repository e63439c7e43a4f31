/** DescribeDelayedMessages: counts pending delayed messages, and lists a queue's next retries. */

import { AclOperation } from '../../../../protocol/acls.ts';
import { toKafkaError } from '../../../../protocol/errors.ts';
import { retryOriginOf } from '../../../../protocol/samsa/retry-origin.ts';
import { DESCRIBE_DELAYED_MESSAGES } from '../../../../protocol/samsa/schema/describe-delayed-messages.ts';
import { checkTopicAccess } from '../access/access.ts';
import type { BrokerContext } from '../context.ts';
import { handler } from '../handler.ts';
import { poolClientOf } from '../request-context.ts';
import { SAMSA_HANDLER } from './samsa-handler.ts';

const MAX_RETRIES = 20;

export const describeDelayedMessages = handler({
  ...SAMSA_HANDLER,
  api: DESCRIBE_DELAYED_MESSAGES,
  access: 'byHandler',
  pieces: [{ entries: ['topics', 'partitionIndexes'], responses: ['topics', 'partitions'] }],
  describes: [['topics', 'partitionIndexes']],

  async handle(request, context, broker) {
    const describe = async (topic: string, partitionIndex: number) => {
      try {
        checkTopicAccess(broker, context, AclOperation.DESCRIBE, topic);
        const partition = broker.replicas.get({ topic, partition: partitionIndex });
        partition.checkLeader(-1);
        return { partitionIndex, count: await broker.schedulerClient.count(partition, poolClientOf(context)) };
      } catch (thrown) {
        return { partitionIndex, errorCode: toKafkaError(thrown).errorCode };
      }
    };
    // Each count waits in a queue, which a client could otherwise fill by pipelining requests.
    context.holdNextRequest();
    const { retryTopic } = request;
    if (retryTopic !== null) checkTopicAccess(broker, context, AclOperation.READ, retryTopic);
    const retries = retryTopic === null ? [] : await nextRetries(broker, retryTopic);

    const topics = request.topics.map(async ({ name, partitionIndexes }) => ({
      name,
      partitions: await Promise.all(partitionIndexes.map((index) => describe(name, index))),
    }));
    return { topics: await Promise.all(topics), retries };
  },
});

async function nextRetries(broker: BrokerContext, retryTopic: string) {
  const topicId = broker.image().topicsByName.get(retryTopic)?.id;
  if (topicId === undefined) return [];
  const messages = await broker.messageScheduler.nextMessages({ topicId, partition: 0 }, MAX_RETRIES);
  return messages.flatMap(({ headers, dueMs }) => {
    const origin = retryOriginOf(headers);
    return origin === undefined ? [] : [{ ...origin, dueMs: Math.max(0, Math.ceil(dueMs - broker.clock.now())) }];
  });
}
