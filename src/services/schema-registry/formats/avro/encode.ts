/**
 * Converts JSON to Avro's binary encoding, and fails rather than lose data (ADR 0074). It accepts the output of
 * `decode.ts`. A union branch can be named as in Avro's own JSON encoding: `{"long": 5}`. That encoding differs in bytes
 * and decimals, so a value that looks like it is refused if it has any.
 */
import { invalidValue } from '../../errors.ts';
import { indexing, JsonIndex, Kind, type Node, ROOT } from '../bytes/json-index.ts';
import type { Output } from '../bytes/output.ts';
import { firstRepeat } from '../bytes/repeats.ts';
import { checkDepth, type Encode } from '../format.ts';
import { printJson } from '../json-tree.ts';
import { type FloatKind, floatAdvice, isNonFinite, WELL_FORMED } from '../scalars.ts';
import { isPlausible, timeAdvice } from '../times.ts';
import { decimalOf, holdsBigDecimal, isInRange, isUuidText, mayBeRawDecimal, timeOf, UUID_ADVICE } from './logical.ts';
import type { Plan } from './plan.ts';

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

const NOT_NULL = mustBe('null');
/** The `Converter` replaces this with a message that names the property. */
const REPEATED = mustBe('free of repeated properties');

/** The two signs that together show Avro's own JSON encoding: a branch name that no ambiguity needs, and quoted bytes. */
const NEEDLESS_NAME = 1;
const QUOTED_BYTES = 2;
const OWN_ENCODING: Mismatch = {
  path: '',
  why: () =>
    "looks like Avro's own JSON encoding, whose bytes and decimals would be misread: write unions without the " +
    'name of their branch, bytes as base64, and decimals as digits',
};

export function avroEncoder(plan: Plan, output: Output, isPlain: boolean): Encode {
  const encoder = new Encoder(output);
  return indexing((json) => {
    const start = output.length;
    const mismatch = encoder.encode(plan, json);
    if (mismatch !== null) throw invalidValue(`${mismatch.path.replace(/^\./, '') || 'the value'} ${mismatch.why()}`);
    if (isPlain || plan.kind !== 'bytes') return;

    // For a top-level `bytes` schema, Confluent's serializers omit the length prefix.
    const prefixBytes = output.bytes.subarray(start).findIndex((byte) => byte < 0x80) + 1;
    output.bytes.copyWithin(start, start + prefixBytes, output.length);
    output.length -= prefixBytes;
  });
}

/** Writes Avro values. If a value does not match its type, the methods return the mismatch. */
export class Encoder {
  readonly #output: Output;
  /** The text that nodes refer to: the given value, or the default of a field that it omits. */
  #json = new JsonIndex();
  /** In a default, bytes are Latin-1 text and floats may be rounded. */
  #isDefault = false;
  /** The signs of Avro's own JSON encoding in what was written so far, as bits. */
  #signs = 0;

  constructor(output: Output) {
    this.#output = output;
  }

  encode(plan: Plan, json: JsonIndex): Mismatch | null {
    this.#json = json;
    this.#isDefault = false;
    this.#signs = 0;
    return this.#value(plan, ROOT, 0) ?? (this.#signs === (NEEDLESS_NAME | QUOTED_BYTES) ? OWN_ENCODING : null);
  }

  /** Whether a scalar matches the type. It needs no size limit, because it has no fields whose defaults could be large. */
  fits(plan: Plan, scalar: JsonIndex): boolean {
    this.#output.length = 0;
    return this.encode(plan, scalar) === null;
  }

