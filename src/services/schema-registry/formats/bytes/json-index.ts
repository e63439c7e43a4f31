/**
 * An index of the values in UTF-8 JSON text. Encoders copy strings and read numbers straight from the text, which is
 * several times faster than building a `JsonTree`, and just as exact.
 */
import { isUtf8 } from 'node:buffer';
import { Token } from '../../../../common/json/json-scanner.ts';
import { invalidValue } from '../../errors.ts';
import { MAX_DEPTH } from '../format.ts';
import { parseValue } from '../json-tree.ts';
import { exactFloat, exactText, type FloatKind, POWERS_OF_TEN, SAFE_DIGITS } from '../scalars.ts';

export const Kind = { NULL: 0, FALSE: 1, TRUE: 2, NUMBER: 3, STRING: 4, ARRAY: 5, OBJECT: 6 } as const;

/**
 * Identifies a value or a property name. Nodes are numbered in the order of the text, so the first item of an array is
 * `node + 1`, and so is the first name of an object. A property's value follows its name.
 */
export type Node = number;
export const ROOT: Node = 0;

/**
 * A node has three slots: its kind, then the start and end of a scalar's text without quotes, or the size of an array
 * or object and the node that follows it.
 */
const SLOTS = 3;
const KIND_BITS = 7;
const HAS_ESCAPES = 8;
const INVALID = -1;
const LITERALS = ['null', 'false', 'true'];

const SPACE = 0x20;
const PLUS = 0x2b;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const BACKSLASH = 0x5c;
const LOWER_CASE = 0x20;
const LETTER_E = 0x65;
const LETTER_U = 0x75;
const SHORT_ESCAPES = new Set(Buffer.from('"\\/bfnrt'));
const HEX_DIGITS = new Set(Buffer.from('0123456789abcdefABCDEF'));

export class JsonIndex {
  bytes: Buffer = Buffer.alloc(0);
  #end = 0;
  #slots = new Int32Array(4 * SLOTS);
  #count = 0;
  /** The bits of all bytes in strings, which show whether the text is ASCII. */
  #allBits = 0;

  /** Indexes text that is known to be JSON. */
  static of(text: string): JsonIndex {
    const index = new JsonIndex();
    const bytes = Buffer.from(text);
    if (!index.read(bytes, 0, bytes.length)) throw invalidValue('it is nested too deeply');
    return index;
  }

  /** Replaces the index. Returns false if the text is not UTF-8, not JSON, or nested more than `MAX_DEPTH` levels. */
  read(bytes: Buffer, start: number, end: number): boolean {
    this.bytes = bytes;
    this.#end = end;
    this.#count = 0;
    this.#allBits = 0;
    const after = this.#value(this.#skipSpace(start), 0);
    if (after === INVALID || this.#skipSpace(after) !== end) return false;
    return this.#allBits < 0x80 || isUtf8(bytes.subarray(start, end));
  }

  kind(node: Node): number {
    return this.#slots[node * SLOTS]! & KIND_BITS;
  }

  /** Whether the node is a string whose bytes in the text are its UTF-8 encoding. */
  isPlainString(node: Node): boolean {
    return this.#slots[node * SLOTS] === Kind.STRING;
  }

  start(scalar: Node): number {
    return this.#slots[scalar * SLOTS + 1]!;
  }

  end(scalar: Node): number {
    return this.#slots[scalar * SLOTS + 2]!;
  }

  /** The number of items or properties. */
  size(container: Node): number {
    return this.#slots[container * SLOTS + 1]!;
  }

  /** The node that follows a value and everything in it. */
  after(node: Node): Node {
    return this.kind(node) >= Kind.ARRAY ? this.#slots[node * SLOTS + 2]! : node + 1;
  }

  /** The value of a string, or the text of a number. It is empty for other kinds. */
  text(node: Node): string {
    const kind = this.kind(node);
    if (kind !== Kind.STRING && kind !== Kind.NUMBER) return '';
    if (this.#slots[node * SLOTS] === kind) return this.bytes.toString(undefined, this.start(node), this.end(node));
    return JSON.parse(this.bytes.toString(undefined, this.start(node) - 1, this.end(node) + 1));
  }

  /** The values of an object by their names. Throws if a name is repeated. */
  properties(object: Node): Map<string, Node> {
    const all = new Map<string, Node>();
    for (let name = object + 1; name < this.after(object); name = this.after(name + 1)) {
      all.set(this.text(name), name + 1);
    }
    if (all.size < this.size(object)) throw invalidValue('a property is repeated');
    return all;
  }

  /** Returns the value of a number or a string if it is a safe integer in plain digits, and otherwise NaN. */
  safeInteger(scalar: Node): number {
    const { bytes } = this;
    const start = this.start(scalar);
    const end = this.end(scalar);
    const first = bytes[start] === MINUS ? start + 1 : start;
    let value = first < end && end - first <= 16 ? 0 : Number.NaN;
    for (let at = first; at < end && value >= 0; at++) {
      value = isDigit(bytes[at]!) ? value * 10 + (bytes[at]! - ZERO) : Number.NaN;
    }
    if (!(value <= Number.MAX_SAFE_INTEGER)) return Number.NaN;
    return first > start ? 0 - value : value;
  }

  /** Like `exactFloat` of the node's text, but faster for a decimal that has too few digits to be inexact. */
  float(node: Node, kind: FloatKind): number | undefined {
    if (this.kind(node) !== Kind.NUMBER) return exactFloat(this.text(node), kind);

    const { bytes } = this;
    const end = this.end(node);
    const isNegative = bytes[this.start(node)] === MINUS;
    let unscaled = 0;
    let digits = 0;
    let places = 0;
    for (let at = this.start(node) + Number(isNegative); at < end; at++) {
      const byte = bytes[at]!;
      if (byte === POINT) places = end - at - 1;
      else if (isDigit(byte) && ++digits <= SAFE_DIGITS[kind]) unscaled = unscaled * 10 + (byte - ZERO);
      else return exactFloat(this.text(node), kind);
    }

    // Both operands are exact, so the quotient is the nearest double.
    const value = (isNegative ? -unscaled : unscaled) / POWERS_OF_TEN[places]!;
    return kind === 'float' ? Math.fround(value) : value;
  }

  /** Indexes the value at a position. Like the methods below, it returns the position after it, or `INVALID`. */
  #value(at: number, depth: number): number {
    if (depth > MAX_DEPTH) return INVALID;
    const first = this.#peek(at);
    if (first === Token.STRING) return this.#string(at + 1);
    if (first === Token.BRACE || first === Token.BRACKET) return this.#container(at, first === Token.BRACE, depth);
    return first <= NINE ? this.#number(at) : this.#literal(at);
  }

  #container(start: number, isObject: boolean, depth: number): number {
    const node = this.#count;
    const close = isObject ? Token.END_BRACE : Token.END_BRACKET;
    this.#add(isObject ? Kind.OBJECT : Kind.ARRAY, 0, 0);

    let size = 0;
    let at = this.#skipSpace(start + 1);
    for (; this.#peek(at) !== close; size++) {
      if (size > 0) at = this.#afterMark(at, Token.COMMA);
      if (isObject && at !== INVALID) at = this.#name(at);
      if (at !== INVALID) at = this.#value(at, depth + 1);
      if (at === INVALID) return INVALID;
      at = this.#skipSpace(at);
    }

    this.#slots[node * SLOTS + 1] = size;
    this.#slots[node * SLOTS + 2] = this.#count;
    return at + 1;
  }

