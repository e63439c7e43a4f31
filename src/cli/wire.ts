/**
 * `samsa wire`: converts captured bytes to JSON. Reads JSON lines `{name, version, hex}`, ignoring other properties.
 * Writes one line per input line, in order: `{name, version, json, hex}` with the value and its re-encoding, or `{name,
 * version, error}`. Holds only one line in memory.
 */
import { pipeline } from 'node:stream/promises';
import { printable } from '../common/platform/printable.ts';
import { type WireMessage, wireBody, wireFrame } from './wire-message.ts';

export interface WireOptions {
  /** Whether `hex` is a whole request or response including its header, with or without a size prefix. */
  readonly frame: boolean;
  /** Aborted when the output is closed. */
  readonly signal?: AbortSignal;
}

type WireError = { readonly name: string | null; readonly version: number | null; readonly error: string };

/** Twice the hex size of Kafka's default maximum request, plus headroom for the other properties. */
const MAX_LINE_BYTES = 420 * 1024 * 1024;
const NEWLINE = 0x0a;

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
  if (value === null || typeof value !== 'object' || Array.isArray(value))
    throw new TypeError('the line is not a JSON object');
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
  // `Buffer.from` stops silently at the first invalid hex digit.
  if (bytes.length * 2 !== hex.length)
    throw new TypeError(`hex has an invalid digit pair at position ${bytes.length * 2}`);
  return bytes;
}

function isBrokenPipe(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'EPIPE';
}
