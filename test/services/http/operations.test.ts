/**
 * Tests the HTTP API for cluster operations. The effects of the operations are tested through the CLI in
 * `test/cli/commands/admin.test.ts`.
 */
import { expect, onTestFinished, test } from 'vitest';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startCluster } from '../../../src/embedded/start-cluster.ts';
import { cli } from '../../cli/commands/support.ts';

const NO_THROTTLES = { brokers: [], topics: [] };

async function started(brokers: number) {
  const configs = { 'http.listeners': 'http://127.0.0.1:0', 'replica.fetch.max.bytes': 1024 };
  const cluster = await startCluster({ brokers, configs });
  onTestFinished(() => cluster.close());
  const through = (id: number) => async (method: string, path: string, body?: object) => {
    // Each request uses its own connection, which closes after the response.
    const headers = { 'content-type': 'application/json', connection: 'close' };
    const url = `${cluster.brokers[id - 1]!.httpUrl}${path}`;
    const response = await fetch(url, { method, headers, body: JSON.stringify(body) ?? null });
    return { status: response.status, ...JSON.parse((await response.text()) || '{}') };
  };
  const call = through(1);
  const shows = (path: string, wanted: object) => expect.poll(() => call('GET', path)).toMatchObject(wanted);
  const ends = (state: string) => shows('/cluster/operation', { operation: { state } });
  await call('POST', '/topics', { name: 'orders', partitions: 1, replicationFactor: 1 });
  return { cluster, through, call, shows, ends };
}

test('operations can be previewed, and keep running after the request that started them has ended', async () => {
  const { call, shows, ends } = await started(3);
  expect(await call('GET', '/cluster/operation')).toEqual({ status: 200, operation: null });
  const wish = { topics: ['ord*'], replicationFactor: 3, configs: { 'retention.ms': '1 hour' } };
  const configs = [{ name: 'retention.ms', from: null, to: '3600000' }];
  const topics = [{ topic: 'orders', partitions: null, replicationFactor: { from: 1, to: 3 }, configs }];
  expect(await call('PATCH', '/topics', { ...wish, preview: true })).toMatchObject({ topics, changed: false });
  expect(await call('GET', '/topics/orders')).toMatchObject({ replicationFactor: 1 });
  expect(await call('PATCH', '/topics', wish)).toMatchObject({ status: 202, state: 'running' });
  await shows('/cluster/operation', { operation: { state: 'done', moves: 1, done: 1, error: null } });
  await shows('/topics/orders', { replicationFactor: 3, configs: { 'retention.ms': '3600000' } });

  const file = {
    version: 1,
    partitions: [{ topic: 'orders', partition: 0, replicas: [3, 2], log_dirs: ['any', 'any'] }],
  };
  expect(await call('POST', '/cluster/moves', file)).toMatchObject({ status: 202 });
  await ends('done');
  await shows('/topics/orders', { partitions: [{ leader: 3, replicas: [3, 2] }] });
  await shows('/cluster/controllers', { controllers: [1, 2, 3].map((node) => ({ node, isVoter: true })) });

  const off = { direction: 'downgrade', levels: { 'streams.version': 0 } };
  const changes = { features: [{ feature: 'streams.version', from: 1, to: 0 }], changed: false };
  await expect.poll(() => call('PATCH', '/cluster/features', { ...off, preview: true })).toMatchObject(changes);
  await call('PATCH', '/cluster/features', off);
  await shows('/cluster/features', {
    features: expect.arrayContaining([{ feature: 'streams.version', min: 0, max: 1, level: 0 }]),
  });

  await call('PUT', '/cluster/throttles', { throttle: '1 KB', topics: ['*'] });
  await shows('/cluster/throttles', {
    brokers: Array(3).fill({ leader: 1024 }),
    topics: [{ topic: 'orders', leader: '*' }],
  });
  await call('POST', '/cluster/throttles/remove', {});
  await shows('/cluster/throttles', NO_THROTTLES);
});

