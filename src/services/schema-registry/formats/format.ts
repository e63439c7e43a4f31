/**
 * The interface that the Avro, JSON Schema and Protobuf formats implement. Implementations run in the sandbox, which
 * limits their running time and heap size (ADR 0076).
 */
import { invalidSchema, type RegistryError } from '../errors.ts';
import type { Framing, PlainUse } from '../wire.ts';
import type { Output } from './bytes/output.ts';

/** Describes one reason why data written with one schema cannot be read with another. */
export interface Incompatibility {
  /** The name that Confluent's registry uses for this kind of incompatibility, such as `TYPE_MISMATCH`. */
  readonly type: string;
  readonly path: string;
  /** A human-readable explanation, in which `{reader}` and `{writer}` are placeholders for the two schemas. */
  readonly why: string;
}

export function problem(type: string, path: string, why: string): Incompatibility {
  return { type, path, why };
}

/**
 * Converts a range of bytes, those after the schema ID, to JSON text. Throws if they do not match the schema. For
 * Protobuf, it returns the name of the message type.
 */
export type Decode = (bytes: Buffer, start: number, end: number) => string | undefined;

/**
 * The inverse of `Decode`. Never rounds or drops anything: throws `RegistryError` with the path of the mismatch, or
 * `SyntaxError` if the text is not JSON.
 */
export type Encode = (json: Buffer, start: number, end: number) => void;

/** A header that a format may put before the data of a value that has no schema ID. */
export interface Frame {
  readonly name: Framing;
  header(dataBytes: number): Uint8Array;
  /**
   * Returns where the data starts, which is `start` if the value has no header.
   * @param isExpected whether bytes that can be a header are one
   */
  dataStart(bytes: Buffer, start: number, end: number, isExpected: boolean): number;
  /** Whether the bytes after an apparent header fit the schema. Only for a header that can occur by chance. */
  fits?(bytes: Buffer, start: number, end: number): boolean;
  /** Explains why a value cannot be decoded, if it has a header for another schema. */
  whyForeign?(bytes: Buffer, start: number, end: number): string | undefined;
}

/** A type that counts days, or fractions of a second. */
export interface TimeType {
  readonly name: 'date' | 'time' | 'timestamp' | 'local-timestamp';
  /** The number of digits after the point of the seconds. */
  readonly digits: number;
  /** Whether the encoder takes only ISO 8601 text. */
  readonly isText?: boolean;
}

/** What a JSON value or a CSV cell can be converted to. */
export interface ValueType {
  /** The alternatives, such as JSON Schema's `integer` and `null`, or `bytes` and `decimal`. Empty if any value fits. */
  readonly kinds: readonly string[];
  readonly time?: TimeType | undefined;
  /** The names of the declared properties. */
  readonly names: readonly string[];
  /** Returns the type of a property, or for the empty name that of a list's items. */
  child(name: string): ValueType;
}

export interface StoredForm {
  /** The schema text as the registry stores it. */
  readonly text: string;
  /** A key for comparing schemas. Two schemas that differ only in formatting have the same key. */
  readonly identity: string;
  /** Avro only: like `text`, but with numbers spelled as in the source, such as `0.00`. */
  readonly verbatim?: string;
}

export interface ParsedSchema {
  /** @param isNormalized whether to also remove insignificant differences in order */
  stored(isNormalized: boolean): StoredForm;
  /** Returns the names of the fields of the top-level Avro record, JSON object or Protobuf messages. */
  fieldNames(): readonly string[];
  /** @param message the Protobuf message type; default: the first in the schema */
  valueType(message?: string): ValueType;
  /**
   * Returns the reasons why this schema cannot read data written with `writer`, or an empty list if it can read all
   * such data. Both schemas must have the same format.
   */
  problemsReading(writer: ParsedSchema): readonly Incompatibility[];
  /**
   * Protobuf only: returns the full name of the message type of values that do not name it themselves. Throws if there
   * is no such type, or if none is given and the file has several.
   */
  plainMessageType?(given: string | undefined): string;
  /** Protobuf only: the full names of the file's top-level message types. */
  messageTypes?(): string[];
  /** @param message the Protobuf message type */
  frame?(message: string | undefined): Frame;
  /**
   * Returns a function that appends to `output`. It keeps state, so each task needs its own, as with the two below.
   * @param plain set if the values have no schema ID, so that they do not name their message type
   */
  decoder(output: Output, plain?: PlainUse): Decode;
  /**
   * Protobuf only: like `decoder`, but with the fields' declared names, such as `customer_id`, instead of their JSON
   * names. Returns undefined if these are the same throughout the schema.
   */
  declaredNamesDecoder?(output: Output, plain?: PlainUse): Decode | undefined;
  /**
   * @param message the Protobuf message type; default: the first in the schema
   * @param isPlain whether to write the format's own encoding, without the changes that Confluent's serializers make
   */
  encoder(output: Output, message?: string, isPlain?: boolean): Encode;
  /**
   * Avro only: the schema text with referenced types inlined.
   * @param isNormalized whether to return the normalized form
   */
  resolved?(isNormalized: boolean): string;
  /**
   * Avro only: lists the invalid names and invalid default values in the schema. They are errors in a new schema, but
   * are tolerated in a stored one.
   */
  flaws?(): string[];
  /** Protobuf only: the `FileDescriptorProto` in base64. */
  serialized?(): string;
}

