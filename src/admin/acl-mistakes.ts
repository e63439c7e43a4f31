/** Finds ACLs that Kafka accepts, but that never match. Such a deny rule leaves open what it was meant to protect. */
import { type Acl, PatternType, ResourceType, WILDCARD } from '../../protocol/acls.ts';
import { isAddress, javaAddress } from '../common/platform/network/ip-address.ts';
import { splitPrincipal, USER } from '../common/security/principal.ts';

type Rule = Pick<Acl, 'principal' | 'host' | 'resourceType' | 'resourceName' | 'patternType'>;

/** Only a name that is unusual, rather than impossible, needs this. */
const IF_MEANT = 'If the name really has it, add the ACL with kafka-acls';

/** Returns why the ACL would not match what its author meant and how to fix it, or undefined if it looks right. */
export function aclMistake(acl: Rule): string | undefined {
  return principalMistake(acl.principal) ?? resourceMistake(acl) ?? hostMistake(acl.host);
}

function principalMistake(principal: string): string | undefined {
  const { type, name } = splitPrincipal(principal);
  const subject = `the principal ${JSON.stringify(principal)}`;
  if (type !== USER && type.trim().toLowerCase() === 'user') return `${subject} must start with exactly "${USER}:"`;
  if (name !== name.trim()) return `${subject} has a space around its name. ${IF_MEANT}`;
  if (name !== WILDCARD && name.endsWith(WILDCARD)) {
    return `${subject} ends with *, which is a wildcard only in "${USER}:*". ${IF_MEANT}`;
  }
  return undefined;
}

function resourceMistake({ resourceType, resourceName: name, patternType }: Rule): string | undefined {
  if (name === WILDCARD && patternType === PatternType.LITERAL) return undefined;

  const subject = `the name ${JSON.stringify(name)}`;
  const isTopic = resourceType === ResourceType.TOPIC;
  if (name.endsWith(WILDCARD)) {
    const fix = 'Use a prefix without the *, or the literal name * for all';
    return `${subject} ends with *, which is not a wildcard here. ${fix}${isTopic ? '' : `. ${IF_MEANT}`}`;
  }
  if (isTopic && /[^\w.-]/.test(name)) {
    return `${subject} matches no topic, because topic names have only letters, digits, ".", "_" and "-"`;
  }
  return name === name.trim() ? undefined : `${subject} has a space around it. ${IF_MEANT}`;
}

function hostMistake(host: string): string | undefined {
  // The controller validates address ranges.
  if (host === WILDCARD || host.includes('/')) return undefined;

  const subject = `the host ${JSON.stringify(host)}`;
  if (!isAddress(host)) return `${subject} matches no client. Use an IP address, a range such as 10.0.0.0/8, or *`;
  const expected = javaAddress(host.toLowerCase());
  return host === expected
    ? undefined
    : `${subject} matches no client on Apache Kafka 4.4.0 or earlier. Write it as ${expected}`;
}
