/** Checks a new schema against earlier versions, according to the subject's compatibility level. */

import type { SchemaContent } from '../../client/schemas/schema-content.ts';
import type { Slices } from '../../common/async/time-budget.ts';
import { type GivenSchema, type SchemaParser, sourceOf } from './parser.ts';
import { filtered, newestFirst } from './queries.ts';
import { configIn } from './settings.ts';
import type { SchemaVersion } from './store/records.ts';
import type { RegistryState } from './store/state.ts';
import { checkReserved, compareSchemas, type SchemaSource } from './tasks.ts';

export interface Candidate extends SchemaContent {
  readonly subject: string;
  readonly parsed: GivenSchema;
  readonly slices: Slices;
}

const MAX_MESSAGES = 20;
/** A schema longer than this is not quoted in error messages. */
const MAX_SHOWN_LENGTH = 10_000;

/**
 * Returns the reasons why a schema is incompatible, in Confluent's message format, or an empty list if it is
 * compatible.
 * @param earlier the earlier versions, oldest first. Non-transitive compatibility levels check only the last one.
 */
export async function incompatibilities(
  parser: SchemaParser,
  state: RegistryState,
  candidate: Candidate,
  earlier: readonly SchemaVersion[],
): Promise<string[]> {
  const { compatibilityLevel, compatibilityGroup, validateFields } = configIn(state, candidate.subject);
  const conflicts = validateFields === true ? await reservationProblems(parser, candidate, earlier.at(-1)) : [];
  if (conflicts.length > 0) return conflicts.slice(0, MAX_MESSAGES);
  const level = String(compatibilityLevel);
  if (level === 'NONE') return [];
  const groupOf = ({ metadata }: SchemaContent): unknown =>
    typeof compatibilityGroup === 'string' ? metadata?.properties?.[compatibilityGroup] : undefined;
  const { slices } = candidate;
  const isRelated = (each: SchemaVersion): boolean => groupOf(each) === groupOf(candidate);
  for (const old of await slices.run(
    filtered(newestFirst(earlier), isRelated, level.endsWith('_TRANSITIVE') ? Infinity : 1),
  )) {
    if (slices.isOver) await slices.pause();
    const messages =
      old.schemaType === candidate.schemaType
        ? await messagesOf(parser, level, candidate.parsed.source, sourceOf(state, old))
        : [`The new schema is ${candidate.schemaType ?? 'AVRO'}, but the old one is ${old.schemaType ?? 'AVRO'}`];
    if (messages.length === 0) continue;
    const schema = old.schema.length > MAX_SHOWN_LENGTH ? [] : [`{oldSchema: '${old.schema}'}`];
    return [...messages, `{oldSchemaVersion: ${old.version}}`, ...schema, `{compatibility: '${level}'}`];
  }
  return [];
}

/**
 * Checks the `confluent:reserved` property. A top-level field must not use a reserved name, and a name that the
 * previous version reserves must stay reserved.
 */
async function reservationProblems(
  parser: SchemaParser,
  candidate: Candidate,
  previous: SchemaVersion | undefined,
): Promise<string[]> {
  const [now = '', before = ''] = [candidate, previous].map(
    (each) => each?.metadata?.properties?.['confluent:reserved'],
  );
  const input = { source: candidate.parsed.source, now, before, maxNames: MAX_MESSAGES };
  const { removed, used } = await parser.run(checkReserved, input);
  return [
    ...removed.map((name) => `The old schema reserves the field ${name} in its metadata, and the new schema does not.`),
    ...used.map((name) => `The new schema has a field named ${name}, but its metadata reserves that name.`),
  ];
}

async function messagesOf(
  parser: SchemaParser,
  level: string,
  now: SchemaSource,
  old: SchemaSource,
): Promise<string[]> {
  const messages: string[] = [];
  const directions = [
    { isChecked: !level.startsWith('FORWARD'), reader: now, writer: old },
    { isChecked: !level.startsWith('BACKWARD'), reader: old, writer: now },
  ];
  for (const { reader, writer } of directions.filter(({ isChecked }) => isChecked)) {
    const [readerName, writerName] =
      reader === now ? ['the new schema', 'the old schema'] : ['the old schema', 'the new schema'];
    const problems = await parser.run(compareSchemas, { reader, writer, maxProblems: MAX_MESSAGES });
    for (const { type, path, why } of problems) {
      const description = why.replaceAll('{reader}', readerName).replaceAll('{writer}', writerName);
      messages.push(`{errorType:'${type}', description:'${description} (path '${path || '/'}')'}`);
    }
  }
  return messages;
}
