/** What Avro, JSON Schema and Protobuf have in common. Schemas come from clients, so all work on them is limited. */
import { invalidSchema, type RegistryError } from '../errors.ts';

/** Work that yields where it may pause. */
export type Steps<T> = Generator<undefined, T>;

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
  normalized(): Steps<{ readonly text: string; readonly identity: string }>;
  /** Of the top-level record, object or messages. */
  fieldNames(): readonly string[];
  /** Empty if this schema can read all data of `writer`, which must be of the same format. */
  problemsReading(writer: ParsedSchema, budget: Budget): Steps<readonly Incompatibility[]>;
  /** Converts the bytes after the schema's id to JSON text. Throws if they do not fit, or if the text would be too long. */
  decode(bytes: Buffer, maxLength: number): string;
  /**
   * The reverse of `decode`. Never rounds or drops anything: throws `RegistryError` with the place where the value does not fit,
   * and `SyntaxError` if it is not JSON.
   * @param message which message of a Protobuf schema; default: the first
   */
  encode(text: string, message?: string): Buffer;
  /** Protobuf's message in bytes that `decode` accepts. */
  messageIn?(bytes: Buffer): string;
  /**
   * Avro's text with the definitions of referenced types.
   * @param isNormalized makes it the `identity` of a schema with that text
   */
  resolved?(isNormalized: boolean): Steps<string>;
  /** Avro's invalid names and defaults, for which only a new schema is refused. */
  flaws?(): Steps<string[]>;
  /** Protobuf's `FileDescriptorProto` in base64. */
  serialized?(): string;
}

export interface Source {
  readonly text: string;
  /** All schemas that it refers to, also indirectly. Each comes after those that it needs. */
  readonly references: readonly { readonly name: string; readonly text: string }[];
  /** Stored schemas are checked less strictly, since another registry may have accepted them. */
  readonly isNew: boolean;
  /** The `flaws` that a new schema may have. */
  readonly tolerated?: ReadonlySet<string>;
}

/** Throws INVALID_SCHEMA. */
export type Parse = (source: Source) => Steps<ParsedSchema>;

export const MAX_DEPTH = 200;
export const MAX_STEPS = 2_000_000;
const STEPS_PER_PAUSE = 128;
const MAX_PROBLEMS = 10;

/** Counts the steps of one piece of work. */
export class Budget {
  readonly #limit: number;
  readonly #fail: (why: string) => RegistryError;
  #used = 0;
  #pauseAt = STEPS_PER_PAUSE;

  constructor(limit = MAX_STEPS, fail: (why: string) => RegistryError = invalidSchema) {
    this.#limit = limit;
    this.#fail = fail;
  }

  /** Returns whether it is time to yield. Throws when the budget is used up. */
  spend(steps = 1, depth = 0): boolean {
    this.#used += steps;
    if (this.#used > this.#limit) throw this.#fail(`it is too complex: it takes more than ${this.#limit} steps`);
    if (depth > MAX_DEPTH) throw this.#fail(`it is nested more than ${MAX_DEPTH} levels deep`);
    if (this.#used < this.#pauseAt) return false;
    this.#pauseAt = this.#used + STEPS_PER_PAUSE;
    return true;
  }
}

interface Verdict {
  /** Undefined while the pair is being compared. */
  problems: readonly Incompatibility[] | undefined;
  isAssumed: boolean;
}

/** Compares each pair of types once. Where types contain themselves, the inner pair is assumed to be compatible. */
export class Comparison<Type> {
  readonly budget: Budget;
  readonly #compare: (reader: Type, writer: Type) => Steps<Incompatibility[]>;
  readonly #verdicts = new Map<Type, Map<Type, Verdict>>();
  /** Pairs that were found compatible, in order. */
  readonly #compatible: [Map<Type, Verdict>, Type][] = [];
  #depth = 0;

  constructor(budget: Budget, compare: (reader: Type, writer: Type) => Steps<Incompatibility[]>) {
    this.budget = budget;
    this.#compare = compare;
  }

  /** The first problems of a pair, with `path` before their paths. */
  *of(reader: Type, writer: Type, path = ''): Steps<Incompatibility[]> {
    if (this.budget.spend(4, this.#depth)) yield;
    const ofReader = this.#verdicts.get(reader) ?? new Map<Type, Verdict>();
    this.#verdicts.set(reader, ofReader);
    let verdict = ofReader.get(writer);
    if (verdict === undefined) {
      verdict = { problems: undefined, isAssumed: false };
      ofReader.set(writer, verdict);
      const before = this.#compatible.length;
      this.#depth++;
      verdict.problems = (yield* this.#compare(reader, writer)).slice(0, MAX_PROBLEMS);
      this.#depth--;
      if (verdict.problems.length === 0) this.#compatible.push([ofReader, writer]);
      // Verdicts since then may rest on the wrong assumption.
      else if (verdict.isAssumed) for (const [verdicts, key] of this.#compatible.splice(before)) verdicts.delete(key);
    }
    if (verdict.problems === undefined) verdict.isAssumed = true;
    return (verdict.problems ?? []).map((problem) => ({ ...problem, path: path + problem.path }));
  }

  *fits(reader: Type, writer: Type): Steps<boolean> {
    return (yield* this.of(reader, writer)).length === 0;
  }
}
