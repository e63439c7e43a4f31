import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { sharedHttp } from './support.ts';

const startHttp = sharedHttp();

/** Starts with a topic `t` of two messages, which group `g` has read. */
async function started() {
  const { call } = await startHttp();
  await call('POST', '/topics', { name: 't', partitions: 1 });
  const produce = (value: string) => call('POST', '/produce', { topic: 't', value });
  for (const value of 'ab') await produce(value);
  await call('POST', '/groups/g/offsets', { topic: 't', to: 'latest' });

  const send = (method: string, path: string, body: object | undefined, extra: Record<string, string | boolean>) => {
    const query = new URLSearchParams(
      Object.entries(extra).map(([name, value]): [string, string] => [name, `${value}`]),
    );
    return body === undefined ? call(method, `${path}?${query}`) : call(method, path, { ...body, ...extra });
  };
  // A group's rates appear after a while, without any change.
  const read = async (path: string) =>
    JSON.stringify((await call('GET', path)).body, (key, value) => (key.endsWith('PerSecond') ? undefined : value));
  const state = () => Promise.all(['/topics/t', '/groups/g', '/users', '/quotas'].map(read));
  return { call, produce, send, state };
}

test.each<[string, string, object?]>([
  ['DELETE', '/topics/t'],
  ['DELETE', '/topics/t/messages'],
  ['DELETE', '/groups/g'],
  ['PATCH', '/topics', { topics: ['t'], partitions: 2 }],
  ['PATCH', '/topics/t/configs', { configs: { 'retention.ms': '1 day' } }],
  ['POST', '/groups/g/offsets', { to: 'earliest' }],
  ['PUT', '/users/ann', { password: 'secret' }],
  ['PATCH', '/quotas', { user: 'ann', values: { producer_byte_rate: 1024 } }],
])('%s %s changes nothing for a preview or another plan, and applies its own plan', async (method, path, body) => {
  const { send, state } = await started();
  const before = await state();
  const { plan } = (await send(method, path, body, { preview: true })).body;
  expect(plan.steps).not.toEqual([]);

  for (const other of ['', 'other', 'other;0:x;;:1', `${plan.id};9:9`]) {
    expect((await send(method, path, body, { plan: other })).status).toBe(412);
  }
  expect(await state()).toEqual(before);

  expect((await send(method, path, body, { plan: plan.id })).status).toBeLessThan(300);
  await expect.poll(state).not.toEqual(before);
});

test('a plan to empty a topic keeps later messages, and does not apply to a re-created topic', async () => {
  const { call, produce, send } = await started();
  const empty = (extra: Record<string, string | boolean>) => send('DELETE', '/topics/t/messages', undefined, extra);
  const { plan } = (await empty({ preview: true })).body;
  const { plan: unconfirmed } = (await empty({ preview: true })).body;
  await produce('c');
  expect((await empty({ plan: plan.id })).body).toEqual({
    partitions: [{ partition: 0, outcome: 'deleted', earliest: 2 }],
  });

  await call('DELETE', '/topics/t');
  for (const value of 'xyz') await produce(value);
  expect((await empty({ plan: unconfirmed.id })).status).toBe(412);
  expect((await empty({ plan: plan.id })).status).toBe(200);
  expect((await call('GET', '/topics/t')).body.partitions).toMatchObject([{ earliest: 0, latest: 3 }]);
});

test('a busy topic with too many partitions to pin can be emptied, and the plan says that later messages go too', async () => {
  const { call } = await startHttp();
  await call('POST', '/topics', { name: 'wide', partitions: 301 });
  const produce = () => call('POST', '/produce', { topic: 'wide', partition: 0, value: 'a' });
  const preview = async () => (await call('DELETE', '/topics/wide/messages?preview=true')).body.plan;
  const confirm = ({ id }: { id: string }) => call('DELETE', `/topics/wide/messages?plan=${id}`);

  const ofEmptyTopic = await preview();
  await produce();
  expect((await confirm(ofEmptyTopic)).status).toBe(412);

  const plan = await preview();
  expect(plan.steps).toEqual([expect.stringContaining('including those that arrive until you confirm')]);
  await produce();
  expect((await confirm(plan)).body.partitions[0]).toEqual({ partition: 0, outcome: 'deleted', earliest: 2 });
});

