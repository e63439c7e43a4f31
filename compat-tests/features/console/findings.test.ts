/** Findings, clients and traces in the console, with a kafkajs group that is stuck behind an abandoned transaction. */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, onTestFinished, test } from 'vitest';
import { useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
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

test('a stuck group says why, and links to the blocking record and to its trace', () =>
  onPage(`${broker.url}/#/groups/invoices`, async (page) => {
    await findingOn(page);
    await seriousOn(page, 'a stuck group');
    await page.getByRole('link', { name: 'Show the record' }).click();
    await page.getByText('pending 0').waitFor();
    await seriousOn(page, 'the blocking record');

    await page.getByRole('link', { name: 'Trace the requests' }).click();
    assert.equal(await page.getByRole('textbox', { name: 'Group' }).inputValue(), 'invoices');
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
    page.getByRole('row', { name: /parcels.*1 note.*not receiving records/i }).waitFor({ timeout: 45_000 }),
  );
  await typo.disconnect();
});

test('a topic counts the messages that an open transaction hides', () =>
  onPage(`${broker.url}/#/topics/orders`, async (page) => {
    await findingOn(page);
    await page.getByText('13 offsets in 1 partition, 11 of them hidden by an open transaction').waitFor();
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

const payment = (id: number, city: string) =>
  JSON.stringify({ specversion: '1.0', type: 'com.example.payment', source: '/shop', data: { id, city } });

test('the findings page puts the worst first, and skips a poison pill in one partition', async () => {
  const admin = kafkaOf('setup').admin();
  const retry = { initialRetryTime: 50, maxRetryTime: 50 };
  const handled: number[] = [];
  let restarts = true;
  const start = async () => {
    const consumer = kafkaOf('ledger').consumer({
      groupId: 'accounts',
      maxWaitTimeInMs: 100,
      retry: { ...retry, restartOnFailure: async () => restarts },
    });
    onTestFinished(() => consumer.disconnect());
    await consumer.subscribe({ topic: 'payments', fromBeginning: true });
    await consumer.run({
      async eachMessage({ message }) {
        const { id, city } = JSON.parse(String(message.value)).data;
        if (city === 'Atlantis') throw new Error('unknown city');
        handled.push(id);
      },
    });
    return consumer;
  };
  const send = (partition: number, ...values: string[]) =>
    shop.send({ topic: 'payments', messages: values.map((value) => ({ partition, value })) });
  await admin.createTopics({ topics: [{ topic: 'payments', numPartitions: 2 }] }).finally(() => admin.disconnect());
  await send(1, payment(1, 'Oslo'), payment(2, 'Atlantis'), payment(3, 'Lima'));
  const crashing = await start();

  await onPage(
    `${broker.url}/#/findings`,
    async (page) => {
      const card = page.getByRole('article').filter({ hasText: /stuck on one record\s*warning/ });
      await card.getByRole('button', { name: 'Copy the command' }).last().click({ timeout: 90_000 });
      assert.match(
        await page.evaluate<string>('navigator.clipboard.readText()'),
        /^(npx samsa-kafka|samsa) group reset accounts --topic payments:1 --to 2 -b \S+$/,
      );
      assert.match((await page.getByRole('heading', { level: 2 }).allInnerTexts()).join(), /stuck.*open transaction/);
      await seriousOn(page, 'findings');
      await page.emulateMedia({ colorScheme: 'dark' });
      await page.setViewportSize({ width: 400, height: 800 });
      await fitsWindow(page, 'findings, narrow');
      await page.setViewportSize({ width: 1280, height: 720 });

      await card.getByRole('button', { name: 'Skip the record' }).click();
      await page.getByRole('dialog').getByText('Atlantis').waitFor();
      await page.getByText('Stop its consumers first').waitFor();
      await seriousOn(page, 'skipping a record');
      restarts = false;
      await new Promise((resolve) => crashing.on('consumer.crash', ({ payload }) => payload.restart || resolve(null)));
      await send(0, payment(4, 'Rome'), payment(5, 'Kyiv'));
      await page.getByRole('button', { name: 'Skip', exact: true }).click();
      await card.waitFor({ state: 'detached' });
    },
    { permissions: ['clipboard-read', 'clipboard-write'] },
  );
  await start();
  await until('the other records', () => handled.length >= 4);
  assert.deepEqual(handled.sort(), [1, 3, 4, 5]);
});

async function fillThreePartitions(topic: string, length: number) {
  const admin = kafkaOf('setup').admin();
  onTestFinished(() => admin.disconnect());
  await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] });
  await shop.send({ topic, messages: Array.from({ length }, (_, at) => ({ partition: at % 3, value: `item ${at}` })) });
  return admin;
}

/** Starts a consumer with default settings. Its client ID and group are named after the topic. */
async function consumeAll(topic: string, eachMessage: () => Promise<void>) {
  const consumer = kafkaOf(topic).consumer({ groupId: topic });
  onTestFinished(() => consumer.disconnect());
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage });
  return consumer;
}

