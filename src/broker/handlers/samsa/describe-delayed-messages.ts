/** DescribeDelayedMessages: counts pending delayed messages. Needs DESCRIBE on each topic. */

import { AclOperation } from '../../../../protocol/acls.ts';
import { toKafkaError } from '../../../../protocol/errors.ts';
import { DESCRIBE_DELAYED_MESSAGES } from '../../../../protocol/samsa/schema/describe-delayed-messages.ts';
import { checkTopicAccess } from '../access/access.ts';
import { handler } from '../handler.ts';
import { poolClientOf } from '../request-context.ts';
import { SAMSA_HANDLER } from './samsa-handler.ts';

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
    const topics = request.topics.map(async ({ name, partitionIndexes }) => ({
      name,
      partitions: await Promise.all(partitionIndexes.map((index) => describe(name, index))),
    }));
    return { topics: await Promise.all(topics) };
  },
});
