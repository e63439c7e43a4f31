import { depthChange, Token } from '../../../../common/json/json-scanner.ts';
import { TextScanner } from '../../../../common/json/text-scanner.ts';
import { EncodingError, InputDecoder } from '../../../../common/platform/decode-text.ts';

/** Thrown if an object is too large or the input is not a JSON object. */
export class JsonStreamError extends Error {
  override readonly name = 'JsonStreamError';
}

/**
 * Splits a byte stream into JSON objects, optionally separated by whitespace. Finds the end of an object by counting
 * braces outside strings; the parser validates the rest.
 */
export class JsonStream {
  readonly #maxChars: number;
  readonly #decoder = new InputDecoder('the body');
  /**
   * The chunks of the current object. They are joined only when the object is complete, so many small chunks are no
   * slower than a few large ones.
   */
  #pieces: string[] = [];
  #pieceChars = 0;
  #depth = 0;
  /** If the last chunk ended inside a string, the text that puts a scanner back into that state. */
  #resumption = '';

  /** Throws `JsonStreamError` for objects longer than `maxChars` UTF-16 units. */
  constructor(maxChars: number) {
    this.#maxChars = maxChars;
  }

  /** The number of characters buffered for the object that is still incomplete. */
  get pendingChars(): number {
    return this.#pieceChars;
  }

  /** Adds bytes to the stream, and returns the text of each object that is now complete. */
  push(bytes: Buffer): string[] {
    const text = this.#resumption + this.#decode(bytes);
    const scanner = new TextScanner(text);
    const found: string[] = [];
    let start = this.#resumption.length;
    this.#resumption = '';
    for (let token = scanner.next(); token !== Token.END; token = scanner.next()) {
      if (this.#depth === 0) {
        const char = text[scanner.start]!;
        if (/\s/.test(char)) continue;
        if (char !== '{') throw new JsonStreamError(`a record must be a JSON object, but begins with '${char}'`);
        ({ start } = scanner);
      }
      this.#depth += depthChange(token);
      if (this.#depth === 0) found.push(this.#whole(text.slice(start, scanner.end)));
      else if (scanner.end > text.length) this.#resumption = scanner.end > text.length + 1 ? '"\\' : '"';
    }
    if (this.#depth > 0) this.#keep(text.slice(start));
    return found;
  }

  /** Signals the end of the input. Throws `JsonStreamError` if the last object is incomplete. */
  end(): void {
    if (this.#depth !== 0) throw new JsonStreamError('the last record is incomplete');
  }

  #decode(bytes: Buffer): string {
    try {
      return this.#decoder.text(bytes);
    } catch (cause) {
      throw cause instanceof EncodingError ? new JsonStreamError(cause.message, { cause }) : cause;
    }
  }

  #keep(piece: string): void {
    this.#pieceChars += piece.length;
    if (this.#pieceChars > this.#maxChars) {
      throw new JsonStreamError(`a record is too large: more than ${this.#maxChars} characters`);
    }
    this.#pieces.push(piece);
  }

  #whole(piece: string): string {
    this.#keep(piece);
    const text = this.#pieces.join('');
    this.#pieces = [];
    this.#pieceChars = 0;
    return text;
  }
}
