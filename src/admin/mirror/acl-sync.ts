import { type Acl, AclPermission, ResourceType } from '../../../protocol/acls.ts';
import type { Cluster } from '../../client/cluster.ts';
import { isError } from '../../client/errors.ts';
import { deleteAcls, filterFor } from '../acls.ts';
import { aclKey, addAcls, confinerTo, isPattern, readAcls } from '../copy/acls.ts';
import { mapInSlices } from '../copy/limits.ts';
import type { MirrorDefinition } from './definition.ts';
import type { Ledger } from './ledger.ts';

/**
 * The resource types whose ACLs are copied. ACLs for the cluster, for users and for delegation tokens are never copied,
 * because the source's administrators must not gain control of this cluster.
 */
const CLIENT_TYPES: readonly number[] = [ResourceType.TOPIC, ResourceType.GROUP, ResourceType.TRANSACTIONAL_ID];

const FILTERS_PER_REQUEST = 500;

/**
 * Copies ACLs from a mirror's source cluster, narrowing them so that they cover only the mirrored resources (ADR 0093).
 */
export class AclSync {
  readonly #source: Cluster;
  readonly #destination: Cluster;
  readonly #scope: MirrorDefinition['acls'];
  /** The source cluster's ACLs as of the last call to `read()`. Null if there are no ACLs to copy. */
  #sourceAcls: readonly Acl[] | null = null;
  readonly #ledger: Ledger;
  /** The destination's ACLs as of the last call to `read()`. */
  #localAcls: readonly Acl[] = [];

  constructor(source: Cluster, destination: Cluster, scope: MirrorDefinition['acls'], ledger: Ledger) {
    this.#source = source;
    this.#destination = destination;
    this.#scope = scope;
    this.#ledger = ledger;
  }

  /** Reads the ACLs of both clusters. Adds a message to `notes` if some or all of them will not be copied. */
  async read(notes: string[]): Promise<void> {
    this.#sourceAcls = null;
    if (this.#scope === 'none') return;
    const all = await readAcls(this.#source, { isPermissionRequired: true }).catch((failure) => {
      if (!isError(failure, 'CLUSTER_AUTHORIZATION_FAILED')) throw failure;
      notes.push("ACLs are not copied, because the source's user lacks DESCRIBE on the cluster");
      return null;
    });
    const acls = all?.filter(({ resourceType }) => CLIENT_TYPES.includes(resourceType)) ?? null;
    const local = acls === null ? null : await readAcls(this.#destination, { isPermissionRequired: true });
    this.#localAcls = local ?? [];
    if (acls !== null && acls.length > 0) {
      if (local === null) {
        notes.push('the ACLs of the source are not copied, because this cluster has no authorizer');
        return;
      }
      const isNarrowed = (acl: Acl) => isPattern(acl) || acl.resourceType === ResourceType.TRANSACTIONAL_ID;
      if (this.#scope === 'mirrored' && acls.some(isNarrowed)) {
        notes.push(
          'wildcard and prefixed ACLs are copied only for the mirrored topics and groups, and ACLs on transactional IDs are not copied; --all-acls copies them unchanged',
        );
      }
    }
    this.#sourceAcls = acls;
  }

  /**
   * Applies the source's ACLs on one resource type, and deletes the copies of revoked ones.
   * @param mirrored the resources of this type that belong to the mirror
   * @param isLocal whether a resource is this cluster's own. If it once was the mirror's, it gets no further ACLs.
   * @returns the number of the source's ACLs that are now in effect, and the local resources that some of them cover
   */
  async copy(resourceType: number, mirrored: readonly string[], isLocal: (name: string) => boolean) {
    const acls = this.#sourceAcls?.filter((acl) => acl.resourceType === resourceType);
    if (acls === undefined) return { applied: 0, claimed: [] };

    const local = this.#localAcls.filter((acl) => acl.resourceType === resourceType);
    const existing = new Set<string>();
    const previous: { readonly acl: Acl; readonly key: string }[] = [];
    await mapInSlices(this.#source, local, (acl) => {
      const key = aclKey(acl);
      existing.add(key);
      if (this.#ledger.has(key)) previous.push({ acl, key });
    });

    // Include previously mirrored resources, so that a group keeps its ACLs after its offsets have expired in the
    // source.
    const names = new Set([
      ...mirrored,
      ...previous.filter(({ acl }) => !isPattern(acl)).map(({ acl }) => acl.resourceName),
    ]);
    const mayCopy = (acl: Acl): boolean => !isLocal(acl.resourceName) || existing.has(aclKey(acl));

    const copies: Acl[] = [];
    const withheldDenies = new Set<string>();
    const confine = confinerTo(names, names);
    await mapInSlices(this.#source, acls, (acl) => {
      for (const copy of this.#scope === 'all' ? [acl] : confine(acl)) {
        if (this.#scope === 'all' || mayCopy(copy)) copies.push(copy);
        else if (copy.permissionType === AclPermission.DENY) withheldDenies.add(copy.resourceName);
      }
    });

    const keys = await mapInSlices(this.#source, copies, aclKey);
    const kept = new Set(keys);
    // Keep a revoked DENY rule if another DENY on its resource is withheld, because that may be its replacement.
    const isReplaced = (acl: Acl) => acl.permissionType === AclPermission.DENY && withheldDenies.has(acl.resourceName);
    const revoked = previous.filter(({ key }) => !kept.has(key));
    const revoke = async (permission: number): Promise<void> => {
      const due = revoked.filter(({ acl }) => acl.permissionType === permission && !isReplaced(acl));
      await this.#delete(due.map(({ acl }) => acl));
      await this.#ledger.remove(due.map(({ key }) => key));
    };

    // In this order, a failure never leaves more access than the source grants.
    await revoke(AclPermission.ALLOW);
    const missing = copies.filter((_, at) => !existing.has(keys[at]!));
    // An ACL that this cluster had before is its own, and stays if the source revokes it.
    await this.#ledger.add([...kept].filter((key) => !existing.has(key)));
    await addAcls(this.#destination, missing);
    await revoke(AclPermission.DENY);

    const claimed =
      this.#scope === 'all' ? [] : previous.filter(({ acl, key }) => kept.has(key) && isLocal(acl.resourceName));
    return { applied: kept.size, claimed: claimed.map(({ acl }) => acl.resourceName) };
  }

  /** Halves a request that is too large, or that the controller refuses for needing too many comparisons. */
  async #delete(acls: readonly Acl[]): Promise<void> {
    if (acls.length <= FILTERS_PER_REQUEST) {
      try {
        if (acls.length > 0) await deleteAcls(this.#destination, acls.map(filterFor));
        return;
      } catch (failure) {
        if (acls.length === 1 || !isError(failure, 'INVALID_REQUEST')) throw failure;
      }
    }
    const half = Math.ceil(acls.length / 2);
    await this.#delete(acls.slice(0, half));
    await this.#delete(acls.slice(half));
  }
}
