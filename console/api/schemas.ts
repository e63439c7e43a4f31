/** Client for the Confluent-compatible schema registry API. */
import { get } from './request.ts';

export interface SchemaVersion {
  readonly id: number;
  readonly subject: string;
  readonly version: number;
  /** Absent for Avro. */
  readonly schemaType?: string;
  readonly schema: string;
}

/** Empty if the registry is disabled or the user is not authorized to read it. */
export function listSubjects(signal: AbortSignal): Promise<string[]> {
  return get<string[]>('subjects', { signal }).catch(() => []);
}

/** Reads a schema version, by default the latest. */
export function readSchema(subject: string, version: number | undefined, signal: AbortSignal): Promise<SchemaVersion> {
  const path = `subjects/${encodeURIComponent(subject)}/versions/${version ?? 'latest'}`;
  return get(path, { query: { deleted: version !== undefined }, signal });
}
