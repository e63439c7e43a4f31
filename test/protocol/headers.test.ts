import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { codec, encodeWhole } from '../../protocol/codec.ts';
import {
  decodeRequestHeader,
  encodeResponseHeader,
  peekRequest,
  requestHeaderVersion,
  responseHeaderVersion,
} from '../../protocol/headers.ts';
import { messageNamed } from '../../protocol/messages.ts';
import { apiVersionsRequest, apiVersionsResponse } from '../../protocol/schema/18-api-versions.ts';
import { requestHeader } from '../../protocol/schema/request-header.ts';
import { responseHeader } from '../../protocol/schema/response-header.ts';
import { DecodeError } from '../../protocol/wire/decode-error.ts';
import { NameCache } from '../../protocol/wire/name-cache.ts';
import { Reader } from '../../protocol/wire/reader.ts';
import { Writer } from '../../protocol/wire/writer.ts';

// Expected values come from org.apache.kafka.common.protocol.ApiKeys.requestHeaderVersion and responseHeaderVersion.
describe('header versions', () => {
  test.each([
    ['Produce', 8, 1, 0],
    ['Produce', 9, 2, 1],
    ['SaslHandshake', 1, 1, 0],
    ['Metadata', 8, 1, 0],
    ['Metadata', 13, 2, 1],
    ['ConsumerGroupHeartbeat', 0, 2, 1],
    ['ApiVersions', 2, 1, 0],
    ['ApiVersions', 3, 2, 0],
    ['ApiVersions', 4, 2, 0],
  ])('%s v%d uses request header v%d and response header v%d', (name, version, request, response) => {
    expect(requestHeaderVersion(messageNamed(`${name}Request`)!, version)).toBe(request);
    expect(responseHeaderVersion(messageNamed(`${name}Response`)!, version)).toBe(response);
  });
});

describe('decodeRequestHeader', () => {
  test.each([
    ['a v1 header', '0012000200000007000163', 2, 'c'],
    ['a v1 header without a client ID', '0012000200000007ffff', 2, null],
    ['a v2 header', '001200030000000700016300', 3, 'c'],
    ['a v2 header with a tagged field', '00120003000000070001630163020000', 3, 'c'],
    ['a header with an unknown, newer API version only up to its client ID', '0012006300000007000163', 99, 'c'],
  ])('decodes %s', (_, hex, apiVersion, clientId) => {
    const frame = Buffer.from(`${hex}abcd`, 'hex');
    const { header, body } = decodeRequestHeader(frame, apiVersionsRequest);
    expect(header).toEqual({ apiKey: 18, apiVersion, correlationId: 7, clientId });
    expect(frame.subarray(body.position).toString('hex')).toBe('abcd');
    expect(peekRequest(frame)).toEqual({ apiKey: 18, apiVersion });
  });

  test('throws DecodeError if the header is truncated at any position', () => {
    const frame = Buffer.from('001200030000000700016300', 'hex');
    for (let length = 0; length < frame.length; length++) {
      expect(() => decodeRequestHeader(frame.subarray(0, length), apiVersionsRequest)).toThrow(DecodeError);
    }
  });
});

describe('encodeResponseHeader', () => {
  test.each([
    [messageNamed('ProduceResponse')!, 8, '00000007'],
    [messageNamed('ProduceResponse')!, 9, '0000000700'],
    [apiVersionsResponse, 4, '00000007'],
  ])('writes the expected bytes (case %#)', (response, version, hex) => {
    const writer = new Writer();
    encodeResponseHeader(response, version, 7, writer);
    expect(writer.toBuffer().toString('hex')).toBe(hex);
  });
});

describe('the hand-written header codecs', () => {
  const clientIds = fc.option(fc.string({ unit: 'grapheme', maxLength: 40 }), { nil: null });
  const tagged = fc.array(fc.record({ tag: fc.nat(200), data: fc.uint8Array({ maxLength: 9 }).map(Buffer.from) }));

  test('decode headers in the same way as the generated codecs', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 13 }), clientIds, tagged, (requestApiVersion, clientId, fields) => {
        const request = messageNamed('ProduceRequest')!;
        const version = requestHeaderVersion(request, requestApiVersion);
        const writer = new Writer();
        codec(requestHeader, version).encode(
          {
            requestApiKey: 0,
            requestApiVersion,
            correlationId: -7,
            clientId,
            ...(version === 2 ? { unknownTaggedFields: fields } : {}),
          },
          writer,
        );
        const frame = writer.toBuffer();
        const { header, body } = decodeRequestHeader(frame, request, new NameCache());
        expect(body.remaining).toBe(0);
        const { requestApiKey, ...rest } = codec(requestHeader, version).decode(new Reader(frame));
        expect({ ...header, unknownTaggedFields: undefined }).toEqual({
          ...rest,
          apiKey: requestApiKey,
          apiVersion: rest.requestApiVersion,
          requestApiVersion: undefined,
          unknownTaggedFields: undefined,
        });
      }),
    );
  });

  test('encode headers in the same way as the generated codecs', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }),
        fc.constantFrom(8, 9),
        (correlationId, version) => {
          const response = messageNamed('ProduceResponse')!;
          const byHand = new Writer();
          encodeResponseHeader(response, version, correlationId, byHand);
          const expected = encodeWhole(responseHeader, responseHeaderVersion(response, version), { correlationId });
          expect(byHand.toBuffer().equals(expected)).toBe(true);
        },
      ),
    );
  });
});
