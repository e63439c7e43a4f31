/** Redrives records in Chromium while a leader of a three-process cluster is killed. kcat reads the result. */
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, test } from 'vitest';
import { outputOf } from '../../harness/commands.ts';
import { type BodyOf, fetchJson, post } from '../../harness/http.ts';
import { aptInstall } from '../../harness/install.ts';
import { useCluster } from '../../harness/suite.ts';
import { HANG_MS, until } from '../../harness/wait.ts';
import { closeBrowser, onPage } from './browser.ts';

const KEYS = 60;
const NUMBERS = Array.from({ length: 6000 }, (_, at) => at);

const cluster = useCluster(['samsa', 'samsa', 'samsa'], {
  settings: ['http.listeners=http://127.0.0.1:0', 'min.insync.replicas=2'],
});

afterAll(closeBrowser);

test('a redrive loses and duplicates nothing when a leader dies between an append and its acknowledgement', async () => {
  aptInstall('kcat');
  const own = cluster.node(1);
  const victim = cluster.node(2);
  const follower = cluster.node(3);
  const url = await until('the console’s address', () => /console and HTTP API on (http:[^\s"]+)/.exec(own.log)?.[1]);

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
    await page.getByRole('button', { name: 'Send 6,000 messages' }).click();
    await retrying;
    await page.getByText('Sent 6,000 messages to orders', { exact: true }).waitFor({ timeout: HANG_MS });
  };
  await onPage(`${url}/#/topics/dead`, work, { permits: (fault) => /status of 50[034]/.test(fault) });

  const output = await outputOf(['kcat', '-Ceq', '-b', own.address, '-t', 'orders']);
  const byKey = (numbers: readonly number[]) => numbers.toSorted((a, b) => (a % KEYS) - (b % KEYS));
  assert.deepEqual(byKey(output.trimEnd().split('\n').map(Number)), byKey(NUMBERS));
});
