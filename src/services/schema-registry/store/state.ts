import { isInteger, type Reference } from '../../../client/schemas/schema-content.ts';
import { excessOfRecord } from '../../../client/schemas/schemas-topic.ts';
import { countWhile } from '../../../common/collections/binary-search.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { digestKey, type IntegerKey, integerKey, MAX_KEY_LENGTH } from '../../../common/collections/safe-keys.ts';
import { isObject, type JsonObject } from '../../../common/json/json-objects.ts';
import { parseRecordJson } from '../../../common/json/untrusted-json.ts';
import { OBJECT_BYTES } from '../../../common/records/scan-budget.ts';
import { RegistryError } from '../errors.ts';
import { contextOf, DEFAULT_CONTEXT, qualified, scopeMatcher, splitSubject } from '../subjects.ts';
import { contextKey, readSchemaValue, type SchemaVersion, type StoreRecord, schemaKey, subjectKey } from './records.ts';

/** How many subjects, versions and references one step of a deletion visits. */
const DELETION_STEP = 1000;

interface Subject {
  readonly byNumber: Map<IntegerKey, SchemaVersion>;
  sorted: Record<'all' | 'live', readonly SchemaVersion[]> | undefined;
}

/**
 * The in-memory state of `_schemas`. Only `apply` changes it, so all brokers have the same state at the same offset.
 * A list can have over 100,000 items, so it is built once per change and shared. Scan it in time slices.
 */
export class RegistryState {
  /**
   * The configs of subjects and contexts, keyed by subject name. A context is keyed as `:.context:`, and the default
   * context as the empty string.
   */
  readonly configs = new Map<string, JsonObject>();
  readonly modes = new Map<string, string>();
  /** The names of all contexts except the default context, each with a number that increases in order of creation. */
  readonly contexts = new Map<string, number>();
  /** The highest schema ID in each context. */
  readonly highestIds = new Map<string, number>();
  readonly #subjects = new Map<string, Subject>();
  #subjectList: readonly string[] | undefined;
  #contextList: readonly string[] | undefined;
  readonly #aliases = new Index<string>();
  readonly #byId = new Index<SchemaVersion>();
  readonly #byIdAndName = new Index<SchemaVersion>();
  readonly #byGuid = new Index<SchemaVersion>();
  readonly #byReference = new Index<SchemaVersion>();
  /**
   * Other registries may serialize the same record key differently. This index maps Samsa's serialization of a key to
   * the other serializations found in the topic.
   */
  readonly #spellings = new Index<string>();
  #appliedRecords = 0;
  #highestIdsBytes = 0;
  /** The rest of a DELETE_SUBJECT or CLEAR_SUBJECT record. Yields the work that each of its parts took. */
  #deletion: Generator<number, void> | undefined;

