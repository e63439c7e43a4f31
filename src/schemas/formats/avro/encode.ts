/**
 * Converts JSON to Avro's binary encoding. It accepts what `decode.ts` writes. A union takes the first type that fits, or the one
 * that is named as in Avro's JSON encoding: `{"long": 5}`.
 */
import { invalidValue } from '../../errors.ts';
import { isObject } from '../../json-objects.ts';
import { Budget } from '../format.ts';
import { JsonNumber, type JsonTree } from '../json-tree.ts';
import { decimalOf, scaleOf, timeOf } from './logical.ts';
import { type AvroType, branchName, type RecordType } from './types.ts';

const MAX_STEPS = 200_000;
const BYTES_PER_STEP = 64;

/** Where a value does not fit, and why. Returned, not thrown, since unions try their types in turn. */
interface Misfit {
  readonly path: string;
  readonly why: string;
}

export function encodeAvro(type: AvroType, value: unknown): Buffer {
  const encoder = new Encoder();
  const misfit = encoder.write(type, value, 0, false);
  if (misfit !== null) throw invalidValue(`${misfit.path.replace(/^\./, '') || 'the value'} ${misfit.why}`);
  return Buffer.concat(encoder.parts);
}

class Encoder {
  readonly parts: Uint8Array[] = [];
  readonly #budget = new Budget(MAX_STEPS, invalidValue);

  /** @param isDefault the value is from the schema, where each character of bytes is one byte */
  write(type: AvroType, given: unknown, depth: number, isDefault: boolean): Misfit | null {
    this.#budget.spend(1 + (typeof given === 'string' ? given.length / BYTES_PER_STEP : 0), depth);
    const value = isDefault ? this.#plain(given) : given;
    switch (type.kind) {
      case 'null':
        return value === null ? null : mustBe('null');
      case 'boolean':
        return typeof value === 'boolean' ? this.#add(Uint8Array.of(Number(value))) : mustBe('true or false');
      case 'int':
      case 'long':
        return this.#integer(type, value);
      case 'float':
      case 'double': {
        const isSpecial = value === 'NaN' || value === 'Infinity' || value === '-Infinity';
        if (typeof value !== 'number' && typeof value !== 'bigint' && !isSpecial) return mustBe('a number');
        const bytes = Buffer.alloc(type.kind === 'float' ? 4 : 8);
        if (type.kind === 'float') bytes.writeFloatLE(Number(value));
        else bytes.writeDoubleLE(Number(value));
        return this.#add(bytes);
      }
      case 'string':
        return typeof value === 'string' ? this.#sized(Buffer.from(value)) : mustBe('a string');
      case 'bytes':
      case 'fixed':
        return this.#bytes(type, value, isDefault);
      case 'enum': {
        const index = typeof value === 'string' ? type.indexes.get(value) : undefined;
        return index === undefined ? mustBe(`one of ${type.symbols.slice(0, 20).join(', ')}`) : this.#long(index);
      }
      case 'union':
        return this.#union(type.branches, isDefault ? given : value, depth, isDefault);
      case 'record':
        return this.#record(type, value, depth, isDefault);
      default: {
        const isMap = type.kind === 'map';
        if (!(isMap ? isObject(value) : Array.isArray(value))) return mustBe(isMap ? 'an object' : 'a list');
        const entries = Object.entries(value ?? {});
        this.#budget.spend(entries.length);
        if (entries.length > 0) this.#long(entries.length);
        for (const [key, each] of entries) {
          if (isMap) this.#sized(Buffer.from(key));
          const misfit = this.write(type.items, each, depth + 1, isDefault);
          if (misfit !== null) return { ...misfit, path: `[${key}]${misfit.path}` };
        }
        return this.#long(0);
      }
    }
  }

