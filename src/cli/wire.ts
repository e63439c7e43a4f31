/**
 * Implements `samsa wire`, which converts captured Kafka protocol messages to JSON. Each input line is a JSON object
 * `{name, version, hex}`; other properties are ignored. For each input line, in order, it writes either `{name,
 * version, json, hex}`, with the decoded and the re-encoded message, or `{name, version, error}`. Only one line is held
 * in memory at a time.
 */
import { pipeline } from 'node:stream/promises';
import { codec } from '../../protocol/codec.ts';
import { peekRequest, requestHeaderVersion, responseHeaderVersion } from '../../protocol/headers.ts';
import { type Json, toJson } from '../../protocol/json.ts';
import { messageNamed } from '../../protocol/messages.ts';
import { requestHeader } from '../../protocol/schema/request-header.ts';
import { apis } from '../../protocol/schema/requests.ts';
import { responseHeader } from '../../protocol/schema/response-header.ts';
import type { Message } from '../../protocol/schema/table.ts';
import { DecodeError } from '../../protocol/wire/decode-error.ts';
import { Reader } from '../../protocol/wire/reader.ts';
import { Writer } from '../../protocol/wire/writer.ts';
import { watchOutputReader } from '../common/platform/output-reader.ts';
import { printable } from '../common/platform/printable.ts';

export interface WireOptions {
  /** Whether `hex` is a whole request or response including its header, with or without a size prefix. */
  readonly frame: boolean;
  /** A signal that is aborted when the output stream is closed. */
  readonly signal?: AbortSignal;
}

type WireError = { readonly name: string | null; readonly version: number | null; readonly error: string };

/**
 * The maximum length of an input line. It leaves room for the hex encoding of a request twice as large as Kafka's
 * default limit, plus the other JSON properties.
 */
const MAX_LINE_BYTES = 420 * 1024 * 1024;
const NEWLINE = 0x0a;

/** Runs the command. It also ends if the reader of its output goes away while no input arrives. */
export function wireStandardStreams(frame: boolean): Promise<void> {
  const unread = new AbortController();
  watchOutputReader(process.stdout.fd, () => unread.abort());
  return wire(process.stdin, process.stdout, { frame, signal: unread.signal });
}

/** Resolves once all lines have been processed or the output is closed. */
export async function wire(
  input: NodeJS.ReadableStream,
  output: NodeJS.WritableStream,
  { frame, signal }: WireOptions,
): Promise<void> {
  const transcode = frame ? wireFrame : wireBody;
  async function* responses(source: AsyncIterable<Buffer | string>): AsyncGenerator<string> {
    for await (const line of linesOf(source)) yield `${printable(responseTo(line, transcode))}\n`;
  }
  try {
    await pipeline(input, responses, output, { end: false, ...(signal === undefined ? {} : { signal }) });
  } catch (error) {
    if (signal?.aborted !== true && !isBrokenPipe(error)) throw error;
  }
}

/** Splits a stream into lines. Yields null for a line that is too long. */
async function* linesOf(source: AsyncIterable<Buffer | string>): AsyncGenerator<Buffer | null> {
  let parts: Buffer[] = [];
  let bytes = 0;
  const take = (): Buffer | null => {
    const line = bytes > MAX_LINE_BYTES ? null : Buffer.concat(parts);
    parts = [];
    bytes = 0;
    return line;
  };
  for await (const piece of source) {
    const chunk = typeof piece === 'string' ? Buffer.from(piece) : piece;
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end !== -1; end = chunk.indexOf(NEWLINE, start)) {
      parts.push(chunk.subarray(start, end));
      bytes += end - start;
      start = end + 1;
      yield take();
    }
    bytes += chunk.length - start;
    if (bytes > MAX_LINE_BYTES) parts = [];
    else if (start < chunk.length) parts.push(chunk.subarray(start));
  }
  if (bytes > 0) yield take();
}

function responseTo(line: Buffer | null, transcode: typeof wireBody): string {
  let name: string | undefined;
  let version: number | undefined;
  try {
    if (line === null) throw new RangeError(`the line is longer than ${MAX_LINE_BYTES} bytes`);
    const members = objectIn(line);
    name = text(members, 'name');
    version = integer(members, 'version');
    const response: WireMessage = transcode(name, version, hexIn(members));
    return JSON.stringify(response);
  } catch (error) {
    const failed: WireError = {
      name: name ?? null,
      version: version ?? null,
      error: error instanceof Error ? error.message : String(error),
    };
    return JSON.stringify(failed);
  }
}

type Members = ReadonlyMap<string, unknown>;

function objectIn(line: Buffer): Members {
  let value: unknown;
  try {
    value = JSON.parse(line.toString());
  } catch (cause) {
    throw new SyntaxError('the line is not JSON', { cause });
  }
  if (value === null || typeof value !== 'object' || Array.isArray(value)) {
    throw new TypeError('the line is not a JSON object');
  }
  return new Map(Object.entries(value));
}

