/** Quotas for users, client IDs and IP addresses (KIP-546). */
import { QuotaMatchType } from '../../protocol/constants.ts';
import { DESCRIBE_CLIENT_QUOTAS } from '../../protocol/schema/48-describe-client-quotas.ts';
import { ALTER_CLIENT_QUOTAS } from '../../protocol/schema/49-alter-client-quotas.ts';
import type { Cluster } from '../client/cluster.ts';
import { throwIfFailed } from '../client/errors.ts';

/** Entity names by type: `user`, `client-id` or `ip`. A null name denotes the default entity of that type. */
export type QuotaOwner = Readonly<Partial<Record<string, string | null>>>;

export interface Quota {
  readonly owner: QuotaOwner;
  readonly values: Readonly<Record<string, number>>;
}

/**
 * Lists the quotas whose entity includes every component of `owner`.
 * @param strict whether to omit the entities that have further components
 */
export async function describeQuotas(cluster: Cluster, owner: QuotaOwner = {}, strict = false): Promise<Quota[]> {
  const components = entityOf(owner).map(({ entityType, entityName: match }) => ({
    entityType,
    matchType: match === null ? QuotaMatchType.DEFAULT : QuotaMatchType.EXACT,
    match,
  }));
  const response = await (await cluster.any()).send(DESCRIBE_CLIENT_QUOTAS, { components, strict });
  throwIfFailed(response, 'quotas');
  return (response.entries ?? []).map(({ entity, values }) => ({
    owner: Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName])),
    values: Object.fromEntries(values.map(({ key, value }) => [key, value])),
  }));
}

/**
 * @param changes key-value pairs, where the key is a quota name such as `producer_byte_rate`. A null value removes the
 * quota.
 */
export async function alterQuotas(
  cluster: Cluster,
  owner: QuotaOwner,
  changes: readonly (readonly [key: string, value: number | null])[],
  { validateOnly = false } = {},
): Promise<void> {
  const ops = changes.map(([key, value]) => ({ key, value: value ?? 0, remove: value === null }));
  const body = { entries: [{ entity: entityOf(owner), ops }], validateOnly };
  const { entries } = await (await cluster.any()).send(ALTER_CLIENT_QUOTAS, body);
  for (const entry of entries) throwIfFailed(entry, 'the quota');
}

function entityOf(owner: QuotaOwner) {
  return Object.entries(owner).flatMap(([entityType, entityName]) =>
    entityName === undefined ? [] : [{ entityType, entityName }],
  );
}