  /** The outermost level of a default as an ordinary value. */
  #plain(tree: unknown): unknown {
    if (tree instanceof JsonNumber) return /^-?\d{1,19}$/.test(tree.text) ? BigInt(tree.text) : Number(tree.text);
    if (!(tree instanceof Map)) return tree;
    this.#budget.spend(tree.size);
    return Object.fromEntries<JsonTree>(tree);
  }

  #integer(type: AvroType, value: unknown): Misfit | null {
    const bits = type.kind === 'int' ? 32 : 64;
    let integer = typeof value === 'bigint' ? value : undefined;
    if (typeof value === 'number' && Number.isSafeInteger(value)) integer = BigInt(value);
    // Smaller numbers in quotes are meant as strings, which matters in unions.
    const isLarge = typeof value === 'string' && /^-?\d{16,19}$/.test(value);
    if (typeof value === 'string') integer = isLarge ? BigInt(value) : timeOf(type, value);
    if (integer !== undefined && BigInt.asIntN(bits, integer) === integer) return this.#long(integer);
    const logical = type.json.get('logicalType');
    if (typeof logical === 'string' && /^(date|timestamp-)/.test(logical)) return mustBe(`a ${logical} in ISO 8601`);
    return mustBe(`an integer of ${bits} bits${bits === 64 ? ', in quotes if it has more than 15 digits' : ''}`);
  }

  #bytes(type: AvroType, value: unknown, isDefault: boolean): Misfit | null {
    const scale = isDefault ? undefined : scaleOf(type);
    let bytes: Buffer | undefined;
    if (scale !== undefined) {
      if (typeof value === 'string' || typeof value === 'number') bytes = decimalOf(type, String(value), scale);
      if (bytes === undefined)
        return mustBe(`a decimal within its precision, with at most ${scale} digits after the point`);
    } else {
      if (typeof value === 'string') bytes = Buffer.from(value, isDefault ? 'latin1' : 'base64');
      if (bytes === undefined || (!isDefault && bytes.toString('base64') !== value)) return mustBe('base64');
    }
    if (type.kind !== 'fixed') return this.#sized(bytes);
    return bytes.length === type.size ? this.#add(bytes) : mustBe(`${type.size} bytes long`);
  }

  #union(branches: readonly AvroType[], value: unknown, depth: number, isDefault: boolean): Misfit | null {
    const start = this.parts.length;
    const misfits: Misfit[] = [];
    const attempt = (index: number, inner: unknown): boolean => {
      this.#long(index);
      const misfit = this.write(branches[index]!, inner, depth, isDefault);
      if (misfit === null) return true;
      this.parts.length = start;
      if (branches[index]!.kind !== 'null') misfits.push(misfit);
      return false;
    };
    const entries = isObject(value) && !isDefault ? Object.entries(value) : [];
    this.#budget.spend(entries.length);
    const named = entries.length === 1 ? branches.findIndex((each) => branchName(each) === entries[0]![0]) : -1;
    if (named >= 0 && attempt(named, entries[0]![1])) return null;
    if (branches.some((_branch, index) => attempt(index, value))) return null;
    return misfits.length === 1 ? misfits[0]! : mustBe(`one of ${branches.slice(0, 20).map(branchName).join(', ')}`);
  }

  #record({ fields, name }: RecordType, value: unknown, depth: number, isDefault: boolean): Misfit | null {
    if (!isObject(value)) return mustBe('an object');
    const keys = Object.keys(value);
    this.#budget.spend(keys.length);
    const unknown = isDefault ? undefined : keys.find((key) => !fields.has(key));
    if (unknown !== undefined) return { path: `.${unknown}`, why: `is not a field of ${name}` };
    for (const field of fields.values()) {
      const isGiven = Object.hasOwn(value, field.name);
      const each = isGiven ? value[field.name] : (field.json.get('default') ?? null);
      const misfit = this.write(field.type, each, depth + 1, isDefault || !isGiven);
      if (misfit === null) continue;
      return isGiven
        ? { ...misfit, path: `.${field.name}${misfit.path}` }
        : { path: `.${field.name}`, why: 'is missing' };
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
    this.#budget.spend(bytes.length / BYTES_PER_STEP);
    this.#long(bytes.length);
    return this.#add(bytes);
  }

  #add(bytes: Uint8Array): null {
    this.parts.push(bytes);
    return null;
  }
}

function mustBe(what: string): Misfit {
  return { path: '', why: `must be ${what}` };
}
