import { createHash } from 'node:crypto';
import type { Record } from '../../../protocol/records/batch.ts';
import { ORIGIN_HEADER } from '../../../protocol/samsa/mirror.ts';
import { isReference } from '../../client/schemas/schema-content.ts';
import { excessOfRecord, HIGHEST_IDS_KEY, MAX_ID, type SchemaRecord } from '../../client/schemas/schemas-topic.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { IntegerSet, MAX_KEY_LENGTH } from '../../common/collections/safe-keys.ts';
import { parseRecordJson } from '../../common/json/untrusted-json.ts';

/** The latest record of a schema version, a setting or a context. Its key is in Samsa's format. */
export interface Entry extends SchemaRecord {
  readonly type: 'SCHEMA' | 'CONFIG' | 'MODE' | 'CONTEXT';
  /** Null if the record applies to a whole context or registry. */
  readonly subject: string | null;
  readonly context: string;
  /** The value of `ORIGIN_HEADER`, if the record is a copy. */
  readonly origin: string | undefined;
  /** False if Samsa's registry would skip the record. */
  readonly isValid: boolean;
  /** Set for a valid schema version, even a soft-deleted one. */
  readonly schema?: Version | undefined;
}

interface Version {
  readonly version: number;
  readonly id: number;
  /** A hash of the schema's type, text and references. */
  readonly digest: string;
  readonly referredSubjects: readonly string[];
  readonly isDeleted: boolean;
}

type Fields = { readonly [field: string]: unknown };

const QUALIFIED = /^:(\.[^:]*|\*(?=:)):?(.*)$/s;

/**
 * The current state of a schema registry, built from its topic. Copies compare states rather than histories, so the
 * result does not depend on which registry wrote the records, or on what compaction has removed (ADR 0093).
 */
export class RegistrySnapshot {
  /** By key, in the order of their first records. */
  readonly entries = new Map<string, Entry>();
  /** The highest ID that each context has given out, even to a schema that is deleted or invalid. */
  readonly highestIds = new Map<string, number>();
  /** The content of the record under `HIGHEST_IDS_KEY`, which keeps IDs reserved after compaction. */
  readonly reservedIds = new Map<string, number>();
  /** The number of records whose type is unknown. */
  unknownCount = 0;
  readonly #versionKeys = new Map<string | null, Set<string>>();
  /** The offsets of the records whose `seq` is their offset. */
  readonly #sequenced = new IntegerSet();

  /** Applies the next record of the topic. */
  add(record: Pick<Record, 'offset' | 'key' | 'value' | 'headers'>): void {
    const keyText = record.key?.toString() ?? '';
    // Karapace writes an empty value as a tombstone.
    const value = record.value?.toString() || null;
    const key = fieldsOf(keyText);
    const fields = fieldsOf(value ?? '{}');
    const { keytype: type, seq } = key;

    // Redpanda writes the expected offset in `seq`, and ignores a record that lost the race for it. A different offset
    // alone does not prove that, because the record may have been copied from another topic.
    if (value !== null && typeof seq === 'number') {
      if (seq === record.offset) this.#sequenced.add(seq);
      else if (this.#sequenced.has(seq)) return;
    }

    if (type === 'SCHEMA' || type === 'CONFIG' || type === 'MODE' || type === 'CONTEXT') {
      const origin = record.headers.find((header) => header.key === ORIGIN_HEADER)?.value?.toString();
      const entry = { ...parseEntry(type, key, value, fields), origin };
      this.entries.set(entry.key, entry);
      if (type !== 'SCHEMA') return;
      getOrInsert(this.#versionKeys, entry.subject, () => new Set()).add(entry.key);
      if (isId(fields.id)) raise(this.highestIds, entry.context, fields.id);
    } else if (value === null) {
      // The tombstones of the remaining types have no effect.
    } else if (type === 'DELETE_SUBJECT') {
      // Redpanda deletes all versions of a subject without naming the last one.
      this.#softDelete(splitSubject(key.subject).subject, seq === undefined ? Number(fields.version) : MAX_ID);
    } else if (type === 'CLEAR_SUBJECT') {
      this.#clearDeleted(splitSubject(key.subject));
    } else if (keyText === HIGHEST_IDS_KEY) {
      this.#setReservedIds(Object(fields.highestIds));
    } else this.unknownCount++;
  }

  #softDelete(subject: string | null, lastVersion: number): void {
    for (const key of this.#versionKeys.get(subject) ?? []) {
      const entry = this.entries.get(key)!;
      if (entry.schema?.isDeleted !== false || !(entry.schema.version <= lastVersion)) continue;
      const value = JSON.stringify({ ...fieldsOf(entry.value!), deleted: true });
      this.entries.set(key, { ...entry, value, schema: { ...entry.schema, isDeleted: true } });
    }
  }

  #clearDeleted({ subject, context }: Pick<Entry, 'subject' | 'context'>): void {
    for (const entry of this.entries.values()) {
      const isInScope = subject === null ? context === '*' || entry.context === context : entry.subject === subject;
      if (isInScope && entry.schema?.isDeleted) {
        this.entries.set(entry.key, { ...entry, value: null, schema: undefined });
      }
    }
  }

