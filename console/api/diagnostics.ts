import type { clientList, findingList, tracePage, traceQuery } from '../../src/services/http/open-api/diagnostics.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import { get } from './request.ts';

export type ApplicationFinding = FromSchema<typeof findingList>['findings'][number];
export type Client = FromSchema<typeof clientList>['clients'][number];
export type TracedRequest = FromSchema<typeof tracePage>['requests'][number];
export type TraceQuery = Partial<FromSchema<typeof traceQuery>>;

export async function listFindings(signal?: AbortSignal): Promise<readonly ApplicationFinding[]> {
  return (await get<FromSchema<typeof findingList>>('findings', { signal })).findings;
}

export async function listClients(signal?: AbortSignal): Promise<readonly Client[]> {
  return (await get<FromSchema<typeof clientList>>('clients', { signal })).clients;
}

export function readTrace(query: TraceQuery, signal: AbortSignal): Promise<FromSchema<typeof tracePage>> {
  return get('trace', { query, signal });
}
