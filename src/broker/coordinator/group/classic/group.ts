import { type ErrorName, KafkaError } from '../../../../../protocol/errors.ts';
import type { MemberProtocol } from '../requests.ts';
import type { ClassicMember, Join } from './member.ts';
import { CONSUMER_PROTOCOL_TYPE, commonProtocols, electProtocol, subscribedTopics } from './protocols.ts';
import { type ClassicState, VALID_PREDECESSORS } from './states.ts';

export interface ClassicGroupInit {
  readonly groupId: string;
  readonly state: 'EMPTY' | 'STABLE';
  readonly generationId: number;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly leaderId: string | null;
  /** The time of the last state change; null if loaded from a record written by an old Kafka version. */
  readonly stateTimestampMs: number | null;
  readonly members: readonly ClassicMember[];
}

/**
 * The in-memory state of a classic group. Rebalances are not persisted; only completed generations are, and the group
 * is restored from the latest one when its partition is loaded.
 */
export class ClassicGroup {
  readonly groupId: string;
  #state: ClassicState;
  /**
   * The state before the last transition. It is used to tell the group's initial rebalance, which waits for more
   * members to join, from later rebalances.
   */
  #previousState: ClassicState = 'DEAD';
  generationId: number;
  protocolType: string | null;
  protocolName: string | null;
  leaderId: string | null;
  stateTimestampMs: number | null;
  /** The topics that the members subscribe to; null if their subscriptions are unknown or cannot be decoded. */
  subscribedTopics: ReadonlySet<string> | null = null;
  /** Whether a member has joined since the initial rebalance delay started. */
  newMemberAdded = false;
  readonly #members = new Map<string, ClassicMember>();
  readonly #staticMembers = new Map<string, string>();
  /**
   * The protocols that all members support, or undefined if they must be recomputed. They are cached because all members
   * join at the same time, and each join would otherwise visit all the others.
   */
  #commonProtocols: Set<string> | undefined;
  /** Member IDs that have been issued to clients but not yet used in a JoinGroup request. */
  readonly pendingJoin = new Set<string>();
  /** Members that have not sent SyncGroup in this generation. */
  readonly pendingSync = new Set<string>();

  constructor(init: ClassicGroupInit) {
    this.groupId = init.groupId;
    this.#state = init.state;
    this.generationId = init.generationId;
    this.protocolType = init.protocolType;
    this.protocolName = init.protocolName;
    this.leaderId = init.leaderId;
    this.stateTimestampMs = init.stateTimestampMs;
    for (const member of init.members) this.#put(member);
    this.#learnTopics();
  }

  get state(): ClassicState {
    return this.#state;
  }

  get previousState(): ClassicState {
    return this.#previousState;
  }

