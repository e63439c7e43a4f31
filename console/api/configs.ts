import type { changedConfigs, configChanges, configList } from '../../src/services/http/open-api/configs.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import { get, patch } from './request.ts';

export type Config = FromSchema<typeof configList>['configs'][number];
export type ChangedConfig = FromSchema<typeof changedConfigs>['configs'][number];

/**
 * Lists the configs of a topic or a broker.
 * @param owner the API path of the topic or broker, such as `topics/orders` or `cluster/brokers/1`
 */
export async function listConfigs(owner: string, signal?: AbortSignal): Promise<readonly Config[]> {
  return (await get<FromSchema<typeof configList>>(`${owner}/configs`, { signal })).configs;
}

export async function changeConfigs(
  owner: string,
  changes: FromSchema<typeof configChanges>,
  signal?: AbortSignal,
): Promise<readonly ChangedConfig[]> {
  return (await patch<FromSchema<typeof changedConfigs>>(`${owner}/configs`, changes, { signal })).configs;
}
