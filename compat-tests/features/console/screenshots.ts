/**
 * Regenerates the screenshots in docs/guides/developing/console.md and the README. Run it with `node scripts/run.mjs
 * FILE`.
 */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/common/project.mjs';
import { startBroker } from '../../harness/broker.ts';
import { launchChromium } from '../../harness/chromium.ts';
import type { BodyOf } from '../../harness/http.ts';
import { aptInstall, run } from '../../harness/install.ts';
import { fill, largeTopic } from './data.ts';
import { startQueue } from './queue.ts';
import { registerSchemas, subject } from './schemas.ts';
import { startSlowGroup } from './slow-group.ts';

const folder = join(root, 'docs', 'guides', 'developing', 'console');

aptInstall('fonts-inter', 'fonts-jetbrains-mono', 'pngquant');
const broker = await startBroker({ http: true });
const browser = await launchChromium();
try {
  await fill(broker);
  const context = await browser.newContext({ viewport: { width: 1280, height: 660 } });
  const page = await context.newPage();
  await page.goto(`${broker.url}/#/topics/${largeTopic}?search=customer.city:Kraków+Darjeeling`);
  const matches = page.getByRole('button', { name: /^Offset/ });
  // Wait until the search has filled the window.
  await matches.nth(15).waitFor({ timeout: 120_000 });
  await matches.nth(2).click();
  await page.getByRole('region', { name: 'Value' }).waitFor();
  await page.screenshot({ path: join(folder, 'messages.png') });

  await registerSchemas(broker);
  await page.setViewportSize({ width: 1280, height: 720 });
  await page.goto(`${broker.url}/#/schemas/${subject}?compare=2`);
  await page.getByRole('link', { name: `Topic ${largeTopic}` }).waitFor();
  await page.locator('.diff').waitFor();
  await page.screenshot({ path: join(folder, 'schemas.png') });

  // The responses are mocked, because running three nodes with an hour of traffic would take too long. The mock data
  // shows one node that has just restarted.
  await page.route('**/cluster', async (route) => route.fulfill({ json: ofThree(await (await route.fetch()).json()) }));
  const brokers = [1, 2, 3].map((id) => ({ id, history: hour(Date.now(), id) }));
  await page.route('**/cluster/history', (route) => route.fulfill({ json: { brokers } }));
  await page.setViewportSize({ width: 1280, height: 870 });
  await page.goto(`${broker.url}/#/cluster`);
  await page.getByText('is lagging').waitFor();
  await page.locator('canvas').last().waitFor();
  await page.screenshot({ path: join(folder, 'cluster.png') });
  // Every page polls `/cluster`, and a mock that is still running when the browser closes would throw.
  await page.unrouteAll({ behavior: 'wait' });
  await page.goto('about:blank');

  const stopWorkers = await startQueue(broker);
  await page.setViewportSize({ width: 1280, height: 780 });
  await page.goto(`${broker.url}/#/queues/emails`);
  await page.getByRole('table', { name: 'Dead letters' }).waitFor();
  await page.screenshot({ path: join(folder, 'queue.png') });
  await stopWorkers();

  const slow = await startSlowGroup();
  await page.setViewportSize({ width: 1280, height: 730 });
  await page.goto(`${slow.url}/#/groups/billing`);
  await page.getByText('falling-behind').waitFor();
  await page.locator('canvas').last().waitFor();
  await page.screenshot({ path: join(folder, 'group.png') });
  await page.goto('about:blank');
  await slow.close();
} finally {
  await browser.close();
  await broker.close();
}
// Every version of a screenshot stays in the repository's history, so keep them small.
run('pngquant', ['--force', '--strip', '--ext', '.png', ...readdirSync(folder).map((name) => join(folder, name))]);

/** A mock `/cluster` response in which one of three nodes is catching up. */
function ofThree({ clusterId, nodes: [node] }: BodyOf<'cluster'>) {
  const shares = [{ leads: 278 }, { leads: 277 }, { leads: 0, behind: 12, behindBytes: 96_000_000 }];
  const nodes = shares.map((share, at) => {
    const id = at + 1;
    const rack = `eu-${'abc'[at]}`;
    return { ...node, ...share, id, rack, address: `kafka-${id}.internal:9092` };
  });
  const behind = {
    status: 'warning',
    text: 'broker 3 is lagging on 12 replicas: shop.orders-0, shop.orders-1, shop.orders-2, shop.orders-3, shop.orders-4 …',
    advice: 'It should catch up on its own. If the count does not drop, check its log, disk and network.',
  };
  return { clusterId, controllerId: 1, nodes, findings: [{ status: 'ok', text: '3 controllers in sync' }, behind] };
}

/** A mock `/broker/history` response: one hour with two traffic peaks. */
function hour(nowMs: number, id: number) {
  const seconds = Array.from({ length: 360 }, (_, index) => Math.round(nowMs / 1000) - (359 - index) * 10);
  const noise = (index: number) => Math.sin(index * 12.9898) * Math.cos(index * 4.1414);
  const column = (middle: number, wave: number, rough: number) =>
    seconds.map(
      (_, index) => (middle + wave * Math.sin(index / 30) ** 3 + (rough / 2) * noise(index + id)) * (1.25 - id / 4),
    );
  return {
    intervalMs: 10_000,
    seconds,
    messagesIn: column(4200, 2100, 300),
    bytesIn: column(780_000, 400_000, 60_000),
    bytesOut: column(1_600_000, 800_000, 90_000),
    produceMs: column(2.4, 0.8, 0.6),
    fetchMs: column(1.1, 0.3, 0.3),
    residentBytes: column(172_000_000, 9_000_000, 1_500_000),
    cpu: column(0.2, 0.1, 0.02),
  };
}