  #value(plan: Plan, node: Node, depth: number): Mismatch | null {
    checkDepth(depth, invalidValue);
    const given = this.#json.kind(node);
    switch (plan.kind) {
      case 'string':
        if (plan.isUuid && !isUuidText(this.#json.text(node))) return mustBe(UUID_ADVICE);
        return given === Kind.STRING ? this.#string(node) : mustBe('a string');
      case 'int':
      case 'long':
        return this.#integer(plan, node);
      case 'union':
        return this.#union(plan, node, depth);
      case 'record':
        return given === Kind.OBJECT ? this.#record(plan, node, depth) : mustBe('an object');
      case 'null':
        return given === Kind.NULL ? null : NOT_NULL;
      case 'boolean':
        if (given !== Kind.TRUE && given !== Kind.FALSE) return mustBe('true or false');
        this.#output.byte(given === Kind.TRUE ? 1 : 0);
        return null;
      case 'float':
      case 'double':
        return this.#float(plan.kind, node);
      case 'enum': {
        const index = given === Kind.STRING ? plan.names.indexOf(this.#json, node, 0) : -1;
        return index < 0 ? notASymbol(plan) : this.#long(index);
      }
      case 'array':
        return given === Kind.ARRAY ? this.#array(plan.children[0]!, node, depth) : mustBe('a list');
      case 'map':
        return given === Kind.OBJECT ? this.#map(plan.children[0]!, node, depth) : mustBe('an object');
      case 'bytes':
      case 'fixed':
        return this.#bytes(plan, node);
    }
  }

  #record(plan: Plan, object: Node, depth: number): Mismatch | null {
    const json = this.#json;
    const { children, names, fields } = plan;
    const values = new Array<Node | undefined>(children.length);
    const end = json.after(object);
    for (let name = object + 1, index = -1; name < end; name = json.after(name + 1)) {
      index = names.indexOf(json, name, index + 1);
      if (index < 0 && this.#isDefault) continue;
      if (index < 0) return notAField(plan, json.text(name));
      if (values[index] !== undefined) return REPEATED;
      values[index] = name + 1;
    }

    for (let index = 0; index < children.length; index++) {
      const value = values[index];
      const mismatch =
        value === undefined ? this.#default(plan, index, depth + 1) : this.#value(children[index]!, value, depth + 1);
      if (mismatch !== null) return inside(`.${fields[index]!.name}`, mismatch);
    }
    return null;
  }

  /** Writes the value of an omitted field: its default, or else null. */
  #default({ children, fields, defaults }: Plan, index: number, depth: number): Mismatch | null {
    const json = this.#json;
    const isDefault = this.#isDefault;
    this.#json = defaults[index] ??= JsonIndex.of(printJson(fields[index]!.json.get('default') ?? null));
    this.#isDefault = true;
    const mismatch = this.#value(children[index]!, ROOT, depth);
    this.#json = json;
    this.#isDefault = isDefault;
    return mismatch && { path: '', why: () => 'is missing' };
  }

  #array(items: Plan, array: Node, depth: number): Mismatch | null {
    const json = this.#json;
    const count = json.size(array);
    if (count > 0) this.#long(count);
    for (let index = 0, item = array + 1; index < count; index++, item = json.after(item)) {
      const mismatch = this.#value(items, item, depth + 1);
      if (mismatch !== null) return inside(`[${index}]`, mismatch);
    }
    return this.#long(0);
  }

