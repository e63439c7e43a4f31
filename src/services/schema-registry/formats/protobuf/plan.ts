/** What the encoder and the decoder need to know about each message type, worked out when it is first used. */
import protobuf from 'protobufjs';
import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import { invalidValue } from '../../errors.ts';
import { Names } from '../bytes/names.ts';
import { declaredNameOf, INTEGERS, isInteger, jsonNameOf, UNKNOWN_FIELDS, WireType, wireTypeOf } from './fields.ts';
import { wellKnownName } from './well-known.ts';

/** A message, an enum, or the name of a scalar type. */
type ValueType = protobuf.Type | protobuf.Enum | string;

export type ValuePlan = { readonly wireType: number } & (
  | { readonly kind: 'message'; readonly type: protobuf.Type; plan: MessagePlan | undefined }
  | { readonly kind: 'enum'; readonly type: protobuf.Enum; readonly plan: EnumPlan }
  | { readonly kind: 'integer'; readonly type: keyof typeof INTEGERS; readonly plan: IntegerPlan }
  | { readonly kind: 'float' | 'double' | 'bool' | 'string' | 'bytes'; readonly type: string; readonly plan: undefined }
);

export type IntegerPlan = (typeof INTEGERS)[keyof typeof INTEGERS];

export interface EnumPlan {
  readonly names: Names;
  /** The number of each name. */
  readonly numbers: readonly number[];
  /** The index of the name that is shown for a number. */
  readonly indexes: ReadonlyMap<number, number>;
  readonly isNullValue: boolean;
}

/** A copy of a field's properties, several of which protobufjs computes on each access. */
export interface FieldPlan {
  /** Its position in `MessagePlan.fields`. */
  readonly index: number;
  readonly number: number;
  readonly name: string;
  readonly value: ValuePlan;
  /** The type of the keys, if the field is a map. */
  readonly key: ValuePlan | undefined;
  readonly isRepeated: boolean;
  readonly isPacked: boolean;
  readonly isRequired: boolean;
  /** Whether a value that equals the default is written all the same. */
  readonly hasPresence: boolean;
  /** Whether JSON's null is a value of the field, and does not mean that it is absent. */
  readonly isNullable: boolean;
  /** Its oneof, if that has other fields too. */
  readonly oneof: protobuf.OneOf | undefined;
}

export interface MessagePlan {
  readonly type: protobuf.Type;
  readonly wellKnown: string | undefined;
  /** The fields in the order of their numbers. */
  readonly fields: readonly FieldPlan[];
  readonly byNumber: ReadonlyMap<number, FieldPlan>;
  readonly required: readonly FieldPlan[];
  /** The fields that serializers omit if they have their default value, including repeated fields and maps. */
  readonly withoutPresence: readonly FieldPlan[];
  /** The JSON names of the fields, followed by their declared names. The encoder accepts both. */
  readonly names: Names;
  /** The field that each of `names` refers to. */
  readonly named: readonly FieldPlan[];
}

const messagePlans = new WeakMap<protobuf.Type, MessagePlan>();
const enumPlans = new WeakMap<protobuf.Enum, EnumPlan>();

/** Throws if two fields have the same JSON name, which proto2 allows. */
export function planOf(type: protobuf.Type): MessagePlan {
  return getOrInsert(messagePlans, type, () => {
    const sorted = type.fieldsArray.toSorted((a, b) => a.id - b.id);
    const fields = sorted.map(fieldPlan);
    const jsonNames = sorted.map(jsonNameOf);
    const byJsonName = new Map(fields.map((field) => [jsonNames[field.index]!, field]));
    if (byJsonName.size < fields.length || byJsonName.has(UNKNOWN_FIELDS)) {
      throw invalidValue(`the JSON names of the fields of ${type.name} are not distinct`);
    }

    const declaredNames = sorted.map(declaredNameOf);
    return {
      type,
      wellKnown: isOwnTimestamp(type, sorted) ? undefined : wellKnownName(type),
      fields,
      byNumber: new Map(fields.map((field) => [field.number, field])),
      required: fields.filter((field) => field.isRequired),
      withoutPresence: fields.filter((field) => sorted[field.index]!.declaringField === null && !field.hasPresence),
      names: new Names([...jsonNames, ...declaredNames]),
      named: [...fields, ...fields.map((field) => byJsonName.get(declaredNames[field.index]!) ?? field)],
    };
  });
}

/** A schema can redefine `google.protobuf.Timestamp`. With other fields than the standard ones, it is an ordinary message. */
function isOwnTimestamp({ name }: protobuf.Type, fields: readonly protobuf.Field[]): boolean {
  const layout = fields.map(({ repeated, map, type, id }) => `${repeated || map ? 'repeated ' : ''}${type} = ${id}`);
  return name === 'Timestamp' && layout.join() !== 'int64 = 1,int32 = 2';
}

/** Returns the plan of a field's message type, which may be the type that has the field. */
export function messagePlanOf(value: Extract<ValuePlan, { kind: 'message' }>): MessagePlan {
  value.plan ??= planOf(value.type);
  return value.plan;
}

/** Looks up a field of a well-known type. Throws if it is missing, which happens if a schema redefines the type. */
export function fieldOf({ type, byNumber }: MessagePlan, number: number): FieldPlan {
  const field = byNumber.get(number);
  if (field === undefined) throw invalidValue(`${type.fullName.slice(1)} has no field ${number}`);
  return field;
}

function fieldPlan(field: protobuf.Field, index: number): FieldPlan {
  const value = valuePlan(field.resolvedType ?? field.type, field.delimited && !field.map);
  const isSingular = !field.repeated && !field.map;
  return {
    index,
    number: field.id,
    name: field.name,
    value,
    key: field instanceof protobuf.MapField ? valuePlan(field.keyType, false) : undefined,
    isRepeated: field.repeated,
    isPacked: field.packed && isPackable(value),
    isRequired: field.required,
    // A singular message field always has presence, which protobufjs does not report for proto3.
    hasPresence: field.hasPresence || (isSingular && value.kind === 'message'),
    isNullable: isSingular && ['Value', 'NullValue'].includes(wellKnownName(field.resolvedType) ?? ''),
    oneof: field.partOf !== null && field.partOf.fieldsArray.length > 1 ? field.partOf : undefined,
  };
}

export function isPackable({ wireType }: ValuePlan): boolean {
  return wireType !== WireType.LEN && wireType !== WireType.START_GROUP;
}

function valuePlan(type: ValueType, isGroup: boolean): ValuePlan {
  if (type instanceof protobuf.Type) {
    return { wireType: isGroup ? WireType.START_GROUP : WireType.LEN, kind: 'message', type, plan: undefined };
  }
  if (type instanceof protobuf.Enum) return { wireType: WireType.VARINT, kind: 'enum', type, plan: enumPlan(type) };

  const wireType = wireTypeOf(type);
  if (isInteger(type)) return { wireType, kind: 'integer', type, plan: INTEGERS[type] };
  const kind = (['float', 'double', 'string', 'bytes'] as const).find((each) => each === type) ?? 'bool';
  return { wireType, kind, type, plan: undefined };
}

function enumPlan(type: protobuf.Enum): EnumPlan {
  return getOrInsert(enumPlans, type, () => {
    const names = Object.keys(type.values);
    const numbers = Object.values(type.values);
    const shown = [...numbers.entries()].filter(([index, number]) => type.valuesById[number] === names[index]);
    return {
      names: new Names(names),
      numbers,
      indexes: new Map(shown.map(([index, number]) => [number, index])),
      isNullValue: wellKnownName(type) === 'NullValue',
    };
  });
}
