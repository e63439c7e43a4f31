/**
 * Converts Avro's binary encoding to JSON text that round-trips through `encode.ts` (ADR 0074). Unions are unwrapped
 * unless that is ambiguous, bytes are base64, and integers too large for a JSON number are strings.
 */
import { Token } from '../../../../common/json/json-scanner.ts';
import { invalidValue } from '../../errors.ts';
import { JsonIndex } from '../bytes/json-index.ts';
import { endMap, writeFloat, writeInteger, writeQuoted, writeString } from '../bytes/json-output.ts';
import { Output } from '../bytes/output.ts';
import { checkDepth, type Decode } from '../format.ts';
import { isPlausible, withUnit } from '../times.ts';
import { Encoder } from './encode.ts';
import { decimalText, writeDay, writeTimestamp } from './logical.ts';
import type { Plan } from './plan.ts';

export function avroDecoder(plan: Plan, output: Output, isPlain: boolean): Decode {
  const decoder = new Decoder(output);
  return (bytes, start, end) => {
    decoder.decode(plan, bytes, start, end, isPlain);
    return undefined;
  };
}

/** Reads Avro values sequentially from a buffer, and writes each as JSON text. */
class Decoder {
  readonly #output: Output;
  /** These find out which branch of a union the encoder would choose for a scalar. */
  readonly #scalar = new JsonIndex();
  readonly #trial = new Encoder(new Output());
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;
  #end = 0;

  constructor(output: Output) {
    this.#output = output;
  }

