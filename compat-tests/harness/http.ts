/** JSON requests to Samsa's HTTP API. */
import type * as access from '../../src/services/http/open-api/access.ts';
import type * as broker from '../../src/services/http/open-api/broker.ts';
import type * as cluster from '../../src/services/http/open-api/cluster.ts';
import type * as consume from '../../src/services/http/open-api/consume.ts';
import type * as diagnostics from '../../src/services/http/open-api/diagnostics.ts';
import type * as groups from '../../src/services/http/open-api/groups.ts';
import type * as operations from '../../src/services/http/open-api/operations.ts';
import type * as queues from '../../src/services/http/open-api/queues.ts';
import type * as topics from '../../src/services/http/open-api/topics.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';

type Schemas = typeof access &
  typeof broker &
  typeof cluster &
  typeof consume &
  typeof diagnostics &
  typeof groups &
  typeof operations &
  typeof queues &
  typeof topics;

export type SchemaName = keyof Schemas;

/** The type that a schema of the OpenAPI document describes, such as `BodyOf<'topicDetails'>`. */
export type BodyOf<Name extends SchemaName> = FromSchema<Schemas[Name]>;

/**
 * Resolves with the response body whatever the status, so that a caller can poll for something that is not there yet.
 */
export async function fetchJson<T>(url: string, init?: RequestInit): Promise<T> {
  return (await (await fetch(url, init)).json()) as T;
}

/** Sends a request that must succeed. Resolves with the response body, or with `null` if there is none. */
export async function post<T>(url: string, body?: unknown, headers: Record<string, string> = {}): Promise<T> {
  const json = { headers: { 'content-type': 'application/json', ...headers }, body: JSON.stringify(body) };
  const response = await fetch(url, { method: 'POST', ...(body === undefined ? { headers } : json) });
  const text = await response.text();
  if (!response.ok) throw new Error(`POST ${url}: ${response.status} ${text}`);
  return JSON.parse(text || 'null');
}
