/** Client for the Confluent-compatible schema registry API. */
import type { SchemaChoice } from './messages.ts';
import { ApiError, get, post, put, remove } from './request.ts';

export interface Reference {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface NewSchema {
  /** The schema format. The registry omits it for Avro schemas. */
  readonly schemaType?: string;
  readonly schema: string;
  readonly references?: readonly Reference[];
}

export interface SchemaVersion extends NewSchema {
  readonly id: number;
  readonly subject: string;
  readonly version: number;
}

/**
 * Lists the subjects. Resolves with an empty list if the registry is disabled or the user is not authorized to read it.
 */
export function listSubjects(signal: AbortSignal): Promise<string[]> {
  return get<string[]>('subjects', { signal }).catch(() => []);
}

/**
 * Lists the latest version of each subject whose name starts with `subjectPrefix`. By default, it covers all subjects
 * in all contexts.
 */
export async function listLatest(signal?: AbortSignal, subjectPrefix = ':*:'): Promise<SchemaVersion[]> {
  try {
    return await get('schemas', { query: { latestOnly: true, subjectPrefix }, signal });
  } catch (failure) {
    if (!(failure instanceof ApiError && failure.status === 404)) throw failure;
    throw new ApiError(404, failure.error, 'The schema registry is disabled on this broker (schema.registry=off).');
  }
}

export function listVersions(subject: string, signal?: AbortSignal): Promise<number[]> {
  return get(`subjects/${segmentOf(subject)}/versions`, { signal });
}

/** Reads a schema version, by default the latest. */
export function readSchema(subject: string, version: number | undefined, signal?: AbortSignal): Promise<SchemaVersion> {
  const path = `subjects/${segmentOf(subject)}/versions/${version ?? 'latest'}`;
  return get(path, { query: { deleted: version !== undefined }, signal });
}

/** Reads the compatibility level that applies to the subject, whether it is set on the subject or inherited. */
export async function readCompatibility(subject: string, signal?: AbortSignal): Promise<string> {
  const options = { query: { defaultToGlobal: true }, signal };
  return (await get<{ compatibilityLevel: string }>(`config/${segmentOf(subject)}`, options)).compatibilityLevel;
}

export type PlainSchema = Pick<SchemaChoice, 'version' | 'message' | 'framing'> & {
  readonly subject: string;
  /** The topic that it was saved for. It does not apply to a later one with the same name. */
  readonly topicId?: string;
};

/** Reads the schema of the keys or values without a schema ID. Resolves with null if there is none to be had. */
export async function readPlainSchema(subject: string, signal?: AbortSignal): Promise<PlainSchema | null> {
  const options = { query: { defaultToGlobal: true }, signal };
  const config = await get<{ plainSchema?: PlainSchema }>(`config/${segmentOf(subject)}`, options).catch(() => null);
  return config?.plainSchema ?? null;
}

/** Reads a topic's plain schemas, by the subject whose setting they are. */
export async function readPlainSchemas(topic: string, signal?: AbortSignal): Promise<Record<string, PlainSchema>> {
  const subjects = [`${topic}-key`, `${topic}-value`];
  const saved = await Promise.all(subjects.map((subject) => readPlainSchema(subject, signal)));
  return Object.fromEntries(saved.flatMap((schema, at) => (schema === null ? [] : [[subjects[at], schema]])));
}

/**
 * @param plainSchema null removes it
 * @param force whether to save it even if the topic's records have another format
 */
export function setPlainSchema(subject: string, plainSchema: PlainSchema | null, force = false): Promise<unknown> {
  return put(`config/${segmentOf(subject)}${force ? '?force=true' : ''}`, { plainSchema });
}

export function setCompatibility(subject: string, compatibility: string): Promise<unknown> {
  return put(`config/${segmentOf(subject)}`, { compatibility });
}

/** The reasons why the registry would reject the schema. Empty if it is valid and compatible. */
export async function checkSchema(subject: string, schema: NewSchema): Promise<string[]> {
  const path = `compatibility/subjects/${segmentOf(subject)}/versions?verbose=true`;
  return (await post<{ messages: string[] }>(path, schema)).messages;
}

/**
 * Registers a schema. If the subject already has this schema, resolves with the existing version.
 * @param force whether to skip the compatibility check
 */
export function registerSchema(
  subject: string,
  schema: NewSchema,
  force = false,
): Promise<Pick<SchemaVersion, 'id' | 'version'>> {
  return post(`subjects/${segmentOf(subject)}/versions${force ? '?force=true' : ''}`, schema);
}

/** Soft-deletes a subject's latest version if it is later than the given one. */
export async function deleteLaterVersion({ subject, version }: SchemaVersion): Promise<void> {
  const latest = await readSchema(subject, undefined);
  if (latest.version > version) await remove(`subjects/${segmentOf(subject)}/versions/${latest.version}`);
}

/**
 * Encodes a subject as a URL path segment. The subjects `.` and `..` are prefixed with the default context, because
 * browsers would otherwise treat them as relative path segments.
 */
function segmentOf(subject: string): string {
  return encodeURIComponent(subject === '.' || subject === '..' ? `:.:${subject}` : subject);
}
