/**
 * Converts Protobuf's binary encoding to its JSON mapping (https://protobuf.dev/programming-guides/json/). Unknown
 * fields are kept, and fields without presence are printed even if they have their default value. Throws for values
 * that JSON cannot represent losslessly (ADR 0074).
 */
import protobuf from 'protobufjs';
import { invalidValue } from '../../errors.ts';
import { TextLimit } from '../format.ts';
import { exactText, floatText } from '../scalars.ts';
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

/** One occurrence of a field in a message. */
interface WireField {
  readonly number: number;
  readonly wireType: number;
  /** The payload, without the tag, length or end-group tag. */
  readonly value: Buffer;
  /** The complete field, including the tag, length and end-group tag. */
  readonly whole: Buffer;
}

const EMPTY = Buffer.alloc(0);
/** The encoded form of a zero or empty value, indexed by wire type. */
const ZEROS = [Buffer.alloc(1), Buffer.alloc(8), EMPTY, EMPTY, EMPTY, Buffer.alloc(4)];

type NameOf = (field: protobuf.Field) => string;

export function decodeProtobuf(type: protobuf.Type, bytes: Buffer, maxLength: number, nameOf: NameOf): string {
  return new Decoder(new TextLimit(maxLength), nameOf).message(type, bytes, 0);
}

/** Splits an encoded message into its fields. Throws if the bytes are not valid Protobuf wire format. */
export function* wireFields(bytes: Buffer): Generator<WireField> {
  const reader = protobuf.Reader.create(bytes);
  while (reader.pos < reader.len) {
    const start = reader.pos;
    const tag = reader.tag();
    const number = tag >>> 3;
    const wireType = tag & 7;
    const afterTag = reader.pos;
    if (wireType === WireType.LEN) reader.uint32();
    const from = reader.pos;
    reader.pos = afterTag;
    reader.skipType(wireType, 0, number);
    // Exclude a group's end tag from the payload. The end tag has the same length as the start tag.
    const to = reader.pos - (wireType === WireType.START_GROUP ? afterTag - start : 0);
    yield { number, wireType, value: bytes.subarray(from, to), whole: bytes.subarray(start, reader.pos) };
  }
}

/** For each field that is present in an encoded message, lists all occurrences of that field. */
type Occurrences = Map<protobuf.Field, WireField[]>;

/** Decodes Protobuf messages, including the well-known types, to JSON text of limited length. */
class Decoder {
  /** Limits the length of the output, which can be much larger than the input because the JSON includes field names. */
  readonly #limit: TextLimit;
  readonly #nameOf: NameOf;

  constructor(limit: TextLimit, nameOf: NameOf) {
    this.#limit = limit;
    this.#nameOf = nameOf;
  }

  message(type: protobuf.Type, bytes: Buffer, depth: number): string {
    if (depth > MAX_MESSAGE_DEPTH) throw invalidValue(`it is nested more than ${MAX_MESSAGE_DEPTH} levels deep`);
    const { known, unknown } = this.#split(type, bytes);
    if (wellKnownName(type) !== undefined) {
      if (unknown.length > 0) throw invalidValue(`a ${type.name} has unknown fields`);
      return this.#wellKnown(type, known, depth);
    }

    const { required, withoutPresence } = fieldsOf(type);
    const missing = required.find((field) => !known.has(field));
    if (missing !== undefined) throw invalidValue(`the required field ${missing.name} is missing`);

    const fields = [...known.keys(), ...withoutPresence.filter((field) => !known.has(field))];
    const parts: string[] = [];
    for (const field of fields.sort((a, b) => a.id - b.id)) {
      parts.push(`${this.#text(this.#nameOf(field))}:${this.#field(field, known.get(field) ?? [], depth)}`);
    }
    if (unknown.length > 0) parts.push(`"${UNKNOWN_FIELDS}":${this.#text(Buffer.concat(unknown).toString('base64'))}`);
    return `{${parts.join()}}`;
  }