test('a slow consumer of three partitions has one card, which offers no skip', async () => {
  await fillThreePartitions('labels', 3000);
  await consumeAll('labels', () => sleep(100));
  await onPage(`${broker.url}/#/topics/labels`, async (page) => {
    await page.getByRole('article').first().waitFor({ timeout: 90_000 });
    assert.equal(await page.getByRole('article').count(), 1);
    assert.match(await page.getByRole('article').innerText(), /slow-batch.*heartbeats/s);
    assert.equal(await page.getByRole('button', { name: 'Skip the record' }).count(), 0);
  });
});

test('a finding that repeats for three partitions is folded into one card', async () => {
  const topic = 'audits';
  const admin = await fillThreePartitions(topic, 30);
  const at = (offset: string) => [0, 1, 2].map((partition) => ({ partition, offset }));
  await admin.setOffsets({ groupId: topic, topic, partitions: at('1') });
  await admin.deleteTopicRecords({ topic, partitions: at('8') });
  await onPage(`${broker.url}/#/topics/audits`, async (page) => {
    const more = page.getByText('2 similar findings');
    await more.waitFor();
    assert.equal(await page.getByRole('article').count(), 1);
    await more.click();
    assert.equal(await page.getByRole('article').count(), 3);
    await seriousOn(page, 'similar findings');
  });
});

test("a second run that receives nothing is explained only on the group's page", async () => {
  await fillThreePartitions('receipts', 2);
  let received = 0;
  const first = await consumeAll('receipts', async () => void received++);
  await until('both records', () => received === 2);
  await first.disconnect();
  await consumeAll('receipts', async () => {});
  await onPage(`${broker.url}/#/groups/receipts`, async (page) => {
    await page.getByText('group reset receipts --topic receipts --to earliest').waitFor({ timeout: 45_000 });
    await page.getByRole('link', { name: 'Groups', exact: true }).click();
    assert.doesNotMatch(await page.getByRole('row', { name: /receipts/ }).innerText(), /note/);
  });
});

test('a dead letter is found by a field column, and sent to another topic', async () => {
  await shop.send({ topic: 'refunds', messages: [{ value: 'first' }] });
  const values = [payment(1, 'Oslo'), 'not JSON', payment(2, 'Lima')];
  await shop.send({ topic: 'refunds.dlq', messages: values.map((value) => ({ key: 'ada', value })) });
  await onPage(`${broker.url}/#/topics/refunds.dlq`, async (page) => {
    await page.getByRole('button', { name: 'Columns' }).click();
    for (const name of ['data.id', 'data.city']) await page.getByRole('checkbox', { name }).check();
    await seriousOn(page, 'field columns');
    await page.reload();
    await page.getByRole('cell', { name: 'not JSON' }).waitFor();
    await page
      .getByRole('row', { name: /ada 2 Lima$/ })
      .getByRole('button')
      .click();
    await page.getByRole('button', { name: 'Send again' }).click();
    await page.getByRole('dialog').getByLabel('Topic').selectOption('refunds');
    await seriousOn(page, 'sending to another topic');
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByText('Sent to refunds, partition 0, offset 1').waitFor();
    await page.goto(`${broker.url}/#/topics/refunds`);
    await page.getByRole('row', { name: /ada .*specversion.*Lima/ }).waitFor();
  });
});
