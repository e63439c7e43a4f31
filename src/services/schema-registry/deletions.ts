/**
 * Deletes subjects and schema versions. A soft delete hides a version, but its schema can still be looked up by ID. A
 * version must be soft-deleted before it can be deleted permanently.
 */
import { RegistryError } from './errors.ts';
import {
  checkUnreferenced,
  filtered,
  LATEST,
  permanentDeletion,
  type Scan,
  tombstones,
  versionOf,
  versionsOf,
} from './queries.ts';
import { checkWritable } from './settings.ts';
import { contextKey, type StoreRecord, schemaRecord, subjectKey, subjectRecord } from './store/records.ts';
import type { RegistryState } from './store/state.ts';
import type { Decision } from './store/store.ts';
import { qualified, scopeMatcher } from './subjects.ts';

/** `rpk registry` matches "was soft deleted" before it goes on to a permanent deletion. */
const ALREADY_DELETED = 'was soft deleted earlier; add permanent=true to remove it for good';

/** Deletes a subject and returns the deleted version numbers. */
export function* deleteSubject(state: RegistryState, subject: string, isPermanent: boolean): Scan<Decision<number[]>> {
  const all = versionsOf(state, subject, true);
  const live = state.versions(subject);
  if (!isPermanent && live.length === 0) {
    throw new RegistryError('SUBJECT_SOFT_DELETED', `Subject '${subject}' ${ALREADY_DELETED}`);
  }
  if (isPermanent && live.length > 0) {
    throw new RegistryError(
      'SUBJECT_NOT_SOFT_DELETED',
      `Subject '${subject}' still has live versions; delete it without permanent=true first`,
    );
  }
  checkWritable(state, subject);
  const deleting = isPermanent ? all : live;
  yield* checkUnreferenced(state, deleting, isPermanent);
  // Compaction keeps only the latest DELETE_SUBJECT record for a subject, so this record must also cover the versions
  // that were deleted earlier.
  const records = isPermanent
    ? [...permanentDeletion(state, all), ...settingsDeletion(state, subject)]
    : [subjectRecord('DELETE_SUBJECT', subject, { version: all.at(-1)!.version })];
  return { records, result: deleting.map(({ version }) => version) };
}

export function* deleteVersion(
  state: RegistryState,
  subject: string,
  number: number,
  isPermanent: boolean,
): Scan<Decision<number>> {
  const stored = versionOf(state, subject, number, isPermanent || number !== LATEST);
  const name = `Version ${stored.version} of subject '${subject}'`;
  if (!isPermanent && stored.deleted) {
    throw new RegistryError('VERSION_SOFT_DELETED', `${name} ${ALREADY_DELETED}`);
  }
  if (isPermanent && !stored.deleted) {
    throw new RegistryError(
      'VERSION_NOT_SOFT_DELETED',
      `${name} is still live; delete it without permanent=true first`,
    );
  }
  checkWritable(state, subject);
  yield* checkUnreferenced(state, [stored], isPermanent);
  if (!isPermanent) {
    return { records: [schemaRecord({ ...stored, deleted: true })], result: stored.version, mayUseReserve: true };
  }
  const settings = state.versions(subject, true).length === 1 ? settingsDeletion(state, subject) : [];
  return { records: [...permanentDeletion(state, [stored]), ...settings], result: stored.version };
}

export function* deleteContext(state: RegistryState, context: string): Scan<Decision<undefined>> {
  if ((yield* filtered(state.subjects(), scopeMatcher(qualified('', context)), 1)).length > 0) {
    throw new RegistryError(
      'CONTEXT_NOT_EMPTY',
      `The context '${context}' still has subjects; delete them permanently first`,
    );
  }
  return { records: tombstones(state, state.contexts.has(context) ? [context] : [], contextKey), result: undefined };
}

function settingsDeletion(state: RegistryState, subject: string): StoreRecord[] {
  const types = (['CONFIG', 'MODE'] as const).filter((type) =>
    (type === 'MODE' ? state.modes : state.configs).has(subject),
  );
  return tombstones(state, types, (type) => subjectKey(type, subject));
}
