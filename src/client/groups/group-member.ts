import { KafkaError } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import { ClassicMember } from './classic-member.ts';
import type { CommitOptions, Committer, OffsetToCommit } from './committed-offsets.ts';
import { ConsumerMember } from './consumer-member.ts';
import { describeGroups } from './descriptions.ts';
import type { GroupMemberOptions, MemberProtocol } from './member-protocol.ts';

/** Join errors which indicate that the broker or the group does not accept the protocol. */
const REFUSALS: ReadonlySet<string> = new Set([
  'UNSUPPORTED_VERSION',
  'GROUP_ID_NOT_FOUND',
  'INCONSISTENT_GROUP_PROTOCOL',
]);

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

  constructor(cluster: Cluster, options: GroupMemberOptions) {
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

  commit(offsets: readonly OffsetToCommit[], options?: CommitOptions): Promise<void> {
    return this.#current.commit(offsets, options);
  }

  stop(): void {
    this.#isStopped = true;
    for (const protocol of Object.values(this.#protocols)) protocol.stop();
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
