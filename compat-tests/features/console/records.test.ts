/** Exports and redrives records in Chromium. kcat reads the results. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import kafkajs from 'kafkajs';
import type { Page, Route } from 'playwright-core';
import { afterAll, beforeAll, test } from 'vitest';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { post } from '../../harness/http.ts';
import { aptInstall } from '../../harness/install.ts';
import { runTool, tool } from '../../harness/java/run-tool.ts';
import { useBroker } from '../../harness/suite.ts';
import { closeBrowser, fitsWindow, onPage, seriousOn } from './browser.ts';

const broker = await useBroker({ http: true });
const binary = (text: string) => ({ base64: Buffer.from(text, 'latin1').toString('base64') });
/** Avro in Confluent's wire format, with schema ID 1. */
const visit = (city: string) => binary(`\0\0\0\0\x01\x08${city}`);
const MATCHES = `${broker.url}/#/topics/dead?search=-city:Lyon`;

beforeAll(async () => {
  aptInstall('kcat');
  const schema = JSON.stringify({ type: 'record', name: 'Visit', fields: [{ name: 'city', type: 'string' }] });
  await post(`${broker.url}/subjects/visits-value/versions`, { schema });
  for (const name of ['dead', 'visits', 'imported', 'resumed']) {
    await post(`${broker.url}/topics`, { name, partitions: name === 'dead' ? 3 : 2 });
  }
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
    const send = page.getByRole('button', { name: 'Send 1,201 records' });
    await send.waitFor();
    await seriousOn(page, 'a redrive');
    await send.click();
    await page.getByText('Sent 1,201 records to visits').waitFor();
    await assertHasMatches('visits');
    await page.getByRole('row', { name: 'Linz' }).first().getByRole('button').click();
    await page.getByRole('button', { name: 'Send again' }).click();
    await page.getByRole('dialog').locator('option[value=visits]:checked').waitFor({ state: 'attached' });
  }));

test('an interrupted redrive says how far it got, and can be continued without duplicates', async () => {
  const work = async (page: Page) => {
    let requests = 0;
    let isOffline = true;
    // From the second request on, the broker handles each request, but its response is lost.
    await page.route('**/produce', async (route) => {
      if (++requests === 1 || !isOffline) return route.continue();
      await route.fetch();
      await route.abort();
    });
    await page.getByRole('button', { name: 'Send to a topic' }).click();
    await page.getByRole('combobox', { name: 'Topic', exact: true }).selectOption('resumed');
    await page.getByRole('button', { name: 'Send 1,201 records' }).click();
    await page.getByText(/Retrying: The broker is not responding/).waitFor();
    await page.getByRole('button', { name: 'Cancel' }).click();

    const report = await page.getByText(/The redrive stopped/).innerText();
    const [, sent, unconfirmed] = /after (\d+) of 1,201 records.*Up to (\d+) more may have been/.exec(report)!;
    assert.equal(Number(sent) + Number(unconfirmed), (await historyOf('resumed')).length);

    isOffline = false;
    await page.getByRole('button', { name: 'Send the remaining' }).click();
    await page.getByText('Sent 1,201 records to resumed', { exact: true }).waitFor();
    await assertHasMatches('resumed');
  };
  await onPage(MATCHES, work, { permits: (fault) => fault.includes('ERR_FAILED') });
});

test('a search decodes Avro that follows plain text in the same batch', () =>
  onPage(`${broker.url}/#/topics/dead?search=city&from=oldest`, (page) =>
    page.getByRole('cell', { name: 'Linz' }).first().waitFor(),
  ));

const samsa = (line: string, input = '') => outputOf(samsaCommand(...line.split(' '), '-b', broker.address), { input });
const kcat = (line: string, input = '') => outputOf(['kcat', '-b', broker.address, ...line.split(' ')], { input });
const createTopic = (name: string, partitions: number, configs = {}) =>
  post(`${broker.url}/topics`, { name, partitions, configs });
const pageOf = (topic: string) => `${broker.url}/#/topics/${topic}`;
const KEYED_LINES = Array.from({ length: 20 }, (_, at) => `customer-${at}:value\n`).join('');

async function placementOf(topic: string): Promise<string[]> {
  const output = await kcat(`-Ceq -X fetch.wait.max.ms=10 -t ${topic} -f %k:%p\\n`);
  return output.trimEnd().split('\n').sort();
}

async function openRedrive(page: Page, target: string): Promise<void> {
  await page.getByRole('button', { name: 'Send to a topic' }).click();
  await page.getByRole('combobox', { name: 'Topic', exact: true }).selectOption(target);
}

