import { expect, test } from 'vitest';
import { decodeText, InputDecoder, toUtf8 } from '../../../src/common/platform/decode-text.ts';
import { SAVED_AS } from '../../support/saved-text.ts';

const TEXT = 'café 😀 \ufeff\n';
const NOTHING = Buffer.alloc(0);

test.each(SAVED_AS)('text in %s is decoded, also if it arrives byte by byte', (_, save) => {
  const bytes = save(TEXT);
  expect(decodeText(bytes, 'a.txt')).toBe(TEXT);

  const chunks = [...bytes].map((byte) => Buffer.of(byte));
  const forText = new InputDecoder('a.txt');
  expect(chunks.map((chunk) => forText.text(chunk)).join('') + forText.text(NOTHING, true)).toBe(TEXT);
  const forBytes = new InputDecoder('a.txt');
  expect(Buffer.concat(chunks.map((chunk) => forBytes.bytes(chunk)))).toEqual(Buffer.from(TEXT));
});

test.each([
  ['Windows-1252', Buffer.from('café', 'latin1')],
  ['UTF-16 without a byte order mark', Buffer.from('tea', 'utf16le')],
  ['truncated UTF-16', Buffer.from('\ufefftea', 'utf16le').subarray(0, -1)],
])('%s is refused with the fix', (_, bytes) => {
  expect(() => decodeText(bytes, 'a.txt')).toThrow(/^a\.txt is not UTF-8.*Save it with the encoding UTF-8$/);
});

test('bytes without a byte order mark stay as they are', () => {
  for (const bytes of [Buffer.of(0xff), Buffer.of(0xef, 0xbb), Buffer.of(0xff, 0, 0xfe)]) {
    expect(toUtf8(bytes, 'a.bin')).toEqual(bytes);
  }
});

test('a short typed line is not held back', () => {
  expect(new InputDecoder('the input').bytes(Buffer.from('a\n')).toString()).toBe('a\n');
});
