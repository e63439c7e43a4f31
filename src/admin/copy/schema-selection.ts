/** Chooses the schema registry records that a mirror or restore may apply to another registry (ADR 0132). */

import { createHash } from 'node:crypto';
import { KafkaError } from '../../../protocol/errors.ts';
import {
  exceedsReferenceLimits,
  HIGHEST_IDS_KEY,
  highestIdsRecord,
  MAX_ID,
  type SchemaRecord,
} from '../../client/schemas-topic.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { MAX_KEY_LENGTH } from '../../common/collections/safe-keys.ts';
import { parseRecordJson } from '../../common/collections/untrusted-json.ts';
import { count, someOf } from '../../common/collections/wording.ts';
import { areInConflict, fieldsOf, shortName } from './schemas.ts';

export interface SchemaScope {
  /** Whether a topic is copied. Undefined if all topics are. */
  readonly selectsTopic: ((topic: string) => boolean) | undefined;
  /** Whether a subject that the destination already has came from this source. */
  readonly isCopy: (subject: string) => boolean;
  /** Whether a version came from this source, which may have compacted it away since. */
  readonly isCopiedVersion?: (identity: string) => boolean;
  /** Whether the global mode is copied too. A source is often made read-only for a migration. */
  readonly copiesMode: boolean;
}

export interface SchemaSelection {
  readonly records: readonly SchemaRecord[];
  /** The subjects that follow the source completely, including its deletions. */
  readonly subjects: readonly string[];
  /** The subjects for which `isCopy` must be false once the records are applied. */
  readonly released: readonly string[];
  /** The identities of the versions that `subjects` have at the source. */
  readonly copiedVersions: readonly string[];
  /** The identities of the versions that `records` delete permanently. */
  readonly removedVersions: readonly string[];
  /** Names the subjects with a schema that the selected topics may need, but that cannot be copied. */
  readonly omission: string | undefined;
  /** One sentence for each other kind of record that is left out. */
  readonly notCopied: readonly string[];
}

interface Entry {
  readonly record: SchemaRecord;
  readonly type: unknown;
  /** The subject, or null if the record applies to a whole context or registry. */
  readonly subject: string | null;
  readonly version: number;
  readonly isLive: boolean;
  /** Identifies a version with its ID and schema, whether or not it is deleted. */
  readonly identity: string;
  readonly references: readonly string[];
  /** The subject's context, or the one that a CONTEXT record declares. */
  readonly context: string;
  /** The subject that a CONFIG record makes this one an alias of. */
  readonly alias: string | null;
  /** Whether a registry could have written the record. */
  readonly isValid: boolean;
}

type Fields = Readonly<Record<string, unknown>>;

/** Each permanent deletion writes the highest ID of every context in one record, which must fit in a batch. */
const MAX_CONTEXTS_BYTES = 512 * 1024;
/** The bytes that this record needs for a context, in addition to its name. */
const CONTEXT_BYTES = 12;
const QUALIFIED = /^:(\.[^:]*|\*(?=:)):?(.*)$/s;

