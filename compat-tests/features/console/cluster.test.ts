/**
 * Tests the console on a three-process cluster while making changes and killing nodes. Prints the time
 * that the page took to report the problem.
 */

import assert from 'node:assert/strict';
import { afterAll, beforeAll, test } from 'vitest';
import { exec, samsaCommand } from '../../harness/commands.ts';
import { type BodyOf, fetchJson, post } from '../../harness/http.ts';
import { useCluster } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { closeBrowser, fitsWindow, onPage, type PageOptions, seriousOn } from './browser.ts';

const narrow = { viewport: { width: 400, height: 800 }, colorScheme: 'dark' } satisfies PageOptions;

const cluster = useCluster(['samsa', 'samsa', 'samsa'], {
  settings: [
    'http.listeners=http://127.0.0.1:0',
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
    'offsets.topic.num.partitions=3',
  ],
});

interface Responses {
  acls: BodyOf<'aclList'>;
  'broker/history': BodyOf<'history'>;
  cluster: BodyOf<'cluster'>;
  'cluster/moves': BodyOf<'moveList'>;
  'cluster/operation': BodyOf<'lastOperation'>;
  'cluster/throttles': BodyOf<'throttleList'>;
  quotas: BodyOf<'quotaList'>;
  'topics/clicks': BodyOf<'topicDetails'>;
  'topics/drafts': BodyOf<'topicDetails'>;
}

/** The nodes, in the order in which they are killed. The last one serves the console, at `url`. */
let killed: number;
let other: number;
let own: number;
let url: string;
let urls: string[];

const get = <Path extends keyof Responses>(path: Path, from = url) => fetchJson<Responses[Path]>(`${from}/${path}`);

