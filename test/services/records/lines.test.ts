import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type LineOptions, LONG_LINE_BYTES, splitLines, TOO_LONG } from '../../../src/services/records/files/lines.ts';

async function split(chunks: readonly string[], options: Partial<LineOptions> = {}): Promise<string[]> {
  const all = { skipsBlank: false, maxBytes: () => LONG_LINE_BYTES + 10, ...options };
  const found: string[] = [];
  for await (const { lines, numbers } of splitLines(Readable.from(chunks.map((each) => Buffer.from(each))), all)) {
    found.push(...lines.map((line, at) => `${numbers[at]} ${line === TOO_LONG ? 'too long' : line}`));
  }
  return found;
}

test('the lines do not depend on where the chunks end', () =>
  fc.assert(
    fc.property(fc.array(fc.string({ unit: fc.constantFrom('a', '<', '>', '\r') })), async (chunks) => {
      const lines = chunks.join('').split('<<>');
      if (lines.at(-1) === '') lines.pop();
      expect(await split(chunks, { delimiter: Buffer.from('<<>') })).toEqual(
        lines.map((line, at) => `${at + 1} ${line}`),
      );
    }),
  ));

test('skipped blank lines still count, and CRLF may span two chunks', async () => {
  expect(await split(['a\r', '\n \t\r\n\nb'], { skipsBlank: true })).toEqual(['1 a', '4 b']);
});

test('a line at the limit is kept, and a longer one is replaced', async () => {
  const longest = 'x'.repeat(LONG_LINE_BYTES + 10);
  const found = await split([longest, '\n', longest, 'x', 'y\nb\n']);
  expect(found.map((line) => (line.length > 20 ? line.length - 2 : line))).toEqual([
    longest.length,
    '2 too long',
    '3 b',
  ]);
});

test('a carriage return without a line feed is refused in text, and kept in a bare value', async () => {
  await expect(split(['a:1\rb:2\r'], { skipsBlank: true })).rejects.toThrow('save the file with LF or CRLF');
  expect(await split(['a\rb\r'])).toEqual(['1 a\rb\r']);
});

test('a binary value keeps the carriage return at its end', async () => {
  // The Protobuf message { 1: 13 }.
  const value = '\x08\r';
  expect(await split([`${value}\na\tb\r\n`])).toEqual([`1 ${value}`, '2 a\tb']);
  expect(await split([`key:${value}`], { skipsBlank: true })).toEqual([`1 key:${value}`]);
});