  isIn(...states: readonly ClassicState[]): boolean {
    return states.includes(this.#state);
  }

  get canRebalance(): boolean {
    return VALID_PREDECESSORS.PREPARING_REBALANCE.includes(this.#state);
  }

  transition(state: ClassicState, nowMs: number): void {
    if (!VALID_PREDECESSORS[state].includes(this.#state)) {
      throw new Error(`group ${this.groupId} cannot transition from ${this.#state} to ${state}`);
    }
    this.#previousState = this.#state;
    this.#state = state;
    this.stateTimestampMs = nowMs;
  }

  // Members

  get size(): number {
    return this.#members.size;
  }

  members(): ClassicMember[] {
    return [...this.#members.values()];
  }

  member(memberId: string): ClassicMember | undefined {
    return this.#members.get(memberId);
  }

  isLeader(memberId: string): boolean {
    return this.leaderId === memberId;
  }

  staticMemberId(groupInstanceId: string): string | undefined {
    return this.#staticMembers.get(groupInstanceId);
  }

  get numAwaitingJoin(): number {
    let count = 0;
    for (const member of this.#members.values()) if (member.awaitingJoin !== null) count += 1;
    return count;
  }

  /** The number of members with a pending JoinGroup or SyncGroup request. */
  get numAwaiting(): number {
    let count = 0;
    for (const member of this.#members.values()) {
      if (member.awaitingJoin !== null || member.awaitingSync !== null) count += 1;
    }
    return count;
  }

  get hasAllJoined(): boolean {
    return this.pendingJoin.size === 0 && this.numAwaitingJoin === this.size;
  }

  get rebalanceTimeoutMs(): number {
    return Math.max(0, ...this.members().map((member) => member.rebalanceTimeoutMs));
  }

  /** Adds a member. The first one determines the protocol type and becomes leader. */
  add(member: ClassicMember): void {
    if (this.size === 0) this.protocolType = member.protocolType;
    this.#put(member);
    this.leaderId ??= member.memberId;
    this.pendingJoin.delete(member.memberId);
  }

  #put(member: ClassicMember): void {
    const { memberId, groupInstanceId } = member;
    if (groupInstanceId !== null) {
      if (this.#staticMembers.has(groupInstanceId)) {
        throw new Error(`group ${this.groupId} already has a member with instance ID ${groupInstanceId}`);
      }
      this.#staticMembers.set(groupInstanceId, memberId);
    }
    this.#members.set(memberId, member);
    for (const name of this.#commonProtocols ?? []) if (!member.supports(name)) this.#commonProtocols?.delete(name);
  }

  /** Updates a member of this group from a new JoinGroup request. */
  update(member: ClassicMember, join: Join): void {
    const { protocols } = member;
    const hasSameNames =
      protocols.length === join.protocols.length && protocols.every(({ name }, i) => name === join.protocols[i]!.name);
    if (!hasSameNames) this.#commonProtocols = undefined;
    member.update(join);
  }

  /** Removes a member or a pending member ID. If it was the leader, another member becomes leader. */
  remove(memberId: string): void {
    const member = this.#members.get(memberId);
    if (this.#members.delete(memberId)) this.#commonProtocols = undefined;
    if (member?.groupInstanceId != null) this.#staticMembers.delete(member.groupInstanceId);
    if (this.leaderId === memberId) this.leaderId = this.#members.keys().next().value ?? null;
    this.pendingJoin.delete(memberId);
    this.pendingSync.delete(memberId);
  }

  /**
   * Replaces a static member that has rejoined with a new member ID. If the old member was the group leader, its
   * replacement becomes the leader.
   */
  replaceStatic(oldMemberId: string, replacement: ClassicMember): void {
    const wasLeader = this.leaderId === oldMemberId;
    this.remove(oldMemberId);
    this.#put(replacement);
    if (wasLeader) this.leaderId = replacement.memberId;
  }

  failPendingRequests(error: ErrorName): void {
    for (const member of this.members()) {
      member.respondToJoin({ error, memberId: member.memberId });
      member.respondToSync({ error });
    }
  }

  /**
   * Validates a member ID and instance ID.
   * @throws UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if another member now owns the instance ID
   */
  checkMember(memberId: string, groupInstanceId: string | null): ClassicMember {
    if (groupInstanceId !== null) {
      const current = this.#staticMembers.get(groupInstanceId);
      if (current !== undefined && current !== memberId) {
        const message = `instance ID ${groupInstanceId} in group ${this.groupId} is owned by ${current}, not ${memberId}`;
        throw new KafkaError('FENCED_INSTANCE_ID', message);
      }
      if (current === undefined) throw this.#unknownMember(memberId);
    }
    const member = this.#members.get(memberId);
    if (member === undefined) throw this.#unknownMember(memberId);
    return member;
  }

  #unknownMember(memberId: string): KafkaError {
    return new KafkaError('UNKNOWN_MEMBER_ID', `group ${this.groupId} has no member ${memberId}`);
  }

  // Protocols and generations

  /** Whether this protocol type and these protocols are compatible with all current members. */
  accepts(protocolType: string, protocols: readonly MemberProtocol[]): boolean {
    if (this.#state === 'EMPTY') return protocolType !== '' && protocols.length > 0;
    if (this.protocolType !== protocolType) return false;
    if (this.size === 0) return protocols.length > 0;
    this.#commonProtocols ??= commonProtocols(this.members());
    return protocols.some(({ name }) => this.#commonProtocols?.has(name));
  }

  electProtocol(): string | null {
    return electProtocol(this.members());
  }

  get usesConsumerProtocol(): boolean {
    return this.protocolType === CONSUMER_PROTOCOL_TYPE;
  }

  isSubscribedTo(topic: string): boolean {
    return this.subscribedTopics?.has(topic) ?? this.usesConsumerProtocol;
  }

  /** Ensures that the leader is a member that has rejoined. Returns false if no member has rejoined. */
  electJoinedLeader(): boolean {
    if (this.leaderId === null) return false;
    if (this.#members.get(this.leaderId)?.awaitingJoin != null) return true;
    const joined = this.members().find((member) => member.awaitingJoin !== null);
    if (joined === undefined) return false;
    this.leaderId = joined.memberId;
    return true;
  }

  startGeneration(nowMs: number): void {
    this.generationId = (this.generationId + 1) | 0;
    this.protocolName = this.size === 0 ? null : this.electProtocol();
    this.transition(this.size === 0 ? 'EMPTY' : 'COMPLETING_REBALANCE', nowMs);
    this.#learnTopics();
    this.pendingSync.clear();
  }

  #learnTopics(): void {
    if (!this.usesConsumerProtocol) {
      this.subscribedTopics = null;
    } else if (this.size === 0) {
      this.subscribedTopics = new Set();
    } else {
      this.subscribedTopics = this.protocolName === null ? null : subscribedTopics(this.members(), this.protocolName);
    }
  }
}
