import { ErrorCode } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { sleep, waitAtMost } from '../../common/async/sleep.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import { PartitionReader, type PartitionReaderOptions, type ReadBatch } from '../consume/partition-reader.ts';
import type { CommitOptions } from './committed-offsets.ts';
import { GroupMember } from './group-member.ts';
import { Subscription, type WantedTopics } from './subscription.ts';

/** The Java consumer's default `auto.commit.interval.ms`. */
const AUTO_COMMIT_INTERVAL_MS = 5000;
/** The delay between polls when the member has no partitions. */
const IDLE_PAUSE_MS = 300;
/**
 * The maximum time that a poll waits for a join to complete. The wait must be limited, because an application may poll
 * several members in one loop, and the join cannot complete until the others have been polled too.
 */
const MAX_JOIN_WAIT_MS = 500;

export interface GroupConsumerOptions extends PartitionReaderOptions {
  readonly groupId: string;
  readonly topics: WantedTopics;
  /** Where to start in partitions without a committed offset. */
  readonly offsetReset: 'earliest' | 'latest';
  /**
   * Whether to commit offsets automatically: periodically while polling, before a rebalance, and when the consumer is
   * closed. Default: true.
   */
  readonly autoCommit?: boolean;
}

/**
 * Consumes messages as a member of a consumer group. The messages returned by one poll are considered processed once
 * the next poll begins. Offsets are committed every five seconds, before partitions are revoked, and on close.
 */
export class GroupConsumer {
  readonly #cluster: Cluster;
  readonly #options: GroupConsumerOptions;
  readonly #reader: PartitionReader;
  readonly #member: GroupMember;
  readonly #subscription: Subscription;
  /** The join in progress, which may span several polls. This promise never rejects. */
  #joining: Promise<void> | undefined;
  /** The last join's error, kept until a poll reports it. */
  #joinFailure: { readonly reason: unknown } | undefined;
  #commitBeforeJoin: Promise<boolean> | undefined;
  #committedAtMs = 0;
  /** The number of consecutive periodic commits that have failed. */
  #failedCommits = 0;

  constructor(cluster: Cluster, options: GroupConsumerOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#subscription = new Subscription(cluster, options.topics);
    this.#member = new GroupMember(cluster, { groupId: options.groupId, topics: () => this.subscription() });
    this.#reader = new PartitionReader(cluster, options);
  }

  /** Returns the subscribed topics. For a pattern subscription, these are the topics that currently match. */
  subscription(): Promise<readonly string[]> {
    return this.#subscription.topics();
  }

  /**
   * Returns the member's assigned partitions, each with the next offset to read, or −1 if that offset is not known yet.
   */
  assignment(): readonly (TopicPartition & { readonly offset: number })[] {
    return this.#reader.positions();
  }

