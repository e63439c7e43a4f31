import type * as schemas from '../../src/services/http/open-api/operations.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import { get, remove } from './request.ts';

/** The TypeScript type of the JSON that the named schema of the operations API describes. */
export type Json<Name extends keyof typeof schemas> = FromSchema<(typeof schemas)[Name]>;
export type Operation = Json<'operation'>;
export type Move = Json<'moveList'>['moves'][number];

/** Returns a function that sends a GET request for the given path under `/cluster/`. */
function loader<Result>(path: string) {
  return (signal?: AbortSignal): Promise<Result> => get(`cluster/${path}`, { signal });
}

export const lastOperation = loader<Json<'lastOperation'>>('operation');
export const listMoves = loader<Json<'moveList'>>('moves');
export const listThrottles = loader<Json<'throttleList'>>('throttles');
export const listControllers = loader<Json<'controllerList'>>('controllers');
export const listFeatures = loader<Json<'featureList'>>('features');

export function stopOperation(): Promise<void> {
  return remove('cluster/operation');
}
