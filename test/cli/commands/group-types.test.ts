/** Tests `samsa group` with consumer (KIP-848) and streams groups. */
import { expect, test } from 'vitest';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { cli } from './support.ts';

/**
 * Starts a broker with a four-partition `orders` topic. Returns a function that runs `samsa group` and returns its
 * output lines.
 */
async function start() {
  const { port, connect } = await startTestBroker();
  const client = await connect();
  await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 4, replicationFactor: 1 }] });
  await cli(port, ['consume', 'orders', '-G', 'idle', '-e']);
  const group = async (...args: string[]) =>
    (await cli(port, ['group', ...args])).stdout.split('\n').map((line) => line.trim().replace(/ +/g, ' '));
  return { client, group };
}

test("samsa group shows a consumer group's target assignment, and can filter the list of groups", async () => {
  const { client, group } = await start();
  const join = { groupId: 'g', rebalanceTimeoutMs: 60_000, subscribedTopicNames: ['orders'], topicPartitions: [] };
  for (const memberId of ['a', 'b']) await client.request(api.consumerGroupHeartbeat, 1, { ...join, memberId });
  const lines = await group('describe', 'g');
  expect(lines[0]).toBe('g consumer Reconciling epoch 3 2 members lag 0');
  expect(lines.slice(-4, -1)).toEqual([
    'MEMBER CLIENT EPOCH PARTITIONS TARGET',
    expect.stringMatching(/^a \S+ 2 orders 0-3 orders 0-1$/),
    expect.stringMatching(/^b \S+ 3 none orders 2-3$/),
  ]);
  expect((await group('list', '--state', 'empty')).slice(1)).toEqual(['idle consumer consumer Empty 1 0 0', '']);
  expect((await group('list', '--type', 'classic')).slice(1)).toEqual(['']);
});

test("samsa group shows a streams group's tasks and their input partitions", async () => {
  const { client, group } = await start();
  const topology = { subtopologies: [{ subtopologyId: '0', sourceTopics: ['orders'] }] };
  const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] };
  const join = { groupId: 'g', memberId: 'a', rebalanceTimeoutMs: 60_000, topology, ...tasks };
  await client.request(api.streamsGroupHeartbeat, 1, join);
  const lines = await group('describe', 'g');
  expect(lines[0]).toMatch(/^g streams Stable epoch \d 1 member/);
  expect(lines[1]).toMatch(/^last rebalance .* ago, because \S+ joined$/);
  expect(lines[3]).toBe('orders 0 - 0 0 a /127.0.0.1');
  expect(lines.slice(-3, -1)).toEqual([
    'MEMBER CLIENT EPOCH PARTITIONS ACTIVE',
    expect.stringMatching(/^a \S+ \d orders 0-3 0_0,0_1,0_2,0_3$/),
  ]);
});
