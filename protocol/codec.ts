/**
 * Compiles one version of a message schema into an encoder and a decoder. The functions are generated as source code,
 * which is about ten times faster than interpreting the schema for each message (ADR 0002).
 *
 * Decoded structs have every field in the schema; absent fields get their default. Fields may be omitted when encoding.
 */

import { compileSource } from './codec-source.ts';
import { type Decoded, type Encodable, inVersions, type Message, versionRange } from './schema/table.ts';
import { DecodeError } from './wire/decode-error.ts';
import { Reader } from './wire/reader.ts';
import { Writer } from './wire/writer.ts';

/**
 * Encodes and decodes one message at one version.
 * @example const request = codec(metadataRequest, 12).decode(new Reader(bytes));
 */
export interface Codec<M extends Message = Message> {
  readonly message: M;
  readonly version: number;
  readonly flexible: boolean;
  /** Reads a message. Throws `DecodeError`. Does not check for trailing bytes. */
  decode(reader: Reader): Decoded<M>;
  /**
   * Encodes a message and appends it to the writer. Throws `EncodeError` for a value that this version cannot
   * represent.
   */
  encode(value: Encodable<M>, writer: Writer): void;
  /**
   * Like `decode`, but yields periodically so that other work can run. Use it for messages with many array elements.
   */
  decodeInSteps(reader: Reader): Generator<undefined, Decoded<M>>;
  /** Like `encode`, but yields periodically. */
  encodeInSteps(value: Encodable<M>, writer: Writer): Generator<undefined, void>;
}

/**
 * Options of `codec`.
 * @example codec(metadataRequest, 12, { exact: true });
 */
export interface CodecOptions {
  /**
   * Represents all int64 fields as `bigint`, so that no precision is lost. The `samsa wire` command uses this option.
   */
  readonly exact?: boolean;
}

const codecs = new WeakMap<Message, Map<number, Codec>>();
const exactCodecs = new WeakMap<Message, Map<number, Codec>>();

/**
 * The codec of `message` at `version`. Throws `RangeError` for an unknown version.
 * @example codec(metadataRequest, 12).encode({ topics: null }, new Writer());
 */
export function codec<M extends Message>(message: M, version: number, options: CodecOptions = {}): Codec<M> {
  const cache = options.exact === true ? exactCodecs : codecs;
  let versions = cache.get(message);
  if (versions === undefined) {
    versions = new Map();
    cache.set(message, versions);
  }
  let found = versions.get(version);
  if (found === undefined) {
    found = compile(message, version, options.exact === true);
    versions.set(version, found);
  }
  return found as Codec<M>;
}

/**
 * Decodes a message that fills `buffer`. Throws `DecodeError` if bytes are left over.
 * @example const { topics } = decodeWhole(metadataRequest, 12, bytes);
 */
export function decodeWhole<M extends Message>(message: M, version: number, buffer: Buffer): Decoded<M> {
  const reader = new Reader(buffer);
  const value = codec(message, version).decode(reader);
  if (reader.remaining > 0) {
    throw new DecodeError(`${reader.remaining} bytes are left after ${message.name} version ${version}`);
  }
  return value;
}

/**
 * The maximum number of array elements in a subscription or an assignment. ConsumerGroupHeartbeat requests have the
 * same limit.
 */
const MAX_PAYLOAD_ELEMENTS = 100_000;

/**
 * Decodes a classic consumer's subscription or assignment, which is prefixed with an int16 version. Throws
 * `DecodeError` if it is malformed or exceeds a limit in `request-limits.ts`.
 */
export function decodePayload<M extends Message>(message: M, version: number, payload: Buffer): Decoded<M> {
  const reader = new Reader(payload);
  reader.int16();
  reader.elementsLeft = MAX_PAYLOAD_ELEMENTS;
  const value = codec(message, version).decode(reader);
  if (reader.violation !== undefined) throw new DecodeError(reader.violation);
  return value;
}

/**
 * Encodes one message into one buffer.
 * @example const bytes = encodeWhole(metadataRequest, 12, { topics: [{ name: 'orders' }] });
 */
export function encodeWhole<M extends Message>(message: M, version: number, value: Encodable<M>): Buffer {
  const writer = new Writer();
  codec(message, version).encode(value, writer);
  return writer.toBuffer();
}

/**
 * Compiles the encoder and the decoder separately, each on first use, because for most record types the broker needs
 * only one of them at startup.
 */
function compile(message: Message, version: number, exact: boolean): Codec {
  if (!inVersions(message.versions, version)) {
    const { low, high } = versionRange(message.versions);
    throw new RangeError(`${message.name} supports versions ${low} to ${high}, not ${version}`);
  }
  const compiled: { -readonly [Member in keyof Codec]: Codec[Member] } = {
    message,
    version,
    flexible: inVersions(message.flexible, version),
    decode(reader) {
      compiled.decode = compileSource('decoder', message, version, exact);
      return compiled.decode(reader);
    },
    encode(value, writer) {
      compiled.encode = compileSource('encoder', message, version, exact);
      compiled.encode(value, writer);
    },
    decodeInSteps(reader) {
      compiled.decodeInSteps = compileSource('decoder', message, version, exact, true);
      return compiled.decodeInSteps(reader);
    },
    encodeInSteps(value, writer) {
      compiled.encodeInSteps = compileSource('encoder', message, version, exact, true);
      return compiled.encodeInSteps(value, writer);
    },
  };
  return compiled;
}
