/**
 * Converts JSON to Avro's binary encoding, and fails rather than lose data (ADR 0074). It accepts the output of
 * `decode.ts`. A union branch can be named as in Avro's JSON encoding: `{"long": 5}`.
 */
import { invalidValue } from '../../errors.ts';
import { checkDepth, ValueTooLargeError } from '../format.ts';
import { JsonNumber, type JsonTree } from '../json-tree.ts';
import { exactFloat, exactInteger, type FloatKind, floatAdvice, isNonFinite, WELL_FORMED } from '../scalars.ts';
import { decimalOf, scaleOf, timeAdvice, timeOf } from './logical.ts';
import { type AvroType, branchesOf, branchName, type RecordType } from './types.ts';

const MAX_LISTED = 20;

/**
 * Describes where and why a value does not match its type. It is returned rather than thrown, because mismatches are
 * routine while the encoder tries each branch of a union.
 */
interface Mismatch {
  readonly path: string;
  /** Builds the message lazily, since most mismatches are never reported. */
  readonly why: () => string;
}

export function encodeAvro(type: AvroType, value: JsonTree, maxBytes: number): Buffer {
  const encoder = new Encoder(maxBytes);
  const mismatch = encoder.write(type, value, 0, false);
  if (mismatch !== null) throw invalidValue(`${mismatch.path.replace(/^\./, '') || 'the value'} ${mismatch.why()}`);
  return encoder.bytes;
}

/**
 * Whether a scalar value matches the type. No size limit is needed, because encoding a scalar never fills in field
 * defaults, which could be arbitrarily large.
 */
export function fits(type: AvroType, value: JsonTree): boolean {
  return new Encoder(Number.POSITIVE_INFINITY).write(type, value, 0, false) === null;
}

/** Writes Avro values to a growable buffer. If a value does not match its type, `write` returns the mismatch. */
class Encoder {
  readonly #maxBytes: number;
  #buffer = Buffer.allocUnsafe(256);
  #length = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  /**
   * @param isDefault whether the value is a schema default, in which bytes are Latin-1 text and floats may be rounded
   */
  write(type: AvroType, value: JsonTree, depth: number, isDefault: boolean): Mismatch | null {
    checkDepth(depth, invalidValue);
    switch (type.kind) {
      case 'null':
        return value === null ? null : mustBe('null');
      case 'boolean':
        return typeof value === 'boolean' ? this.#add(Uint8Array.of(Number(value))) : mustBe('true or false');
      case 'int':
      case 'long':
        return this.#integer(type, value);
      case 'float':
      case 'double':
        return this.#float(type.kind, value, isDefault);
      case 'string':
        return typeof value === 'string' ? this.#string(value) : mustBe('a string');
      case 'bytes':
      case 'fixed':
        return this.#bytes(type, value, isDefault);
      case 'enum': {
        const index = typeof value === 'string' ? type.indexes.get(value) : undefined;
        return index === undefined
          ? mustBe(() => `one of ${type.symbols.slice(0, MAX_LISTED).join(', ')}`)
          : this.#long(index);
      }
      case 'union':
        return this.#union(type.branches, value, depth, isDefault);
      case 'record':
        return this.#record(type, value, depth, isDefault);
      case 'array':
        return Array.isArray(value) ? this.#items(type.items, value, depth, isDefault) : mustBe('a list');
      case 'map':
        return value instanceof Map ? this.#items(type.items, value, depth, isDefault) : mustBe('an object');
    }
  }

