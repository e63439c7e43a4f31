/** Advanced `/consume` features: newest-first order, time ranges and search. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { filterOf } from '../../../src/services/records/search/filter.ts';
import { HTTP_NEVER_MS } from '../../support/timeouts.ts';
import { LONG_WAITS, sharedHttp, startHttp as startOwnHttp, type TestHttp } from './support.ts';

// Freeze the clock, because searches would otherwise time out after half a second (see `search.test.ts`).
const startHttp = sharedHttp({ clock: Object.assign(new SystemClock(), { monotonic: () => 0 }) });

interface Shown {
  readonly partition: number;
  readonly offset: number;
  readonly value: string;
}

/** Runs `query` and requests further pages until there are none left. Returns the message values of each page. */
async function pages({ call }: TestHttp, query: string): Promise<string[][]> {
  const found: string[][] = [];
  const parameters = new URLSearchParams(`topic=t&${query}`);
  for (;;) {
    const { status, body } = await call('GET', `/consume?${parameters}`);
    expect(status).toBe(200);
    found.push(body.messages.map(({ value }: Shown) => value));
    if (!body.more) return found;
    for (const [name, value] of Object.entries(body.next)) parameters.set(name, String(value));
  }
}

async function produce({ call }: TestHttp, records: readonly object[]): Promise<void> {
  expect((await call('POST', '/produce', { topic: 't', records })).status).toBe(200);
}

const numbers = (count: number, from = 0): string[] => Array.from({ length: count }, (_, at) => `${from + at}`);

describe('order=newest', () => {
  test('returns the newest messages first, and older messages on the following pages', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    expect(await pages(http, 'order=newest')).toEqual([[]]);
    await produce(
      http,
      numbers(10).map((value) => ({ value })),
    );
    const expected = [
      ['9', '8', '7', '6'],
      ['5', '4', '3', '2'],
      ['1', '0'],
    ];
    expect(await pages(http, 'order=newest&max=4')).toEqual(expected);
    expect(await pages(http, 'order=newest&max=4&partition=0')).toEqual(expected);
    expect(await pages(http, 'order=newest&max=5')).toEqual([
      ['9', '8', '7', '6', '5'],
      ['4', '3', '2', '1', '0'],
    ]);
    expect(await pages(http, 'order=newest&offset=3')).toEqual([['2', '1', '0']]);
    expect(await pages(http, 'order=newest&offset=0')).toEqual([[]]);
    // An offset beyond the end behaves like the end offset.
    expect(await pages(http, 'order=newest&max=4&offset=1000')).toEqual(expected);
  });

  test('merges partitions by timestamp, and preserves the order of messages within each partition', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 3 });
    const at = (partition: number, ...times: number[]) =>
      times.map((timestamp) => ({ partition, timestamp, value: `${partition}@${timestamp}` }));
    await produce(http, [...at(0, 10, 40, 70), ...at(1, 60, 20, 50), ...at(2, 30)]);
    const expected = ['0@70', '1@50', '0@40', '2@30', '1@20', '1@60', '0@10'];
    expect(await pages(http, 'order=newest')).toEqual([expected]);
    expect((await pages(http, 'order=newest&max=1')).flat()).toEqual(expected);
    expect((await pages(http, 'order=newest&max=3')).flat()).toEqual(expected);
  });

  test('skips aborted transactions and transaction markers', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    await produce(http, [{ value: 'first' }]);
    for (const value of ['a', 'b']) {
      const records = [{ topic: 't', value }];
      expect((await http.call('POST', '/transaction', { records })).status).toBe(200);
    }
    // In offset order, the log contains `first`, `a`, a transaction marker, `b`, and another marker.
    expect(await pages(http, 'order=newest&max=1')).toEqual([['b'], ['a'], ['first']]);
    expect(await pages(http, 'max=1')).toEqual([['first'], ['a'], ['b']]);
  });
});

describe('the since parameter', () => {
  test('starts reading at the first message whose timestamp is at or after the given time', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 2 });
    const records = [1000, 2000, 3000, 4000].map((timestamp) => ({ partition: 0, timestamp, value: `${timestamp}` }));
    await produce(http, [...records, { partition: 1, timestamp: 500, value: 'old' }]);
    const since = (time: string) => pages(http, `since=${time}`);
    expect(await since('2001')).toEqual([['3000', '4000']]);
    expect(await since('1970-01-01T00:00:04Z')).toEqual([['4000']]);
    expect(await since('4001')).toEqual([[]]);
    expect(await since('5m')).toEqual([[]]);
    expect((await since('0')).flat()).toHaveLength(5);
  });
});

