/**
 * Finds ACLs, quotas and user names that Kafka accepts, but that match nobody. Such a deny rule leaves open what it was
 * meant to protect. A mistake is a text with the cause and the fix, or undefined if the input looks right.
 */
import { type Acl, PatternType, ResourceType, WILDCARD } from '../../protocol/acls.ts';
import { KafkaError } from '../../protocol/errors.ts';
import type { Cluster } from '../client/cluster.ts';
import { isAddress, javaAddress } from '../common/platform/network/ip-address.ts';
import { splitPrincipal, USER } from '../common/security/principal.ts';
import { type alterQuotas, describeQuotas, type QuotaOwner } from './quotas.ts';

type Rule = Pick<Acl, 'principal' | 'host' | 'resourceType' | 'resourceName' | 'patternType'>;

const PREFIX = `${USER}:`;
/** A name can be unusual rather than impossible, so the messages name the tool that accepts it. */
const ACL_IF_MEANT = 'If the name is right, add the ACL with kafka-acls';
const IF_MEANT = 'If the name is right, use kafka-configs';
/** A server listens on these addresses to accept every client, but no client connects from them. */
const UNSPECIFIED_ADDRESS = /^(0\.0\.0\.0|[0:]*:[0:]*)$/;
/** What people write for the default quota, and how Samsa's interfaces and Kafka's tools show it. */
const DEFAULT_SPELLINGS: readonly string[] = [WILDCARD, '<default>', '(default)'];

export function aclMistake(acl: Rule): string | undefined {
  return principalMistake(acl.principal) ?? resourceMistake(acl) ?? hostMistake(acl.host);
}

export function userMistake(name: string): string | undefined {
  const mistake = nameMistake(name);
  return mistake && `the user ${JSON.stringify(name)} ${mistake}. ${IF_MEANT}`;
}

export function quotaMistake(owner: QuotaOwner): string | undefined {
  for (const [type, name] of Object.entries(owner)) {
    const mistake = typeof name === 'string' ? entityMistake(type, name) : undefined;
    if (mistake !== undefined) return `the ${type} ${JSON.stringify(name)} ${mistake}. ${IF_MEANT}`;
  }
  return undefined;
}

/** The owner whose quotas a person means to change. Rejects with INVALID_REQUEST if the name is a mistake. */
export async function checkedQuotaOwner(
  cluster: Cluster,
  typed: QuotaOwner,
  changes: Parameters<typeof alterQuotas>[2],
): Promise<QuotaOwner> {
  const isStored = quotaMistake(typed) !== undefined && (await describeQuotas(cluster, typed, true)).length > 0;
  // A removal is never corrected: if it were repeated for `ann `, it would remove the quota of `ann`.
  const isRemoval = changes.every(([, value]) => value === null);
  const owner = isStored || isRemoval ? typed : meantQuotaOwner(typed);

  const mistake = quotaMistake(owner);
  if (mistake !== undefined && !(isStored && isRemoval)) {
    const stored = isStored ? '. The quota that is stored under this name can only be removed' : '';
    throw new KafkaError('INVALID_REQUEST', `no quota was changed: ${mistake}${stored}`);
  }
  return owner;
}

/** Corrects the names that have only one evident meaning: `*` is the default, and `User:ann` or `ann ` is `ann`. */
export function meantQuotaOwner(owner: QuotaOwner): QuotaOwner {
  const meant = (type: string, text: string): string | null => {
    const trimmed = text.trim();
    const name = type === 'user' && trimmed.startsWith(PREFIX) ? trimmed.slice(PREFIX.length).trim() : trimmed;
    return DEFAULT_SPELLINGS.includes(name) ? null : name;
  };
  return Object.fromEntries(Object.entries(owner).map(([type, name]) => [type, name && meant(type, name)]));
}

/**
 * Checks the name of a user or client in any kind of rule. The result continues a sentence about the name.
 * @param prefix what precedes the name where it was written
 */