  #items(
    type: AvroType,
    items: JsonTree[] | Map<string, JsonTree>,
    depth: number,
    isDefault: boolean,
  ): Mismatch | null {
    const count = items instanceof Map ? items.size : items.length;
    if (count > 0) this.#long(count);
    for (const [key, each] of items.entries()) {
      const mismatch =
        (typeof key === 'string' ? this.#string(key) : null) ?? this.write(type, each, depth + 1, isDefault);
      if (mismatch !== null) return { ...mismatch, path: `[${key}]${mismatch.path}` };
    }
    return this.#long(0);
  }

  #integer(type: AvroType, value: JsonTree): Mismatch | null {
    const bits = type.kind === 'int' ? 32 : 64;
    let integer = value instanceof JsonNumber ? exactInteger(value.text) : undefined;
    // A string is treated as an integer only if it has 16 to 19 digits, so that a shorter numeric string selects the
    // string branch of a union.
    if (typeof value === 'string') integer = /^-?[1-9]\d{15,18}$/.test(value) ? BigInt(value) : timeOf(type, value);
    if (integer !== undefined && BigInt.asIntN(bits, integer) === integer) return this.#long(integer);
    return mustBe(timeAdvice(type) ?? `a ${bits}-bit integer`);
  }

  #float(kind: FloatKind, value: JsonTree, isDefault: boolean): Mismatch | null {
    const text = value instanceof JsonNumber ? value.text : value;
    if (typeof text !== 'string' || (typeof value === 'string' && !isNonFinite(value))) return mustBe('a number');
    const number = isDefault ? Number(text) : exactFloat(text, kind);
    if (number === undefined) return mustBe(() => floatAdvice(text, kind));
    const bytes = Buffer.alloc(kind === 'float' ? 4 : 8);
    if (kind === 'float') bytes.writeFloatLE(number);
    else bytes.writeDoubleLE(number);
    return this.#add(bytes);
  }

  #string(text: string): Mismatch | null {
    return text.isWellFormed() ? this.#sized(Buffer.from(text)) : mustBe(WELL_FORMED);
  }

  #bytes(type: AvroType, value: JsonTree, isDefault: boolean): Mismatch | null {
    const scale = isDefault ? undefined : scaleOf(type);
    let bytes: Buffer | undefined;
    if (scale !== undefined) {
      const text = value instanceof JsonNumber ? value.text : value;
      if (typeof text === 'string') bytes = decimalOf(type, text, scale);
      if (bytes === undefined) {
        return mustBe(`a decimal within its precision, with at most ${scale} digits after the point`);
      }
    } else {
      if (typeof value === 'string') bytes = Buffer.from(value, isDefault ? 'latin1' : 'base64');
      if (bytes === undefined || (!isDefault && bytes.toString('base64') !== value)) return mustBe('base64');
    }
    if (type.kind !== 'fixed') return this.#sized(bytes);
    return bytes.length === type.size ? this.#add(bytes) : mustBe(`${type.size} bytes long`);
  }

  #union(types: readonly AvroType[], value: JsonTree, depth: number, isDefault: boolean): Mismatch | null {
    const mismatches: Mismatch[] = [];
    const attempt = (index: number, inner = value): boolean => {
      const start = this.#length;
      this.#long(index);
      const mismatch = this.write(types[index]!, inner, depth, isDefault);
      if (mismatch === null) return true;
      this.#length = start;
      if (types[index]!.kind !== 'null') mismatches.push(mismatch);
      return false;
    };

    const { indexes, objects, others } = branchesOf(types);
    if (isDefault) {
      // Per the Avro specification, the default value of a union field is encoded with the first branch that it
      // matches.
      if (types.some((_type, index) => attempt(index))) return null;
    } else if (value instanceof Map) {
      const [name = ''] = value.size === 1 ? value.keys() : [];
      const named = indexes.get(name);
      if (named !== undefined && attempt(named, value.get(name))) return null;

      const fitting = objects.find((index) => attempt(index));
      const rival = fitting === undefined ? undefined : objects.find((index) => index > fitting && attempt(index));
      if (fitting !== undefined && rival !== undefined) {
        const [first, second] = [fitting, rival].map((index) => branchName(types[index]!));
        return { path: '', why: () => `matches both ${first} and ${second}; specify its type, as in {"${second}": …}` };
      }
      if (fitting !== undefined) return null;
      if (named !== undefined) return mismatches[0] ?? mustBe('null');
    } else if (others.some((index) => attempt(index))) return null;

    if (mismatches.length === 1) return mismatches[0]!;
    const names = () => types.slice(0, MAX_LISTED).map(branchName).join(', ');
    return mustBe(() => `one of ${names()}${value instanceof JsonNumber ? ', without rounding' : ''}`);
  }

  #record({ fields, name }: RecordType, value: JsonTree, depth: number, isDefault: boolean): Mismatch | null {
    if (!(value instanceof Map)) return mustBe('an object');
    const unknown = isDefault ? undefined : [...value.keys()].find((key) => !fields.has(key));
    if (unknown !== undefined) return { path: `.${unknown}`, why: () => `is not a field of ${name}` };
    for (const field of fields.values()) {
      const isGiven = value.has(field.name);
      const each = isGiven ? value.get(field.name) : field.json.get('default');
      const mismatch = this.write(field.type, each ?? null, depth + 1, isDefault || !isGiven);
      if (mismatch === null) continue;
      return isGiven
        ? { ...mismatch, path: `.${field.name}${mismatch.path}` }
        : { path: `.${field.name}`, why: () => 'is missing' };
    }
    return null;
  }

  #long(value: number | bigint): null {
    const bytes: number[] = [];
    let rest = BigInt.asUintN(64, (BigInt(value) << 1n) ^ (BigInt(value) >> 63n));
    for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
    return this.#add(Uint8Array.of(...bytes, Number(rest)));
  }

  #sized(bytes: Buffer): null {
    this.#long(bytes.length);
    return this.#add(bytes);
  }

  #add(bytes: Uint8Array): null {
    const end = this.#length + bytes.length;
    if (end > this.#maxBytes) throw new ValueTooLargeError(`its encoding has more than ${this.#maxBytes} bytes`);
    if (end > this.#buffer.length) this.#buffer = Buffer.concat([this.bytes], Math.min(2 * end, this.#maxBytes));
    this.#buffer.set(bytes, this.#length);
    this.#length = end;
    return null;
  }
}

function mustBe(what: string | (() => string)): Mismatch {
  return { path: '', why: () => `must be ${typeof what === 'string' ? what : what()}` };
}
