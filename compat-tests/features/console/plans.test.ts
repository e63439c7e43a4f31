/**
 * Tests in Chromium every console action that deletes, overwrites or sends. In each row, the data changes while the
 * dialog is open. Confirming must then do exactly what was shown, or nothing.
 */
import assert from 'node:assert/strict';
import type { Locator, Page } from 'playwright-core';
import { queue as openQueue } from 'samsa-kafka/queue';
import { afterAll, beforeAll, test } from 'vitest';
import { type BodyOf, fetchJson, post, type SchemaName } from '../../harness/http.ts';
import { useCluster } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { closeBrowser, onPage } from './browser.ts';

type Text = string | RegExp;

interface Row {
  readonly arrange?: () => Promise<unknown>;
  readonly place: string;
  /** The buttons that open the dialog. */
  readonly clicks: readonly Text[] | ((page: Page) => Promise<unknown>);
  /** The values to enter or select, by label. */
  readonly fields?: Readonly<Record<string, string>>;
  readonly shows: Text;
  readonly meanwhile: (page: Page) => Promise<unknown>;
  readonly confirm: Text;
  /** What the dialog shows instead of applying the change. If omitted, the change is applied and the dialog closes. */
  readonly refusal?: readonly Text[];
  readonly check: (page: Page) => Promise<unknown>;
}

const cluster = useCluster(['samsa', 'samsa', 'samsa'], {
  settings: [
    'http.listeners=http://127.0.0.1:0',
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
    'samsa.auto.voters=false',
    'offsets.topic.num.partitions=1',
    'share.coordinator.state.topic.num.partitions=1',
    'transaction.state.log.num.partitions=1',
  ],
});

const CHANGED = 'has changed since the preview';
const NOTHING = 'Nothing would change';
const OPERATIONS = 'cluster/operations';
let url: string;

