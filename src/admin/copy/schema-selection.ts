/**
 * Chooses the records that a mirror or restore appends to another schema registry (ADR 0132). It compares the states of
 * the two registries, so the result does not depend on how either got there, or on what compaction has removed.
 * It never selects a record for one of the destination's own subjects, or one that a lookup would return in their place.
 */

import { createHash } from 'node:crypto';
import { KafkaError } from '../../../protocol/errors.ts';
import { guidOf, readSchemaContent } from '../../client/schema-content.ts';
import {
  excessOfRecord,
  HIGHEST_IDS_KEY,
  highestIdsRecord,
  MAX_ID,
  type SchemaRecord,
} from '../../client/schemas-topic.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { MAX_KEY_LENGTH } from '../../common/collections/safe-keys.ts';
import { parseRecordJson } from '../../common/collections/untrusted-json.ts';
import { count, someOf } from '../../common/collections/wording.ts';
import { fieldsOf, shortName } from './schemas.ts';

export interface SchemaScope {
  /** Whether a topic name is selected, even if there is no such topic. Undefined if all names are. */
  readonly selectsTopic: ((topic: string) => boolean) | undefined;
  /** Whether the destination's topic of this name holds, or is about to hold, the copied records. Default: none does. */
  readonly copiesTopic?: (topic: string) => boolean;
  /** Whether an earlier selection had this identity among its `copies`, and none has released it since. */
  readonly isCopy: (identity: string) => boolean;
  /** Whether the global mode is copied too. A source is often made read-only for a migration. */
  readonly copiesMode: boolean;
  /** The size of the largest key and value that the destination accepts. Larger records are left out. */
  readonly maxRecordBytes?: number;
  /** Whether to copy nothing, and only reserve the source's IDs. */
  readonly reservesOnly?: boolean;
}

export interface SchemaSelection {
  /** The records to append. After a conflict, they only reserve the source's IDs. */
  readonly records: readonly SchemaRecord[];
  /** The subjects that follow the source completely, including its deletions. */
  readonly subjects: readonly string[];
  /** The identities of the versions and settings that follow the source. Store them before appending the records. */
  readonly copies: readonly string[];
  /** The identities for which `isCopy` must be false once the records are appended. */
  readonly released: readonly string[];
  /** Set if a schema ID or a subject's version stands for different schemas in the two registries. */
  readonly conflict: KafkaError | undefined;
  /** Names the subjects with a schema that the selected topics may need, but that cannot be copied. */
  readonly omission: string | undefined;
  /** Like `omission`, for schemas that would extend or shadow this cluster's own. Includes the remedy. */
  readonly withheld: string | undefined;
  /** One sentence for each other kind of record that is left out. */
  readonly notCopied: readonly string[];
}

interface Entry {
  readonly record: SchemaRecord;
  readonly type: unknown;
  /** The subject, or null if the record applies to a whole context or registry. */
  readonly subject: string | null;
  readonly version: number;
  /** Names what the record sets. Unlike the key, it is the same for each spelling of a subject. */
  readonly slot: string;
  readonly isDeleted: boolean;
  /** Identifies a setting with its value, or a version with its ID and schema, whether or not it is deleted. */
  readonly identity: string;
  /** The ID and a hash of the schema. Undefined for tombstones and other record types. */
  readonly schema: { readonly id: unknown; readonly content: string } | undefined;
  /** The GUID, and a hash of all that decoding depends on, including rules. Undefined unless the registry has a schema. */
  readonly lookup: { readonly guid: string; readonly meaning: string } | undefined;
  readonly references: readonly { readonly subject: string; readonly version: unknown }[];
  /** The subject's context, or the one that a CONTEXT record declares. */
  readonly context: string;
  /** The subject that a CONFIG record makes this one an alias of. */
  readonly alias: string | null;
  /** Whether a registry could have written the record. */
  readonly isValid: boolean;
}

type ContextId = readonly [context: string, id: number];
type Fields = Readonly<Record<string, unknown>>;

