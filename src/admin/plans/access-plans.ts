/** Plans changes to users and quotas. */
import type { Cluster } from '../../client/cluster.ts';
import { describeQuotas, type Quota } from '../quotas.ts';
import { describeUsers } from '../users.ts';
import { configStep } from './config-plans.ts';
import { newPlan, type Plan } from './plan.ts';

export async function planPassword(cluster: Cluster, name: string): Promise<{ plan: Plan }> {
  const exists = (await describeUsers(cluster)).some((user) => user.name === name);
  const steps = [exists ? `Replace the password of ${name}` : `Create the user ${name}`];
  return { plan: newPlan({ scope: steps, steps }) };
}

export function planOfUserDeletion(user: Awaited<ReturnType<typeof describeUsers>>[number]): Plan {
  return newPlan({
    scope: user,
    steps: [`Delete the credentials of ${user.name}. Their ACLs and quotas are kept`],
    losses: ['The user can no longer authenticate, and their open connections are closed.'],
  });
}

/** @param values a null value removes the quota */
export async function planQuotas(
  cluster: Cluster,
  owner: Quota['owner'],
  values: readonly (readonly [key: string, value: number | null])[],
): Promise<{ plan: Plan }> {
  const isOwner = (quota: Quota): boolean =>
    (['user', 'client-id', 'ip'] as const).every((part) => quota.owner[part] === owner[part]);
  const current = (await describeQuotas(cluster)).find(isOwner)?.values ?? {};
  const changes = values.map(([name, to]) => ({
    name,
    from: current[name]?.toString() ?? null,
    to: to?.toString() ?? null,
  }));
  const steps = changes
    .filter(({ from, to }) => from !== to)
    .map((change) => `For ${ownerText(owner)}: ${configStep(change, 'no limit')}`);
  return { plan: newPlan({ scope: [owner, changes], steps }) };
}

/** The plan names the owner, because it may differ from what was typed: `*` means each user. */
function ownerText(owner: Quota['owner']): string {
  return Object.entries(owner)
    .filter(([, name]) => name !== undefined)
    .map(([type, name]) => (name === null ? `each ${type}` : `${type} ${JSON.stringify(name)}`))
    .join(' with ');
}
