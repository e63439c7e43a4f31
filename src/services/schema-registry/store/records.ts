/** The records of `_schemas`, in the format of Confluent's Schema Registry. Keys and values are JSON. */
import { createHash } from 'node:crypto';
import type { SchemaRecord } from '../../../client/schemas-topic.ts';
import { digestParts, type Metadata, type RuleSet, readMetadata, readRuleSet } from '../contracts.ts';
import { isObject, type JsonObject } from '../json-objects.ts';

export interface Reference {
  /**
   * The name by which the schema refers to the referenced schema: an Avro type name, a JSON Schema URL, or a Protobuf
   * import path.
   */
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface SchemaContent {
  readonly schemaType: string;
  readonly schema: string;
  readonly references: readonly Reference[];
  readonly metadata?: Metadata | undefined;
  readonly ruleSet?: RuleSet | undefined;
}

export interface SchemaVersion extends SchemaContent {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  readonly guid: string;
  readonly deleted: boolean;
  /** The timestamp of the version's record in `_schemas`. Undefined until that record has been read. */
  readonly timestampMs?: number | undefined;
}

export type StoreRecord = SchemaRecord;

/**
 * Serializes the key of a schema record. Compaction compares keys byte by byte, so the order of the properties must not
 * change.
 */
export function schemaKey({ subject, version }: Pick<SchemaVersion, 'subject' | 'version'>): string {
  return JSON.stringify({ keytype: 'SCHEMA', subject, version, magic: 1 });
}

/**
 * Serializes the key of a subject-level record.
 * @param subject the subject, or an empty string for a record that applies to the default context
 */
export function subjectKey(keytype: 'CONFIG' | 'MODE' | 'DELETE_SUBJECT', subject: string): string {
  return JSON.stringify({ keytype, subject: subject || undefined, magic: 0 });
}

export function contextKey(context: string): string {
  return JSON.stringify({ keytype: 'CONTEXT', tenant: 'default', context, magic: 0 });
}

export function schemaRecord(stored: SchemaVersion): StoreRecord {
  const { subject, version, id, guid, deleted } = stored;
  // Store the digest only if it differs from the GUID that Confluent's registry would compute from the content.
  const md5 = guid === guidOf(stored) ? undefined : Buffer.from(guid.replaceAll('-', ''), 'hex').toString('base64');
  const value = { subject, version, id, md5, ...shownContent(stored), deleted };
  return { key: schemaKey(stored), value: JSON.stringify(value) };
}

export function subjectRecord(keytype: Parameters<typeof subjectKey>[0], subject: string, value: object): StoreRecord {
  return { key: subjectKey(keytype, subject), value: JSON.stringify({ subject: subject || undefined, ...value }) };
}

export function contextRecord(context: string): StoreRecord {
  return { key: contextKey(context), value: JSON.stringify({ tenant: 'default', context }) };
}

/**
 * Returns a schema's content as it appears in records and responses, where the default schema type and an empty
 * reference list are omitted.
 */
export function shownContent({ schemaType, references, metadata, ruleSet, schema }: SchemaContent) {
  return {
    schemaType: schemaType === 'AVRO' ? undefined : schemaType,
    references: references.length === 0 ? undefined : references,
    metadata,
    ruleSet,
    schema,
  };
}

/** Computes a schema's GUID as Confluent's registry does: an MD5 digest of its content, formatted as a UUID. */
export function guidOf({ schema, references, metadata, ruleSet }: SchemaContent): string {
  const digest = createHash('md5').update(schema);
  for (const { name, subject, version } of references) {
    const number = Buffer.alloc(4);
    number.writeInt32BE(version | 0);
    digest.update(name).update(subject).update(number);
  }
  return formatGuid(digest.update(digestParts(metadata, ruleSet)).digest());
}

export function isGuid(value: unknown): value is string {
  return typeof value === 'string' && /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value);
}

export function formatGuid(bytes: Buffer): string {
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/**
 * Serializes a value as JSON with sorted keys, so that equal values produce the same text regardless of property order.
 */
export function sortedJson(value: unknown): string {
  return JSON.stringify(value, (_key, each: unknown) =>
    isObject(each) ? Object.fromEntries(Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1))) : each,
  );
}

export function isInteger(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

export function isReference(value: unknown): value is Reference {
  return (
    isObject(value) && typeof value.name === 'string' && typeof value.subject === 'string' && isInteger(value.version)
  );
}

/** Converts the value of a SCHEMA record to a schema version. Returns undefined if required fields are missing. */
export function readSchemaValue(subject: string, version: number, value: JsonObject): SchemaVersion | undefined {
  const { id, schema, schemaType, metadata, ruleSet, guid, md5, deleted } = value;
  const references = value.references ?? [];
  if (!isInteger(id) || typeof schema !== 'string') return undefined;
  if (!Array.isArray(references) || !references.every(isReference)) return undefined;
  const content = {
    schemaType: typeof schemaType === 'string' ? schemaType : 'AVRO',
    schema,
    references: references.map((each) => ({ name: each.name, subject: each.subject, version: each.version })),
    metadata: readMetadata(metadata),
    ruleSet: readRuleSet(ruleSet),
  };
  const digest = typeof md5 === 'string' ? formatGuid(Buffer.from(md5, 'base64')) : undefined;
  const known = [guid, digest].find(isGuid)?.toLowerCase() ?? guidOf(content);
  return { ...content, subject, version, id, guid: known, deleted: deleted === true };
}
