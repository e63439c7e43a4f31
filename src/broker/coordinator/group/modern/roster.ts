import type { CurrentAssignment } from './current-assignment.ts';

export interface ModernMember {
  readonly memberId: string;
  /** The member's identity and subscription, as stored in its metadata record. */
  readonly subscription: {
    readonly clientId: string;
    readonly instanceId?: string | null;
    /** How long the member may take to revoke partitions. */
    readonly rebalanceTimeoutMs?: number;
  };
  readonly current: CurrentAssignment;
}

/** Indexes derived from a group's members: partition owners and static members. */
export class Roster<M extends ModernMember> {
  numMembers = 0;
  /**
   * The ID of the member that owns each partition. The outer map is keyed by `ModernGroup.ownerKey`, and the inner map
   * by partition number.
   */
  readonly owners = new Map<string, Map<number, string>>();
  /** Static member IDs by instance ID. */
  readonly instances = new Map<string, string>();
  readonly #ownerKey: (member: M, id: string) => string;

  constructor(members: Iterable<M>, ownerKey: (member: M, id: string) => string) {
    this.#ownerKey = ownerKey;
    for (const member of members) this.add(member);
  }

  add(member: M): void {
    const { memberId, subscription, current } = member;
    this.numMembers++;
    if (typeof subscription.instanceId === 'string') this.instances.set(subscription.instanceId, memberId);
    for (const [id, epochs] of [...current.assigned, ...current.revoking]) {
      const key = this.#ownerKey(member, id);
      const owned = this.owners.get(key) ?? new Map<number, string>();
      this.owners.set(key, owned);
      for (const partition of epochs.keys()) owned.set(partition, memberId);
    }
  }

  remove(member: M): void {
    const { memberId, subscription, current } = member;
    this.numMembers--;
    const { instanceId } = subscription;
    if (typeof instanceId === 'string' && this.instances.get(instanceId) === memberId) {
      this.instances.delete(instanceId);
    }
    for (const [id, epochs] of [...current.assigned, ...current.revoking]) {
      const key = this.#ownerKey(member, id);
      const owned = this.owners.get(key);
      for (const partition of epochs.keys()) if (owned?.get(partition) === memberId) owned.delete(partition);
      if (owned?.size === 0) this.owners.delete(key);
    }
  }
}
