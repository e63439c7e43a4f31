/**
 * Chooses the records that a mirror or restore appends to this cluster's schema registry (ADR 0093). Two registries are
 * never merged: if this one has schemas that the source lacks, the copy only reserves the source's IDs.
 */
import { highestIdsRecord, type SchemaRecord } from '../../client/schemas/schemas-topic.ts';
import { count, someOf } from '../../common/text/wording.ts';
import { type Entry, type RegistrySnapshot, raise, unqualified } from './registry-snapshot.ts';

export interface SchemaScope {
  /** A mirror updates and deletes its earlier copies, and a restore only adds. `ids` copies nothing (`--no-schemas`). */
  readonly mode: 'mirror' | 'restore' | 'ids';
  /** Identifies the source's registry. See `originOf`. */
  readonly origin: string;
  /** Whether a topic name is selected, even if there is no such topic. Undefined if all names are. */
  readonly selectsTopic: ((topic: string) => boolean) | undefined;
  /** The size of the largest key and value that this cluster's registry can read. Larger records are left out. */
  readonly maxRecordBytes: number;
}

export interface SchemaSelection {
  readonly records: readonly SchemaRecord[];
  /** The number of selected subjects that this cluster has once the records are appended. */
  readonly subjects: number;
  /** Set if schemas are skipped because this cluster has its own. The copy must then fail. */
  readonly skipped: string | undefined;
  /** If `skipped` is set, the subjects that are in the way, each before the subjects it may refer to. */
  readonly ownSubjects?: readonly string[];
  /** Set if a selected schema is malformed or too large. */
  readonly omission: string | undefined;
  /** One sentence for each other kind of record that is left out. */
  readonly notCopied: readonly string[];
}

export function selectSchemas(source: RegistrySnapshot, local: RegistrySnapshot, scope: SchemaScope): SchemaSelection {
  const { mode, origin, selectsTopic, maxRecordBytes } = scope;
  const entries = mode === 'ids' ? [] : [...source.entries.values()];
  const subjects = selectedSubjects(entries, selectsTopic);
  const contexts = new Set(entries.filter(({ subject }) => subjects.has(subject)).map(({ context }) => context));
  const isSelected = ({ type, subject, context }: Entry): boolean => {
    if (subject !== null) return subjects.has(subject);
    if (type === 'CONTEXT') return selectsTopic === undefined || contexts.has(context);
    // A source is often made read-only for a migration, which must not affect this cluster.
    return selectsTopic === undefined && (type !== 'MODE' || mode === 'restore');
  };
  const isUsable = ({ isValid, key, value }: Entry): boolean =>
    isValid && Buffer.byteLength(key) + Buffer.byteLength(value ?? '') <= maxRecordBytes;
  const mayWrite = ({ key }: Entry): boolean => {
    const current = local.entries.get(key);
    return !current?.value || (mode === 'mirror' && current.origin === origin);
  };

  const different = entries.filter(({ key, value }) => value !== (local.entries.get(key)?.value ?? null));
  const unselected = different.filter((entry) => entry.value !== null && !isSelected(entry));
  const unusable = different.filter((entry) => isSelected(entry) && !isUsable(entry));
  const wanted = different.filter((entry) => isSelected(entry) && isUsable(entry));
  const own = ownVersions(source, local, scope);
  if (own.length > 0) {
    const isMissing = (entry: Entry) => entry.schema && !isSameVersion(entry, local.entries.get(entry.key));
    const skipped = wanted.some(isMissing) ? skippedBecauseOf(own) : undefined;
    const newestFirst = own.toSorted((a, b) => b.schema!.id - a.schema!.id);
    const ownSubjects = [...new Set(newestFirst.map(({ subject }) => subject!))];
    return {
      records: reservation(source, local, []),
      subjects: 0,
      skipped,
      ownSubjects,
      omission: undefined,
      notCopied: [],
    };
  }
  const changes = wanted.filter(mayWrite);
  const kept = wanted.filter((entry) => !mayWrite(entry));
  const lost = unusable.filter(({ type, value }) => type === 'SCHEMA' && value !== null);
  const vanished = [...local.entries.values()].filter(
    (entry) => mode === 'mirror' && entry.schema && entry.origin === origin && !source.entries.has(entry.key),
  );
  const ignored = mode === 'ids' ? 0 : source.unknownCount + unusable.length - lost.length;
  const sentences: [size: number, sentence: string][] = [
    [ignored, `the copy skips ${count(ignored, 'malformed, oversized or unknown record')} of the schema registry`],
    [unselected.length, `schemas and settings that are not selected are not copied: ${namesOf(unselected)}`],
    [kept.length, `this cluster keeps its own settings or versions of ${namesOf(kept)}`],
    [vanished.length, `some versions of ${namesOf(vanished)} are kept, although the source has no record of them`],
  ];
  return {
    records: [...reservation(source, local, changes), ...changes.map(({ key, value }) => ({ key, value }))],
    subjects: new Set(entries.filter((each) => each.schema && isSelected(each)).map(({ subject }) => subject)).size,
    skipped: undefined,
    omission:
      lost.length === 0
        ? undefined
        : `some schemas of ${namesOf(lost)} cannot be copied, because they are malformed or exceed the registry's limits, so consumers cannot decode the records that use them`,
    notCopied: sentences.flatMap(([size, sentence]) => (size > 0 ? [sentence] : [])),
  };
}

