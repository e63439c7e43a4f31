/**
 * Converts Protobuf's JSON mapping to its binary encoding, and fails rather than lose data (ADR 0074). It accepts the
 * output of `decode.ts`. Fields are written in field number order, and map entries in the given order.
 */
import protobuf from 'protobufjs';
import { invalidValue, type RegistryError } from '../../errors.ts';
import { type JsonMap, JsonNumber, type JsonTree } from '../json-tree.ts';
import { exactFloat, exactInteger, floatAdvice, WELL_FORMED } from '../scalars.ts';
import { wireFields } from './decode.ts';
import {
  allows,
  fieldOf,
  fieldsOf,
  INTEGERS,
  isInteger,
  MAX_MESSAGE_DEPTH,
  typeOfUrl,
  UNKNOWN_FIELDS,
  type ValueType,
  valueTypeOf,
  WireType,
  wireTypeOf,
} from './fields.ts';
import { TEXT_TYPES, wellKnownName } from './well-known.ts';

type Scalar = bigint | number | boolean | string | Buffer;

/** A field with its value, and the name to use in error messages. */
interface Given {
  readonly field: protobuf.Field;
  readonly value: JsonTree;
  readonly name?: string;
}

/** Encodes a JSON value as a Protobuf message and appends it to `writer`. */
export function encodeProtobuf(type: protobuf.Type, value: JsonTree, writer: protobuf.Writer): void {
  new Encoder(writer).message(type, value, 0);
}

/** Validates JSON values against their Protobuf types, and writes them to a protobufjs writer. */
class Encoder {
  readonly #writer: protobuf.Writer;
  /** The path to the current value, for error messages. */
  readonly #path: string[] = [];

  constructor(writer: protobuf.Writer) {
    this.#writer = writer;
  }

  message(type: protobuf.Type, value: JsonTree, depth: number): void {
    if (depth > MAX_MESSAGE_DEPTH) throw invalidValue(`it is nested more than ${MAX_MESSAGE_DEPTH} levels deep`);
    if (wellKnownName(type) === 'Any') this.#any(type, this.#object(value), depth);
    else if (wellKnownName(type) !== undefined) this.#fields(this.#wellKnown(type, value), depth);
    else {
      const object = this.#object(value);
      this.#fields(this.#declared(type, object), depth);
      if (object.has(UNKNOWN_FIELDS)) this.#unknown(type, object.get(UNKNOWN_FIELDS) ?? null);
    }
  }

