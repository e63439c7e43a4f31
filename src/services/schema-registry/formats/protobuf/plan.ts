/** What the encoder and the decoder need to know about each message type, worked out when it is first used. */
import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import { invalidValue } from '../../errors.ts';
import { Names } from '../bytes/names.ts';
import { camelCase, type FieldDescriptor, isMapEntry, scalarOf } from './descriptor.ts';
import { INTEGERS, isInteger, UNKNOWN_FIELDS, WireType, wireTypeOf } from './fields.ts';
import type { Declaration, Member } from './link.ts';
import { wellKnownName } from './well-known.ts';

export type ValuePlan = { readonly wireType: number } & (
  | { readonly kind: 'message'; readonly type: Declaration; plan: MessagePlan | undefined }
  | { readonly kind: 'enum'; readonly type: Declaration; readonly plan: EnumPlan }
  | { readonly kind: 'integer'; readonly type: keyof typeof INTEGERS; readonly plan: IntegerPlan }
  | { readonly kind: 'float' | 'double' | 'bool' | 'string' | 'bytes'; readonly type: string; readonly plan: undefined }
);

type IntegerPlan = (typeof INTEGERS)[keyof typeof INTEGERS];

export interface EnumPlan {
  readonly names: Names;
  /** The number of each name. */
  readonly numbers: readonly number[];
  /** The index of the name that is shown for a number. */
  readonly indexes: ReadonlyMap<number, number>;
  readonly isNullValue: boolean;
  /** Whether runtimes read an undeclared number as if the field were absent, as they do in proto2. */
  readonly isClosed: boolean;
}

export interface FieldPlan {
  /** Its position in `MessagePlan.fields`. */
  readonly index: number;
  readonly number: number;
  readonly name: string;
  readonly value: ValuePlan;
  /** The type of the keys, if the field is a map. */
  readonly key: ValuePlan | undefined;
  /** Whether it is a list or a map. */
  readonly isRepeated: boolean;
  readonly isPacked: boolean;
  readonly isRequired: boolean;
  /** Whether a value that equals the default is written all the same. */
  readonly hasPresence: boolean;
  /** Whether JSON's null is a value of the field, and does not mean that it is absent. */
  readonly isNullable: boolean;
  /** The index of its oneof, unless that only stands for the label `optional`. */
  readonly oneof: number | undefined;
}

