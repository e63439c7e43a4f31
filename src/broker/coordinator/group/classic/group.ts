/**
 * A classic group in memory: its members, joining members, and the protocol. Rebalances happen only in memory. A
 * completed generation becomes a record, from which the group is restored when its partition is loaded.
 */

import { KafkaError } from '../../../../../protocol/errors.ts';
import type { Charge } from '../../runtime/state-budget.ts';
import type { MemberProtocol } from '../requests.ts';
import { type ClassicMember, EMPTY_ASSIGNMENT } from './member.ts';
import { CONSUMER_PROTOCOL_TYPE, commonProtocols, electProtocol, subscribedTopics } from './protocols.ts';
import { type ClassicState, VALID_PREDECESSORS } from './states.ts';

export interface GroupFacts {
  readonly groupId: string;
  readonly state: 'EMPTY' | 'STABLE';
  readonly generationId: number;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly leaderId: string | null;
  /** Null in records of old Kafka versions. */
  readonly stateTimestampMs: number | null;
  readonly members: readonly ClassicMember[];
}

export class ClassicGroup {
  readonly groupId: string;
  #state: ClassicState;
  /** Tells the first rebalance, which waits for more members, from later ones. */
  #previousState: ClassicState = 'DEAD';
  generationId: number;
  protocolType: string | null;
  protocolName: string | null;
  leaderId: string | null;
  stateTimestampMs: number | null;
  /** Null if the subscriptions are unknown or cannot be decoded. */
  subscribedTopics: ReadonlySet<string> | null = null;
  /** For what its record does not cover, such as `subscribedTopics`. */
  charge: Charge | undefined;
  /** Whether a member joined since the first rebalance's delay began. */
  newMemberAdded = false;
  readonly #members = new Map<string, ClassicMember>();
  /** Member ids by group instance id. */
  readonly #staticMembers = new Map<string, string>();
  /** Member ids that were assigned but have not joined yet. */
  readonly pendingJoin = new Set<string>();
  /** Members that have not sent SyncGroup in this generation. */
  readonly pendingSync = new Set<string>();

  constructor(facts: GroupFacts) {
    this.groupId = facts.groupId;
    this.#state = facts.state;
    this.generationId = facts.generationId;
    this.protocolType = facts.protocolType;
    this.protocolName = facts.protocolName;
    this.leaderId = facts.leaderId;
    this.stateTimestampMs = facts.stateTimestampMs;
    for (const member of facts.members) this.#put(member);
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
      throw new Error(`group ${this.groupId} cannot go from ${this.#state} to ${state}`);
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

  /** The number of members with a waiting request. */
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

  /** The longest rebalance time-out of all members. */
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
        throw new Error(`group ${this.groupId} has a member of instance ${groupInstanceId} already`);
      }
      this.#staticMembers.set(groupInstanceId, memberId);
    }
    this.#members.set(memberId, member);
  }

  /** Removes a member or a pending member id. If it was the leader, another member becomes leader. */
  remove(memberId: string): void {
    const member = this.#members.get(memberId);
    this.#members.delete(memberId);
    member?.charge?.release();
    if (member?.groupInstanceId != null) this.#staticMembers.delete(member.groupInstanceId);
    if (this.leaderId === memberId) this.leaderId = this.#members.keys().next().value ?? null;
    this.pendingJoin.delete(memberId);
    this.pendingSync.delete(memberId);
  }

  /** Replaces a static member that came back with a new id. Keeps it as leader if it was. */
  replaceStatic(oldMemberId: string, replacement: ClassicMember): void {
    const wasLeader = this.leaderId === oldMemberId;
    this.remove(oldMemberId);
    this.#put(replacement);
    if (wasLeader) this.leaderId = replacement.memberId;
  }

  /**
   * Checks a member's id and instance id.
   * @throws UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if another member has the instance id now
   */
  checkMember(memberId: string, groupInstanceId: string | null): ClassicMember {
    if (groupInstanceId !== null) {
      const current = this.#staticMembers.get(groupInstanceId);
      if (current !== undefined && current !== memberId) {
        const message = `instance ${groupInstanceId} of group ${this.groupId} is ${current}, not ${memberId}`;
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

  /** Whether a member with this type and these protocols is compatible with all others. */
  accepts(protocolType: string, protocols: readonly MemberProtocol[]): boolean {
    if (this.#state === 'EMPTY') return protocolType !== '' && protocols.length > 0;
    if (this.protocolType !== protocolType) return false;
    const common = commonProtocols(this.members());
    return protocols.some(({ name }) => common.has(name) || this.size === 0);
  }

  electProtocol(): string | null {
    return electProtocol(this.members());
  }

  get usesConsumerProtocol(): boolean {
    return this.protocolType === CONSUMER_PROTOCOL_TYPE;
  }

  /** Whether the group was created only by committing offsets: it has no protocol and no members. */
  get isSimple(): boolean {
    return this.protocolType === null && this.#state === 'EMPTY' && this.pendingJoin.size === 0;
  }

  isSubscribedTo(topic: string): boolean {
    return this.subscribedTopics?.has(topic) ?? this.usesConsumerProtocol;
  }

  /** Ensures that the leader is a member that has joined. Returns false if nobody has. */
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

  /** The group is removed from memory. */
  releaseCharges(): void {
    this.charge?.release();
    for (const { charge } of this.#members.values()) charge?.release();
  }

  clearAssignments(): void {
    for (const member of this.#members.values()) member.assignment = EMPTY_ASSIGNMENT;
  }

  #learnTopics(): void {
    if (!this.usesConsumerProtocol) this.subscribedTopics = null;
    else if (this.size === 0) this.subscribedTopics = new Set();
    else
      this.subscribedTopics = this.protocolName === null ? null : subscribedTopics(this.members(), this.protocolName);
  }
}