  #map(values: Plan, object: Node, depth: number): Mismatch | null {
    const json = this.#json;
    const output = this.#output;
    const keys: number[] = [];
    if (json.size(object) > 0) this.#long(json.size(object));
    for (let key = object + 1; key < json.after(object); key = json.after(key + 1)) {
      const start = output.length;
      let mismatch = this.#string(key);
      keys.push(start, output.length);
      mismatch ??= this.#value(values, key + 1, depth + 1);
      if (mismatch !== null) return inside(`[${json.text(key)}]`, mismatch);
    }
    return firstRepeat(output.bytes, keys) < 0 ? this.#long(0) : REPEATED;
  }

  #union(union: Plan, node: Node, depth: number): Mismatch | null {
    const given = this.#json.kind(node);
    if (given === Kind.OBJECT && !this.#isDefault) return this.#objectInUnion(union, node, depth);

    const { all, others } = union.branches;
    let mismatches: Mismatch[] | undefined;
    // Per the Avro specification, the default value of a union field is encoded with the first branch that it matches.
    for (const index of this.#isDefault ? all : others) {
      const mismatch = this.#branch(union, index, node, depth);
      if (mismatch === null) return null;
      if (mismatch === NOT_NULL) continue;
      mismatches ??= [];
      mismatches.push(mismatch);
    }
    return mismatches?.length === 1 ? mismatches[0]! : notABranch(union, given);
  }

  #objectInUnion(union: Plan, object: Node, depth: number): Mismatch | null {
    const json = this.#json;
    const mismatches: Mismatch[] = [];
    const attempt = (index: number, node: Node): boolean => {
      const mismatch = this.#branch(union, index, node, depth);
      if (mismatch !== null && mismatch !== NOT_NULL) mismatches.push(mismatch);
      return mismatch === null;
    };

    const named = json.size(object) === 1 ? union.names.indexOf(json, object + 1, 0) : -1;
    if (named >= 0 && attempt(named, object + 2)) {
      if (!this.#isAmbiguous(union, named, object + 2, depth)) this.#signs |= NEEDLESS_NAME;
      return null;
    }
    // The decoder prints a stored value that its logical type forbids in this form. It must not come back as a map.
    if (union.children[named]?.isRestricted === true) return mismatches[0]!;

    let fitting: number | undefined;
    for (const index of union.branches.objects) {
      if (!attempt(index, object)) continue;
      if (fitting !== undefined) return matchesBoth(union, fitting, index);
      fitting = index;
    }

    if (fitting !== undefined) return null;
    if (named >= 0) return mismatches[0] ?? mustBe('null');
    return mismatches.length === 1 ? mismatches[0]! : notABranch(union, Kind.OBJECT);
  }

  /** Whether a value of the named branch could also be read as another one, if it had no name. */
  #isAmbiguous(union: Plan, named: number, node: Node, depth: number): boolean {
    const json = this.#json;
    const { objects, others } = union.branches;
    if (json.kind(node) === Kind.OBJECT) {
      return objects.length > 1 || (json.size(node) > 0 && union.names.indexOf(json, node + 1, 0) >= 0);
    }

    const start = this.#output.length;
    const signs = this.#signs;
    const fitsAnother = others.some((index) => index !== named && this.#branch(union, index, node, depth) === null);
    this.#rewind(start, signs);
    return fitsAnother;
  }

  /** Writes nothing if the value does not match the branch. */
  #branch({ children }: Plan, index: number, node: Node, depth: number): Mismatch | null {
    const start = this.#output.length;
    const signs = this.#signs;
    this.#long(index);
    const mismatch = this.#value(children[index]!, node, depth);
    if (mismatch !== null) this.#rewind(start, signs);
    return mismatch;
  }

  #rewind(length: number, signs: number): void {
    this.#output.length = length;
    this.#signs = signs;
  }

  #integer({ kind, time }: Plan, node: Node): Mismatch | null {
    const json = this.#json;
    const bits = kind === 'int' ? 32 : 64;
    // Only a string of 16 to 19 digits counts here, so that a shorter one selects the string branch of a union.
    const isNumeric = json.kind(node) === Kind.NUMBER || /^-?[1-9]\d{15,18}$/.test(json.text(node));
    const integer = isNumeric ? json.integer(node, bits) : time && timeOf(time, json.text(node));
    if (time === undefined) return integer === undefined ? mustBe(`a ${bits}-bit integer`) : this.#long(integer);

    const hasUnit = !isNumeric || this.#isDefault || isPlausible(Number(integer), time);
    return integer !== undefined && hasUnit && isInRange(time, integer)
      ? this.#long(integer)
      : mustBe(timeAdvice(time));
  }

  #float(kind: FloatKind, node: Node): Mismatch | null {
    const json = this.#json;
    if (json.kind(node) !== Kind.NUMBER && !isNonFinite(json.text(node))) return mustBe('a number');
    const number = this.#isDefault ? Number(json.text(node)) : json.float(node, kind);
    if (number === undefined) return inexact(json.text(node), kind);
    this.#output.float(number, kind);
    return null;
  }

  #string(node: Node): Mismatch | null {
    const json = this.#json;
    if (json.isPlainString(node)) return this.#sized(json.bytes, json.start(node), json.end(node));
    const text = json.text(node);
    return text.isWellFormed() ? this.#sized(Buffer.from(text)) : mustBe(WELL_FORMED);
  }

  #bytes(plan: Plan, node: Node): Mismatch | null {
    const { type } = plan;
    const text = this.#json.text(node);
    const isQuoted = this.#json.kind(node) === Kind.STRING;
    if (this.#isDefault && !isQuoted) return mustBe('a string');
    const bytes = this.#isDefault ? Buffer.from(text, 'latin1') : bytesOf(plan, text, isQuoted);
    if ('why' in bytes) return bytes;
    if (plan.isRestricted && !holdsBigDecimal(bytes)) {
      return mustBe("base64 of a big-decimal in Avro's binary encoding");
    }
    if (isQuoted && !this.#isDefault) this.#signs |= QUOTED_BYTES;

    if (type.kind !== 'fixed') return this.#sized(bytes);
    if (bytes.length !== type.size) return mustBe(`${type.size} bytes long`);
    this.#output.copy(bytes);
    return null;
  }

  #long(value: number | bigint): null {
    this.#output.zigzag(value);
    return null;
  }

  #sized(bytes: Buffer, start = 0, end = bytes.length): null {
    this.#output.varint(2 * (end - start));
    this.#output.copy(bytes, start, end);
    return null;
  }
}

