/** The kafkajs equivalent of groups/Member.java, with default settings. Arguments: ADDRESS GROUP TOPIC. */
import { once } from 'node:events';
import kafkajs from 'kafkajs';

const [address = '', groupId = '', topic = ''] = process.argv.slice(2);
const report = (event: string, words: unknown[] = []) => console.log(Date.now(), event, ...words.map(String));
const consumer = new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.WARN }).consumer({ groupId });
let owned: number[] = [];
const revoke = () => report('revoked', owned.splice(0));
consumer.on(consumer.events.REBALANCING, revoke);
consumer.on(consumer.events.CRASH, () => report('lost', owned.splice(0)));
consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
  revoke();
  owned = [...(payload.memberAssignment[topic] ?? [])];
  report('assigned', owned);
});
await consumer.connect();
await consumer.subscribe({ topics: [topic], fromBeginning: true });
report('joins');
await consumer.run({
  eachMessage: async ({ partition, message }) => report('read', [`${partition}:${message.offset}`]),
});
await once(process.stdin.resume(), 'end');
await consumer.disconnect();