/** Each permanent deletion writes the highest ID of every context in one record, which must fit in a batch. */
export const MAX_CONTEXTS_BYTES = 512 * 1024;
/** The bytes that this record needs for a context, in addition to its name. */
const CONTEXT_BYTES = 12;
/** The length of a copied subject with its context, or of a context. */
export const MAX_NAME_CHARS = 1000;
const QUALIFIED = /^:(\.[^:]*|\*(?=:)):?(.*)$/s;

/** Takes the records of two `SchemaCollector`s. Yields after each, because parsing a registry can take seconds. */
export function* selectSchemas(
  source: readonly SchemaRecord[],
  destination: readonly SchemaRecord[],
  scope: SchemaScope,
): Generator<undefined, SchemaSelection> {
  const { selectsTopic, isCopy, copiesMode, maxRecordBytes = Number.POSITIVE_INFINITY, reservesOnly } = scope;
  const local = yield* stateOf(yield* entriesOf(destination));
  const fits = ({ key, value }: SchemaRecord) =>
    Buffer.byteLength(key) + Buffer.byteLength(value ?? '') <= maxRecordBytes;
  const entries = yield* entriesOf(source, ({ isValid, record }) => isValid && fits(record));
  const latest = yield* stateOf(entries);
  // A record can grow: a deletion is folded into its value, and it is appended with this cluster's spelling of the key.
  const oversized = new Set<string>();
  for (const [slot, entry] of latest) {
    if (!fits({ key: (local.get(slot) ?? entry).record.key, value: entry.record.value })) {
      oversized.add(slot);
      latest.delete(slot);
    }
    yield;
  }
  const copies = new Set<string>();
  const registered = new Set<string | null>();
  for (const { record, identity, schema, subject } of local.values()) {
    if (record.value && isCopy(identity)) copies.add(identity);
    else if (schema !== undefined) registered.add(subject);
    yield;
  }
  const versions = [...local.values()].filter(({ schema, subject }) => schema !== undefined && subject !== null);
  const own = yield* withReferences(versions, (subject) => registered.has(subject));
  const ownVersions = versions.filter(({ subject }) => own.has(subject!));
  const ownContexts = new Set(ownVersions.map(({ context }) => context));
  for (const { subject, alias } of local.values()) if (subject !== null && own.has(alias!)) own.add(subject);

  const selected = yield* withReferences([...latest.values()], (subject) => isSelected(subject, selectsTopic));
  yield;
  const refused = new Set(source);
  yield;
  for (const { record, slot } of entries) if (!oversized.has(slot)) refused.delete(record);
  const { lost, ids: refusedIds } = yield* schemasAmong(refused, source);
  const needed = new Set([...lost].filter((subject) => isSelected(subject, selectsTopic)));
  for (const { subject, references } of latest.values()) {
    if (selected.has(subject!)) for (const each of references) if (lost.has(each.subject)) needed.add(each.subject);
    yield;
  }
  const selectedContexts = new Set(['.', ...[...selected, ...needed].map(contextOf)]);
  const selectsContext = (context: string) => selectsTopic === undefined || selectedContexts.has(context);

  const [unselected, protectedSubjects, settings] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const [diverged, vanished] = [new Set<string>(), new Set<string>()];
  const changes = new Map<string, Entry>();
  let conflict: KafkaError | undefined;
  yield;
  const localIds = new Map<string, string>();
  for (const each of versions) {
    localIds.set(idOf(each), each.schema!.content);
    yield;
  }
  for (const [slot, entry] of latest) {
    yield;
    const { type, subject, version, context, schema, record } = entry;
    const current = local.get(slot);
    if (type === 'NOOP' || (record.value || null) === (current?.record.value || null)) continue;
    const mayReplace = !current?.record.value || copies.has(current.identity);
    if (type === 'CONTEXT') {
      if (!mayReplace || ownContexts.has(context) || !selectsContext(context)) continue;
    } else if (subject === null && (selectsTopic !== undefined || own.size > 0 || (type === 'MODE' && !copiesMode))) {
      settings.add(type === 'MODE' ? 'mode' : 'settings');
      continue;
    } else if (subject !== null && !selected.has(subject)) {
      unselected.add(subject);
      continue;
    } else if (own.has(entry.alias!)) {
      protectedSubjects.add(entry.alias!);
      continue;
    } else if (subject !== null && own.has(subject)) {
      // A version that the subject lacks is withheld below, but its ID can still conflict.
      if (schema === undefined || current?.schema !== undefined) {
        if (schema === undefined || (schema.id === current!.schema!.id && schema.content === current!.schema!.content))
          protectedSubjects.add(subject);
        else conflict ??= conflictOver(`version ${version} of subject ${shortName(subject)}`);
        continue;
      }
    } else if (!mayReplace) {
      diverged.add(subject ?? 'the registry');
      continue;
    }
    if (schema !== undefined && (localIds.get(idOf(entry)) ?? schema.content) !== schema.content)
      conflict ??= conflictOver(`schema ID ${context === '.' ? '' : `:${shortName(context)}:`}${schema.id}`);
    // Karapace writes an empty value as a tombstone.
    changes.set(slot, { ...entry, record: { key: (current ?? entry).record.key, value: record.value || null } });
  }
  const shadows = yield* shadowsAmong(changes.values(), ownVersions, local, scope);
  const withheld = yield* withReferrers(changes, (each) => own.has(each.subject!) || shadows.has(each));
  for (const { slot, identity } of withheld) {
    const current = local.get(slot);
    // The source has deleted a version whose number it uses for another schema, even if the tombstone is gone.
    if (current?.schema !== undefined && current.identity !== identity) changes.set(slot, tombstoneOf(current));
    else changes.delete(slot);
    yield;
  }
  if (conflict !== undefined || reservesOnly) changes.clear();

  const result = new Map(local);
  for (const each of changes.values()) {
    result.set(each.slot, each);
    yield;
  }
  const [following, subjects, resolvedIds] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const [slot, entry] of result) {
    yield;
    const { record, subject, identity, schema } = entry;
    if (schema !== undefined) resolvedIds.add(idOf(entry));
    if (!record.value || own.has(subject!) || (entry === local.get(slot) && !copies.has(identity))) continue;
    following.add(identity);
    // Nothing is deleted without a tombstone, because a source may also have lost its records by accident.
    if (!latest.has(slot) && entry.type !== 'CONTEXT') vanished.add(subject ?? 'the registry');
    else if (schema !== undefined && selected.has(subject!)) subjects.add(subject!);
  }
  const [incomplete, undecodable] = [new Set<string>(), new Set<string>()];
  for (const each of withheld) {
    incomplete.add(each.subject!);
    if (isSelected(each.subject!, selectsTopic) && !resolvedIds.has(idOf(each))) undecodable.add(each.subject!);
    yield;
  }

  // Reserve every ID that the source has given out, whether or not its schema is copied. A lookup then fails, instead
  // of returning a schema that is registered here later.
  const [storedIds, sourceIds] = [highestIdsIn(local), highestIdsIn(latest)];
  yield;
  const given = [...sourceIds, ...refusedIds, ...idsOf(entries)].filter(([context]) => selectsContext(context));
  yield;
  // A copy in another context would shadow a schema that gets the same ID in the default context later.
  for (const each of changes.values()) {
    if (isId(each.schema?.id) && uncopiedTopicOf(each, scope) !== undefined) given.push(['.', each.schema.id]);
    yield;
  }
  const reserved = highest([...storedIds, ...idsOf(result.values())]);
  yield;
  const raised = [...highest([...given, ...idsOf(versions)])].filter(([name, id]) => id > (reserved.get(name) ?? 0));
  yield;
  const knownContexts = new Set([...storedIds.keys(), ...contextsOf(local.values())]);
  yield* checkContexts(knownContexts, [...raised.map(([context]) => context), ...contextsOf(changes.values())]);
  const reservation = raised.length === 0 ? [] : [highestIdsRecord(new Map([...storedIds, ...raised]))];

  const sentences = [
    [
      refused.size,
      `the copy skips ${count(refused.size, 'malformed, oversized or unknown record')} of the schema registry`,
    ],
    [unselected.size, `subjects of topics that are not selected are not copied: ${someOf(unselected)}`],
    [
      protectedSubjects.size,
      `the source's deletions and settings are not applied to this cluster's own subjects: ${someOf(protectedSubjects)}`,
    ],
    [
      incomplete.size,
      `some versions of ${someOf(incomplete)} are not copied, because they would extend this cluster's own subjects or could change how its other topics are decoded, or refer to such a version`,
    ],
    [
      settings.size,
      `the schema registry keeps its global ${[...settings].join(' and ')}, because other subjects depend on that`,
    ],
    [diverged.size, `some settings of ${someOf(diverged)} are not copied, because this cluster has its own`],
    [
      vanished.size,
      `some versions or settings of ${someOf(vanished)} are kept, although the source has no record of them`,
    ],
  ] as const;
  return {
    records: [...reservation, ...Array.from(changes.values(), ({ record }) => record)],
    subjects: [...subjects],
    copies: [...following],
    released: [...copies].filter((identity) => !following.has(identity)),
    conflict,
    omission:
      needed.size === 0
        ? undefined
        : `some schemas of ${someOf(new Set([...needed].map(shortName)))} cannot be copied, because they are malformed or exceed the registry's limits, so consumers cannot decode the records that use them`,
    withheld:
      undecodable.size === 0
        ? undefined
        : `some schemas of ${someOf(undecodable)} are not copied, so consumers cannot decode the records that use them. A copy never extends or shadows this cluster's own subjects: import the missing versions, copy the topics that they are named after, or delete the own subjects permanently`,
    notCopied: sentences.flatMap(([size, sentence]) => (size > 0 ? [sentence] : [])),
  };
}

