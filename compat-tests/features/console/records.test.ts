/** Exports and redrives records in Chromium. kcat reads the results. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, test } from 'vitest';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { post } from '../../harness/http.ts';
import { aptInstall } from '../../harness/install.ts';
import { useBroker } from '../../harness/suite.ts';
import { closeBrowser, onPage, seriousOn } from './browser.ts';

const broker = await useBroker({ http: true });
const binary = (text: string) => ({ base64: Buffer.from(text, 'latin1').toString('base64') });
/** Avro in Confluent's wire format, with schema ID 1. */
const visit = (city: string) => binary(`\0\0\0\0\x01\x08${city}`);
const MATCHES = `${broker.url}/#/topics/dead?search=-city:Lyon`;

beforeAll(async () => {
  aptInstall('kcat');
  const schema = JSON.stringify({ type: 'record', name: 'Visit', fields: [{ name: 'city', type: 'string' }] });
  await post(`${broker.url}/subjects/visits-value/versions`, { schema });
  for (const name of ['dead', 'visits', 'imported', 'resumed'])
    await post(`${broker.url}/topics`, { name, partitions: name === 'dead' ? 3 : 2 });
  const records = Array.from({ length: 1600 }, (_, at) => ({
    key: binary(`\xff${at % 7}`),
    value: at < 7 ? 'not Avro' : [visit('Linz'), null, binary('\xfe'), visit('Lyon')][at % 4],
    headers: [
      { key: 'try', value: `${at}` },
      { key: at % 2 === 0 ? 'kafka_dlt-original-topic' : '__connect.errors.topic', value: 'visits' },
      { key: 'try', value: binary('\xfd') },
    ],
  }));
  await post(`${broker.url}/produce`, { topic: 'dead', records });
});

afterAll(closeBrowser);

/** The records of a topic, sorted by key, and in offset order within each key. */
async function historyOf(topic: string): Promise<string[]> {
  const output = await outputOf([
    'sh',
    '-c',
    `kcat -Ceq -b ${broker.address} -t ${topic} -f '%k %S %s %h\\n' | base64`,
  ]);
  const lines = Buffer.from(output, 'base64').toString('latin1').trimEnd().split('\n');
  return lines.sort((a, b) => a.charCodeAt(1) - b.charCodeAt(1));
}

async function assertHasMatches(topic: string): Promise<void> {
  const expected = (await historyOf('dead')).filter((line) => !line.includes('Lyon'));
  assert.equal(expected.length, 1201);
  assert.deepEqual(await historyOf(topic), expected);
}

test("an export has all matches, and imports with the same bytes in each key's order", () =>
  onPage(MATCHES, async (page) => {
    const [file] = await Promise.all([page.waitForEvent('download'), page.getByText('JSON lines').click()]);
    const input = readFileSync(await file.path());
    await outputOf(samsaCommand('produce', 'imported', '--json', '-b', broker.address), { input });
    await assertHasMatches('imported');
  }));

test("a redrive sends all matches to their original topic, with the same bytes in each key's order", () =>
  onPage(MATCHES, async (page) => {
    await page.getByRole('button', { name: 'Send to a topic' }).click();
    const send = page.getByRole('button', { name: 'Send 1,201 messages' });
    await send.waitFor();
    await seriousOn(page, 'a redrive');
    await send.click();
    await page.getByText('Sent 1,201 messages to visits').waitFor();
    await assertHasMatches('visits');
    await page.getByRole('row', { name: 'Linz' }).first().getByRole('button').click();
    await page.getByRole('button', { name: 'Send again' }).click();
    await page.getByRole('dialog').locator('option[value=visits]:checked').waitFor({ state: 'attached' });
  }));

test('an interrupted redrive says how far it got, and can be continued', async () => {
  const work = async (page: Page) => {
    let requests = 0;
    await page.route('**/produce', (route) => (++requests === 2 ? route.abort() : route.continue()));
    await page.getByRole('button', { name: 'Send to a topic' }).click();
    await page.getByRole('dialog').getByRole('combobox').selectOption('resumed');
    await page.getByRole('button', { name: 'Send 1,201 messages' }).click();
    const report = await page.getByText(/The redrive stopped/).innerText();
    assert.match(
      report,
      new RegExp(`after ${(await historyOf('resumed')).length} of 1,201 messages, at partition \\d, offset \\d`),
    );
    await page.getByRole('button', { name: 'Send the remaining' }).click();
    await page.getByText('Sent 1,201 messages to resumed').waitFor();
    await assertHasMatches('resumed');
  };
  await onPage(MATCHES, work, { permits: (fault) => fault.includes('ERR_FAILED') });
});

test('a search decodes Avro that follows plain text in the same batch', () =>
  onPage(`${broker.url}/#/topics/dead?search=city&from=oldest`, (page) =>
    page.getByRole('cell', { name: 'Linz' }).first().waitFor(),
  ));
