/** Changes users, ACLs and quotas. */
import { type Acl, AclPermission } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { type ScramMechanism, scramMechanisms } from '../../../protocol/sasl/scram.ts';
import type { Cluster } from '../../client/cluster.ts';
import { requestError } from '../../client/errors.ts';
import { count } from '../../common/text/wording.ts';
import { ALL_ACLS, createAcls, deleteAcls, describeAcls, namedAcl } from '../acls.ts';
import { alterQuotas, describeQuotas, type QuotaOwner } from '../quotas.ts';
import { aclMistake, checkedQuotaOwner, userMistake } from '../rule-mistakes.ts';
import { describeUsers, removePassword, setPassword } from '../users.ts';
import { newPlan } from './change.ts';
import { configStep } from './configs.ts';

interface PasswordRequest {
  readonly password: string;
  /** Chooses the mechanisms to set, given those that the user has. */
  readonly mechanisms: (existing: ScramMechanism[]) => readonly ScramMechanism[];
  readonly iterations?: number;
  /** Whether to refuse an existing user. */
  readonly isNew?: boolean | undefined;
}

/** Creates a user, or changes the password. */
export async function preparePassword(cluster: Cluster, name: string, request: PasswordRequest) {
  const existing = await mechanismsOf(cluster, name);
  const exists = existing.length > 0;
  const mistake = exists ? undefined : userMistake(name);
  if (mistake !== undefined) throw new KafkaError('INVALID_REQUEST', `no user was added: ${mistake}`);
  if (exists && request.isNew === true) throw new KafkaError('DUPLICATE_RESOURCE', `${name} already exists`);

  const mechanisms = request.mechanisms(existing);
  return {
    mechanisms,
    async preview() {
      const steps = [exists ? `Replace the password of ${name}` : `Create the user ${name}`];
      return { plan: newPlan({ scope: steps, steps, warnings: exists ? [] : await earlierRules(cluster, name) }) };
    },
    async apply(cluster: Cluster): Promise<void> {
      // Kafka allows only one change per user in a request.
      const { password, iterations } = request;
      for (const mechanism of mechanisms) await setPassword(cluster, name, password, mechanism, iterations);
    },
  };
}

/** Omits what cannot be read, as when the cluster has no authorizer. */
async function earlierRules(cluster: Cluster, name: string): Promise<string[]> {
  const ignore = (failure: unknown) => void requestError(failure);
  const acls = await describeAcls(cluster, { ...ALL_ACLS, principalFilter: `User:${name}` }).catch(ignore);
  const quotas = await describeQuotas(cluster, { user: name }).catch(ignore);
  const rules = [];
  if (acls?.length) rules.push(count(acls.length, 'ACL'));
  if (quotas?.length) rules.push(count(quotas.flatMap(({ values }) => Object.keys(values)).length, 'quota'));
  return rules.length === 0
    ? []
    : [`The name ${name} already has ${rules.join(' and ')}, which will apply to this user.`];
}

/** @param only removes the credential of this mechanism, instead of all */
export async function prepareUserDeletion(cluster: Cluster, name: string, only?: ScramMechanism) {
  const existing = await mechanismsOf(cluster, name);
  const mechanisms = existing.filter((each) => each === (only ?? each));
  if (mechanisms.length === 0) {
    throw new KafkaError('RESOURCE_NOT_FOUND', `there is no user ${name}${only ? ` with ${only.name}` : ''}`);
  }

  const isWhole = mechanisms.length === existing.length;
  const steps = [`Delete the ${isWhole ? '' : `${only?.name} `}credentials of ${name}. Their ACLs and quotas are kept`];
  const losses = isWhole ? ['The user can no longer authenticate, and their open connections are closed.'] : [];
  return {
    mechanisms,
    preview: async () => ({ plan: newPlan({ scope: [name, existing.map(({ type }) => type)], steps, losses }) }),
    async apply(cluster: Cluster): Promise<void> {
      for (const mechanism of mechanisms) await removePassword(cluster, name, mechanism);
    },
  };
}

async function mechanismsOf(cluster: Cluster, name: string): Promise<ScramMechanism[]> {
  const user = (await describeUsers(cluster)).find((each) => each.name === name);
  return scramMechanisms.filter((each) => user?.credentials.some(({ mechanism }) => mechanism === each.name));
}

export function prepareAclCreation(cluster: Cluster, acls: readonly Acl[]) {
  const mistake = acls.map(aclMistake).find(Boolean);
  if (mistake !== undefined) throw new KafkaError('INVALID_REQUEST', `no ACL was added: ${mistake}`);

  const creations = acls.map(({ patternType: resourcePatternType, ...acl }) => ({ ...acl, resourcePatternType }));
  const denies = acls.some(({ permissionType }) => permissionType === AclPermission.DENY);
  return {
    async preview() {
      const existing = new Set((await describeAcls(cluster)).map(aclText));
      const steps = acls.map(aclText).flatMap((text) => (existing.has(text) ? [] : [`Add the ACL: ${text}`]));
      const warnings = denies ? ['Deny rules override allow rules, even for your own user.'] : [];
      return { plan: newPlan({ scope: steps, steps, warnings }) };
    },
    apply: (cluster: Cluster) => createAcls(cluster, creations),
  };
}

export function prepareAclDeletion(cluster: Cluster, filters: Parameters<typeof deleteAcls>[1]) {
  return {
    async preview() {
      const matches = await Promise.all(filters.map((filter) => describeAcls(cluster, filter)));
      const steps = matches.flat().map((acl) => `Remove the ACL: ${aclText(acl)}`);
      return { plan: newPlan({ scope: steps.sort(), steps }) };
    },
    apply: async (cluster: Cluster) => ({ removed: (await deleteAcls(cluster, filters)).length }),
  };
}

function aclText(acl: Acl): string {
  const { principal, permission, operation, resource, pattern, name, host } = namedAcl(acl);
  const target = `${resource}${pattern === 'prefixed' ? ' prefix' : ''} ${JSON.stringify(name)}`;
  return `${permission} ${principal} ${operation} on the ${target}, from ${host === '*' ? 'any host' : host}`;
}

/** A quota that is stored under a mistaken name can be removed, but not set. */
export async function prepareQuotas(cluster: Cluster, typed: QuotaOwner, values: Parameters<typeof alterQuotas>[2]) {
  const owner = await checkedQuotaOwner(cluster, typed, values);
  return {
    owner,
    async preview() {
      await alterQuotas(cluster, owner, values, { validateOnly: true });
      const [current] = await describeQuotas(cluster, owner, true);
      const changes = values.map(([name, to]) => ({
        name,
        from: current?.values[name]?.toString() ?? null,
        to: to?.toString() ?? null,
      }));
      const steps = changes
        .filter(({ from, to }) => from !== to)
        .map((change) => `For ${ownerText(owner)}: ${configStep(change, 'no limit')}`);
      return { plan: newPlan({ scope: [owner, changes], steps }) };
    },
    apply: (cluster: Cluster) => alterQuotas(cluster, owner, values),
  };
}

/** The plan names the owner, because it may differ from what was typed: `*` means each user. */
function ownerText(owner: QuotaOwner): string {
  return Object.entries(owner)
    .filter(([, name]) => name !== undefined)
    .map(([type, name]) => (name === null ? `each ${type}` : `${type} ${JSON.stringify(name)}`))
    .join(' with ');
}