/**
 * Returns the last entry of each slot, oldest first. DELETE_SUBJECT and CLEAR_SUBJECT are events, whose effect depends
 * on their position, so they are folded into the versions before them.
 */
function* stateOf(entries: readonly Entry[]): Generator<undefined, Map<string, Entry>> {
  const state = new Map<string, Entry>();
  // These describe the events after the current entry. A scope is a subject, or a context as `:.context:`.
  const clearedScopes = new Set<string>();
  const [deletedUpTo, clearedUpTo] = [new Map<string | null, number>(), new Map<string | null, number>()];
  for (const entry of entries.toReversed()) {
    yield;
    const { type, slot, subject, context, version, record } = entry;
    const isCleared = [subject, `:${context}:`, ':*:'].some((scope) => clearedScopes.has(scope!));
    if (type === 'CLEAR_SUBJECT') {
      if (record.value) clearedScopes.add(subject ?? `:${context}:`);
    } else if (type === 'DELETE_SUBJECT') {
      for (const upTo of isCleared ? [deletedUpTo, clearedUpTo] : [deletedUpTo])
        if (record.value) upTo.set(subject, Math.max(version, upTo.get(subject) ?? 0));
    } else if (state.has(slot)) {
      // A later record has replaced this one.
    } else if (entry.schema && ((entry.isDeleted && isCleared) || version <= clearedUpTo.get(subject)!)) {
      state.set(slot, tombstoneOf(entry));
    } else if (entry.schema && !entry.isDeleted && version <= deletedUpTo.get(subject)!) {
      const value = JSON.stringify({ ...fieldsOf(record.value!), deleted: true });
      state.set(slot, { ...entry, isDeleted: true, record: { key: record.key, value } });
    } else state.set(slot, entry);
  }
  const ordered = new Map<string, Entry>();
  for (const entry of [...state.values()].reverse()) {
    ordered.set(entry.slot, entry);
    yield;
  }
  return ordered;
}