/** The console's address changes when its node restarts. */
async function findConsole(): Promise<void> {
  await until('the console', async () => {
    url = [...cluster.node(1).log.matchAll(/console and HTTP API on (http:[^\s"]+)/g)].at(-1)?.[1] ?? '';
    const health = await get<'cluster'>('cluster').catch(() => undefined);
    return health?.nodes?.filter(({ state }) => state === 'up').length === 3;
  });
}

beforeAll(findConsole);
afterAll(closeBrowser);

async function call(method: string, path: string, body?: object): Promise<void> {
  const json = body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(`${url}/${path}`, { method, ...json });
  assert.ok(response.ok, `${method} ${path}: ${await response.text()}`);
}

function get<Name extends SchemaName>(path: string): Promise<BodyOf<Name>> {
  return fetchJson(`${url}/${path}`);
}

const button = (within: Page | Locator, name: Text) => within.getByRole('button', { name, exact: true });
const topicOf = (name: string) => get<'topicDetails'>(`topics/${name}`);
const replicasOf = async (name: string) => (await topicOf(name)).partitions?.map(({ replicas }) => replicas).join(' ');
const valuesOf = async (topic: string) =>
  (await get<'page'>(`consume?topic=${topic}`)).messages.map(({ value }) => value);
const offsetsOf = async (group: string) =>
  (await get<'groupDetails'>(`groups/${group}`)).offsets.map(({ offset }) => offset);
const lettersOf = async (queue: string) => (await get<'queueDetails'>(`queues/${queue}`)).deadLetters;
const throttled = async () => (await get<'throttleList'>('cluster/throttles')).brokers.length;
const voters = async () =>
  (await get<'controllerList'>('cluster/controllers')).controllers?.filter(({ isVoter }) => isVoter).length;
const levelOf = async (name: string) =>
  (await get<'featureList'>('cluster/features')).features.find(({ feature }) => feature === name)?.level;
const lastOperation = async () => (await get<'lastOperation'>('cluster/operation')).operation;
const becomes = (read: () => Promise<unknown>, wanted: unknown) =>
  until(`${read} to be ${JSON.stringify(wanted)}`, async () => JSON.stringify(await read()) === JSON.stringify(wanted));
const is = (read: () => Promise<unknown>, wanted: unknown) => async () => assert.deepEqual(await read(), wanted);

const create = (name: string, partitions = 1) => call('POST', 'topics', { name, partitions, replicationFactor: 1 });
const produce = (topic: string, values: Iterable<string>, partition = 0) =>
  call('POST', 'produce', { topic, records: Array.from(values, (value) => ({ value, partition })) });
const commit = (group: string, topic: string, to: string) => call('POST', `groups/${group}/offsets`, { topic, to });
const configure = (owner: string, configs: object) => call('PATCH', `${owner}/configs`, { configs });
const addUser = (name: string) => call('PUT', `users/${name}`, { password: 'secret' });
const limit = (user: string, rate: number) => call('PATCH', 'quotas', { user, values: { producer_byte_rate: rate } });
const setLevel = (feature: string, level: number, direction: string) =>
  call('PATCH', 'cluster/features', { direction, levels: { [feature]: level } }).then(() =>
    becomes(() => levelOf(feature), level),
  );
const acl = (name: string) => ({ principal: 'User:ann', operation: 'read', resource: 'topic', name });

async function filled(topic: string, values: Iterable<string>): Promise<void> {
  await create(topic);
  await produce(topic, values);
}

async function recreate(topic: string, values: Iterable<string>): Promise<void> {
  await call('DELETE', `topics/${topic}`);
  await filled(topic, values);
}

/** Reassigns the partitions of a topic, and waits until that has finished. */
async function place(topic: string, ...replicas: number[][]): Promise<void> {
  await call('POST', 'cluster/moves', {
    partitions: replicas.map((each, partition) => ({ topic, partition, replicas: each })),
  });
  await becomes(async () => (await lastOperation())?.state, 'done');
  await becomes(() => replicasOf(topic), replicas.join(' '));
}

async function placed(topic: string, ...replicas: number[][]): Promise<void> {
  await create(topic, replicas.length);
  await place(topic, ...replicas);
}

/** Adds jobs to a queue, and acknowledges each of them once. */
async function settle(queue: string, jobs: number, acknowledgement: object): Promise<void> {
  await produce(queue, 'x'.repeat(jobs));
  for (let settled = 0; settled < jobs;) {
    const { messages } = await post<BodyOf<'received'>>(`${url}/queues/${queue}/receive?wait=1000`);
    const receipts = messages.map(({ receipt }) => receipt);
    if (receipts.length > 0) await call('POST', `queues/${queue}/acknowledge`, { receipts, ...acknowledgement });
    settled += receipts.length;
  }
}

async function reject(queue: string, jobs: number, total: number): Promise<void> {
  await settle(queue, jobs, { outcome: 'reject' });
  await becomes(() => lettersOf(queue), total);
}

/** Completes jobs with a worker that then leaves, as a reset requires. */
async function work(name: string, jobs: number): Promise<void> {
  await produce(name, 'x'.repeat(jobs));
  const queue = openQueue(name, { brokers: cluster.node(1).address });
  let completed = 0;
  queue.process(() => {}, { concurrency: 10 }).on('completed', () => completed++);
  await until('the jobs', () => completed === jobs);
  await queue.close();
  await becomes(async () => (await get<'queueDetails'>(`queues/${name}`)).workers, []);
}

/** Starts a reassignment that its throttle keeps from finishing. Each record is large enough to need its own fetch. */
async function stall(...topics: string[]): Promise<void> {
  for (const topic of topics) {
    await placed(topic, [3]);
    for (let at = 0; at < 8; at++) await produce(topic, ['x'.repeat(600_000)]);
  }
  const partitions = topics.map((topic) => ({ topic, partition: 0, replicas: [3, 2] }));
  await call('POST', 'cluster/moves', { partitions, throttle: 1 });
  await becomes(async () => (await get<'moveList'>('cluster/moves')).moves.length > 0, true);
}

async function inAnotherTab(page: Page, work: (other: Page) => Promise<void>): Promise<void> {
  const other = await page.context().newPage();
  await other.goto(page.url());
  await work(other);
  await other.close();
}

async function sendAgain(page: Page, target: string): Promise<void> {
  await button(page, 'Send again').click();
  await page.getByRole('dialog').getByLabel('Topic', { exact: true }).selectOption(target);
  await button(page, 'Send').click();
  await page.getByText(`Sent to ${target}`).waitFor();
}

async function enter(dialog: Locator, label: string, value: string): Promise<void> {
  const field = dialog
    .getByLabel(new RegExp(`^${label}`))
    .and(dialog.locator('input, textarea, select'))
    .first();
  await ((await field.evaluate(({ tagName }) => tagName)) === 'SELECT' ? field.selectOption(value) : field.fill(value));
}

function deadLetterRow(action: 'Retry' | 'Discard', which: 'all' | 'selected'): Row {
  const queue = `${action}-${which}`.toLowerCase();
  return {
    arrange: () => create(queue).then(() => reject(queue, 2, 2)),
    place: `queues/${queue}`,
    async clicks(page) {
      if (which === 'selected') await page.getByRole('checkbox').first().check();
      await button(page, `${action} ${which}`).click();
    },
    shows: which === 'all' ? `${action} 2 dead letters` : new RegExp(`^${action} 1 dead letter(,|$)`),
    meanwhile: () => reject(queue, 3, 5),
    confirm: action,
    check: is(() => lettersOf(queue), which === 'all' ? 3 : 4),
  };
}

function redriveRow(source: string, row: Pick<Row, 'meanwhile' | 'check' | 'refusal'>): Row {
  return {
    arrange: () => Promise.all([filled(source, 'abc'), create(`${source}-to`)]),
    place: `topics/${source}?message=0:0`,
    clicks: ['Send to a topic'],
    fields: { Topic: `${source}-to` },
    shows: '3 records found',
    confirm: 'Send 3 records',
    ...row,
  };
}

/** These run first, while no system topic has a replica on every node. */
const operations: Record<string, Row> = {
  'Balance runs the reassignments that it showed': {
    arrange: () => placed('uneven', [1], [1], [1]),
    place: OPERATIONS,
    clicks: ['Balance'],
    shows: '2 reassignments',
    meanwhile: () => placed('later', [1], [1], [1]),
    confirm: 'Start',
    async check() {
      await becomes(async () => (await replicasOf('uneven'))?.split(' ').sort(), ['1', '2', '3']);
      await becomes(async () => (await lastOperation())?.state, 'done');
      assert.equal(await replicasOf('later'), '1 1 1');
    },
  },
  'Change topics warns of a shorter retention, and spares a new topic': {
    arrange: () => filled('short-a', 'a'),
    place: OPERATIONS,
    clicks: ['Change topics'],
    fields: { Topics: 'short-*', Configs: 'retention.ms=7' },
    shows: 'short-a: Records older than 7 ms will be deleted',
    meanwhile: () => create('short-b'),
    confirm: 'Change',
    refusal: [CHANGED, 'short-b: Records older'],
    check: is(async () => (await topicOf('short-a')).configs, {}),
  },
  'Reassign partitions warns of dropped replicas': {
    arrange: () => placed('safe', [1, 2]),
    place: OPERATIONS,
    clicks: ['Reassign partitions'],
    fields: { 'One partition': 'safe-0=2' },
    shows: '1 of 2 replicas will be deleted',
    meanwhile: () => place('safe', [1, 2, 3]),
    confirm: 'Start',
    refusal: [CHANGED, '2 of 3 replicas will be deleted'],
    check: is(() => replicasOf('safe'), '1,2,3'),
  },
  'Change replicas of a topic': {
    place: 'topics/safe/partitions',
    clicks: ['Change replicas'],
    fields: { 'Replicas per partition': '1' },
    shows: '2 of 3 replicas will be deleted',
    meanwhile: () => place('safe', [1, 2]),
    confirm: 'Save',
    refusal: [CHANGED, '1 of 2 replicas will be deleted'],
    check: is(() => replicasOf('safe'), '1,2'),
  },
  'Choose the replicas and leader of a partition': {
    place: 'topics/safe/partitions',
    clicks: ['Partition 0'],
    fields: { Leader: '2' },
    shows: 'brokers 1, 2 → 2, 1',
    meanwhile: () => place('safe', [1, 2, 3]),
    confirm: 'Save',
    refusal: [CHANGED, '1 of 3 replicas will be deleted'],
    check: async () => is(() => replicasOf('safe'), '1,2,3')().then(() => call('DELETE', 'topics/safe')),
  },
  'Add partitions': {
    arrange: () => create('growing'),
    place: 'topics/growing/partitions',
    clicks: ['Add partitions'],
    fields: { 'Total partitions': '4' },
    shows: 'partitions 1 → 4',
    meanwhile: () =>
      call('PATCH', 'topics/growing', { partitions: 2 }).then(() =>
        becomes(async () => (await topicOf('growing')).partitions.length, 2),
      ),
    confirm: 'Save',
    refusal: [CHANGED, 'partitions 2 → 4'],
    check: is(async () => (await topicOf('growing')).partitions.length, 2),
  },
  'Set a throttle': {
    place: OPERATIONS,
    clicks: ['Set a throttle'],
    fields: { Additional: 'grow*' },
    shows: 'growing',
    meanwhile: () => create('grown'),
    confirm: 'Set',
    refusal: [CHANGED, 'growing, grown'],
    check: is(throttled, 0),
  },
  'Remove throttles': {
    arrange: () => call('PUT', 'cluster/throttles', { throttle: '1MB' }).then(() => becomes(throttled, 3)),
    place: OPERATIONS,
    clicks: ['Remove throttles'],
    shows: 'Remove the throttle for broker 1',
    meanwhile: () => call('PUT', 'cluster/throttles', { throttle: '1MB', topics: ['grown'] }),
    confirm: 'Remove',
    refusal: [CHANGED, 'Remove the throttle for grown'],
    check: async () => is(throttled, 3)().then(() => call('POST', 'cluster/throttles/remove', { topics: ['grown'] })),
  },
  'Change a feature level': {
    place: OPERATIONS,
    clicks: ['Change: transaction.version'],
    fields: { Level: '0' },
    shows: 'transaction.version: 2 → 0',
    meanwhile: () => setLevel('transaction.version', 1, 'downgrade'),
    confirm: 'Change',
    refusal: [CHANGED, 'transaction.version: 1 → 0'],
    check: is(() => levelOf('transaction.version'), 1),
  },
  'Upgrade to a release': {
    place: OPERATIONS,
    clicks: ['Upgrade to a release'],
    fields: { Apache: '4.4' },
    shows: 'transaction.version: 1 → 2',
    meanwhile: () => setLevel('streams.version', 0, 'downgrade'),
    confirm: 'Upgrade',
    refusal: [CHANGED, 'streams.version: 0 → 1'],
    check: async () =>
      is(() => levelOf('transaction.version'), 1)().then(() => call('PATCH', 'cluster/features', { release: '4.4' })),
  },
  'Remove a voter': {
    arrange: () => setLevel('kraft.version', 1, 'upgrade'),
    place: OPERATIONS,
    clicks: ['Remove voter: node 2'],
    shows: 'Voters: 1, 2, 3 → 1, 3',
    meanwhile: () => call('PUT', 'cluster/controllers/3', { isVoter: false }).then(() => becomes(voters, 2)),
    confirm: 'Remove',
    refusal: [CHANGED, /Voters: 1, 2 → 1$/],
    check: is(voters, 2),
  },
  'Add a voter': {
    place: OPERATIONS,
    clicks: ['Add voter: node 3'],
    shows: 'Voters: 1, 2 → 1, 2, 3',
    meanwhile: () => call('PUT', 'cluster/controllers/3', { isVoter: true }).then(() => becomes(voters, 3)),
    confirm: 'Add',
    refusal: [CHANGED, NOTHING],
    check: is(voters, 3),
  },
  'Remove a node': {
    place: OPERATIONS,
    clicks: ['Remove a node'],
    fields: { Node: '3' },
    shows: 'node 3 leaves the quorum',
    meanwhile: () => placed('arrived', [3]),
    confirm: 'Remove',
    refusal: [CHANGED],
    check: is(async () => (await lastOperation())?.title, 'Partition reassignment'),
  },
};

const data: Record<string, Row> = {
  'Empty keeps the records that arrive later': {
    arrange: () => filled('emptied', 'ab'),
    place: 'topics/emptied',
    clicks: ['Empty'],
    shows: '(2 offsets)',
    meanwhile: () => produce('emptied', 'c'),
    confirm: 'Delete all records',
    check: is(() => valuesOf('emptied'), ['c']),
  },
  'Delete spares a re-created topic': {
    arrange: () => filled('reborn', 'a'),
    place: 'topics/reborn',
    clicks: ['Delete'],
    shows: '1 offset so far',
    meanwhile: () => recreate('reborn', 'bc'),
    confirm: 'Delete topic',
    refusal: [CHANGED, '2 offsets so far'],
    check: is(() => valuesOf('reborn'), ['b', 'c']),
  },
  'Edit a topic config': {
    arrange: () => create('kept').then(() => configure('topics/kept', { 'retention.ms': '1 hour' })),
    place: 'topics/kept/configs',
    clicks: ['retention.ms'],
    fields: { Value: '1 day' },
    shows: '1 hour → 1 day',
    meanwhile: () => configure('topics/kept', { 'retention.ms': -1 }),
    confirm: 'Save',
    refusal: [CHANGED, 'Records older than 1 day will be deleted'],
    check: is(async () => (await topicOf('kept')).configs, { 'retention.ms': '-1' }),
  },
  'Edit a broker config': {
    place: 'cluster/configs?broker=1',
    clicks: ['message.max.bytes'],
    fields: { Value: '4 MB' },
    shows: '→ 4 MB',
    meanwhile: () => configure('cluster/brokers/1', { 'message.max.bytes': '8 MB' }),
    confirm: 'Save',
    refusal: [CHANGED, '8 MB → 4 MB'],
    check: (page) => page.reload().then(() => page.getByRole('row', { name: 'message.max.bytes 8 MB' }).waitFor()),
  },
  'Reset offsets also resets a partition that looked unchanged': {
    async arrange() {
      await create('pay', 2);
      await produce('pay', 'a');
      await commit('ledger', 'pay', 'latest');
    },
    place: 'groups/ledger',
    clicks: ['Reset offsets'],
    fields: { To: 'earliest' },
    shows: 'reads 1 offset again',
    meanwhile: () => produce('pay', 'b', 1).then(() => commit('ledger', 'pay', 'latest')),
    confirm: 'Reset 2 offsets',
    refusal: [CHANGED, 'reads 2 offsets again'],
    async check(page) {
      await button(page, 'Reset 2 offsets').click();
      await becomes(() => offsetsOf('ledger'), [0, 0]);
    },
  },
  'Reset offsets to the end does not skip later records': {
    place: 'groups/ledger',
    clicks: ['Reset offsets'],
    fields: { To: 'latest' },
    shows: 'skips 2 offsets',
    meanwhile: () => produce('pay', 'cd'),
    confirm: 'Reset 2 offsets',
    check: is(() => offsetsOf('ledger'), [1, 1]),
  },
  'Skip the record does not rewind a group that has moved on': {
    place: 'groups/ledger',
    async clicks(page) {
      const record = { groupId: 'ledger', topic: 'pay', partition: 0, offset: 1 };
      const finding = {
        ...record,
        code: 'poison-pill',
        topics: ['pay'],
        status: 'warning',
        text: 'stuck',
        advice: '',
        commands: [],
      };
      const findings = [{ ...finding, action: { type: 'skip-record', ...record } }];
      await page.route(/\/findings/, (route) => route.fulfill({ json: { findings } }));
      await page.reload();
      await button(page, 'Skip the record').click();
    },
    shows: 'skips 1 offset',
    meanwhile: () => commit('ledger', 'pay', 'latest'),
    confirm: 'Skip',
    refusal: ['already past this record'],
    check: is(() => offsetsOf('ledger'), [3, 1]),
  },
  'Delete a group': {
    place: 'groups/ledger',
    clicks: ['Delete'],
    shows: 'offsets in 2 partitions',
    meanwhile: () => commit('ledger', 'kept', 'latest'),
    confirm: 'Delete group',
    refusal: [CHANGED, 'offsets in 3 partitions'],
    check: is(() => offsetsOf('ledger'), [0, 3, 1]),
  },
  'Discard all dead letters': deadLetterRow('Discard', 'all'),
  'Discard selected dead letters': deadLetterRow('Discard', 'selected'),
  'Retry all dead letters': deadLetterRow('Retry', 'all'),
  'Retry selected dead letters': deadLetterRow('Retry', 'selected'),
  'Keep dead letters': {
    async arrange() {
      await create('careless');
      await call('POST', 'queues/careless/settings', { deadLetterTopic: '' });
      await settle('careless', 1, {});
    },
    place: 'queues/careless',
    clicks: ['Keep dead letters'],
    shows: 'none → dlq.careless',
    meanwhile: () => call('POST', 'queues/careless/settings', { deadLetterTopic: 'dlq.other' }),
    confirm: 'Save',
    refusal: [CHANGED, 'dlq.other → dlq.careless'],
    check: is(async () => (await get<'queueDetails'>('queues/careless')).deadLetterTopic, 'dlq.other'),
  },
  'Delete a queue': {
    arrange: () => create('mail').then(() => settle('mail', 1, { outcome: 'release', delayMs: 600_000 })),
    place: 'queues/mail',
    clicks: ['Delete'],
    shows: 'retries of 1 record',
    meanwhile: () => settle('mail', 1, { outcome: 'release', delayMs: 600_000 }),
    confirm: 'Delete queue',
    refusal: [CHANGED, 'retries of 2 records'],
    check: is(async () => (await get<'queueDetails'>('queues/mail')).retrying, 2),
  },
  'Reset a finished queue': {
    arrange: () => create('finished').then(() => work('finished', 5)),
    place: 'queues/finished',
    clicks: ['Reset offsets'],
    fields: { To: 'earliest' },
    shows: 'reads 5 offsets again',
    meanwhile: () => work('finished', 2),
    confirm: 'Reset 1 offset',
    refusal: [CHANGED, 'reads 7 offsets again'],
    async check(page) {
      await button(page, 'Reset 1 offset').click();
      const state = async () =>
        (await get<'queueDetails'>('queues/finished')).partitions.map(({ offset, waiting }) => [offset, waiting]);
      await becomes(state, [[0, 7]]);
    },
  },
  'Send record does not re-create a deleted topic': {
    arrange: () => create('gone'),
    place: 'topics/gone',
    clicks: ['Send record'],
    shows: 'Headers',
    meanwhile: () => call('DELETE', 'topics/gone'),
    confirm: 'Send',
    refusal: ['no topic gone'],
    check: is(async () => (await fetch(`${url}/topics/gone`)).status, 404),
  },
  'Send again does not repeat another tab': {
    arrange: () => Promise.all([filled('dlt', 'ab'), create('bills')]),
    place: 'topics/dlt?message=0:0',
    clicks: ['Send again'],
    fields: { Topic: 'bills' },
    shows: 'Headers',
    meanwhile: (page) => inAnotherTab(page, (other) => sendAgain(other, 'bills')),
    confirm: 'Send',
    refusal: ['Another tab has sent this record', 'already sent this record to bills'],
    check: is(() => valuesOf('bills'), ['a']),
  },
  'A redrive leaves out later records': redriveRow('busy', {
    meanwhile: () => produce('busy', 'd'),
    check: is(() => valuesOf('busy-to'), ['a', 'b', 'c']),
  }),
  'A redrive leaves out what "Send again" has sent': redriveRow('resent', {
    meanwhile: (page) => inAnotherTab(page, (other) => sendAgain(other, 'resent-to')),
    refusal: ['Another tab has sent', 'already sent 1 of these'],
    async check(page) {
      await button(page, 'Send the remaining 2 records').click();
      await becomes(() => valuesOf('resent-to'), ['a', 'b', 'c']);
    },
  }),
  'A redrive does not repeat another tab, and remembers its partitions': redriveRow('twice', {
    meanwhile: (page) =>
      inAnotherTab(page, async (other) => {
        await button(other, 'Send to a topic').click();
        await enter(other.getByRole('dialog'), 'Topic', 'twice-to');
        await enter(other.getByRole('dialog'), 'Partition', 'consistent_random');
        await button(other, 'Send 3 records').click();
        await other.getByText('Sent 3 records to twice-to').waitFor();
      }),
    refusal: ['Another tab has sent', 'already sent 3 of these'],
    async check(page) {
      assert.deepEqual(await valuesOf('twice-to'), ['a', 'b', 'c']);
      assert.equal(await page.getByRole('dialog').getByLabel('Partition').inputValue(), 'consistent_random');
    },
  }),
  'A redrive sends nothing from a re-created source': redriveRow('source', {
    meanwhile: () => recreate('source', 'wxyz'),
    refusal: ['source was deleted and created again', '4 records found'],
    check: is(() => valuesOf('source-to'), []),
  }),
  'A redrive sends nothing to a re-created target': redriveRow('target', {
    meanwhile: () => recreate('target-to', 'z'),
    refusal: ['target-to was deleted and created again'],
    check: is(() => valuesOf('target-to'), ['z']),
  }),
  'Change the compatibility of a subject': {
    arrange: () => call('POST', 'subjects/cart/versions', { schema: '"int"' }),
    place: 'schemas/cart',
    clicks: ['Change compatibility'],
    fields: { Level: 'NONE' },
    shows: 'BACKWARD → NONE',
    meanwhile: () => call('PUT', 'config/cart', { compatibility: 'BACKWARD_TRANSITIVE' }),
    confirm: 'Save',
    refusal: [CHANGED, 'BACKWARD_TRANSITIVE → NONE'],
    check: is(() => fetchJson(`${url}/config/cart`), { compatibilityLevel: 'BACKWARD_TRANSITIVE' }),
  },
  'Register a schema': {
    place: 'schemas/cart',
    clicks: ['New version'],
    fields: { Schema: '"long"' },
    shows: 'The schema is valid',
    meanwhile: () => call('POST', 'subjects/cart/versions', { schema: '"double"' }),
    confirm: 'Register',
    refusal: [/incompatible/i],
    check: is(() => fetchJson(`${url}/subjects/cart/versions`), [1, 2]),
  },
  'New user does not overwrite a password': {
    place: 'access/users',
    clicks: ['New user'],
    fields: { Name: 'ann', Password: 'other' },
    shows: 'Create the user ann',
    meanwhile: () => addUser('ann'),
    confirm: 'Create',
    refusal: ['ann already exists'],
    check: is(async () => (await get<'userList'>('users')).users.length, 1),
  },
  'Change a password does not restore a deleted user': {
    place: 'access/users',
    clicks: ['Password: ann'],
    fields: { Password: 'other' },
    shows: 'Replace the password of ann',
    meanwhile: () => call('DELETE', 'users/ann').then(() => becomes(() => get('users'), { users: [] })),
    confirm: 'Save',
    refusal: [CHANGED, 'Create the user ann'],
    check: is(() => get('users'), { users: [] }),
  },
  'Delete a user': {
    arrange: () => addUser('bob'),
    place: 'access/users',
    clicks: ['Delete: bob'],
    shows: 'Delete the credentials of bob',
    meanwhile: () => addUser('bobby').then(() => call('DELETE', 'users/bob')),
    confirm: 'Delete user',
    refusal: ['there is no user bob'],
    check: () => becomes(async () => (await get<'userList'>('users')).users.map(({ name }) => name), ['bobby']),
  },
  'Remove an ACL': {
    arrange: () => call('POST', 'acls', { acls: [acl('shop')] }),
    place: 'access/acls',
    clicks: [/^Remove: User:ann/],
    shows: 'Remove the ACL: allow User:ann',
    meanwhile: () => call('POST', 'acls', { acls: [{ ...acl('shop'), pattern: 'prefixed' }] }),
    confirm: 'Remove ACL',
    check: () => becomes(async () => (await get<'aclList'>('acls')).acls.map(({ pattern }) => pattern), ['prefixed']),
  },
  'Edit a quota': {
    arrange: () => limit('ann', 1024),
    place: 'access/quotas',
    clicks: ['Edit: user ann'],
    fields: { Writes: '4 KB' },
    shows: '1 KB → 4 KB',
    meanwhile: () => limit('ann', 2048),
    confirm: 'Save',
    refusal: [CHANGED, '2 KB → 4 KB'],
    check: is(async () => (await get<'quotaList'>('quotas')).quotas[0]?.values, { producer_byte_rate: 2048 }),
  },
};

const leaderOf = async (topic: string) => (await topicOf(topic)).partitions?.[0]?.leader;
const operationEnds = (state: string) => becomes(async () => (await lastOperation())?.state, state);

/** Stops node 3, which has the only in-sync replica of `topic`. */
async function loseLeader(topic: string): Promise<void> {
  await stall(topic);
  await cluster.node(3).stop();
  await becomes(() => leaderOf(topic), -1);
}

async function regainLeader(topic: string): Promise<void> {
  await cluster.node(3).start();
  await becomes(() => leaderOf(topic), 3);
}

async function stopOperation(): Promise<void> {
  await call('DELETE', 'cluster/operation');
  await until(
    'the end of the operation',
    async () => !/^(running|stopping)$/.test(`${(await lastOperation())?.state}`),
  );
}

/** These stop nodes, so they run last. */
const failures: Record<string, Row> = {
  'Cancel reassignments': {
    arrange: () =>
      call('POST', 'topics', { name: 'led', partitions: 3, replicationFactor: 3 }).then(() => stall('slow')),
    place: OPERATIONS,
    clicks: ['Cancel reassignments'],
    shows: 'slow-0 stays on 3',
    meanwhile: stopOperation,
    confirm: 'Cancel reassignments',
    refusal: [CHANGED, NOTHING],
    check: is(() => replicasOf('slow'), '3'),
  },
  'Unclean election': {
    arrange: () => loseLeader('thin'),
    place: OPERATIONS,
    clicks: ['Unclean election'],
    fields: { Topics: 'thin' },
    shows: 'Broker 2 becomes the leader of thin-0',
    meanwhile: () => regainLeader('thin'),
    confirm: 'Elect',
    refusal: [CHANGED, NOTHING],
    check: () => is(() => leaderOf('thin'), 3)().then(stopOperation),
  },
  'Force an election': {
    arrange: () => loseLeader('forced'),
    place: 'topics/forced/partitions',
    clicks: ['Force an election'],
    shows: 'loses the acknowledged records',
    meanwhile: () => regainLeader('forced'),
    confirm: 'Elect and accept data loss',
    refusal: [CHANGED, NOTHING],
    check: () => is(() => leaderOf('forced'), 3)().then(stopOperation),
  },
  'Replace a disk': {
    arrange: () =>
      cluster
        .node(3)
        .stop()
        .then(() => becomes(() => leaderOf('forced'), -1)),
    place: OPERATIONS,
    clicks: ['Replace a disk'],
    fields: { Node: '3' },
    shows: 'node 3 must start with an empty disk',
    meanwhile: () => regainLeader('forced'),
    confirm: 'Start',
    refusal: [CHANGED],
    check: is(async () => (await lastOperation())?.title, 'Partition reassignment'),
  },
  'Elect leaders': {
    arrange: () => becomes(async () => (await topicOf('led')).underReplicated, 0),
    place: OPERATIONS,
    clicks: ['Elect leaders'],
    fields: { Topics: 'led' },
    shows: 'Broker 3 becomes the leader',
    async meanwhile() {
      await call('POST', 'cluster/elections', { topic: 'led' });
      await becomes(
        async () => (await topicOf('led')).partitions.every(({ leader, replicas }) => leader === replicas[0]),
        true,
      );
    },
    confirm: 'Elect',
    refusal: [CHANGED, NOTHING],
    check: is(async () => (await topicOf('led')).offline, 0),
  },
  'Finish an operation that a crash has left with only its throttles': {
    async arrange() {
      await stall('crashed');
      await cluster.node(1).kill();
      await cluster.node(1).start();
      await findConsole();
    },
    place: OPERATIONS,
    clicks: ['Finish'],
    fields: { Throttle: '1 GB' },
    shows: 'Remove the replication throttles',
    async meanwhile() {
      await call('PUT', 'cluster/throttles', { throttle: '1GB' });
      await becomes(async () => (await get<'moveList'>('cluster/moves')).moves, []);
    },
    confirm: 'Start',
    check: () => operationEnds('done').then(() => becomes(throttled, 0)),
  },
};

test.each(Object.entries({ ...operations, ...data, ...failures }))('%s', async (_name, row) => {
  await row.arrange?.();
  const scenario = async (page: Page): Promise<void> => {
    const dialog = page.getByRole('dialog');
    if (typeof row.clicks === 'function') await row.clicks(page);
    else for (const name of row.clicks) await button(page, name).click();

    await button(dialog, 'Cancel').waitFor();
    for (const [label, value] of Object.entries(row.fields ?? {})) await enter(dialog, label, value);
    for (const preview of await button(dialog, /^(Preview|Check)$/).all()) await preview.click();
    await dialog.getByText(row.shows).first().waitFor();
    for (const field of await dialog.getByLabel('Type yes').all()) await field.fill('yes');
    await button(dialog, row.confirm).and(page.locator(':enabled')).waitFor();

    await row.meanwhile(page);
    await button(dialog, row.confirm).click();
    if (row.refusal === undefined) await dialog.waitFor({ state: 'detached' });
    for (const text of row.refusal ?? []) await dialog.getByText(text).first().waitFor();
    await row.check(page);
  };
  const withDialogText = (page: Page) =>
    scenario(page).catch(async (cause: unknown) => {
      throw new Error(`the dialog shows ${JSON.stringify(await page.getByRole('dialog').allInnerTexts())}`, { cause });
    });
  await onPage(`${url}/#/${row.place}`, withDialogText, { permits: (fault) => /status of (4\d\d|503)/.test(fault) });
});
