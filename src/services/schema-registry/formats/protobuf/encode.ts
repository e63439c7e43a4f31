/**
 * Converts Protobuf's JSON mapping to its binary encoding, and fails rather than lose data (ADR 0074). It accepts the
 * output of `decode.ts`. Fields are written in field number order, and map entries in the given order.
 */
import protobuf from 'protobufjs';
import { uvarintSize } from '../../../../../protocol/wire/writer.ts';
import { invalidValue } from '../../errors.ts';
import { JsonIndex, Kind, type Node, ROOT } from '../bytes/json-index.ts';
import type { Output } from '../bytes/output.ts';
import { firstRepeat } from '../bytes/repeats.ts';
import { type FloatKind, floatAdvice, WELL_FORMED } from '../scalars.ts';
import { MAX_MESSAGE_DEPTH, UNKNOWN_FIELDS, WireType } from './fields.ts';
import {
  type EnumPlan,
  type FieldPlan,
  fieldOf,
  type MessagePlan,
  messagePlanOf,
  planOfUrl,
  type ValuePlan,
} from './plan.ts';
import { parseTimestamp, TEXT_TYPES, TIMESTAMP_ADVICE } from './well-known.ts';
import { wireFields } from './wire-fields.ts';

/** A property of a JSON object, and the field that it names. */
interface Given {
  readonly field: FieldPlan;
  readonly name: Node;
}

/** Thrown if a value does not match its type. Each enclosing value adds its step to the path. */
class Mismatch extends Error {
  path: string;

  constructor(why: string, property?: string) {
    super(why);
    this.path = property === undefined ? '' : `.${property}`;
  }
}

/** The number of the `google.protobuf.Value` field that stores each kind of JSON value. */
const VALUE_FIELDS: Readonly<Record<number, number>> = {
  [Kind.NULL]: 1,
  [Kind.NUMBER]: 2,
  [Kind.STRING]: 3,
  [Kind.FALSE]: 4,
  [Kind.TRUE]: 4,
  [Kind.OBJECT]: 5,
  [Kind.ARRAY]: 6,
};

export function encodeProtobuf(plan: MessagePlan, json: JsonIndex, output: Output): void {
  try {
    new Encoder(json, output).message(plan, ROOT, 0);
  } catch (failure) {
    if (!(failure instanceof Mismatch)) throw failure;
    throw invalidValue(`${failure.path.replace(/^\./, '') || 'the value'} ${failure.message}`);
  }
}

/** Validates the values of one JSON text against their Protobuf types, and writes them. */
class Encoder {
  readonly #json: JsonIndex;
  readonly #output: Output;

  constructor(json: JsonIndex, output: Output) {
    this.#json = json;
    this.#output = output;
  }

  /** @param typeUrl the value of the `@type` property, if the message is inside an `Any` */
  message(plan: MessagePlan, node: Node, depth: number, typeUrl?: Node): void {
    if (depth > MAX_MESSAGE_DEPTH) throw invalidValue(`it is nested more than ${MAX_MESSAGE_DEPTH} levels deep`);
    if (plan.wellKnown === undefined) this.#declared(plan, this.#object(node), depth, typeUrl);
    else if (plan.wellKnown === 'Any') this.#any(plan, this.#object(node), depth);
    else if (plan.wellKnown === 'Timestamp') this.#timestamp(plan, node);
    else if (TEXT_TYPES.has(plan.wellKnown)) this.#textType(plan, node, depth);
    else this.#field(fieldOf(plan, plan.wellKnown === 'Value' ? VALUE_FIELDS[this.#json.kind(node)]! : 1), node, depth);
  }

  #declared(plan: MessagePlan, object: Node, depth: number, typeUrl: Node | undefined): void {
    const json = this.#json;
    const all: Given[] = [];
    let unknown: Node | undefined;
    let lastIndex = -1;
    let oneofCount = 0;
    let isInOrder = true;
    for (let name = object + 1, found = -1; name < json.after(object); name = json.after(name + 1)) {
      if (name + 1 === typeUrl) continue;
      found = plan.names.indexOf(json, name, found + 1);
      if (found < 0) {
        if (unknown !== undefined || json.text(name) !== UNKNOWN_FIELDS) {
          throw new Mismatch(`is not a field of ${plan.name}`, json.text(name));
        }
        unknown = name + 1;
        continue;
      }

      const field = plan.named[found]!;
      isInOrder &&= field.index > lastIndex;
      lastIndex = field.index;
      if (json.kind(name + 1) === Kind.NULL && !field.isNullable) continue;
      if (field.oneof !== undefined) oneofCount++;
      all.push({ field, name });
    }