function tombstoneOf(entry: Entry): Entry {
  const record = { key: entry.record.key, value: null };
  return { ...entry, schema: undefined, lookup: undefined, references: [], record };
}

/**
 * Returns the changes that a lookup could return for the records of a topic that is not copied. The registry resolves a
 * GUID in all contexts, and an ID in the first context where the topic's subject has it, or else in the default one.
 */
function* shadowsAmong(
  changes: Iterable<Entry>,
  ownVersions: readonly Entry[],
  local: ReadonlyMap<string, Entry>,
  scope: SchemaScope,
): Generator<undefined, Set<Entry>> {
  const meanings = new Map<string, Set<string | undefined>>();
  const ownNames = new Set<string>();
  for (const each of ownVersions) {
    for (const key of each.lookup ? [idOf(each), each.lookup.guid] : [])
      getOrInsert(meanings, key, () => new Set()).add(each.lookup!.meaning);
    ownNames.add(nameOf(each.subject!));
    yield;
  }
  const shadows = new Set<Entry>();
  for (const each of changes) {
    yield;
    const { lookup, context, slot, identity } = each;
    if (lookup === undefined) continue;
    const current = local.get(slot);
    const isKept = current?.identity === identity && JSON.stringify(current.lookup) === JSON.stringify(lookup);
    // A soft deletion gives no lookup a new result.
    if (isKept && each.isDeleted) continue;
    const isTaken = (key: string) => meanings.get(key)?.has(lookup.meaning) === false;
    const topic = uncopiedTopicOf(each, scope);
    const hidesDefault = () => scope.selectsTopic?.(topic!) === false || isTaken(idOf({ ...each, context: '.' }));
    const isFoundByTopic =
      topic !== undefined && (ownNames.has(nameOf(each.subject!)) || (context !== '.' && hidesDefault()));
    if (isFoundByTopic || isTaken(idOf(each)) || isTaken(lookup.guid)) shadows.add(each);
  }
  return shadows;
}

