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
import { withTypedCells } from './formats/cells.ts';
import { type Incompatibility, type ParsedSchema, type Source, ValueTooLargeError } from './formats/format.ts';
import { parseJsonSchema } from './formats/json/json.ts';
import { parseProtobuf } from './formats/protobuf/protobuf.ts';
import { exactText } from './formats/scalars.ts';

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
/** The approximate memory usage of a parsed schema, per source character. */
const BYTES_PER_CHARACTER = 20;

export interface SchemaSource extends Pick<Source, 'text' | 'references'> {
  readonly type: string;
}

/**
 * Selects the form of a schema from which its comparison key is computed. `resolved` means an Avro schema with its
 * references inlined.
 */
export type IdentityKind = 'plain' | 'normalized' | 'resolved';

export interface DecodedValue {
  /** The value as JSON text. */
  readonly text: string;
  /** Protobuf only, and only for a search: the JSON text with the fields' declared names. */
  readonly declared: string | undefined;
  /** Protobuf only: the fully qualified name of the value's message type. */
  readonly message: string | undefined;
}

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
  const { text, identity } = normalize ? schema.normalized() : schema;
  const verbatim = schema.verbatim?.(normalize) ?? text;
  return {
    text: printed(text),
    identity: digest(identity),
    verbatim: verbatim === text ? undefined : printed(verbatim),
  };
});

export const identifySchema = task('identify', (input: { source: SchemaSource; kind: IdentityKind }, cache) => {
  const schema = parsed(input.source, cache);
  if (input.kind === 'resolved' && schema.resolved) return digest(schema.resolved(true));
  return digest((input.kind === 'plain' ? schema : schema.normalized()).identity);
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
  for (let start = 0; start < list.length; ) {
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

interface DecodeInput {
  readonly source: SchemaSource;
  readonly values: readonly { readonly data: Uint8Array; readonly maxBytes: number }[];
  readonly isSearch: boolean;
}

/**
 * Decodes values to JSON text. The result for a value is undefined if it does not match the schema, or if its JSON is
 * larger than its `maxBytes`.
 */
export const decodeValues = task('decode', ({ source, values, isSearch }: DecodeInput, cache) => {
  const schema = parsed(source, cache);
  return values.map(({ data, maxBytes }): DecodedValue | undefined => {
    try {
      const bytes = bufferOf(data);
      const text = schema.decode(bytes, maxBytes);
      if (Buffer.byteLength(text) > maxBytes) return undefined;

      const declared = isSearch ? schema.decodeWithDeclaredNames?.(bytes, maxBytes) : undefined;
      return { text, declared, message: schema.messageIn?.(bytes) };
    } catch {
      return undefined;
    }
  });
});

interface EncodeInput {
  readonly source: SchemaSource;
  readonly message: string | undefined;
  /** The values as JSON text. */
  readonly values: readonly Uint8Array[];
  /** The limit on the total encoded size. */
  readonly maxBytes: number;
  /** Whether the values come from CSV, so that their strings may stand for other types. */
  readonly hasCells?: boolean | undefined;
  /** Whether to continue after a value that does not fit the schema. */
  readonly continues?: boolean | undefined;
}

/** Encodes JSON values with a schema. The results end with the first failure, unless `continues` is set. */
export const encodeValues = task('encode', (input: EncodeInput, cache): (Uint8Array | EncodeFailure)[] => {
  const schema = parsed(input.source, cache);
  const all: (Uint8Array | EncodeFailure)[] = [];
  let bytesLeft = input.maxBytes;
  for (const json of input.values) {
    try {
      const given = exactText(bufferOf(json));
      const text = input.hasCells === true ? withTypedCells(schema, given, input.message) : given;
      const data = schema.encode(text, input.message, bytesLeft);
      bytesLeft -= data.length;
      if (bytesLeft < 0) throw new ValueTooLargeError();
      // Copy the bytes, because posting a view to another thread clones its whole buffer.
      all.push(new Uint8Array(data));
    } catch (cause) {
      const kind =
        cause instanceof ValueTooLargeError ? 'tooLarge' : cause instanceof SyntaxError ? 'notJson' : 'misfit';
      all.push({ kind, why: cut(messageOf(cause)) });
      if (kind === 'tooLarge' || input.continues !== true) break;
    }
  }
  return all;
});

function task<Input, Output>(name: string, run: Task<Input, Output>['run']): Task<Input, Output> {
  return {
    name: `schemas/${name}`,
    errors: [RegistryError],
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
    ({ text, identity }) => BYTES_PER_CHARACTER * key.length + 2 * (text.length + identity.length),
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
