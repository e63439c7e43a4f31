import { LRUCache } from 'lru-cache';
import {
  type Acl,
  AclOperation,
  AclPermission,
  CLUSTER_NAME,
  PatternType,
  ResourceType,
  WILDCARD,
} from '../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { RESOLVED_TOPIC_SUFFIX } from '../../../protocol/samsa/dead-letters.ts';
import { RETRY_TOPIC_PREFIX } from '../../../protocol/samsa/scheduling.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { additions } from '../../common/collections/layered-map.ts';
import { OrderedMap } from '../../common/collections/ordered-map.ts';
import { textKey } from '../../common/collections/safe-keys.ts';
import { IDEMPOTENCY_KEYS_TOPIC, SCHEDULED_MESSAGES_TOPIC } from '../../common/config/system-topics.ts';
import {
  type AddressRange,
  isInRange,
  parseAddressRange,
  singleAddressRange,
} from '../../common/platform/network/address-range.ts';
import { type Principal, principalName } from '../../common/security/principal.ts';
import { type Configs, configKey, configResource } from '../metadata/image/image.ts';

export interface AuthorizerOptions {
  /**
   * Returns the current ACLs, as a new map after each change. Returns undefined until the metadata has been loaded.
   * Until then only super users are authorized, because any other user might be subject to a DENY rule that has not
   * been loaded yet.
   */
  readonly acls: () => ReadonlyMap<string, Acl> | undefined;
  /** The principals listed in `super.users`, for example `User:admin`. */
  readonly superUsers: ReadonlySet<string>;
  /** `allow.everyone.if.no.acl.found` */
  readonly allowIfNoAcl: boolean;
  /** Whether `allowIfNoAcl` also opens a queue's retry and dead-letter topics, as in Kafka. Default: false. */
  readonly opensQueueTopics?: boolean;
  /** `errors.deadletterqueue.topic.name.prefix` */
  readonly deadLetterPrefix: () => string;
  /** The `configsByResource` of the current metadata image. */
  readonly configs: () => ReadonlyMap<string, Configs>;
}

/** The client that sends a request. */
export interface Requester {
  readonly principal: Principal;
  /** The client's IP address, formatted like Java's `InetAddress.toString()` but without the leading slash. */
  readonly host: string;
}

/** The authorizer's decision for an operation on a resource, with its reason. */
export interface AccessDecision {
  readonly isAllowed: boolean;
  readonly operation: number;
  readonly resourceType: number;
  readonly name: string;
  /** `queue-acls` is the safeguard that keeps a resource closed in spite of `allow.everyone.if.no.acl.found`. */
  readonly by: Acl | 'super.users' | 'no ACL' | 'queue-acls';
}

/**
 * Maps each operation to the other operations that implicitly allow it. For example, an ACL that allows READ also
 * allows DESCRIBE.
 */
const IMPLIED_BY: ReadonlyMap<number, readonly number[]> = new Map([
  [AclOperation.DESCRIBE, [AclOperation.READ, AclOperation.WRITE, AclOperation.DELETE, AclOperation.ALTER]],
  [AclOperation.DESCRIBE_CONFIGS, [AclOperation.ALTER_CONFIGS]],
]);

const MAX_DECISIONS_BYTES = 8 * 1024 * 1024;
/** The estimated size of a cached decision, excluding its strings. */
const DECISION_BYTES = 200;

/**
 * Decides whether a principal may perform an operation on a resource, like Kafka's `StandardAuthorizer`:
 * - super users may do everything;
 * - a matching DENY takes precedence over a matching ALLOW;
 * - access to a resource without ACLs depends on `allow.everyone.if.no.acl.found`.
 *
 * Unlike in Kafka, reading __scheduled_messages also needs ClusterAction, because it holds the records of all topics,
 * and the topics that queues create implicitly are never open for lack of an ACL (ADR 0127). ClusterAction alone decides
 * who reads __idempotency_keys, which holds the responses of all HTTP users.
 */
