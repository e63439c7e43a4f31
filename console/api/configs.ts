import type { configList } from '../../src/services/http/open-api/configs.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import type { Confirmation, Planned } from './plans.ts';
import { get, patch } from './request.ts';

export type Config = FromSchema<typeof configList>['configs'][number];

/**
 * Lists the configs of a topic or a broker.
 * @param owner the API path of the topic or broker, such as `topics/orders` or `cluster/brokers/1`
 */
export async function listConfigs(owner: string, signal?: AbortSignal): Promise<readonly Config[]> {
  return (await get<FromSchema<typeof configList>>(`${owner}/configs`, { signal })).configs;
}

/** @param configs a null value removes the config */
export function changeConfigs(
  owner: string,
  configs: Readonly<Record<string, string | null>>,
  confirmation: Confirmation,
): Promise<Planned> {
  return patch(`${owner}/configs`, { configs, ...confirmation });
}
