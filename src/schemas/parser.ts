/** Parses schemas together with their references, in slices. The code of a format is loaded with its first schema. */
import type { Scheduler } from '../platform/scheduler.ts';
import { invalidSchema, messageOf, RegistryError } from './errors.ts';
import { MAX_DEPTH, type Parse, type ParsedSchema, type Source, type Steps } from './formats/format.ts';
import type { SchemaContent, SchemaVersion } from './store/records.ts';
import { type RegistryState, referredSubject } from './store/state.ts';

const FORMATS = new Map<string, () => Promise<Parse>>([
  ['JSON', async () => (await import('./formats/json/json.ts')).parseJsonSchema],
  ['PROTOBUF', async () => (await import('./formats/protobuf/protobuf.ts')).parseProtobuf],
  ['AVRO', async () => (await import('./formats/avro/avro.ts')).parseAvro],
]);
export const SCHEMA_TYPES = [...FORMATS.keys()];

/** In characters. A topic's default limit for a batch allows no more. */
const MAX_LENGTH = 1024 * 1024;
const MAX_LENGTH_WITH_REFERENCES = 2 * MAX_LENGTH;
const MAX_REFERENCES = 1000;
/** The texts of the schemas that stay parsed. They take about twenty times as much memory. */
const KEPT_LENGTH = 2 * MAX_LENGTH;

export class SchemaParser {
  readonly #scheduler: Scheduler;
  /** The least recently used first. Failures are kept too, or each message with such a schema would be parsed again. */
  readonly #kept = new Map<SchemaVersion, { readonly parsed: Promise<ParsedSchema>; readonly length: number }>();
  #keptLength = 0;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /**
   * A schema that a client has sent for a subject. Rejects with INVALID_SCHEMA or SCHEMA_TOO_LARGE.
   * @param isNew validates it as the subject's next version
   */
  async given(state: RegistryState, subject: string, content: SchemaContent, isNew: boolean): Promise<ParsedSchema> {
    if (content.schema.length > MAX_LENGTH) {
      throw new RegistryError('SCHEMA_TOO_LARGE', `The schema has more than ${MAX_LENGTH} characters`);
    }
    const references = referencesOf(state, subject, content, isNew);
    // Otherwise a subject that another registry has accepted could never get another version.
    const previous = isNew ? await this.storedIfValid(state, state.versions(subject).at(-1)) : undefined;
    const tolerated = new Set(previous?.flaws && (await this.run(previous.flaws())));
    return this.#parse(content.schemaType, { text: content.schema, references, isNew, tolerated });
  }

  /** Undefined also for a version that another registry has accepted and Samsa cannot parse. */
  async storedIfValid(state: RegistryState, stored: SchemaVersion | undefined): Promise<ParsedSchema | undefined> {
    return stored && this.stored(state, stored).catch(() => undefined);
  }

  async stored(state: RegistryState, stored: SchemaVersion): Promise<ParsedSchema> {
    let kept = this.#kept.get(stored);
    if (kept === undefined) {
      const references = referencesOf(state, stored.subject, stored, false);
      const length = references.reduce((sum, { text }) => sum + text.length, stored.schema.length + 256);
      kept = { length, parsed: this.#parse(stored.schemaType, { text: stored.schema, references, isNew: false }) };
      this.#keptLength += length;
    }
    this.#kept.delete(stored);
    this.#kept.set(stored, kept);
    for (const [oldest, { length }] of this.#kept) {
      if (this.#keptLength <= KEPT_LENGTH || oldest === stored) break;
      this.#kept.delete(oldest);
      this.#keptLength -= length;
    }
    return kept.parsed;
  }

  /** Runs work on schemas in slices. */
  run<T>(steps: Steps<T>): Promise<T> {
    return this.#scheduler.slices().run(steps);
  }

  async #parse(type: string, source: Source): Promise<ParsedSchema> {
    const parse = await FORMATS.get(type)?.();
    if (parse === undefined) throw invalidSchema(`the type ${type} is not one of ${SCHEMA_TYPES.join(', ')}`);
    try {
      return await this.run(parse(source));
    } catch (failure) {
      // The libraries throw errors of all kinds.
      throw failure instanceof RegistryError ? failure : invalidSchema(messageOf(failure), failure);
    }
  }
}

/** @param isNew refuses references to soft-deleted versions */
function referencesOf(
  state: RegistryState,
  subject: string,
  content: SchemaContent,
  isNew: boolean,
): Source['references'] {
  const found: Source['references'][number][] = [];
  const names = new Set<string>();
  let length = content.schema.length;
  const visit = (referrer: string, { references }: SchemaContent, depth: number): void => {
    for (const reference of references) {
      const { name, version } = reference;
      if (names.has(name)) continue;
      names.add(name);
      const target = state.version(referredSubject(reference, referrer), version);
      if (target === undefined || (target.deleted && isNew && depth === 0)) {
        throw invalidSchema(
          `it refers to version ${version} of the subject ${reference.subject}, which does not exist`,
        );
      }
      if (target.schemaType !== content.schemaType)
        throw invalidSchema(`its reference ${name} is ${target.schemaType}`);
      length += target.schema.length;
      if (depth > MAX_DEPTH || names.size > MAX_REFERENCES || length > MAX_LENGTH_WITH_REFERENCES) {
        throw invalidSchema('its references are too many or too long');
      }
      visit(target.subject, target, depth + 1);
      found.push({ name, text: target.schema });
    }
  };
  visit(subject, content, 0);
  return found;
}