  #split(type: protobuf.Type, bytes: Buffer): { readonly known: Occurrences; readonly unknown: Buffer[] } {
    const known: Occurrences = new Map();
    const unknown: Buffer[] = [];
    const oneofs = new Map<protobuf.OneOf, protobuf.Field>();
    for (const each of wireFields(bytes)) {
      const field = type.fieldsById[each.number];
      if (field === undefined) {
        unknown.push(each.whole);
        continue;
      }
      if (field.partOf !== null) {
        // If several fields of the same oneof are present, only the last one is kept.
        const earlier = oneofs.get(field.partOf);
        if (earlier !== undefined && earlier !== field) known.delete(earlier);
        oneofs.set(field.partOf, field);
      }
      if (known.get(field)?.push(each) === undefined) known.set(field, [each]);
    }
    return { known, unknown };
  }

  #field(field: protobuf.Field, all: readonly WireField[], depth: number): string {
    if (field instanceof protobuf.MapField) return this.#map(field, all, depth);
    const type = valueTypeOf(field);
    const wireType = field.delimited ? WireType.START_GROUP : wireTypeOf(type);
    if (!field.repeated) return this.#value(type, merged(type, wireType, all), depth);
    const items: string[] = [];
    for (const each of all) {
      if (each.wireType === WireType.LEN && wireType !== WireType.LEN && !field.delimited) {
        // The field uses packed encoding. Parsers must accept both packed and unpacked encoding, regardless of what the
        // schema declares.
        const reader = protobuf.Reader.create(each.value);
        while (reader.pos < reader.len) items.push(this.#number(type, reader));
      } else items.push(this.#value(type, merged(type, wireType, [each]), depth));
    }
    return `[${items.join()}]`;
  }

  #map(field: protobuf.MapField, all: readonly WireField[], depth: number): string {
    const entries = new Map<string, string>();
    for (const each of all) {
      const parts = [...wireFields(merged('bytes', WireType.LEN, [each]))];
      if (parts.some(({ number }) => number > 2)) throw invalidValue(`an entry of ${field.name} has unknown fields`);
      const [key = '', value = ''] = [field.keyType, valueTypeOf(field)].map((type, index) => {
        const ofPart = parts.filter(({ number }) => number === index + 1);
        return this.#value(type, merged(type, wireTypeOf(type), ofPart), depth);
      });
      entries.set(key.startsWith('"') ? key : `"${key}"`, value);
    }
    return `{${Array.from(entries, ([key, value]) => `${key}:${value}`).join()}}`;
  }

  #value(type: ValueType, bytes: Buffer, depth: number): string {
    this.#limit.add(4);
    if (type instanceof protobuf.Type) return this.message(type, bytes, depth + 1);
    if (type === 'string') return this.#text(exactText(bytes));
    if (type === 'bytes') return this.#text(bytes.toString('base64'));
    return this.#number(type, protobuf.Reader.create(bytes));
  }

  #number(type: ValueType, reader: protobuf.Reader): string {
    this.#limit.add(4);
    if (type instanceof protobuf.Enum) {
      const number = reader.int32();
      if (!allows(type, number)) throw invalidValue(`${type.name} has no value ${number}`);
      if (wellKnownName(type) === 'NullValue' && number === 0) return 'null';
      const name = type.valuesById[number];
      return name === undefined ? String(number) : this.#text(name);
    }
    if (type === 'float' || type === 'double') return floatText(reader[type](), type);
    if (typeof type !== 'string' || !isInteger(type)) return String(reader.bool());
    return INTEGERS[type].bits === 64 ? `"${reader[type]()}"` : String(reader[type]());
  }

  #wellKnown(type: protobuf.Type, known: Occurrences, depth: number): string {
    const field = (number: number): string => {
      const declared = fieldOf(type, number);
      return this.#field(declared, known.get(declared) ?? [], depth);
    };

    const textType = TEXT_TYPES.get(type.name);
    if (textType !== undefined) {
      const values = type.fieldsArray.slice(0, 2).map(({ id }): unknown => JSON.parse(field(id)));
      const text = textType.print(values[0], values[1]);
      // Check that the text parses back to the same value. Some values have no text form: `nanos` can be out of range,
      // and a FieldMask path can contain uppercase letters.
      const plain = (each: unknown) => (Array.isArray(each) ? each : Number(each));
      if (JSON.stringify(textType.parse(text)?.map(plain)) === JSON.stringify(values.map(plain))) {
        return this.#text(text);
      }
      throw invalidValue(`invalid ${type.name} value`);
    }

    if (wellKnownName(type) === 'Any') {
      if (known.size === 0) return '{}';
      const url = field(1);
      const inner = typeOfUrl(type, JSON.parse(url));
      // An `Any` usually holds a type that the schema does not import, so none of its fields are known.
      if (inner === undefined) return `{"@type":${url},"${UNKNOWN_FIELDS}":${field(2)}}`;
      const text = this.message(inner, merged('bytes', WireType.LEN, known.get(fieldOf(type, 2)) ?? []), depth + 1);
      if (wellKnownName(inner) !== undefined) return `{"@type":${url},"value":${text}}`;
      return `{"@type":${url}${text === '{}' ? '' : ','}${text.slice(1)}`;
    }

    if (wellKnownName(type) !== 'Value') return field(1);

    const [kind] = known.keys();
    const text = kind && field(kind.id);
    // Reject values that would not survive a round trip through JSON: NaN would become a string, and an unknown
    // `NullValue` would become a number.
    if (text === undefined || (kind?.id === 1 && text !== 'null') || (kind?.id === 2 && text.startsWith('"'))) {
      throw invalidValue('a google.protobuf.Value cannot be represented as JSON');
    }
    return text;
  }

  #text(text: string): string {
    this.#limit.add(text.length);
    return JSON.stringify(text);
  }
}

/**
 * Combines multiple occurrences of a singular field as the Protobuf specification requires: messages are merged, and
 * the last scalar value wins. If there are no occurrences, the result is the zero value.
 */
function merged(type: ValueType, wireType: number, all: readonly WireField[]): Buffer {
  const wrong = all.find((each) => each.wireType !== wireType);
  if (wrong !== undefined) throw invalidValue(`field ${wrong.number} has unexpected wire type ${wrong.wireType}`);
  if (type instanceof protobuf.Type && all.length > 1) return Buffer.concat(all.map(({ value }) => value));
  return all.at(-1)?.value ?? ZEROS[wireType]!;
}
