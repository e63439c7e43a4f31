/**
 * Inspects and searches dead letters in Chromium. `spring-dead-letter.json` is what the `DeadLetterPublishingRecoverer`
 * of spring-kafka 3.3.16 wrote when a listener failed on offset 1234 of payments-2, with timestamp 1798761600123.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, test } from 'vitest';
import { post } from '../../harness/http.ts';
import { useBroker } from '../../harness/suite.ts';
import { closeBrowser, fitsWindow, onPage, seriousOn } from './browser.ts';

const STACK_TRACE = 'kafka_dlt-exception-stacktrace';
const ROOT_CAUSE = 'Caused by: java.lang.NumberFormatException: For input string: "12,50 EUR"';

const broker = await useBroker({ http: true });
const letter: { headers: { key: string; value: unknown }[] } = JSON.parse(
  readFileSync(new URL('spring-dead-letter.json', import.meta.url), 'utf8'),
);
const trace = letter.headers.find(({ key }) => key === STACK_TRACE)!.value;

const pageOf = (topic: string) => `${broker.url}/#/topics/${topic}`;
const produce = (topic: string, records: readonly object[]) => post(`${broker.url}/produce`, { topic, records });
const headerOn = (page: Page, name: string) => page.locator(`dt:text-is("${name}") + dd`);

async function searchFor(page: Page, search: string): Promise<void> {
  await page.getByRole('searchbox').fill(search);
  await page.keyboard.press('Enter');
}

beforeAll(async () => {
  await post(`${broker.url}/topics`, { name: 'payments', partitions: 3 });
  const values = [...Array.from({ length: 1234 }, () => '12.50'), '12,50 EUR', '13.00'];
  await produce(
    'payments',
    values.map((value) => ({ partition: 2, value })),
  );

  const connect = {
    '__connect.errors.topic': 'payments',
    '__connect.errors.partition': '2',
    '__connect.errors.offset': '1235',
    payload: { base64: Buffer.alloc(100, 0xfe).toString('base64') },
  };
  await produce('payments-dlt', [letter, { value: '13.00', headers: connect }]);
});

afterAll(closeBrowser);

test('a stack trace can be expanded to its root cause, copied and edited with its line breaks', async () => {
  const work = async (page: Page) => {
    const header = headerOn(page, STACK_TRACE);
    assert.match(await header.locator('pre').innerText(), /^org\.springframework.*…$/s);
    await seriousOn(page, 'a Spring dead letter');

    await header.getByRole('button', { name: /Show all \d+ lines/ }).click();
    assert.equal(await header.locator('pre').textContent(), trace);
    await header.locator('pre').press('End');
    await header.locator('pre').scrollIntoViewIfNeeded();
    assert.ok((await header.locator('pre').innerText()).split('\n').includes(ROOT_CAUSE));
    await seriousOn(page, 'an expanded stack trace');

    await header.getByRole('button', { name: 'Copy' }).click();
    await page.getByText('Copied the header').waitFor();
    assert.equal(await page.evaluate('navigator.clipboard.readText()'), trace);

    await page.setViewportSize({ width: 390, height: 700 });
    await fitsWindow(page, 'a stack trace on a phone');
    await page.getByRole('button', { name: 'Send again' }).click();
    assert.equal(await page.getByLabel('Header value').nth(3).inputValue(), trace);
  };
  await onPage(`${pageOf('payments-dlt')}?message=0:0`, work, { permissions: ['clipboard-read', 'clipboard-write'] });
});

test("Spring's original partition, offset and timestamp are readable, and link to the original message", () =>
  onPage(`${pageOf('payments-dlt')}?message=0:0`, async (page) => {
    assert.equal(await headerOn(page, 'kafka_dlt-original-partition').innerText(), '2');
    assert.equal(await headerOn(page, 'kafka_dlt-original-offset').innerText(), '1234');
    assert.equal(await headerOn(page, 'kafka_dlt-original-timestamp').innerText(), '2027-01-01T00:00:00.123Z');
    await headerOn(page, 'kafka_dlt-original-consumer-group').scrollIntoViewIfNeeded();
    await fitsWindow(page, "Spring's origin headers");

    await page.getByRole('link', { name: 'payments 2:1234' }).click();
    await page.getByLabel('Record 2:1234').getByText('12,50 EUR').waitFor();
  }));

test("Connect's dead letter links to the original message, and a long binary header can be expanded", () =>
  onPage(`${pageOf('payments-dlt')}?message=0:1`, async (page) => {
    await page.getByRole('button', { name: 'Show all 100 bytes' }).click();
    assert.equal((await headerOn(page, 'payload').locator('pre').textContent())!.match(/ fe/g)!.length, 100);

    await page.getByRole('link', { name: 'payments 2:1235' }).click();
    await page.getByLabel('Record 2:1235').getByText('13.00').waitFor();
  }));

test('a search gets a hint about an unsupported operator, or a field that no message has', async () => {
  await produce('visits', [{ value: '{"customer":{"city":"Kraków"}}' }, { value: '{"customer":{"city":"Linz"}}' }]);

  await onPage(`${pageOf('visits')}?search=Kraków OR Linz`, async (page) => {
    await page.getByText(/"OR" is searched as plain text.*regular expression/).waitFor();
    await seriousOn(page, 'a hint about an operator');

    await searchFor(page, 'city:Kraków');
    await page.getByText(/No searched record has a field or header named "city".*full path/).waitFor();
    await seriousOn(page, 'a hint about a field');

    await searchFor(page, 'customer.city:Kraków');
    await page.getByText('1 record found, all searched').waitFor();
    await searchFor(page, 'customer.city:Lisbon');
    await page.getByText('0 records found, all searched').waitFor();
    assert.equal(await page.locator('.list-note').count(), 0);
  });
});

test('Live keeps the search, and adds only the new messages that match it', async () => {
  await post(`${broker.url}/topics`, { name: 'logs', partitions: 2 });
  const log = (partition: number, level: string, text: string) => ({ partition, value: `{"${level}":"${text}"}` });
  await produce('logs', [log(0, 'info', 'old')]);

  await onPage(`${pageOf('logs')}?search=error:timeout&from=oldest`, async (page) => {
    const values = () => page.locator('td.value').allTextContents();
    await page.getByRole('button', { name: 'Live' }).click();
    await page.getByText('Waiting for new matches').waitFor();
    assert.equal(await page.getByRole('searchbox').inputValue(), 'error:timeout');
    await page.getByText(/No searched record has.*"error"/).waitFor();

    await produce('logs', [log(0, 'error', 'timeout 1'), log(0, 'info', 'timeout'), log(1, 'error', 'refused')]);
    await page.getByRole('cell', { name: 'timeout 1' }).waitFor();
    await produce('logs', [log(1, 'error', 'timeout 2')]);
    await page.getByRole('cell', { name: 'timeout 2' }).waitFor();
    assert.deepEqual(await values(), ['{"error":"timeout 2"}', '{"error":"timeout 1"}']);
    assert.equal(await page.locator('.list-note').count(), 0);
    await seriousOn(page, 'a live search');

    await searchFor(page, 'refused');
    await page.getByText('1 record found, all searched. Waiting for new matches').waitFor();
    await produce('logs', [log(0, 'error', 'timeout 3'), log(0, 'error', 'refused again')]);
    await page.getByRole('cell', { name: 'refused again' }).waitFor();
    assert.deepEqual(await values(), ['{"error":"refused again"}', '{"error":"refused"}']);
  });
});
