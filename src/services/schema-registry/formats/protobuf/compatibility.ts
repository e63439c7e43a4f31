/**
 * Checks compatibility according to Protobuf's rules for updating a message type
 * (https://protobuf.dev/programming-guides/proto3/#updating). The results and error type names match those of
 * Confluent's registry.
 */
import { Comparison, type Incompatibility, problem } from '../format.ts';
import { type FieldDescriptor, type FileDescriptor, isMapEntry, scopeOf } from './descriptor.ts';
import type { Declaration } from './link.ts';

type Messages = Comparison<Declaration>;

export interface LinkedFile {
  readonly file: FileDescriptor;
  readonly declarations: ReadonlyMap<string, Declaration>;
}

/** A field and its containing message. */
interface Member {
  readonly field: FieldDescriptor;
  readonly owner: Declaration;
  readonly oneof: string | undefined;
}

/** Groups of field types that have compatible wire encodings. */
const GROUPS = [/^TYPE_(U?INT\d+|BOOL|ENUM)$/, /SINT/, /FIXED32/, /FIXED64/, /STRING|BYTES/, /FLOAT/, /DOUBLE/];

export function protobufProblems(reader: LinkedFile, writer: LinkedFile): Incompatibility[] {
  const messages: Messages = new Comparison((...pair) => compare(messages, ...pair));
  const problems: Incompatibility[] = [];
  if (reader.file.package !== writer.file.package) {
    problems.push(problem('PACKAGE_CHANGED', '#', 'The package differs between {reader} and {writer}'));
  }
  for (const written of writer.declarations.values()) {
    if (written.file !== writer.file || kindOf(written) !== 'message') continue;
    const name = localName(written);
    const read = reader.declarations.get(scopeOf(reader.file) + name);
    const path = `#${name.replaceAll('.', '/')}`;
    if (read?.file === reader.file && read.message !== undefined) problems.push(...messages.of(read, written, path));
    else problems.push(problem('MESSAGE_REMOVED', path, 'A message type in {writer} is missing from {reader}'));
  }
  return problems;
}

function compare(messages: Messages, reader: Declaration, writer: Declaration): Incompatibility[] {
  const now = membersOf(reader);
  const before = membersOf(writer);
  const problems = mergedOneofs(now, before);
  // Find the oneofs that still exist in the reader schema. Removing an entire oneof is a compatible change, so only
  // these need to be checked.
  const remaining = new Set([...now].flatMap(([number, { oneof }]) => [oneof, before.get(number)?.oneof]));
  for (const [number, written] of before) {
    const { field, oneof } = written;
    const read = now.get(number);
    const why = `The field ${field.name} of {writer} is missing in {reader}`;
    if (read !== undefined) {
      problems.push(...fieldProblems(messages, read, written, `/${number}`));
    } else if (field.label === 'LABEL_REQUIRED') {
      problems.push(problem('REQUIRED_FIELD_REMOVED', `/${number}`, why));
    } else if (oneof !== undefined && remaining.has(oneof)) {
      problems.push(problem('ONEOF_FIELD_REMOVED', `/${oneof}/${number}`, why));
    }
  }
  for (const [number, { field }] of now) {
    if (field.label !== 'LABEL_REQUIRED' || before.has(number)) continue;
    problems.push(
      problem('REQUIRED_FIELD_ADDED', `/${number}`, `The field ${field.name} of {reader} is missing in {writer}`),
    );
  }
  return problems;
}

/** Finds oneofs in the reader schema that combine fields which the writer can set at the same time. */
function mergedOneofs(now: ReadonlyMap<number, Member>, before: ReadonlyMap<number, Member>): Incompatibility[] {
  const origins = new Map<string, Set<string | number>>();
  for (const [number, { oneof }] of now) {
    if (oneof === undefined || !before.has(number)) continue;
    origins.set(oneof, (origins.get(oneof) ?? new Set<string | number>()).add(before.get(number)?.oneof ?? number));
  }
  return [...origins].flatMap(([oneof, from]) => {
    const plain = [...from].filter((each) => typeof each === 'number');
    const type = plain.length > 1 ? 'MULTIPLE_FIELDS_MOVED_TO_ONEOF' : 'FIELD_MOVED_TO_EXISTING_ONEOF';
    return from.size > 1
      ? problem(type, `/${oneof}`, 'A oneof in {reader} groups fields that {writer} allows to be set at the same time')
      : [];
  });
}

function fieldProblems(messages: Messages, read: Member, written: Member, path: string): Incompatibility[] {
  const [type, before] = [read, written].map(({ field, owner }) => owner.all.get(field.typeName ?? ''));
  const changed = (name: string, what = 'type') => [
    problem(name, path, `The ${what} of the field ${read.field.name} differs between {reader} and {writer}`),
  ];
  if (kindOf(type) !== kindOf(before)) return changed('FIELD_KIND_CHANGED');
  if (type?.message === undefined || before === undefined) {
    const [group, groupBefore] = [read, written].map(({ field }) => GROUPS.find((each) => each.test(field.type ?? '')));
    if (group !== groupBefore) return changed('FIELD_SCALAR_KIND_CHANGED');
    const label = writtenLabel(read);
    const labelBefore = writtenLabel(written);
    const isSame = label === undefined || labelBefore === undefined || label === labelBefore;
    return isSame || group?.test('STRING') === true ? [] : changed('FIELD_NUMERIC_LABEL_CHANGED', 'label');
  }
  if (kindOf(type) === 'map') return messages.of(type, before, path);
  if (localName(type) !== localName(before)) return changed('FIELD_NAMED_TYPE_CHANGED');
  // Only imported message types need to be compared here; those declared in the schema's own file are compared
  // separately.
  const isImported = type.file !== read.owner.file || before.file !== written.owner.file;
  const isInImport = read.owner.file !== firstFile(read.owner);
  return (!isImported && !isInImport) || messages.fits(type, before) ? [] : changed('FIELD_NAMED_TYPE_CHANGED');
}

/** Returns the schema's own file, as opposed to an imported one. Its declarations are always listed first. */
function firstFile({ all }: Declaration): FileDescriptor | undefined {
  return all.values().next().value?.file;
}

/**
 * Returns the label (such as optional or repeated) that is written in the schema, or undefined if the field has no
 * explicit label.
 */
function writtenLabel({ field, owner, oneof }: Member): string | undefined {
  const isImplicit =
    field.label === 'LABEL_OPTIONAL' && owner.file.syntax !== 'proto2' && field.proto3Optional !== true;
  return isImplicit || oneof !== undefined ? undefined : field.label;
}

/** A message's fields, keyed by field number. */
function membersOf(owner: Declaration): Map<number, Member> {
  const { field: fields = [], oneofDecl = [] } = owner.message ?? {};
  return new Map(
    fields.map((field) => {
      const oneof = field.proto3Optional === true ? undefined : oneofDecl[field.oneofIndex ?? -1]?.name;
      return [field.number ?? 0, { field, owner, oneof }];
    }),
  );
}

function kindOf(type: Declaration | undefined): 'scalar' | 'map' | 'message' {
  if (type?.message === undefined) return 'scalar';
  return isMapEntry(type.message) ? 'map' : 'message';
}

/** Returns the full name of a declaration without the package prefix. */
function localName({ fullName, file }: Declaration): string {
  return fullName.slice(scopeOf(file).length);
}