/** Returns the topic whose deserializers look up IDs under the entry's subject, unless that topic is copied. */
function uncopiedTopicOf({ subject }: Entry, { copiesTopic }: SchemaScope): string | undefined {
  const topic = /^(.+)-(?:key|value)$/.exec(nameOf(subject ?? ''))?.[1];
  return topic === undefined || copiesTopic?.(topic) ? undefined : topic;
}

/** Returns the subjects that still have a schema among the refused records, and all valid IDs in those records. */
function* schemasAmong(refused: ReadonlySet<SchemaRecord>, source: readonly SchemaRecord[]) {
  const lost = new Set<string>();
  const ids: ContextId[] = [];
  const last = new Map<string, SchemaRecord>();
  for (const each of source) {
    last.set(each.key, each);
    yield;
  }
  for (const record of refused) {
    yield;
    const key = fieldsOf(record.key);
    if (key.keytype !== 'SCHEMA' || !record.value) continue;
    const subject = typeof key.subject === 'string' ? key.subject.replace(/^:\.:/, '') : '(no subject)';
    const { id } = fieldsOf(record.value);
    if (isId(id)) ids.push([contextOf(subject), id]);
    if (last.get(record.key) === record) lost.add(subject);
  }
  return { lost, ids };
}

function conflictOver(what: string): KafkaError {
  const advice = 'Copy schemas only into a registry that has none of its own, or skip them with --no-schemas';
  return new KafkaError('INVALID_REQUEST', `${what} stands for a different schema in this cluster. ${advice}`);
}

/** The allow-list of record types, and of the fields that a registry relies on. */
function isValid({ key: keyText, value: valueText }: SchemaRecord, key: Fields, value: Fields, subject: string | null) {
  // Confluent's registry takes the subject of some records from the value.
  if (subject !== null && typeof value.subject === 'string' && subjectOf(value.subject, '.') !== subject) return false;
  const isTombstone = !valueText;
  switch (key.keytype) {
    case 'SCHEMA':
      return (
        subject !== null &&
        isId(key.version) &&
        (isTombstone || (isId(value.id) && typeof value.schema === 'string' && areReferences(value.references ?? [])))
      );
    case 'DELETE_SUBJECT':
      return subject !== null && (isTombstone || isId(value.version));
    case 'CONFIG':
    case 'MODE':
    case 'CLEAR_SUBJECT':
      return true;
    case 'CONTEXT':
      return typeof key.context === 'string' && subject === null;
    case 'NOOP':
      return keyText === HIGHEST_IDS_KEY || isTombstone;
    default:
      return false;
  }
}

export function isId(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= MAX_ID;
}