async function exportedOffsets(page: Page): Promise<number[]> {
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByText('JSON lines').click()]);
  const text = readFileSync(await file.path(), 'utf8').trimEnd();
  return text.split('\n').map((line) => JSON.parse(line).offset);
}

test.each(['consistent', 'consistent_random', 'murmur2', 'murmur2_random', 'fnv1a', 'fnv1a_random'])(
  'samsa produce -X partitioner=%s chooses the same partitions as kcat',
  async (name) => {
    const input = name.endsWith('random') ? KEYED_LINES : `${KEYED_LINES}no key\n:empty key\n`;
    await createTopic(`kcat-${name}`, 7);
    await createTopic(`samsa-${name}`, 7);

    await kcat(`-P -t kcat-${name} -K : -X partitioner=${name}`, input);
    await samsa(`produce samsa-${name} -K : -X partitioner=${name}`, input);

    assert.deepEqual(await placementOf(`samsa-${name}`), await placementOf(`kcat-${name}`));
  },
);

test("redriven keys land where librdkafka's or Java's producer puts them", async () => {
  for (const name of ['librdkafka', 'java', 'as-librdkafka', 'as-java', 'as-source', 'as-java-cli']) {
    await createTopic(name, 6);
  }
  await kcat('-P -t librdkafka -K :', KEYED_LINES);
  const args = ['--bootstrap-server', broker.address, '--topic', 'java', '--reader-property', 'parse.key=true'];
  await runTool(tool.consoleProducer, args, { input: KEYED_LINES.replaceAll(':', '\t') });

  await samsa('produce as-java-cli --json', await samsa('consume librdkafka -e --json'));
  assert.deepEqual(await placementOf('as-java-cli'), await placementOf('java'));

  await onPage(pageOf('librdkafka'), async (page) => {
    for (const { target, label, reference } of [
      { target: 'as-java', label: 'By key, as the Java client (murmur2)', reference: 'java' },
      { target: 'as-librdkafka', label: 'By key, as librdkafka (CRC-32)', reference: 'librdkafka' },
      { target: 'as-source', label: 'The same partition number', reference: 'librdkafka' },
    ]) {
      await openRedrive(page, target);
      await page.getByRole('dialog').getByLabel('Partition').selectOption({ label });
      await page.getByRole('button', { name: 'Send 20 records' }).click();
      await page.getByText(`Sent 20 records to ${target}`).waitFor();
      assert.deepEqual(await placementOf(target), await placementOf(reference));
    }
  });
});

test('dead letters return to the partition in their header, together or one at a time', async () => {
  await createTopic('orders', 6);
  const spring = { 'kafka_dlt-original-topic': 'orders', 'kafka_dlt-original-partition': binary('\0\0\0\x05') };
  const connect = { '__connect.errors.topic': 'orders', '__connect.errors.partition': '1' };
  const records = [
    { key: 'a', value: 'spring', headers: spring },
    { key: 'b', value: 'connect', headers: connect },
  ];
  await post(`${broker.url}/produce`, { topic: 'orders-dlt', records });

  await onPage(pageOf('orders-dlt'), async (page) => {
    await openRedrive(page, 'orders');
    await page.getByRole('button', { name: 'Send 2 records' }).click();
    await page.getByText('Sent 2 records to orders').waitFor();
    assert.deepEqual(await placementOf('orders'), ['a:5', 'b:1']);

    await page.getByRole('row', { name: 'spring' }).getByRole('button').click();
    await page.getByRole('button', { name: 'Send again' }).click();
    await page.getByRole('dialog').locator('option[value="5"]:checked').waitFor({ state: 'attached' });
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByText('Sent to orders, partition 5').waitFor();
  });
});

test('nothing overtakes a rejected message, which can be retried or skipped', async () => {
  await createTopic('small', 1, { 'max.message.bytes': 20_000 });
  const sizes: Record<number, number> = { 500: 30_000, 1000: 60_000 };
  const numbers = Array.from({ length: 1200 }, (_, at) => at);
  const records = numbers.map((at) => ({ key: 'k', value: `${at}`.padEnd(sizes[at] ?? 0) }));
  await post(`${broker.url}/produce`, { topic: 'large', records });
  const written = async () => (await kcat('-Ceq -t small')).trimEnd().split('\n').map(Number);

  const work = async (page: Page) => {
    await openRedrive(page, 'small');
    await page.getByRole('button', { name: 'Send 1,200 records' }).click();
    await page.getByText(/The redrive stopped.*offset 500/).waitFor();
    assert.deepEqual(await written(), numbers.slice(0, 500));
    await seriousOn(page, 'a rejected record');

    await samsa('config set topic small max.message.bytes=40000');
    await page.getByRole('button', { name: 'Send the remaining' }).click();
    await page.getByText(/The redrive stopped.*offset 1000/).waitFor();

    await page.getByRole('switch', { name: 'Skip rejected records' }).check();
    await page.getByRole('button', { name: 'Send the remaining' }).click();
    await page.getByText(/Sent 1,199 records to small.*Skipped 1 .*0:1000/).waitFor();
    assert.deepEqual(await written(), numbers.toSpliced(1000, 1));
  };
  await onPage(pageOf('large'), work, { permits: (fault) => fault.includes('413') });
});

