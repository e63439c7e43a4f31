/**
 * Defines the sandbox tasks that do all processing of schemas and values (ADR 0076). Inputs and outputs are plain data.
 * The size of every output is limited, because it is copied on the main thread.
 */

import { createHash } from 'node:crypto';
import { bufferOf } from '../../common/collections/kept-copy.ts';
import type { Task } from '../../common/platform/workers/sandbox.ts';
import type { TaskCache } from '../../common/platform/workers/task-cache.ts';
import { abridged } from '../../common/text/wording.ts';
import { invalidSchema, messageOf, RegistryError } from './errors.ts';
import { parseAvro } from './formats/avro/avro.ts';
import { Output, ValueTooLargeError } from './formats/bytes/output.ts';
import { type ConversionOptions, Converter } from './formats/conversion.ts';
import type { Incompatibility, ParsedSchema, Source } from './formats/format.ts';
import { parseJsonSchema } from './formats/json/json.ts';
import { PlainLayout } from './formats/plain.ts';
import { parseProtobuf } from './formats/protobuf/protobuf.ts';
import { fitSample, type SampleFit } from './formats/sample-fit.ts';
import { countOf, type Packed, unpack } from './packed.ts';
import type { Framing, PlainUse, UsedSchema } from './wire.ts';

const FORMATS = new Map([
  ['JSON', parseJsonSchema],
  ['PROTOBUF', parseProtobuf],
  ['AVRO', parseAvro],
]);
export const SCHEMA_TYPES = [...FORMATS.keys()];

/**
 * The maximum length of a printed schema. It can be much longer than its source, because a long namespace is repeated
 * wherever a type is used.
 */
const MAX_PRINTED_LENGTH = 4 * 1024 * 1024;
const MAX_MESSAGE_LENGTH = 4096;
/** This is shorter, because every value of a batch can have a reason why it was not decoded. */
const MAX_REASON_LENGTH = 200;
/** The approximate memory usage of a parsed schema, per source character. */
const BYTES_PER_CHARACTER = 20;
/** The JSON text of a small value may have at most `MIN_TEXT_BYTES`, plus this many for each byte of the encoded value. */
const GROWTH = 64;
const MIN_TEXT_BYTES = 16 * 1024;
/** Protobuf's JSON text may be this many times as long, because default values take no bytes in the encoded value. */
const PROTOBUF_FACTOR = 4;

export interface SchemaSource extends Pick<Source, 'text' | 'references'> {
  readonly type: string;
}

/**
 * Selects the form of a schema from which its comparison key is computed. `resolved` means an Avro schema with its
 * references inlined.
 */
export type IdentityKind = 'plain' | 'normalized' | 'resolved';

export interface EncodeFailure {
  readonly kind: 'notJson' | 'tooLarge' | 'misfit';
  readonly why: string;
}

interface PrepareInput {
  readonly source: SchemaSource;
  readonly normalize: boolean;
  /** Whether to validate the schema as a subject's next version. */
  readonly isNew: boolean;
  /**
   * The subject's previous version. Flaws that it already has are tolerated in the new schema; otherwise a flawed
   * schema accepted by another registry could never be evolved.
   */
  readonly previous: SchemaSource | undefined;
}

/** Validates a schema, and returns the text to store together with its comparison key. */
export const prepareSchema = task('prepare', ({ source, normalize, isNew, previous }: PrepareInput, cache) => {
  const tolerated = (): string[] => {
    try {
      return (previous && parsed(previous, cache).flaws?.()) ?? [];
    } catch {
      // If the previous version cannot be parsed, tolerate no flaws in the new one.
      return [];
    }
  };
  const schema = isNew ? parse(source, { isNew, tolerated }) : parsed(source, cache);
  const { text, identity, verbatim = text } = schema.stored(normalize);
  return {
    text: printed(text),
    identity: digest(identity),
    verbatim: verbatim === text ? undefined : printed(verbatim),
  };
});

export const identifySchema = task('identify', (input: { source: SchemaSource; kind: IdentityKind }, cache) => {
  const schema = parsed(input.source, cache);
  if (input.kind === 'resolved' && schema.resolved) return digest(schema.resolved(true));
  return digest(schema.stored(input.kind !== 'plain').identity);
});

/** Prints a schema in the requested format. Returns undefined if the schema type does not support that format. */
export const formatSchema = task(
  'format',
  (input: { source: SchemaSource; format: 'serialized' | 'resolved' }, cache) => {
    const schema = parsed(input.source, cache);
    const text = input.format === 'serialized' ? schema.serialized?.() : schema.resolved?.(false);
    return text && printed(text);
  },
);

/**
 * Compares the comma-separated reserved field names of a schema (`now`) and its previous version (`before`). Returns
 * the names that are no longer reserved, and the reserved names that top-level fields use.
 */
export const checkReserved = task(
  'reserved',
  (input: { source: SchemaSource; now: string; before: string; maxNames: number }, cache) => {
    const reserved = new Set(namesIn(input.now));
    const removed: string[] = [];
    for (const name of namesIn(input.before)) {
      if (removed.length === input.maxNames) break;
      if (!reserved.has(name)) removed.push(name);
    }
    const used = parsed(input.source, cache)
      .fieldNames()
      .filter((name) => reserved.has(name));
    return { removed, used: used.slice(0, input.maxNames) };
  },
);