function areReferences(list: unknown): boolean {
  const isReference = ({ name, subject, version }: Fields) =>
    typeof name === 'string' && typeof subject === 'string' && Number.isSafeInteger(version);
  return Array.isArray(list) && list.every((each) => isReference(Object(each)));
}

/** Each context has its own IDs. */
function idOf({ schema, context }: Entry): string {
  return `${isId(schema!.id) ? schema!.id : ''} ${context}`;
}

function idsOf(entries: Iterable<Entry>): ContextId[] {
  return [...entries].flatMap(({ context, schema }) => (isId(schema?.id) ? [[context, schema.id] as const] : []));
}

function highest(ids: readonly ContextId[]): Map<string, number> {
  const result = new Map<string, number>();
  for (const [context, id] of ids) result.set(context, Math.max(id, result.get(context) ?? 0));
  return result;
}

function highestIdsIn(state: ReadonlyMap<string, Entry>): Map<string, number> {
  const record = state.get(HIGHEST_IDS_KEY)?.record;
  const { highestIds } = Object(record?.value && parseRecordJson(record.value));
  // `Object.entries` would return each character of a string.
  const entries = typeof highestIds === 'object' ? Object.entries(highestIds ?? {}) : [];
  return new Map(entries.filter((entry): entry is [string, number] => isId(entry[1])));
}

/** The contexts that the records leave in a registry. */
function contextsOf(entries: Iterable<Entry>): string[] {
  return [...entries].flatMap(({ type, context, record }) =>
    type === 'SCHEMA' || (type === 'CONTEXT' && record.value) ? [context] : [],
  );
}

export function bytesOfContext(context: string): number {
  return CONTEXT_BYTES + Buffer.byteLength(JSON.stringify(context));
}

function* checkContexts(known: ReadonlySet<string>, copied: readonly string[]): Generator<undefined, void> {
  let bytes = 0;
  for (const context of new Set([...known, ...copied])) {
    bytes += bytesOfContext(context);
    if (bytes > MAX_CONTEXTS_BYTES && !known.has(context)) {
      const excess = `the names of the schema contexts would take over ${MAX_CONTEXTS_BYTES / 1024} KiB in this cluster`;
      throw new KafkaError('MESSAGE_TOO_LARGE', `${excess}. Skip the schemas with --no-schemas`);
    }
    yield;
  }
}

/**
 * Selects all subjects except those named after an unselected topic. Any topic may use a subject that is named after a
 * record, or has a custom name.
 */
function isSelected(subject: string, selectsTopic: SchemaScope['selectsTopic']): boolean {
  const name = nameOf(subject);
  const [topic, suffix] = [name.slice(0, name.lastIndexOf('-')), name.slice(name.lastIndexOf('-') + 1)];
  // Serializers use `TOPIC-key`, `TOPIC-value`, or `TOPIC-` followed by a qualified record name.
  const isOfTopic = name.includes('-') && (suffix === 'key' || suffix === 'value' || suffix.includes('.'));
  return selectsTopic === undefined || !isOfTopic || selectsTopic(topic);
}

/** Returns the matching subjects, and all that they refer to, directly or indirectly. */
function* withReferences(
  entries: readonly Entry[],
  matches: (subject: string) => boolean,
): Generator<undefined, Set<string>> {
  const references = new Map<string, string[]>();
  for (const entry of entries) {
    if (entry.subject === null) continue;
    const known = getOrInsert(references, entry.subject, () => []);
    for (const reference of entry.references) known.push(reference.subject);
    yield;
  }
  const selected = new Set([...references.keys()].filter(matches));
  // The loop also visits the subjects that it adds.
  for (const subject of selected) {
    for (const reference of references.get(subject)!) {
      if (references.has(reference)) selected.add(reference);
      yield;
    }
    yield;
  }
  return selected;
}

