/** A new user works on a topic of plain Protobuf in Chromium. Python's protobuf reads what the console sends. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { afterAll, test } from 'vitest';
import { outputOf } from '../../harness/commands.ts';
import { post } from '../../harness/http.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { useBroker } from '../../harness/suite.ts';
import { closeBrowser, onPage, seriousOn } from './browser.ts';

const HERE = 'features/console';
const PROTO = readFileSync(folder(HERE, 'payments.proto'), 'utf8');

const broker = await useBroker({ http: true });
const TOPIC = `${broker.url}/#/topics/payments`;
afterAll(closeBrowser);

const python = (...args: string[]) => outputOf([pythonWith('features/plain-protobuf'), ...args]);
const application = (action: string) => python(folder(HERE, 'payments.py'), broker.address, broker.home, action);
const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const field = (page: Page, label: string) => page.getByRole('dialog').getByLabel(label, { exact: true });
const createTopic = () => post(`${broker.url}/topics`, { name: 'payments', partitions: 7 });

async function register(page: Page, schema: string): Promise<void> {
  await field(page, 'Format').selectOption('PROTOBUF');
  await field(page, 'Schema').fill(schema);
  await click(page, 'Check');
  await click(page, 'Register');
}

async function save(page: Page, message: string): Promise<void> {
  await field(page, 'Protobuf message type').fill(message);
  await click(page, 'Save');
  await page.getByText(`used without a schema ID as ${message}`).waitFor();
}

/** Resolves with the partition that the dialog has announced. */
async function send(page: Page, value: string): Promise<string> {
  const [, partition] = /(\d+)/.exec(await page.getByText('will go to partition').innerText())!;
  await field(page, 'Value').fill(value);
  await click(page, 'Send');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  return partition!;
}

async function sendAgain(page: Page, id: string, value: string): Promise<void> {
  await page.goto(`${TOPIC}?message=${id}`);
  await click(page, 'Send again');
  await page.getByText('The value will be written as Protobuf · no schema ID').waitFor();
  await send(page, value);
}

test("the topic's consumers can read what the console sends, until the topic is deleted", async () => {
  await python('-m', 'grpc_tools.protoc', `-I${folder(HERE)}`, `--python_out=${broker.home}`, 'payments.proto');
  await createTopic();
  await application('write');
  const [own] = (await application('read')).split(' ');

  await onPage(`${TOPIC}?live=true`, async (live) => {
    const schemas = await live.getByRole('link', { name: 'set their schema' }).getAttribute('href');
    const page = await live.context().newPage();
    await page.goto(`${broker.url}/${schemas}`);
    await click(page, 'Register a value schema');
    await register(page, PROTO);
    await field(page, 'Framing').waitFor();
    await seriousOn(page, 'the form of a plain schema');
    await save(page, 'Payment');
    await click(page, 'Set a plain key schema');
    await field(page, 'Subject').selectOption('payments-value');
    await save(page, 'Key');
    await live.getByRole('row', { name: /{"id":"a"}.*"cents":1/ }).waitFor();

    // Another producer has written a schema ID by mistake.
    const valueSchema = { subject: 'payments-value', message: 'Payment', plain: false };
    const withId = { key: '\n\x01a', value: '{"id":"a","cents":2}', valueSchema, partition: Number(own) };
    await post(`${broker.url}/produce`, { topic: 'payments', ...withId });
    await sendAgain(page, `${own}:1`, '{"id":"a","cents":3}');
    await sendAgain(page, `${own}:0`, '{"id":"a","cents":4}');

    // The user types before the dialog knows the schemas.
    const typed = Promise.withResolvers<void>();
    await page.route('**/produce', (route) => typed.promise.then(() => route.continue()));
    await click(page, 'Send record');
    await field(page, 'Value').fill('{');
    await field(page, 'Key').fill('{"id":"a"}');
    typed.resolve();
    const java = await send(page, '{"id":"a","cents":5}');
    assert.notEqual(java, own, 'the partitioners must disagree on this key');
    const expected = [`${own} a a 1`, `${own} unreadable`, `${own} a a 3`, `${own} a a 4`, `${java} a a 5`];
    assert.deepEqual((await application('read')).trim().split('\n').sort(), expected.sort());

    await page.goto(`${broker.url}/#/schemas/payments-value`);
    await click(page, 'New version');
    await register(page, PROTO.replace('cents = 2;', 'cents = 2; string note = 3;'));
    await page.getByText('Protobuf, 2 versions').waitFor();
    await page.goto(TOPIC);
    await click(page, 'Send record');
    await page.getByText('Schema payments-value, version 2').waitFor();
    await click(page, 'Cancel');
    await live.close();

    await page.getByRole('tab', { name: 'Schemas' }).click();
    await click(page, 'Change or remove the plain key schema');
    await field(page, 'Subject').selectOption('No plain schema');
    await click(page, 'Save');
    await page.getByRole('button', { name: 'Set a plain key schema' }).waitFor();
    await click(page, 'Delete');
    await click(page, 'Delete topic');
    await page.getByText('Deleted payments').waitFor();

    // As Protobuf, this text is a field that Payment does not have.
    await createTopic();
    await page.goto(TOPIC);
    await click(page, 'Send record');
    await field(page, 'Value is').selectOption('text');
    await field(page, 'Value').fill('hi');
    await click(page, 'Send');
    await page.getByRole('cell', { name: 'hi', exact: true }).waitFor();
  });
});

test('a new user chooses a .proto file with its import, and is stopped at the wrong message type', async () => {
  await post(`${broker.url}/topics`, { name: 'refunds' });
  await post(`${broker.url}/produce`, { topic: 'refunds', value: '\n\x01a\x12\x02\x08\x07' });
  const file = (name: string, text: string) => ({
    name,
    mimeType: 'text/plain',
    buffer: Buffer.from(`\ufeffsyntax = "proto3";\r\n${text}`),
  });
  const types = 'message Key { string id = 1; } message Refund { string id = 1; Money sum = 2; }';
  const files = [
    file('REFUND.PROTO', `import "shop/money.proto"; ${types}`),
    file('money.proto', 'message Money { int32 cents = 1; }'),
  ];

  const work = async (page: Page) => {
    await page.getByRole('link', { name: 'set their schema' }).click();
    await page.getByRole('button', { name: 'Set a plain value schema' }).waitFor();
    await seriousOn(page, 'the schemas of a binary topic');
    await click(page, 'Set a plain value schema');
    assert.ok(await page.getByRole('button', { name: 'Save', exact: true }).isDisabled());

    await field(page, 'Schema files').setInputFiles(files);
    await field(page, 'Protobuf message type').fill('Key');
    await click(page, 'Save');
    await page.getByText('have fields that Key lacks, and fit Refund').waitFor();
    await page.getByRole('switch', { name: 'Save it anyway' }).waitFor();
    await seriousOn(page, 'a plain schema that the records contradict');

    await save(page, 'Refund');
    await page.goto(`${broker.url}/#/topics/refunds`);
    await page.getByRole('row', { name: /"cents":7/ }).waitFor();
  };
  await onPage(`${broker.url}/#/topics/refunds?search=cents`, work, {
    permits: (fault) => /status of 422/.test(fault),
  });
});
