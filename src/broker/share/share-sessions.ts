/**
 * Share sessions (KIP-932): the partitions that a member fetches from this broker, and the epoch of its next request. A
 * session ends with the connection that opened it.
 */

import { FINAL_EPOCH, nextSessionEpoch } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { type PartitionId, partitionKey } from '../../../protocol/topic-partition.ts';
import { FairPool } from '../../common/collections/fair-pool.ts';

/** Clients may name any partition, also those that do not exist. No broker leads as many as a session may have. */
const MAX_PARTITIONS = { ofSession: 20_000, ofAll: 500_000 };

export interface SessionPartition extends PartitionId {
  /** Whether the next answer must contain it even without records, because it is new or had an error. */
  mustTell: boolean;
}

export interface ShareMember {
  readonly groupId: string;
  readonly memberId: string;
}

export interface ShareSession extends ShareMember {
  /** Whose share of the sessions and their partitions it uses. */
  readonly client: string;
  /** By `partitionKey`. */
  readonly partitions: Map<string, SessionPartition>;
  /** That of the next request. */
  epoch: number;
  isOpen: boolean;
  /** Ends the wait of the session's latest fetch. */
  endWait: (() => void) | undefined;
  /** Stops watching the connection. */
  readonly forget: () => void;
}

export interface ShareSessionsOptions {
  /** `group.share.max.share.sessions` */
  readonly maxSessions: number;
  readonly onOpen: (member: ShareMember) => void;
  /** A member has no session any more. `isOrderly` is false if its connection was closed. */
  readonly onEnd: (member: ShareMember, isOrderly: boolean) => void;
}

export class ShareSessions {
  readonly #options: ShareSessionsOptions;
  readonly #byGroup = new Map<string, Map<string, ShareSession>>();
  readonly #slots: FairPool;
  readonly #partitions = new FairPool(MAX_PARTITIONS.ofAll);

  constructor(options: ShareSessionsOptions) {
    this.#options = options;
    this.#slots = new FairPool(options.maxSessions);
  }

  get size(): number {
    return this.#slots.used;
  }

  /** The number of partitions in all sessions. */
  get partitions(): number {
    return this.#partitions.used;
  }

  hasGroup(groupId: string): boolean {
    return this.#byGroup.has(groupId);
  }

  /**
   * Opens a session without partitions. It replaces an earlier one of the member, whose locks stay.
   * @param client see `poolClient`
   * @param onDisconnect watches the connection, and returns a function that stops this
   * @throws SHARE_SESSION_LIMIT_REACHED
   */
  open(
    { groupId, memberId }: ShareMember,
    client: string,
    onDisconnect: (callback: () => void) => () => void,
  ): ShareSession {
    const earlier = this.#byGroup.get(groupId)?.get(memberId);
    if (earlier !== undefined) this.#remove(earlier);
    const { maxSessions } = this.#options;
    if (!this.#slots.tryTake(client)) {
      const message = `this client has ${this.#slots.heldBy(client)} of this broker's ${this.size} share sessions; group.share.max.share.sessions=${maxSessions} allows it no more`;
      throw new KafkaError('SHARE_SESSION_LIMIT_REACHED', message);
    }
    const session: ShareSession = {
      groupId,
      memberId,
      client,
      partitions: new Map(),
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
   * The session of a later request. A fetch that still waits is answered now, since this request's answer may be queued
   * behind it.
   * @throws SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH
   */
  resume({ groupId, memberId }: ShareMember, epoch: number): ShareSession {
    const session = this.#byGroup.get(groupId)?.get(memberId);
    if (session === undefined) {
      throw new KafkaError('SHARE_SESSION_NOT_FOUND', `member ${memberId} has no share session on this broker`);
    }
    if (epoch !== FINAL_EPOCH) {
      if (epoch !== session.epoch) {
        throw new KafkaError('INVALID_SHARE_SESSION_EPOCH', `the session expects epoch ${session.epoch}, not ${epoch}`);
      }
      session.epoch = nextSessionEpoch(epoch);
    }
    session.endWait?.();
    return session;
  }

  /** @throws SHARE_SESSION_LIMIT_REACHED, and closes the session, if there are too many partitions */
  update(session: ShareSession, added: readonly PartitionId[], forgotten: readonly PartitionId[]): void {
    const { partitions } = session;
    const before = partitions.size;
    for (const each of added) {
      const key = partitionKey(each);
      if (!partitions.has(key))
        partitions.set(key, { topicId: each.topicId, partition: each.partition, mustTell: true });
    }
    for (const each of forgotten) partitions.delete(partitionKey(each));
    const isWithinShare = partitions.size - before <= this.#partitions.available(session.client);
    this.#partitions.take(session.client, partitions.size - before);
    const { ofSession, ofAll } = MAX_PARTITIONS;
    if (partitions.size <= ofSession && isWithinShare) return;
    this.close(session, true);
    const message = `a share session may have ${ofSession} partitions, and a client's sessions together a share of ${ofAll}`;
    throw new KafkaError('SHARE_SESSION_LIMIT_REACHED', message);
  }

  /** Does nothing if the session has ended or was replaced. */
  close(session: ShareSession, isOrderly: boolean): void {
    if (!session.isOpen) return;
    this.#remove(session);
    this.#options.onEnd(session, isOrderly);
  }

  #remove(session: ShareSession): void {
    const members = this.#byGroup.get(session.groupId)!;
    members.delete(session.memberId);
    if (members.size === 0) this.#byGroup.delete(session.groupId);
    this.#slots.release(session.client);
    this.#partitions.release(session.client, session.partitions.size);
    session.isOpen = false;
    session.forget();
    session.endWait?.();
  }
}