function nameMistake(name: string, prefix = ''): string | undefined {
  const instead = (right: string): string => `Write it as ${JSON.stringify(prefix + right)}`;
  if (name.trim() === '') return 'has no name';
  if (name !== name.trim()) return `has a space around its name. ${instead(name.trim())}`;
  if (name.startsWith(PREFIX)) return `has "${PREFIX}" in its name. ${instead(name.slice(PREFIX.length))}`;
  if (name.endsWith(WILDCARD)) return 'ends with *, which is not a wildcard here. Use the full name';

  // The subject of a certificate, such as CN=ann,O=Shop, is one name. It is compared in the format of RFC 2253.
  // An escaped comma stays in the name that a mapping rule takes from a subject, as in Lee\, Ann.
  if (!name.includes('=')) return /(?<!\\)[,;]/.test(name) ? 'is a list of names. Give one name at a time' : undefined;
  const subject = name.replace(/(?<!\\), +(?=[A-Z]+=)/g, ',');
  return subject === name
    ? undefined
    : `has a space after a comma, unlike a certificate's subject. ${instead(subject)}`;
}

function entityMistake(type: string, name: string): string | undefined {
  const forAll = 'For the default quota, write <default>';
  if (DEFAULT_SPELLINGS.includes(name) || name.toLowerCase() === 'default') return `is only a name. ${forAll}`;
  if (type === 'ip' && UNSPECIFIED_ADDRESS.test(name)) return `matches no client. ${forAll}`;
  // Clients that set no ID share the empty one.
  return type === 'client-id' && name === '' ? undefined : nameMistake(name);
}

function principalMistake(principal: string): string | undefined {
  const { type, name } = splitPrincipal(principal);
  if (type === USER && name === WILDCARD) return undefined;

  const mistake = type === USER ? nameMistake(name, PREFIX) : typeMistake(principal);
  return mistake && `the principal ${JSON.stringify(principal)} ${mistake}. ${ACL_IF_MEANT}`;
}

function typeMistake(principal: string): string {
  const { type, name } = splitPrincipal(principal);
  if (/(group|role)s?$/i.test(type)) {
    return `matches nobody, because Samsa has no groups or roles of users. Add a rule for each user, as in "${PREFIX}ann"`;
  }

  // Without a type that resembles ours, the colon may belong to the name, as in spiffe://shop/ann.
  const meant = /^\s*(users?\s*)?$/i.test(type) ? name : principal;
  return `must start with exactly "${PREFIX}", as in ${JSON.stringify(PREFIX + meant)}`;
}

function resourceMistake({ resourceType, resourceName: name, patternType }: Rule): string | undefined {
  if (name === WILDCARD && patternType === PatternType.LITERAL) return undefined;

  const subject = `the name ${JSON.stringify(name)}`;
  const isTopic = resourceType === ResourceType.TOPIC;
  if (name.endsWith(WILDCARD)) {
    const fix = 'Use a prefix without the *, or the literal name * for all';
    return `${subject} ends with *, which is not a wildcard here. ${fix}${isTopic ? '' : `. ${ACL_IF_MEANT}`}`;
  }
  if (isTopic && /[^\w.-]/.test(name)) {
    return `${subject} matches no topic, because topic names have only letters, digits, ".", "_" and "-"`;
  }
  return name === name.trim() ? undefined : `${subject} has a space around it. ${ACL_IF_MEANT}`;
}

function hostMistake(host: string): string | undefined {
  // The controller validates address ranges.
  if (host === WILDCARD || host.includes('/')) return undefined;

  const subject = `the host ${JSON.stringify(host)}`;
  if (UNSPECIFIED_ADDRESS.test(host)) return `${subject} matches no client. For all hosts, use *`;
  if (!isAddress(host)) return `${subject} matches no client. Use an IP address, a range such as 10.0.0.0/8, or *`;
  const expected = javaAddress(host.toLowerCase());
  return host === expected
    ? undefined
    : `${subject} matches no client on Apache Kafka 4.4.0 or earlier. Write it as ${expected}`;
}