  decode(plan: Plan, bytes: Buffer, start: number, end: number, isPlain: boolean): void {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
    // For a top-level `bytes` schema, Confluent's serializers omit the length prefix.
    if (plan.kind === 'bytes' && !isPlain) this.#binary(plan, end - start);
    else this.#value(plan, 0);
    if (this.#at !== end) throw invalidValue('there are trailing bytes after the value');
  }

  #value(plan: Plan, depth: number): void {
    checkDepth(depth, invalidValue);
    const { kind, type } = plan;
    const output = this.#output;
    switch (kind) {
      case 'string':
        this.#string();
        break;
      case 'int':
      case 'long':
        this.#integer(plan);
        break;
      case 'union':
        this.#union(plan, depth);
        break;
      case 'record':
        this.#record(plan, depth);
        break;
      case 'null':
        output.ascii('null');
        break;
      case 'boolean':
        output.ascii(checkedIndex(this.#bytes[this.#take(1)]!, 2) === 1 ? 'true' : 'false');
        break;
      case 'float':
        writeFloat(output, this.#bytes.readFloatLE(this.#take(4)), kind);
        break;
      case 'double':
        writeFloat(output, this.#bytes.readDoubleLE(this.#take(8)), kind);
        break;
      case 'enum':
        plan.names.writeString(output, checkedIndex(this.#count(), plan.names.all.length));
        break;
      case 'array':
      case 'map':
        this.#items(plan.children[0]!, kind === 'map', depth);
        break;
      case 'bytes':
      case 'fixed':
        this.#binary(plan, type.kind === 'fixed' ? type.size : this.#count());
        break;
    }
  }

  #record({ children, names }: Plan, depth: number): void {
    const output = this.#output;
    output.byte(Token.BRACE);
    for (let index = 0; index < children.length; index++) {
      names.writeKey(output, index, index === 0);
      this.#value(children[index]!, depth + 1);
    }
    output.byte(Token.END_BRACE);
  }

  #items(items: Plan, isMap: boolean, depth: number): void {
    const output = this.#output;
    const keys: number[] = [];
    output.byte(isMap ? Token.BRACE : Token.BRACKET);
    const first = output.length;
    for (let count = this.#blockCount(); count > 0; count = this.#blockCount()) {
      for (let index = 0; index < count; index++) {
        if (output.length > first) output.byte(Token.COMMA);
        if (isMap) {
          const start = output.length;
          this.#string();
          keys.push(start, output.length);
          output.byte(Token.COLON);
        }
        this.#value(items, depth + 1);
      }
    }

    if (isMap) endMap(output, keys);
    else output.byte(Token.END_BRACKET);
  }

  /** Names the branch if encoding the JSON text again might otherwise select another one. */
  #union(union: Plan, depth: number): void {
    const output = this.#output;
    const index = checkedIndex(this.#count(), union.children.length);
    const branch = union.children[index]!;
    const isObject = branch.kind === 'record' || branch.kind === 'map';
    if (!isObject || !this.#isAmbiguousObject(union, branch)) {
      const from = this.#at;
      const start = output.length;
      this.#value(branch, depth);
      if (isObject || !this.#fitsOtherBranch(union, branch, start)) return;
      this.#at = from;
      output.length = start;
    }

    output.byte(Token.BRACE);
    union.names.writeKey(output, index, true);
    this.#value(branch, depth);
    output.byte(Token.END_BRACE);
  }

  /** An object whose only property has the name of a branch would be misread as a wrapper that selects that branch. */
  #isAmbiguousObject({ branches }: Plan, { kind, fields }: Plan): boolean {
    if (branches.objects.length > 1) return true;
    if (kind === 'record') return fields.length === 1 && branches.indexes.has(fields[0]!.name);

    const from = this.#at;
    const key = this.#blockCount() > 0 ? this.#take(this.#count()) : undefined;
    const isAmbiguous = key !== undefined && branches.indexes.has(this.#bytes.toString('utf8', key, this.#at));
    this.#at = from;
    return isAmbiguous;
  }

  /** Whether the encoder would choose another branch for the value that was written from `start`. */
  #fitsOtherBranch({ branches, children }: Plan, branch: Plan, start: number): boolean {
    if (branch.kind === 'null' || branch.kind === 'boolean' || branch.kind === 'array') return false;
    if (children.length === 2 && branches.indexes.has('null')) return false;
    let isRead = false;
    for (const index of branches.others) {
      const rival = children[index]!;
      if (rival === branch && !branch.isRestricted) break;
      if (rival.kind === 'null') continue;
      if (!isRead) isRead = this.#scalar.read(this.#output.bytes, start, this.#output.length);
      if (this.#trial.fits(rival, this.#scalar)) return rival !== branch;
    }
    return false;
  }

  #integer({ kind, time }: Plan): void {
    const output = this.#output;
    const value = this.#long();
    const number = Number(value);
    if (kind === 'int' && number !== (number | 0)) throw invalidValue('an int is too large');
    if (time?.name === 'date' && writeDay(output, number)) return;
    if (time?.name === 'timestamp' && writeTimestamp(output, value, time.digits)) return;
    if (time !== undefined && !isPlausible(number, time)) writeQuoted(output, withUnit(value, time));
    else if (Number.isSafeInteger(number)) writeInteger(output, number);
    else writeQuoted(output, String(value));
  }

  #string(): void {
    const start = this.#take(this.#count());
    writeString(this.#output, this.#bytes, start, this.#at);
  }

  #binary({ type, scale }: Plan, length: number): void {
    const start = this.#take(length);
    const bytes = this.#bytes.subarray(start, this.#at);
    writeQuoted(this.#output, scale === undefined ? bytes.toString('base64') : decimalText(type, bytes, scale));
  }

  #blockCount(): number {
    const count = this.#count();
    // In Avro's block encoding, a negative item count is followed by the block's size in bytes.
    if (count < 0) this.#long();
    return Math.abs(count);
  }

  /** Advances by `length` bytes, and returns where they start. */
  #take(length: number): number {
    const start = this.#at;
    if (length < 0 || start + length > this.#end) throw invalidValue('the value is truncated');
    this.#at = start + length;
    return start;
  }

  /** Reads a length, a count or an index. Most have one byte. */
  #count(): number {
    const byte = this.#at < this.#end ? this.#bytes[this.#at]! : 0x80;
    if (byte >= 0x80) return Number(this.#long());
    this.#at++;
    return (byte >> 1) ^ -(byte & 1);
  }

  /** Reads a zigzag varint. Returns a bigint if it has more than 53 bits. */
  #long(): number | bigint {
    const bytes = this.#bytes;
    const start = this.#at;
    const end = Math.min(start + 10, this.#end);
    let zigzag = 0;
    for (let at = start, unit = 1; at < end; at++, unit *= 128) {
      const byte = bytes[at]!;
      zigzag += (byte & 0x7f) * unit;
      if (byte >= 0x80) continue;

      this.#at = at + 1;
      if (zigzag > Number.MAX_SAFE_INTEGER) return bigLong(bytes, start, at);
      return (bytes[start]! & 1) === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
    }
    throw invalidValue('a varint is not terminated');
  }
}

function bigLong(bytes: Buffer, first: number, last: number): bigint {
  let zigzag = 0n;
  for (let at = last; at >= first; at--) zigzag = (zigzag << 7n) | BigInt(bytes[at]! & 0x7f);
  if (zigzag >> 64n !== 0n) throw invalidValue('a long is too large');
  return (zigzag >> 1n) ^ -(zigzag & 1n);
}

function checkedIndex(index: number, count: number): number {
  if (index < 0 || index >= count) throw invalidValue('a boolean, union or enum index is out of range');
  return index;
}
