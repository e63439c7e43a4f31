import { describe, expect, it } from 'vitest';
import { metadata } from '../../../src/broker/handlers/03-metadata.ts';
import type { BrokerContext } from '../../../src/broker/handlers/context.ts';
import type { RequestContext } from '../../../src/broker/handlers/request-context.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';

const orders = { name: 'orders', id: 'b3JkZXJzAAAAAAAAAAAAAA', partitions: new Map() };
const image = { clusterId: 'cluster', brokers: new Map(), topicsByName: new Map([['orders', orders]]) };
const broker = {
  authorizer: null,
  config: { nodeId: 1 },
  timeBudget: new TimeBudget(new SystemClock()),
  image: () => image,
} as unknown as BrokerContext;
const request = {
  topics: null,
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
};

function ask(whenResponseIsNext: RequestContext['whenResponseIsNext']) {
  return metadata.handle(request, { apiVersion: 12, whenResponseIsNext } as RequestContext, broker);
}

describe('the Metadata response for all topics', () => {
  it('reuses the same topic entries in memory for all clients', async () => {
    const responses = await Promise.all([ask(() => true), ask(() => true)]);
    const [first, second] = responses.map((response) => response!.topics![0]);
    expect(first).toMatchObject({ name: 'orders' });
    expect(second).toBe(first);
  });

  it('is not built until the client has read the earlier responses', async () => {
    expect(await ask(() => Promise.resolve(false))).toBeNull();
  });
});
