import protobuf from 'protobufjs';
import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import { invalidValue, RegistryError } from '../../errors.ts';
import type { PlainUse } from '../../wire.ts';
import { indexing } from '../bytes/json-index.ts';
import { type Output, ValueTooLargeError } from '../bytes/output.ts';
import type { Decode, Encode, Frame, Incompatibility, ParsedSchema, Source, StoredForm, ValueType } from '../format.ts';
import { protobufProblems } from './compatibility.ts';
import { Decoder } from './decode.ts';
import { camelCase, type FileDescriptor, isMapEntry, type MessageDescriptor, scopeOf, scopesIn } from './descriptor.ts';
import { encodeProtobuf } from './encode.ts';
import { lengthPrefixFrame } from './length-prefix.ts';
import { Linker } from './link.ts';
import { OptionCodec } from './options.ts';
import { parseFile } from './parse.ts';
import { type MessagePlan, planOf } from './plan.ts';
import { printFile } from './print.ts';
import { decodeDescriptor, encodeDescriptor, identityOf } from './serialized.ts';
import { BUILT_IN_OPTIONS } from './standard-imports.ts';
import { messageType } from './value-type.ts';
import { aimed, type Span } from './wire-fields.ts';

/** The parsed and linked form of `BUILT_IN_OPTIONS`. It is created on first use and never modified. */
let builtIn: Linker | undefined;

export function parseProtobuf({ text: given, references }: Source): ParsedSchema {
  builtIn ??= linked(BUILT_IN_OPTIONS, []).linker;
  const isDescriptor = /^[A-Za-z0-9+/]+={0,2}$/.test(given);
  const text = isDescriptor ? textOf(decodeDescriptor(given), references, builtIn) : given;
  const { file, linker } = linked(text, references);
  const options = new OptionCodec([linker, builtIn]);
  options.encodeAll(file);
  return new ProtobufSchema(text, file, linker, options.skipped);
}

