/**
 * Copies ACLs from a mirror's source cluster, narrowing them so that they cover only the mirrored resources (ADR 0103).
 */

import { type Acl, AclPermission, ResourceType } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { Cluster } from '../../client/cluster.ts';
import { nextTurn } from '../../common/async/sleep.ts';
import { deleteAcls, filterFor } from '../acls.ts';
import { aclKey, addAcls, isPattern, narrow, readAcls } from '../copy/acls.ts';
import { mapInSlices } from '../copy/limits.ts';
import { aclSize, CopyBudget, CopyTotal, NOTHING } from '../copy/metadata-limits.ts';
import type { MirrorDefinition } from './definition.ts';
import type { Ledger } from './ledger.ts';

/**
 * The resource types whose ACLs are copied. ACLs for the cluster, for users and for delegation tokens are never copied,
 * because the source's administrators must not gain control of this cluster.
 */
const CLIENT_TYPES: readonly number[] = [ResourceType.TOPIC, ResourceType.GROUP, ResourceType.TRANSACTIONAL_ID];

/**
 * Revoked DENY rules stay until their replacements exist, so they would pile up if every sync failed in between. With
 * them, the copies may reach this multiple of their limit, which allows for replacing all of them at once.
 */
const OVERLAP_FACTOR = 2;
/** The limit for comparing the wildcard and prefixed ACLs with the resource names. */
const MAX_COMPARISONS = 10_000_000;
/** After about this many comparisons, the sync yields to the event loop. */
const COMPARISONS_PER_TURN = 5000;
const FILTERS_PER_REQUEST = 500;

export class AclSync {
  readonly #source: Cluster;
  readonly #destination: Cluster;
  readonly #scope: MirrorDefinition['acls'];
  /** The source cluster's ACLs as of the last call to `read()`. Null if there are no ACLs to copy. */
  #sourceAcls: readonly Acl[] | null = null;
  readonly #ledger: Ledger;
  /** The destination's ACLs as of the last call to `read()`. */
  #localAcls: readonly Acl[] = [];
  /** The copies of all resource types since the last call to `read()`. */
  #copied = NOTHING;
  /** The resource types that have been copied completely since then. */
  readonly #finished = new Set<number>();
  readonly #total: CopyTotal;

  constructor(
    source: Cluster,
    destination: Cluster,
    scope: MirrorDefinition['acls'],
    ledger: Ledger,
    total = new CopyTotal(),
  ) {
    this.#total = total;
    this.#source = source;
    this.#destination = destination;
    this.#scope = scope;
    this.#ledger = ledger;
  }

  /** Reads the ACLs of both clusters. Adds a message to `notes` if some or all of them will not be copied. */
  async read(notes: string[]): Promise<void> {
    this.#sourceAcls = null;
    this.#copied = NOTHING;
    this.#finished.clear();
    if (this.#scope === 'none') return;
    const all = await readAcls(this.#source, { isPermissionRequired: true }).catch((failure) => {
      if (!(failure instanceof KafkaError && failure.error === 'CLUSTER_AUTHORIZATION_FAILED')) throw failure;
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
    const advice =
      this.#scope === 'all'
        ? 'start the mirror without --all-acls, or with --no-acls'
        : 'a wildcard or prefixed ACL counts for each resource that it matches, so start the mirror with --all-acls or --no-acls';
    const budget = new CopyBudget(this.#total, 'ACLs', advice);
    await this.#total.allOrNothing(async () => {
      budget.charge(this.#copied);
      let [comparisons, yieldedAt] = [0, 0];
      for (const acl of acls) {
        if (comparisons - yieldedAt > COMPARISONS_PER_TURN) {
          yieldedAt = comparisons;
          await nextTurn(this.#source.ports.clock);
        }
        for (const copy of this.#scope === 'all' ? [acl] : narrow(acl, names)) {
          budget.charge(aclSize(copy));
          if (this.#scope === 'all' || mayCopy(copy)) copies.push(copy);
          else if (copy.permissionType === AclPermission.DENY) withheldDenies.add(copy.resourceName);
        }
        if (this.#scope !== 'all' && isPattern(acl)) comparisons += names.size;
        if (comparisons > MAX_COMPARISONS)
          throw new KafkaError('POLICY_VIOLATION', `the source has too many ACLs to compare; ${advice}`);
      }
    });
    this.#copied = budget.used;
    const keys = await mapInSlices(this.#source, copies, aclKey);
    const kept = new Set(keys);
    // A DENY stays for as long as what may be its replacement is not copied.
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
    const denies = revoked.map(({ acl }) => acl).filter(({ permissionType }) => permissionType === AclPermission.DENY);
    if (missing.length > 0) await this.#total.allOrNothing(() => this.#checkOverlap(resourceType, denies));
    // An ACL that this cluster had before is its own, and stays if the source revokes it.
    await this.#ledger.add([...kept].filter((key) => this.#ledger.adopts || !existing.has(key)));
    await addAcls(this.#destination, missing);
    await revoke(AclPermission.DENY);
    this.#finished.add(resourceType);
    const claimed =
      this.#scope === 'all' ? [] : previous.filter(({ acl, key }) => kept.has(key) && isLocal(acl.resourceName));
    return { applied: kept.size, claimed: claimed.map(({ acl }) => acl.resourceName) };
  }

  /**
   * Rejects if the copies do not fit next to the DENY rules that are still to be revoked, and the earlier copies on
   * other resource types.
   */
  async #checkOverlap(resourceType: number, denies: readonly Acl[]): Promise<void> {
    const advice = `earlier syncs have left ${denies.length} DENY rules that the source has revoked, or ACLs on other resource types; delete those in this cluster`;
    const budget = new CopyBudget(this.#total, 'ACLs', advice, OVERLAP_FACTOR);
    budget.charge(this.#copied);
    await mapInSlices(this.#source, denies, (acl) => budget.charge(aclSize(acl)));
    await mapInSlices(this.#source, this.#localAcls, (acl) => {
      const isEarlier = acl.resourceType !== resourceType && !this.#finished.has(acl.resourceType);
      if (isEarlier && this.#ledger.has(aclKey(acl))) budget.charge(aclSize(acl));
    });
  }

  /** Halves a request that is too large, or that the controller refuses for needing too many comparisons. */
  async #delete(acls: readonly Acl[]): Promise<void> {
    if (acls.length <= FILTERS_PER_REQUEST) {
      try {
        if (acls.length > 0) await deleteAcls(this.#destination, acls.map(filterFor));
        return;
      } catch (failure) {
        if (acls.length === 1 || !(failure instanceof KafkaError && failure.error === 'INVALID_REQUEST')) throw failure;
      }
    }
    const half = Math.ceil(acls.length / 2);
    await this.#delete(acls.slice(0, half));
    await this.#delete(acls.slice(half));
  }
}