  #declared(type: protobuf.Type, object: JsonMap): Given[] {
    const { byName, required } = fieldsOf(type);
    const all: Given[] = [];
    const names = new Map<protobuf.Field | protobuf.OneOf, string>();
    for (const [name, value] of object) {
      if (name === UNKNOWN_FIELDS) continue;
      const field = byName.get(name);
      if (field === undefined) throw this.#mismatch(`is not a field of ${type.name}`, name);
      const isNullable =
        !field.repeated && !field.map && ['Value', 'NullValue'].includes(wellKnownName(field.resolvedType) ?? '');
      if (value === null && !isNullable) continue;
      const other = names.get(field.partOf ?? field);
      if (other !== undefined) throw this.#mismatch(`cannot be set together with ${other}`, name);
      names.set(field.partOf ?? field, name);
      all.push({ field, value, name });
    }
    const missing = required.find((field) => !names.has(field));
    if (missing !== undefined) throw this.#mismatch('is missing', missing.name);
    return all.sort((a, b) => a.field.id - b.field.id);
  }

  #wellKnown(type: protobuf.Type, value: JsonTree): Given[] {
    const textType = TEXT_TYPES.get(type.name);
    if (textType === undefined) {
      return [{ field: fieldOf(type, wellKnownName(type) === 'Value' ? kindOf(value) : 1), value }];
    }
    const values = typeof value === 'string' ? textType.parse(value) : undefined;
    if (values === undefined) throw this.#mismatch(`must be ${textType.advice}`);
    return values.map((each, index) => ({ field: fieldOf(type, index + 1), value: each }));
  }

  #any(type: protobuf.Type, object: JsonMap, depth: number): void {
    if (object.size === 0) return;
    const url = object.get('@type');
    if (typeof url !== 'string') throw this.#mismatch('must be the URL of a message type', '@type');
    const rest = new Map(object);
    rest.delete('@type');
    const bytes = this.#packed(typeOfUrl(type, url), url, rest, depth);
    if (url !== '') this.#fields([{ field: fieldOf(type, 1), value: url }], depth);
    if (bytes.length > 0) this.#tag(2, WireType.LEN).bytes(bytes);
  }

  /** Encodes the message inside an `Any`. A type that the schema lacks can be given only as bytes. */
  #packed(inner: protobuf.Type | undefined, url: string, rest: JsonMap, depth: number): Uint8Array {
    if (inner === undefined) {
      const bytes = rest.size === 1 ? bytesOf(rest.get(UNKNOWN_FIELDS) ?? null) : undefined;
      if (bytes !== undefined) return bytes;
      throw invalidValue(`the schema has no message for the @type ${url}; give only ${UNKNOWN_FIELDS}, in base64`);
    }
    const isWrapped = wellKnownName(inner) !== undefined;
    if (isWrapped && (rest.size !== 1 || !rest.has('value'))) throw this.#mismatch('must have only @type and value');
    const encoder = new Encoder(protobuf.Writer.create());
    encoder.#path.push(...this.#path);
    encoder.message(inner, isWrapped ? (rest.get('value') ?? null) : rest, depth + 1);
    return encoder.#writer.finish();
  }

  #unknown(type: protobuf.Type, value: JsonTree): void {
    const bytes = bytesOf(value);
    try {
      if (bytes !== undefined && [...wireFields(bytes)].every(({ number }) => type.fieldsById[number] === undefined)) {
        this.#writer.raw(bytes);
        return;
      }
    } catch {
      // The bytes are not valid wire format.
    }
    throw this.#mismatch(`must be base64 of fields that ${type.name} does not declare`, UNKNOWN_FIELDS);
  }

  #fields(all: readonly Given[], depth: number): void {
    for (const { field, value, name } of all) {
      this.#path.push(name === undefined ? '' : `.${name}`);
      if (field instanceof protobuf.MapField) this.#map(field, this.#object(value), depth);
      else if (field.repeated) this.#list(field, value, depth);
      else this.#single(field.id, valueTypeOf(field), value, depth, field);
      this.#path.pop();
    }
  }

  #map(field: protobuf.MapField, entries: JsonMap, depth: number): void {
    const { keyType } = field;
    const keys = new Set<Scalar>();
    for (const [name, value] of entries) {
      this.#path.push(`[${name}]`);
      const given = keyType === 'bool' && (name === 'true' || name === 'false') ? name === 'true' : name;
      const key = this.#scalar(keyType, given);
      // Compare parsed keys, since "1" and "01" are the same integer key.
      if (keys.has(key)) throw this.#mismatch('is a duplicate map key');
      keys.add(key);
      this.#tag(field.id, WireType.LEN).fork();
      this.#single(1, keyType, given, depth);
      this.#single(2, valueTypeOf(field), value, depth);
      this.#writer.ldelim();
      this.#path.pop();
    }
  }

  #list(field: protobuf.Field, items: JsonTree, depth: number): void {
    if (!Array.isArray(items)) throw this.#mismatch('must be a list');
    const type = valueTypeOf(field);
    const isPacked = field.packed && wireTypeOf(type) !== WireType.LEN && items.length > 0;
    if (isPacked) this.#tag(field.id, WireType.LEN).fork();
    for (const [index, item] of items.entries()) {
      this.#path.push(`[${index}]`);
      if (isPacked) this.#write(type, this.#scalar(type, item));
      else this.#single(field.id, type, item, depth, field);
      this.#path.pop();
    }
    if (isPacked) this.#writer.ldelim();
  }

  /**
   * Writes a single value.
   * @param field undefined for the key and value of a map entry, which are written even if they have the default value
   */
  #single(number: number, type: ValueType, value: JsonTree, depth: number, field?: protobuf.Field): void {
    if (!(type instanceof protobuf.Type)) {
      const scalar = this.#scalar(type, value);
      if (field !== undefined && !field.repeated && !field.hasPresence && isZero(scalar)) return;
      this.#tag(number, wireTypeOf(type));
      this.#write(type, scalar);
    } else if (field?.delimited) {
      this.#tag(number, WireType.START_GROUP);
      this.message(type, value, depth + 1);
      this.#tag(number, WireType.END_GROUP);
    } else {
      this.#tag(number, WireType.LEN).fork();
      this.message(type, value, depth + 1);
      this.#writer.ldelim();
    }
  }

  #scalar(type: ValueType, value: JsonTree): Scalar {
    // Protobuf's JSON mapping also allows numbers to be written as strings.
    const text = value instanceof JsonNumber ? value.text : typeof value === 'string' ? value : '';
    const checked = (scalar: Scalar | undefined, expected: () => string): Scalar => {
      if (scalar === undefined) throw this.#mismatch(`must be ${expected()}`);
      return scalar;
    };
    if (type instanceof protobuf.Enum) {
      return checked(enumNumber(type, value), () => `one of ${Object.keys(type.values).slice(0, 20).join(', ')}`);
    }
    if (type === 'float' || type === 'double') {
      return checked(exactFloat(text, type), () => (text === '' ? 'a number' : floatAdvice(text, type)));
    }
    if (type === 'bytes') return checked(bytesOf(value), () => 'base64');
    if (type === 'string') {
      if (typeof value !== 'string') throw this.#mismatch('must be a string');
      return checked(value.isWellFormed() ? value : undefined, () => WELL_FORMED);
    }
    if (typeof type !== 'string' || !isInteger(type)) {
      return checked(typeof value === 'boolean' ? value : undefined, () => 'true or false');
    }
    return checked(integerOf(text, INTEGERS[type]), () => `an integer of type ${type}`);
  }

  #write(type: ValueType, scalar: Scalar): void {
    const writer = this.#writer;
    if (typeof scalar === 'boolean') writer.bool(scalar);
    else if (typeof scalar === 'string') writer.string(scalar);
    else if (typeof scalar === 'object') writer.bytes(scalar);
    else if (type === 'float' || type === 'double') writer[type](Number(scalar));
    else if (typeof type !== 'string' || !isInteger(type)) writer.int32(Number(scalar));
    else if (is64(type)) writer[type](String(scalar));
    else writer[type](Number(scalar));
  }

  #tag(number: number, wireType: number): protobuf.Writer {
    return this.#writer.uint32(number * 8 + wireType);
  }

  #object(value: JsonTree): JsonMap {
    if (value instanceof Map) return value;
    throw this.#mismatch('must be an object');
  }

  #mismatch(why: string, property?: string): RegistryError {
    const path = this.#path.join('') + (property === undefined ? '' : `.${property}`);
    return invalidValue(`${path.replace(/^\./, '') || 'the value'} ${why}`);
  }
}

