/**
 * The tokenizer for all code that needs the text of JSON and not only its value, which `JSON.parse` would lose. The
 * console uses it too, so it must not depend on Node.
 */

/** The first character of a token. Any other code starts a number or a literal, or is invalid. */
export const Token = {
  END: -1,
  STRING: 0x22,
  COMMA: 0x2c,
  COLON: 0x3a,
  BRACKET: 0x5b,
  END_BRACKET: 0x5d,
  BRACE: 0x7b,
  END_BRACE: 0x7d,
} as const;

const INVALID = -1;
const IS_IN_WORD = tableOf(/[\w+.-]/);
const IS_SHORT_ESCAPE = tableOf(/["\\/bfnrt]/);
const IS_HEX_DIGIT = tableOf(/[\da-f]/i);

/**
 * Splits any bytes into tokens, in linear time. It validates each token, but not their order, nor the encoding. Its
 * loops compare with literals, because the bundler turns constants into variables, which is much slower.
 */
export class JsonScanner {
  /**
   * The bounds of the current token. An unterminated string ends one byte beyond the input, or two if its last backslash
   * has not escaped anything yet.
   */
  start = 0;
  end = 0;
  /** Whether the current token is a valid string, number, boolean or null. */
  isScalar = false;
  /** Whether the latest string has a backslash. */
  hasEscapes = false;
  /** Whether all strings so far were ASCII. */
  isAscii = true;
  readonly #bytes: Uint8Array;
  readonly #limit: number;

  constructor(bytes: Uint8Array, start = 0, limit = bytes.length) {
    this.#bytes = bytes;
    this.end = start;
    this.#limit = limit;
  }

  /** Advances to the next token, and returns its first character. */
  next(): number {
    const bytes = this.#bytes;
    for (let at = this.end; at < this.#limit; at++) {
      const first = bytes[at]!;
      if (first <= 0x20 && (first === 0x20 || first === 0x0a || first === 0x0d || first === 0x09)) continue;

      this.start = at;
      this.isScalar = false;
      if (first === 0x22) this.end = this.#afterString(at + 1);
      else this.end = IS_IN_WORD[first] === 1 ? this.#afterWord(at, first) : at + 1;
      return first;
    }
    this.start = this.end = this.#limit;
    this.isScalar = false;
    return Token.END;
  }

  /** Like `next() === mark`, but faster for a punctuation mark that follows without a space. */
  nextIs(mark: number): boolean {
    if (this.#peek(this.end) !== mark) return this.next() === mark;
    this.start = this.end++;
    this.isScalar = false;
    return true;
  }

  #afterString(from: number): number {
    const bytes = this.#bytes;
    const limit = this.#limit;
    let isValid = true;
    let hasEscapes = false;
    let allBits = 0;
    let at = from;
    for (; at < limit; at++) {
      const byte = bytes[at]!;
      if (byte === 0x22) break;
      allBits |= byte;
      if (byte < 0x20) isValid = false;
      else if (byte === 0x5c) {
        hasEscapes = true;
        if (bytes[++at] !== 0x22 && !this.#isEscape(at)) isValid = false;
      }
    }
    this.isScalar = isValid && at < limit;
    this.hasEscapes = hasEscapes;
    if (allBits >= 0x80) this.isAscii = false;
    return at + 1;
  }

  #isEscape(at: number): boolean {
    const letter = this.#peek(at);
    if (letter !== 0x75) return IS_SHORT_ESCAPE[letter] === 1;
    for (let digit = 1; digit <= 4; digit++) if (IS_HEX_DIGIT[this.#peek(at + digit)] !== 1) return false;
    return true;
  }

  #afterWord(start: number, first: number): number {
    const valid =
      first <= 0x39
        ? this.#afterNumber(start)
        : this.#afterLiteral(start, first === 0x74 ? 'true' : first === 0x66 ? 'false' : 'null');
    let end = Math.max(start, valid);
    while (IS_IN_WORD[this.#peek(end)] === 1) end++;
    this.isScalar = end === valid;
    return end;
  }

  /** Reads a minus sign, digits without a leading zero, a fraction and an exponent. */
  #afterNumber(start: number): number {
    let at = this.#peek(start) === 0x2d ? start + 1 : start;
    at = this.#peek(at) === 0x30 ? at + 1 : this.#afterDigits(at);
    if (at !== INVALID && this.#peek(at) === 0x2e) at = this.#afterDigits(at + 1);
    if (at === INVALID || (this.#peek(at) | 0x20) !== 0x65) return at;

    const sign = this.#peek(at + 1);
    return this.#afterDigits(sign === 0x2b || sign === 0x2d ? at + 2 : at + 1);
  }

  #afterDigits(start: number): number {
    let at = start;
    for (let byte = this.#peek(at); byte >= 0x30 && byte <= 0x39;) byte = this.#peek(++at);
    return at > start ? at : INVALID;
  }

  #afterLiteral(start: number, word: string): number {
    for (let at = 0; at < word.length; at++) if (this.#peek(start + at) !== word.charCodeAt(at)) return INVALID;
    return start + word.length;
  }

  /** The bytes beyond the limit may belong to another value. */
  #peek(at: number): number {
    return at < this.#limit ? this.#bytes[at]! : 0;
  }
}

/** Returns 1 for a token that opens an object or array, -1 for one that closes it, and otherwise 0. */
export function depthChange(token: number): number {
  if (token === Token.BRACE || token === Token.BRACKET) return 1;
  return token === Token.END_BRACE || token === Token.END_BRACKET ? -1 : 0;
}

function tableOf(characters: RegExp): Uint8Array {
  return Uint8Array.from({ length: 256 }, (_, byte) => Number(characters.test(String.fromCharCode(byte))));
}
