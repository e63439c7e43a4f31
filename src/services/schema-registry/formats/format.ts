/** What Avro, JSON Schema and Protobuf have in common. This code runs in the sandbox, which limits its time and heap (ADR 0077). */
import { invalidSchema, invalidValue, type RegistryError } from '../errors.ts';

/** Why data that was written with one schema cannot be read with another. */
export interface Incompatibility {
  /** The name that Confluent's registry has for it. */
  readonly type: string;
  readonly path: string;
  /** `{reader}` and `{writer}` stand for the two schemas. */
  readonly why: string;
}

export interface ParsedSchema {
  /** The text to store. */
  readonly text: string;
  /** Equal for texts that differ only in their layout. */
  readonly identity: string;
  /** The text to store if `normalize` is set, and its identity: also equal if only an order without meaning differs. */
  normalized(): { readonly text: string; readonly identity: string };
  /** Of the top-level record, object or messages. */
  fieldNames(): readonly string[];
  /** Empty if this schema can read all data of `writer`, which must be of the same format. */
  problemsReading(writer: ParsedSchema): readonly Incompatibility[];
  /** Converts the bytes after the schema's id to JSON text. Throws if they do not fit, or if the text would be too long. */
  decode(bytes: Buffer, maxLength: number): string;
  /**
   * The reverse of `decode`. Never rounds or drops anything: throws `RegistryError` with the place where the value does not fit,
   * and `SyntaxError` if it is not JSON.
   * @param message which message of a Protobuf schema; default: the first
   * @param maxBytes Avro, whose defaults can expand without bound, throws `ValueTooLargeError` beyond it
   */
  encode(text: string, message?: string, maxBytes?: number): Buffer;
  /** Protobuf's message in bytes that `decode` accepts. */
  messageIn?(bytes: Buffer): string;
  /**
   * Avro's text with the definitions of referenced types.
   * @param isNormalized makes it the `identity` of a schema with that text
   */
  resolved?(isNormalized: boolean): string;
  /** Avro's invalid names and defaults, for which only a new schema is refused. */
  flaws?(): string[];
  /** Protobuf's `FileDescriptorProto` in base64. */
  serialized?(): string;
}

export interface Source {
  readonly text: string;
  /** All schemas that it refers to, also indirectly. Each comes after those that it needs. */
  readonly references: readonly { readonly name: string; readonly text: string }[];
  /** Stored schemas are checked less strictly, since another registry may have accepted them. */
  readonly isNew: boolean;
  /** The `flaws` that a new schema may have. Only called if it has any. */
  readonly tolerated?: () => readonly string[];
}

/** Throws INVALID_SCHEMA. */
export type Parse = (source: Source) => ParsedSchema;

export const MAX_DEPTH = 200;
const MAX_PROBLEMS = 10;

/** Keeps recursion far from the end of the stack, so that results do not depend on its size. */
export function checkDepth(depth: number, fail: (why: string) => RegistryError = invalidSchema): void {
  if (depth > MAX_DEPTH) throw fail(`it is nested more than ${MAX_DEPTH} levels deep`);
}

/** Counts the characters of a value while it is decoded. */
export class TextLimit {
  readonly #maxLength: number;
  #length = 0;

  constructor(maxLength: number) {
    this.#maxLength = maxLength;
  }

  add(length: number): void {
    this.#length += length;
    if (this.#length > this.#maxLength) throw invalidValue(`its JSON has more than ${this.#maxLength} characters`);
  }
}

/** The encoding of a value has outgrown its limit. */
export class ValueTooLargeError extends Error {
  override readonly name = 'ValueTooLargeError';
}

interface Verdict {
  /** Undefined while the pair is being compared. */
  problems: readonly Incompatibility[] | undefined;
  isAssumed: boolean;
}

/** Compares each pair of types once. Where types contain themselves, the inner pair is assumed to be compatible. */
export class Comparison<Type> {
  readonly #compare: (reader: Type, writer: Type) => Incompatibility[];
  readonly #verdicts = new Map<Type, Map<Type, Verdict>>();
  /** Pairs that were found compatible, in order. */
  readonly #compatible: [Map<Type, Verdict>, Type][] = [];
  #depth = 0;

  constructor(compare: (reader: Type, writer: Type) => Incompatibility[]) {
    this.#compare = compare;
  }

  /** The first problems of a pair, with `path` before their paths. */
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
      // Verdicts since then may rest on the wrong assumption.
      else if (verdict.isAssumed) for (const [verdicts, key] of this.#compatible.splice(before)) verdicts.delete(key);
    }
    if (verdict.problems === undefined) verdict.isAssumed = true;
    return (verdict.problems ?? []).map((problem) => ({ ...problem, path: path + problem.path }));
  }

  fits(reader: Type, writer: Type): boolean {
    return this.of(reader, writer).length === 0;
  }
}
