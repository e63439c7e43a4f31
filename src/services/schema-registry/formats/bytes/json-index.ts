/**
 * An index of the values in UTF-8 JSON text. Encoders copy strings and read numbers straight from the text, which is
 * several times faster than building a `JsonTree`, and just as exact.
 */
import { isUtf8 } from 'node:buffer';
import { JsonScanner, Token } from '../../../../common/json/json-scanner.ts';
import { invalidValue } from '../../errors.ts';
import { type Encode, MAX_DEPTH } from '../format.ts';
import { exactFloat, exactInteger, type FloatKind, POWERS_OF_TEN, SAFE_DIGITS } from '../scalars.ts';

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

const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const LETTER_F = 0x66;
const LETTER_T = 0x74;

export class JsonIndex {
  bytes: Buffer = Buffer.alloc(0);
  #slots = new Int32Array(4 * SLOTS);
  #count = 0;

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
    this.#count = 0;
    const scanner = new JsonScanner(bytes, start, end);
    if (!this.#value(scanner, scanner.next(), 0) || scanner.next() !== Token.END) return false;
    return scanner.isAscii || isUtf8(bytes.subarray(start, end));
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

  /** Returns the value of a number or a string if it is an integer in the range of the type. */
  integer(node: Node, bits: 32 | 64, isSigned = true): number | bigint | undefined {
    if (this.kind(node) !== Kind.NUMBER && this.kind(node) !== Kind.STRING) return undefined;
    const safe = this.safeInteger(node);
    if (bits === 64 ? (isSigned ? !Number.isNaN(safe) : safe >= 0) : safe === (isSigned ? safe | 0 : safe >>> 0)) {
      return safe;
    }

    const integer = exactInteger(this.text(node));
    if (integer === undefined) return undefined;
    return (isSigned ? BigInt.asIntN(bits, integer) : BigInt.asUintN(bits, integer)) === integer ? integer : undefined;
  }

  /** Returns NaN unless the value is a safe integer in plain digits. */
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

  /** Indexes the value that starts with the current token. Like the methods below, returns whether it is valid. */
  #value(scanner: JsonScanner, token: number, depth: number): boolean {
    if (depth > MAX_DEPTH) return false;
    if (token === Token.STRING) return this.#string(scanner);
    if (token === Token.BRACE || token === Token.BRACKET) return this.#container(scanner, token === Token.BRACE, depth);

    const literal = token === LETTER_T ? Kind.TRUE : token === LETTER_F ? Kind.FALSE : Kind.NULL;
    this.#add(token <= NINE ? Kind.NUMBER : literal, scanner.start, scanner.end);
    return scanner.isScalar;
  }

  #container(scanner: JsonScanner, isObject: boolean, depth: number): boolean {
    const node = this.#count;
    const close = isObject ? Token.END_BRACE : Token.END_BRACKET;
    this.#add(isObject ? Kind.OBJECT : Kind.ARRAY, 0, 0);

    let size = 0;
    for (let token = scanner.next(); token !== close; token = scanner.next()) {
      if (size++ > 0) token = token === Token.COMMA ? scanner.next() : Token.END;
      if (isObject) {
        if (token !== Token.STRING || !this.#string(scanner) || !scanner.nextIs(Token.COLON)) return false;
        token = scanner.next();
      }
      if (token === Token.END || !this.#value(scanner, token, depth + 1)) return false;
    }

    this.#slots[node * SLOTS + 1] = size;
    this.#slots[node * SLOTS + 2] = this.#count;
    return true;
  }

  #string({ start, end, hasEscapes, isScalar }: JsonScanner): boolean {
    this.#add(hasEscapes ? Kind.STRING | HAS_ESCAPES : Kind.STRING, start + 1, end - 1);
    return isScalar;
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

/** Returns a function that indexes JSON text and passes it to `encode`, which must reject a repeated property. */
export function indexing(encode: (json: JsonIndex) => void): Encode {
  const json = new JsonIndex();
  return (bytes, start, end) => {
    if (!json.read(bytes, start, end)) throw new SyntaxError('invalid JSON');
    encode(json);
  };
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= NINE;
}
