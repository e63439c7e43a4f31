import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { sleep, waitAtMost } from '../../common/async/sleep.ts';
import { type Cluster, mayPass } from '../cluster.ts';
import { PartitionReader, type PartitionReaderOptions, type ReadBatch } from '../partition-reader.ts';
import { type CommitOptions, committedOffsets } from './committed-offsets.ts';
import { GroupMember } from './group-member.ts';
import { isMembershipLost } from './member-protocol.ts';
import { Subscription, type WantedTopics } from './subscription.ts';

/** The default of the Java consumer. */
const AUTO_COMMIT_INTERVAL_MS = 5000;
/** The pause between polls of a member without partitions. */
const IDLE_PAUSE_MS = 300;
/** As long as a fetch waits. The group may be waiting for other members that are polled in the same loop. */
const MAX_JOIN_WAIT_MS = 500;

export interface GroupConsumerOptions extends PartitionReaderOptions {
  readonly groupId: string;
  readonly topics: WantedTopics;
  /** Where partitions without a committed offset begin. */
  readonly offsetReset: 'earliest' | 'latest';
  /** Whether to commit in polls, before rebalances and at the close. Default: true. */
  readonly autoCommit?: boolean;
}

/**
 * Reads as a member of a consumer group. Messages count as processed at the next poll. They are
 * committed every five seconds, before partitions are given up, and at the close.
 */
export class GroupConsumer {
  readonly #cluster: Cluster;
  readonly #options: GroupConsumerOptions;
  readonly #reader: PartitionReader;
  readonly #member: GroupMember;
  readonly #subscription: Subscription;
  /** The join in progress. Polls do not wait for its end. Never rejects. */
  #joining: Promise<void> | undefined;
  /** The error of the last join, until a poll has reported it. */
  #joinFailure: { readonly reason: unknown } | undefined;
  /** The commit before a join. */
  #commitBeforeJoin: Promise<void> | undefined;
  #committedAtMs = 0;
  /** Consecutive failures of periodic commits. */
  #failedCommits = 0;

  constructor(cluster: Cluster, options: GroupConsumerOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#subscription = new Subscription(cluster, options.topics);
    this.#member = new GroupMember(cluster, { groupId: options.groupId, topics: () => this.subscription() });
    this.#reader = new PartitionReader(cluster, options);
  }

  /** The subscribed topics; with a pattern, the matching ones. */
  subscription(): Promise<readonly string[]> {
    return this.#subscription.topics();
  }

  /** The member's partitions with their next offsets; −1 if not known yet. */
  assignment(): readonly (TopicPartition & { readonly offset: number })[] {
    return this.#reader.positions();
  }

  /**
   * Joins the group if necessary, and returns new messages. Returns nothing after half a second without any, or if the
   * join has not finished; it continues, and a later poll returns the messages. Rejects with permanent errors of joins,
   * reads and commits, and with others after `default.api.timeout.ms`. The next poll continues.
   */
  async poll(): Promise<ReadBatch[]> {
    if (this.#member.failure !== undefined) throw this.#member.failure;
    const { clock } = this.#cluster.ports;
    let isDue = this.#joining !== undefined || (await this.#member.isJoinDue());
    if (!isDue && clock.monotonic() - this.#committedAtMs >= AUTO_COMMIT_INTERVAL_MS) {
      this.#committedAtMs = clock.monotonic();
      await this.#commitOnce();
      // The commit can reveal that the group has rebalanced without this member.
      isDue = await this.#member.isJoinDue();
    }
    if (isDue && (!(await this.#hasJoined()) || (await this.#member.isJoinDue()))) return [];
    if (this.#reader.positions().length > 0) return this.#reader.poll();
    await sleep(clock, IDLE_PAUSE_MS);
    return [];
  }

  /** Continues to read one of this member's partitions from `offset`. */
  seek(partition: TopicPartition, offset: number): void {
    this.#reader.seek(partition, offset);
  }

  /**
   * Commits the polled messages or the given offsets. Rejects with an error of `isMembershipLost` if
   * the group has rebalanced without this member. The next poll joins again.
   */
  async commit(
    offsets: readonly (TopicPartition & { readonly offset: number })[] = this.assignment(),
    options?: CommitOptions,
  ): Promise<void> {
    if (offsets.length > 0) await this.#member.commit(offsets, options);
  }

  /**
   * Tries once, so that reading continues while the coordinator is unavailable. The second failure in a row is
   * reported.
   */
  async #commitOnce(): Promise<void> {
    try {
      await this.#autoCommit({ patienceMs: 0 });
      this.#failedCommits = 0;
    } catch (failure) {
      if (!mayPass(failure)) throw failure;
      this.#failedCommits++;
      if (this.#failedCommits === 2) this.#cluster.ports.onTrouble?.(failure);
    }
  }

  /** Ignores errors after a rebalance: the new owner of the partitions continues from the previous commit. */
  async #autoCommit(options?: CommitOptions): Promise<void> {
    if (this.#options.autoCommit === false || !this.#member.hasId) return;
    try {
      await this.commit(this.assignment(), { passesGone: true, ...options });
    } catch (failure) {
      if (!isMembershipLost(failure)) throw failure;
    }
  }

  /** Commits, leaves the group and stops. The cluster's connections stay open. */
  async close(): Promise<void> {
    // A running join may still deliver the member id that is needed to leave.
    if (!this.#member.hasId) await this.#joinOrLate();
    const isJoining = this.#joining !== undefined;
    this.#member.stop();
    try {
      await (isJoining ? this.#commitBeforeJoin : this.#autoCommit());
    } finally {
      await this.#member.leave();
    }
  }

  /** Starts or continues a join. Returns whether it finished within the time of a poll. */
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

  /** Resolves when the running join ends, or after the time of a poll. */
  #joinOrLate(): Promise<void> {
    return waitAtMost(this.#cluster.ports.clock, MAX_JOIN_WAIT_MS, this.#joining);
  }

  async #join(): Promise<void> {
    const kept = new Set(this.#member.beginJoin().map(partitionName));
    this.#commitBeforeJoin = this.#autoCommit();
    await this.#commitBeforeJoin;
    // Other members may get the other partitions, so do not commit them any more.
    this.#reader.assign(this.assignment().filter((each) => kept.has(partitionName(each))));
    const assigned = await this.#member.join();
    try {
      const known = new Set(this.assignment().map(partitionName));
      const added = await this.#startingAt(assigned.filter((each) => !known.has(partitionName(each))));
      this.#reader.assign([...this.assignment(), ...added]);
      // Look up the offsets now. With `latest`, messages that arrive before the next poll would be skipped otherwise.
      await this.#reader.locate();
    } catch (failure) {
      // The next poll tries again.
      this.#member.beginJoin();
      throw failure;
    }
  }

  /** Each partition with its committed offset, or −1. */
  async #startingAt(assigned: readonly TopicPartition[]) {
    const committed = await committedOffsets(this.#cluster, this.#options.groupId, assigned);
    return assigned.map((each) => ({ ...each, offset: committed.get(partitionName(each))?.offset ?? -1 }));
  }
}
