/**
 * The parts of Protobuf's `FileDescriptorProto` that Samsa uses, and their conversion from protobufjs objects. The
 * built-in protobufjs conversion loses file boundaries, type order and imports.
 */
import protobuf from 'protobufjs';
import { escaped, integerOf, type Option, type OptionValue } from './tokens.ts';

interface Declared {
  name?: string;
  options?: Option[] | undefined;
  /** The options in their binary descriptor encoding. */
  optionBytes?: Uint8Array;
}

export interface FieldDescriptor extends Declared {
  number?: number;
  /** The field's label, such as `LABEL_REPEATED`. */
  label?: string;
  /**
   * The field's type, such as `TYPE_INT32`. For a message or enum field, it is undefined until type names have been
   * resolved.
   */
  type?: string | undefined;
  /** The name of the field's type. After name resolution, it is fully qualified and starts with a dot. */
  typeName?: string | undefined;
  extendee?: string | undefined;
  defaultValue?: string | undefined;
  jsonName?: string | undefined;
  oneofIndex?: number | undefined;
  proto3Optional?: boolean | undefined;
}

export interface Range {
  start?: number;
  /** The end of the range: exclusive for message field numbers, inclusive for enum values. */
  end?: number;
}

export interface DescriptorWithReservations extends Declared {
  reservedRange?: Range[];
  reservedName?: string[];
}

export interface EnumDescriptor extends DescriptorWithReservations {
  value?: (Declared & { number?: number })[];
}

export interface MessageDescriptor extends DescriptorWithReservations {
  field?: FieldDescriptor[];
  oneofDecl?: Declared[];
  nestedType?: MessageDescriptor[];
  enumType?: EnumDescriptor[];
  extension?: FieldDescriptor[];
  extensionRange?: Range[];
}

export interface ServiceDescriptor extends Declared {
  method?: (Declared & {
    inputType?: string;
    outputType?: string;
    clientStreaming?: boolean | undefined;
    serverStreaming?: boolean | undefined;
  })[];
}

export interface FileDescriptor extends Declared {
  package?: string | undefined;
  syntax?: string | undefined;
  /** The Protobuf edition, such as `EDITION_2023`. */
  edition?: string | undefined;
  dependency?: string[];
  publicDependency?: number[];
  weakDependency?: number[];
  messageType?: MessageDescriptor[];
  enumType?: EnumDescriptor[];
  service?: ServiceDescriptor[];
  extension?: FieldDescriptor[];
}

type Declarations = Required<Pick<FileDescriptor, 'messageType' | 'enumType' | 'service' | 'extension'>>;

/**
 * The options of all declarations in a file. In the text that is passed to protobufjs, options are replaced by a
 * placeholder `(_N)`, where N is an index into this table.
 */
export type OptionTable = readonly Option[][];

export function describe(objects: readonly protobuf.ReflectionObject[], table: OptionTable = []): Declarations {
  return {
    messageType: objects.filter((each) => each instanceof protobuf.Type).map((each) => describeMessage(each, table)),
    enumType: objects.filter((each) => each instanceof protobuf.Enum).map((each) => describeEnum(each, table)),
    service: objects.filter((each) => each instanceof protobuf.Service).map((each) => describeService(each, table)),
    extension: objects.filter((each) => each instanceof protobuf.Field).map((each) => describeField(each, table)),
  };
}

function optionsOf(placeholders: object | null | undefined, table: OptionTable): Option[] | undefined {
  const options = Object.keys(placeholders ?? {}).flatMap(
    (name) => table[Number(/^\(_(\d+)\)$/.exec(name)?.[1])] ?? [],
  );
  return options.length === 0 ? undefined : options;
}

export function isMapEntry(message: MessageDescriptor | undefined): boolean {
  return message?.options?.some(({ name, value }) => name === 'map_entry' && value === 'true') === true;
}

/**
 * Returns a field's scalar type as it is written in a `.proto` file. Returns `int32` for an enum, because the two are
 * encoded the same way.
 */
