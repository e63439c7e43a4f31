/** Follows, exports, empties and redrives records in Chromium while the leaders of a three-process cluster change. */
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, test } from 'vitest';
import { outputOf } from '../../harness/commands.ts';
import { type BodyOf, fetchJson, post } from '../../harness/http.ts';
import { aptInstall } from '../../harness/install.ts';
import { useCluster } from '../../harness/suite.ts';
import { HANG_MS, until } from '../../harness/wait.ts';
import { closeBrowser, onPage, seriousOn } from './browser.ts';

const KEYS = 60;
const NUMBERS = Array.from({ length: 6000 }, (_, at) => at);

const cluster = useCluster(['samsa', 'samsa', 'samsa'], {
  settings: ['http.listeners=http://127.0.0.1:0', 'min.insync.replicas=2'],
});

afterAll(closeBrowser);

const consoleUrl = () =>
  until('the console’s address', () => /console and HTTP API on (http:[^\s"]+)/.exec(cluster.node(1).log)?.[1]);

test('Live, an export and Empty have each record once while leaders change', async () => {
  const url = await consoleUrl();
  const topic = `${url}/#/topics/events`;
  await post(`${url}/topics`, { name: 'events', partitions: 3, replicationFactor: 3 });

  let written: string[] = [];
  let total = 0;
  const write = async (count: number, partitions = 3): Promise<void> => {
    const values = Array.from({ length: count }, () => `event-${total++}`);
    const records = values.map((value, at) => ({ value, partition: at % partitions }));
    await post(`${url}/produce`, { topic: 'events', records });
    written.push(...values);
  };
  const shows = async (pages: readonly Page[]): Promise<void> => {
    for (const page of pages) {
      const shown = async () => (await page.getByRole('cell', { name: /^event-/ }).allInnerTexts()).sort();
      await until(`${written.length} rows`, async () => (await shown()).length === written.length);
      assert.deepEqual(await shown(), written.toSorted());
    }
  };
  const exportOf = (page: Page) =>
    Promise.all([page.waitForEvent('download', { timeout: HANG_MS }), page.getByText('JSON lines').click()]);

  const work = async (live: Page) => {
    live.context().setDefaultTimeout(HANG_MS);
    const search = await live.context().newPage();
    const list = await live.context().newPage();
    await search.goto(`${topic}?live=true&search=event`);
    await write(30);
    await shows([live, search]);

    // The export's first page is delayed until a leader has stopped.
    await list.goto(`${topic}?message=0:0`);
    await shows([list]);
    await list.route(
      '**/consume?*raw=true*',
      (route) =>
        cluster
          .node(2)
          .stop()
          .then(() => route.continue()),
      { times: 1 },
    );
    const [file] = await exportOf(list);
    const lines = readFileSync(await file.path(), 'utf8')
      .trimEnd()
      .split('\n');
    assert.deepEqual(lines.map((line) => JSON.parse(line).value).sort(), written.toSorted());
    await write(30);
    await cluster.node(2).start();
    await shows([live, search]);

    // Live keeps more rows than a page has when a partition is added.
    const grow = { method: 'PATCH', headers: { 'content-type': 'application/json' }, body: '{"partitions":4}' };
    assert.ok((await fetch(`${url}/topics/events`, grow)).ok);
    await until('the new partition', async () => {
      const { partitions } = await fetchJson<BodyOf<'topicDetails'>>(`${url}/topics/events`);
      return partitions.length === 4 && partitions.every(({ inSyncReplicas }) => inSyncReplicas.length === 3);
    });
    await write(8, 4);
    await shows([live, search]);

    // The leaders change between the plan and its confirmation, and records arrive meanwhile.
    await live.getByRole('button', { name: 'Empty', exact: true }).click();
    await live.getByText('(68 offsets) cannot be restored').waitFor();
    await cluster.node(3).stop();
    written = [];
    await write(4, 4);
    await live.getByRole('button', { name: 'Delete all records' }).click();
    await live.getByText('Emptied events').waitFor({ timeout: HANG_MS });
    await list.getByRole('button', { name: 'Send again' }).waitFor({ state: 'detached' });
    await list
      .getByRole('cell', { name: /^event-/ })
      .first()
      .waitFor({ state: 'detached' });
    await seriousOn(list, 'a list whose topic was emptied elsewhere');

    await cluster.node(3).start();
    await write(4, 4);
    await shows([live, search]);
    await seriousOn(search, 'a live search after its topic was emptied');
  };
  await onPage(`${topic}?live=true`, work, { permits: (fault) => /status of (416|50[034])/.test(fault) });
});

test('a redrive loses and duplicates nothing when a leader dies between an append and its acknowledgement', async () => {
  aptInstall('kcat');
  const own = cluster.node(1);
  const victim = cluster.node(2);
  const follower = cluster.node(3);
  const url = await consoleUrl();

  // Each node leads one partition of each topic.
  for (const name of ['dead', 'orders']) {
    await post(`${url}/topics`, { name, partitions: 3, replicationFactor: 3 });
  }
  const records = NUMBERS.map((at) => ({ key: `key-${at % KEYS}`, value: `${at}`, partition: at % 3 }));
  await post(`${url}/produce`, { topic: 'dead', records });

  const { partitions } = await fetchJson<BodyOf<'topicDetails'>>(`${url}/topics/orders`);
  const { partition } = partitions.find(({ leader }) => leader === victim.id)!;
  const replicatedBytes = () => statSync(join(own.data, `orders-${partition}`, '00000000000000000000.log')).size;

  const work = async (page: Page) => {
    const retrying = page.getByText(/Retrying/).waitFor({ timeout: HANG_MS });
    let requests = 0;
    await page.route('**/produce', async (route) => {
      requests++;
      // Hold the retry, because the page would otherwise report it for less time than Playwright needs to notice.
      if (requests === 3) await retrying;
      if (requests !== 2) return route.continue();

      // While one follower is paused, the leader appends and replicates the batch, but cannot acknowledge it.
      const bytesBefore = replicatedBytes();
      follower.silence();
      await route.continue();
      await until('the batch on the other follower', () => replicatedBytes() > bytesBefore);
      await victim.kill();
      follower.restore();
    });

    await page.getByRole('button', { name: 'Send to a topic' }).click();
    await page.getByRole('combobox', { name: 'Topic', exact: true }).selectOption('orders');
    await page.getByRole('button', { name: 'Send 6,000 records' }).click();
    await retrying;
    await page.getByText('Sent 6,000 records to orders', { exact: true }).waitFor({ timeout: HANG_MS });
  };
  await onPage(`${url}/#/topics/dead`, work, { permits: (fault) => /status of 50[034]/.test(fault) });

  const output = await outputOf(['kcat', '-Ceq', '-b', own.address, '-t', 'orders']);
  const byKey = (numbers: readonly number[]) => numbers.toSorted((a, b) => (a % KEYS) - (b % KEYS));
  assert.deepEqual(byKey(output.trimEnd().split('\n').map(Number)), byKey(NUMBERS));
});
