/** Backs up and restores the cluster state other than records. A restore only adds what is missing. */
import { type Acl, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { Cluster } from '../../client/cluster.ts';
import { alterConfigs } from '../../client/resources/configs.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { aclFinder, aclKey, isPattern, readAcls } from '../copy/acls.ts';
import { configsOfGroup } from '../copy/group-configs.ts';
import { readGroups } from '../copy/groups.ts';
import { optionalReader, unlessRefused, type Warn } from '../copy/refusals.ts';
import { alterQuotas, describeQuotas, type Quota } from '../quotas.ts';
import { describeUsers } from '../users.ts';
import type { ClusterState } from './archive.ts';

export async function readClusterState(
  cluster: Cluster,
  topics: ReadonlySet<string>,
  warn: Warn,
): Promise<ClusterState> {
  const optional = optionalReader(cluster, warn);
  return {
    ...(await readGroups(cluster, topics, warn)),
    acls: (await optional('ACLs', () => readAcls(cluster, { isPermissionRequired: true }))) ?? [],
    quotas: (await optional('quotas', () => describeQuotas(cluster))) ?? [],
    users: (await optional('user names', () => describeUsers(cluster)))?.map(({ name }) => name) ?? [],
  };
}

export async function addGroupConfigs(
  cluster: Cluster,
  groups: ClusterState['groupConfigs'],
  warn: Warn,
): Promise<void> {
  for (const { group, configs } of groups) {
    await unlessRefused(cluster, `the configs of group ${group} were not restored`, warn, async () => {
      const existing = await configsOfGroup(cluster, group);
      const changes = Object.entries(configs)
        .filter(([name]) => existing[name] === undefined)
        .map(([name, value]) => ({ name, value }));
      const kept = Object.keys(configs).filter((name) => (existing[name] ?? configs[name]) !== configs[name]);
      if (kept.length > 0) {
        warn(`group ${group} keeps its current ${kept.join(', ')}, because a restore only adds configs`);
      }
      if (changes.length > 0) await alterConfigs(cluster, { type: ConfigResourceType.GROUP, name: group }, changes);
    });
  }
}

/** Returns the users in `names` that have no SCRAM credential in the cluster. */
export async function missingUsers(cluster: Cluster, names: readonly string[], warn: Warn): Promise<string[]> {
  if (names.length === 0) return [];
  const users = await unlessRefused(cluster, 'existing users are unknown', warn, () => describeUsers(cluster));
  const existing = new Set(users?.map(({ name }) => name));
  return names.filter((name) => !existing.has(name));
}

export async function addQuotas(cluster: Cluster, quotas: readonly Quota[], warn: Warn): Promise<void> {
  if (quotas.length === 0) return;
  const keyOf = ({ owner }: Quota): string => JSON.stringify(Object.entries(owner).sort());
  await unlessRefused(cluster, 'quotas were not restored', warn, async () => {
    const existing = new Set((await describeQuotas(cluster)).map(keyOf));
    for (const quota of quotas) {
      if (!existing.has(keyOf(quota))) await alterQuotas(cluster, quota.owner, Object.entries(quota.values));
    }
  });
}

/**
 * Yields the ACLs to create. The ACLs of a restored topic are applied to its new name, unless the cluster already has
 * ACLs for that name. All other ACLs are restored only when the whole backup is restored. A DENY rule that
 * covered a topic is copied as a literal rule if it would not otherwise cover the restored topic. So are the ALLOW
 * rules if no rule at all would cover it, because `allow.everyone.if.no.acl.found` would then open it to everyone.
 * @param names the new name of each restored topic
 * @param surviving the topics that still exist. Their current ACLs are used, so that revoked access stays revoked.
 */
export function* aclsToRestore(
  archived: readonly Acl[],
  existing: readonly Acl[],
  names: ReadonlyMap<string, string>,
  surviving: ReadonlySet<string>,
  isWhole: boolean,
): Generator<Acl> {
  const isOfTopic = (acl: Acl) => acl.resourceType === ResourceType.TOPIC && acl.patternType === PatternType.LITERAL;
  const governed = new Set(existing.filter(isOfTopic).map(({ resourceName }) => resourceName));
  const isOfSurviving = (acl: Acl) => isOfTopic(acl) && surviving.has(acl.resourceName);
  const acls = [...archived.filter((acl) => !isOfSurviving(acl)), ...existing.filter(isOfSurviving)].flatMap((acl) => {
    const name = isOfTopic(acl) ? names.get(acl.resourceName) : undefined;
    if (name === undefined) return isWhole ? [acl] : [];
    return !isWhole && governed.has(name) ? [] : [{ ...acl, resourceName: name }];
  });
  yield* acls;

  const before = topicRules(archived);
  const now = topicRules(existing);
  const after = topicRules([...existing, ...acls]);
  const keys = new Map<Acl, string>();
  const ruleKey = (acl: Acl) =>
    getOrInsert(keys, acl, () => aclKey({ ...acl, resourceName: '', patternType: PatternType.LITERAL }));

  for (const [from, to] of names) {
    const inEffect = new Set(after(to).map(ruleKey));
    for (const acl of (surviving.has(from) ? now : before)(from)) {
      const isNeeded =
        (isPattern(acl) || from !== to) && (acl.permissionType === AclPermission.DENY || inEffect.size === 0);
      if (isNeeded && !inEffect.has(ruleKey(acl))) yield { ...acl, resourceName: to, patternType: PatternType.LITERAL };
    }
  }
}

/** Returns a function that finds the ACLs of a topic. */
export function topicRules(acls: readonly Acl[]): (topic: string) => Acl[] {
  return aclFinder(acls.filter((acl) => acl.resourceType === ResourceType.TOPIC));
}