beforeAll(async () => {
  urls = await Promise.all(
    cluster.nodes.map((node) =>
      until('the console’s address', () => /console and HTTP API on (http:[^\s"]+)/.exec(node.log)?.[1]),
    ),
  );
  // Kill the active controller, because its failure is the hardest to handle.
  killed = await until('a controller', async () => (await get('cluster', urls[0])).controllerId ?? false);
  own = killed === 1 ? 2 : 1;
  other = killed === 3 ? 2 : 3;
  url = urls[own - 1]!;
  for (const [name, replicationFactor] of Object.entries({ orders: 3, clicks: 1, drafts: 1 })) {
    await post(`${url}/topics`, { name, partitions: 3, replicationFactor });
    await post(`${url}/produce`, { topic: name, records: [0, 1, 2].map((partition) => ({ partition, value: 'tea' })) });
  }
  await post(`${url}/groups/billing/offsets`, { topic: 'clicks', to: 'earliest' });
});

afterAll(closeBrowser);

test('a config value with a unit is previewed and saved using only the keyboard', () =>
  onPage(
    `${url}/#/topics/drafts/configs`,
    async (page) => {
      const dialog = page.getByRole('dialog');
      await page.getByRole('button', { name: 'retention.ms', exact: true }).waitFor();
      await page.keyboard.press('/');
      await page.keyboard.type('retention.ms');
      await page.keyboard.press('Enter');
      await dialog.locator('input:focus').waitFor();
      await page.keyboard.type('2 weeks');
      await dialog.getByRole('alert').waitFor();
      await page.keyboard.press('Control+A');
      await page.keyboard.type('36 hours');
      await dialog.getByText('Records older than 36 hours will be deleted').waitFor();
      assert.deepEqual((await get('topics/drafts')).configs, {});
      await seriousOn(page, 'the form of a config');
      await page.keyboard.press('Enter');
      await page.getByRole('row', { name: 'retention.ms 36 hours this topic' }).waitFor();
      assert.deepEqual((await get('topics/drafts')).configs, { 'retention.ms': '129600000' });

      await page.goto(`${url}/#/cluster/configs?broker=${other}`);
      await page.getByRole('button', { name: 'message.max.bytes' }).click();
      await dialog.getByRole('button', { name: '4 MB' }).click();
      await dialog.getByRole('button', { name: 'Save' }).click();
      await page.getByRole('row', { name: 'message.max.bytes 4 MB the broker' }).waitFor();
      await seriousOn(page, 'configs of a broker');
    },
    { permits: (fault) => /status of 400/.test(fault) },
  ));

test('a topic gets more partitions, more replicas and a new leader, and is emptied', () =>
  onPage(`${url}/#/topics/drafts/partitions`, async (page) => {
    const dialog = page.getByRole('dialog');
    const save = async () => {
      await dialog.getByRole('button', { name: 'Save' }).click();
      await dialog.waitFor({ state: 'detached' });
    };
    for (const [button, number] of [
      ['Add partitions', '4'],
      ['Change replicas', '3'],
    ] as const) {
      await page.getByRole('button', { name: button }).click();
      await dialog.getByRole('spinbutton').fill(number);
      await save();
    }
    await until('the operation', async () => (await get('cluster/operation')).operation?.state === 'done');
    await until('all replicas', async () => (await get('topics/drafts')).underReplicated === 0);
    const { partitions } = await get('topics/drafts');
    assert.deepEqual(
      partitions.map(({ replicas }) => replicas.length),
      [3, 3, 3, 3],
    );
    const leader = (partitions[0]!.leader! % 3) + 1;
    await page.reload();
    await page.getByRole('button', { name: 'Partition 0' }).click();
    await dialog.getByLabel('Leader').selectOption(String(leader));
    await dialog
      .getByText(new RegExp(`drafts-0: brokers .* → ${leader},|Broker ${leader} becomes the leader`))
      .waitFor();
    await seriousOn(page, 'the form of a partition');
    await save();
    await page.getByRole('row', { name: 'Partition 0' }).getByText(`broker ${leader} leads`).waitFor();
    await page.getByRole('button', { name: 'Empty' }).click();
    await dialog.getByRole('button', { name: 'Cancel' }).and(page.locator(':focus')).waitFor();
    await dialog.getByRole('button', { name: 'Delete all records' }).click();
    await page.getByText('0 records in 4 partitions').waitFor();
  }));

test('an operation is previewed, continues after its page is closed, and can be stopped', () =>
  onPage(`${url}/#/cluster/operations`, async (page) => {
    await post(`${url}/topics`, { name: 'bulk', partitions: 1, replicationFactor: 1 });
    // Each record is large enough to need its own fetch, so the throttled reassignment stays in progress.
    for (let at = 0; at < 8; at++) await post(`${url}/produce`, { topic: 'bulk', value: 'x'.repeat(600_000) });
    const dialog = page.getByRole('dialog');
    await page.getByRole('button', { name: 'Change topics' }).click();
    await dialog.getByLabel('Topics').fill('bu*');
    await dialog.getByLabel('Replicas').fill('3');
    await dialog.getByLabel('Throttle').fill('1');
    await page.keyboard.press('Enter');
    await dialog.getByText('bulk: replicas 1 → 3').waitFor();
    assert.notEqual((await get('cluster/operation')).operation?.title, 'Change of bu*');
    await seriousOn(page, 'the preview of an operation');
    await dialog.getByRole('button', { name: 'Change', exact: true }).click();
    await until('the move', async () => (await get('cluster/moves')).moves.length === 1);
    await page.reload();
    await page.getByText('Change of bu*: running').waitFor();
    await page.getByRole('table', { name: 'Reassignments' }).getByText('bulk-0').waitFor();
    await page.getByRole('progressbar').waitFor();
    await page.setViewportSize(narrow.viewport);
    await fitsWindow(page, 'operations');
    await seriousOn(page, 'a running operation');
    await page.getByRole('button', { name: 'Stop' }).click();
    await page.getByText('Change of bu*: stopped').waitFor();
    assert.deepEqual((await get('cluster/moves')).moves, []);
    await until('no throttle', async () => (await get('cluster/throttles')).brokers.length === 0);
    await fetch(`${url}/topics/bulk`, { method: 'DELETE' });
  }));

test('the overview names a running reassignment, and cancelling it is no failure', async () => {
  await post(`${url}/topics`, { name: 'moving', partitions: 1, replicationFactor: 1 });
  for (let at = 0; at < 8; at++) await post(`${url}/produce`, { topic: 'moving', value: 'x'.repeat(600_000) });
  const partitions = [{ topic: 'moving', partition: 0, replicas: [1, 2, 3] }];
  await post(`${url}/cluster/moves`, { partitions, throttle: 1 });

  await onPage(`${url}/#/cluster`, async (page) => {
    const health = page.getByRole('region', { name: 'Health' });
    await health.getByText('a reassignment of 1 partition is running: moving-0').waitFor();
    await health.getByText('limits the reassignment to 1 byte per second').waitFor();
    assert.doesNotMatch(await health.innerText(), /lagging|throttle remove/);

    await page.getByRole('tab', { name: 'Operations' }).click();
    await post(`${urls[other - 1]}/cluster/moves/cancel`, {});
    await page.getByText(/: stopped$/).waitFor();
    await page.getByText('the reassignment of moving-0 was cancelled').waitFor();
  });
  await fetch(`${url}/topics/moving`, { method: 'DELETE' });
});

test('a user gets a password, ACLs and a quota', () =>
  onPage(`${url}/#/access`, async (page) => {
    const dialog = page.getByRole('dialog');
    await page.getByRole('button', { name: 'New user' }).click();
    await dialog.getByLabel('Name').fill('anna');
    await dialog.getByLabel('Password').fill('secret');
    await dialog.getByText('Create the user anna').waitFor();
    await page.keyboard.press('Enter');
    await page.getByRole('row', { name: 'anna SCRAM-SHA-256' }).waitFor();
    await seriousOn(page, 'users');

    await page.getByRole('link', { name: 'ACLs' }).click();
    await page.getByRole('button', { name: 'New ACL' }).click();
    await dialog.getByLabel('User', { exact: true }).fill('anna');
    await dialog.getByLabel('Pattern type').selectOption('prefixed');
    await dialog.getByLabel('Name', { exact: true }).fill('shop.');
    for (const operation of ['read', 'write', 'alter']) await dialog.getByLabel(operation, { exact: true }).check();
    await seriousOn(page, 'the form of an ACL');
    await dialog.getByRole('button', { name: 'Add' }).click();
    await page.getByRole('button', { name: 'Remove: User:anna is allowed alter' }).click();
    await dialog.getByRole('button', { name: 'Remove ACL' }).click();
    await page.getByRole('cell', { name: 'allow alter' }).waitFor({ state: 'detached' });
    const rights = (await get('acls')).acls.map(({ operation, pattern, name }) => `${operation} ${pattern} ${name}`);
    assert.deepEqual(rights, ['read prefixed shop.', 'write prefixed shop.']);
    await seriousOn(page, 'ACLs');

    await page.getByRole('tab', { name: 'Quotas' }).click();
    await page.getByRole('button', { name: 'New quota' }).click();
    await dialog.getByLabel('User').fill('anna');
    await dialog.getByLabel('Writes').fill('10 MB');
    await dialog.getByText('producer_byte_rate no limit → 10 MB').waitFor();
    await seriousOn(page, 'the form of a quota');
    await page.keyboard.press('Enter');
    await page.getByRole('row', { name: 'user anna Writes 10 MB per second' }).waitFor();
    assert.deepEqual((await get('quotas')).quotas, [{ user: 'anna', values: { producer_byte_rate: 10_485_760 } }]);
    await seriousOn(page, 'quotas');
  }));

test('the page reports the problem when a node is killed', () =>
  onPage(`${url}/#/cluster`, async (page) => {
    await page.getByText('3 controllers in sync').waitFor();
    for (const id of [1, 2, 3]) await page.locator('.legend').getByText(`broker ${id}`, { exact: true }).waitFor();
    const { address } = (await get('cluster')).nodes.find(({ id }) => id === killed)!;
    await until('a sample', async () => (await get('broker/history', urls[killed - 1])).seconds.length > 0);
    await page.reload();
    await page.locator('.legend').getByText(`broker ${killed}`, { exact: true }).waitFor();
    const startedMs = performance.now();
    await cluster.node(killed).kill();
    await page.getByText(`broker ${killed} is down`).waitFor();
    await page.getByText(/^1 partition without a leader: clicks-\d/).waitFor();
    console.log(`reported after ${Math.round(performance.now() - startedMs)} ms`);
    await page.getByRole('row', { name: `${killed} down` }).waitFor();
    await page.reload();
    await page.locator('.legend').getByText(`broker ${killed} (down)`).waitFor();
    await page
      .getByRole('row', { name: `${killed} down` })
      .getByText(address!)
      .waitFor();
    assert.match((await page.locator('.finding').first().textContent())!, new RegExp(`^broker ${killed} is down`));
    await page.locator('.consequence').getByText('without a leader').waitFor();
    const commands = await page.locator('.findings code').allTextContents();
    assert.match(commands.join(), new RegExp(`^(npx samsa-kafka|samsa) cluster replace ${killed} -b \\S+$`));
    await seriousOn(page, 'a sick cluster');
    await page.getByRole('tab', { name: 'Operations' }).click();
    await page.getByRole('table', { name: 'Controllers' }).waitFor();
    await seriousOn(page, 'dangerous operations');
  }));

test('the message list shows the other partitions after a leader is killed', () =>
  onPage(
    `${url}/#/topics/clicks`,
    async (page) => {
      for (const order of ['newest', 'oldest']) {
        await page.getByLabel('Order').selectOption(order);
        await page.reload();
        await page.getByText(/leaves out partition \d, which has no leader/).waitFor();
        await page.getByRole('cell', { name: 'tea' }).nth(1).waitFor();
        assert.equal(await page.getByRole('cell', { name: 'tea' }).count(), 2, order);
      }
      await fitsWindow(page, 'a leaderless partition');
      await seriousOn(page, 'a leaderless partition');
    },
    narrow,
  ));

test('a search names the partition without a leader that it skipped', async () => {
  const { partitions } = await get('topics/clicks');
  const { partition } = partitions.find(({ replicas }) => replicas.includes(killed))!;

  await onPage(`${url}/#/topics/clicks?search=tea`, async (page) => {
    await page.getByText(`2 records found, 2 searched, partition ${partition} skipped`).waitFor();
    await seriousOn(page, 'a search that skipped a partition');
  });

  // The HTTP API and the CLI skip nothing: they fail.
  assert.equal((await fetch(`${url}/consume?topic=clicks&search=tea`)).status, 503);
  const search = [
    'consume',
    'clicks',
    '-e',
    '--search',
    'tea',
    '-X',
    'default.api.timeout.ms=3000',
    '-b',
    cluster.node(own).address,
  ];
  const { code, err } = await exec(samsaCommand(...search));
  assert.equal(code, 1);
  assert.match(err, /leader/i);
});

test('unhealthy topics are marked in every list, even in a narrow window in dark mode', () =>
  onPage(
    url,
    async (page) => {
      const texts = {
        topics: ['1 partition without a leader', 'under-replicated'],
        'groups/billing': ['no leader'],
        'topics/orders/partitions': [`broker ${killed} is not in sync`],
        cluster: ['down'],
        'access/users': ['anna'],
        'access/acls': ['User:anna'],
        'access/quotas': ['user anna'],
      };
      for (const [hash, wanted] of Object.entries(texts)) {
        await page.goto(`${url}/#/${hash}`);
        for (const text of wanted) await page.getByRole('table').getByText(text, { exact: true }).first().waitFor();
        if (hash !== 'cluster') await page.getByText(`node ${killed} is down`).waitFor();
        await fitsWindow(page, `sick ${hash}`);
        await seriousOn(page, `sick ${hash}`);
      }
    },
    narrow,
  ));

test('the page reports a lost quorum and the loss of its own broker', () =>
  onPage(
    `${url}/#/cluster`,
    async (page) => {
      await page.getByText(`broker ${killed} is down`).waitFor();
      const startedMs = performance.now();
      await cluster.node(other).kill();
      await page.getByText(new RegExp(`broker ${other} (is not responding|is down)`)).waitFor();
      console.log(`reported after ${Math.round(performance.now() - startedMs)} ms`);
      await page.getByText('cannot describe the controller quorum').waitFor();
      await seriousOn(page, 'no quorum');
      await page.getByRole('link', { name: 'Access' }).click();
      await page.getByText('the controller quorum is lost').waitFor();
      await page.getByRole('link', { name: 'Cluster', exact: true }).click();
      await cluster.node(own).kill();
      await page.getByText('The broker is not responding').waitFor();
      assert.equal(await page.getByRole('table').count(), 0, 'the previous status is cleared');
    },
    { permits: (fault) => /net::ERR_/.test(fault) },
  ));