  /**
   * Joins the group if necessary and returns new messages. Returns an empty result if none arrive within 500 ms, or if
   * the join is still in progress. Rejects on fatal errors, and on transient errors that outlast
   * `default.api.timeout.ms`. Polling can continue after a rejection.
   */
  async poll(): Promise<ReadBatch[]> {
    if (this.#member.failure !== undefined) throw this.#member.failure;
    const { clock } = this.#cluster.ports;
    let isDue = this.#joining !== undefined || (await this.#member.isJoinDue());
    if (!isDue && clock.monotonic() - this.#committedAtMs >= AUTO_COMMIT_INTERVAL_MS) {
      this.#committedAtMs = clock.monotonic();
      await this.#commitOnce();
      // Check again, because the commit may have revealed that the group has rebalanced without this member.
      isDue = await this.#member.isJoinDue();
    }
    if (isDue && (!(await this.#hasJoined()) || (await this.#member.isJoinDue()))) return [];
    if (this.#reader.positions().length > 0) return this.#reader.poll();
    await sleep(clock, IDLE_PAUSE_MS);
    return [];
  }

  seek(partition: TopicPartition, offset: number): void {
    this.#reader.seek(partition, offset);
  }

  /**
   * Commits the given offsets, or by default the current positions. If the group has rebalanced without this member,
   * rejects with an error that satisfies `isMembershipLost`, and the next poll rejoins.
   */
  async commit(
    offsets: readonly (TopicPartition & { readonly offset: number })[] = this.assignment(),
    options?: CommitOptions,
  ): Promise<void> {
    await this.#member.commit(offsets, options);
  }

  /**
   * Commits without retries, so that consumption continues while the coordinator is unavailable. Calls `onTrouble` on
   * the second consecutive failure.
   */
  async #commitOnce(): Promise<void> {
    try {
      await this.#autoCommit({ retryTimeoutMs: 0 });
      this.#failedCommits = 0;
    } catch (failure) {
      if (!isTransientFailure(failure)) throw failure;
      this.#failedCommits++;
      if (this.#failedCommits === 2) this.#cluster.ports.onTrouble?.(failure);
    }
  }

  /**
   * Commits the current positions if auto-commit is enabled. Errors caused by a rebalance are ignored, because the
   * partitions' new owner will resume from the previous commit.
   * @returns false if a rebalance has prevented the commit
   */
  async #autoCommit(options?: CommitOptions): Promise<boolean> {
    if (this.#options.autoCommit === false) return true;
    if (!this.#member.hasId) return this.assignment().length === 0;
    return this.#member.tryCommit(this.assignment(), { ...options, topicIds: this.#reader.topicIds });
  }

  /**
   * Commits the offsets, leaves the group and stops consuming. The connections of the underlying `Cluster` stay open.
   * `isCommitRefused` is true if the group has rebalanced without this member, so that its last messages are read again.
   */
  async close(): Promise<{ readonly isCommitRefused: boolean }> {
    // Wait for any join in progress, because its response may contain the member ID that is needed to leave the group.
    if (!this.#member.hasId) await this.#joinOrLate();
    const isJoining = this.#joining !== undefined;
    this.#member.stop();
    try {
      const isCommitted = await (isJoining ? this.#commitBeforeJoin : this.#autoCommit());
      return { isCommitRefused: isCommitted === false };
    } finally {
      await this.#member.leave();
    }
  }

  /** Starts or continues a join. Returns whether it completed within the poll timeout. */
  async #hasJoined(): Promise<boolean> {
    if (this.#joinFailure === undefined) {
      this.#joining ??= this.#join()
        .catch((reason: unknown) => {
          this.#joinFailure = { reason };
        })
        .finally(() => {
          this.#joining = undefined;
        });
    }
    await this.#joinOrLate();
    const failure = this.#joinFailure;
    this.#joinFailure = undefined;
    if (failure !== undefined) throw failure.reason;
    return this.#joining === undefined;
  }

  /** Resolves when the current join completes or the poll timeout expires. */
  #joinOrLate(): Promise<void> {
    return waitAtMost(this.#cluster.ports.clock, MAX_JOIN_WAIT_MS, this.#joining);
  }

  #join(): Promise<void> {
    return this.#member.rebalance({
      revoke: async (isKept) => {
        this.#commitBeforeJoin = this.#autoCommit();
        await this.#commitBeforeJoin;
        // Revoked partitions may be assigned to other members, so stop committing their offsets.
        this.#reader.assign(this.assignment().filter(isKept), this.#reader.topicIds);
        return this.assignment();
      },
      assign: async (added) => {
        const topicIds = await this.#topicIdsWith(added);
        this.#reader.assign([...this.assignment(), ...added], topicIds);
        // Look up the starting offsets now. If this were left to the next poll, `latest` would skip the messages that
        // arrive in between.
        await this.#reader.locate();
      },
    });
  }

  /** Without the IDs, the member would read and commit the offsets of a deleted topic in a new one of the same name. */
  async #topicIdsWith(added: readonly TopicPartition[]): Promise<ReadonlyMap<string, string>> {
    const topicIds = new Map(this.#reader.topicIds);
    const unknown = [...new Set(added.map(({ topic }) => topic))].filter((topic) => !topicIds.has(topic));
    if (unknown.length === 0) return topicIds;
    const { topics } = await this.#cluster.retrying(() => this.#cluster.metadata(unknown));
    for (const { name, topicId, errorCode } of topics) if (errorCode === ErrorCode.NONE) topicIds.set(name!, topicId);
    return topicIds;
  }
}
