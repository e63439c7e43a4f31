/**
 * An application writes orders with protoc's classes and librdkafka. Each interface finds one by a field, corrects it and
 * sends it again, and the application checks the result.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { startBroker } from 'samsa-kafka';
import { afterAll, beforeAll, onTestFinished, test } from 'vitest';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { fetchJson, post } from '../../harness/http.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { fullTest, scenarioBroker, useBroker } from '../../harness/suite.ts';
import { closeBrowser, onPage, seriousOn } from '../console/browser.ts';

const HERE = 'features/plain-protobuf';
const PROTO = folder(HERE, 'proto', 'shop', 'order.proto');
/** The second order's. A double cannot hold it. */
const CUSTOMER = '9007199254740993';
const SEARCH = `customer_id:${CUSTOMER}`;
/** The application writes three orders, so the corrected one is the fourth. */
const CORRECTED_OFFSET = '3';

const broker = await useBroker({ http: true });
const descriptorSet = join(broker.home, 'shop.binpb');

const python = (...args: string[]) => outputOf([pythonWith(HERE), ...args]);
const application = (address: string, ...args: string[]) =>
  python(folder(HERE, 'orders.py'), address, broker.home, ...args);
const samsa = (args: string[], input?: string, address = broker.address) =>
  outputOf(samsaCommand(...args, '-b', address), { input });
const corrected = (json: string): string => json.replace('FAILED', 'PAID');

beforeAll(async () => {
  const outputs = [`--python_out=${broker.home}`, `--descriptor_set_out=${descriptorSet}`, '--include_imports'];
  await python(
    '-m',
    'grpc_tools.protoc',
    `-I${folder(HERE, 'proto')}`,
    ...outputs,
    'shop/order.proto',
    'shop/money.proto',
  );
});

afterAll(closeBrowser);

async function writeAndSave(topic: string, schema: string): Promise<void> {
  await application(broker.address, 'write', topic);
  await samsa(['schema', 'use', topic, schema, '--proto-message', 'shop.Order']);
  await samsa(['schema', 'use', topic, schema, '--proto-message', 'shop.OrderKey', '--key']);
}

async function correctWithFlags(address: string, topic: string, schema: string): Promise<void> {
  await application(address, 'write', topic);
  const flags = ['--plain-schema', schema, '--proto-message', 'shop.Order'];
  flags.push('--plain-key-schema', schema, '--key-proto-message', 'OrderKey');

  const search = ['consume', topic, '-e', '--json', '--decode', '--search', SEARCH];
  const found = await samsa([...search, ...flags], undefined, address);
  await samsa(['produce', topic, '--json', ...flags], corrected(found), address);
  await application(address, 'check', topic, CORRECTED_OFFSET);
}

test('the CLI, for one command, with .proto files', () => correctWithFlags(broker.address, 'files', PROTO));

test('the CLI, for one command, with a descriptor set', () => correctWithFlags(broker.address, 'set', descriptorSet));

fullTest('the CLI, for one command, on Apache Kafka', async () => {
  const kafka = await scenarioBroker({ kind: 'kafka' });
  await correctWithFlags(kafka.address, 'orders', PROTO);
});

test('the CLI, with a saved schema', async () => {
  await writeAndSave('cli', PROTO);
  const found = await samsa(['consume', 'cli', '-e', '--search', SEARCH, '-f', '%k|%s\\n']);
  await samsa(['produce', 'cli', '-K', '|', '--schema', 'cli-value', '--key-schema', 'cli-key'], corrected(found));
  await application(broker.address, 'check', 'cli', CORRECTED_OFFSET);
});

test('HTTP', async () => {
  await writeAndSave('http', descriptorSet);
  type Page = { messages: { key: string; value: string }[] };
  const { messages } = await fetchJson<Page>(`${broker.url}/consume?topic=http&decode=true&search=${SEARCH}`);

  await post(`${broker.url}/produce`, {
    topic: 'http',
    records: messages.map(({ key, value }) => ({ key, value: corrected(value) })),
    keySchema: { subject: 'http-key' },
    valueSchema: { subject: 'http-value' },
  });
  await application(broker.address, 'check', 'http', CORRECTED_OFFSET);
});

test('the console', async () => {
  await writeAndSave('console', PROTO);
  await onPage(`${broker.url}/#/topics/console?search=${SEARCH}`, async (page) => {
    await page.getByText('1 record found, all searched').waitFor();
    await page.getByRole('row').filter({ hasText: 'ord_1' }).getByRole('button').click();
    await page.getByText('Protobuf · no schema ID').first().waitFor();
    await page.getByRole('button', { name: 'Send again' }).click();
    const value = page.getByRole('dialog').getByLabel('Value', { exact: true });
    await value.fill(corrected(await value.inputValue()));
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByText(`Sent to partition 0, offset ${CORRECTED_OFFSET}`).waitFor();

    await page.goto(`${broker.url}/#/topics/console`);
    await page.getByRole('button', { name: 'Send record' }).click();
    await page.getByText('Schema console-value/order.proto, version 1').waitFor();

    await page.goto(`${broker.url}/#/topics/console/schemas`);
    await page.getByText(/used without a schema ID as shop\.Order$/).waitFor();
    await seriousOn(page, 'a plain schema');
  });
  await application(broker.address, 'check', 'console', CORRECTED_OFFSET);
});

test('the embedded API, with an init file', async () => {
  const schemaOf = (message: string) => ({ plain: true, file: PROTO, message });
  const topics = [{ name: 'orders', keySchema: schemaOf('OrderKey'), valueSchema: schemaOf('Order') }];
  const embedded = await startBroker({ init: { topics } });
  onTestFinished(() => embedded.close());
  const address = `127.0.0.1:${embedded.port}`;
  await application(address, 'write', 'orders');

  const orders = await embedded.records('orders', { decode: true });
  const found = orders.find(({ value }) => Reflect.get(value as object, 'customerId') === CUSTOMER);
  assert.ok(found);
  const value = { ...(found.value as object), state: 'PAID' };
  await embedded.produce('orders', { key: found.key, value }, { keySchema: {}, valueSchema: {} });
  await application(address, 'check', 'orders', CORRECTED_OFFSET);
});
