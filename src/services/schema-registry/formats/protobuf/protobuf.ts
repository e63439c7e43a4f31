import protobuf from 'protobufjs';
import { invalidValue } from '../../errors.ts';
import type { Incompatibility, ParsedSchema, Source } from '../format.ts';
import { parseValue } from '../json-tree.ts';
import { protobufProblems } from './compatibility.ts';
import { decodeProtobuf } from './decode.ts';
import { camelCase, type FileDescriptor, isMapEntry, type MessageDescriptor, scopeOf, scopesIn } from './descriptor.ts';
import { encodeProtobuf } from './encode.ts';
import { declaredNameOf, fieldsOf, jsonNameOf } from './fields.ts';
import { Linker } from './link.ts';
import { OptionCodec } from './options.ts';
import { parseFile } from './parse.ts';
import { printFile } from './print.ts';
import { decodeDescriptor, encodeDescriptor, identityOf } from './serialized.ts';
import { BUILT_IN_OPTIONS } from './standard-imports.ts';

/** The parsed and linked form of `BUILT_IN_OPTIONS`. It is created on first use and never modified. */
let builtIn: Linker | undefined;

export function parseProtobuf({ text: given, references }: Source): ParsedSchema {
  builtIn ??= linked(BUILT_IN_OPTIONS, []).linker;
  const isDescriptor = /^[A-Za-z0-9+/]+={0,2}$/.test(given);
  const text = isDescriptor ? textOf(decodeDescriptor(given), references, builtIn) : given;
  const { file, linker } = linked(text, references);
  const options = new OptionCodec([linker, builtIn]);
  options.encodeAll(file);
  return new ProtobufSchema(text, file, linker, options.skipped, identityOf(file, options.skipped, false));
}

function linked(text: string, references: Source['references']) {
  const parsed = parseFile(text);
  const linker = new Linker(references);
  linker.link(parsed);
  return { file: parsed.descriptor, linker };
}

/**
 * Converts a descriptor to `.proto` text. A descriptor identifies custom options only by field number, so their names
 * are filled in by a second pass after linking.
 */
function textOf(file: FileDescriptor, references: Source['references'], standard: Linker): string {
  const options = new OptionCodec([standard]);
  options.decodeAll(file);
  const text = printFile(file);
  if (options.skipped.length === 0) return text;
  const { linker } = linked(text, references);
  new OptionCodec([linker, standard]).decodeAll(file);
  return printFile(file);
}

function withEntriesLast(message: MessageDescriptor): MessageDescriptor {
  const nested = (message.nestedType ?? []).map(withEntriesLast);
  return { ...message, nestedType: nested.sort((a, b) => Number(isMapEntry(a)) - Number(isMapEntry(b))) };
}

/** A parsed Protobuf schema: a file descriptor and the declarations that its type names resolve to. */
class ProtobufSchema implements ParsedSchema {
  readonly text: string;
  readonly identity: string;
  readonly file: FileDescriptor;
  readonly declarations: Linker['declarations'];
  readonly #missingImports: ReadonlySet<string>;
  readonly #skippedOptions: readonly string[];
  readonly #root: protobuf.Root;
  #hasRenamedFields: boolean | undefined;

  constructor(text: string, file: FileDescriptor, linker: Linker, skippedOptions: readonly string[], identity: string) {
    const { declarations, root, missing } = linker;
    this.text = text;
    this.identity = identity;
    this.file = file;
    this.declarations = declarations;
    this.#missingImports = missing;
    this.#skippedOptions = skippedOptions;
    this.#root = root;
  }

