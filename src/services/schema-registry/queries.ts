/** Version lookups that throw the same not-found errors as Confluent's registry. */

import { highestIdsRecord } from '../../client/schemas/schemas-topic.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { OrderedMap } from '../../common/collections/ordered-map.ts';
import { OBJECT_BYTES } from '../../common/records/scan-budget.ts';
import { abridged } from '../../common/text/wording.ts';
import { RegistryError } from './errors.ts';
import { type SchemaVersion, type StoreRecord, schemaKey } from './store/records.ts';
import type { RegistryState } from './store/state.ts';
import { DEFAULT_CONTEXT, qualified, splitSubject } from './subjects.ts';

/** Work that grows with the registry. It yields after each item, and is run in time slices. */
export type Scan<T> = Generator<undefined, T>;

/** Limits the keys of one deletion, counting 64 bytes more for each, because it is written as a single batch. */
const MAX_CHANGE_BYTES = 4 * 1024 * 1024;

export function* filtered<T>(items: Iterable<T>, matches: (item: T) => boolean, maxItems = Infinity): Scan<T[]> {
  const found: T[] = [];
  for (const item of items) {
    if (matches(item) && found.push(item) >= maxItems) break;
    yield;
  }
  return found;
}

/** Requests share the sorting of a list, both its progress and its result. */
const sortings = new WeakMap<readonly string[], OrderedMap<string, string>>();

/**
 * Sorts a list of distinct names from the state. This takes one step per name, because names with a long common prefix
 * are slow to compare.
 */
export function* sorted(names: readonly string[]): Scan<Iterable<string>> {
  if (names.length < 2) return names;
  const done = getOrInsert(sortings, names, () => new OrderedMap((a, b) => (a < b ? -1 : Number(a !== b))));
  while (done.size < names.length) {
    const name = names[done.size]!;
    done.set(name, name);
    yield;
  }
  return done.values();
}

export function* newestFirst<T>(versions: readonly T[]): Generator<T> {
  for (let at = versions.length - 1; at >= 0; at--) yield versions[at]!;
}

/** Sentinel for the latest version. */
export const LATEST = -1;

export function parseVersion(text: string): number {
  if (text === 'latest' || text === '-1') return LATEST;
  if (/^\d{1,10}$/.test(text) && Number(text) > 0 && Number(text) < 2 ** 31) return Number(text);
  // confluent-kafka-python's tests match this sentence.
  const problem = `The specified version '${abridged(text)}' is not a valid version id`;
  throw new RegistryError('INVALID_VERSION', `${problem}; use latest, or a number from 1 to ${2 ** 31 - 1}`);
}

export function subjectNotFound(subject: string): RegistryError {
  // `rpk registry` matches "Subject" and "not found".
  return new RegistryError('SUBJECT_NOT_FOUND', `Subject '${subject}' not found.`);
}

/** A subject's versions, oldest first. Throws SUBJECT_NOT_FOUND if there are none. */
export function versionsOf(state: RegistryState, subject: string, withDeleted: boolean): readonly SchemaVersion[] {
  const versions = state.versions(subject, withDeleted);
  if (versions.length === 0) throw subjectNotFound(subject);
  return versions;
}

export function versionOf(state: RegistryState, subject: string, version: number, withDeleted: boolean): SchemaVersion {
  const versions = versionsOf(state, subject, withDeleted);
  const found = version === LATEST ? versions.at(-1) : versions.find((each) => each.version === version);
  if (found === undefined) {
    throw new RegistryError('VERSION_NOT_FOUND', `Version ${version} not found in subject '${subject}'`);
  }
  return found;
}

/**
 * Returns the subject and, if its name has no context prefix, the subjects with the same name in all other contexts.
 */
export function inAllContexts(state: RegistryState, subject: string): string[] {
  return [subject, ...state.contextsWithName(subject).map((context) => qualified(subject, context))];
}

/**
 * Returns all versions that have the given schema ID, including soft-deleted ones.
 * @param subject selects the context to search. For an unqualified subject, other contexts are searched too, because
 * deserializers expect this.
 */
export function versionsWithId(state: RegistryState, id: number, subject = ''): readonly SchemaVersion[] {
  return state.withId(contextOfId(state, id, subject), id);
}

/** Returns the context in which `versionsWithId` finds the ID. */
function contextOfId(state: RegistryState, id: number, subject: string): string {
  const { context, name } = splitSubject(subject);
  if (context !== DEFAULT_CONTEXT || name === '') return context;
  const subjects = state.withIdAndName(id, name).map((each) => each.subject);
  return subjects.includes(name) ? context : (state.contextsOf(subjects)[0] ?? context);
}

/** Throws REFERENCE_EXISTS if any of `versions` is referenced by a schema version that is not in that list. */
export function* checkUnreferenced(
  state: RegistryState,
  versions: readonly SchemaVersion[],
  isPermanent: boolean,
): Scan<void> {
  const deleting = new Set(versions);
  for (const each of versions) {
    yield;
    const referrer = state.referrersOf(each).find((other) => !deleting.has(other) && (isPermanent || !other.deleted));
    if (referrer === undefined) continue;
    const why = `version ${referrer.version} of ${referrer.subject} refers to version ${each.version} of ${each.subject}`;
    throw new RegistryError(
      'REFERENCE_EXISTS',
      `The schema is still in use: ${why}; delete the referring version first`,
    );
  }
}

/** Returns the records that permanently delete the versions and prevent their IDs from being reused. */
export function permanentDeletion(state: RegistryState, versions: readonly SchemaVersion[]): StoreRecord[] {
  if (versions.length === 0) return [];
  const checkSize = sizeChecker();
  for (const context of state.highestIds.keys()) checkSize(context);
  return [highestIdsRecord(state.highestIds), ...tombstones(state, versions, schemaKey)];
}

export function tombstones<T>(state: RegistryState, items: readonly T[], keyOf: (item: T) => string): StoreRecord[] {
  const checkSize = sizeChecker();
  return items.flatMap((item) => state.spellingsOf(keyOf(item)).map((key) => ({ key: checkSize(key), value: null })));
}

function sizeChecker(): (key: string) => string {
  let bytes = 0;
  return (key) => {
    bytes += OBJECT_BYTES + key.length;
    if (bytes <= MAX_CHANGE_BYTES) return key;
    const why = `The deletion needs over ${MAX_CHANGE_BYTES} bytes of records; delete fewer versions or modes at a time`;
    throw new RegistryError('OPERATION_NOT_PERMITTED', why);
  };
}