function is64(type: keyof typeof INTEGERS): type is Extract<keyof typeof INTEGERS, `${string}64`> {
  return INTEGERS[type].bits === 64;
}

/** Returns the number of the `google.protobuf.Value` field that stores this kind of JSON value. */
function kindOf(value: JsonTree): number {
  if (value === null) return 1;
  if (value instanceof JsonNumber) return 2;
  if (typeof value === 'object') return value instanceof Map ? 5 : 6;
  return typeof value === 'string' ? 3 : 4;
}

/** Whether the scalar equals its type's default value. Negative zero does not count as the default. */
function isZero(scalar: Scalar): boolean {
  return typeof scalar === 'object' ? scalar.length === 0 : !scalar && !Number.isNaN(scalar) && !Object.is(scalar, -0);
}

function integerOf(text: string, { bits, isSigned }: (typeof INTEGERS)[keyof typeof INTEGERS]): bigint | undefined {
  const integer = exactInteger(text);
  if (integer === undefined) return undefined;
  return (isSigned ? BigInt.asIntN(bits, integer) : BigInt.asUintN(bits, integer)) === integer ? integer : undefined;
}

function enumNumber(type: protobuf.Enum, value: JsonTree): number | undefined {
  if (value === null) return wellKnownName(type) === 'NullValue' ? 0 : undefined;
  if (typeof value === 'string') return Object.hasOwn(type.values, value) ? type.values[value] : undefined;
  const number = value instanceof JsonNumber ? integerOf(value.text, INTEGERS.int32) : undefined;
  return number !== undefined && allows(type, Number(number)) ? Number(number) : undefined;
}

/** Accepts standard or URL-safe base64, with or without padding. `Buffer.from` alone would skip invalid characters. */
function bytesOf(value: JsonTree): Buffer | undefined {
  if (typeof value !== 'string') return undefined;
  const bytes = Buffer.from(value, 'base64');
  const canonical = bytes.toString('base64');
  const given = value.replaceAll('-', '+').replaceAll('_', '/');
  return given === canonical || given === canonical.replaceAll('=', '') ? bytes : undefined;
}