  normalized() {
    // Move map entry types to the end, because clients that normalize a schema do not count them when computing the
    // index of a nested message.
    const isShifted = [...scopesIn(this.file)].some(([, { nestedType = [] }]) =>
      nestedType.some((each, at) => !isMapEntry(each) && isMapEntry(nestedType[at - 1])),
    );
    const messageType = (this.file.messageType ?? []).map(withEntriesLast);
    const text = isShifted ? printFile({ ...this.file, messageType }) : this.text;
    return { text, identity: identityOf(this.file, this.#skippedOptions, true) };
  }

  fieldNames(): string[] {
    return (this.file.messageType ?? []).flatMap(({ field = [] }) => field.map(({ name = '' }) => name));
  }

  problemsReading(writer: ParsedSchema): Incompatibility[] {
    if (!(writer instanceof ProtobufSchema)) throw new TypeError('the schemas have different formats');
    return protobufProblems(this, writer);
  }

  serialized(): string {
    return encodeDescriptor(this.file, this.#missingImports);
  }

  /**
   * Splits the bytes into the message type and the payload. The type is given by a prefix of message indexes: a count
   * followed by that many indexes. If the count is 0, or the prefix is invalid or absent (as in data from
   * `@kafkajs/confluent-schema-registry`), the first message type is used.
   */
  #split(bytes: Buffer): { readonly name: string; readonly data: Buffer } {
    const scope = scopeOf(this.file);
    const whole = { name: `${scope}.${this.file.messageType?.[0]?.name}`, data: bytes };
    if (bytes[0] === 0) return { ...whole, data: bytes.subarray(1) };
    const reader = protobuf.Reader.create(bytes);
    const next = (): number => (reader.pos < reader.len ? reader.sint32() : -1);
    const count = next();
    let name = scope;
    let messages = this.file.messageType;
    for (let level = 0; level < count; level++) {
      const message = messages?.[next()];
      if (message === undefined) return whole;
      name = `${name}.${message.name}`;
      messages = message.nestedType;
    }
    return count > 0 ? { name, data: bytes.subarray(reader.pos) } : whole;
  }

  messageIn(bytes: Buffer): string {
    return this.#split(bytes).name.slice(1);
  }

  decode(bytes: Buffer, maxLength: number): string {
    const { name, data } = this.#split(bytes);
    return decodeProtobuf(this.#type(name), data, maxLength, jsonNameOf);
  }

  decodeWithDeclaredNames(bytes: Buffer, maxLength: number): string | undefined {
    const { name, data } = this.#split(bytes);
    this.#hasRenamedFields ??= [...this.declarations.values()].some(({ message }) =>
      message?.field?.some(({ name = '', jsonName }) => (jsonName ?? camelCase(name)) !== name),
    );
    return this.#hasRenamedFields ? decodeProtobuf(this.#type(name), data, maxLength, declaredNameOf) : undefined;
  }

  cellTypes(field: string | undefined, message?: string): string[] {
    // Protobuf's JSON format accepts numbers as text.
    const type = fieldsOf(this.#message(message).type).byName.get(field ?? '')?.type;
    return type === 'bool' ? ['boolean'] : type === 'string' ? [type] : [];
  }

  encode(text: string, message?: string): Buffer {
    const { type, indexes } = this.#message(message);
    const writer = protobuf.Writer.create();
    for (const each of indexes.join() === '0' ? [0] : [indexes.length, ...indexes]) writer.sint32(each);
    encodeProtobuf(type, parseValue(text), writer);
    return Buffer.from(writer.finish());
  }

  /** Finds a message type by its name, with the indexes that identify it in an encoded value. */
  #message(given: string | undefined): { type: protobuf.Type; indexes: number[] } {
    const message = given || (this.file.messageType?.[0]?.name ?? '');
    const scope = scopeOf(this.file);
    const local = `.${message}`.startsWith(`${scope}.`) ? message.slice(scope.length) : message;
    let messages = this.file.messageType ?? [];
    const indexes = local.split('.').map((name) => {
      const index = messages.findIndex((each) => each.name === name);
      if (index < 0) throw invalidValue(`the schema has no message ${message}`);
      messages = messages[index]!.nestedType ?? [];
      return index;
    });
    return { type: this.#type(`${scope}.${local}`), indexes };
  }

  #type(fullName: string): protobuf.Type {
    this.#root.resolveAll();
    return this.#root.lookupType(fullName);
  }
}