    if (!isInOrder || oneofCount > 1 || plan.required.length > 0) this.#checkAndSort(plan, object, all);
    for (const { field, name } of all) {
      try {
        this.#field(field, name + 1, depth);
      } catch (failure) {
        throw inside(`.${json.text(name)}`, failure);
      }
    }
    if (unknown !== undefined) this.#unknown(plan, unknown);
  }

  /** Checks that no field or oneof is set twice and that no required field is missing. */
  #checkAndSort({ required }: MessagePlan, object: Node, all: Given[]): void {
    const json = this.#json;
    // A repeated property that is null or unknown is not in the list.
    if (all.length < json.size(object)) json.properties(object);

    const names = new Map<FieldPlan | number, Node>();
    for (const { field, name } of all) {
      const other = names.get(field.oneof ?? field);
      if (other !== undefined) throw new Mismatch(`cannot be set together with ${json.text(other)}`, json.text(name));
      names.set(field.oneof ?? field, name);
    }

    const missing = required.find((field) => !names.has(field));
    if (missing !== undefined) throw new Mismatch('is missing', missing.name);
    all.sort((a, b) => a.field.index - b.field.index);
  }

  #timestamp({ fields }: MessagePlan, node: Node): void {
    const { seconds, nanos } = parseTimestamp(this.#json.text(node)) ?? mustBe(TIMESTAMP_ADVICE);
    if (seconds !== 0 || fields[0]!.hasPresence) this.#tag(1, WireType.VARINT).#varint(seconds);
    if (nanos !== 0 || fields[1]!.hasPresence) this.#tag(2, WireType.VARINT).#varint(nanos);
  }

  #textType(plan: MessagePlan, node: Node, depth: number): void {
    const textType = TEXT_TYPES.get(plan.name)!;
    const values = this.#json.kind(node) === Kind.STRING ? textType.parse(this.#json.text(node)) : undefined;
    if (values === undefined) mustBe(textType.advice);
    for (const [index, value] of values.entries()) {
      new Encoder(JsonIndex.of(JSON.stringify(value)), this.#output).#field(fieldOf(plan, index + 1), ROOT, depth);
    }
  }

  #any(plan: MessagePlan, object: Node, depth: number): void {
    const json = this.#json;
    const properties = json.properties(object);
    if (properties.size === 0) return;
    const typeUrl = properties.get('@type');
    if (typeUrl === undefined || json.kind(typeUrl) !== Kind.STRING) {
      throw new Mismatch('must be the URL of a message type', '@type');
    }

    const url = json.text(typeUrl);
    if (url !== '') this.#field(fieldOf(plan, 1), typeUrl, depth);
    const tagStart = this.#output.length;
    const start = this.#open(2);
    const inner = planOfUrl(plan, url);
    const onlyOther = (name: string) => (properties.size === 2 ? properties.get(name) : undefined);
    if (inner === undefined) {
      // A type that the schema lacks can be given only as bytes.
      const bytes = this.#bytesOf(onlyOther(UNKNOWN_FIELDS));
      if (bytes === undefined) {
        throw invalidValue(`the schema has no message for the @type ${url}; give only ${UNKNOWN_FIELDS}, in base64`);
      }
      this.#output.copy(bytes);
    } else {
      const value = inner.wellKnown === undefined ? object : onlyOther('value');
      if (value === undefined) throw new Mismatch('must have only @type and value');
      this.message(inner, value, depth + 1, typeUrl);
    }

    if (this.#close(start) === 0) this.#output.length = tagStart;
  }

  #unknown({ name, byNumber }: MessagePlan, node: Node): void {
    const bytes = this.#bytesOf(node);
    if (bytes === undefined || !hasOnlyUnknownFields(bytes, byNumber)) {
      throw new Mismatch(`must be base64 of fields that ${name} does not declare`, UNKNOWN_FIELDS);
    }
    this.#output.copy(bytes);
  }

  #field(field: FieldPlan, node: Node, depth: number): void {
    if (field.key !== undefined) this.#map(field, field.key, this.#object(node), depth);
    else if (field.isRepeated) this.#list(field, node, depth);
    else this.#single(field.number, field.value, node, depth, field.hasPresence);
  }

  #map({ number, value }: FieldPlan, key: ValuePlan, object: Node, depth: number): void {
    const json = this.#json;
    const output = this.#output;
    const names: Node[] = [];
    const keys: number[] = [];
    for (let name = object + 1; name < json.after(object); name = json.after(name + 1)) {
      try {
        const start = this.#open(number);
        if (key.kind === 'bool') this.#boolKey(json.text(name));
        else this.#single(1, key, name, depth, true);
        const keyBytes = output.length - start;
        this.#single(2, value, name + 1, depth, true);
        const entryBytes = this.#close(start);
        names.push(name);
        keys.push(output.length - entryBytes, output.length - entryBytes + keyBytes);
      } catch (failure) {
        throw inside(`[${json.text(name)}]`, failure);
      }
    }

    // Compare encoded keys, since "1" and "01" are the same integer key.
    const repeat = firstRepeat(output.bytes, keys);
    if (repeat >= 0) throw inside(`[${json.text(names[repeat]!)}]`, new Mismatch('is a duplicate map key'));
  }

  #boolKey(name: string): void {
    if (name !== 'true' && name !== 'false') throw new Mismatch('must be true or false');
    this.#tag(1, WireType.VARINT).#varint(name === 'true' ? 1 : 0);
  }

  #list({ number, value, isPacked }: FieldPlan, array: Node, depth: number): void {
    const json = this.#json;
    if (json.kind(array) !== Kind.ARRAY) throw new Mismatch('must be a list');
    const count = json.size(array);
    const start = isPacked && count > 0 ? this.#open(number) : undefined;
    for (let index = 0, item = array + 1; index < count; index++, item = json.after(item)) {
      try {
        if (isPacked) this.#scalar(value, item);
        else this.#single(number, value, item, depth, true);
      } catch (failure) {
        throw inside(`[${index}]`, failure);
      }
    }
    if (start !== undefined) this.#close(start);
  }

  /** Writes a value with its tag. */
  #single(number: number, value: ValuePlan, node: Node, depth: number, keepsDefault: boolean): void {
    const output = this.#output;
    if (value.kind !== 'message') {
      const tagStart = output.length;
      this.#tag(number, value.wireType);
      const start = output.length;
      this.#scalar(value, node);
      if (!keepsDefault && isDefault(output, start)) output.length = tagStart;
    } else if (value.wireType === WireType.START_GROUP) {
      this.#tag(number, WireType.START_GROUP);
      this.message(messagePlanOf(value), node, depth + 1);
      this.#tag(number, WireType.END_GROUP);
    } else {
      const start = this.#open(number);
      this.message(messagePlanOf(value), node, depth + 1);
      this.#close(start);
    }
  }

  #scalar(value: ValuePlan, node: Node): void {
    const given = this.#json.kind(node);
    if (value.kind === 'string') this.#string(node);
    else if (value.kind === 'integer') this.#integer(value, node);
    else if (value.kind === 'enum') this.#enum(value.plan, node);
    else if (value.kind === 'float' || value.kind === 'double') this.#float(value.kind, node);
    else if (value.kind === 'bytes') this.#sized(this.#bytesOf(node) ?? mustBe('base64'));
    else if (given === Kind.TRUE || given === Kind.FALSE) this.#output.byte(given === Kind.TRUE ? 1 : 0);
    else mustBe('true or false');
  }

  #string(node: Node): void {
    const json = this.#json;
    if (json.isPlainString(node)) {
      this.#sized(json.bytes, json.start(node), json.end(node));
      return;
    }

    const text = json.kind(node) === Kind.STRING ? json.text(node) : mustBe('a string');
    this.#sized(text.isWellFormed() ? Buffer.from(text) : mustBe(WELL_FORMED));
  }

  #integer({ type, plan, wireType }: Extract<ValuePlan, { kind: 'integer' }>, node: Node): void {
    const output = this.#output;
    const integer = this.#json.integer(node, plan.bits, plan.isSigned) ?? mustBe(`an integer of type ${type}`);
    if (wireType === WireType.I32) {
      output.length = output.reserve(4).writeInt32LE(Number(integer) | 0, output.length);
    } else if (wireType === WireType.I64) {
      output.length = output.reserve(8).writeBigUInt64LE(BigInt.asUintN(64, BigInt(integer)), output.length);
    } else if (type === 'sint32' || type === 'sint64') output.zigzag(integer);
    else this.#varint(integer);
  }

  #enum(plan: EnumPlan, node: Node): void {
    this.#varint(this.#enumNumber(plan, node) ?? mustBe(`one of ${plan.names.all.slice(0, 20).join(', ')}`));
  }

  #enumNumber({ names, numbers, indexes, isNullValue, isClosed }: EnumPlan, node: Node): number | undefined {
    const given = this.#json.kind(node);
    if (given === Kind.NULL) return isNullValue ? 0 : undefined;
    if (given === Kind.STRING) return numbers[names.indexOf(this.#json, node, 0)];
    const number = this.#json.integer(node, 32);
    if (number === undefined || (isClosed && !indexes.has(Number(number)))) return undefined;
    return Number(number);
  }

  #float(kind: FloatKind, node: Node): void {
    const json = this.#json;
    const number = json.float(node, kind);
    if (number === undefined) mustBe(json.text(node) === '' ? 'a number' : floatAdvice(json.text(node), kind));
    this.#output.float(number, kind);
  }

  /** Accepts standard or URL-safe base64, with or without padding. `Buffer.from` alone would skip invalid characters. */
  #bytesOf(node: Node | undefined): Buffer | undefined {
    if (node === undefined || this.#json.kind(node) !== Kind.STRING) return undefined;
    const text = this.#json.text(node);
    const bytes = Buffer.from(text, 'base64');
    const canonical = bytes.toString('base64');
    const given = text.replaceAll('-', '+').replaceAll('_', '/');
    return given === canonical || given === canonical.replaceAll('=', '') ? bytes : undefined;
  }

  #object(node: Node): Node {
    return this.#json.kind(node) === Kind.OBJECT ? node : mustBe('an object');
  }

  #sized(bytes: Buffer, start = 0, end = bytes.length): void {
    this.#output.varint(end - start);
    this.#output.copy(bytes, start, end);
  }

  #varint(value: number | bigint): void {
    if (typeof value === 'number' && value >= 0) this.#output.varint(value);
    else this.#output.bigVarint(BigInt(value));
  }

  #tag(number: number, wireType: number): this {
    this.#output.varint(number * 8 + wireType);
    return this;
  }

  /** Starts a length-delimited field, with one byte for its length. Returns where its payload starts. */
  #open(number: number): number {
    this.#tag(number, WireType.LEN);
    this.#output.byte(0);
    return this.#output.length;
  }

  /** Fills in the length of the payload that was written since `#open`, and returns it. */
  #close(start: number): number {
    const output = this.#output;
    const length = output.length - start;
    const shift = uvarintSize(length) - 1;
    if (shift > 0) output.reserve(shift).copyWithin(start + shift, start, output.length);
    for (let at = 0; at <= shift; at++) {
      output.bytes[start - 1 + at] = ((length >>> (7 * at)) & 0x7f) | (at < shift ? 0x80 : 0);
    }
    output.length += shift;
    return length;
  }
}

function mustBe(what: string): never {
  throw new Mismatch(`must be ${what}`);
}

function inside(step: string, failure: unknown): unknown {
  if (failure instanceof Mismatch) failure.path = step + failure.path;
  return failure;
}

/** Whether the scalar that was written from `start` is its type's default value, which has only zero bytes. */
function isDefault({ bytes, length }: Output, start: number): boolean {
  for (let at = start; at < length; at++) if (bytes[at] !== 0) return false;
  return true;
}

function hasOnlyUnknownFields(bytes: Buffer, byNumber: MessagePlan['byNumber']): boolean {
  try {
    const all = wireFields(protobuf.Reader.create(bytes), { bytes, start: 0, end: bytes.length }, byNumber);
    return all.every(({ field }) => field === undefined);
  } catch {
    // The bytes are not valid wire format.
    return false;
  }
}
