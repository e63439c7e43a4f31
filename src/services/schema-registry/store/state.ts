/**
 * The in-memory state of `_schemas`. Only `apply` changes it, so all brokers have the same state at the same offset.
 */

import { isInteger, type Reference } from '../../../client/schema-content.ts';
import { exceedsReferenceLimits } from '../../../client/schemas-topic.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { isObject, type JsonObject } from '../../../common/collections/json-objects.ts';
import { type IntegerKey, integerKey, MAX_KEY_LENGTH, textKey } from '../../../common/collections/safe-keys.ts';
import { parseRecordJson } from '../../../common/collections/untrusted-json.ts';
import { RegistryError } from '../errors.ts';
import { contextOf, DEFAULT_CONTEXT, qualified, scopeMatcher, splitSubject } from '../subjects.ts';
import { contextKey, readSchemaValue, type SchemaVersion, type StoreRecord, schemaKey, subjectKey } from './records.ts';

export class RegistryState {
  /**
   * The configs of subjects and contexts, keyed by subject name. A context is keyed as `:.context:`, and the default
   * context as the empty string.
   */
  readonly configs = new Map<string, JsonObject>();
  readonly modes = new Map<string, string>();
  /** The names of all contexts except the default context. */
  readonly contexts = new Set<string>();
  /** The highest schema ID in each context. */
  readonly highestIds = new Map<string, number>();
  /** Numbers that increase in the order of `contexts`. */
  readonly #contextRanks = new Map<string, number>();
  readonly #subjects = new Map<string, Map<IntegerKey, SchemaVersion>>();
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

