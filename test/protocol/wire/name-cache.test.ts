import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { NameCache } from '../../../protocol/wire/name-cache.ts';

describe('NameCache', () => {
  test('returns the correct string regardless of how many names are cached', async () => {
    const names = new NameCache();
    const words = fc.oneof(fc.string({ maxLength: 20 }), fc.string({ unit: 'grapheme', maxLength: 10 }));
    await fc.assert(
      fc.property(fc.array(words, { maxLength: 50 }), (all) => {
        for (const word of [...all, ...all]) {
          const bytes = Buffer.from(`<${word}>`);
          // Ten graphemes can exceed the limit of 64 bytes.
          const expected = Buffer.byteLength(word) > 64 ? undefined : word;
          expect(names.utf8(bytes, 1, bytes.length - 1)).toBe(expected);
        }
      }),
    );
  });

  test('formats UUIDs as Kafka does', async () => {
    const names = new NameCache();
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 16, maxLength: 16 }), (array) => {
        const bytes = Buffer.from([0, ...array]);
        for (let i = 0; i < 2; i++) expect(names.uuid(bytes, 1)).toBe(bytes.toString('base64url', 1));
      }),
    );
  });

  test('does not retain the input buffer', () => {
    const names = new NameCache();
    const bytes = Buffer.from('orders');
    expect(names.utf8(bytes, 0, 6)).toBe('orders');
    bytes.write('events');
    expect(names.utf8(bytes, 0, 6)).toBe('events');
    expect(names.utf8(Buffer.from('orders'), 0, 6)).toBe('orders');
  });

  test('does not cache strings that exceed the name length limit', () => {
    const names = new NameCache();
    expect(names.utf8(Buffer.alloc(65, 'a'), 0, 65)).toBeUndefined();
    expect(names.utf8(Buffer.alloc(65, 'a'), 0, 64)).toBe('a'.repeat(64));
  });
});
