import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { csvRows } from '../../../src/services/records/files/csv.ts';
import type { CsvOptions } from '../../../src/services/records/files/csv-layout.ts';

async function read(text: string, options: Partial<CsvOptions> = {}) {
  const notes: string[] = [];
  const chunks = (text.match(/.{1,5000}/gs) ?? []).map((chunk) => Buffer.from(chunk));
  const rows: unknown[] = [];
  const lineNumbers: number[] = [];
  for await (const { lines, numbers } of csvRows(Readable.from(chunks), 'the file', {
    ...options,
    onNote: (note) => notes.push(note),
  })) {
    rows.push(...lines.map((line) => JSON.parse(`${line}`)));
    lineNumbers.push(...numbers);
  }
  return { rows, lineNumbers, notes };
}

const CLEAN = 'id,name,price\n007,Zoë,"1,5"\n8,"a ""b""; c",\n';
const ROWS = [
  { id: '007', name: 'Zoë', price: '1,5' },
  { id: '8', name: 'a "b"; c', price: '' },
];
const SEMICOLONS = 'id;name;price\n007;Zoë;1,5\n8;"a ""b""; c";\n';

test.each([
  ['commas', CLEAN],
  ['semicolons and decimal commas', SEMICOLONS],
  ['tabs', 'id\tname\tprice\n007\tZoë\t1,5\n8\t"a ""b""; c"\t'],
  ['CRLF', CLEAN.replaceAll('\n', '\r\n')],
  ['a title', `Orders\n\n${CLEAN}`],
  ['a title in the second column', `,Orders\n${CLEAN}`],
  ['a title with quotes', `The "best" orders\n${CLEAN}`],
  ['a padded title with a comma', `Orders, March;;\n;;\n${SEMICOLONS}`],
  ["Excel's sep line", `sep=;\n${SEMICOLONS}`],
  ['empty rows and columns', `${CLEAN.replaceAll('\n', ',,\n\n')},,,,\n`],
  ['spaces after the commas', 'id, name, price\n007, Zoë, "1,5"\n8, "a ""b""; c", \n'],
  ['a repeated header', CLEAN.replace('\n8', '\nid,name,price\n8')],
])('reads a table with %s', async (_, text) => {
  expect((await read(text)).rows).toEqual(ROWS);
});

test('reads a single column, and an empty file', async () => {
  expect((await read('name\nada\nbob\n')).rows).toEqual([{ name: 'ada' }, { name: 'bob' }]);
  expect((await read('word\nsword\nword\n')).rows).toEqual([{ word: 'sword' }, { word: 'word' }]);
  expect((await read('')).rows).toEqual([]);
});

test('names every line with text that it skips by itself', async () => {
  const text = `Orders\n\n"of\nMarch"\n${CLEAN}id,name,price\n`;
  expect((await read(text)).notes).toEqual([
    expect.stringContaining('skipped line 1 as a title'),
    expect.stringContaining('skipped line 3 as a title'),
    'skipped line 8, which repeats the header',
  ]);
  expect((await read(`Orders\n${CLEAN}`, { headerLine: 2 })).notes).toEqual([]);
});

test.each([
  ['a pandas Series', ',owner\nnorth,Ada\n', { index: 'north', owner: 'Ada' }],
  ['a Series with an empty column', ',owner,\nnorth,Ada,\n', { index: 'north', owner: 'Ada' }],
  ['a pandas DataFrame', ',id,city\n0,7,Graz\n', { index: '0', id: '7', city: 'Graz' }],
  ['R', '"","id"\n"1",7\n', { index: '1', id: '7' }],
  ['a table that has the column index', ',index\n0,7\n', { level_0: '0', index: '7' }],
])('loads the index of %s', async (_, text, row) => {
  expect(await read(text)).toMatchObject({ rows: [row], notes: [expect.stringContaining('column 1 has no name')] });
});

test('skips an empty first column, and with a schema row numbers but not labels', async () => {
  expect(await read(',a,b\n,1,2\n')).toEqual({ rows: [{ a: '1', b: '2' }], lineNumbers: [2], notes: [] });
  expect((await read(',a\n0,x\n', { hasSchema: true })).rows).toEqual([{ a: 'x' }]);
  expect((await read(',a\nnorth,x\n', { hasSchema: true })).rows).toEqual([{ index: 'north', a: 'x' }]);
});

test('numbers the rows of a long file by the line on which they start', async () => {
  const { rows, lineNumbers } = await read(`Title\r\na,b\r\n${'x,"y\r\nz"\r\n'.repeat(20_000)}`);
  expect(rows).toEqual(Array(20_000).fill({ a: 'x', b: 'y\r\nz' }));
  expect(lineNumbers.at(-1)).toBe(40_001);
});

test.each([
  [`Orders, March\n${CLEAN}`, 'line 2 has a value in column 3, which has no name', { headerLine: 2 }, ROWS],
  ['name,2024\nada,1\n', 'line 1 does not look like a header', { headerLine: 1 }, [{ name: 'ada', 2024: '1' }]],
  ['price\n1,5\n', 'line 2 does not look like a header', { delimiter: ';' }, [{ price: '1,5' }]],
  [
    'tags\na|b\nc|d\n',
    'may be a title, or the header of a single column',
    { headerLine: 1 },
    [{ tags: 'a|b' }, { tags: 'c|d' }],
  ],
  ['Tags\na;b\nc;d\n', 'may be a title, or the header of a single column', { headerLine: 2 }, [{ a: 'c', b: 'd' }]],
  ['a;b,c\nd;e,f\n', 'may be separated by "," or ";"', { delimiter: ';' }, [{ a: 'd', 'b,c': 'e,f' }]],
])('asks about %j, and accepts the answer', async (text, message, options, rows) => {
  await expect(read(text)).rejects.toThrow(message);
  expect((await read(text, options)).rows).toEqual(rows);
});

test.each([
  ['a,b\nx,y\nz\n', 'line 3 has 1 cell, but the header on line 1 has 2'],
  ['a,b\nx,y\na\n', 'line 3 has 1 cell'],
  [',,a\nx,y,z\n', 'line 2 has a value in column 2, which has no name'],
  ['a,a\nx,y\n', 'line 1 names the column a twice'],
  ['a,b\nx,"y\nz,w\n', 'line 2 has a quote that is never closed'],
  ['a,b\nx,5" nail\n', 'line 2 has a misplaced quote'],
])('refuses %j', async (text, message) => {
  await expect(read(text)).rejects.toThrow(message);
});
