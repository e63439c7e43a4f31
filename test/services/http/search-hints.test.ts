/** Tests that the HTTP API and the CLI give the same hints about a search, and only true ones. */
import { expect, test } from 'vitest';
import { cli } from '../../cli/commands/support.ts';
import { sharedHttp } from './support.ts';

const startHttp = sharedHttp();

const RECORDS = [
  { key: '{"shop":3}', value: '{"customer":{"city":"Kraków"},"status":"paid"}', headers: { source: 'web' } },
  { value: 'see urn:order:7, level=error' },
  { value: 'warning: disk full' },
  { value: '{"payload":{"before":{"id":1},"after":{"id":2}},"ms":1799366400001,"day":"2027-01-09"}' },
];

async function hintsAbout(search: string, offset = 'earliest') {
  const { call, port } = await startHttp();
  await call('POST', '/produce', { topic: 't', records: RECORDS });

  const { status, body } = await call('GET', `/consume?${new URLSearchParams({ topic: 't', search, offset })}`);
  const { code, stderr } = await cli(port, ['consume', 't', '-e', '-o', offset, `--search=${search}`]);
  expect([status, code]).toEqual([200, 0]);
  const hints: string[] = body.hints ?? [];
  return { hints, stderr };
}

test.each<[search: string, hinted: string[]]>([
  ['paid OR error', ['OR']],
  ['paid || error', ['||']],
  ['NOT paid AND error', ['AND', 'NOT']],
  ['"OR" "a OR b" status:OR /OR/', []],
  ['status=paid', ['status=paid']],
  ['paid|error', ['paid|error']],
  ['level=error', []],
  ['status:pa*', ['status:pa*']],
  ['city:Kraków', ['city', 'customer.city']],
  ['-city:Kraków', ['city', 'customer.city']],
  ['Status:paid town:>1 town:<5', ['Status', 'status', 'town']],
  ['shop:3', ['shop', 'key.shop']],
  ['status: paid', []],
  ['warning: full', []],
  ['status: /paid/', ['status:']],
  ['day:>2027-01-08', []],
  ['day:>2027-01-09', []],
  ['day:>5', ['day']],
  ['day:>yesterday', ['day:>yesterday']],
  ['day:>2027-02-30', ['day:>2027-02-30']],
  // No message can match these, so the prefilters would skip the messages that have the fields.
  ['customer.city:Lisbon', []],
  ['nowhere header.source:mobile key.shop:9 key:absent', []],
  ['urn:order:7', []],
])('%s gets hints about %j', async (search, hinted) => {
  const { hints, stderr } = await hintsAbout(search);
  expect(hints.map((hint) => /"(.*?)"/.exec(hint)?.[1])).toEqual(hinted);
  expect(stderr).toBe(hints.map((hint) => `samsa: ${hint}\n`).join(''));
});

test.each([
  ['after.id:2', 'Did you mean "payload.after.id"?'],
  ['"id": 2,', 'Did you mean "payload.before.id" or "payload.after.id"?'],
  ['ms:>2027-01-08', 'compare it with a number: 2027-01-08 is 1799366400000.'],
])('the hint about %s says what to search for instead', async (search, advice) => {
  expect((await hintsAbout(search)).hints.at(-1)).toContain(advice);
});

test('a search that has scanned nothing does not report missing fields', async () => {
  expect(await hintsAbout('city:Linz', 'latest')).toEqual({ hints: [], stderr: '' });
});
