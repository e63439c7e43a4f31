/** Every change is the same in the CLI and over HTTP. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ALTER_PARTITION_REASSIGNMENTS } from '../../../protocol/schema/45-alter-partition-reassignments.ts';
import type { Plan } from '../../../src/admin/changes/change.ts';
import { startCluster } from '../../../src/index.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';
import { cli } from './support.ts';

interface Operation {
  readonly arrange?: () => Promise<unknown>;
  readonly command: string;
  readonly request: readonly [method: string, path: string, body?: object];
  /** The start of a loss that the plan must have. */
  readonly loses?: string;
  /** What the change alters. */
  readonly state: string;
  /** Lets a long operation end. */
  readonly finish?: () => Promise<unknown>;
}

let cluster: Awaited<ReturnType<typeof startCluster>>;

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 4,
    configs: {
      'http.listeners': 'http://127.0.0.1:0',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'auto.leader.rebalance.enable': false,
      'offsets.topic.num.partitions': 1,
    },
  });
});
afterAll(() => cluster.close());

const samsa = (line: string, stdin = '') =>
  cli(Number(cluster.addresses[0]!.split(':')[1]), line.split(' '), { stdin });
const until = (check: () => Promise<unknown>) => cluster.waitFor(check, POLL_TIMEOUT_MS);

async function call(method: string, path: string, body?: object) {
  const json = body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(`${cluster.brokers[0]!.httpUrl}${path}`, { method, ...json });
  const text = await response.text();
  const isReplayed = response.headers.has('idempotency-replayed');
  return { status: response.status, body: text === '' ? undefined : JSON.parse(text), isReplayed };
}

function send([method, path, body]: Operation['request'], extra: Record<string, string>) {
  if (body !== undefined) return call(method, path, { ...body, ...extra, preview: 'preview' in extra });
  return call(method, `${path}${path.includes('?') ? '&' : '?'}${new URLSearchParams(extra)}`);
}

const read = async (path: string) => (await call('GET', path)).body;
const isIdle = async () => !['running', 'stopping'].includes((await read('/cluster/operation')).operation?.state);

async function run(...lines: string[]): Promise<void> {
  for (const line of lines) {
    await until(async () => expect(await samsa(line, 'a\nb\nc\n'), line).toMatchObject({ code: 0 }));
  }
}

async function placed(topic: string, ...replicas: string[]): Promise<void> {
  await run(`topic create ${topic} -p ${replicas.length} -r 1`);
  await run(`cluster moves start ${replicas.map((brokers, at) => `${topic}-${at}=${brokers}`).join(' ')}`);
}

async function addDeadLetters(total: number): Promise<void> {
  await call('POST', '/queues/jobs/settings', { deadLetterTopic: 'dlq.jobs' });
  await call('POST', '/produce', { topic: 'jobs', value: 'a' });
  await until(async () => {
    const { messages } = (await call('POST', '/queues/jobs/receive?wait=100')).body;
    const receipts = messages.map(({ receipt }: { receipt: string }) => receipt);
    if (receipts.length > 0) await call('POST', '/queues/jobs/acknowledge', { receipts, outcome: 'reject' });
    return (await read('/queues/jobs')).deadLetters === total;
  });
}

async function stop(id: number): Promise<void> {
  await cluster.stop(id);
  await until(async () => (await cluster.client.metadata([])).brokers.length === 3);
}

const ACL = { principal: 'User:ann', operation: 'read', resource: 'topic', name: 't' };

