import { expect, it } from 'vitest';
import { startHttp } from './support.ts';

it('GET /cluster/mirrors lists the mirror topics, and HTTP producers cannot write to those topics', async () => {
  const samsa = await startHttp();
  expect((await samsa.call('GET', '/cluster/mirrors')).body).toEqual({ mirrors: [] });
  await samsa.call('POST', '/topics', { name: 'orders', configs: { 'samsa.mirror.name': 'old' } });
  expect((await samsa.call('GET', '/cluster/mirrors')).body.mirrors).toMatchObject([
    { name: 'old', state: 'paused', lag: null, topics: [{ topic: 'orders', partitions: 1, state: 'paused' }] },
  ]);
  const { body } = await samsa.call('POST', '/produce', { topic: 'orders', value: 'tea' });
  expect(JSON.stringify(body)).toContain('read-only until its mirror is promoted');
});
