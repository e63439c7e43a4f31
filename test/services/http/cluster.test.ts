/** Tests the `/cluster` routes and the management of replicas and leaders in a three-node cluster. */
import { expect, onTestFinished, test } from 'vitest';
import { startCluster } from '../../../src/embedded/start-cluster.ts';

test('a cluster can be monitored and administered through one broker', { tags: 'long' }, async () => {
  const cluster = await startCluster({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  onTestFinished(() => cluster.close());
  const call = async (method: string, path: string, body?: object) => {
    const init = { method, headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) ?? null };
    const response = await fetch(`${cluster.brokers[0]!.httpUrl}${path}`, init);
    const text = await response.text();
    expect(response.ok, text).toBe(true);
    return text === '' ? undefined : JSON.parse(text);
  };
  const first = async (topic: string) => (await call('GET', `/topics/${topic}`)).partitions[0];
  const reassign = async (topic: string, replicas: number[]) => {
    await call('POST', '/cluster/moves', { partitions: [{ topic, partition: 0, replicas }] });
    await expect.poll(() => call('GET', '/cluster/operation')).toMatchObject({ operation: { state: 'done' } });
  };
  const health = async () => {
    const { nodes, findings } = await call('GET', '/cluster');
    return { nodes, texts: findings.map(({ text }: { text: string }) => text) };
  };

  for (const name of ['thin', 'safe']) await call('POST', '/topics', { name, partitions: 1, replicationFactor: 1 });
  await reassign('thin', [3]);
  await expect.poll(() => first('thin')).toMatchObject({ leader: 3, replicas: [3] });
  await call('PATCH', '/topics', { topics: ['safe'], replicationFactor: 3 });
  await expect.poll(() => call('GET', '/cluster/operation')).toMatchObject({ operation: { state: 'done' } });
  await expect.poll(async () => (await first('safe')).inSyncReplicas).toHaveLength(3);
  for (const replicas of [
    [2, 1, 3],
    [3, 2, 1],
  ]) {
    await reassign('safe', replicas);
    await expect.poll(() => first('safe')).toMatchObject({ leader: replicas[0], replicas });
  }
  await call('PATCH', '/cluster/brokers/2/configs', { configs: { 'log.retention.ms': '1 hour' } });
  const { configs } = await call('GET', '/cluster/brokers/2/configs');
  expect(configs).toContainEqual(expect.objectContaining({ name: 'log.retention.ms', value: '3600000' }));
  const reported = [1, 2, 3].map((id) => ({ id, history: { intervalMs: 10_000 } }));
  await expect.poll(() => call('GET', '/cluster/history')).toMatchObject({ brokers: reported });

  const { address } = cluster.brokers[2]!;
  await cluster.kill(3);
  await expect.poll(health).toMatchObject({
    nodes: [{ state: 'up' }, { state: 'up' }, { id: 3, state: 'down', leads: 0, behind: 2, address }],
    texts: expect.arrayContaining(['1 partition without a leader: thin-0', expect.stringMatching(/^broker 3 is down/)]),
  });
  expect((await call('GET', '/topics')).topics).toMatchObject([
    { name: 'safe', offline: 0, underReplicated: 1 },
    { name: 'thin', offline: 1, underReplicated: 0 },
  ]);

  await call('POST', '/cluster/nodes/3/replacement', {});
  await cluster.restart(3);
  const replaced = { title: 'Replacement of node 3', state: 'done' };
  await expect.poll(() => call('GET', '/cluster/operation')).toMatchObject({ operation: replaced });
  await expect.poll(async () => (await first('safe')).inSyncReplicas).toHaveLength(3);
  await call('POST', '/cluster/elections', {});
  await expect.poll(() => first('safe')).toMatchObject({ leader: 3 });

  await reassign('thin', [2, 3]);
  await expect.poll(async () => (await first('thin')).inSyncReplicas).toHaveLength(2);
  await cluster.kill(3);
  await expect.poll(() => first('thin')).toMatchObject({ inSyncReplicas: [2] });
  // Once the controller quorum is lost, no broker can be fenced.
  await cluster.kill(2);
  await expect.poll(health).toMatchObject({
    texts: expect.arrayContaining([
      expect.stringMatching(/^broker 2 is not responding/),
      expect.stringMatching(/^broker 3 is down/),
      expect.stringMatching(/^cannot describe the controller quorum/),
    ]),
  });

  // Broker 3 may be missing messages, so it becomes leader only through an unclean election.
  await cluster.restart(3);
  await expect.poll(health).toMatchObject({ nodes: [{ state: 'up' }, { state: 'down' }, { state: 'up' }] });
  expect(await first('thin')).toMatchObject({ leader: -1 });
  const elect = async (unclean: boolean) =>
    (await call('POST', '/cluster/elections', { topic: 'thin', unclean })).partitions;
  expect(await elect(false)).toMatchObject([{ topic: 'thin', partition: 0, to: null, error: expect.any(String) }]);
  expect(await elect(true)).toEqual([{ topic: 'thin', partition: 0, from: null, to: 3, error: null }]);
  await expect.poll(() => first('thin')).toMatchObject({ leader: 3 });
});
