import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { writeUuid } from '../../../protocol/wire/uuid-text.ts';

describe('writeUuid', () => {
  test('round-trips any 16 bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 16, maxLength: 16 }), (array) => {
        const uuid = Buffer.from(array);
        const written = Buffer.alloc(20, 0x55);
        expect(writeUuid(written, uuid.toString('base64url'), 2)).toBe(true);
        expect(written.toString('hex')).toBe(`5555${uuid.toString('hex')}5555`);
      }),
    );
  });

  test.each([
    ['text that is too short', 'A'.repeat(21)],
    ['text that is too long', 'A'.repeat(23)],
    ['base64 padding', `${'A'.repeat(21)}=`],
    ['a character that is not URL-safe', `${'A'.repeat(21)}+`],
    ['a non-ASCII character', `${'A'.repeat(21)}é`],
    ['a space', `${'A'.repeat(10)} ${'A'.repeat(11)}`],
  ])('rejects %s', (_, text) => {
    expect(writeUuid(Buffer.alloc(16), text, 0)).toBe(false);
  });
});