test('no reassignments or throttles are left behind when an operation is stopped, or when the broker that runs it shuts down', {
  tags: 'long',
}, async () => {
  const { cluster, through, call, shows, ends } = await started(4);
  const to = (id: number, throttle = '1') => ({
    partitions: [{ topic: 'orders', partition: 0, replicas: [id] }],
    throttle,
  });
  await call('POST', '/cluster/moves', to(2, '1GB'));
  await ends('done');
  for (let at = 0; at < 20; at++) await cluster.produce('orders', { value: systemRandom.bytes(2000) });
  const stops = [
    async () => {
      expect(await call('POST', '/cluster/balance', {})).toMatchObject({ status: 409 });
      expect(await call('DELETE', '/cluster/operation')).toMatchObject({ operation: { state: 'stopping' } });
      await ends('stopped');
    },
    () => cluster.stop(4),
  ];
  for (const [at, stop] of stops.entries()) {
    expect(await through(at === 0 ? 1 : 4)('POST', '/cluster/moves', to(3))).toMatchObject({ status: 202 });
    await shows('/cluster/moves', { moves: [{ topic: 'orders', from: [2], to: [3] }] });
    await shows('/cluster/throttles', { topics: [{ topic: 'orders', follower: '0:3' }] });
    await stop();
    await shows('/cluster/moves', { moves: [] });
    await shows('/cluster/throttles', NO_THROTTLES);
    await shows('/topics/orders', { partitions: [{ replicas: [2] }] });
  }

  await expect
    .poll(() => call('POST', '/cluster/nodes/4/replacement', { preview: true }))
    .toMatchObject({ steps: ['node 4 must start with an empty disk'] });
  await call('POST', '/cluster/nodes/4/replacement', {});
  await shows('/cluster/operation', { operation: { steps: [expect.stringContaining('waiting for it to come up')] } });
  await call('DELETE', '/cluster/operation');
  await ends('stopped');

  const preview = { steps: ['node 4 is unregistered when it has stopped'], changed: false };
  expect(await call('POST', '/cluster/nodes/4/removal', { preview: true })).toMatchObject(preview);
  await call('POST', '/topics', { name: 'wide', partitions: 3, replicationFactor: 1 });
  const partitions = [0, 1, 2].map((partition) => ({ topic: 'wide', partition, replicas: [2] }));
  await call('POST', '/cluster/moves', { partitions });
  await ends('done');
  await shows('/cluster', { nodes: [0, 4, 0, 0].map((replicas) => ({ replicas })) });
  expect((await call('POST', '/cluster/balance', { preview: true })).moves).toHaveLength(2);
  expect(await call('POST', '/cluster/balance', {})).toMatchObject({ status: 202, title: 'Balance' });
  await ends('done');
  await shows('/cluster', { nodes: [1, 2, 1, 0].map((replicas) => ({ replicas })) });
  expect(await call('POST', '/cluster/nodes/4/removal', {})).toMatchObject({ status: 202 });
  await shows('/cluster', { nodes: [{ id: 1 }, { id: 2 }, { id: 3 }] });
});

test('an operation that a restart interrupts is reported until it is finished or dismissed', async () => {
  const { cluster, through, call, shows, ends } = await started(2);
  const [{ leader }] = (await call('GET', '/topics/orders')).partitions;
  const target = 3 - leader;
  for (let at = 0; at < 20; at++) await cluster.produce('orders', { value: systemRandom.bytes(2000) });
  const findings = async (): Promise<Finding[]> => (await through(2)('GET', '/cluster')).findings ?? [];
  const interruptions = async () => (await findings()).filter(({ text }) => text.includes('interrupted'));

  const interrupt = async (to: number): Promise<void> => {
    const body = { partitions: [{ topic: 'orders', partition: 0, replicas: [to] }], throttle: '1' };
    await expect.poll(() => call('POST', '/cluster/moves', body)).toMatchObject({ status: 202 });
    await shows('/cluster/moves', { moves: [{ to: [to] }] });
    expect(await interruptions()).toEqual([]);

    await cluster.restart(1);
    const request = { method: 'POST', path: '/cluster/moves', body };
    await shows('/cluster/operation', {
      operation: { title: 'Partition reassignment', state: 'interrupted', request },
    });
    await expect.poll(interruptions).toMatchObject([{ status: 'warning' }]);
  };

  await interrupt(target);
  const { method, path, body } = (await call('GET', '/cluster/operation')).operation.request;
  await expect.poll(() => call(method, path, { ...body, preview: true })).toMatchObject({ moves: [{ to: [target] }] });
  await call(method, path, { ...body, throttle: '1GB' });
  await ends('done');
  await shows('/topics/orders', { partitions: [{ replicas: [target] }] });
  await cluster.restart(1);
  expect(await call('GET', '/cluster/operation')).toEqual({ status: 200, operation: null });

  await interrupt(leader);
  const [command] = (await interruptions())[0]!.commands!;
  expect(command!.command).toContain('config unset broker 1 samsa.unfinished.operation');
  await call('DELETE', '/cluster/operation');
  await shows('/cluster/operation', { operation: null });
  expect(await interruptions()).toEqual([]);
});

test('a stored operation can name only the routes of operations, and the command in its finding removes it', async () => {
  const { cluster, shows } = await started(1);
  const samsa = (...args: string[]) => cli(Number(cluster.brokers[0]!.address.split(':')[1]), ['config', ...args]);
  const stored = { title: 'Balance', startedMs: 1, request: { method: 'POST', path: '/acls', body: {} } };

  await samsa('set', 'broker', '1', `samsa.unfinished.operation=${JSON.stringify(stored)}`);
  await shows('/cluster/operation', { operation: { state: 'interrupted', request: null } });
  await samsa('unset', 'broker', '1', 'samsa.unfinished.operation');
  await shows('/cluster/operation', { operation: null });
});
