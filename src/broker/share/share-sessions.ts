import { FINAL_EPOCH, nextSessionEpoch } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { type PartitionId, partitionKey } from '../../../protocol/topic-partition.ts';
import type { LimitUsage } from '../../common/metrics/limits.ts';

/** A client can name any number of nonexistent partitions. This limit is above the number that any broker would lead. */
export const MAX_SESSION_PARTITIONS = 20_000;

export interface SessionPartition extends PartitionId {
  /**
   * Whether the next response must include the partition even if it has no records. This is the case if the partition
   * was just added to the session or previously had an error.
   */
  mustRespond: boolean;
  /** The session's `fetches` when a fetch last started with this partition, or 0 if none has. */
  lastReadFirst: number;
}

export interface ShareMember {
  readonly groupId: string;
  readonly memberId: string;
}

export interface ShareSession extends ShareMember {
  /** The `poolClient` that opened the session. */
  readonly client: string;
  /** The only connection that may use the session; see `connectionOf`. */
  readonly connection: number;
  readonly partitions: Map<string, SessionPartition>;
  /** The number of fetches that have read from a log. */
  fetches: number;
  /** The epoch expected in the next request. */
  epoch: number;
  isOpen: boolean;
  /** Completes the session's latest fetch early if it is waiting for records. */
  endWait: (() => void) | undefined;
  /** Removes the disconnect listener. */
  readonly forget: () => void;
}

export interface ShareSessionsOptions {
  /** `group.share.max.share.sessions` */
  readonly maxSessions: number;
  readonly onOpen: (member: ShareMember) => void;
  /** Called when a member's session ends. `isGraceful` is false if it ended because its connection closed. */
  readonly onEnd: (member: ShareMember, isGraceful: boolean) => void;
}

/**
 * Share sessions (KIP-932): the partitions that a member fetches from this broker, and the epoch of its next request. A
 * session ends with the connection that opened it.
 */
export class ShareSessions {
  readonly #options: ShareSessionsOptions;
  readonly #byGroup = new Map<string, Map<string, ShareSession>>();
  #size = 0;
  #partitions = 0;

  constructor(options: ShareSessionsOptions) {
    this.#options = options;
  }

  get usage(): LimitUsage {
    return { used: this.#size, max: this.#options.maxSessions };
  }

  /** The number of partitions in all sessions. */
  get partitions(): number {
    return this.#partitions;
  }

  hasGroup(groupId: string): boolean {
    return this.#byGroup.has(groupId);
  }

  partitionsOf({ groupId, memberId }: ShareMember): PartitionId[] {
    return [...(this.#byGroup.get(groupId)?.get(memberId)?.partitions.values() ?? [])];
  }

  /**
   * Opens an empty session, replacing the member's previous session. The member keeps its locks.
   * @param client see `poolClient`
   * @param onDisconnect registers a disconnect listener and returns a function that removes it
   * @throws SHARE_SESSION_LIMIT_REACHED
   */
  open(
    { groupId, memberId }: ShareMember,
    client: string,
    connection: number,
    onDisconnect: (callback: () => void) => () => void,
  ): ShareSession {
    const earlier = this.#byGroup.get(groupId)?.get(memberId);
    if (earlier !== undefined) this.#remove(earlier);
    const { maxSessions } = this.#options;
    if (this.#size >= maxSessions) {
      const message = `this broker has ${maxSessions} share sessions; raise group.share.max.share.sessions`;
      throw new KafkaError('SHARE_SESSION_LIMIT_REACHED', message);
    }
    this.#size++;
    const session: ShareSession = {
      groupId,
      memberId,
      client,
      connection,
      partitions: new Map(),
      fetches: 0,
      epoch: 1,
      isOpen: true,
      endWait: undefined,
      forget: onDisconnect(() => this.close(session, false)),
    };
    this.#byGroup.set(groupId, (this.#byGroup.get(groupId) ?? new Map()).set(memberId, session));
    this.#options.onOpen(session);
    return session;
  }

  /**
   * Looks up the session for a follow-up request. If an earlier fetch in the session is still waiting, it is completed
   * now, because this request's response could otherwise be stuck behind it.
   * @throws SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH
   */
  resume({ groupId, memberId }: ShareMember, connection: number, epoch: number): ShareSession {
    const session = this.#byGroup.get(groupId)?.get(memberId);
    if (session?.connection !== connection) {
      throw new KafkaError('SHARE_SESSION_NOT_FOUND', `member ${memberId} has no share session on this connection`);
    }
    if (epoch !== FINAL_EPOCH) {
      if (epoch !== session.epoch) {
        throw new KafkaError(
          'INVALID_SHARE_SESSION_EPOCH',
          `invalid share session epoch ${epoch}: expected ${session.epoch}`,
        );
      }
      session.epoch = nextSessionEpoch(epoch);
    }
    session.endWait?.();
    return session;
  }

  /**
   * Adds partitions to the session and removes the forgotten ones.
   * @throws SHARE_SESSION_LIMIT_REACHED if there are too many partitions, in which case the session is closed
   */
  update(session: ShareSession, added: readonly PartitionId[], forgotten: readonly PartitionId[]): void {
    const { partitions } = session;
    const before = partitions.size;
    for (const each of added) {
      const key = partitionKey(each);
      if (!partitions.has(key)) {
        partitions.set(key, { topicId: each.topicId, partition: each.partition, mustRespond: true, lastReadFirst: 0 });
      }
    }
    for (const each of forgotten) partitions.delete(partitionKey(each));
    this.#partitions += partitions.size - before;
    if (partitions.size <= MAX_SESSION_PARTITIONS) return;
    this.close(session, true);
    const message = `a share session is limited to ${MAX_SESSION_PARTITIONS} partitions`;
    throw new KafkaError('SHARE_SESSION_LIMIT_REACHED', message);
  }

  /**
   * The session's partitions in the order in which the next fetch reads them. The first one that has records may use up
   * the fetch's limits, so it then moves to the end. The session epoch cannot drive this rotation, because
   * acknowledgements advance it too.
   */
  readOrder(session: ShareSession): SessionPartition[] {
    return [...session.partitions.values()].sort((a, b) => a.lastReadFirst - b.lastReadFirst);
  }

  /** Closes a session. Does nothing if the session has already ended or been replaced. */
  close(session: ShareSession, isGraceful: boolean): void {
    if (!session.isOpen) return;
    this.#remove(session);
    this.#options.onEnd(session, isGraceful);
  }

  #remove(session: ShareSession): void {
    const members = this.#byGroup.get(session.groupId)!;
    members.delete(session.memberId);
    if (members.size === 0) this.#byGroup.delete(session.groupId);
    this.#size--;
    this.#partitions -= session.partitions.size;
    // A waiting request may still refer to the session, and would keep its partitions in memory.
    session.partitions.clear();
    session.isOpen = false;
    session.forget();
    session.endWait?.();
  }
}
