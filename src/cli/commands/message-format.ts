/** Formats messages using kcat-style format strings. */
import type { ConsumedMessage } from '../../client/messages.ts';
import { UsageError } from './arguments.ts';

type Part = (message: ConsumedMessage) => Buffer;

const NULL = Buffer.from('NULL');
const EMPTY = Buffer.alloc(0);

/**
 * kcat's format tokens. `%S` and `%K` print the value and key length (−1 for null); `%R` is `%S` as a big-endian int32.
 */
const TOKENS: Readonly<Record<string, Part>> = {
  s: ({ value }) => value ?? NULL,
  S: ({ value }) => Buffer.from(String(value?.length ?? -1)),
  R: ({ value }) => int32(value?.length ?? -1),
  k: ({ key }) => key ?? EMPTY,
  K: ({ key }) => Buffer.from(String(key?.length ?? -1)),
  T: ({ timestamp }) => Buffer.from(String(timestamp)),
  h: ({ headers }) => Buffer.from(headers.map(({ key, value }) => `${key}=${value ?? 'NULL'}`).join(',')),
  t: ({ topic }) => Buffer.from(topic),
  p: ({ partition }) => Buffer.from(String(partition)),
  o: ({ offset }) => Buffer.from(String(offset)),
  '%': () => Buffer.from('%'),
};

/**
 * Compiles a format string. Throws `UsageError` for an unknown token.
 * @param nullKeys whether `%k` prints a missing key as NULL, as `%s` does a missing value
 */
export function messageFormat(
  format: string,
  { nullKeys = false } = {},
): (messages: readonly ConsumedMessage[]) => Buffer {
  const tokens: typeof TOKENS = nullKeys ? { ...TOKENS, k: ({ key }) => key ?? NULL } : TOKENS;
  const parts: Part[] = [];
  for (const piece of format.split(/(%.?)/s)) {
    if (piece === '') continue;
    if (!piece.startsWith('%')) {
      const text = unescaped(piece);
      parts.push(() => text);
      continue;
    }
    const part = tokens[piece.slice(1)];
    if (part === undefined) {
      throw new UsageError(`'${piece}' is not a format token; valid tokens are %${Object.keys(TOKENS).join(' %')}`);
    }
    parts.push(part);
  }
  return (messages) => {
    const pieces: Buffer[] = [];
    for (const message of messages) for (const part of parts) pieces.push(part(message));
    return Buffer.concat(pieces);
  };
}

/** Resolves the escapes `\n`, `\r`, `\t`, `\0`, `\xNN` (one byte) and `\\`. */
export function unescaped(text: string): Buffer {
  const pieces = text.split(/(\\(?:x[0-9a-fA-F]{2}|[nrt0\\]))/).map((piece, at) => {
    if (at % 2 === 0) return Buffer.from(piece);
    return piece.length === 4 ? Buffer.from(piece.slice(2), 'hex') : Buffer.from(ESCAPES[piece[1]!]!);
  });
  return Buffer.concat(pieces);
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '0': '\0', '\\': '\\' };

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}
