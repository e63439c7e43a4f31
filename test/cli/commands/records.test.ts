/** Tests that records can be found, exported and imported without changing their bytes. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert, expect, onTestFinished, test } from 'vitest';
import { LocalClient } from '../../../src/client/local/local-client.ts';
import { type StartBrokerOptions, startBroker } from '../../../src/index.ts';
import { cli } from './support.ts';

const header = (key: string, value: Buffer | null) => ({ key, value });
const BINARY = Buffer.of(0xff, 0, 0xfe);
const RECORDS = [
  // The value is the Avro string "Linz" in Confluent's wire format, with schema ID 1.
  { key: BINARY, value: Buffer.from('\0\0\0\0\x01\x08Linz'), headers: [header('a', BINARY), header('a', null)] },
  { key: BINARY, value: null, headers: [header('a', BINARY), header('b', BINARY), header('a', Buffer.of())] },
  { key: null, value: Buffer.from('\ufeff{ "city": "Kraków" }'), headers: [header('b', null), header('1', null)] },
];
const VISIT = { type: 'record', name: 'Visit', fields: [{ name: 'city', type: 'string' }] };

async function start(options: StartBrokerOptions = {}, seeded = RECORDS) {
  const broker = await startBroker({ init: { schemas: [{ subject: 'visits-value', schema: VISIT }] }, ...options });
  onTestFinished(() => broker.close());
  await broker.produce('visits', seeded);
  const samsa = (line: string, stdin = '') => cli(broker.port, line.split(' '), { stdin });
  const stored = async (topic: string) => {
    assert(broker.client instanceof LocalClient);
    const [fetched] = await broker.client.fetch({ partitions: [{ topic, partition: 0, offset: 0 }] });
    return fetched!.messages.map(({ key, value, headers }) => ({ key, value, headers }));
  };
  return { broker, samsa, stored };
}

test.each(['text', 'json', 'base64'])('every importer accepts consume --json --values %s', async (values) => {
  // A records file refuses a schema ID that the new broker could issue too, so this one is 100,001.
  const seeded = RECORDS.with(0, { ...RECORDS[0]!, value: Buffer.from('\0\0\x01\x86\xa1\x08Linz', 'latin1') });
  const { stdout } = await (await start({}, seeded)).samsa(`consume visits -e --json --values ${values}`);
  const records = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const directory = mkdtempSync(join(tmpdir(), 'samsa-records-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const recordsFile = join(directory, 'visits.jsonl');
  writeFileSync(recordsFile, stdout);
  const topics = [
    { name: 'file', recordsFile },
    { name: 'inline', records },
  ];
  const { broker, samsa, stored } = await start({ init: { topics } });
  await samsa('produce cli --json', stdout);
  await broker.produce('embedded', records);
  for (const topic of ['file', 'inline', 'cli', 'embedded']) expect(await stored(topic), topic).toEqual(seeded);
});

test('broker.produce() takes {json} and {base64}, but no other object', async () => {
  const { broker, stored } = await start();
  await broker.produce('t', { value: { json: { id: 1 } }, headers: { a: { base64: '/wD+' } } });
  expect(await stored('t')).toEqual([{ key: null, value: Buffer.from('{"id":1}'), headers: [header('a', BINARY)] }]);
  await expect(broker.produce('t', { value: { base64: '!' } })).rejects.toThrow('not base64');
  const image = { base64: '', name: 'cat.jpg' };
  await expect(broker.produce('t', { value: image })).rejects.toThrow('must be a string or bytes');
});

test('consume --search matches decoded values, prints stored bytes with --json, and counts only matches', async () => {
  const { samsa, stored } = await start();
  expect((await samsa('consume visits -e --search city:linz')).stdout).toBe('{"city":"Linz"}\n');
  expect((await samsa('consume visits -c 1 --search KRAKÓW -f %o')).stdout).toBe('2');
  await samsa('produce copy --json', (await samsa('consume visits -e --json --search city:linz')).stdout);
  expect(await stored('copy')).toEqual([RECORDS[0]]);
  expect((await samsa('consume visits -e --search /(/')).stderr).toContain('regular expression');
  expect((await samsa('consume visits -e --search a -G g')).stderr).toContain('cannot be used with --group');
});

test('an incompatible schema gets readable reasons, and the command that changes the compatibility level', async () => {
  const { samsa } = await start();
  const next = JSON.stringify({ ...VISIT, fields: [{ name: 'day', type: 'int' }] });
  for (const command of ['check', 'register']) {
    const { code, stdout, stderr } = await samsa(`schema ${command} visits-value -`, next);
    expect(code).toBe(1);
    expect(stdout + stderr).toMatch(/Version 1: .*day.*samsa schema compatibility visits-value/s);
    expect(stdout + stderr).not.toMatch(/errorType|oldSchema/);
  }
  expect((await samsa('schema compatibility visits-value sideways')).code).not.toBe(0);
  expect((await samsa('schema compatibility visits-value')).stdout).toBe('visits-value: BACKWARD\n');
  expect((await samsa('schema compatibility visits-value none')).stdout).toBe('visits-value: NONE\n');
  expect((await samsa('schema register visits-value -', next)).code).toBe(0);
});

test('schema compatibility points out a subject without versions, which may be misspelled', async () => {
  const { samsa } = await start();
  expect((await samsa('schema compatibility visits none')).stdout).toContain('visits has no versions yet');
});