/** Iterates over a comma-separated list, which can have millions of entries. */
function* namesIn(list: string): Generator<string> {
  for (let start = 0; start < list.length;) {
    const comma = list.indexOf(',', start);
    const end = comma < 0 ? list.length : comma;
    const name = list.slice(start, end).trim();
    if (name !== '') yield name;
    start = end + 1;
  }
}

export const compareSchemas = task(
  'compare',
  (input: { reader: SchemaSource; writer: SchemaSource; maxProblems: number }, cache): Incompatibility[] => {
    const problems = parsed(input.reader, cache).problemsReading(parsed(input.writer, cache));
    return problems
      .slice(0, input.maxProblems)
      .map(({ type, path, why }) => ({ type, path: cut(path), why: cut(why) }));
  },
);

/** Checks how a plain schema is used. For Protobuf, returns the full name of the message type. */
export const plainMessageType = task(
  'plain-message-type',
  (input: PlainUse & { source: SchemaSource }, cache) => new PlainLayout(parsed(input.source, cache), input).message,
);

/** Tries a schema on keys or values that have no schema ID. */
export const fitValues = task('fit', (input: PlainUse & { source: SchemaSource; values: Packed }, cache): SampleFit => {
  const fit = fitSample(parsed(input.source, cache), input, unpack(input.values));
  return { ...fit, schemaType: input.source.type };
});

interface DecodeInput {
  readonly source: SchemaSource;
  /** Set if the values have no schema ID. */
  readonly plain?: PlainUse | undefined;
  readonly values: Packed;
  /** The size of the schema ID at the start of each value. */
  readonly prefixBytes: Uint8Array;
  /** The limit on the JSON text of one value, however large the value is. */
  readonly maxTextBytes: number;
  /** Decoding stops after the value that brings the text to this size, including the text of values that failed. */
  readonly budgetBytes: number;
  readonly isSearch: boolean;
}

export interface DecodedValues {
  /** The JSON text of the first values. It is empty if the value does not match the schema, or exceeds its limit. */
  readonly texts: Packed;
  /** Protobuf only, and only for a search: the JSON texts with the fields' declared names. */
  readonly declared: Packed | undefined;
  /** The Protobuf message type and the framing, by the index of each value that differs in them from the one before. */
  readonly uses: ReadonlyMap<number, Pick<UsedSchema, 'message' | 'framing'>>;
  /** Why a value was not decoded, by its index. */
  readonly failures: ReadonlyMap<number, string>;
}

/** Decodes values to JSON text: at least one, and then as many as fit the budget. */
export const decodeValues = task('decode', decodeBatch, ({ texts }) => [texts.bytes.buffer]);

function decodeBatch(input: DecodeInput, cache: TaskCache): DecodedValues {
  const { source, values, prefixBytes, maxTextBytes } = input;
  const schema = parsed(source, cache);
  const factor = source.type === 'PROTOBUF' ? PROTOBUF_FACTOR : 1;
  const bytes = bufferOf(values.bytes);
  const texts = new Results(Math.min(3 * bytes.length, input.budgetBytes));
  const declared = new Results(0);
  const plain = input.plain && new PlainLayout(schema, input.plain);
  plain?.learnFrom(bytes, values.bounds);
  const decode = schema.decoder(texts.output, plain);
  const decodeDeclared = input.isSearch ? schema.declaredNamesDecoder?.(declared.output, plain) : undefined;
  const uses = new Map<number, Pick<UsedSchema, 'message' | 'framing'>>();
  const failures = new Map<number, string>();

  let last: PlainUse = {};
  for (let index = 0, spentBytes = 0; index < countOf(values) && spentBytes < input.budgetBytes; index++) {
    const start = values.bounds[index]! + prefixBytes[index]!;
    const end = values.bounds[index + 1]!;
    const maxBytes = Math.min(factor * (MIN_TEXT_BYTES + GROWTH * (end - start)), maxTextBytes);
    texts.output.limitTo(maxBytes);
    declared.output.limitTo(maxBytes);

    let isDecoded = true;
    try {
      const dataStart = plain?.dataStart(bytes, start, end) ?? start;
      const message = decode(bytes, dataStart, end);
      texts.output.checkLimit();
      decodeDeclared?.(bytes, dataStart, end);

      const framing = dataStart > start ? plain?.frame?.name : undefined;
      if (message !== last.message || framing !== last.framing) {
        uses.set(index, { message, ...(framing && { framing }) });
        last = { message, framing };
      }
    } catch (cause) {
      const why = plain?.frame?.whyForeign?.(bytes, start, end) ?? messageOf(cause);
      failures.set(index, abridged(why, MAX_REASON_LENGTH));
      isDecoded = false;
    }

    spentBytes += 2 * maxBytes - texts.output.bytesLeft - declared.output.bytesLeft;
    texts.endValue(isDecoded);
    declared.endValue(isDecoded);
  }
  return { texts: texts.packed(), declared: decodeDeclared && declared.packed(), uses, failures };
}

