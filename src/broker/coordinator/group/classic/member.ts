import type { JoinRequest, JoinResult, MemberProtocol, SyncResult } from '../requests.ts';

/** Sends the response to a request. Only the first call has an effect. */
export type Reply<T> = (response: T) => void;

/** A JoinGroup request, together with the callback that sends its response. */
export interface Join extends JoinRequest {
  readonly reply: Reply<JoinResult>;
}

export const EMPTY_ASSIGNMENT = Buffer.alloc(0);

export type ClassicMemberInit = Omit<
  JoinRequest,
  'groupId' | 'reason' | 'requiresKnownMemberId' | 'maySkipAssignment'
> &
  Partial<Pick<ClassicMember, 'assignment' | 'isRestored'>>;

/** A member of a classic group, with its pending requests. */
export class ClassicMember {
  readonly memberId: string;
  /** The `group.instance.id` of a static member, or null for a dynamic member. */
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly protocolType: string;
  protocols: readonly MemberProtocol[];
  rebalanceTimeoutMs: number;
  sessionTimeoutMs: number;
  /** The last assignment. It outlasts rebalances, because a cooperative member keeps reading its partitions. */
  assignment: Buffer;
  /**
   * True until the member completes its first join. Until then, the client does not know its member ID and cannot send
   * heartbeats.
   */
  isNew = false;
  /** True if the member was restored from a record, which has only the elected protocol, and has not rejoined. */
  isRestored: boolean;
  awaitingJoin: Reply<JoinResult> | null = null;
  awaitingSync: Reply<SyncResult> | null = null;

  constructor(init: ClassicMemberInit) {
    this.memberId = init.memberId;
    this.groupInstanceId = init.groupInstanceId;
    this.clientId = init.clientId;
    this.clientHost = init.clientHost;
    this.protocolType = init.protocolType;
    this.protocols = init.protocols;
    this.rebalanceTimeoutMs = init.rebalanceTimeoutMs;
    this.sessionTimeoutMs = init.sessionTimeoutMs;
    this.assignment = init.assignment ?? EMPTY_ASSIGNMENT;
    this.isRestored = init.isRestored ?? false;
  }

  /**
   * Updates the member from a new JoinGroup request. If the member's previous JoinGroup request is still pending, that
   * request receives an error response.
   */
  update(join: Join): void {
    this.protocols = join.protocols;
    this.isRestored = false;
    this.rebalanceTimeoutMs = join.rebalanceTimeoutMs;
    this.sessionTimeoutMs = join.sessionTimeoutMs;
    this.respondToJoin({ error: 'REBALANCE_IN_PROGRESS', memberId: this.memberId });
    this.awaitingJoin = join.reply;
  }

  /** Whether the member is waiting for a response from the broker, in which case its session does not expire. */
  get isAwaitingResponse(): boolean {
    return !this.isNew && (this.awaitingJoin !== null || this.awaitingSync !== null);
  }

  /** The member's metadata for a protocol; empty if the member does not support the protocol. */
  metadata(protocolName: string): Buffer {
    return this.protocols.find(({ name }) => name === protocolName)?.metadata ?? EMPTY_ASSIGNMENT;
  }

  supports(protocolName: string): boolean {
    return this.protocols.some(({ name }) => name === protocolName);
  }

  offersSame(protocols: readonly MemberProtocol[]): boolean {
    return (
      protocols.length === this.protocols.length &&
      this.protocols.every(({ name, metadata }, i) => {
        const other = protocols[i]!;
        return other.name === name && other.metadata.equals(metadata);
      })
    );
  }

  /** The member's preferred protocol among `candidates`. */
  vote(candidates: ReadonlySet<string>): string | undefined {
    return this.protocols.find(({ name }) => candidates.has(name))?.name;
  }

  respondToJoin(response: JoinResult): void {
    const reply = this.awaitingJoin;
    this.awaitingJoin = null;
    reply?.(response);
  }

  /** Responds to the member's pending SyncGroup request. Returns false if there was none. */
  respondToSync(response: SyncResult): boolean {
    const reply = this.awaitingSync;
    this.awaitingSync = null;
    reply?.(response);
    return reply !== null;
  }
}
