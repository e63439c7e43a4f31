/** The records of `_schemas`, in the format of Confluent's Schema Registry. Keys and values are JSON. */

import { guidOf, isInteger, readSchemaContent, type SchemaContent } from '../../../client/schemas/schema-content.ts';
import { excessOfRecord, type SchemaRecord } from '../../../client/schemas/schemas-topic.ts';
import { isObject, type JsonObject } from '../../../common/json/json-objects.ts';
import { invalidSchema, invalidValue } from '../errors.ts';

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
  const excess = excessOfRecord(subject, value);
  if (excess !== undefined) throw invalidSchema(excess);
  return { key: schemaKey(stored), value: JSON.stringify(value) };
}

export function subjectRecord(keytype: Parameters<typeof subjectKey>[0], subject: string, value: object): StoreRecord {
  const stored = { subject: subject || undefined, ...value };
  const excess = excessOfRecord(subject, stored);
  if (excess !== undefined) throw invalidValue(`Invalid config: ${excess}`);
  return { key: subjectKey(keytype, subject), value: JSON.stringify(stored) };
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

/**
 * Serializes a value as JSON with sorted keys, so that equal values produce the same text regardless of property order.
 */
export function sortedJson(value: unknown): string {
  return JSON.stringify(value, (_key, each: unknown) =>
    isObject(each) ? Object.fromEntries(Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1))) : each,
  );
}

/** Converts the value of a SCHEMA record to a schema version. Returns undefined if required fields are missing. */
export function readSchemaValue(subject: string, version: number, value: JsonObject): SchemaVersion | undefined {
  const { id, deleted } = value;
  if (!isInteger(id)) return undefined;
  const content = readSchemaContent(value);
  return content && { ...content, subject, version, id, deleted: deleted === true };
}