test.each([
  [{}, { 'retention.ms': 7 }, ['Records older than 7 ms']],
  [{}, { 'retention.ms': '30 days' }, []],
  [{ 'retention.ms': -1 }, { 'retention.ms': null }, ['Records older than 7 days']],
  [{}, { 'retention.bytes': '1 MB' }, ['larger than 1 MB']],
  [{}, { 'cleanup.policy': 'compact' }, ['All but the last record']],
  [{}, { 'max.message.bytes': '2 MB' }, []],
])('with %j, both ways to set %j report the same losses', async (first, configs, losses) => {
  const { call } = await startHttp();
  await call('POST', '/topics', { name: 't', configs: first });
  const wanted = losses.map((loss) => expect.stringContaining(loss));
  expect((await call('PATCH', '/topics/t/configs', { configs, preview: true })).body.plan.losses).toEqual(wanted);
  expect((await call('PATCH', '/topics', { topics: ['*'], configs, preview: true })).body.plan.losses).toEqual(wanted);
});

test.each([
  [{ user: '*' }, 'each user'],
  [{ user: 'User:ann ', clientId: 'app' }, 'user "ann" with client-id "app"'],
])('the plan of a quota for %j names who is limited', async (owner, meant) => {
  const { call } = await startHttp();
  const { body } = await call('PATCH', '/quotas', { ...owner, values: { producer_byte_rate: 1024 }, preview: true });
  expect(body.plan.steps).toEqual([`For ${meant}: producer_byte_rate no limit → 1 KB`]);
});

test.each([0, -5])('the plan of a quota of %i is refused, as the quota would be', async (rate) => {
  const { call } = await startHttp();
  const quota = { user: 'ann', values: { producer_byte_rate: rate } };
  const applied = await call('PATCH', '/quotas', quota);
  expect(applied.status).toBe(400);
  expect((await call('PATCH', '/quotas', { ...quota, preview: true })).body).toEqual(applied.body);
});

test('the plan of a new user names the quotas that the name already has', async () => {
  const { call } = await startHttp();
  await call('PATCH', '/quotas', { user: 'ann', values: { producer_byte_rate: 1024 } });
  const { plan } = (await call('PUT', '/users/ann', { password: 'secret', preview: true })).body;
  expect(plan.warnings).toEqual(['The name ann already has 1 quota, which will apply to this user.']);
});

test('a change that is previewed again is applied again, and so is a confirmation with another body', async () => {
  const { call, send } = await started();
  const body = { configs: { 'retention.ms': '1 day' } };
  for (let round = 0; round < 2; round++) {
    const { plan } = (await send('PATCH', '/topics/t/configs', body, { preview: true })).body;
    await send('PATCH', '/topics/t/configs', body, { plan: plan.id });
    expect((await call('GET', '/topics/t')).body.configs).toEqual({ 'retention.ms': '86400000' });

    const removal = { configs: { 'retention.ms': null } };
    expect((await send('PATCH', '/topics/t/configs', removal, { plan: plan.id })).status).toBe(412);
    await call('PATCH', '/topics/t/configs', removal);
  }
});

test('beforeTime keeps the messages from that time on', async () => {
  const { call } = await startHttp();
  const records = [3, 1].map((hours) => ({ value: 'a', timestamp: Date.now() - hours * 3_600_000 }));
  await call('POST', '/produce', { topic: 't', records });
  expect((await call('DELETE', '/topics/t/messages?beforeTime=soon')).status).toBe(400);
  expect((await call('DELETE', '/topics/t/messages?beforeTime=2h')).body.partitions).toMatchObject([{ earliest: 1 }]);
});

test('the CLI shows the same losses, and asks again if the plan changes while its prompt is open', async () => {
  await using broker = await startBroker();
  const samsa = (line: string, options = {}) => cli(broker.port, line.split(' '), options);
  await samsa('topic create t');
  for (const line of [
    'topic alter t -c retention.ms=7 --dry-run',
    'config set topic t retention.ms=7 --validate-only',
  ]) {
    expect((await samsa(line)).stderr).toContain('Records older than 7 ms will be deleted');
  }

  async function* typing() {
    await samsa('produce t', { stdin: 'a\n' });
    yield 'yes\n';
  }
  const stdin = Object.assign(Readable.from(typing(), { highWaterMark: 0 }), { isTTY: true });
  const { code, stderr } = await samsa('topic delete t', { stdin });
  expect(stderr).toMatch(/t has no records.*plan has changed.*1 offset so far/s);
  expect(code).toBe(1);
  expect((await samsa('topic describe t')).code).toBe(0);
});