interface EncodeInput {
  readonly source: SchemaSource;
  readonly message: string | undefined;
  readonly framing?: Framing | undefined;
  /** The values as JSON text. */
  readonly values: Packed;
  /** The schema ID to put before each value, which is empty for a plain schema. It does not count towards `maxBytes`. */
  readonly prefix: readonly number[];
  /** The limit on the total encoded size. */
  readonly maxBytes: number;
  /** Whether to continue after a value that does not fit the schema. */
  readonly continues?: boolean | undefined;
  readonly conversion?: ConversionOptions | undefined;
}

export interface EncodedValues {
  /** A value that failed is empty. */
  readonly values: Packed;
  /** The failures, by the index of the value. */
  readonly failures: ReadonlyMap<number, EncodeFailure>;
  readonly changedKeys: Converter['changedKeys'];
}

/** Encodes JSON values with a schema. The results end with the first failure, unless `continues` is set. */
export const encodeValues = task('encode', encodeBatch, ({ values }) => [values.bytes.buffer]);

function encodeBatch(input: EncodeInput, cache: TaskCache): EncodedValues {
  const { values } = input;
  const schema = parsed(input.source, cache);
  const plain = input.prefix.length === 0 ? new PlainLayout(schema, input) : undefined;
  const json = bufferOf(values.bytes);
  const prefix = Buffer.from(input.prefix);
  const results = new Results(json.length + countOf(values) * prefix.length);
  const { output } = results;
  const converter = new Converter(input.conversion);
  const encodeAsGiven = schema.encoder(output, input.message, plain !== undefined);
  const encode = converter.around(encodeAsGiven, output, () => schema.valueType(input.message));

  const failures = new Map<number, EncodeFailure>();
  for (let index = 0, bytesLeft = input.maxBytes; index < countOf(values); index++) {
    try {
      output.limitTo(prefix.length + bytesLeft);
      output.copy(prefix);
      const start = output.length;
      encode(json, values.bounds[index]!, values.bounds[index + 1]!);
      plain?.addHeader(output, start);
      output.checkLimit();
      bytesLeft = output.bytesLeft;
      results.endValue(true);
    } catch (cause) {
      const kind =
        cause instanceof ValueTooLargeError ? 'tooLarge' : cause instanceof SyntaxError ? 'notJson' : 'misfit';
      failures.set(index, { kind, why: cut(messageOf(cause)) });
      results.endValue(false);
      if (kind === 'tooLarge' || input.continues !== true) break;
    }
  }
  return { values: results.packed(), failures, changedKeys: converter.changedKeys };
}

/** Collects the converted values of one task. Its memory is new, so no other client's data can show through. */
class Results {
  readonly output: Output;
  readonly #bounds = [0];

  constructor(capacity: number) {
    this.output = new Output(capacity);
  }

  /** Ends the current value, which becomes empty unless it is kept. */
  endValue(isKept: boolean): void {
    if (!isKept) this.output.length = this.#bounds.at(-1)!;
    this.#bounds.push(this.output.length);
  }

  packed(): Packed {
    const { bytes, length } = this.output;
    return { bytes: new Uint8Array(bytes.subarray(0, length)), bounds: new Uint32Array(this.#bounds) };
  }
}

function task<Input, Output>(
  name: string,
  run: Task<Input, Output>['run'],
  transfer?: Task<Input, Output>['transfer'],
): Task<Input, Output> {
  return {
    name: `schemas/${name}`,
    errors: [RegistryError],
    transfer,
    run(input, cache) {
      try {
        return run(input, cache);
      } catch (failure) {
        // Report any other error from the parsing libraries as INVALID_SCHEMA.
        const { code, message } = failure instanceof RegistryError ? failure : invalidSchema(messageOf(failure));
        throw new RegistryError(code, cut(message));
      }
    },
  };
}

function parsed(source: SchemaSource, cache: TaskCache): ParsedSchema {
  const key = `schema ${JSON.stringify([source.type, source.text, source.references])}`;
  return cache.get(
    key,
    () => parse(source, { isNew: false }),
    () => BYTES_PER_CHARACTER * key.length,
  );
}

function parse({ type, text, references }: SchemaSource, checks: Pick<Source, 'isNew' | 'tolerated'>): ParsedSchema {
  const parseFormat = FORMATS.get(type);
  if (parseFormat === undefined) {
    throw invalidSchema(`unknown schema type ${type}; expected one of ${SCHEMA_TYPES.join(', ')}`);
  }
  return parseFormat({ text, references, ...checks });
}

function printed(text: string): string {
  if (text.length <= MAX_PRINTED_LENGTH) return text;
  throw new RegistryError('SCHEMA_TOO_LARGE', `The printed schema has more than ${MAX_PRINTED_LENGTH} characters`);
}

function digest(text: string): string {
  return createHash('sha256').update(text, 'utf16le').digest('base64');
}

function cut(text: string): string {
  return abridged(text, MAX_MESSAGE_LENGTH);
}
