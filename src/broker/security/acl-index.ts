/** The ACLs of one resource type by resource name: literal, prefixed and wildcard. */

import { type Acl, PatternType, WILDCARD } from '../../../protocol/acls.ts';
import { OrderedMap } from '../../common/collections/ordered-map.ts';
import { type AddressRange, isInRange, parseAddressRange } from '../../common/platform/network/address-range.ts';

class TypeIndex {
  readonly literal = new Map<string, Acl[]>();
  /** Sorted, so that the prefixes of a name are found from the longest to the shortest. */
  readonly prefixed = new OrderedMap<string, Acl[]>((a, b) => (a < b ? -1 : a > b ? 1 : 0));

  add(acl: Acl): void {
    const { resourceName } = acl;
    const entries = acl.patternType === PatternType.PREFIXED ? this.prefixed : this.literal;
    const there = entries.get(resourceName);
    if (there === undefined) entries.set(resourceName, [acl]);
    else there.push(acl);
  }
}

export class AclIndex {
  readonly #types = new Map<number, TypeIndex>();
  /** Keyed by the ACL's host string. A malformed range matches no address. */
  readonly #ranges = new Map<string, AddressRange>();

  constructor(acls: Iterable<Acl>) {
    for (const acl of acls) {
      if (acl.host.includes('/')) this.#addRange(acl.host);
      let type = this.#types.get(acl.resourceType);
      if (type === undefined) {
        type = new TypeIndex();
        this.#types.set(acl.resourceType, type);
      }
      type.add(acl);
    }
  }

  /** All ACLs that apply to the resource, in several lists. Callers must not change the lists. */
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
        // The next match cannot be longer than what the name and this prefix have in common.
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

  /** All ACLs for resources of a type. */
  *ofType(resourceType: number): Generator<Acl> {
    const type = this.#types.get(resourceType);
    if (type === undefined) return;
    for (const acls of type.literal.values()) yield* acls;
    for (const acls of type.prefixed.values()) yield* acls;
  }

  #addRange(host: string): void {
    const range = parseAddressRange(host);
    if (typeof range !== 'string') this.#ranges.set(host, range);
  }
}

function commonPrefix(a: string, b: string): string {
  let length = 0;
  while (length < a.length && length < b.length && a[length] === b[length]) length += 1;
  return a.slice(0, length);
}