export interface MessagePlan {
  readonly type: Declaration;
  /** The name without the package and the enclosing messages. */
  readonly name: string;
  readonly fullName: string;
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

const messagePlans = new WeakMap<Declaration, MessagePlan>();
const enumPlans = new WeakMap<Declaration, EnumPlan>();

/** Throws if two fields have the same number, or the same JSON name, which proto2 allows. */
export function planOf(type: Declaration): MessagePlan {
  return getOrInsert(messagePlans, type, () => {
    const { name = '', field: own = [] } = type.message!;
    const members: Member[] = [...own.map((field) => ({ field, file: type.file })), ...type.extensions];
    members.sort((a, b) => a.field.number! - b.field.number!);

    const fields = members.map((member, index) => fieldPlan(member, index, type.all));
    const jsonNames = members.map(({ field, extension }) => extension ?? field.jsonName ?? camelCase(field.name!));
    const byJsonName = new Map(fields.map((field) => [jsonNames[field.index]!, field]));
    const byNumber = new Map(fields.map((field) => [field.number, field]));
    if (byJsonName.size < fields.length || byJsonName.has(UNKNOWN_FIELDS)) {
      throw invalidValue(`the JSON names of the fields of ${name} are not distinct`);
    }
    if (byNumber.size < fields.length) throw invalidValue(`an extension of ${name} has a number that is in use`);

    return {
      type,
      name,
      fullName: type.fullName.slice(1),
      wellKnown: isOwnTimestamp(name, fields) ? undefined : wellKnownName(type),
      fields,
      byNumber,
      required: fields.filter((field) => field.isRequired),
      withoutPresence: fields.filter((field) => members[field.index]!.extension === undefined && !field.hasPresence),
      names: new Names([...jsonNames, ...fields.map((field) => field.name)]),
      named: [...fields, ...fields.map((field) => byJsonName.get(field.name) ?? field)],
    };
  });
}

/** Returns the plan of the message type that the URL in an `Any` names, or undefined if the schema lacks that type. */
export function planOfUrl(any: MessagePlan, url: string): MessagePlan | undefined {
  const type = any.type.all.get(`.${url.slice(url.lastIndexOf('/') + 1)}`);
  return type?.message && planOf(type);
}

/** A schema can redefine `google.protobuf.Timestamp`. With other fields than the standard ones, it is an ordinary message. */
function isOwnTimestamp(name: string, fields: readonly FieldPlan[]): boolean {
  const layout = fields.map(
    ({ isRepeated, value, number }) => `${isRepeated ? 'repeated ' : ''}${value.type} = ${number}`,
  );
  return name === 'Timestamp' && layout.join() !== 'int64 = 1,int32 = 2';
}

/** Returns the plan of a field's message type, which may be the type that has the field. */
export function messagePlanOf(value: Extract<ValuePlan, { kind: 'message' }>): MessagePlan {
  value.plan ??= planOf(value.type);
  return value.plan;
}

/** Looks up a field of a well-known type. Throws if it is missing, which happens if a schema redefines the type. */
export function fieldOf({ fullName, byNumber }: MessagePlan, number: number): FieldPlan {
  const field = byNumber.get(number);
  if (field === undefined) throw invalidValue(`${fullName} has no field ${number}`);
  return field;
}

function fieldPlan(member: Member, index: number, types: Declaration['all']): FieldPlan {
  const { field, file, extension } = member;
  const type = types.get(field.typeName ?? '');
  const isRepeated = field.label === 'LABEL_REPEATED';
  const [key, entryValue] = isRepeated && isMapEntry(type?.message) ? (type?.message?.field ?? []) : [];
  const isMap = key?.number === 1 && key.typeName === undefined && entryValue?.number === 2;
  const isGroup = field.type === 'TYPE_GROUP' || featureOf(member, 'message_encoding') === 'DELIMITED';
  const value = isMap ? valuePlan(entryValue, types) : valuePlan(field, types, isGroup);

  const presence = featureOf(member, 'field_presence') ?? (file.syntax === 'proto3' ? 'IMPLICIT' : 'EXPLICIT');
  const isAlwaysExplicit = value.kind === 'message' || (field.oneofIndex ?? extension) !== undefined;
  return {
    index,
    number: field.number!,
    name: extension ?? field.name!,
    value,
    key: isMap ? valuePlan(key, types) : undefined,
    isRepeated,
    isPacked: isPackable(value) && isPacked(member),
    isRequired: field.label === 'LABEL_REQUIRED' || presence === 'LEGACY_REQUIRED',
    hasPresence: !isRepeated && (isAlwaysExplicit || presence !== 'IMPLICIT'),
    isNullable: !isRepeated && ['Value', 'NullValue'].includes(wellKnownName(type) ?? ''),
    oneof: field.proto3Optional === true ? undefined : field.oneofIndex,
  };
}

/** Returns a feature of an edition (https://protobuf.dev/editions/features/), if the field or its file sets it. */
function featureOf({ field, file }: Member, feature: string): unknown {
  return featureIn([file, field], feature);
}

/** @param scopes from the outermost to the innermost */
function featureIn(scopes: readonly Pick<FieldDescriptor, 'options'>[], feature: string): unknown {
  const options = scopes.flatMap((each) => each.options ?? []);
  const features = options.flatMap(({ name, value }) => (name === 'features' && Array.isArray(value) ? value : []));
  return features.findLast(({ name }) => name === feature)?.value;
}

function isPacked(member: Member): boolean {
  const packed = member.field.options?.findLast(({ name }) => name === 'packed');
  if (packed !== undefined) return packed.value === 'true';
  return member.file.syntax !== 'proto2' && featureOf(member, 'repeated_field_encoding') !== 'EXPANDED';
}

export function isPackable({ wireType }: ValuePlan): boolean {
  return wireType !== WireType.LEN && wireType !== WireType.START_GROUP;
}

function valuePlan(field: FieldDescriptor, types: Declaration['all'], isGroup = false): ValuePlan {
  const type = types.get(field.typeName ?? '');
  if (type?.message !== undefined) {
    return { wireType: isGroup ? WireType.START_GROUP : WireType.LEN, kind: 'message', type, plan: undefined };
  }
  if (type !== undefined) return { wireType: WireType.VARINT, kind: 'enum', type, plan: enumPlan(type) };

  const scalar = scalarOf(field);
  const wireType = wireTypeOf(scalar);
  if (isInteger(scalar)) return { wireType, kind: 'integer', type: scalar, plan: INTEGERS[scalar] };
  const kind = (['float', 'double', 'string', 'bytes'] as const).find((each) => each === scalar) ?? 'bool';
  return { wireType, kind, type: scalar, plan: undefined };
}

function enumPlan(type: Declaration): EnumPlan {
  return getOrInsert(enumPlans, type, () => {
    const values = type.enum?.value ?? [];
    const numbers = values.map(({ number = 0 }) => number);
    return {
      names: new Names(values.map(({ name = '' }) => name)),
      numbers,
      // Of several names for a number, the first is shown.
      indexes: new Map(numbers.map((number, index) => [number, index] as const).reverse()),
      isNullValue: wellKnownName(type) === 'NullValue',
      isClosed: type.file.syntax === 'proto2' || featureIn([type.file, type.enum!], 'enum_type') === 'CLOSED',
    };
  });
}
