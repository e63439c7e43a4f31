/** Exports, redrives and reassigns in Chromium, on a three-process cluster. kcat reads the results. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { afterAll, test } from 'vitest';
import { outputOf } from '../../harness/commands.ts';
import { type BodyOf, fetchJson, post } from '../../harness/http.ts';
import { aptInstall } from '../../harness/install.ts';
import { useCluster } from '../../harness/suite.ts';
import { HANG_MS, until } from '../../harness/wait.ts';
import { closeBrowser, onPage, seriousOn } from './browser.ts';

const cluster = useCluster(['samsa', 'samsa', 'samsa'], { settings: ['http.listeners=http://127.0.0.1:0'] });

afterAll(closeBrowser);

/** The address of a node's console, which changes when the node restarts. */
function consoleOf(id: number): Promise<string> {
  return until('the console', async () => {
    const url = [...cluster.node(id).log.matchAll(/console and HTTP API on (http:[^\s"]+)/g)].at(-1)?.[1];
    return url !== undefined && (await fetch(`${url}/health`).catch(() => null)) !== null && url;
  });
}

test('an export and a redrive have every match once and in order, whichever broker leads its partition', async () => {
  aptInstall('kcat');
  const url = await consoleOf(1);
  for (const name of ['dead', 'orders']) await post(`${url}/topics`, { name, partitions: 3, replicationFactor: 3 });
  const { partitions } = await fetchJson<BodyOf<'topicDetails'>>(`${url}/topics/dead`);
  assert.equal(new Set(partitions.map(({ leader }) => leader)).size, 3);

  const records = Array.from({ length: 7200 }, (_, at) => ({
    key: `key-${at % 30}`,
    value: JSON.stringify({ at, status: at % 2 === 0 ? 'paid' : 'not_paid' }),
    partition: at % 3,
  }));
  await post(`${url}/produce`, { topic: 'dead', records });
  const matches = records.filter((_, at) => at % 2 === 0).sort((a, b) => a.partition - b.partition);

  await onPage(`${await consoleOf(2)}/#/topics/dead?search=status:paid`, async (page) => {
    const [file] = await Promise.all([page.waitForEvent('download'), page.getByText('JSON lines').click()]);
    const lines = readFileSync(await file.path(), 'utf8')
      .trimEnd()
      .split('\n');
    const exported = lines.map((line) => JSON.parse(line));
    assert.deepEqual(
      exported.map(({ key, value, partition }) => ({ key, value, partition })),
      matches,
    );

    await page.getByRole('button', { name: 'Send to a topic' }).click();
    await page.getByRole('combobox', { name: 'Topic', exact: true }).selectOption('orders');
    await page.getByRole('button', { name: 'Send 3,600 records' }).click();
    await page.getByText('Sent 3,600 records to orders', { exact: true }).waitFor({ timeout: HANG_MS });
  });

  const output = await outputOf(['kcat', '-Ceq', '-b', cluster.node(3).address, '-t', 'orders', '-K', ' ']);
  const byKey = (lines: readonly string[]) =>
    lines.toSorted((a, b) => a.split(' ')[0]!.localeCompare(b.split(' ')[0]!));
  assert.deepEqual(byKey(output.trimEnd().split('\n')), byKey(matches.map(({ key, value }) => `${key} ${value}`)));
});

test('an operation that a restart interrupts shows what remains, and can be finished', async () => {
  const before = await consoleOf(1);
  await post(`${before}/topics`, { name: 'bulk', partitions: 1, replicationFactor: 1 });
  // Each record is large enough to need its own fetch, so the throttled reassignment stays in progress.
  for (let at = 0; at < 8; at++) await post(`${before}/produce`, { topic: 'bulk', value: 'x'.repeat(600_000) });
  const replicasAt = async (url: string) =>
    (await fetchJson<BodyOf<'topicDetails'>>(`${url}/topics/bulk`)).partitions[0]!.replicas;
  const replicas = [(await replicasAt(before))[0] === 2 ? 3 : 2];
  await post(`${before}/cluster/moves`, { partitions: [{ topic: 'bulk', partition: 0, replicas }], throttle: 1 });
  await until(
    'the move',
    async () => (await fetchJson<BodyOf<'moveList'>>(`${before}/cluster/moves`)).moves.length === 1,
  );

  await onPage(`${await consoleOf(2)}/#/cluster/operations`, (page) =>
    page.getByText('Broker 1 has an unfinished operation: Partition reassignment').waitFor(),
  );

  await cluster.node(1).stop();
  await cluster.node(1).start();
  const url = await consoleOf(1);
  await onPage(`${url}/#/cluster`, async (page) => {
    await page.getByText('an operation was interrupted when broker 1 stopped').waitFor();
    await page.getByRole('tab', { name: 'Operations' }).click();
    await page.getByText('Partition reassignment: interrupted').waitFor();
    await page.getByText('Remaining: 1 reassignment').waitFor();
    await seriousOn(page, 'an interrupted operation');

    await page.getByRole('button', { name: 'Finish' }).click();
    await page.getByRole('dialog').getByLabel('Throttle').fill('100 MB');
    await page.getByRole('button', { name: 'Preview' }).click();
    await page.getByRole('button', { name: 'Start' }).click();
    await page.getByText('Partition reassignment: done').waitFor({ timeout: HANG_MS });
  });
  assert.deepEqual(await replicasAt(url), replicas);
});
