/** The tokenizer for all code that needs the text of JSON and not only its value, which `JSON.parse` would lose. */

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

const TAB = 0x09;
const LINE_FEED = 0x0a;
const RETURN = 0x0d;
const SPACE = 0x20;
const ZERO = 0x30;
const NINE = 0x39;
const BACKSLASH = 0x5c;
const IS_IN_WORD = Uint8Array.from({ length: 128 }, (_, char) => Number(/[\w+.-]/.test(String.fromCharCode(char))));
const WORD = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;
/** Skips the many escaped quotes of a string that holds JSON in one step. The count bounds the backtracking stack. */
const UNTIL_LAST_ESCAPE = /(?:[^"\\]*\\.){0,256}/sy;

/** Splits any text into tokens, in linear time. It validates nothing unless `isScalar` is called. */
export class JsonScanner {
  readonly json: string;
  /** The bounds of the current token. The end of an unterminated string is beyond the end of the text. */
  start = 0;
  end = 0;

  constructor(json: string) {
    this.json = json;
  }

  get text(): string {
    return this.json.slice(this.start, this.end);
  }

  /** Advances to the next token, and returns its first character. */
  next(): number {
    const { json } = this;
    for (let at = this.end; at < json.length; at++) {
      const char = json.charCodeAt(at);
      if (char <= SPACE && (char === SPACE || char === LINE_FEED || char === RETURN || char === TAB)) continue;
      this.start = at++;
      if (char === Token.STRING) at = this.#afterString(at);
      else if (isInWord(char)) while (at < json.length && isInWord(json.charCodeAt(at))) at++;
      this.end = at;
      return char;
    }
    this.start = this.end = json.length;
    return Token.END;
  }

  /** Advances to the next string, much faster than `next` would. Returns false if there is none. */
  nextString(): boolean {
    const start = this.json.indexOf('"', this.end);
    if (start === -1) return false;
    this.start = start;
    this.end = this.#afterString(start + 1);
    return true;
  }

  /** Whether the current token is a valid string, number, boolean or null. */
  isScalar(): boolean {
    const { json, start, end } = this;
    const first = json.charCodeAt(start);
    if (first === Token.STRING) {
      for (let at = start + 1; at < end - 1;) {
        const char = json.charCodeAt(at);
        at = char === BACKSLASH ? afterMatch(ESCAPE, json, at) : at + 1;
        if (char < SPACE || at < 0) return false;
      }
      return end <= json.length;
    }
    // Integers are checked by hand, because the regular expression is several times slower.
    let at = start;
    while (at < end && json.charCodeAt(at) >= ZERO && json.charCodeAt(at) <= NINE) at++;
    if (at === end) return end === start + 1 || (end > start && first !== ZERO);
    return afterMatch(WORD, json, start) === end;
  }

  /** Whether the character at a position in a string is preceded by an odd number of backslashes. */
  isEscaped(position: number): boolean {
    let before = position - 1;
    while (this.json.charCodeAt(before) === BACKSLASH) before--;
    return (position - before) % 2 === 0;
  }

  #afterString(from: number): number {
    let quote = this.json.indexOf('"', from);
    while (quote !== -1 && this.isEscaped(quote)) {
      quote = this.json.indexOf('"', afterMatch(UNTIL_LAST_ESCAPE, this.json, quote + 1));
    }
    return (quote === -1 ? this.json.length : quote) + 1;
  }
}

/** Returns 1 for a token that opens an object or array, -1 for one that closes it, and otherwise 0. */
export function depthChange(token: number): number {
  if (token === Token.BRACE || token === Token.BRACKET) return 1;
  return token === Token.END_BRACE || token === Token.END_BRACKET ? -1 : 0;
}

function isInWord(char: number): boolean {
  return char < IS_IN_WORD.length && IS_IN_WORD[char] === 1;
}

function afterMatch(sticky: RegExp, json: string, at: number): number {
  sticky.lastIndex = at;
  return sticky.test(json) ? sticky.lastIndex : -1;
}
