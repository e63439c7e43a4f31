/** Findings, clients and traces in the console, with a kafkajs group that is stuck behind an abandoned transaction. */

import assert from 'node:assert/strict';
import kafkajs from 'kafkajs';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, test } from 'vitest';
import { useBroker } from '../../harness/suite.ts';
import { closeBrowser, fitsWindow, onPage, seriousOn } from './browser.ts';

const broker = await useBroker({ http: true, startTimeoutMs: 120_000 });
const kafkaOf = (clientId: string) =>
  new kafkajs.Kafka({ clientId, brokers: [broker.address], logLevel: kafkajs.logLevel.NOTHING });
const orders = (length: number, name: string) => ({
  topic: 'orders',
  messages: Array.from({ length }, (_, at) => ({ value: `${name} ${at}` })),
});
const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
const shop = kafkaOf('shop').producer({ createPartitioner });
const checkout = kafkaOf('checkout').producer({
  createPartitioner,
  transactionalId: 'tx',
  transactionTimeout: 900_000,
});
const billing = kafkaOf('billing').consumer({ groupId: 'invoices' });

beforeAll(async () => {
  await Promise.all([shop, checkout, billing].map((client) => client.connect()));
  await shop.send(orders(2, 'paid'));
  await (await checkout.transaction()).send(orders(11, 'pending'));
  await checkout.disconnect();
  await billing.subscribe({ topic: 'orders', fromBeginning: true });
  await billing.run({ eachMessage: async () => {} });
});

afterAll(() => Promise.all([closeBrowser(), shop.disconnect(), billing.disconnect()]));

const STUCK = /billing \(kafkajs\) in group invoices cannot read the 11 records from offset 2 of orders-0/;
const findingOn = (page: Page) =>
  page.getByRole('region', { name: 'Findings' }).getByText(STUCK).waitFor({ timeout: 45_000 });

test('a stuck group says why, and links to the blocking record', () =>
  onPage(`${broker.url}/#/groups/invoices`, async (page) => {
    await findingOn(page);
    await seriousOn(page, 'a stuck group');
    await page.getByRole('link', { name: 'Show the record' }).click();
    await page.getByText('pending 0').waitFor();
    await seriousOn(page, 'the blocking record');
  }));

test('the home page, the navigation and the lists show that there is a finding', () =>
  onPage(`${broker.url}/#/`, async (page) => {
    await page.getByText(STUCK).waitFor();
    await page.getByRole('row', { name: /orders.*1 warning/ }).waitFor();
    await page.getByRole('navigation', { name: 'Pages' }).getByTitle('1 warning').waitFor();
    await seriousOn(page, 'the home page with a finding');
    await page.getByRole('link', { name: 'Groups', exact: true }).click();
    await page.getByRole('row', { name: /invoices.*1 warning/ }).waitFor();
    await page.setViewportSize({ width: 400, height: 800 });
    await fitsWindow(page, 'groups with a finding, narrow');
  }));

test('a group with a misspelled topic is not shown as caught up', async () => {
  const typo = kafkaOf('shipping').consumer({ groupId: 'parcels' });
  await typo.subscribe({ topic: 'odrers' });
  await typo.run({ eachMessage: async () => {} });
  await onPage(`${broker.url}/#/groups`, (page) =>
    page.getByRole('row', { name: /parcels.*1 note.*not receiving messages/i }).waitFor({ timeout: 45_000 }),
  );
  await typo.disconnect();
});

test('a topic counts the messages that an open transaction hides', () =>
  onPage(`${broker.url}/#/topics/orders`, async (page) => {
    await findingOn(page);
    await page.getByText('13 messages in 1 partition, 11 of them hidden by an open transaction').waitFor();
    await page.getByRole('cell', { name: 'paid 1' }).waitFor();
    await seriousOn(page, 'a topic with an open transaction');
    await page.setViewportSize({ width: 400, height: 800 });
    await fitsWindow(page, 'a topic with an open transaction, narrow');
  }));

test("a client's requests can be traced from the list of clients", () =>
  onPage(`${broker.url}/#/clients`, async (page) => {
    await page.getByRole('row', { name: /billing.*kafkajs.*orders.*invoices/ }).waitFor();
    await seriousOn(page, 'clients');
    await page.getByRole('link', { name: 'shop', exact: true }).click();
    const started = page.waitForResponse(/\/trace\b/);
    await page.getByRole('button', { name: 'Start tracing' }).click();
    await started;
    await shop.send(orders(1, 'traced'));
    await page.getByText('Produce orders-0@13').click();
    await page.getByText('"recordsSizeInBytes"').waitFor();
    await seriousOn(page, 'a trace');
  }));

test("a trace marks errors, and leaves out the console's polling", () =>
  onPage(`${broker.url}/#/clients/trace`, async (page) => {
    const started = page.waitForResponse(/\/trace\b/);
    await page.getByRole('button', { name: 'Start tracing' }).click();
    await started;
    await page.waitForResponse(/\/cluster\b/);
    await shop.send({ topic: 'orders', messages: [{ value: 'x'.repeat(2_000_000) }] }).catch(() => {});
    await page.locator('.badge.problem', { hasText: 'MESSAGE_TOO_LARGE' }).waitFor();
    assert.deepEqual(
      await page
        .getByRole('row')
        .filter({ has: page.getByRole('cell', { name: 'http', exact: true }) })
        .allInnerTexts(),
      [],
    );
    await seriousOn(page, 'a trace with an error');
  }));