export interface Source {
  readonly text: string;
  /** All direct and transitive references, in dependency order. */
  readonly references: readonly { readonly name: string; readonly text: string }[];
  /**
   * Whether the schema is new. Stored schemas are checked less strictly, since another registry may have accepted them.
   */
  readonly isNew: boolean;
  /**
   * Returns the flaws (see `ParsedSchema.flaws`) that should not cause a new schema to be rejected. It is called only
   * if the schema has flaws.
   */
  readonly tolerated?: () => readonly string[];
}

/** Parses a schema. Throws INVALID_SCHEMA if it is invalid. */
export type Parse = (source: Source) => ParsedSchema;

export const MAX_DEPTH = 200;
const MAX_PROBLEMS = 10;

/**
 * Throws if `depth` exceeds `MAX_DEPTH`. This keeps recursion well below the stack limit, so that results do not depend
 * on the stack size.
 */
export function checkDepth(depth: number, fail: (why: string) => RegistryError = invalidSchema): void {
  if (depth > MAX_DEPTH) throw fail(`it is nested more than ${MAX_DEPTH} levels deep`);
}

interface Verdict {
  /**
   * The incompatibilities between a reader type and a writer type, or undefined while their comparison is still in
   * progress.
   */
  problems: readonly Incompatibility[] | undefined;
  isAssumed: boolean;
}

/**
 * Compares each pair of types once. If recursion reaches a pair that is still being compared, that pair is assumed to
 * be compatible.
 */
export class Comparison<Type> {
  readonly #compare: (reader: Type, writer: Type) => Incompatibility[];
  readonly #verdicts = new Map<Type, Map<Type, Verdict>>();
  /** The pairs of types that were found to be compatible, in the order in which they were found. */
  readonly #compatible: [Map<Type, Verdict>, Type][] = [];
  #depth = 0;

  constructor(compare: (reader: Type, writer: Type) => Incompatibility[]) {
    this.#compare = compare;
  }

  /**
   * Compares a reader type with a writer type and returns the first few incompatibilities, with `path` prepended to
   * their paths.
   */
  of(reader: Type, writer: Type, path = ''): Incompatibility[] {
    checkDepth(this.#depth);
    const ofReader = this.#verdicts.get(reader) ?? new Map<Type, Verdict>();
    this.#verdicts.set(reader, ofReader);
    let verdict = ofReader.get(writer);
    if (verdict === undefined) {
      verdict = { problems: undefined, isAssumed: false };
      ofReader.set(writer, verdict);
      const before = this.#compatible.length;
      this.#depth++;
      verdict.problems = this.#compare(reader, writer).slice(0, MAX_PROBLEMS);
      this.#depth--;
      if (verdict.problems.length === 0) this.#compatible.push([ofReader, writer]);
      // This pair was assumed to be compatible during recursion but is not, so discard the results that may depend on
      // that assumption.
      else if (verdict.isAssumed) for (const [verdicts, key] of this.#compatible.splice(before)) verdicts.delete(key);
    }
    if (verdict.problems === undefined) verdict.isAssumed = true;
    return (verdict.problems ?? []).map((problem) => ({ ...problem, path: path + problem.path }));
  }

  fits(reader: Type, writer: Type): boolean {
    return this.of(reader, writer).length === 0;
  }
}
