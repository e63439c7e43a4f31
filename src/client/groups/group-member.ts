import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import type { Position } from '../consume/fetch.ts';
import { ClassicMember } from './classic-member.ts';
import { type CommitOptions, type Committer, committedOffsets, type OffsetToCommit } from './committed-offsets.ts';
import { ConsumerMember } from './consumer-member.ts';
import { describeGroups } from './descriptions.ts';
import { type GroupMemberOptions, isMembershipLost, type MemberProtocol } from './member-protocol.ts';

/** Join errors which indicate that the broker or the group does not accept the protocol. */
const REFUSALS: ReadonlySet<string> = new Set([
  'UNSUPPORTED_VERSION',
  'GROUP_ID_NOT_FOUND',
  'INCONSISTENT_GROUP_PROTOCOL',
]);

/** What a consumer does in a rebalance. */
export interface RebalanceListener {
  /** Commits and stops reading the partitions that are not kept. Resolves with those that it still reads. */
  revoke(isKept: (partition: TopicPartition) => boolean): Promise<readonly TopicPartition[]>;
  /** Starts reading the added partitions, each with its committed offset, or with −1 if it has none. */
  assign(added: readonly Position[]): Promise<void>;
}

/**
 * A group member that chooses between the classic and consumer (KIP-848) protocols whenever it joins as a new member
 * (ADR 0020). It uses the consumer protocol unless the broker does not support it or the group already has classic
 * members. Setting `group.protocol` overrides this choice.
 */
export class GroupMember implements MemberProtocol {
  readonly #groupId: string;
  readonly #cluster: Cluster;
  readonly #protocols: { readonly classic: MemberProtocol; readonly consumer: MemberProtocol };
  #current: MemberProtocol;
  /**
   * Whether the caller keeps some of its partitions during this join. If so, the member cannot switch to the other
   * group protocol.
   */
  #isKeeping = false;
  #isStopped = false;
  readonly #commits = new Mutex();
  /** Wakes `run` while it waits for the next rebalance. */
  #wake = (): void => {};

  constructor(cluster: Cluster, given: Omit<GroupMemberOptions, 'onJoinDue'>) {
    const options = { ...given, onJoinDue: () => this.#wake() };
    this.#groupId = options.groupId;
    this.#cluster = cluster;
    this.#protocols = { classic: new ClassicMember(cluster, options), consumer: new ConsumerMember(cluster, options) };
    this.#current = this.#protocols.consumer;
  }

  get hasId(): boolean {
    return this.#current.hasId;
  }

  get committer(): Committer {
    return this.#current.committer;
  }

  get failure(): unknown {
    return this.#current.failure;
  }

  isJoinDue(): Promise<boolean> {
    return this.#current.isJoinDue();
  }

  beginJoin(): readonly TopicPartition[] {
    const kept = this.#current.beginJoin();
    this.#isKeeping = kept.length > 0;
    return kept;
  }

  async join(): Promise<readonly TopicPartition[]> {
    if (this.hasId || this.#isKeeping) return this.#current.join();
    const [first, second] = await this.#candidates();
    try {
      this.#current = first;
      return await first.join();
    } catch (failure) {
      if (second === undefined || !(failure instanceof KafkaError && REFUSALS.has(failure.error))) throw failure;
      this.#current = second;
      return second.join();
    }
  }

  /** Takes part in one rebalance. If it fails, `isJoinDue` stays true. */
  async rebalance(listener: RebalanceListener): Promise<void> {
    const kept = new Set(this.beginJoin().map(partitionName));
    const owned = new Set((await listener.revoke((each) => kept.has(partitionName(each)))).map(partitionName));
    const assigned = await this.join();
    if (this.#isStopped) return;
    try {
      const added = assigned.filter((each) => !owned.has(partitionName(each)));
      const committed = await committedOffsets(this.#cluster, this.#groupId, added);
      await listener.assign(
        added.map((each) => ({ ...each, offset: committed.get(partitionName(each))?.offset ?? -1 })),
      );
    } catch (failure) {
      this.beginJoin();
      throw failure;
    }
  }

  /**
   * Rebalances whenever that is due, for a consumer that does not poll. Leaves the group when the signal is aborted.
   * Rejects if the member cannot join or remain in the group.
   */
  async run(listener: RebalanceListener, signal: AbortSignal): Promise<void> {
    const stop = (): void => this.stop();
    signal.addEventListener('abort', stop, { once: true });
    try {
      if (!signal.aborted) await this.rebalance(listener);
      while (!signal.aborted) {
        const woken = new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        if (this.failure !== undefined) throw this.failure;
        await ((await this.isJoinDue()) ? this.rebalance(listener) : woken);
      }
    } catch (failure) {
      if (!signal.aborted) throw failure;
    } finally {
      signal.removeEventListener('abort', stop);
      this.stop();
      // If leaving fails, the member is removed when its session times out.
      await this.leave().catch(() => {});
    }
  }

  /** Commits run one at a time, so that a retried commit cannot overwrite a later one. */
  async commit(offsets: readonly OffsetToCommit[], options?: CommitOptions): Promise<void> {
    if (offsets.length > 0) await this.#commits.run(() => this.#current.commit(offsets, options));
  }

  /**
   * Like `commit`, but skips deleted topics, and returns false if the group has rebalanced without this member. The next
   * owner then resumes from the previous commit.
   */
  async tryCommit(offsets: readonly OffsetToCommit[], options?: CommitOptions): Promise<boolean> {
    try {
      await this.commit(offsets, { ignoresDeleted: true, ...options });
      return true;
    } catch (failure) {
      if (!isMembershipLost(failure)) throw failure;
      return false;
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const protocol of Object.values(this.#protocols)) protocol.stop();
    this.#wake();
  }

  async leave(): Promise<void> {
    await Promise.all(Object.values(this.#protocols).map((protocol) => protocol.leave()));
  }

  /** The protocols to try, in order. */
  async #candidates(): Promise<readonly [MemberProtocol, MemberProtocol?]> {
    const { groupProtocol } = this.#cluster.config;
    if (groupProtocol !== undefined) return [this.#protocols[groupProtocol]];
    const { classic, consumer } = this.#protocols;
    return (await this.#hasClassicMembers()) ? [classic, consumer] : [consumer, classic];
  }

  /**
   * Whether the group has classic members. Non-retriable errors are ignored here, because the join that follows reports
   * them with a clearer message.
   */
  #hasClassicMembers(): Promise<boolean> {
    return this.#cluster.retrying(async () => {
      if (this.#isStopped) return false;
      const [group] = await describeGroups(await this.#cluster.coordinator(this.#groupId), 'classic', [this.#groupId]);
      if (isTransientFailure(group)) throw group;
      return group !== undefined && !(group instanceof KafkaError) && group.members.length > 0;
    });
  }
}