export function scalarOf({ type = '' }: FieldDescriptor): string {
  return type === 'TYPE_ENUM' ? 'int32' : type.slice('TYPE_'.length).toLowerCase();
}

/** Returns the package prefix that the full name of every type in the file starts with. */
export function scopeOf(file: FileDescriptor): string {
  return file.package === undefined ? '' : `.${file.package}`;
}

interface OptionOwner {
  readonly owner: Declared;
  /** The full name of the options message, such as `.google.protobuf.FieldOptions`. */
  readonly type: string;
  /** The innermost scope for resolving custom option names. */
  readonly scope: string;
}

/** All parts of a file that may have options. */
export function* optionOwners(file: FileDescriptor): Generator<OptionOwner> {
  const of = (kind: string, owners: readonly Declared[] | undefined, scope: string): OptionOwner[] =>
    (owners ?? []).map((owner) => ({ owner, type: `.google.protobuf.${kind}Options`, scope }));
  const outermost = scopeOf(file);
  yield* of('File', [file], outermost);
  yield* of('Service', file.service, outermost);
  for (const { method } of file.service ?? []) yield* of('Method', method, outermost);
  for (const [scope, { field, extension, oneofDecl, enumType, nestedType }] of scopesIn(file)) {
    yield* of('Message', nestedType, scope);
    yield* of('Field', [...(field ?? []), ...(extension ?? [])], scope);
    yield* of('Oneof', oneofDecl, scope);
    yield* of('Enum', enumType, scope);
    for (const { value } of enumType ?? []) yield* of('EnumValue', value, scope);
  }
}

/** Yields each scope in the file (the file itself and every message in it) together with its full name. */
export function* scopesIn(file: FileDescriptor): Generator<[string, MessageDescriptor]> {
  const scopes: [string, MessageDescriptor][] = [[scopeOf(file), { ...file, nestedType: file.messageType ?? [] }]];
  for (const [scope, message] of scopes) {
    yield [scope, message];
    for (const each of message.nestedType ?? []) scopes.push([`${scope}.${each.name}`, each]);
  }
}

export function camelCase(name: string): string {
  return name.replace(/_+(.?)/g, (_all, letter: string) => letter.toUpperCase());
}

function describeMessage(type: protobuf.Type, table: OptionTable): MessageDescriptor {
  const { messageType, enumType, extension } = describe(type.nestedArray, table);

  // In a descriptor, each proto3 optional field has a synthetic oneof, which must be listed after all explicitly
  // declared oneofs.
  const isOwn = (oneof: protobuf.OneOf): boolean => oneof.fieldsArray[0]?.options?.proto3_optional !== true;
  // Skip the synthetic oneofs that protobufjs creates for optional extension fields.
  const all = type.oneofsArray.filter((each) => each.fieldsArray[0]?.extend === undefined);
  const oneofs = [...all.filter(isOwn), ...all.filter((each) => !isOwn(each))];
  const indexes = new Map(oneofs.flatMap(({ oneof }, index) => oneof.map((name) => [name, index] as const)));

  const entries: MessageDescriptor[] = [];
  // protobufjs also lists an extension among the fields of the message that it extends.
  const declared = type.fieldsArray.filter((each) => each.declaringField === null);
  const field = declared.map((each): FieldDescriptor => {
    const described = describeField(each, table, indexes.get(each.name));
    if (!(each instanceof protobuf.MapField)) return described;

    // A descriptor represents a map as a repeated field of a synthetic entry message.
    const name = `${camelCase(`_${each.name}`)}Entry`;
    const key = { name: 'key', number: 1, label: 'LABEL_OPTIONAL', ...typeOf(each.keyType) };
    const value = { name: 'value', number: 2, label: 'LABEL_OPTIONAL', ...typeOf(each.type) };
    entries.push({ name, field: [key, value], options: [{ name: 'map_entry', value: 'true' }] });
    return { ...described, label: 'LABEL_REPEATED', ...typeOf(name) };
  });

  return {
    name: type.name,
    field,
    oneofDecl: oneofs.map(({ name, options }) => ({ name, options: optionsOf(options, table) })),
    nestedType: [...messageType, ...entries],
    enumType,
    extension,
    extensionRange: rangesOf(type.extensions, 1),
    ...reservedOf(type.reserved, 1),
    options: optionsOf(type.options, table),
  };
}

