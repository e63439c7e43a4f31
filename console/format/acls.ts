/** Formats ACLs as readable text. */
import type { Acl } from '../api/access.ts';

/** Replaces underscores with spaces: `describe configs`. */
export function spaced(name: string): string {
  return name.replaceAll('_', ' ');
}

/** Describes an ACL's resource: `the topic “orders”`, `all groups`, `topics that start with “shop.”`. */
export function resourceText({ resource, pattern, name }: Acl): string {
  if (resource === 'cluster') return 'the cluster';
  if (pattern === 'prefixed') return `${spaced(resource)}s that start with “${name}”`;
  return name === '*' ? `all ${spaced(resource)}s` : `the ${spaced(resource)} “${name}”`;
}

/** Quotes a principal, user or client that has a space around its name, which would otherwise be invisible. */
export function principalText(principal: string): string {
  return /^\s|:\s|\s$/.test(principal) ? `“${principal}”` : principal;
}

export function appliesTo({ principal }: Pick<Acl, 'principal'>, user: string): boolean {
  return principal === user || principal === 'User:*';
}

export function aclSentence(acl: Acl): string {
  const from = acl.host === '*' ? '' : `, from ${acl.host}`;
  return `${principalText(acl.principal)} is ${acl.permission === 'allow' ? 'allowed' : 'denied'} ${spaced(acl.operation)} on ${resourceText(acl)}${from}.`;
}