/** Returns the matching entries, and all that refer to one of them, directly or indirectly. */
function* withReferrers(
  bySlot: ReadonlyMap<string, Entry>,
  matches: (entry: Entry) => boolean,
): Generator<undefined, Set<Entry>> {
  const found = new Set([...bySlot.values()].filter(matches));
  if (found.size === 0) return found;
  const referrers = new Map<Entry, Entry[]>();
  for (const entry of bySlot.values()) {
    for (const { subject, version } of entry.references) {
      const target = bySlot.get(slotOf('SCHEMA', subject, version));
      if (target !== undefined) getOrInsert(referrers, target, () => []).push(entry);
    }
    yield;
  }
  // The loop also visits the entries that it adds.
  for (const entry of found) {
    for (const referrer of referrers.get(entry) ?? []) found.add(referrer);
    yield;
  }
  return found;
}

function* entriesOf(records: readonly SchemaRecord[], keeps = (_: Entry) => true): Generator<undefined, Entry[]> {
  const entries: Entry[] = [];
  for (const record of records) {
    entries.push(...entryOf(record).filter(keeps));
    yield;
  }
  return entries;
}

/** Parses a record. Returns nothing for a malformed one, which is not copied. */
function entryOf(record: SchemaRecord): Entry[] {
  try {
    const key = Object(parseRecordJson(record.key));
    const value = Object(record.value && parseRecordJson(record.value));
    const subject = subjectOf(key.subject, '.');
    const declared = key.keytype === 'CONTEXT' && typeof key.context === 'string' ? key.context : undefined;
    const context = declared ?? contextOf(typeof key.subject === 'string' ? key.subject : '');
    const references: unknown[] = Array.isArray(value.references) ? value.references : [];
    if (key.keytype !== 'NOOP' && excessOfRecord(subject ?? '', value) !== undefined) return [];
    // Like the registry, skip a value that is nested too deeply to be serialized.
    JSON.stringify(value);
    const type = key.keytype;
    const version = Number(key.version ?? value.version);
    const isVersion = type === 'SCHEMA';
    const slot = type === 'NOOP' ? record.key : slotOf(type, subject ?? [context], isVersion ? version : 0);
    const content = () => hashOf([value.schemaType ?? 'AVRO', value.schema, references]);
    return [
      {
        record,
        type,
        subject,
        version,
        slot,
        isDeleted: value.deleted === true,
        identity: hashOf([slot, isVersion ? [value.id, value.schema] : record.value]),
        schema: isVersion && record.value ? { id: value.id, content: content() } : undefined,
        lookup: isVersion ? lookupOf(value, context) : undefined,
        references: references.flatMap((each) => {
          const target = subjectOf(Object(each).subject, context);
          return target === null ? [] : { subject: target, version: Object(each).version };
        }),
        context,
        alias: key.keytype === 'CONFIG' ? subjectOf(value.alias, context) : null,
        isValid: (subject ?? context).length <= MAX_NAME_CHARS && isValid(record, key, value, subject),
      },
    ];
  } catch {
    return [];
  }
}

function lookupOf(value: Fields, context: string): Entry['lookup'] {
  const content = readSchemaContent(value);
  if (content === undefined) return undefined;
  const { guid, schemaType, schema, references } = content;
  // The same text can refer to other schemas in another context.
  const targets = references.map(({ name, subject, version }) => [name, subjectOf(subject, context), version]);
  return { guid, meaning: hashOf([schemaType, schema, targets, guidOf(content)]) };
}

function slotOf(type: unknown, scope: string | [context: string], version: unknown): string {
  return JSON.stringify([type, scope, version]);
}

function hashOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('base64');
}

function nameOf(subject: string): string {
  return QUALIFIED.exec(subject)?.[2] ?? subject;
}

export function contextOf(subject: string): string {
  return QUALIFIED.exec(subject)?.[1] ?? '.';
}

/** Returns the name under which the registry stores a subject, or null if the text names a whole context. */
function subjectOf(text: unknown, defaultContext: string): string | null {
  if (typeof text !== 'string' || text.length > MAX_KEY_LENGTH) return null;
  const [, context = defaultContext, name = text] = QUALIFIED.exec(text) ?? [];
  // The registry would take a second context for the subject's own, or for the global settings.
  if (QUALIFIED.test(name)) throw new SyntaxError(`subject ${text} has two contexts`);
  if (name === '' || context === '*') return null;
  return context === '.' ? name : `:${context}:${name}`;
}