  #setReservedIds(ids: Fields): void {
    this.reservedIds.clear();
    for (const [context, id] of Object.entries(ids)) {
      if (!isId(id)) continue;
      this.reservedIds.set(context, id);
      raise(this.highestIds, context, id);
    }
  }
}

export function raise(ids: Map<string, number>, context: string, id: number): void {
  ids.set(context, Math.max(id, ids.get(context) ?? 0));
}

/** Returns a subject without its context. */
export function unqualified(subject: string): string {
  return QUALIFIED.exec(subject)?.[2] ?? subject;
}

/** Registries differ in the order of a key's fields and add their own, so this rebuilds the key as Samsa writes it. */
function parseEntry(type: Entry['type'], key: Fields, value: string | null, fields: Fields): Omit<Entry, 'origin'> {
  if (type === 'CONTEXT') {
    const context = String(key.context);
    const text = JSON.stringify({ keytype: type, tenant: 'default', context, magic: 0 });
    return { key: text, value, type, subject: null, context, isValid: typeof key.context === 'string' };
  }

  const { subject, context } = splitSubject(key.subject);
  const scope = subject ?? (context === '.' ? undefined : `:${context}:`);
  const { version } = key;
  const text = JSON.stringify({
    keytype: type,
    subject: scope,
    ...(type === 'SCHEMA' ? { version, magic: 1 } : { magic: 0 }),
  });

  // The registry would take a second context in a subject for its only one, which could be that of the global settings.
  const isValid =
    text.length <= MAX_KEY_LENGTH &&
    !QUALIFIED.test(unqualified(subject ?? '')) &&
    excessOfRecord(subject ?? '', fields) === undefined;
  const entry = { key: text, value, type, subject, context, isValid };
  if (type !== 'SCHEMA' || value === null) return entry;

  const { id, schemaType, schema } = fields;
  const references = fields.references ?? [];
  const hasFields = isId(version) && isId(id) && typeof schema === 'string' && Array.isArray(references);
  if (!isValid || subject === null || !hasFields || !references.every(isReference)) return { ...entry, isValid: false };

  const content = [schemaType ?? 'AVRO', schema, references.map((each) => [each.name, each.subject, each.version])];
  const digest = createHash('sha256').update(JSON.stringify(content)).digest('base64');
  const referredSubjects = references.flatMap((each) => splitSubject(each.subject, context).subject ?? []);
  return { ...entry, schema: { version, id, digest, referredSubjects, isDeleted: fields.deleted === true } };
}

/** Returns the name under which the registry stores a subject, which is null if the text names a whole context. */
function splitSubject(given: unknown, defaultContext = '.'): Pick<Entry, 'subject' | 'context'> {
  const text = typeof given === 'string' ? given : '';
  const [, context = defaultContext, name = text] = QUALIFIED.exec(text) ?? [];
  if (name === '' || context === '*') return { subject: null, context };
  // A subject with two contexts keeps both, so that `parseEntry` finds it invalid.
  return { subject: context === '.' && !QUALIFIED.test(name) ? name : `:${context}:${name}`, context };
}

/** The fields of a JSON key or value. A malformed one has none. */
export function fieldsOf(text: string): Fields {
  try {
    return Object(parseRecordJson(text));
  } catch {
    return {};
  }
}

function isId(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= MAX_ID;
}