  /**
   * Runs the asynchronous `decision` callback against this state. If a record is applied while it runs, the callback
   * may have seen inconsistent state, so its outcome is discarded and this method resolves with undefined. Failures
   * with an external cause, such as a sandbox timeout, are always thrown.
   */
  async decide<T>(decision: (state: RegistryState) => T | Promise<T>): Promise<T | undefined> {
    const before = this.#appliedRecords;
    try {
      const result = await decision(this);
      return this.#appliedRecords === before ? result : undefined;
    } catch (failure) {
      const dependsOnState = failure instanceof RegistryError && failure.cause === undefined;
      if (dependsOnState && this.#appliedRecords !== before) return undefined;
      throw failure;
    }
  }

  /** Returns all subjects in no particular order, including those whose versions are all soft-deleted. */
  subjects(): readonly string[] {
    this.#subjectList ??= [...this.#subjects.keys()];
    return this.#subjectList;
  }

  /** Returns the default context and the members of `contexts`. */
  allContexts(): readonly string[] {
    this.#contextList ??= [DEFAULT_CONTEXT, ...this.contexts.keys()];
    return this.#contextList;
  }

  /** A subject's versions, oldest first. */
  versions(subject: string, withDeleted = false): readonly SchemaVersion[] {
    const found = this.#subjects.get(subject);
    if (found === undefined) return [];
    if (found.sorted === undefined) {
      // Sorting a typed array is many times faster than sorting with a comparator.
      const unsorted = [...found.byNumber.values()];
      const numbers = new Float64Array(unsorted.map(({ version }) => version)).sort();
      const all = [...unsorted];
      for (const each of unsorted) all[countWhile(all.length, (at) => numbers[at]! < each.version)] = each;
      found.sorted = { all, live: all.some(({ deleted }) => deleted) ? all.filter(({ deleted }) => !deleted) : all };
    }
    return found.sorted[withDeleted ? 'all' : 'live'];
  }

  aliasesOf(subject: string): readonly string[] {
    return this.#aliases.get(subject);
  }

  /** Looks up a version of a subject. This method and the lookups below also find soft-deleted versions. */
  version(subject: string, version: number): SchemaVersion | undefined {
    return this.#subjects.get(subject)?.byNumber.get(integerKey(version));
  }

  withId(context: string, id: number): readonly SchemaVersion[] {
    return this.#byId.get(`${id} ${context}`);
  }

  /** Returns the versions that have this ID and this unqualified subject name, from all contexts. */
  withIdAndName(id: number, name: string): readonly SchemaVersion[] {
    return this.#byIdAndName.get(`${id} ${name}`);
  }

  /** Returns the contexts other than the default one that have a subject with this unqualified name, oldest first. */
  contextsWithName(name: string): string[] {
    if (this.contexts.size === 0) return [];
    const named = [...this.#subjects.keys()].filter((each) => splitSubject(each).name === name);
    return this.contextsOf(named);
  }

  /** Returns the members of `contexts` that have one of the subjects, oldest first. */
  contextsOf(subjects: readonly string[]): string[] {
    const ranks = this.contexts;
    const listed = [...new Set(subjects.map(contextOf))].filter((each) => ranks.has(each));
    return listed.sort((a, b) => ranks.get(a)! - ranks.get(b)!);
  }

  /** Returns the versions that have this GUID, from all contexts. */
  withGuid(guid: string): readonly SchemaVersion[] {
    return this.#byGuid.get(guid);
  }

  referrersOf({ subject, version }: SchemaVersion): readonly SchemaVersion[] {
    return this.#byReference.get(`${version} ${subject}`);
  }

  /** Returns every known serialization of a key, because compaction treats keys that differ in any byte as different. */
  spellingsOf(key: string): string[] {
    return [...this.#spellings.get(key), key];
  }

  /** The estimated size of `highestIds`, which never shrinks. */
  get highestIdsBytes(): number {
    return this.#highestIdsBytes;
  }

  /** Whether the last record deletes so much that it has been applied only in part. */
  get isDeleting(): boolean {
    return this.#deletion !== undefined;
  }

  continueDeleting(): void {
    if (this.#deletion !== undefined) this.#appliedRecords++;
    for (let work = 0; this.#deletion !== undefined && work < DELETION_STEP;) {
      const step = this.#deletion.next();
      if (step.done === true) this.#deletion = undefined;
      else work += step.value;
    }
  }

  /**
   * Applies a record from `_schemas` to the state. Unrecognized records are skipped, as in other registries.
   * @returns whether the key's previous value was replaced or kept, or undefined if nothing was stored under the key
   */
  apply({ key: keyText, value: valueText }: StoreRecord, timestampMs: number): 'replaced' | 'kept' | undefined {
    while (this.isDeleting) this.continueDeleting();
    // Skip keys that are too long to use in a map. The store refuses to write them.
    if (keyText.length > MAX_KEY_LENGTH) return undefined;
    const key = parseObject(keyText);
    // Karapace uses an empty value as a tombstone.
    const value = valueText === null || valueText === '' ? null : parseObject(valueText);
    if (key === undefined || value === undefined) return undefined;
    this.#appliedRecords++;
    const { ours, isSkipped } = this.#apply(key, value, timestampMs) ?? {};
    this.continueDeleting();
    if (ours === undefined) return undefined;
    if (value === null) this.#spellings.delete(ours, keyText);
    else if (ours !== keyText) this.#spellings.add(ours, keyText);
    return isSkipped ? 'kept' : 'replaced';
  }

  /**
   * Applies a parsed record. If records of this type can be deleted with a tombstone, returns Samsa's serialization of
   * the key, and whether the value was skipped.
   */
  #apply(
    key: JsonObject,
    value: JsonObject | null,
    timestampMs: number,
  ): { ours: string; isSkipped?: boolean } | undefined {
    const subject = typeof key.subject === 'string' ? qualified(key.subject) : '';

    switch (key.keytype) {
      case 'SCHEMA': {
        if (!isInteger(key.version)) return undefined;
        const previous = this.version(subject, key.version);
        if (value === null) this.#remove(subject, key.version);
        else if (excessOfRecord(subject, value) === undefined) {
          const stored = readSchemaValue(subject, key.version, value);
          if (stored !== undefined) this.#put(stored, { timestampMs });
        }
        // Messages may have the ID of a skipped schema, so it must not be given to another.
        else if (isInteger(value.id)) this.#noteId(contextOf(subject), value.id);
        const isSkipped = value !== null && this.version(subject, key.version) === previous;
        return { ours: schemaKey({ subject, version: key.version }), isSkipped };
      }

      case 'CONFIG': {
        const isSkipped = value !== null && excessOfRecord(subject, value) !== undefined;
        this.#aliases.delete(withoutAlias(this, subject), subject);
        if (value === null) this.configs.delete(subject);
        else if (!isSkipped) this.configs.set(subject, withoutEmpty(value));
        if (withoutAlias(this, subject) !== subject) this.#aliases.add(withoutAlias(this, subject), subject);
        return { ours: subjectKey('CONFIG', subject), isSkipped };
      }

      case 'MODE':
        if (typeof value?.mode === 'string') this.modes.set(subject, value.mode);
        else this.modes.delete(subject);
        return { ours: subjectKey('MODE', subject) };

      case 'CONTEXT':
        if (typeof key.context !== 'string') return undefined;
        this.#contextList = undefined;
        if (value === null) this.contexts.delete(key.context);
        else if (key.context !== DEFAULT_CONTEXT) getOrInsert(this.contexts, key.context, () => this.#appliedRecords);
        return { ours: contextKey(key.context) };

      case 'DELETE_SUBJECT':
        if (isInteger(value?.version)) this.#deletion = this.#deleteUpTo(subject, value.version);
        return undefined;

      case 'CLEAR_SUBJECT':
        if (value !== null) this.#deletion = this.#clearDeleted(subject);
        return undefined;

      case 'NOOP':
        for (const [context, id] of Object.entries(isObject(value?.highestIds) ? value.highestIds : {})) {
          if (isInteger(id)) this.#noteId(context, id);
        }
        return undefined;

      default:
        return undefined;
    }
  }

  *#deleteUpTo(subject: string, last: number): Generator<number, void> {
    for (const each of this.versions(subject)) {
      if (each.version > last) return;
      this.#put(each, { deleted: true });
      yield 1 + each.references.length;
    }
  }

  /** @param scope a subject name, or a context name in the form used for the keys of `configs` */
  *#clearDeleted(scope: string): Generator<number, void> {
    const isInScope = scopeMatcher(scope);
    for (const [subject, { byNumber }] of this.#subjects) {
      for (const each of isInScope(subject) ? byNumber.values() : []) {
        if (each.deleted) this.#remove(subject, each.version);
        yield 1 + each.references.length;
      }
      yield 1;
    }
  }

  #put(base: SchemaVersion, changes: Partial<SchemaVersion>): void {
    // With spread syntax, V8 can give each copy its own hidden class, which makes scans several times slower.
    const stored = Object.assign({}, base, changes);
    const { subject, version, id } = stored;
    this.#remove(subject, version);
    const found = getOrInsert(this.#subjects, subject, (): Subject => {
      this.#subjectList = undefined;
      return { byNumber: new Map(), sorted: undefined };
    });
    found.byNumber.set(integerKey(version), stored);
    found.sorted = undefined;
    for (const [index, key] of this.#entriesOf(stored)) index.add(key, stored);
    this.#noteId(contextOf(subject), id);
  }

  #remove(subject: string, version: number): void {
    const found = this.#subjects.get(subject);
    const stored = found?.byNumber.get(integerKey(version));
    if (found === undefined || stored === undefined) return;
    found.byNumber.delete(integerKey(version));
    found.sorted = undefined;
    if (found.byNumber.size === 0) {
      this.#subjects.delete(subject);
      this.#subjectList = undefined;
    }
    for (const [index, key] of this.#entriesOf(stored)) index.delete(key, stored);
  }

  *#entriesOf({ subject, id, guid, references }: SchemaVersion): Generator<[Index<SchemaVersion>, string]> {
    const { context, name } = splitSubject(subject);
    yield [this.#byIdAndName, `${id} ${name}`];
    yield [this.#byId, `${id} ${context}`];
    yield [this.#byGuid, guid];
    for (const each of references) yield [this.#byReference, `${each.version} ${qualified(each.subject, context)}`];
  }

  #noteId(context: string, id: number): void {
    const highest = this.highestIds.get(context);
    if (highest === undefined) this.#highestIdsBytes += 2 * OBJECT_BYTES + Buffer.byteLength(context);
    // Copy a new name, because a slice keeps the whole subject in memory. UTF-16 preserves unpaired surrogates.
    const name = highest === undefined ? Buffer.from(context, 'utf16le').toString('utf16le') : context;
    this.highestIds.set(name, Math.max(id, highest ?? 0));
  }
}

/**
 * Returns the qualified subject that a reference points to. An unqualified subject is resolved in the context of the
 * referring schema.
 */
export function referredSubject(reference: Reference, referrer: string): string {
  return qualified(reference.subject, contextOf(referrer));
}

export function withoutAlias(state: RegistryState, subject: string): string {
  const alias = state.configs.get(subject)?.alias;
  return typeof alias === 'string' && alias !== '' ? qualified(alias, contextOf(subject)) : subject;
}

/** Digests long keys, because each index would otherwise hold its own copy of every subject name. */
export function indexKey(key: string): string {
  return key.length <= 256 ? key : digestKey(key);
}

/** A multimap from string keys to sets of values. */
class Index<T extends string | SchemaVersion> {
  /** Most keys have one value, which is stored without a set, because a set takes more memory than a small version. */
  readonly #entries = new Map<string, T | Set<T>>();
  readonly #lists = new WeakMap<Set<T>, readonly T[]>();

  get(key: string): readonly T[] {
    const entry = this.#entries.get(indexKey(key));
    if (entry instanceof Set) return getOrInsert(this.#lists, entry, () => [...entry]);
    return entry === undefined ? [] : [entry];
  }

  add(key: string, value: T): void {
    const entry = this.#entries.get(indexKey(key)) ?? value;
    if (entry instanceof Set) this.#lists.delete(entry.add(value));
    else this.#entries.set(indexKey(key), entry === value ? value : new Set([entry, value]));
  }

  delete(key: string, value: T): void {
    const entry = this.#entries.get(indexKey(key));
    if (entry instanceof Set && entry.delete(value)) this.#lists.delete(entry);
    if (entry instanceof Set ? entry.size === 0 : entry === value) this.#entries.delete(indexKey(key));
  }
}

function parseObject(text: string): JsonObject | undefined {
  try {
    const value: unknown = parseRecordJson(text);
    // This call serves only as a check: it throws if the value is nested too deeply to be serialized in a response.
    JSON.stringify(value);
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

const NOT_SETTINGS = ['subject', 'offset', 'ts'];

function withoutEmpty(config: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(config).filter(([key, each]) => each !== null && !NOT_SETTINGS.includes(key)),
  );
}