/** Takes the records of two `SchemaCollector`s. Yields after each, because parsing a registry can take seconds. */
export function* selectSchemas(
  source: readonly SchemaRecord[],
  destination: readonly SchemaRecord[],
  { selectsTopic, isCopy, isCopiedVersion, copiesMode }: SchemaScope,
): Generator<undefined, SchemaSelection> {
  const local = byKey(yield* entriesOf(destination));
  const entries = (yield* entriesOf(source)).filter(({ isValid }) => isValid);
  const latest = byKey(entries);
  const registered = new Set<string>();
  // Registries serialize the same key differently, so a version is identified by its parsed key.
  const ownVersions = new Map<string, SchemaRecord>();
  const known = new Set<string>();
  /** The keys whose local value is in the source's history. `addSchemas` keeps any other setting. */
  const shared = new Set<string>();
  for (const { type, identity, record } of entries) {
    if (type === 'SCHEMA') known.add(identity);
    if (record.value === local.get(record.key)?.record.value) shared.add(record.key);
    yield;
  }
  const versions = [...local.values()].filter(
    ({ type, subject, record }) => type === 'SCHEMA' && subject !== null && record.value,
  );
  for (const { subject, identity } of versions) {
    // A version that the source never had was registered here, whoever used the name first.
    if (!(known.has(identity) || isCopiedVersion?.(identity)) || !isCopy(subject!)) registered.add(subject!);
    yield;
  }
  const own = yield* withReferences(versions, (subject) => registered.has(subject));
  const ownContexts = new Set<string>();
  for (const { subject, version, context, record } of versions) {
    if (!own.has(subject!)) continue;
    ownVersions.set(`${version} ${subject}`, record);
    ownContexts.add(context);
  }
  for (const { subject, alias } of local.values()) if (subject !== null && own.has(alias!)) own.add(subject);
  const conflicts: SchemaRecord[] = [];
  const selected = yield* withReferences(entries, (subject) => isSelected(subject, selectsTopic));
  const selectedContexts = new Set(['.']);
  for (const { subject, context } of entries) if (selected.has(subject!)) selectedContexts.add(context);
  const selectsContext = (context: string) => selectsTopic === undefined || selectedContexts.has(context);
  const deletedUpTo = new Map<string | null, number>();
  for (const { type, subject, version } of entries) if (type === 'DELETE_SUBJECT') deletedUpTo.set(subject, version);
  const [unselected, protectedSubjects, settings] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const [skipped, diverged] = [new Set<string>(), new Set<string>()];
  const refused = new Set(source);
  for (const { record } of entries) refused.delete(record);
  const malformed = refused.size;
  // A name that the source no longer uses stays free for this cluster.
  const inUse = new Set<string | null>();
  for (const [key, { type, subject, version, isLive, context, record }] of latest) {
    yield;
    if (type === 'SCHEMA' && record.value) inUse.add(subject);
    const ownVersion = type === 'SCHEMA' ? ownVersions.get(`${version} ${subject}`) : undefined;
    const current = ownVersion ?? local.get(key)?.record;
    const skip = (names: Set<string>, name: string): void => {
      skipped.add(key);
      if (record.value !== (current?.value ?? null)) names.add(name);
    };
    if (type === 'NOOP' || type === 'CONTEXT') {
      if (type === 'NOOP' || ownContexts.has(context) || !selectsContext(context)) skipped.add(key);
      continue;
    }
    if (subject === null) {
      const isAllowed = selectsTopic === undefined && own.size === 0 && (type !== 'MODE' || copiesMode);
      if (!isAllowed) skip(settings, type === 'MODE' ? 'mode' : 'settings');
    } else if (!selected.has(subject)) {
      skip(unselected, subject);
    } else if (own.has(subject)) {
      // Only add versions to such a subject. A version that conflicts is passed on without its history, so that
      // `addSchemas` reports it instead of taking this cluster's version for an earlier copy.
      // A huge version number would leave none for this cluster's next version.
      const isLiveSchema = type === 'SCHEMA' && isLive && !(version <= deletedUpTo.get(subject)!);
      const isWanted = isLiveSchema && version < MAX_ID / 2;
      if (isLiveSchema && !isWanted && record.value !== ownVersion?.value) refused.add(record);
      if (!isWanted || ownVersion !== undefined) skip(protectedSubjects, subject);
      if (isWanted && ownVersion !== undefined && areInConflict(record, ownVersion))
        conflicts.push({ key: ownVersion.key, value: record.value });
    }
    if (type !== 'SCHEMA' && current?.value && !skipped.has(key) && !shared.has(key))
      diverged.add(subject ?? 'the registry');
  }
  const released = new Set<string>();
  for (const { subject } of [...latest.values(), ...versions]) {
    if (subject !== null && (own.has(subject) || !inUse.has(subject)) && isCopy(subject)) released.add(subject);
    yield;
  }
  const subjects = new Set([...selected].filter((subject) => inUse.has(subject) && !own.has(subject)));
  const followed = versions.filter(
    ({ record: { key }, subject }) => latest.has(key) && !skipped.has(key) && !own.has(subject!),
  );
  // `addSchemas` replaces only what it finds in the source's history, so restore what compaction has removed from that.
  const history = [...followed.filter(({ identity }) => isCopiedVersion?.(identity)), ...entries];
  const copied = history.filter(({ record }) => !skipped.has(record.key));
  const localIds = local.get(HIGHEST_IDS_KEY)?.record;
  const highestIds = highestIdsIn(localIds);
  const knownContexts = new Set([...highestIds.keys(), ...contextsOf(local.values())]);
  const sourceIds = new Map(
    [...highestIdsIn(latest.get(HIGHEST_IDS_KEY)?.record)].filter(([context]) => selectsContext(context)),
  );
  const lost = yield* schemasAmong(refused, source);
  const needed = new Set([...lost.keys()].filter((subject) => isSelected(subject, selectsTopic)));
  for (const { subject, references } of entries) {
    if (selected.has(subject!)) for (const each of references) if (lost.has(each)) needed.add(each);
    yield;
  }
  // Reserve their IDs, so that a lookup fails instead of returning a schema that is registered later.
  for (const subject of needed) {
    const context = QUALIFIED.exec(subject)?.[1] ?? '.';
    sourceIds.set(context, Math.max(lost.get(subject)!, sourceIds.get(context) ?? 0));
    yield;
  }
  const raised = [...sourceIds].filter(([context, id]) => id > (highestIds.get(context) ?? 0));
  yield* checkContexts(knownContexts, [...raised.map(([context]) => context), ...contextsOf(copied)]);
  // This record is merged instead of copied, so that a source cannot lower or delete this cluster's highest IDs.
  const merged = highestIdsRecord(new Map([...highestIds, ...raised]));
  const reservations = raised.length === 0 ? [] : [localIds ?? [], merged].flat();
  const sentences = [
    [malformed, `the copy skips ${count(malformed, 'malformed, oversized or unknown record')} of the schema registry`],
    [unselected.size, `subjects of topics that are not selected are not copied: ${someOf(unselected)}`],
    [
      protectedSubjects.size,
      `the source's deletions and settings are not applied to this cluster's own subjects: ${someOf(protectedSubjects)}`,
    ],
    [
      settings.size,
      `the schema registry keeps its global ${[...settings].join(' and ')}, because other subjects depend on that`,
    ],
    [
      diverged.size,
      `some settings or deletions of ${someOf(diverged)} are not copied, because this cluster has a value that the source never had, or has compacted away`,
    ],
  ] as const;
  return {
    records: [...reservations, ...copied.map(({ record }) => record), ...conflicts],
    subjects: [...subjects],
    copiedVersions: [...latest.values()]
      .filter(({ type, subject, record }) => type === 'SCHEMA' && record.value && subjects.has(subject!))
      .map(({ identity }) => identity),
    removedVersions: followed
      .filter(({ record }) => !latest.get(record.key)!.record.value)
      .map(({ identity }) => identity),
    released: [...released],
    omission:
      needed.size === 0
        ? undefined
        : `some schemas of ${someOf(new Set([...needed].map(shortName)))} cannot be copied, because they are malformed or exceed the registry's limits, so consumers cannot decode the records that use them`,
    notCopied: sentences.flatMap(([size, sentence]) => (size > 0 ? [sentence] : [])),
  };
}

