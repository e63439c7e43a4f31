/** Helpers that present the schema registry's compatibility levels, schemas and error messages in readable form. */
import type { UsedSchema } from '../api/messages.ts';
import type { Reference } from '../api/schemas.ts';
import { indented, isJsonDocument } from './json-text.ts';

export const FORMATS: Readonly<Record<string, string>> = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' };

export function formatName(type = 'AVRO'): string {
  return FORMATS[type] ?? type;
}

/** Describes the bytes of a key or value, such as "Avro · ID 7". */
export function encodingOf({ type, id, plain, framing }: UsedSchema): string {
  const parts = [formatName(type), plain ? 'no schema ID' : `ID ${id}`, framing !== 'none' && framing];
  return parts.filter(Boolean).join(' · ');
}

/** What each compatibility level guarantees. */
export const LEVELS: Readonly<Record<string, string>> = {
  BACKWARD: 'A new version can read data written with the previous one. Upgrade consumers first.',
  BACKWARD_TRANSITIVE: 'A new version can read data written with any earlier one. Upgrade consumers first.',
  FORWARD: 'The previous version can read data written with a new one. Upgrade producers first.',
  FORWARD_TRANSITIVE: 'All earlier versions can read data written with a new one. Upgrade producers first.',
  FULL: 'A new version and the previous one can read each other’s data.',
  FULL_TRANSITIVE: 'All versions can read each other’s data.',
  NONE: 'New versions are not checked, so a producer can write data that consumers cannot read.',
};

/**
 * Formats a schema for display. Avro and JSON Schema definitions are indented, because the registry stores them as a
 * single line.
 */
export function schemaText(schema: string): string {
  if (!isJsonDocument(schema)) return schema.trimEnd();
  return indented(schema)
    .map(({ text }) => text)
    .join('');
}

/** The topic that a subject belongs to under the serializers' default TopicNameStrategy. */
export function topicOf(subject: string): string | undefined {
  return /^(.+)-(?:key|value)$/.exec(subject)?.[1];
}

export function formatReferences(references: readonly Reference[] = []): string {
  return references.map(({ name, subject, version }) => `${name}=${subject}@${version}`).join('\n');
}

/** The inverse of `formatReferences`. */
export function parseReferences(text: string): Reference[] {
  const lines = text.split('\n').flatMap((line) => line.trim() || []);
  return lines.map((line) => {
    const [, name, subject, version] = /^(.+?)=(.+)@(-?\d+)$/.exec(line) ?? [];
    if (name === undefined || subject === undefined) {
      throw new Error(`Expected a reference like shop.Address=address@1, found ${line}`);
    }
    return { name, subject, version: Number(version) };
  });
}
