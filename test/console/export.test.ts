/** The console cuts responses into JSON lines without parsing them. */
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { splitList } from '../../console/format/json-lines.ts';
import { allMatches } from '../../console/topic/all-matches.ts';
import { startBroker } from '../../src/index.ts';

const textOf = (lines: readonly Uint8Array[]): string => Buffer.concat(lines).toString();

test('each object of the list becomes a line, and the rest of the response stays', async () => {
  const objects = fc.array(fc.record({ value: fc.jsonValue({ stringUnit: 'binary' }) }));
  const property = fc.property(objects, (messages) => {
    const { lines, rest } = splitList(new TextEncoder().encode(JSON.stringify({ messages, hints: ['],'] })));
    expect(lines.map((line) => textOf([line]))).toEqual(messages.map((each) => `${JSON.stringify(each)}\n`));
    expect(rest).toBe('{"messages":[],"hints":["],"]}');
  });
  await fc.assert(property, { seed: 1 });
});

test('a response that is cut off is an error', () => {
  expect(() => splitList(new TextEncoder().encode('{"messages":[{"a":1},'))).toThrow('incomplete');
});

test.each([10_000, 1000])('an export ends at its end offset, with http.consume.max.records=%i', async (limit) => {
  const configs = { 'http.listeners': 'http://127.0.0.1:0', 'http.consume.max.records': String(limit) };
  const broker = await startBroker({ configs });
  onTestFinished(() => broker.close());
  const { fetch } = globalThis;
  vi.stubGlobal('fetch', (path: string, init: RequestInit) => fetch(`${broker.httpUrl}/${path}`, init));
  onTestFinished(() => void vi.unstubAllGlobals());

  const messages = Array.from({ length: 1200 }, (_, at) => ({ value: `"${at}"\né` }));
  await broker.produce('t', messages);
  const { readLines } = await allMatches('t', {});
  await broker.produce('t', [{ value: 'too late' }]);

  const values: string[] = [];
  for await (const page of readLines({ signal: new AbortController().signal, onRetry() {} })) {
    for (const line of page.messages) values.push(JSON.parse(textOf([line])).value);
  }
  expect(values).toEqual(messages.map(({ value }) => value));
});