function linked(text: string, references: Source['references']) {
  const file = parseFile(text);
  const linker = new Linker(references);
  linker.link(file);
  return { file, linker };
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
  readonly file: FileDescriptor;
  readonly declarations: Linker['declarations'];
  readonly #text: string;
  readonly #missingImports: ReadonlySet<string>;
  readonly #skippedOptions: readonly string[];
  readonly #plans = new Map<MessageDescriptor, MessagePlan>();
  #hasRenamedFields: boolean | undefined;

  constructor(text: string, file: FileDescriptor, linker: Linker, skippedOptions: readonly string[]) {
    this.#text = text;
    this.file = file;
    this.declarations = linker.declarations;
    this.#missingImports = linker.missing;
    this.#skippedOptions = skippedOptions;
  }

  stored(isNormalized: boolean): StoredForm {
    // Move map entry types to the end, because clients that normalize a schema do not count them when computing the
    // index of a nested message.
    const isShifted = [...scopesIn(this.file)].some(([, { nestedType = [] }]) =>
      nestedType.some((each, at) => !isMapEntry(each) && isMapEntry(nestedType[at - 1])),
    );
    const messageType = (this.file.messageType ?? []).map(withEntriesLast);
    const text = isNormalized && isShifted ? printFile({ ...this.file, messageType }) : this.#text;
    return { text, identity: identityOf(this.file, this.#skippedOptions, isNormalized) };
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

  messageTypes(): string[] {
    return (this.file.messageType ?? []).map(({ name }) => `${scopeOf(this.file)}.${name}`.slice(1));
  }

  plainMessageType(given: string | undefined): string {
    const names = this.messageTypes();
    if (!given && names.length > 1) throw invalidValue(`name one of the schema's message types: ${names.join(', ')}`);
    return this.#message(given).plan.fullName;
  }

  frame(message: string | undefined): Frame {
    return lengthPrefixFrame(this.#message(message).plan);
  }

  decoder(output: Output, plain?: PlainUse): Decode {
    return this.#decoder(new Decoder(output, false), plain);
  }

  declaredNamesDecoder(output: Output, plain?: PlainUse): Decode | undefined {
    this.#hasRenamedFields ??= [...this.declarations.values()].some(({ message }) =>
      message?.field?.some(({ name = '', jsonName }) => (jsonName ?? camelCase(name)) !== name),
    );
    return this.#hasRenamedFields ? this.#decoder(new Decoder(output, true), plain) : undefined;
  }

  #decoder(decoder: Decoder, plain: PlainUse | undefined): Decode {
    const plainPlan = plain && this.#message(plain.message).plan;
    const reader = protobuf.Reader.create(Buffer.alloc(0));
    return (bytes, start, end) => {
      const whole = { bytes, start, end };
      try {
        aimed(reader, whole);
        const plan = plainPlan ?? this.#planAt(this.#readPath(reader, whole));
        decoder.message(plan, { bytes, start: reader.pos, end }, 0);
        return plan.fullName;
      } catch (cause) {
        if (cause instanceof RegistryError || cause instanceof ValueTooLargeError) throw cause;
        // The reader's own messages have positions in the whole batch.
        throw invalidValue('it is not valid Protobuf', cause);
      }
    };
  }

  /**
   * Reads the prefix of message indexes: a count followed by that many indexes. Returns the messages that they select,
   * outermost first, and leaves the reader at the payload. If the count is 0, or the prefix is invalid or absent (as in
   * data from `@kafkajs/confluent-schema-registry`), the first message type is used.
   */
  #readPath(reader: protobuf.Reader, { bytes, start }: Span): MessageDescriptor[] {
    const next = (): number => (reader.pos < reader.len ? reader.sint32() : -1);
    const count = next();
    const path: MessageDescriptor[] = [];
    while (path.length < count) {
      const message = (path.length === 0 ? this.file.messageType : path.at(-1)!.nestedType)?.[next()];
      if (message === undefined) break;
      path.push(message);
    }
    if (count > 0 && path.length === count) return path;

    if (count !== 0 || bytes[start] !== 0) reader.pos = start;
    const first = this.file.messageType?.[0];
    if (first === undefined) throw invalidValue('the schema has no message');
    return [first];
  }

  valueType(message?: string): ValueType {
    return messageType(this.#message(message).plan);
  }

  encoder(output: Output, message?: string, isPlain = false): Encode {
    let found: { plan: MessagePlan; prefix: number[] } | undefined;
    return indexing((json) => {
      found ??= this.#message(message);
      if (!isPlain) for (const each of found.prefix) output.zigzag(each);
      encodeProtobuf(found.plan, json, output);
    });
  }

  /** Finds a message type by its name, with the prefix that identifies it in an encoded value. */
  #message(given: string | undefined): { plan: MessagePlan; prefix: number[] } {
    const message = given || (this.file.messageType?.[0]?.name ?? '');
    const scope = scopeOf(this.file);
    const local = `.${message}`.startsWith(`${scope}.`) ? message.slice(scope.length) : message;
    const path: MessageDescriptor[] = [];
    const indexes = local.split('.').map((name) => {
      const messages = (path.length === 0 ? this.file.messageType : path.at(-1)!.nestedType) ?? [];
      const index = messages.findIndex((each) => each.name === name);
      if (index < 0) throw invalidValue(`the schema has no message ${message}`);
      path.push(messages[index]!);
      return index;
    });
    return { plan: this.#planAt(path), prefix: indexes.join() === '0' ? [0] : [indexes.length, ...indexes] };
  }

  #planAt(path: readonly MessageDescriptor[]): MessagePlan {
    return getOrInsert(this.#plans, path.at(-1)!, () => {
      const fullName = [scopeOf(this.file), ...path.map(({ name }) => name)].join('.');
      return planOf(this.declarations.get(fullName)!);
    });
  }
}
