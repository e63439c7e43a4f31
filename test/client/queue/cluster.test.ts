/** Starts a three-broker cluster for queue workers. */
import { expect, onTestFinished, test } from 'vitest';
import { startCluster } from '../../../src/index.ts';
import { ALICE, ask, PLAIN } from '../../services/http/logins.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

async function start(configs = {}) {
  const cluster = await startCluster({ topics: { jobs: 3 }, configs });
  onTestFinished(() => cluster.close());
  return cluster;
}

test('a worker with concurrency 1 fetches from three partition leaders in turn and does not prefetch', {
  tags: 'long',
}, async () => {
  const cluster = await start();
  const jobs = cluster.queue('jobs');
  const held: string[] = [];
  await jobs.process((message) => new Promise(() => held.push(message.text()))).ready();
  await jobs.send([0, 1, 2].map((partition) => ({ partition, value: `${partition}` })));
  await expect.poll(() => held).toHaveLength(1);
  const done: [string, number][] = [];
  jobs.process((message) => done.push([message.text(), message.deliveryCount]));
  await expect.poll(() => done).toHaveLength(2);
  expect([...done, [held[0], 1]].sort()).toEqual([0, 1, 2].map((value) => [`${value}`, 1]));
});

test('waitForQueue waits until the messages on all partition leaders have been processed', async () => {
  const cluster = await start();
  const jobs = cluster.queue('jobs');
  await jobs.send([0, 1, 2].map((partition) => ({ partition, value: `${partition}` })));
  const held: (() => void)[] = [];
  jobs.process(() => new Promise<void>((end) => held.push(end)), { concurrency: 3 });
  await expect.poll(() => held).toHaveLength(3);
  expect(await jobs.counts()).toEqual({ waiting: 0, active: 3, delayed: 0, dead: 0 });
  for (const end of held.slice(1)) end();
  await expect.poll(async () => (await jobs.counts()).active).toBe(1);
  await expect(cluster.waitForQueue('jobs', 1)).rejects.toThrow();
  held[0]!();
  expect(await cluster.waitForQueue('jobs', POLL_TIMEOUT_MS)).toEqual({ waiting: 0, active: 0, delayed: 0, dead: 0 });
});

test('killing each broker in turn loses no messages and never redelivers an acknowledged one', {
  tags: 'long',
}, async () => {
  const cluster = await start();
  const jobs = cluster.queue<number>('jobs', { attempts: 10 });
  const handled = new Set<number>();
  const confirmed = new Set<number>();
  const repeated: number[] = [];
  for (const concurrency of [1, 4, 8]) {
    const handle = async (message: { json(): number }): Promise<void> => {
      if (confirmed.has(message.json())) repeated.push(message.json());
      await new Promise(setImmediate);
      handled.add(message.json());
    };
    const worker = jobs.process(handle, { concurrency });
    worker.on('completed', (message) => confirmed.add(message.json()));
    for (const event of ['lost', 'warning'] as const) worker.on(event, () => {});
  }
  let sent = 0;
  const send = () => jobs.send(Array.from({ length: 150 }, () => ({ partition: sent % 3, value: `${sent++}` })));
  // Killing each broker in turn takes down the group coordinator, the share coordinator and every partition leader at
  // some point.
  for (const broker of cluster.brokers) {
    await send();
    await cluster.waitFor(() => handled.size > sent - 140, POLL_TIMEOUT_MS);
    await cluster.kill(broker, { wait: false });
    await send();
    await cluster.waitFor(() => handled.size === sent, POLL_TIMEOUT_MS);
    await cluster.start(broker);
    const isInSync = async () =>
      (await cluster.client.metadata(null)).topics.every(({ partitions }) =>
        partitions.every(({ isrNodes }) => isrNodes.length === 3),
      );
    await cluster.waitFor(isInSync, POLL_TIMEOUT_MS);
  }
  await jobs.close();
  expect(repeated).toEqual([]);
});

test('a worker fails over from an isolated leader, whether or not that leader still responds to clients', {
  tags: 'long',
}, async () => {
  const run = async (fromClients: boolean): Promise<void> => {
    const cluster = await start();
    const done = new Set<string>();
    const worker = cluster.queue('jobs').process((message) => done.add(message.text()));
    for (const event of ['lost', 'warning'] as const) worker.on(event, () => {});
    await worker.ready();
    // Isolate the worker's first bootstrap server.
    await cluster.isolate(1, { fromClients, wait: false });
    await cluster.produce(
      'jobs',
      [0, 1, 2].map((partition) => ({ partition, value: `${partition}` })),
    );
    // The test would time out if the worker had to wait out the timeouts of two requests to the isolated broker.
    await cluster.waitFor(() => done.size === 3, POLL_TIMEOUT_MS);
  };
  await Promise.all([run(false), run(true)]);
});

test('the HTTP API on one broker delivers messages from all leaders, and another broker reports the queue state', {
  tags: 'long',
}, async () => {
  const cluster = await start({
    'http.listeners': 'http://127.0.0.1:0',
    'listener.name.http.sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.http.plain.sasl.jaas.config': `${PLAIN} user_alice="alice's";`,
  });
  const at = (index: number, path: string, body?: object) =>
    ask({ url: cluster.brokers[index]!.httpUrl }, `/queues/jobs${path}`, ALICE, body);
  await cluster.produce(
    'jobs',
    [0, 1, 2].map((partition) => ({ partition, value: `${partition}` })),
  );
  const messages = [];
  while (messages.length < 3) messages.push(...(await at(0, '/receive?max=10&wait=20000', {})).body.messages);
  expect(messages.map(({ value, deliveryCount }) => `${value} ${deliveryCount}`).sort()).toEqual(['0 1', '1 1', '2 1']);
  expect((await at(1, '')).body).toMatchObject({ waiting: 0, inFlight: 3 });
  const receipts = messages.map(({ receipt }) => receipt);
  expect((await at(1, '/acknowledge', { receipts })).body.detail).toContain(
    'send it to the broker that delivered the message',
  );
  expect((await at(0, '/acknowledge', { receipts })).body.results).toEqual(receipts.map((receipt) => ({ receipt })));
  expect((await at(0, '/receive', {})).body.messages).toEqual([]);
  expect((await at(2, '')).body).toMatchObject({ waiting: 0, inFlight: 0 });
});
