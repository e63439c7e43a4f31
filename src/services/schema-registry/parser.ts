/**
 * Collects a schema's references and parses the schema in the sandbox. Parsed schemas never leave the sandbox, so the
 * main thread does not hold them (ADR 0076).
 */
import { KafkaError } from '../../../protocol/errors.ts';
import type { SchemaContent } from '../../client/schemas/schema-content.ts';
import { MAX_REFERENCES } from '../../client/schemas/schemas-topic.ts';
import { MAX_KEY_LENGTH } from '../../common/collections/safe-keys.ts';
import { type Sandbox, SandboxError, type Task, type TaskOptions } from '../../common/platform/workers/sandbox.ts';
import { invalidSchema, RegistryError } from './errors.ts';
import { MAX_DEPTH, type Source } from './formats/format.ts';
import type { SchemaVersion } from './store/records.ts';
import { type RegistryState, referredSubject } from './store/state.ts';
import { type IdentityKind, identifySchema, prepareSchema, type SchemaSource } from './tasks.ts';

/** The maximum schema length in characters. Matches a topic's default batch size limit. */
const MAX_LENGTH = 1024 * 1024;
const MAX_LENGTH_WITH_REFERENCES = 2 * MAX_LENGTH;

/** A schema that a client sent and that has passed validation. */
export interface GivenSchema {
  readonly source: SchemaSource;
  /** The text to store. */
  readonly text: string;
  /** A key for comparing schemas. Two schemas that differ only in formatting have the same key. */
  readonly identity: string;
  /** The text with its numbers spelled as the client sent them, if that differs from `text`. */
  readonly verbatim: string | undefined;
}

/** Caches the comparison keys of stored versions, so that a lookup does not need a sandbox task for each version. */
export type Identities = WeakMap<SchemaVersion, Partial<Record<IdentityKind, string>>>;

/** Runs schema tasks on behalf of one client. */
export class SchemaParser {
  readonly #sandbox: Sandbox;
  readonly #options: TaskOptions;
  readonly #identities: Identities;

  constructor(sandbox: Sandbox, options: TaskOptions, identities: Identities) {
    this.#sandbox = sandbox;
    this.#options = options;
    this.#identities = identities;
  }

  /**
   * Parses a schema that a client sent for a subject. If `isNew` is true, the schema is validated as the subject's next
   * version. Rejects with INVALID_SCHEMA or SCHEMA_TOO_LARGE.
   */
  async given(
    state: RegistryState,
    subject: string,
    content: SchemaContent,
    { isNew, normalize }: { readonly isNew: boolean; readonly normalize: boolean },
  ): Promise<GivenSchema> {
    if (content.schema.length > MAX_LENGTH) {
      throw new RegistryError('SCHEMA_TOO_LARGE', `The schema has more than ${MAX_LENGTH} characters`);
    }
    const references = referencesOf(state, subject, content, isNew);
    const source = { type: content.schemaType, text: content.schema, references };
    const latest = isNew ? state.versions(subject).at(-1) : undefined;
    const previous = latest && (await unlessInvalid(() => sourceOf(state, latest)));
    return { source, ...(await this.run(prepareSchema, { source, normalize, isNew, previous })) };
  }

  /**
   * Returns the comparison key of a stored version, or undefined if Samsa cannot parse the version, which can happen if
   * another registry wrote it.
   */
  async identityOf(state: RegistryState, stored: SchemaVersion, kind: IdentityKind): Promise<string | undefined> {
    const known = this.#identities.get(stored) ?? {};
    this.#identities.set(stored, known);
    const identity =
      known[kind] ?? (await unlessInvalid(() => this.run(identifySchema, { source: sourceOf(state, stored), kind })));
    if (identity !== undefined) known[kind] = identity;
    return identity;
  }

  /**
   * Runs a task in the sandbox. Rejects with INVALID_SCHEMA if the task exceeds a sandbox limit; such a failure is
   * never cached.
   */
  async run<Input, Output>(task: Task<Input, Output>, input: Input): Promise<Output> {
    const attempt = () => this.#sandbox.run(task, input, this.#options);
    try {
      return await attempt().catch((failure: unknown) => {
        // The heap may have been full of schemas cached for other clients. The failure terminated the thread and
        // emptied its cache, so retry once.
        if (failure instanceof SandboxError && failure.code === 'OUT_OF_MEMORY') return attempt();
        throw failure;
      });
    } catch (cause) {
      if (!(cause instanceof SandboxError)) throw cause;
      if (cause.code === 'QUEUE_FULL') throw new KafkaError('BROKER_NOT_AVAILABLE', cause.message, { cause });
      throw invalidSchema(`it is too complex: ${cause.message}`, cause);
    }
  }
}

/** Collects a stored schema and its references. Throws INVALID_SCHEMA if a reference cannot be resolved. */
export function sourceOf(state: RegistryState, stored: SchemaVersion): SchemaSource {
  const references = referencesOf(state, stored.subject, stored, false);
  return { type: stored.schemaType, text: stored.schema, references };
}

async function unlessInvalid<T>(work: () => T | Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (failure) {
    if (failure instanceof RegistryError) return undefined;
    throw failure;
  }
}

/** @param isNew whether to reject references to soft-deleted versions */
function referencesOf(
  state: RegistryState,
  subject: string,
  content: SchemaContent,
  isNew: boolean,
): Source['references'] {
  const found: Source['references'][number][] = [];
  const names = new Set<string>();
  const visited = new Set<SchemaVersion>();
  let length = content.schema.length;

  const visit = (referrer: string, { references }: SchemaContent, depth: number): void => {
    for (const reference of references) {
      const { name, version } = reference;
      // Longer names collide in a set (ADR 0075). A request cannot have one, but a copied record can.
      if (name.length > MAX_KEY_LENGTH) throw invalidSchema(`a reference name has over ${MAX_KEY_LENGTH} characters`);
      if (names.has(name)) continue;
      names.add(name);

      const target = state.version(referredSubject(reference, referrer), version);
      if (target === undefined || (target.deleted && isNew && depth === 0)) {
        throw invalidSchema(
          `it refers to version ${version} of the subject ${reference.subject}, which does not exist`,
        );
      }
      if (target.schemaType !== content.schemaType) {
        throw invalidSchema(`reference ${name} has schema type ${target.schemaType}, expected ${content.schemaType}`);
      }

      length += name.length + target.schema.length;
      if (depth > MAX_DEPTH || names.size > MAX_REFERENCES || length > MAX_LENGTH_WITH_REFERENCES) {
        throw invalidSchema('it has too many references, or the referenced schemas are too long');
      }

      if (!visited.has(target)) visit(target.subject, target, depth + 1);
      visited.add(target);
      found.push({ name, text: target.schema });
    }
  };

  visit(subject, content, 0);
  return found;
}
