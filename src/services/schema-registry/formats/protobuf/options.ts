import protobuf from 'protobufjs';
import { checkDepth } from '../format.ts';
import { type FieldDescriptor, type FileDescriptor, isMapEntry, optionOwners, scalarOf } from './descriptor.ts';
import { INTEGERS, isInteger, WireType, wireTypeOf } from './fields.ts';
import type { Declaration, Linker } from './link.ts';
import { integerOf, type Option, type OptionValue } from './tokens.ts';

/** A field or extension of an option's message type. */
interface Member {
  /** The member's name, in the same format as `Option.name`. */
  readonly name: string;
  readonly field: FieldDescriptor;
  /** The member's message or enum type, or undefined if it is a scalar. */
  readonly type: Declaration | undefined;
}

const { LEN, START_GROUP, END_GROUP } = WireType;
const BOOLEANS = new Map([
  ...['true', 'True', 't', '1'].map((each) => [each, true] as const),
  ...['false', 'False', 'f', '0'].map((each) => [each, false] as const),
]);

/**
 * Converts Protobuf options between `.proto` text and their binary form in a descriptor. Options must be preserved
 * because clients depend on them. For example, a field-masking rule uses `(confluent.field_meta).tags` to find the
 * fields to mask.
 */
export class OptionCodec {
  /** Options that cannot be converted, because they are undeclared or their values do not match their type. */
  readonly skipped: string[] = [];
  readonly #linkers: readonly Linker[];
  readonly #members = new Map<string, ReadonlyMap<string | number, Member>>();

  /** @param linkers the linkers in which option declarations are looked up, in order of precedence */
  constructor(linkers: readonly Linker[]) {
    this.#linkers = linkers;
  }

  /**
   * Encodes the options of every declaration in the file into `optionBytes`. Equivalent options produce identical
   * bytes.
   */
  encodeAll(file: FileDescriptor): void {
    for (const { owner, type, scope } of optionOwners(file)) {
      const bytes = owner.options && this.#encode(owner.options, this.#declared(type), scope, owner.name);
      if (bytes?.length) owner.optionBytes = bytes;
    }
  }

  /** Decodes the `optionBytes` of every declaration in the file into `options`. */
  decodeAll(file: FileDescriptor): void {
    for (const { owner, type } of optionOwners(file)) {
      if (owner.optionBytes === undefined) continue;
      owner.options = this.#decode(protobuf.Reader.create(owner.optionBytes), this.#declared(type), 0);
    }
  }

  #encode(options: readonly Option[], type: Declaration, scope: string, place = ''): Buffer {
    const byMember = new Map<Member, OptionValue[]>();
    for (const { name, value } of options) {
      const member = this.#named(type, name, scope);
      if (member === undefined) this.#skip(scope, place, { name, value });
      else if (byMember.get(member)?.push(value) === undefined) byMember.set(member, [value]);
    }
    const parts: Buffer[][] = [];
    for (const [member, values] of [...byMember].sort(([a], [b]) => a.field.number! - b.field.number!)) {
      const isRepeated = member.field.label === 'LABEL_REPEATED';
      // Merge message values, because `(a).b = 1, (a).c = 2` sets two fields of the same message.
      const merged = values.every(Array.isArray) ? [values.flat()] : values.slice(-1);
      const items: Buffer[] = [];
      for (const value of isRepeated ? values : merged) items.push(this.#encodeField(member, value, scope, place));
      parts.push(isMapEntry(member.type?.message) ? items.sort(Buffer.compare) : items);
    }
    return Buffer.concat(parts.flat());
  }

