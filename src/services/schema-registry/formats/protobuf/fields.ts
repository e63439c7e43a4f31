/** Field helpers shared by the value encoder and decoder. */
import protobuf from 'protobufjs';
import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import { invalidValue } from '../../errors.ts';

/** The JSON property that holds any fields that the schema does not declare, as their base64-encoded wire format. */
export const UNKNOWN_FIELDS = '@unknown';
/** The maximum nesting depth of messages, which matches the recursion limit of the official Protobuf libraries. */
export const MAX_MESSAGE_DEPTH = 100;

export const WireType = { VARINT: 0, I64: 1, LEN: 2, START_GROUP: 3, END_GROUP: 4, I32: 5 } as const;

/** The integer types. Each name is also a method of the protobufjs reader and writer. */
export const INTEGERS = {
  int32: { bits: 32, isSigned: true },
  sint32: { bits: 32, isSigned: true },
  sfixed32: { bits: 32, isSigned: true },
  uint32: { bits: 32, isSigned: false },
  fixed32: { bits: 32, isSigned: false },
  int64: { bits: 64, isSigned: true },
  sint64: { bits: 64, isSigned: true },
  sfixed64: { bits: 64, isSigned: true },
  uint64: { bits: 64, isSigned: false },
  fixed64: { bits: 64, isSigned: false },
} as const;

export function isInteger(type: string): type is keyof typeof INTEGERS {
  return Object.hasOwn(INTEGERS, type);
}

/** A message, an enum, or the name of a scalar type. */
export type ValueType = protobuf.Type | protobuf.Enum | string;

export function valueTypeOf(field: protobuf.FieldBase): ValueType {
  return field.resolvedType ?? field.type;
}

export function wireTypeOf(type: ValueType): number {
  if (type instanceof protobuf.Enum) return WireType.VARINT;
  return (typeof type === 'string' ? Reflect.get(protobuf.types.basic, type) : undefined) ?? WireType.LEN;
}

/**
 * Whether the number is valid for the enum: either the enum declares it, or the enum is open and accepts any number, as
 * in proto3.
 */
export function allows(type: protobuf.Enum, number: number): boolean {
  return type.valuesById[number] !== undefined || Reflect.get(type, '_features').enum_type !== 'CLOSED';
}

export function jsonNameOf(field: protobuf.Field): string {
  return field.declaringField === null ? field.jsonName : `[${field.declaringField.fullName.slice(1)}]`;
}

/** The name in the `.proto` file. An extension has its JSON name, because its declared name need not be unique. */
export function declaredNameOf(field: protobuf.Field): string {
  return field.declaringField === null ? field.name : jsonNameOf(field);
}

interface Fields {
  /** The message's fields. Each one can be looked up by either its JSON name or its declared name. */
  readonly byName: ReadonlyMap<string, protobuf.Field>;
  readonly required: readonly protobuf.Field[];
  /** The fields that serializers omit if they have their default value, including repeated fields and maps. */
  readonly withoutPresence: readonly protobuf.Field[];
}

const cache = new WeakMap<protobuf.Type, Fields>();

/**
 * Returns lookup tables for a message type's fields. Throws if two fields have the same JSON name, which proto2 allows.
 */
export function fieldsOf(type: protobuf.Type): Fields {
  return getOrInsert(cache, type, () => {
    const all = type.fieldsArray;
    const byJsonName = new Map(all.map((field) => [jsonNameOf(field), field]));
    if (byJsonName.size < all.length || byJsonName.has(UNKNOWN_FIELDS)) {
      throw invalidValue(`the JSON names of the fields of ${type.name} are not distinct`);
    }
    const byName = new Map([...all.map((field) => [field.name, field] as const), ...byJsonName]);
    const required = all.filter((field) => field.required);
    const withoutPresence = all.filter((field) => field.declaringField === null && !hasPresence(field));
    return { byName, required, withoutPresence };
  });
}

/** A singular message field always has presence, which protobufjs does not report for proto3. */
function hasPresence(field: protobuf.Field): boolean {
  const isSingular = !field.repeated && !field.map;
  return field.hasPresence || (isSingular && field.resolvedType instanceof protobuf.Type);
}

/** Looks up a field of a well-known type. Throws if it is missing, which happens if a schema redefines the type. */
export function fieldOf(type: protobuf.Type, number: number): protobuf.Field {
  const field = type.fieldsById[number];
  if (field === undefined) throw invalidValue(`${type.fullName.slice(1)} has no field ${number}`);
  return field;
}

/** Resolves the type URL of an `Any` to its message type. Returns undefined if the schema has no such message. */
export function typeOfUrl(any: protobuf.Type, url: string): protobuf.Type | undefined {
  const fullName = `.${url.slice(url.lastIndexOf('/') + 1)}`;
  let found: protobuf.ReflectionObject | null = any.root;
  for (const name of fullName.split('.').slice(1)) {
    found = found instanceof protobuf.Namespace || found instanceof protobuf.Type ? found.get(name) : null;
  }
  return found instanceof protobuf.Type ? found : undefined;
}