  /** Returns all subjects in sorted order, including those whose versions are all soft-deleted. */
  subjects(): string[] {
    return [...this.#subjects.keys()].sort();
  }

  /** A subject's versions, oldest first. */
  versions(subject: string, withDeleted = false): SchemaVersion[] {
    const all = [...(this.#subjects.get(subject)?.values() ?? [])];
    return all.filter(({ deleted }) => withDeleted || !deleted).sort((a, b) => a.version - b.version);
  }

  /** Looks up a version of a subject. This method and the lookups below also find soft-deleted versions. */
  version(subject: string, version: number): SchemaVersion | undefined {
    return this.#subjects.get(subject)?.get(integerKey(version));
  }

  withId(context: string, id: number): SchemaVersion[] {
    return this.#byId.get(`${id} ${context}`);
  }

  firstWithId(context: string, id: number): SchemaVersion | undefined {
    return this.#byId.first(`${id} ${context}`);
  }

  /** Returns the versions that have this ID and this unqualified subject name, from all contexts. */
  withIdAndName(id: number, name: string): SchemaVersion[] {
    return this.#byIdAndName.get(`${id} ${name}`);
  }

  /** Returns the contexts other than the default one that have a subject with this unqualified name, oldest first. */
  contextsWithName(name: string): string[] {
    if (this.contexts.size === 0) return [];
    const named = [...this.#subjects.keys()].filter((each) => each.endsWith(name) && splitSubject(each).name === name);
    return this.contextsOf(named);
  }

  /** Returns the members of `contexts` that have one of the subjects, oldest first. */
  contextsOf(subjects: readonly string[]): string[] {
    const ranks = this.#contextRanks;
    const listed = [...new Set(subjects.map(contextOf))].filter((each) => ranks.has(each));
    return listed.sort((a, b) => ranks.get(a)! - ranks.get(b)!);
  }

  /** Returns the versions that have this GUID, from all contexts. */
  withGuid(guid: string): SchemaVersion[] {
    return this.#byGuid.get(guid);
  }

  referrersOf({ subject, version }: SchemaVersion): SchemaVersion[] {
    return this.#byReference.get(`${version} ${subject}`);
  }

  /**
   * Returns a tombstone for every known serialization of a key, because compaction treats keys that differ in any byte
   * as different keys.
   */
  tombstones(key: string): StoreRecord[] {
    return [...this.#spellings.get(key), key].map((each) => ({ key: each, value: null }));
  }

  /** Applies a record from `_schemas` to the state. Unrecognized records are skipped, as in other registries. */
  apply({ key: keyText, value: valueText }: StoreRecord, timestampMs: number): void {
    // Skip keys that are too long to use in a map. No registry accepts a subject this long.
    if (keyText.length > MAX_KEY_LENGTH) return;
    const key = parseObject(keyText);
    // Karapace uses an empty value as a tombstone.
    const value = valueText === null || valueText === '' ? null : parseObject(valueText);
    if (key === undefined || value === undefined) return;
    this.#appliedRecords++;
    const ours = this.#apply(key, value, timestampMs);
    if (ours === undefined || ours === keyText) return;
    if (value === null) this.#spellings.delete(ours, keyText);
    else this.#spellings.add(ours, keyText);
  }

  /**
   * Applies a parsed record. If records of this type can be deleted with a tombstone, returns Samsa's serialization of
   * the key.
   */
  #apply(key: JsonObject, value: JsonObject | null, timestampMs: number): string | undefined {
    const subject = typeof key.subject === 'string' ? qualified(key.subject) : '';
    switch (key.keytype) {
      case 'SCHEMA': {
        if (!isInteger(key.version)) return undefined;
        const stored = value && readSchemaValue(subject, key.version, value);
        if (stored === null) this.#remove(subject, key.version);
        else if (stored !== undefined && !exceedsReferenceLimits(subject, stored.references))
          this.#put({ ...stored, timestampMs });
        return schemaKey({ subject, version: key.version });
      }
      case 'CONFIG':
        if (value === null) this.configs.delete(subject);
        else this.configs.set(subject, withoutEmpty(value));
        return subjectKey('CONFIG', subject);
      case 'MODE':
        if (typeof value?.mode === 'string') this.modes.set(subject, value.mode);
        else this.modes.delete(subject);
        return subjectKey('MODE', subject);
      case 'CONTEXT':
        if (typeof key.context !== 'string') return undefined;
        if (value === null) this.contexts.delete(key.context);
        else if (key.context !== DEFAULT_CONTEXT) this.contexts.add(key.context);
        if (!this.contexts.has(key.context)) this.#contextRanks.delete(key.context);
        else getOrInsert(this.#contextRanks, key.context, () => this.#appliedRecords);
        return contextKey(key.context);
      case 'DELETE_SUBJECT':
        if (isInteger(value?.version)) this.#deleteUpTo(subject, value.version);
        return undefined;
      case 'CLEAR_SUBJECT':
        if (value !== null) this.#clearDeleted(subject);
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

  #deleteUpTo(subject: string, last: number): void {
    for (const each of this.versions(subject)) if (each.version <= last) this.#put({ ...each, deleted: true });
  }

  #clearDeleted(scope: string): void {
    for (const subject of this.subjectsIn(scope)) {
      for (const { version, deleted } of this.versions(subject, true)) if (deleted) this.#remove(subject, version);
    }
  }

  /**
   * Returns the subjects that belong to a scope.
   * @param scope a subject name, or a context name in the form used for the keys of `configs`
   */
  subjectsIn(scope: string): string[] {
    return [...this.#subjects.keys()].filter(scopeMatcher(scope)).sort();
  }

  #put(stored: SchemaVersion): void {
    const { subject, version, id } = stored;
    this.#remove(subject, version);
    this.#subjects.set(subject, (this.#subjects.get(subject) ?? new Map()).set(integerKey(version), stored));
    for (const [index, key] of this.#entriesOf(stored)) index.add(key, stored);
    this.#noteId(contextOf(subject), id);
  }

  #remove(subject: string, version: number): void {
    const versions = this.#subjects.get(subject);
    const stored = versions?.get(integerKey(version));
    if (versions === undefined || stored === undefined) return;
    versions.delete(integerKey(version));
    if (versions.size === 0) this.#subjects.delete(subject);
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
    this.highestIds.set(context, Math.max(id, this.highestIds.get(context) ?? 0));
  }
}

/**
 * Returns the qualified subject that a reference points to. An unqualified subject is resolved in the context of the
 * referring schema.
 */
export function referredSubject(reference: Reference, referrer: string): string {
  return qualified(reference.subject, contextOf(referrer));
}

class Index<T> {
  readonly #sets = new Map<string, Set<T>>();

  get(key: string): T[] {
    return [...(this.#sets.get(textKey(key)) ?? [])];
  }

  first(key: string): T | undefined {
    return this.#sets.get(textKey(key))?.values().next().value;
  }

  add(key: string, value: T): void {
    this.#sets.set(textKey(key), (this.#sets.get(textKey(key)) ?? new Set<T>()).add(value));
  }

  delete(key: string, value: T): void {
    const set = this.#sets.get(textKey(key));
    if (set?.delete(value) === true && set.size === 0) this.#sets.delete(textKey(key));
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
