/**
 * Handles serialized `FileDescriptorProto`s. Clients exchange them in base64, and the registry compares them to detect
 * equivalent files.
 */
import { createHash } from 'node:crypto';
import { createRequire } from 'node:module';
import protobuf from 'protobufjs';
import { invalidSchema, messageOf } from '../../errors.ts';
import {
  type DescriptorWithReservations,
  type EnumDescriptor,
  type FieldDescriptor,
  type FileDescriptor,
  isMapEntry,
  type MessageDescriptor,
  type Range,
} from './descriptor.ts';

const require = createRequire(import.meta.url);

/**
 * The types from `descriptor.proto`, with each `options` field replaced by a raw `optionBytes` field, because
 * protobufjs would otherwise drop custom options.
 */
const TYPES = protobuf.Root.fromJSON(
  JSON.parse(JSON.stringify(require('protobufjs/google/protobuf/descriptor.json')), (key, value) => {
    if (key !== 'fields' || value.options === undefined) return value;
    const { options, ...others } = value;
    return { ...others, optionBytes: { type: 'bytes', id: options.id } };
  }),
);

export function decodeDescriptor(base64: string): FileDescriptor {
  const type = TYPES.lookupType('FileDescriptorProto');
  try {
    return type.toObject(type.decode(Buffer.from(base64, 'base64')), { enums: String, longs: String });
  } catch (cause) {
    throw invalidSchema(`it is neither a .proto file nor a descriptor in base64: ${messageOf(cause)}`, cause);
  }
}

/** Returns the files of a `FileDescriptorSet`, as `protoc --descriptor_set_out` and `buf build` write it. */
export function splitDescriptorSet(bytes: Buffer): { name: string; descriptor: FileDescriptor; base64: string }[] {
  const type = TYPES.lookupType('FileDescriptorSet');
  let files: (FileDescriptor & { name?: string })[];
  try {
    files = type.toObject(type.decode(bytes), { enums: String, longs: String }).file ?? [];
  } catch (cause) {
    throw invalidSchema(`it is not a descriptor set: ${messageOf(cause)}`, cause);
  }
  if (files.length === 0) throw invalidSchema('it is not a descriptor set: it has no files');
  return files.map((descriptor) => ({
    name: descriptor.name ?? '',
    descriptor,
    base64: Buffer.from(bytesOf(descriptor)).toString('base64'),
  }));
}

/** @param missing unresolved imports to omit, because a client could not build a descriptor with them */
export function encodeDescriptor(file: FileDescriptor, missing: ReadonlySet<string>): string {
  const imports = withImports(
    file,
    (file.dependency ?? []).filter((path) => !missing.has(path)),
  );
  const syntax = file.syntax === 'proto2' ? undefined : file.syntax;
  return Buffer.from(bytesOf({ ...imports, name: 'default', syntax })).toString('base64');
}

/**
 * Computes a hash that identifies a file. It ignores the order of imports and the position of oneofs, because Java
 * clients change both when they print a schema.
 * @param skipped the options that could not be encoded
 * @param isNormalized whether to also ignore the order of fields, enum values and ranges, and whether map entry types
 * are declared explicitly
 */
export function identityOf(file: FileDescriptor, skipped: readonly string[], isNormalized: boolean): string {
  const { messageType = [], enumType = [], ...rest } = withImports(file, [...new Set(file.dependency)].sort());
  const digest = createHash('sha256').update(JSON.stringify(skipped.toSorted()));
  const add = (part: FileDescriptor) => digest.update(bytesOf(part));
  add(isNormalized ? { ...rest, extension: byNumber(rest.extension) } : rest);
  for (const each of messageType) {
    add({ messageType: [isNormalized ? normalizedMessage(each) : withOneofsLast(each)] });
  }
  for (const each of enumType) {
    add({ enumType: [isNormalized ? normalizedEnum(each) : each] });
  }
  return digest.digest('base64');
}

function bytesOf(descriptor: FileDescriptor): Uint8Array {
  const type = TYPES.lookupType('FileDescriptorProto');
  return type.encode(type.fromObject(descriptor)).finish();
}

function withImports(file: FileDescriptor, dependency: string[]): FileDescriptor {
  const moved = (indexes: readonly number[] = []): number[] => {
    const paths = new Set(indexes.map((at) => file.dependency?.[at]));
    return dependency.flatMap((path, at) => (paths.has(path) ? at : []));
  };
  return {
    ...file,
    dependency,
    publicDependency: moved(file.publicDependency),
    weakDependency: moved(file.weakDependency),
  };
}

function withOneofsLast(message: MessageDescriptor): MessageDescriptor {
  const rank = ({ oneofIndex = -1, proto3Optional }: FieldDescriptor): number => (proto3Optional ? -1 : oneofIndex);
  return {
    ...message,
    field: (message.field ?? []).toSorted((a, b) => rank(a) - rank(b)),
    nestedType: (message.nestedType ?? []).map(withOneofsLast),
  };
}

function normalizedMessage(message: MessageDescriptor): MessageDescriptor {
  const { nestedType = [], oneofDecl = [], enumType = [] } = message;
  const entries = new Map(nestedType.filter(isMapEntry).map((each) => [each.name, each]));
  const fields = byNumber(message.field);
  const oneofs = [...new Set(fields.flatMap((each) => each.oneofIndex ?? []))];
  const normalizedField = (field: FieldDescriptor): FieldDescriptor => {
    const entry = entries.get(field.typeName?.split('.').at(-1));
    return {
      ...field,
      typeName: entry ? `map<${byNumber(entry.field).map((each) => each.typeName ?? each.type)}>` : field.typeName,
      oneofIndex: field.oneofIndex === undefined ? undefined : oneofs.indexOf(field.oneofIndex),
    };
  };
  return {
    ...withSortedReservations(message),
    field: fields.map(normalizedField),
    oneofDecl: oneofs.map((at) => oneofDecl[at] ?? {}),
    nestedType: nestedType.filter((each) => !isMapEntry(each)).map(normalizedMessage),
    enumType: enumType.map(normalizedEnum),
    extension: byNumber(message.extension),
    extensionRange: byStart(message.extensionRange),
  };
}

function normalizedEnum(type: EnumDescriptor): EnumDescriptor {
  const byName = type.value?.toSorted((a, b) => (a.name! < b.name! ? -1 : 1));
  return { ...withSortedReservations(type), value: byNumber(byName) };
}

function withSortedReservations<T extends DescriptorWithReservations>(type: T): T {
  return { ...type, reservedRange: byStart(type.reservedRange), reservedName: type.reservedName?.toSorted() };
}

function byNumber<T extends { number?: number }>(all: readonly T[] = []): T[] {
  return all.toSorted((a, b) => a.number! - b.number!);
}

function byStart(all: readonly Range[] = []): Range[] {
  return all.toSorted((a, b) => a.start! - b.start!);
}
