/**
 * The one place where a user's files, standard input and HTTP bodies become text. A byte order mark (BOM) names the
 * encoding, as in the WHATWG Encoding Standard. Without one, text is UTF-8: nothing is guessed.
 */
import { isUtf8 } from 'node:buffer';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

const UTF_8_BOM_BYTES = 3;
const NOTHING: Buffer = Buffer.alloc(0);

/** Thrown for bytes that are not valid text. The message never quotes them, because they may be a secret. */
export class EncodingError extends Error {
  override readonly name = 'EncodingError';
}

/**
 * Decodes a whole input, without its BOM. Throws `EncodingError` if it is not valid text.
 * @param name what the error message calls the input, such as a path
 */
export function decodeText(bytes: Buffer, name: string): string {
  // Creating a decoder takes longer than decoding a short text, such as a line of JSON.
  if (getBOMEncoding(bytes) === null && isUtf8(bytes)) return checkedText(bytes.toString(), name);
  return new InputDecoder(name).text(bytes, true);
}

/** Like `InputDecoder.bytes`, for a whole input. */
export function toUtf8(bytes: Buffer, name: string): Buffer {
  return new InputDecoder(name).bytes(bytes, true);
}

/**
 * Decodes each byte as one character, as Java does in a properties file. An input with a BOM gives the same result as
 * its plain UTF-8 form.
 */
export function decodeLatin1(bytes: Buffer, name: string): string {
  return checkedText(toUtf8(bytes, name).toString('latin1'), name);
}

/** Like `InputDecoder.bytes`, for a stream. */
export async function* utf8Chunks(chunks: AsyncIterable<Buffer | string>, name: string): AsyncGenerator<Buffer> {
  const decoder = new InputDecoder(name);
  for await (const chunk of chunks) yield decoder.bytes(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
  yield decoder.bytes(NOTHING, true);
}

/** Decodes one input that arrives in chunks. Use either `text` or `bytes` for all of them. */
export class InputDecoder {
  readonly #name: string;
  /** The first bytes, while they may be an incomplete BOM. */
  #start = NOTHING;
  #bom: ReturnType<typeof getBOMEncoding> | undefined;
  #decoder: InstanceType<typeof TextDecoder> | undefined;

  constructor(name: string) {
    this.#name = name;
  }

  text(chunk: Buffer, isLast = false): string {
    const bytes = this.#afterBom(chunk, isLast);
    return checkedText(this.#decode(bytes, isLast), this.#name);
  }

  /**
   * Returns the chunk as if the input had been saved as UTF-8 without a BOM. Only UTF-16 is validated, so this suits
   * formats that can hold other bytes, such as record values and the comments in a properties file.
   */
  bytes(chunk: Buffer, isLast = false): Buffer {
    const bytes = this.#afterBom(chunk, isLast);
    return this.#bom?.startsWith('utf-16') ? Buffer.from(this.#decode(bytes, isLast)) : bytes;
  }

  #afterBom(chunk: Buffer, isLast: boolean): Buffer {
    if (this.#bom !== undefined) return chunk;

    const start = this.#start.length === 0 ? chunk : Buffer.concat([this.#start, chunk]);
    const isUndecided = start.length < UTF_8_BOM_BYTES && start.every((byte) => byte >= 0x80);
    if (isUndecided && !isLast) {
      this.#start = start;
      return NOTHING;
    }

    this.#bom = getBOMEncoding(start);
    return this.#bom === null ? start : start.subarray(this.#bom === 'utf-8' ? UTF_8_BOM_BYTES : 2);
  }

  #decode(bytes: Buffer, isLast: boolean): string {
    if (this.#bom === undefined) return '';

    this.#decoder ??= new TextDecoder(this.#bom ?? 'utf-8', { fatal: true, ignoreBOM: true });
    try {
      return this.#decoder.decode(bytes, { stream: !isLast });
    } catch (cause) {
      throw invalidText(this.#name, 'it may be in another encoding, such as Windows-1252', cause);
    }
  }
}

/** Text has no zero bytes. UTF-16 without a BOM has one beside each letter, and would otherwise pass as UTF-8. */
function checkedText(text: string, name: string): string {
  if (text.includes('\0')) throw invalidText(name, 'it has zero bytes, as UTF-16 without a byte order mark does');
  return text;
}

function invalidText(name: string, why: string, cause?: unknown): EncodingError {
  const message = `${name} is not UTF-8 text: ${why}. Save it with the encoding UTF-8`;
  return new EncodingError(message, { cause });
}
