/**
 * Converts Avro's binary encoding to JSON text that round-trips through `encode.ts` (ADR 0074). Unions are unwrapped
 * unless that is ambiguous, bytes are base64, and integers too large for a JSON number are strings.
 */
import { invalidValue } from '../../errors.ts';
import { checkDepth, TextLimit } from '../format.ts';
import { JsonNumber } from '../json-tree.ts';
import { exactText, floatText } from '../scalars.ts';
import { fits } from './encode.ts';
import { decimalText, scaleOf, timeText } from './logical.ts';
import { type AvroType, branchesOf, branchName } from './types.ts';

const FIRST_KEY = /^\{("[^"\\]*(?:\\.[^"\\]*)*")/;

export function decodeAvro(type: AvroType, bytes: Buffer, maxLength: number): string {
  const decoder = new Decoder(bytes, new TextLimit(maxLength));
  const text = decoder.value(type, 0);
  if (!decoder.isAtEnd) throw invalidValue('there are trailing bytes after the value');
  return text;
}

/** Reads Avro values sequentially from a buffer, and returns each as JSON text. */
class Decoder {
  readonly #bytes: Buffer;
  /** Limits the length of the JSON output, because a few bytes of Avro can encode an array of billions of nulls. */
  readonly #limit: TextLimit;
  #at = 0;

  constructor(bytes: Buffer, limit: TextLimit) {
    this.#bytes = bytes;
    this.#limit = limit;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  value(type: AvroType, depth: number): string {
    checkDepth(depth, invalidValue);
    this.#limit.add(4);

    switch (type.kind) {
      case 'null':
        return 'null';
      case 'boolean':
        return this.#choose(['false', 'true'], this.#take(1)[0]!);
      case 'int':
      case 'long': {
        const value = this.#long();
        if (type.kind === 'int' && Number(value) !== (Number(value) | 0)) throw invalidValue('an int is too large');
        const time = type.json.size > 0 ? timeText(type, BigInt(value)) : undefined;
        if (time !== undefined) return this.#text(time);
        return Number.isSafeInteger(Number(value)) ? String(value) : `"${value}"`;
      }
      case 'float':
        return floatText(this.#take(4).readFloatLE(), 'float');
      case 'double':
        return floatText(this.#take(8).readDoubleLE(), 'double');
      case 'string':
        return this.#string();
      case 'bytes':
      case 'fixed': {
        const bytes = this.#take(type.kind === 'fixed' ? type.size : Number(this.#long()));
        const scale = scaleOf(type);
        return this.#text(scale === undefined ? bytes.toString('base64') : decimalText(type, bytes, scale));
      }
      case 'enum':
        return this.#text(this.#choose(type.symbols));
      case 'union':
        return this.#union(type.branches, depth);
      case 'array':
        return `[${this.#blocks(() => this.value(type.items, depth + 1)).join()}]`;
      case 'map': {
        // If a map key occurs more than once, its last value is used, as in the Apache Avro libraries.
        const entries = new Map(this.#blocks(() => [this.#string(), this.value(type.items, depth + 1)] as const));
        return `{${Array.from(entries, ([key, value]) => `${key}:${value}`).join()}}`;
      }
      case 'record': {
        const parts: string[] = [];
        for (const field of type.fields.values()) {
          parts.push(`${this.#text(field.name)}:${this.value(field.type, depth + 1)}`);
        }
        return `{${parts.join()}}`;
      }
    }
  }

  #union(types: readonly AvroType[], depth: number): string {
    const type = this.#choose(types);
    const text = this.value(type, depth);
    return this.#isAmbiguous(types, type, text) ? `{${this.#text(branchName(type))}:${text}}` : text;
  }

  /** Whether encoding the decoded JSON text again might select a union branch other than `type`. */
  #isAmbiguous(types: readonly AvroType[], type: AvroType, text: string): boolean {
    if (type.kind === 'null' || type.kind === 'boolean' || type.kind === 'array') return false;
    const { indexes, objects, others } = branchesOf(types);
    if (type.kind === 'record' || type.kind === 'map') {
      // When encoding, an object whose only property has the name of a union branch would be misread as a wrapper that
      // selects that branch.
      const isSingle = type.kind !== 'record' || type.fields.size === 1;
      return objects.length > 1 || (isSingle && text !== '{}' && indexes.has(JSON.parse(FIRST_KEY.exec(text)![1]!)));
    }
    for (const index of others) {
      const rival = types[index]!;
      if (rival === type) break;
      if (rival.kind === 'null') continue;
      if (fits(rival, text.startsWith('"') ? JSON.parse(text) : new JsonNumber(text))) return true;
    }
    return false;
  }

  #string(): string {
    return this.#text(exactText(this.#take(Number(this.#long()))));
  }

  #text(text: string): string {
    this.#limit.add(text.length);
    return JSON.stringify(text);
  }

  #blocks<T>(item: () => T): T[] {
    const parts: T[] = [];
    for (let count = Number(this.#long()); count !== 0; count = Number(this.#long())) {
      // In Avro's block encoding, a negative item count is followed by the block's size in bytes.
      if (count < 0) this.#long();
      this.#limit.add(Math.abs(count));
      for (let left = Math.abs(count); left > 0; left--) parts.push(item());
    }
    return parts;
  }

  #choose<T>(choices: readonly T[], index = Number(this.#long())): T {
    const choice = choices[index];
    if (choice === undefined) throw invalidValue('a boolean, union or enum index is out of range');
    return choice;
  }

  #take(length: number): Buffer {
    if (length < 0 || this.#at + length > this.#bytes.length) throw invalidValue('the value is truncated');
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  /** Reads a zigzag varint. Returns a number for up to seven bytes, and a bigint otherwise. */
  #long(): number | bigint {
    let low = 0;
    let high = 0n;
    for (let index = 0; index < 10 && !this.isAtEnd; index++) {
      const byte = this.#bytes[this.#at++]!;
      if (index < 7) low += (byte & 0x7f) * 128 ** index;
      else high |= BigInt(byte & 0x7f) << BigInt(7 * index);
      if (byte >= 0x80) continue;
      if (index < 7) return low % 2 === 0 ? low / 2 : -(low + 1) / 2;
      const all = high | BigInt(low);
      if (all >> 64n !== 0n) throw invalidValue('a long is too large');
      return (all >> 1n) ^ -(all & 1n);
    }
    throw invalidValue('a varint is not terminated');
  }
}
