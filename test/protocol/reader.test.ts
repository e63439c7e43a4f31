import { expect, it } from 'vitest';
import { decodeWhole, encodeWhole } from '../../protocol/codec.ts';
import { decodeRequestHeader } from '../../protocol/headers.ts';
import { metadataRequest } from '../../protocol/schema/03-metadata.ts';
import { heartbeatRequest } from '../../protocol/schema/12-heartbeat.ts';
import { Reader } from '../../protocol/wire/reader.ts';

it('rejects an array with millions of empty elements before allocating memory for them', () => {
  const frame = Buffer.alloc(8_000_000);
  frame.writeInt32BE(1_000_000, 0);
  expect(new Reader(frame).arrayLength(false, 2)).toBe(1_000_000);
  frame.writeInt32BE(1_000_001, 0);
  expect(() => new Reader(frame).arrayLength(false, 2)).toThrowError(/more than 1000000 array elements/);
  frame.writeInt32BE(600_000, 0);
  frame.writeInt32BE(600_000, 4);
  const reader = new Reader(frame);
  expect(reader.arrayLength(false, 2)).toBe(600_000);
  expect(() => reader.arrayLength(false, 2)).toThrowError(expect.objectContaining({ code: 'DECODE_ERROR' }));
});

/**
 * Builds a tagged-field section with `count` empty fields, all with tag 127. The count is encoded as a four-byte
 * unsigned varint.
 */
function taggedFields(count: number): Buffer {
  const length = [0x80 | (count & 0x7f), 0x80 | ((count >> 7) & 0x7f), 0x80 | ((count >> 14) & 0x7f), count >> 21];
  return Buffer.concat([Buffer.from(length), Buffer.alloc(2 * count, Buffer.from([127, 0]))]);
}

it('rejects a header or body with more than 10,000 tagged fields before allocating memory for them', () => {
  // Wraps the tagged fields in the header of a Heartbeat v4 request with correlation ID 1 and no client ID.
  const inHeader = (fields: Buffer) => Buffer.concat([Buffer.from('000c000400000001ffff', 'hex'), fields]);
  // Wraps the tagged fields in a Heartbeat body with empty group and member IDs, generation 0 and no instance ID.
  const inBody = (fields: Buffer) => Buffer.concat([Buffer.from('01000000000100', 'hex'), fields]);
  const tooMany = taggedFields(10_001);
  expect(() => decodeRequestHeader(inHeader(tooMany), heartbeatRequest)).toThrowError(
    /10001 tagged .* exceed the limit of 10000/,
  );
  expect(() => decodeWhole(heartbeatRequest, 4, inBody(tooMany))).toThrowError(
    /10001 tagged .* exceed the limit of 10000/,
  );
  const most = inBody(taggedFields(10_000));
  expect(decodeWhole(heartbeatRequest, 4, most).unknownTaggedFields).toHaveLength(10_000);
  expect(() => decodeWhole(heartbeatRequest, 4, most.subarray(0, 100))).toThrowError(
    /before byte 11 exceed the remaining 89 bytes/,
  );
});

it('rejects a message with more than 100,000 unknown tagged fields in all its structs', () => {
  const unknownTaggedFields = Array.from({ length: 10_000 }, (_, tag) => ({ tag, data: Buffer.alloc(0) }));
  const decode = (count: number) => () => {
    const topics = Array(count).fill({ name: 'a', unknownTaggedFields });
    return decodeWhole(metadataRequest, 12, encodeWhole(metadataRequest, 12, { topics }));
  };
  expect(decode(10)).not.toThrow();
  expect(decode(11)).toThrow('too many tagged fields');
});

it('preserves unknown tagged fields', () => {
  const reader = new Reader(taggedFields(2));
  const field = { tag: 127, data: Buffer.alloc(0) };
  expect(reader.unknownTaggedFields()).toEqual([field, field]);
});