test('the messages in a time range can be read oldest or newest first, paginated and searched', async () => {
  const http = await startHttp();
  await http.call('POST', '/topics', { name: 't', partitions: 3 });
  const times = [1000, 2000, 3000, 4000, 5000, 6000];
  await produce(http, [
    ...times.map((timestamp, at) => ({ partition: at % 2, timestamp, value: `at ${timestamp}` })),
    { partition: 2, timestamp: 500, value: 'old' },
  ]);
  const read = async (query: string) => (await pages(http, query)).flat();
  const range = ['at 2000', 'at 3000', 'at 4000'];
  for (const more of ['', '&max=1', '&search=at', '&search=at&max=2']) {
    expect((await read(`since=2000&until=5000${more}`)).sort(), more).toEqual(range);
    expect(await read(`order=newest&since=2000&until=5000${more}`), more).toEqual(range.toReversed());
  }
  expect(await read('since=6000&until=9000')).toEqual(['at 6000']);
  for (const order of ['oldest', 'newest']) {
    expect(await read(`order=${order}&since=5000&until=2000`)).toEqual([]);
    expect(await read(`order=${order}&until=3000&search=6000`)).toEqual([]);
  }
});

test('a time range selects by the timestamp of each message, in whatever order they were written', async () => {
  const http = await startHttp();
  await http.call('POST', '/topics', { name: 't', partitions: 1 });
  const times = [100, 210, 130, 400, 220, 300, 199, 200, 500];
  await produce(
    http,
    times.map((timestamp) => ({ timestamp, value: `at ${timestamp}` })),
  );

  const read = async (query: string) => (await pages(http, query)).flat();
  const range = ['at 210', 'at 220', 'at 200'];
  for (const more of ['', '&max=1', '&max=2', '&search=at&max=1', '&partition=0&offset=0']) {
    expect(await read(`since=200&until=300${more}`), more).toEqual(range);
  }
  for (const more of ['', '&max=1', '&max=2', '&search=at&max=1']) {
    expect(await read(`order=newest&since=200&until=300${more}`), more).toEqual(range.toReversed());
  }
  expect(await pages(http, 'since=300&max=1')).toEqual([['at 400'], ['at 300'], ['at 500']]);
  expect(await pages(http, 'until=200&max=1')).toEqual([['at 100'], ['at 130'], ['at 199']]);
});

describe('search', () => {
  test('finds text in keys, values and headers, ignoring case', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    await produce(http, [
      { value: 'value with Größe' },
      { key: 'KEY 42', value: 'key' },
      { headers: { trace: 'AbC' }, value: 'header value' },
      { headers: { Weight: null }, value: 'header name' },
      { value: { base64: Buffer.from([0xff, 0x00, ...Buffer.from('binary'), 0xfe]).toString('base64') } },
      { key: null, value: null },
      { value: '(.*)+$ \\u0041 %' },
    ]);
    const search = async (text: string) => {
      const query = `/consume?topic=t&search=${encodeURIComponent(text)}`;
      const { body } = await http.call('GET', query);
      expect(body).toMatchObject({ more: false, searched: 7, next: { offset: '0:7' } });
      return body.messages.map(({ offset }: Shown) => offset);
    };
    expect(await search('GRÖßE')).toEqual([0]);
    expect(await search('größe')).toEqual([0]);
    expect(await search('key 42')).toEqual([1]);
    expect(await search('42')).toEqual([1]);
    expect(await search('aBc')).toEqual([2]);
    expect(await search('WEIGHT')).toEqual([3]);
    expect(await search('Binary')).toEqual([4]);
    expect(await search('(.*)+$')).toEqual([6]);
    expect(await search('nowhere')).toEqual([]);
  });

  test.each(['oldest', 'newest'])(
    'resumes where the previous request stopped when reading the %s messages first',
    async (order) => {
      const http = await startHttp();
      await http.call('POST', '/topics', { name: 't', partitions: 2 });
      const values = numbers(300);
      await produce(
        http,
        values.map((value, at) => ({ value, partition: at % 2, timestamp: 1000 + at })),
      );
      const expected = values.filter((value) => value.includes('7'));
      const found = await pages(http, `search=7&max=10&order=${order}`);
      expect(found.length).toBeLessThan(8);
      expect(found.every((page) => page.length <= 10)).toBe(true);
      if (order === 'newest') expect(found.flat()).toEqual(expected.toReversed());
      else expect(found.flat().sort()).toEqual(expected.sort());
    },
  );

  test('waits for the first matching message', async () => {
    const http = await startHttp(LONG_WAITS);
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    const waiting = http.call('GET', `/consume?topic=t&search=wanted&wait=${HTTP_NEVER_MS}`);
    await produce(http, [{ value: 'other' }]);
    await produce(http, [{ value: 'Wanted' }]);
    const { body } = await waiting;
    expect(body.messages).toMatchObject([{ value: 'Wanted' }]);
    expect(body.searched).toBe(2);
  });
});

