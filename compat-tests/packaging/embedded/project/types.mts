/** Compiled, not run: the declarations as an ES module sees them. */
import { type ConsumedMessage, type EmbeddedBroker, type Fault, KafkaError, startBroker, startCluster } from 'samsa-kafka';
import { apis, type ErrorName, errorName } from 'samsa-kafka/protocol';
import { type Handler, queue, Reject } from 'samsa-kafka/queue';

export async function greet(): Promise<string | undefined> {
  await using broker: EmbeddedBroker = await startBroker({
    ...{ configs: { 'num.partitions': 3 }, storage: 'memory', logger: console },
    topics: { orders: 3, customers: { configs: { 'cleanup.policy': 'compact' } } },
  });
  const listGroups = apis.find(({ request }) => request.name === 'ListGroupsRequest')!;
  await broker.client.request(listGroups, 5, {});
  const groups: number = await broker.waitFor(async () => 1, { timeout: 1_000, interval: 10 });
  // @ts-expect-error it is called timeout
  await broker.waitFor(() => groups, { timeoutMs: 1 });
  const { offset } = await broker.produce('t', { key: 'k', value: 'v', headers: { h: 'x' } });
  const fault: Fault = { api: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', count: 1, optional: true };
  const fired: number = broker.faults.inject(fault).fired;
  const messages: ConsumedMessage[] = await broker.consume('t', { offset: offset + fired });
  const header: string | undefined = messages[0]?.headers.h?.toString();
  await broker.produce('copy', messages);
  for await (const message of broker.stream('t')) return message.value?.toString() ?? header;
  const name: ErrorName = errorName(new KafkaError('NOT_CONTROLLER', 'why').errorCode);
  // @ts-expect-error there is no such error
  broker.faults.inject({ error: 'NO_SUCH_ERROR' });
  // @ts-expect-error a topic has a name
  await broker.produce(1, { value: 'v' });
  return messages[0]?.key?.toString() ?? name;
}

export async function fail(): Promise<string[]> {
  await using cluster = await startCluster({ topics: { orders: 3 }, logger: console });
  await cluster.kill(1);
  await cluster.isolate(await cluster.leaderOf('orders', 2), { fromClients: true });
  await cluster.clock.advance(1);
  // @ts-expect-error a broker is named by its ID
  await cluster.kill('1');
  return cluster.addresses;
}

export async function work(broker: EmbeddedBroker): Promise<void> {
  const send: Handler<{ to: string }> = ({ json, signal }) => {
    if (!json().to.includes('@')) throw new Reject('no address', { cause: signal.reason });
  };
  await using emails = queue<{ to: string }>('emails', { brokers: ['localhost:9092'], ssl: true, attempts: 3 });
  emails.process(send, { concurrency: 10 }).on('failed', (message, error) => [message.json().to, error.message]);
  // @ts-expect-error it has another type
  await emails.add({ too: 'ada' });
  // @ts-expect-error there is no such event
  emails.process(send).on('complete', () => {});
  // A program can take either queue.
  const embedded: typeof emails = broker.queue<{ to: string }>('emails');
  embedded.process(send);
}