function text(members: Members, key: string): string | undefined {
  const value = members.get(key) ?? undefined;
  if (value !== undefined && typeof value !== 'string') throw new TypeError(`${key} is not a string`);
  return value;
}

function integer(members: Members, key: string): number | undefined {
  const value = members.get(key) ?? undefined;
  if (value === undefined) return undefined;
  if (typeof value !== 'number' || !Number.isSafeInteger(value)) throw new TypeError(`${key} is not an integer`);
  return value;
}

function hexIn(members: Members): Buffer {
  const hex = text(members, 'hex');
  if (hex === undefined) throw new TypeError('hex is missing');
  const bytes = Buffer.from(hex, 'hex');
  // Check the length, because `Buffer.from` silently stops at the first invalid hex digit.
  if (bytes.length * 2 !== hex.length) {
    throw new TypeError(`hex has an invalid digit pair at position ${bytes.length * 2}`);
  }
  return bytes;
}

function isBrokenPipe(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'EPIPE';
}

interface WireMessage {
  readonly name: string;
  readonly version: number;
  readonly json: Json;
  /** The re-encoded value. */
  readonly hex: string;
}

const SIZE_BYTES = 4;
const requestOfKey = new Map(apis.map(({ request }) => [request.apiKey, request]));

/**
 * Converts a message body that has no header to JSON. Throws if the bytes are not a valid message of the given type and
 * version, or if there are trailing bytes.
 */
function wireBody(name: string | undefined, version: number | undefined, bytes: Buffer): WireMessage {
  if (name === undefined) throw new TypeError('name is missing');
  if (version === undefined) throw new TypeError('version is missing');
  const message = known(name);
  const reader = new Reader(bytes);
  const writer = new Writer();
  const json = transcode(message, version, reader, writer);
  rejectTrailingBytes(reader, message, version);
  return { name, version, json, hex: writer.toBuffer().toString('hex') };
}

/**
 * Converts a whole request or response to JSON of the form `{header, body}`, keeping its size prefix if it has one. If
 * the first four bytes look like a size prefix, decoding is first attempted on that assumption. To convert a response,
 * `name` and `version` are required.
 */
function wireFrame(name: string | undefined, version: number | undefined, bytes: Buffer): WireMessage {
  const hasSize = bytes.length >= SIZE_BYTES && bytes.readInt32BE() === bytes.length - SIZE_BYTES;
  if (!hasSize) return unsized(name, version, bytes);
  try {
    const frame = unsized(name, version, bytes.subarray(SIZE_BYTES));
    const size = Buffer.alloc(SIZE_BYTES);
    size.writeInt32BE(frame.hex.length / 2);
    return { ...frame, hex: size.toString('hex') + frame.hex };
  } catch (error) {
    try {
      return unsized(name, version, bytes);
    } catch {
      throw error;
    }
  }
}

function unsized(name: string | undefined, version: number | undefined, frame: Buffer): WireMessage {
  if (name !== undefined && isResponse(known(name))) {
    if (version === undefined) throw new TypeError('version is missing, and a response does not include it');
    const message = known(name);
    return headed(message, version, responseHeader, responseHeaderVersion(message, version), frame);
  }
  const { apiKey, apiVersion } = peekRequest(frame);
  const message = requestOfKey.get(apiKey);
  if (message === undefined) throw new DecodeError(`a request with API key ${apiKey}, which is unknown to Kafka`);
  if (name !== undefined && known(name) !== message) {
    throw new TypeError(`the frame is a ${message.name}, not a ${name}`);
  }
  if (version !== undefined && version !== apiVersion) {
    throw new TypeError(`the frame has version ${apiVersion}, not ${version}`);
  }
  return headed(message, apiVersion, requestHeader, requestHeaderVersion(message, apiVersion), frame);
}

function headed(message: Message, version: number, header: Message, headerVersion: number, frame: Buffer): WireMessage {
  const reader = new Reader(frame);
  const writer = new Writer();
  const json = {
    header: transcode(header, headerVersion, reader, writer),
    body: transcode(message, version, reader, writer),
  };
  rejectTrailingBytes(reader, message, version);
  return { name: message.name, version, json, hex: writer.toBuffer().toString('hex') };
}

/** Decodes and re-encodes a message, preserving 64-bit integers and unknown tagged fields. */
function transcode(message: Message, version: number, reader: Reader, writer: Writer): Json {
  const exact = codec(message, version, { exact: true });
  const value = exact.decode(reader);
  exact.encode(value, writer);
  return toJson(message, version, value);
}

function rejectTrailingBytes(reader: Reader, message: Message, version: number): void {
  if (reader.remaining === 0) return;
  throw new DecodeError(`${reader.remaining} bytes are left after ${message.name} version ${version}`);
}

function known(name: string): Message {
  const message = messageNamed(name);
  if (message === undefined) throw new TypeError(`${name} is not a Kafka message type`);
  return message;
}

function isResponse(message: Message): boolean {
  return apis.some(({ response }) => response === message);
}