test.each([
  'since=1&group=g',
  'since=soon',
  'since=2026-13-45',
  'until=soon',
  'search=/(/',
  'order=newest&group=g',
  'order=newest&wait=1',
  'order=best',
  'search=',
  'group=g&offset=0:1',
])('the query %s is rejected', async (query) => {
  const { call } = await startHttp();
  await call('POST', '/topics', { name: 't', partitions: 1 });
  const { body } = await call('GET', `/consume?topic=t&${query}`);
  expect(body).toMatchObject({ status: 400, error: 'INVALID_REQUEST' });
});

test('a search finds the same messages as a plain scan, in both orders', async () => {
  const http = await startHttp();
  // The Kelvin sign and the dotted capital I become ASCII letters in lowercase.
  const words = fc.constantFrom(
    ...'ORD-12 ord-123 a/b a"b a\\b a\nb <k> \u212a k İ i Kraków 茶 🍵 1e2 100 null'.split(' '),
  );
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  const json = fc.oneof(
    words.map((word) => JSON.stringify(word).replace('/', '\\/')),
    words.map((word) => `"${word.replace(/[^a-z\d]/gi, escaped)}"`),
    words.map((word) => `"${word.replace(/./gs, escaped)}"`),
    fc.constantFrom('1e2', '100', 'null'),
  );
  const record = fc.record({
    key: fc.option(words, { freq: 2 }),
    value: fc.oneof(
      fc.option(words),
      json.map((id) => `{"order":{"id":${id}}}`),
    ),
    headers: fc.record({ h: fc.option(words, { freq: 2 }) }),
  });
  const term = fc
    .tuple(fc.constantFrom('', '', '-', 'order.id:', 'order.id:', 'key:', 'h:'), words)
    .map(([prefix, word]) => `${prefix}"${word.replace(/["\\]/g, '\\$&')}"`);
  const searches = fc.array(fc.array(term, { minLength: 1, maxLength: 2 }), { minLength: 8 });
  let topics = 0;
  const property = fc.property(
    fc.array(fc.array(record, { minLength: 1 }), { minLength: 1 }),
    searches,
    async (batches, all) => {
      const topic = `scan-${topics++}`;
      await http.call('POST', '/topics', { name: topic, partitions: 1 });
      for (const records of batches) await http.call('POST', '/produce', { topic, records });
      for (const search of all.map((terms) => terms.join(' '))) {
        const matches = filterOf(search);
        const expected = batches
          .flat()
          .flatMap(({ key, value, headers }, at) => (matches([key, value, null, null, 'h', headers.h]) ? at : []));
        for (const order of ['oldest', 'newest']) {
          const found: number[] = [];
          for (let page = { more: true, next: {}, messages: [] }; page.more;) {
            const query = new URLSearchParams({ topic, search, order, max: '7', decode: 'true', ...page.next });
            page = (await http.call('GET', `/consume?${query}`)).body;
            found.push(...page.messages.map(({ offset }: Shown) => offset));
          }
          expect(order === 'newest' ? found.toReversed() : found, search).toEqual(expected);
        }
      }
    },
  );
  await fc.assert(property, { numRuns: 25, endOnFailure: true });
});

test.each(['oldest', 'newest'])(
  'a search of large batches, %s first, misses nothing next to those it skips',
  async (order) => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    for (const wantedAt of [6999, -1, 0, -1, -1, 3500, -1]) {
      await produce(
        http,
        Array.from({ length: 7000 }, (_, at) => ({ value: at === wantedAt ? 'wanted' : 'other' })),
      );
    }
    const { body } = await http.call('GET', `/consume?topic=t&search=wanted&order=${order}`);
    const offsets = body.messages.map(({ offset }: Shown) => offset);
    expect(order === 'newest' ? offsets.toReversed() : offsets).toEqual([6999, 14_000, 38_500]);
    expect(body).toMatchObject({ more: false, searched: 49_000 });
  },
);

test.each(['oldest', 'newest'])('a search that runs out of time, %s first, still skips batches', async (order) => {
  let nowMs = 0;
  let decodedBytes = 0;
  const clock = Object.assign(new SystemClock(), { monotonic: () => nowMs });
  const onFetched = (bytes: number): void => {
    nowMs += 600;
    decodedBytes += bytes;
  };
  const http = await startOwnHttp({}, { clock, onFetched });
  await http.call('POST', '/topics', { name: 't', partitions: 2 });
  const batchBytes = 700_000;
  for (let at = 0; at < 8; at++) {
    const common = { partition: at % 2, timestamp: Date.now() + at };
    const others = numbers(700).map(() => ({ ...common, value: 'x'.repeat(batchBytes / 700) }));
    await produce(http, [...others, { ...common, value: `wanted ${at}` }]);
  }
  const empty = await pages(http, `search=absent&order=${order}`);
  expect(empty.length).toBeGreaterThan(1);
  expect(empty.flat()).toEqual([]);
  expect(decodedBytes).toBeLessThan(batchBytes);
  const found = (await pages(http, `search=wanted&order=${order}`)).flat();
  expect(order === 'newest' ? found.toReversed() : found.toSorted()).toEqual(numbers(8).map((at) => `wanted ${at}`));
});