function bytesOf({ type, scale, isUuid }: Plan, text: string, isQuoted: boolean): Buffer | Mismatch {
  if (scale === undefined) {
    if (isUuid && isUuidText(text)) return Buffer.from(text.replaceAll('-', ''), 'hex');
    const bytes = Buffer.from(text, 'base64');
    if (isQuoted && bytes.toString('base64') === text) return bytes;
    const isIgnored = type.json.get('logicalType') === 'decimal';
    return mustBe(isIgnored ? 'base64, because its decimal type has an invalid precision or scale' : 'base64');
  }

  const bytes = decimalOf(type, text, scale);
  if (bytes === undefined) {
    return mustBe(`a decimal within its precision, with at most ${scale} digits after the point`);
  }
  if (!isQuoted || !mayBeRawDecimal(type, text, scale)) return bytes;
  const example = scale === 0 ? '12' : '12.0';
  return mustBe(`a number, or text such as "${example}": in Avro's own JSON encoding, this text is another decimal`);
}

function mustBe(what: string | (() => string)): Mismatch {
  return { path: '', why: () => `must be ${typeof what === 'string' ? what : what()}` };
}

function inside(step: string, { path, why }: Mismatch): Mismatch {
  return { path: step + path, why };
}

function inexact(text: string, kind: FloatKind): Mismatch {
  return mustBe(() => floatAdvice(text, kind));
}

function notAField({ type }: Plan, name: string): Mismatch {
  return { path: `.${name}`, why: () => `is not a field of ${'name' in type ? type.name : type.kind}` };
}

function notASymbol({ names }: Plan): Mismatch {
  return mustBe(() => `one of ${names.all.slice(0, MAX_LISTED).join(', ')}`);
}

function notABranch({ names }: Plan, given: number): Mismatch {
  const advice = given === Kind.NUMBER ? ', without rounding' : '';
  return mustBe(() => `one of ${names.all.slice(0, MAX_LISTED).join(', ')}${advice}`);
}

function matchesBoth({ names }: Plan, index: number, otherIndex: number): Mismatch {
  const first = names.all[index];
  const second = names.all[otherIndex];
  return { path: '', why: () => `matches both ${first} and ${second}; specify its type, as in {"${second}": …}` };
}