test('the list, an export and a redrive say that they end at an open transaction', async () => {
  await post(`${broker.url}/produce`, { topic: 'pending', value: 'committed' });
  const kafka = new kafkajs.Kafka({ brokers: [broker.address], logLevel: kafkajs.logLevel.NOTHING });
  const producer = kafka.producer({ transactionalId: 'pending', transactionTimeout: 900_000 });
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic: 'pending', messages: [{ value: 'open' }] });
  await producer.disconnect();

  await onPage(pageOf('pending'), async (page) => {
    await page.getByText(/This list ends at offset 1 of partition 0, where a transaction/).waitFor();
    assert.deepEqual(await exportedOffsets(page), [0]);
    await page.getByText(/The export ends at offset 1 of partition 0, where a transaction/).waitFor();
    await seriousOn(page, 'an open transaction');
    await openRedrive(page, 'pending');
    await page.getByText(/The redrive ends at offset 1 of partition 0, where a transaction/).waitFor();
    await page.goto(`${pageOf('pending')}?search=open`);
    await page.getByText('0 records found, 1 searched').waitFor();
  });
});

test('an export continues after deleted messages, and names them', async () => {
  const offsets = Array.from({ length: 10_200 }, (_, at) => at);
  const half = { topic: 'expiring', records: Array(offsets.length / 2).fill({ value: 'v' }) };
  await post(`${broker.url}/produce`, half);
  await post(`${broker.url}/produce`, half);

  const work = async (page: Page) => {
    let first = 0;
    const deleteAhead = async (route: Route) => {
      first = Number(new URL(route.request().url()).searchParams.get('offset'));
      await fetch(`${broker.url}/topics/expiring/messages?partition=0&before=${first + 100}`, { method: 'DELETE' });
      await route.continue();
    };
    // This is the export's second page.
    await page.route(/consume.*offset=[1-9].*raw=true/, deleteAhead, { times: 1 });
    assert.deepEqual(await exportedOffsets(page), offsets.toSpliced(first, 100));
    const range = [first, first + 99].map((offset) => offset.toLocaleString('en')).join(' to ');
    await page.getByText(new RegExp(`deleted.*offsets ${range} of partition 0`)).waitFor();
  };
  await onPage(pageOf('expiring'), work, { permits: (fault) => fault.includes('416') });
});

test('a search, its export and its redrive report the messages that could not be decoded', async () => {
  const records = [visit('Linz'), visit('Li'), visit('Lin')].map((value) => ({ value }));
  await post(`${broker.url}/produce`, { topic: 'truncated', records });

  await onPage(`${pageOf('truncated')}?search=city:Linz`, async (page) => {
    const note = '2 records could not be decoded, so the search results may be incomplete.';
    await page.getByText('1 record found, all searched, but 2 could not be decoded').waitFor();
    await page.getByText('JSON lines').click();
    await page.getByText(note).waitFor();
    await page.getByRole('button', { name: 'Send to a topic' }).click();
    await page.getByRole('dialog').getByText(note).waitFor();
  });
});

test('export and redrive are on the screen above a long list', () =>
  onPage(MATCHES, async (page) => {
    await page.getByRole('row').nth(30).waitFor();
    for (const name of ['JSON lines', 'Send to a topic']) {
      const box = await page.getByRole('button', { name }).boundingBox();
      assert.ok(box!.y < page.viewportSize()!.height, name);
    }
  }));

test('a search shows the start of a short value, and keeps the match visible in a narrow window', async () => {
  const value = '{"order": 1234, "customer": "Ada", "error": "timeout"}';
  await post(`${broker.url}/produce`, { topic: 'failures', value });

  await onPage(`${pageOf('failures')}?search=timeout`, async (page) => {
    assert.equal(await page.locator('td.value').textContent(), value);
    await fitsWindow(page, 'a short match');

    await page.setViewportSize({ width: 390, height: 700 });
    await fitsWindow(page, 'a short match on a phone');
    const match = await page.locator('mark').boundingBox();
    assert.ok(match!.x + match!.width < 390);
  });
});
