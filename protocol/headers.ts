/**
 * Encodes and decodes request and response headers, and determines their versions. These codecs are written by hand
 * because they run for every request. Tests check them against the generated codecs.
 */
import { MAX_NAME_LENGTH } from './request-limits.ts';
import { apiVersionsResponse } from './schema/18-api-versions.ts';
import { type Message, versionRange } from './schema/table.ts';
import type { NameCache } from './wire/name-cache.ts';
import { Reader } from './wire/reader.ts';
import type { Writer } from './wire/writer.ts';

export interface RequestHeader {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly clientId: string | null;
}

const firstFlexible = new WeakMap<Message, number>();

/**
 * Whether a message version uses the flexible encoding (KIP-482). Versions that are newer than any in the schema are
 * assumed to use it.
 */
function isFlexible(message: Message, version: number): boolean {
  let first = firstFlexible.get(message);
  if (first === undefined) {
    const { low, high } = versionRange(message.flexible);
    first = low > high ? Number.POSITIVE_INFINITY : low;
    firstFlexible.set(message, first);
  }
  return version >= first;
}

/** The version of the RequestHeader for `request` at `version`. */
export function requestHeaderVersion(request: Message, version: number): 1 | 2 {
  return isFlexible(request, version) ? 2 : 1;
}

/**
 * The version of the ResponseHeader for `response` at `version`. For ApiVersions it is always 0, because the client
 * does not know the broker's versions yet (KIP-511).
 */
export function responseHeaderVersion(response: Message, version: number): 0 | 1 {
  return response.apiKey !== apiVersionsResponse.apiKey && isFlexible(response, version) ? 1 : 0;
}

/** The API key and version at the beginning of a request. Throws `DecodeError` if the frame is too short. */
export function peekRequest(frame: Buffer): { apiKey: number; apiVersion: number } {
  const reader = new Reader(frame);
  return { apiKey: reader.int16(), apiVersion: reader.int16() };
}

/**
 * Reads a request header. `request` is the schema for its API key, and need not support the frame's version. The
 * returned `body` reader is positioned at the body, if the schema has that version. Throws `DecodeError`.
 * @param names the name cache, also used by the body reader
 */
export function decodeRequestHeader(
  frame: Buffer,
  request: Message,
  names?: NameCache,
): { header: RequestHeader; body: Reader } {
  const body = new Reader(frame, 0, frame.length, names);
  const apiKey = body.int16();
  const apiVersion = body.int16();
  const correlationId = body.int32();
  // The client ID is never a compact string, regardless of header version (KIP-482).
  const length = body.stringLength(false);
  const clientId = length < 0 ? null : body.checkName(body.utf8(length), MAX_NAME_LENGTH, 'the client ID');
  // The header of a version that we do not know may continue in any way, and its sender must still get a response.
  if (requestHeaderVersion(request, apiVersion) === 2 && apiVersion <= versionRange(request.versions).high) {
    body.unknownTaggedFields();
  }
  return { header: { apiKey, apiVersion, correlationId, clientId }, body };
}

export function encodeResponseHeader(response: Message, version: number, correlationId: number, writer: Writer): void {
  writer.int32(correlationId);
  if (responseHeaderVersion(response, version) === 1) writer.uvarint(0);
}
