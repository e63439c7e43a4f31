import type { aclList, identity, quotaChanges, quotaList, userList } from '../../src/services/http/open-api/access.ts';
import type { throttledList } from '../../src/services/http/open-api/cluster.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import type { Confirmation, Planned } from './plans.ts';
import { get, patch, post, put, remove, withQuery } from './request.ts';

export type User = FromSchema<typeof userList>['users'][number];
export type Acl = FromSchema<typeof aclList>['acls'][number];
export type Quota = FromSchema<typeof quotaList>['quotas'][number];

export async function listUsers(signal?: AbortSignal): Promise<readonly User[]> {
  return (await get<FromSchema<typeof userList>>('users', { signal })).users;
}

/** The name of the signed-in user, or undefined if the listener requires no authentication. */
export async function signedInUser(signal?: AbortSignal): Promise<string | undefined> {
  const { principal } = await get<FromSchema<typeof identity>>('whoami', { signal });
  return principal === 'User:ANONYMOUS' ? undefined : principal.replace(/^User:/, '');
}

/** Fails if the user exists. */
export function createUser(name: string, password: string, confirmation: Confirmation): Promise<Planned> {
  return put(`users/${encodeURIComponent(name)}`, { password, isNew: true, ...confirmation });
}

export function setPassword(name: string, password: string, confirmation: Confirmation): Promise<Planned> {
  return put(`users/${encodeURIComponent(name)}`, { password, ...confirmation });
}

export function deleteUser(name: string, confirmation: Confirmation): Promise<Planned> {
  return remove(withQuery(`users/${encodeURIComponent(name)}`, confirmation));
}

export function listAcls(signal?: AbortSignal): Promise<FromSchema<typeof aclList>> {
  return get('acls', { signal });
}

export function createAcls(acls: readonly Acl[], confirmation: Confirmation): Promise<Planned> {
  return post('acls', { acls, ...confirmation });
}

export function deleteAcl(acl: Acl, confirmation: Confirmation): Promise<Planned> {
  return remove(withQuery('acls', { ...acl, ...confirmation }));
}

export function listQuotas(signal?: AbortSignal): Promise<FromSchema<typeof quotaList>> {
  return get('quotas', { signal });
}

export type ThrottledClient = FromSchema<typeof throttledList>['clients'][number];

export async function listThrottled(signal?: AbortSignal): Promise<readonly ThrottledClient[]> {
  return (await get<FromSchema<typeof throttledList>>('cluster/throttled', { signal })).clients;
}

export function changeQuotas(
  changes: Omit<FromSchema<typeof quotaChanges>, 'preview'>,
  confirmation: Confirmation,
): Promise<Planned> {
  return patch('quotas', { ...changes, ...confirmation });
}