/**
 * Returns the local versions that rule out a copy: those that neither came from the source nor are the same there, and
 * earlier copies whose ID the source has since given to another schema.
 */
function ownVersions(source: RegistrySnapshot, local: RegistrySnapshot, { mode, origin }: SchemaScope): Entry[] {
  const idOf = ({ schema, context }: Entry) => `${schema!.id} ${context}`;
  const digests = new Map(versionsIn(source).map((entry) => [idOf(entry), entry.schema!.digest]));
  return versionsIn(local).filter((entry) => {
    const original = source.entries.get(entry.key);
    if (entry.origin !== origin) return !isSameVersion(entry, original);
    const follows = mode === 'mirror' && original !== undefined;
    return !follows && (digests.get(idOf(entry)) ?? entry.schema!.digest) !== entry.schema!.digest;
  });
}

function skippedBecauseOf(own: readonly Entry[]): string {
  return (
    `schemas cannot be copied, because this cluster's registry has schemas of its own (${namesOf(own)}), so it would ` +
    'decode the copied records with the wrong schema, or not at all. Delete these subjects permanently, or use ' +
    "--no-schemas and keep reading the records with the source's registry"
  );
}

/**
 * Returns the record that reserves every ID that either registry has given out, unless the remaining schemas already do.
 * Looking up the ID of a schema that was not copied then fails, instead of returning one that is registered here later.
 */
function reservation(source: RegistrySnapshot, local: RegistrySnapshot, changes: readonly Entry[]): SchemaRecord[] {
  const covered = new Map(local.reservedIds);
  const remaining = new Map([...local.entries, ...changes.map((entry) => [entry.key, entry] as const)]);
  for (const { schema, context } of remaining.values()) if (schema) raise(covered, context, schema.id);
  const missing = [...source.highestIds, ...local.highestIds].filter(
    ([context, id]) => id > (covered.get(context) ?? 0),
  );
  const ids = new Map(local.reservedIds);
  for (const [context, id] of missing) raise(ids, context, id);
  return missing.length === 0 ? [] : [highestIdsRecord(ids)];
}

/**
 * Selects all subjects except those named after an unselected topic, and adds those that they refer to. Any topic may
 * use a subject that is named after a record, or has a custom name.
 */
function selectedSubjects(entries: readonly Entry[], selectsTopic: SchemaScope['selectsTopic']): Set<string | null> {
  const bySubject = Map.groupBy(entries, ({ subject }) => subject);
  const selected = new Set<string | null>();
  for (const subject of bySubject.keys()) {
    if (subject === null) continue;
    const topic = topicOfSubject(subject);
    if (topic === undefined || selectsTopic === undefined || selectsTopic(topic)) selected.add(subject);
  }
  // The loop also visits the subjects that it adds.
  for (const subject of selected) {
    for (const { schema } of bySubject.get(subject) ?? []) {
      for (const referred of schema?.referredSubjects ?? []) selected.add(referred);
    }
  }
  return selected;
}

/** Serializers use `TOPIC-key`, `TOPIC-value`, or `TOPIC-` followed by a qualified record name. */
export function topicOfSubject(subject: string): string | undefined {
  return /^(.*)-(?:key|value|[^-.]*\.[^-]*)$/s.exec(unqualified(subject))?.[1];
}

function versionsIn({ entries }: RegistrySnapshot): Entry[] {
  return [...entries.values()].filter(({ schema }) => schema !== undefined);
}

function isSameVersion({ schema }: Entry, other: Entry | undefined): boolean {
  return schema?.id === other?.schema?.id && schema?.digest === other?.schema?.digest;
}

function namesOf(entries: readonly Entry[]): string {
  const nameOf = ({ type, subject, context }: Entry) =>
    subject ?? (type === 'CONTEXT' ? `context ${context}` : `the global ${type.toLowerCase()}`);
  return someOf(new Set(entries.map((entry) => nameOf(entry).slice(0, 255))));
}
