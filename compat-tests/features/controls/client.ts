/** The kafkajs side of `controls.test.ts`, which describes the commands. */
import kafkajs, { type Consumer, type Transaction } from 'kafkajs';
import { serve } from '../../harness/service.ts';

const consumers = new Map<string, { readonly consumer: Consumer; readonly events: string[] }>();
let transaction: Transaction | undefined;

const kafkaAt = (servers: string, clientId: string) =>
  new kafkajs.Kafka({
    brokers: servers.split(','),
    clientId,
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries: 20 },
  });

await serve({
  async consume(servers, name, groupId, topic) {
    const consumer = kafkaAt(servers, name).consumer({ groupId, heartbeatInterval: 300, maxWaitTimeInMs: 100 });
    const events: string[] = [];
    consumers.set(name, { consumer, events });

    // kafkajs has no callback for a revocation. It emits an event before a rebalance, and a new ID shows a loss.
    let owned: number[] = [];
    let memberId: string | undefined;
    const report = (kind: string): number => events.push(...owned.map((partition) => `${kind}:${partition}`));
    consumer.on(consumer.events.REBALANCING, () => {
      report('revoked');
      owned = [];
    });
    consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
      report(payload.memberId === memberId ? 'revoked' : 'lost');
      memberId = payload.memberId;
      owned = payload.memberAssignment[topic] ?? [];
      report('assigned');
    });

    await consumer.subscribe({ topic, fromBeginning: true });
    void consumer.run({ eachMessage: async ({ message }) => void events.push(`record:${message.value}`) });
  },
  events: (name) => consumers.get(name)!.events.join(' '),
  close: (name) => consumers.get(name)!.consumer.disconnect(),

  async begin(servers, transactionalId, topic) {
    const producer = kafkaAt(servers, transactionalId).producer({ transactionalId, transactionTimeout: 60_000 });
    await producer.connect();
    transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ partition: 0, value: 'uncommitted' }] });
  },
  commit: () => transaction!.commit(),
});