export class Authorizer {
  readonly #options: AuthorizerOptions;
  #acls: ReadonlyMap<string, Acl> | undefined;
  #index = new AclIndex();
  #configs: ReadonlyMap<string, Configs> | undefined;
  /** The dead-letter topics of the groups that have ACLs. Empty without `allowIfNoAcl`. */
  #protectedDeadLetters = new Set<string>();
  /** Cached decisions, cleared when the ACLs change, or the configs that they depend on. */
  readonly #decisions = new LRUCache<string, AccessDecision>({
    maxSize: MAX_DECISIONS_BYTES,
    sizeCalculation: ({ name }, key) => DECISION_BYTES + 2 * (key.length + name.length),
  });

  constructor(options: AuthorizerOptions) {
    this.#options = options;
  }

  isAllowed(requester: Requester, operation: number, resourceType: number, name: string): boolean {
    return this.decide(requester, operation, resourceType, name).isAllowed;
  }

  decide(requester: Requester, operation: number, resourceType: number, name: string): AccessDecision {
    const principal = principalName(requester.principal);
    if (this.#options.superUsers.has(principal)) {
      return { isAllowed: true, operation, resourceType, name, by: 'super.users' };
    }
    this.#follow();
    const key = textKey(`${resourceType} ${operation} ${requester.host} ${principal.length} ${principal} ${name}`);
    let decision = this.#decisions.get(key);
    if (decision === undefined) {
      decision = this.#decide(requester, principal, operation, resourceType, name);
      this.#decisions.set(key, decision);
    }
    return decision;
  }

  /**
   * Whether the requester may perform the operation on at least one resource of the type (`authorizeByResourceType`).
   */
  isAllowedSomewhere(requester: Requester, operation: number, resourceType: number): boolean {
    const principal = principalName(requester.principal);
    // Check an arbitrary resource name first, to find out whether access is allowed to resources that have no ACLs of
    // their own.
    if (this.isAllowed(requester, operation, resourceType, 'hardcode')) return true;
    const relevant = [...this.#index.ofType(resourceType)].filter((acl) => this.#isAbout(acl, requester, principal));
    const denies = relevant.filter((acl) => acl.permissionType === AclPermission.DENY && coversDeny(acl, operation));
    if (
      denies.some(({ patternType, resourceName }) => patternType === PatternType.LITERAL && resourceName === WILDCARD)
    ) {
      return false;
    }
    return relevant.some(
      (acl) =>
        acl.permissionType === AclPermission.ALLOW &&
        coversAllow(acl, operation) &&
        !denies.some((deny) => covers(deny, acl)),
    );
  }

  /** Whether the principal's ACLs are the same at both hosts, so that every decision is the same too. */
  hasSameAcls(principal: Principal, host: string, otherHost: string): boolean {
    const name = principalName(principal);
    if (host === otherHost || this.#options.superUsers.has(name)) return true;
    this.#follow();

    const rulesAt = (at: string): Set<string> => {
      const acls = this.#index.byHost.filter((acl) => this.#isAbout(acl, { principal, host: at }, name));
      return new Set(acls.map(ruleOf));
    };
    const rules = rulesAt(host);
    const otherRules = rulesAt(otherHost);
    return rules.size === otherRules.size && rules.isSubsetOf(otherRules);
  }

  #follow(): void {
    const acls = this.#options.acls();
    // Kafka has no error code for ACLs that are not loaded yet, so use UNKNOWN_SERVER_ERROR as Kafka does.
    // CLUSTER_AUTHORIZATION_FAILED would make the requesting node shut down.
    if (acls === undefined) throw new KafkaError('UNKNOWN_SERVER_ERROR', 'this node has not loaded the ACLs yet');
    const configs = this.#options.allowIfNoAcl ? this.#options.configs() : undefined;
    if (acls === this.#acls && configs === this.#configs) return;
    if (acls !== this.#acls) {
      // New ACLs are added to the index. After a removal, it is rebuilt.
      const added = this.#acls && additions(this.#acls, acls);
      if (added === undefined) this.#index = new AclIndex();
      this.#index.add(added ?? acls.values());
    }
    this.#acls = acls;
    this.#configs = configs;
    this.#protectedDeadLetters = new Set();
    for (const [key, values] of configs ?? []) {
      const topic = values.get('errors.deadletterqueue.topic.name')?.trim();
      if (topic && this.#acceptsLetters(topic) && this.#hasAcls(ResourceType.GROUP, configResource(key).name)) {
        this.#protectedDeadLetters.add(topic);
      }
    }
    this.#decisions.clear();
  }

  /** A group may name any topic, and must not be able to close one that is not meant for dead letters. */
  #acceptsLetters(topic: string): boolean {
    const prefix = this.#options.deadLetterPrefix();
    if (prefix !== '') return topic.startsWith(prefix);
    const configs = this.#configs?.get(configKey(ConfigResourceType.TOPIC, topic));
    return configs?.get('errors.deadletterqueue.group.enable')?.trim().toLowerCase() === 'true';
  }

  #hasAcls(resourceType: number, name: string): boolean {
    return !this.#index.forResource(resourceType, name).next().done;
  }

  #decide(
    requester: Requester,
    principal: string,
    operation: number,
    resourceType: number,
    name: string,
  ): AccessDecision {
    const asNode = () =>
      this.#decide(requester, principal, AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME);
    if (name === SCHEDULED_MESSAGES_TOPIC && resourceType === ResourceType.TOPIC && operation === AclOperation.READ) {
      const ofNode = asNode();
      if (!ofNode.isAllowed) return ofNode;
    }
    if (name === IDEMPOTENCY_KEYS_TOPIC && resourceType === ResourceType.TOPIC) {
      const ofNode = asNode();
      if (operation === AclOperation.READ || (operation === AclOperation.DESCRIBE && ofNode.isAllowed)) return ofNode;
    }

    const decision = (isAllowed: boolean, by: AccessDecision['by']) => ({
      isAllowed,
      operation,
      resourceType,
      name,
      by,
    });

    let hasEntries = false;
    let allowing: Acl | undefined;
    for (const acls of this.#index.forResource(resourceType, name)) {
      hasEntries = true;
      for (const acl of acls) {
        if (!this.#isAbout(acl, requester, principal)) continue;
        if (acl.permissionType === AclPermission.DENY) {
          if (coversDeny(acl, operation)) return decision(false, acl);
        } else if (coversAllow(acl, operation)) allowing ??= acl;
      }
    }

    if (allowing !== undefined) return decision(true, allowing);
    if (hasEntries || !this.#options.allowIfNoAcl) return decision(false, 'no ACL');
    if (!this.#options.opensQueueTopics && this.#needsAcl(resourceType, name)) return decision(false, 'queue-acls');
    return decision(true, 'no ACL');
  }

  /**
   * Whether a resource gives access to another one that may be protected. Retry and dead-letter topics hold jobs from
   * whichever topics their queue reads. The state of a dead-letter topic, and its transactional ID, decide which letters run again.
   */
  #needsAcl(resourceType: number, name: string): boolean {
    if (
      resourceType === ResourceType.TOPIC &&
      (name.startsWith(RETRY_TOPIC_PREFIX) || this.#protectedDeadLetters.has(name))
    ) {
      return true;
    }
    if (resourceType !== ResourceType.TOPIC && resourceType !== ResourceType.TRANSACTIONAL_ID) return false;
    if (!name.endsWith(RESOLVED_TOPIC_SUFFIX) || !name.startsWith(this.#options.deadLetterPrefix())) return false;
    const letters = name.slice(0, -RESOLVED_TOPIC_SUFFIX.length);
    return this.#protectedDeadLetters.has(letters) || this.#hasAcls(ResourceType.TOPIC, letters);
  }

  #isAbout(acl: Acl, { host }: Requester, principal: string): boolean {
    const isUser = acl.principal === principal || acl.principal === `User:${WILDCARD}`;
    return isUser && this.#index.isForHost(acl, host);
  }
}

/** What an ACL allows or denies, regardless of whom it applies to. */
function ruleOf({ permissionType, operation, resourceType, patternType, resourceName }: Acl): string {
  return textKey(`${permissionType} ${operation} ${resourceType} ${patternType} ${resourceName}`);
}

function coversDeny(acl: Acl, operation: number): boolean {
  return acl.operation === AclOperation.ALL || acl.operation === operation;
}

function coversAllow(acl: Acl, operation: number): boolean {
  return coversDeny(acl, operation) || (IMPLIED_BY.get(operation)?.includes(acl.operation) ?? false);
}

/** Whether `deny` applies to every resource that `allow` applies to. */
function covers(deny: Acl, allow: Acl): boolean {
  if (deny.patternType === PatternType.PREFIXED) return allow.resourceName.startsWith(deny.resourceName);
  return allow.patternType === PatternType.LITERAL && allow.resourceName === deny.resourceName;
}

/** The ACLs of one resource type, indexed by resource name. */
class TypeIndex {
  readonly literal = new Map<string, Acl[]>();
  /** Prefixed ACLs, sorted so that a name's prefixes can be searched from longest to shortest. */
  readonly prefixed = new OrderedMap<string, Acl[]>((a, b) => (a < b ? -1 : a > b ? 1 : 0));

  add(acl: Acl): void {
    const { resourceName } = acl;
    const entries = acl.patternType === PatternType.PREFIXED ? this.prefixed : this.literal;
    getOrInsert(entries, resourceName, () => []).push(acl);
  }
}

/** Indexes ACLs by resource type and resource name (literal, prefixed or wildcard). */
class AclIndex {
  /** The ACLs that apply only to some hosts. */
  readonly byHost: Acl[] = [];
  readonly #types = new Map<number, TypeIndex>();
  /** The addresses that each ACL host stands for. A host name or a malformed range has no entry. */
  readonly #ranges = new Map<string, AddressRange>();

  add(acls: Iterable<Acl>): void {
    for (const acl of acls) {
      if (acl.host !== WILDCARD) {
        this.byHost.push(acl);
        this.#addRange(acl.host);
      }
      const type = getOrInsert(this.#types, acl.resourceType, () => new TypeIndex());
      type.add(acl);
    }
  }

  /**
   * Yields all ACLs that apply to the resource, grouped into one or more arrays. Callers must not modify the arrays.
   */
  *forResource(resourceType: number, name: string): Generator<readonly Acl[]> {
    const type = this.#types.get(resourceType);
    if (type === undefined) return;
    const exact = type.literal.get(name);
    if (exact !== undefined) yield exact;
    const any = name === WILDCARD ? undefined : type.literal.get(WILDCARD);
    if (any !== undefined) yield any;
    let found = type.prefixed.floor(name);
    while (found !== undefined) {
      const [prefix, acls] = found;
      if (name.startsWith(prefix)) {
        yield acls;
        found = type.prefixed.lower(prefix);
      } else {
        // Any other matching prefix must be shared by the resource name and this entry, so continue the search from
        // their common prefix.
        found = type.prefixed.floor(commonPrefix(name, prefix));
      }
    }
  }

  /** Whether an ACL in this index applies to clients with this address. */
  isForHost({ host }: Acl, address: string): boolean {
    if (host === WILDCARD || host === address) return true;
    const range = this.#ranges.get(host);
    return range !== undefined && isInRange(address, range);
  }

  *ofType(resourceType: number): Generator<Acl> {
    const type = this.#types.get(resourceType);
    if (type === undefined) return;
    for (const acls of type.literal.values()) yield* acls;
    for (const acls of type.prefixed.values()) yield* acls;
  }

  #addRange(host: string): void {
    const range = host.includes('/') ? parseAddressRange(host) : singleAddressRange(host);
    if (typeof range === 'object') this.#ranges.set(host, range);
  }
}

function commonPrefix(a: string, b: string): string {
  let length = 0;
  while (length < a.length && length < b.length && a[length] === b[length]) length += 1;
  return a.slice(0, length);
}