  #encodeField({ name, field, type }: Member, value: OptionValue, scope: string, place: string): Buffer {
    const tag = (wireType: number): number => field.number! * 8 + wireType;
    const writer = protobuf.Writer.create();
    if (type?.message !== undefined && Array.isArray(value)) {
      const inner = this.#encode(value, type, scope, place);
      if (field.type !== 'TYPE_GROUP') return Buffer.from(writer.uint32(tag(LEN)).bytes(inner).finish());
      const end = protobuf.Writer.create().uint32(tag(END_GROUP));
      return Buffer.concat([writer.uint32(tag(START_GROUP)).finish(), inner, end.finish()]);
    }
    const scalar = scalarOf(field);
    const symbol = type?.enum?.value?.find((each) => each.name === value);
    const written = writeScalar(writer.uint32(tag(wireTypeOf(scalar))), scalar, symbol ? `${symbol.number}` : value);
    if (written !== undefined) return Buffer.from(written.finish());
    this.#skip(scope, place, { name, value });
    return Buffer.alloc(0);
  }

  #skip(scope: string, place: string, option: Option): void {
    const text = JSON.stringify([scope, place, option]);
    this.skipped.push(text);
  }

  /** Decodes options until the end of the input or of the current Protobuf group. */
  #decode(reader: protobuf.Reader, type: Declaration, depth: number): Option[] {
    const options: Option[] = [];
    while (reader.pos < reader.len) {
      checkDepth(depth);
      const tag = reader.uint32();
      const number = tag >>> 3;
      const wireType = tag & 7;
      if (wireType === END_GROUP) break;
      const member = this.#membersOf(type).get(number);
      if (member?.type?.message !== undefined && (wireType === LEN || wireType === START_GROUP)) {
        const inner = wireType === LEN ? protobuf.Reader.create(reader.bytes()) : reader;
        options.push({ name: member.name, value: this.#decode(inner, member.type, depth + 1) });
      } else if (member !== undefined && [LEN, wireTypeOf(scalarOf(member.field))].includes(wireType)) {
        for (const value of this.#scalars(reader, member, wireType)) options.push({ name: member.name, value });
      } else {
        this.skipped.push(`${type.fullName} ${number}`);
        reader.skipType(wireType, 0, number);
      }
    }
    return options;
  }

  /** Yields one value, or all values of a packed field. */
  *#scalars(reader: protobuf.Reader, { field, type }: Member, wireType: number): Generator<OptionValue> {
    const scalar = scalarOf(field);
    const symbols = type?.enum?.value ?? [];
    const end = wireType === wireTypeOf(scalar) ? reader.pos + 1 : reader.uint32() + reader.pos;
    while (reader.pos < end) {
      const value = readScalar(reader, scalar);
      yield symbols.find((each) => `${each.number}` === value)?.name ?? value;
    }
  }

  /**
   * Looks up a field or extension of `type` by name. Extension names are resolved from the innermost scope outwards.
   */
  #named(type: Declaration, name: string, scope: string): Member | undefined {
    const members = this.#membersOf(type);
    // Also try the name in brackets, because Java clients drop the brackets around some extension names when they
    // normalize a schema.
    if (!name.startsWith('[')) return members.get(name) ?? this.#named(type, `[${name}]`, scope);
    if (name.startsWith('[.')) return members.get(`[${name.slice(2)}`);
    for (let outer = scope; ; outer = outer.slice(0, outer.lastIndexOf('.'))) {
      const found = members.get(`[${`${outer}.${name.slice(1)}`.slice(1)}`);
      if (found !== undefined || outer === '') return found;
    }
  }

  /** A message's fields and extensions, keyed by both name and number. */
  #membersOf({ fullName, message, all }: Declaration): ReadonlyMap<string | number, Member> {
    const known = this.#members.get(fullName);
    if (known !== undefined) return known;
    const members = new Map<string | number, Member>();
    const add = (name: string, field: FieldDescriptor, types: Declaration['all']): void => {
      const member = { name, field, type: types.get(field.typeName ?? '') };
      members.set(name, member).set(field.number!, member);
    };
    for (const { declarations } of this.#linkers.toReversed()) {
      for (const each of declarations.get(fullName)?.extensions ?? []) add(each.extension, each.field, declarations);
    }
    // protobufjs uses camel case for the fields in Protobuf's standard files.
    const isStandard = fullName.startsWith('.google.protobuf.');
    for (const field of message?.field ?? []) {
      const name = isStandard ? field.name!.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`) : field.name!;
      add(field.type === 'TYPE_GROUP' ? field.typeName!.split('.').at(-1)! : name, field, all);
    }
    this.#members.set(fullName, members);
    return members;
  }

  #declared(fullName: string): Declaration {
    return this.#linkers.at(-1)!.declarations.get(fullName)!;
  }
}

/** Writes a scalar option value. Returns undefined if the value does not match the scalar type. */
function writeScalar(writer: protobuf.Writer, scalar: string, value: OptionValue): protobuf.Writer | undefined {
  if (scalar === 'string' || scalar === 'bytes') return Buffer.isBuffer(value) ? writer.bytes(value) : undefined;
  if (typeof value !== 'string') return undefined;
  if (scalar === 'bool') return BOOLEANS.has(value) ? writer.bool(BOOLEANS.get(value) === true) : undefined;
  const integer = integerOf(value);
  if (scalar === 'float' || scalar === 'double') {
    const number = Number(integer ?? value.replace(/inf(inity)?$/i, 'Infinity').replace(/f$/i, ''));
    return Number.isNaN(number) && !/^-?nan$/i.test(value) ? undefined : writer[scalar](number);
  }
  if (!isInteger(scalar) || integer === undefined) return undefined;
  const { bits, isSigned } = INTEGERS[scalar];
  if (integer !== (isSigned ? BigInt.asIntN : BigInt.asUintN)(bits, integer)) return undefined;
  return Reflect.apply(writer[scalar], writer, [bits === 32 ? Number(integer) : `${integer}`]);
}

function readScalar(reader: protobuf.Reader, scalar: string): OptionValue {
  if (scalar === 'bool') return `${reader.bool()}`;
  if (scalar === 'float' || scalar === 'double') return `${reader[scalar]()}`.replace('Infinity', 'inf').toLowerCase();
  return isInteger(scalar) ? `${reader[scalar]()}` : Buffer.from(reader.bytes());
}