/** Returns the subjects that still have a schema among the refused records, each with the highest valid ID of those. */
function* schemasAmong(
  refused: ReadonlySet<SchemaRecord>,
  source: readonly SchemaRecord[],
): Generator<undefined, Map<string, number>> {
  const ids = new Map<string, number>();
  if (refused.size === 0) return ids;
  for (const record of new Map(source.map((each) => [each.key, each])).values()) {
    yield;
    if (!refused.has(record) || !record.value) continue;
    const key = fieldsOf(record.key);
    if (key.keytype !== 'SCHEMA') continue;
    const subject = typeof key.subject === 'string' ? key.subject.replace(/^:\.:/, '') : '(no subject)';
    const { id } = fieldsOf(record.value);
    ids.set(subject, Math.max(isId(id) ? id : 0, ids.get(subject) ?? 0));
  }
  return ids;
}

/** The allow-list of record types, and of the fields that a registry relies on. */
function isValid({ key: keyText, value: valueText }: SchemaRecord, key: Fields, value: Fields, subject: string | null) {
  // Confluent's registry takes the subject of some records from the value.
  if (subject !== null && typeof value.subject === 'string' && subjectOf(value.subject, '.') !== subject) return false;
  const isTombstone = !valueText;
  switch (key.keytype) {
    case 'SCHEMA':
      return (
        subject !== null && isId(key.version) && (isTombstone || (isId(value.id) && typeof value.schema === 'string'))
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

function isId(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= MAX_ID;
}

function highestIdsIn(record: SchemaRecord | undefined): Map<string, number> {
  const { highestIds } = Object(record?.value && parseRecordJson(record.value));
  // `Object.entries` would return each character of a string.
  const entries = typeof highestIds === 'object' ? Object.entries(highestIds ?? {}) : [];
  return new Map(entries.filter((entry): entry is [string, number] => isId(entry[1])));
}

/** The contexts that the records leave in a registry. */
function contextsOf(entries: Iterable<Entry>): string[] {
  return [...byKey([...entries]).values()].flatMap(({ type, context, record }) =>
    type === 'SCHEMA' || (type === 'CONTEXT' && record.value) ? [context] : [],
  );
}

function* checkContexts(known: ReadonlySet<string>, copied: readonly string[]): Generator<undefined, void> {
  let bytes = 0;
  for (const context of new Set([...known, ...copied])) {
    bytes += CONTEXT_BYTES + Buffer.byteLength(JSON.stringify(context));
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
  const name = QUALIFIED.exec(subject)?.[2] ?? subject;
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
    for (const reference of entry.references) known.push(reference);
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

function byKey(entries: readonly Entry[]): Map<string, Entry> {
  return new Map(entries.map((entry) => [entry.record.key, entry]));
}

function* entriesOf(records: readonly SchemaRecord[]): Generator<undefined, Entry[]> {
  const entries: Entry[] = [];
  for (const record of records) {
    entries.push(...entryOf(record));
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
    const context = declared ?? QUALIFIED.exec(typeof key.subject === 'string' ? key.subject : '')?.[1] ?? '.';
    const references: unknown[] = Array.isArray(value.references) ? value.references : [];
    if (exceedsReferenceLimits(subject ?? '', references)) return [];
    const version = Number(key.version ?? value.version);
    return [
      {
        record,
        type: key.keytype,
        subject,
        version,
        identity: createHash('sha256')
          .update(JSON.stringify([subject, version, value.id, value.schema]))
          .digest('base64'),
        // Karapace writes an empty value as a tombstone.
        isLive: Boolean(record.value) && value.deleted !== true,
        references: references.flatMap((each) => subjectOf(Object(each).subject, context) ?? []),
        context,
        alias: key.keytype === 'CONFIG' ? subjectOf(value.alias, context) : null,
        isValid: isValid(record, key, value, subject),
      },
    ];
  } catch {
    return [];
  }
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