  #name(at: number): number {
    const end = this.#peek(at) === Token.STRING ? this.#string(at + 1) : INVALID;
    return end === INVALID ? INVALID : this.#afterMark(this.#skipSpace(end), Token.COLON);
  }

  #string(start: number): number {
    const { bytes } = this;
    const end = this.#end;
    let kind: number = Kind.STRING;
    let allBits = 0;
    for (let at = start; at < end; at++) {
      const byte = bytes[at]!;
      if (byte === Token.STRING) {
        this.#allBits |= allBits;
        this.#add(kind, start, at);
        return at + 1;
      }

      allBits |= byte;
      if (byte < SPACE) return INVALID;
      if (byte !== BACKSLASH) continue;
      if (!this.#isEscape(++at)) return INVALID;
      kind |= HAS_ESCAPES;
    }
    return INVALID;
  }

  #isEscape(at: number): boolean {
    if (this.#peek(at) !== LETTER_U) return SHORT_ESCAPES.has(this.#peek(at));
    return [1, 2, 3, 4].every((offset) => HEX_DIGITS.has(this.#peek(at + offset)));
  }

  #number(start: number): number {
    let at = this.#peek(start) === MINUS ? start + 1 : start;
    at = this.#peek(at) === ZERO ? at + 1 : this.#digits(at);
    if (at !== INVALID && this.#peek(at) === POINT) at = this.#digits(at + 1);
    if (at !== INVALID && (this.#peek(at) | LOWER_CASE) === LETTER_E) {
      const sign = this.#peek(at + 1);
      at = this.#digits(sign === PLUS || sign === MINUS ? at + 2 : at + 1);
    }
    this.#add(Kind.NUMBER, start, at);
    return at;
  }

  #digits(start: number): number {
    let at = start;
    while (isDigit(this.#peek(at))) at++;
    return at > start ? at : INVALID;
  }

  #literal(start: number): number {
    for (let kind = 0; kind < LITERALS.length; kind++) {
      const word = LITERALS[kind]!;
      let length = 0;
      while (length < word.length && this.#peek(start + length) === word.charCodeAt(length)) length++;
      if (length < word.length) continue;
      this.#add(kind, start, start + length);
      return start + length;
    }
    return INVALID;
  }

  #afterMark(at: number, mark: number): number {
    return this.#peek(at) === mark ? this.#skipSpace(at + 1) : INVALID;
  }

  #skipSpace(start: number): number {
    let at = start;
    while (isSpace(this.#peek(at))) at++;
    return at;
  }

  /** The bytes after the end belong to the next value of the batch. */
  #peek(at: number): number {
    return at < this.#end ? this.bytes[at]! : Token.END;
  }

  #add(kind: number, start: number, end: number): void {
    const slot = this.#count++ * SLOTS;
    if (slot === this.#slots.length) {
      const grown = new Int32Array(2 * slot);
      grown.set(this.#slots);
      this.#slots = grown;
    }
    const slots = this.#slots;
    slots[slot] = kind;
    slots[slot + 1] = start;
    slots[slot + 2] = end;
  }
}

/**
 * Returns a function that indexes JSON text and passes it to `encode`, which must reject a repeated property. A fault of
 * the text itself is reported in preference to a mismatch, in the words of `parseValue`.
 */
export function indexing(encode: (json: JsonIndex) => void): (bytes: Buffer, start: number, end: number) => void {
  const json = new JsonIndex();
  return (bytes, start, end) => {
    try {
      if (!json.read(bytes, start, end)) throw new SyntaxError('invalid JSON');
      encode(json);
    } catch (failure) {
      parseValue(exactText(bytes.subarray(start, end)));
      throw failure;
    }
  };
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= NINE;
}

function isSpace(byte: number): boolean {
  return byte <= SPACE && (byte === SPACE || byte === 0x0a || byte === 0x0d || byte === 0x09);
}
