/** Every broker serves HTTP for all partitions, groups and transactions, including those hosted by other brokers. */
import { expect, onTestFinished, test } from 'vitest';
import { startCluster } from '../../../src/embedded/start-cluster.ts';
import { EventReader } from './event-reader.ts';
import { Client } from './websocket-client.ts';

test('every broker of a cluster serves all topics over HTTP', { tags: 'long' }, async () => {
  const cluster = await startCluster({
    topics: { orders: 3 },
    // Each broker coordinates some of the groups and transactions.
    configs: {
      'http.listeners': 'http://127.0.0.1:0',
      'offsets.topic.num.partitions': 3,
      'transaction.state.log.num.partitions': 3,
    },
  });
  onTestFinished(() => cluster.close());
  const leaders = await Promise.all([0, 1, 2].map((partition) => cluster.leaderOf('orders', partition)));
  expect(new Set(leaders.map(({ nodeId }) => nodeId)).size).toBe(3);

  const written: string[] = [];
  for (const { httpUrl, nodeId } of cluster.brokers) {
    const get = async (path: string) => Object(await (await fetch(`${httpUrl}${path}`)).json());
    const post = async (path: string, body: object) => {
      const headers = { 'content-type': 'application/json' };
      const response = await fetch(`${httpUrl}${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
      expect(`${response.status} ${response.ok ? '' : await response.text()}`).toBe('200 ');
    };
    const records = [0, 1, 2].map((partition) => ({ topic: 'orders', partition, value: `${nodeId}-${partition}` }));
    await post('/produce', { topic: 'orders', records: records.map(({ topic: _, ...record }) => record) });
    await post('/transaction', { records: records.map((each) => ({ ...each, value: `${each.value} together` })) });
    written.push(...records.flatMap(({ value }) => [value, `${value} together`]));

    const { messages } = await get('/consume?topic=orders');
    expect(messages.map(({ value }: { value: string }) => value).sort()).toEqual([...written].sort());
    const events = await EventReader.open(`${httpUrl}/topics/orders/stream?offset=earliest`);
    const streamed: string[] = [];
    while (streamed.length < written.length) {
      const data = (await events.next())?.data;
      if (data) streamed.push(JSON.parse(data).value);
    }
    expect(streamed.sort()).toEqual([...written].sort());
    for (const group of ['readers', 'writers', 'others', 'more']) {
      const member = await Client.open(`${httpUrl}/topics/orders/consume/ws?group=${group}-${nodeId}&offset=earliest`);
      member.send({ type: 'permit', count: 1 });
      const received = await member.until(({ value }) => value !== undefined);
      expect(written).toContain(received.at(-1).value);
    }
    expect((await get('/topics/orders')).partitions).toHaveLength(3);
    const newest = await get('/consume?topic=orders&order=newest');
    expect(newest.messages.map(({ value }: { value: string }) => value).sort()).toEqual([...written].sort());
    const { topics } = await get('/topics?sizes=true');
    const orders = topics.find(({ name }: { name: string }) => name === 'orders');
    // The count includes transaction markers: each transaction writes one to each partition.
    expect(orders.written).toBe(written.length + 3 * (written.length / 6));
    expect(orders.bytes).toBeGreaterThan(0);
    expect((await get('/broker')).id).toBe(nodeId);
    expect(await (await fetch(`${httpUrl}/metrics`)).text()).toContain('kafka_');
  }
  const lists = cluster.brokers.map(async ({ httpUrl }) => Object(await (await fetch(`${httpUrl}/groups`)).json()));
  const [{ groups }, ...others] = await Promise.all(lists);
  expect(groups).toHaveLength(12);
  // Ages and rates change from one request to the next.
  const lasting = groups.map(({ timeLagMs, inPerSecond, outPerSecond, ...rest }: Record<string, unknown>) => rest);
  for (const other of others) expect(other.groups).toMatchObject(lasting);
  for (const { group, members } of groups) {
    expect(members).toBe(1);
    const coordinators = cluster.brokers.map(
      async ({ httpUrl }) => Object(await (await fetch(`${httpUrl}/groups/${group}`)).json()).coordinator,
    );
    expect(new Set(await Promise.all(coordinators)).size).toBe(1);
  }
});

test('a topic can be described while one of its partitions has no leader', { tags: 'long' }, async () => {
  const cluster = await startCluster({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  onTestFinished(() => cluster.close());
  const { httpUrl } = cluster.brokers[0]!;
  const headers = { 'content-type': 'application/json' };
  const topic = { name: 'thin', partitions: 3, replicationFactor: 1 };
  await fetch(`${httpUrl}/topics`, { method: 'POST', headers, body: JSON.stringify(topic) });
  await cluster.kill(3);
  const describe = async () => {
    const response = await fetch(`${httpUrl}/topics/thin`);
    const { partitions = [] } = Object(await response.json());
    return partitions.map(({ leader, latest }: { leader: number; latest: number | null }) => [leader, latest]);
  };
  await expect.poll(describe).toContainEqual([-1, null]);
  expect((await describe()).filter(([, latest]: [number, number | null]) => latest === 0)).toHaveLength(2);
});