function describeField(field: protobuf.FieldBase, table: OptionTable, oneofIndex?: number): FieldDescriptor {
  const { name, id, extend } = field;
  const all = optionsOf(field.options, table);
  // `default` and `json_name` are written like options in a `.proto` file, but a descriptor stores them in fields of
  // their own.
  const [fallback, json] = ['default', 'json_name'].map((key) => all?.findLast((each) => each.name === key)?.value);
  const jsonName = json?.toString();
  const rule = 'rule' in field && typeof field.rule === 'string' ? field.rule : 'optional';
  const group = field.parent?.get(field.type);
  return {
    name,
    number: id,
    label: `LABEL_${rule.toUpperCase()}`,
    ...typeOf(field.type),
    ...(group instanceof protobuf.Type && 'group' in group && group.group === true && { type: 'TYPE_GROUP' }),
    extendee: extend,
    defaultValue: fallback === undefined ? undefined : defaultOf(fallback, field.type),
    jsonName: jsonName === camelCase(name) ? undefined : jsonName,
    oneofIndex,
    proto3Optional: field.options?.proto3_optional,
    options: all?.filter((each) => each.name !== 'default' && each.name !== 'json_name'),
  };
}

/**
 * Formats a field's default value the way a descriptor stores it: bytes are escaped, strings are not, and numbers use
 * their shortest decimal form.
 */
function defaultOf(value: OptionValue, type: string): string {
  if (Buffer.isBuffer(value)) return type === 'bytes' ? escaped(value, false) : value.toString();
  const number = Number(value);
  const isPlain = Number.isFinite(number) && !Object.is(number, -0);
  return String(integerOf(String(value)) ?? (isPlain ? number : value));
}

function typeOf(name: string): Pick<FieldDescriptor, 'type' | 'typeName'> {
  const isScalar = Object.hasOwn(protobuf.types.basic, name);
  return isScalar ? { type: `TYPE_${name.toUpperCase()}`, typeName: undefined } : { type: undefined, typeName: name };
}

function describeEnum(
  { name, values, valuesOptions, reserved, options }: protobuf.Enum,
  table: OptionTable,
): EnumDescriptor {
  const value = Object.entries(values).map(([symbol, number]) => ({
    name: symbol,
    number,
    options: optionsOf(valuesOptions?.[symbol], table),
  }));
  return { name, value, ...reservedOf(reserved, 0), options: optionsOf(options, table) };
}

function describeService({ name, methodsArray, options }: protobuf.Service, table: OptionTable): ServiceDescriptor {
  const method = methodsArray.map((each) => ({
    name: each.name,
    inputType: each.requestType,
    outputType: each.responseType,
    clientStreaming: each.requestStream || undefined,
    serverStreaming: each.responseStream || undefined,
    options: optionsOf(each.options, table),
  }));
  return { name, method, options: optionsOf(options, table) };
}

type Reserved = readonly (readonly number[] | string)[] | undefined;

function reservedOf(
  reserved: Reserved,
  beyond: number,
): Pick<DescriptorWithReservations, 'reservedRange' | 'reservedName'> {
  const reservedName = (reserved ?? []).filter((each) => typeof each === 'string');
  return { reservedRange: rangesOf(reserved, beyond), reservedName };
}

function rangesOf(ranges: Reserved, beyond: number): Range[] {
  return (ranges ?? []).flatMap((each) =>
    typeof each === 'string' ? [] : { start: each[0]!, end: each[1]! + beyond },
  );
}
