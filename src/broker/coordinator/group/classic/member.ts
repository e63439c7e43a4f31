import { heapBytes } from '../../../../common/collections/heap-bytes.ts';
import type { Charge, StateLedger } from '../../runtime/state-budget.ts';
import type { JoinRequest, JoinResult, MemberProtocol, SyncResult } from '../requests.ts';

/** Answers a request; later calls do nothing. */
export type Reply<T> = (response: T) => void;

/** A JoinGroup request with its context. */
export interface Join extends JoinRequest {
  readonly reply: Reply<JoinResult>;
}

export const EMPTY_ASSIGNMENT = Buffer.alloc(0);

export interface MemberFacts {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly protocolType: string;
  readonly protocols: readonly MemberProtocol[];
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  readonly assignment?: Buffer;
}

/** A member of a classic group, with its waiting requests. */
export class ClassicMember {
  readonly memberId: string;
  /** Null for dynamic members. */
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly protocolType: string;
  protocols: readonly MemberProtocol[];
  rebalanceTimeoutMs: number;
  sessionTimeoutMs: number;
  assignment: Buffer;
  /** The member has not been in a generation yet. It does not know its id and cannot send heartbeats. */
  isNew = false;
  awaitingJoin: Reply<JoinResult> | null = null;
  awaitingSync: Reply<SyncResult> | null = null;
  /** For its latest JoinGroup request, which no record contains in full. */
  charge: Charge | undefined;

  constructor(facts: MemberFacts) {
    this.memberId = facts.memberId;
    this.groupInstanceId = facts.groupInstanceId;
    this.clientId = facts.clientId;
    this.clientHost = facts.clientHost;
    this.protocolType = facts.protocolType;
    this.protocols = facts.protocols;
    this.rebalanceTimeoutMs = facts.rebalanceTimeoutMs;
    this.sessionTimeoutMs = facts.sessionTimeoutMs;
    this.assignment = facts.assignment ?? EMPTY_ASSIGNMENT;
  }

  /** Takes over the member's new description. A pending JoinGroup of the same member is answered. */
  update(join: Join, ledger: StateLedger): void {
    this.charge?.release();
    this.charge = ledger.charge(heapBytes(join));
    this.protocols = join.protocols;
    this.rebalanceTimeoutMs = join.rebalanceTimeoutMs;
    this.sessionTimeoutMs = join.sessionTimeoutMs;
    this.respondToJoin({ error: 'REBALANCE_IN_PROGRESS', memberId: this.memberId });
    this.awaitingJoin = join.reply;
  }

  /** Whether an expired session can be ignored: the member waits for an answer of the broker. */
  get isExcused(): boolean {
    return !this.isNew && (this.awaitingJoin !== null || this.awaitingSync !== null);
  }

  /** The member's metadata for a protocol; empty if it does not support it. */
  metadata(protocolName: string): Buffer {
    return this.protocols.find(({ name }) => name === protocolName)?.metadata ?? EMPTY_ASSIGNMENT;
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

  /** Returns false if no request was waiting. */
  respondToSync(response: SyncResult): boolean {
    const reply = this.awaitingSync;
    this.awaitingSync = null;
    reply?.(response);
    return reply !== null;
  }
}