/** The rows run in order, on one cluster. */
const OPERATIONS: readonly Operation[] = [
  {
    arrange: () => placed('t', '1', '1', '1'),
    command: 'cluster balance --sample 0',
    request: ['POST', '/cluster/balance', {}],
    state: '/topics/t',
  },
  {
    arrange: () => run('produce t -p 0'),
    command: 'topic alter t -p 4 -c retention.ms=1d',
    request: ['PATCH', '/topics', { topics: ['t'], partitions: 4, configs: { 'retention.ms': '1d' } }],
    loses: 't: Records older than 1 day',
    state: '/topics/t',
  },
  {
    command: 'config set topic t retention.ms=1h',
    request: ['PATCH', '/topics/t/configs', { configs: { 'retention.ms': '1h' } }],
    loses: 'Records older than 1 h',
    state: '/topics/t/configs',
  },
  {
    command: 'config set broker default log.retention.ms=1d',
    request: ['PATCH', '/cluster/brokers/default/configs', { configs: { 'log.retention.ms': '1d' } }],
    loses: 'Records older than 1 day',
    state: '/cluster/brokers/default/configs',
  },
  {
    arrange: () => run('group reset g -t t:1 --to earliest'),
    command: 'group reset g --to latest',
    request: ['POST', '/groups/g/offsets', { to: 'latest' }],
    loses: 'The group skips 3 offsets',
    state: '/groups/g',
  },
  { command: 'group delete g', request: ['DELETE', '/groups/g'], loses: 'Its offsets', state: '/groups/g' },
  {
    command: 'topic empty t:0 --before 1',
    request: ['DELETE', '/topics/t/messages?partition=0&before=1'],
    loses: 'These records (1 offset)',
    state: '/topics/t',
  },
  {
    command: 'topic empty t',
    request: ['DELETE', '/topics/t/messages'],
    loses: 'These records (2 offsets)',
    state: '/topics/t',
  },
  { command: 'topic delete t', request: ['DELETE', '/topics/t'], loses: 't has no records', state: '/topics/t' },
  {
    command: 'acl add --principal ann --topic t -o read',
    request: ['POST', '/acls', { acls: [ACL] }],
    state: '/acls',
  },
  {
    command: 'user quota -u ann producer_byte_rate=1KB',
    request: ['PATCH', '/quotas', { user: 'ann', values: { producer_byte_rate: '1KB' } }],
    state: '/quotas',
  },
  { command: 'user add ann', request: ['PUT', '/users/ann', { password: 'secret' }], state: '/users' },
  { command: 'user remove ann', request: ['DELETE', '/users/ann'], loses: 'The user can no longer', state: '/users' },
  {
    command: 'acl remove --principal ann',
    request: ['DELETE', `/acls?${new URLSearchParams(ACL)}`],
    state: '/acls',
  },
  {
    arrange: () => addDeadLetters(1),
    command: 'queue discard jobs --all',
    request: ['POST', '/queues/jobs/dead-letters/discard', { all: true }],
    loses: 'Discarded records',
    state: '/queues/jobs/dead-letters',
  },
  {
    arrange: () => addDeadLetters(1),
    command: 'queue retry jobs --all',
    request: ['POST', '/queues/jobs/dead-letters/retry', { all: true }],
    state: '/queues/jobs/dead-letters',
  },
  {
    arrange: () => placed('m', '4,1,2'),
    command: 'cluster moves start m-0=4,1',
    request: ['POST', '/cluster/moves', { partitions: [{ topic: 'm', partition: 0, replicas: [4, 1] }] }],
    loses: 'm-0: 1 of 3 replicas',
    state: '/topics/m',
  },
  {
    command: 'cluster throttle set 1GB -t m',
    request: ['PUT', '/cluster/throttles', { throttle: '1GB', topics: ['m'] }],
    state: '/cluster/throttles',
  },
  {
    command: 'cluster throttle remove',
    request: ['POST', '/cluster/throttles/remove', {}],
    state: '/cluster/throttles',
  },
  {
    command: 'cluster features downgrade streams.version=0',
    request: ['PATCH', '/cluster/features', { direction: 'downgrade', levels: { 'streams.version': 0 } }],
    loses: 'Upgrades are often irreversible',
    state: '/cluster/features',
  },
  {
    arrange: () => run('cluster features upgrade kraft.version=1'),
    command: 'cluster controllers remove 3',
    request: ['PUT', '/cluster/controllers/3', { isVoter: false }],
    loses: 'A smaller quorum',
    state: '/cluster/controllers',
  },
  {
    command: 'cluster controllers add 3',
    request: ['PUT', '/cluster/controllers/3', { isVoter: true }],
    state: '/cluster/controllers',
  },
  {
    async arrange() {
      await placed('thin', '4,3');
      await stop(3);
      await cluster.produce('thin', { value: 'only on broker 4' });
      await cluster.stop(4);
      await cluster.start(3);
    },
    command: 'cluster elect thin --unclean',
    request: ['POST', '/cluster/elections', { topic: 'thin', unclean: true }],
    loses: 'An unclean election',
    state: '/topics/thin',
  },
  {
    async arrange() {
      await placed('stuck', '1');
      const topics = [{ name: 'stuck', partitions: [{ partitionIndex: 0, replicas: [1, 4] }] }];
      await cluster.client.request(ALTER_PARTITION_REASSIGNMENTS, 0, { topics });
    },
    command: 'cluster moves cancel',
    request: ['POST', '/cluster/moves/cancel', {}],
    state: '/cluster/moves',
  },
  {
    command: 'cluster replace 4',
    request: ['POST', '/cluster/nodes/4/replacement', {}],
    loses: 'The node starts with an empty disk',
    state: '/cluster/operation',
    async finish() {
      const { status, body } = await call('POST', '/cluster/balance', { preview: true });
      expect([status, body.detail]).toEqual([409, expect.stringMatching(/running: Replacement of node 4.*click Stop/)]);
      await cluster.start(4);
    },
  },
  { command: 'cluster elect m', request: ['POST', '/cluster/elections', { topic: 'm' }], state: '/topics/m' },
  {
    command: 'cluster remove 4',
    request: ['POST', '/cluster/nodes/4/removal', {}],
    loses: 'All replicas move off',
    state: '/topics/m',
    finish: () => call('DELETE', '/cluster/operation'),
  },
];

function expectSamePlan(output: { stdout: string; stderr: string }, { steps, warnings, losses }: Plan): void {
  expect(steps).not.toEqual([]);
  expect(output.stdout.split('\n').slice(0, steps.length)).toEqual(steps);
  expect(output.stderr).toBe([...warnings, ...losses].map((sentence) => `samsa: warning: ${sentence}\n`).join(''));
}

describe('a dry run shows the plan of the HTTP preview, and a repeated confirmation changes nothing', () => {
  test.each(OPERATIONS)('$command', async ({ arrange, command, request, loses, state, finish }) => {
    await arrange?.();
    let before: unknown;
    // The brokers may still be applying the previous change.
    const plan: Plan = await cluster.waitFor(async () => {
      before = await read(state);
      const dryRun = await samsa(`${command} --dry-run`);
      const { body } = await send(request, { preview: 'true' });
      expect(dryRun).toMatchObject({ code: 0 });
      expectSamePlan(dryRun, body.plan);
      expect(await read(state)).toEqual(before);
      return body.plan;
    }, POLL_TIMEOUT_MS);
    expect(plan.losses.map((loss) => loss.slice(0, loses?.length))).toEqual(loses === undefined ? [] : [loses]);

    const first = await send(request, { plan: plan.id });
    expect(first).toMatchObject({ status: expect.toSatisfy((status: number) => status < 300), isReplayed: false });
    expect(await send(request, { plan: plan.id })).toEqual({ ...first, isReplayed: true });
    await expect.poll(() => read(state)).not.toEqual(before);
    await finish?.();
    await until(isIdle);
  });
});
