import { type ErrorName, KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import type { Rebalances } from '../../../../protocol/samsa/rebalances.ts';
import type { TopicIdPartition, TopicPartition } from '../../../../protocol/topic-partition.ts';
import { inParallel } from '../../../common/async/in-parallel.ts';
import { GROUP_METADATA_TOPIC } from '../../../common/config/system-topics.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { MemberGrace } from '../../../common/platform/member-grace.ts';
import type { Random } from '../../../common/platform/random.ts';
import { METADATA_VERSION } from '../../metadata/features.ts';
import { type Change, findPartition, type TopicImage } from '../../metadata/image/image.ts';
import { NEW_CLUSTER_VERSION } from '../../metadata/releases.ts';
import type { LostOffsets, Position, Rewind } from '../lost-offsets.ts';
import { canBeChecked, checkEach } from '../position-checks.ts';
import { Coordinator, type CoordinatorOptions } from '../runtime/coordinator.ts';
import {
  asCoordinatorError,
  fulfilled,
  rethrowForCommit,
  rethrowForHeartbeat,
  toCoordinatorError,
} from '../runtime/errors.ts';
import type { TransactionEnd } from '../runtime/partition-writer.ts';
import type { ShardPorts } from '../runtime/shard.ts';
import { stateUsage } from '../runtime/state-limits.ts';
import { LATEST, type Offset } from '../runtime/timeline.ts';
import type { Persister } from '../share/persister.ts';
import { heartbeat } from './classic/heartbeat.ts';
import { joinGroup } from './classic/join.ts';
import { leaveGroup } from './classic/leave.ts';
import { MAX_PROTOCOLS } from './classic/protocols.ts';
import { syncGroup } from './classic/sync.ts';
import type { GroupCoordinatorConfig } from './config.ts';
import { heartbeatToConsumerGroup, joinConsumerGroup, syncConsumerGroup } from './consumer/classic-members.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import { type DescribedConsumerGroup, describeConsumerGroup } from './consumer/describe.ts';
import { consumerHeartbeat } from './consumer/heartbeat.ts';
import { removeLeavers } from './consumer/leave.ts';
import type { Heartbeat, HeartbeatClient, HeartbeatResult } from './consumer/request.ts';
import { validatePattern } from './consumer/topic-patterns.ts';
import { deleteGroup } from './delete-groups.ts';
import { type DescribedGroup, describeGroup, type GroupFilter, listGroups } from './describe-groups.ts';
import { GroupCounts } from './group-counts.ts';
import { type GroupPositions, groupPositions } from './group-positions.ts';
import { type GroupRecord, groupRecordSerde } from './group-records.ts';
import { GroupShard } from './group-shard.ts';
import type { GroupState, GroupWrite } from './group-state.ts';
import { HeartbeatPace } from './modern/heartbeat-pace.ts';
import { commitOffsets, commitTransactionalOffsets } from './offsets/commit-offsets.ts';
import { deleteOffsets, deleteOffsetsOfTopics } from './offsets/delete-offsets.ts';
import { fetchOffsets } from './offsets/fetch-offsets.ts';
import { renewPolledOffsets } from './offsets/renew-offsets.ts';
import { rewindOffsets, rewound } from './offsets/rewind-offsets.ts';
import { RebalanceHistory } from './rebalance-history.ts';
import type {
  CommitRequest,
  FetchedOffset,
  GroupReader,
  HeartbeatRequest,
  JoinRequest,
  JoinResult,
  LeavingMember,
  ListedGroup,
  SyncRequest,
  SyncResult,
  TransactionalCommitRequest,
} from './requests.ts';
import { ShareGroups } from './share/share-groups.ts';
import { forgetDeletedTopics } from './share/state-changes.ts';
import { type DescribedStreamsGroup, describeStreamsGroup } from './streams/describe.ts';
import { streamsHeartbeat } from './streams/heartbeat.ts';
import type { StreamsClient, StreamsHeartbeat, StreamsOutcome } from './streams/request.ts';

export interface GroupCoordinatorOptions extends CoordinatorOptions {
  /** The clock used to decide whether offsets and groups have expired. Defaults to `clock`. */
  readonly expiryClock?: Pick<Clock, 'now'>;
  readonly grace?: MemberGrace | undefined;
  readonly random: Random;
  readonly config: GroupCoordinatorConfig;
  /** The current `samsa.coordinator.max.state.bytes`. Default: no limit. */
  readonly maxStateBytes?: () => number;
  /** The client that the group coordinator uses to store share group state on the share coordinators. */
  readonly persister: Persister;
  readonly lostOffsets: Pick<LostOffsets, 'needsCheck' | 'check'>;
}

const PARALLEL_CHECKS = 16;
const NO_MEMBER: GroupReader = { memberId: null, memberEpoch: -1 };

const UNAVAILABLE: ReadonlySet<ErrorName> = new Set([
  'COORDINATOR_NOT_AVAILABLE',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'NOT_COORDINATOR',
]);

/**
 * The group coordinator. Each __consumer_offsets partition that this broker leads is a shard, and requests are routed
 * to their group's shard. Methods reject with a `KafkaError` if the whole request fails.
 */
export class GroupCoordinator extends Coordinator<GroupShard, GroupRecord> {
  readonly counts = new GroupCounts();
  readonly share: ShareGroups;
  readonly #options: GroupCoordinatorOptions;
  readonly #pace: HeartbeatPace;
  #isStopping = false;

  constructor(options: GroupCoordinatorOptions) {
    const { image, logger, config } = options;
    super(options, {
      topic: GROUP_METADATA_TOPIC,
      serde: groupRecordSerde(() => image().features.get(METADATA_VERSION) ?? NEW_CLUSTER_VERSION),
      appendLingerMs: config.groupCoordinatorAppendLingerMs,
      writeTimeoutMs: config.offsetsCommitTimeoutMs,
      compression: config.compression,
      loadBufferBytes: config.offsetsLoadBufferSize,
    });
    this.#options = options;
    this.#pace = new HeartbeatPace(options.clock);
    this.share = new ShareGroups({
      image,
      logger,
      persister: options.persister,
      write: async (groupId, name, operation) => this.#write(requireId(groupId), name, operation),
      read: async (groupId, operation) => this.#read(requireId(groupId), operation),
    });
  }

  protected buildShard(ports: ShardPorts<GroupRecord>): GroupShard {
    const { clock, expiryClock = clock, config, random, grace } = this.#options;
    const { counts, usage } = this;
    const rebalances = new RebalanceHistory(clock);
    const pace = this.#pace;
    return new GroupShard({ ...ports, config, random, pace, grace, expiryClock, counts, usage, rebalances });
  }

  readonly usage: GroupState['usage'] = (kind) => {
    const used = this.runtime.sum(({ state }) => state[kind].size);
    return stateUsage(kind, used, this.#options.maxStateBytes?.() ?? Number.POSITIVE_INFINITY);
  };

  /**
   * Notifies the groups of topic changes and removes the offsets of deleted topics. Any offsets that cannot be removed
   * now will expire later. Groups that are still loading will check their topics after loading finishes.
   */
  override async topicsChanged(changes: readonly Change<TopicImage>[]): Promise<void> {
    const hasDeletions = changes.some(({ after }) => after === null);
    const outcomes = await Promise.allSettled(
      this.runtime.writeAll('topics-changed', ({ state }) => {
        state.topicsChanged(changes);
        const decision = deleteOffsetsOfTopics(state, changes);
        return hasDeletions ? { ...decision, records: [...decision.records, ...forgetDeletedTopics(state)] } : decision;
      }),
    );
    if (!hasDeletions) return;
    for (const outcome of outcomes) {
      if (outcome.status === 'fulfilled' || toCoordinatorError(outcome.reason) === 'NOT_COORDINATOR') continue;
      this.#options.logger.error({ err: outcome.reason }, 'failed to remove the offsets of deleted topics');
    }
  }

  /**
   * Handles a JoinGroup request. Resolves when the member has joined a generation, or with an error result if it was
   * refused. Never rejects.
   */
  async join(request: JoinRequest): Promise<JoinResult> {
    const { groupId, memberId, sessionTimeoutMs } = request;
    const { groupMinSessionTimeoutMs, groupMaxSessionTimeoutMs } = this.#options.config;
    if (groupId === '') return { error: 'INVALID_GROUP_ID', memberId };
    if (sessionTimeoutMs < groupMinSessionTimeoutMs || sessionTimeoutMs > groupMaxSessionTimeoutMs) {
      return { error: 'INVALID_SESSION_TIMEOUT', memberId };
    }
    if (request.protocols.length > MAX_PROTOCOLS) return { error: 'INCONSISTENT_GROUP_PROTOCOL', memberId };
    return this.#parked<JoinResult>(
      'JoinGroup',
      groupId,
      (state, reply) => {
        state.checkGroupLimit(groupId);
        const group = state.group(groupId);
        if (group === undefined || group.type === 'classic') return joinGroup(state.classic, { ...request, reply });
        if (group instanceof ConsumerGroup && !group.isEmpty()) {
          return joinConsumerGroup(state, group, { ...request, reply });
        }
        if (!group.isEmpty() || group.type === 'share') {
          reply({ error: 'INCONSISTENT_GROUP_PROTOCOL', memberId });
          return { records: [], response: undefined };
        }
        const decision = joinGroup(state.classic, { ...request, reply });
        return decision.records.length === 0
          ? decision
          : { ...decision, records: [...group.tombstones(), ...decision.records] };
      },
      (error) => ({ error, memberId }),
    );
  }

  /**
   * Handles a SyncGroup request. Resolves with the member's assignment once the leader has submitted it, or with an
   * error result. Never rejects.
   */
  async sync(request: SyncRequest): Promise<SyncResult> {
    const { groupId } = request;
    if (groupId === '') return { error: 'INVALID_GROUP_ID' };
    return this.#parked<SyncResult>(
      'SyncGroup',
      groupId,
      (state, reply) => {
        const group = state.find('consumer', groupId);
        return group === undefined
          ? syncGroup(state.classic, request, reply)
          : syncConsumerGroup(state, group, request, reply);
      },
      // Classic consumers fail if SyncGroup reports that the coordinator is loading, but they retry a JoinGroup.
      (error) => ({ error: error === 'COORDINATOR_LOAD_IN_PROGRESS' ? 'REBALANCE_IN_PROGRESS' : error }),
    );
  }

  async heartbeat(request: HeartbeatRequest): Promise<void> {
    requireId(request.groupId);
    try {
      await this.#write(request.groupId, 'heartbeat', (state) => {
        const group = state.find('consumer', request.groupId);
        return group === undefined
          ? heartbeat(state.classic, request)
          : heartbeatToConsumerGroup(state, group, request);
      });
    } catch (failure) {
      // A heartbeat that arrives while the partition is loading can safely be ignored, because all session timers
      // restart once loading has finished.
      if (toKafkaError(failure).error !== 'COORDINATOR_LOAD_IN_PROGRESS') throw failure;
    }
  }

  /** Resolves with an error code (or NONE) for each leaving member. */
  async leave(groupId: string, leavers: readonly LeavingMember[]): Promise<ErrorName[]> {
    requireId(groupId);
    return this.#write(groupId, 'leave-group', (state) => {
      const group = state.find('consumer', groupId);
      return group === undefined ? leaveGroup(state.classic, groupId, leavers) : removeLeavers(state, group, leavers);
    });
  }

  async consumerHeartbeat(request: Heartbeat, client: HeartbeatClient): Promise<HeartbeatResult> {
    const { subscribedTopicRegex: pattern } = request;
    // Validate the regular expression first, because validation is asynchronous and the write operation must be
    // synchronous.
    const patternError = pattern ? await validatePattern(client.match, pattern) : null;
    return this.#write(request.groupId, 'consumer-heartbeat', (state) =>
      consumerHeartbeat(state, request, client, patternError),
    ).catch(rethrowForHeartbeat);
  }

  streamsHeartbeat(request: StreamsHeartbeat, client: StreamsClient): Promise<StreamsOutcome> {
    return this.#write(request.groupId, 'streams-heartbeat', (state) => streamsHeartbeat(state, request, client)).catch(
      rethrowForHeartbeat,
    );
  }

  /** Resolves with an error code (or NONE) for each offset. */
  commitOffsets(request: CommitRequest): Promise<ErrorName[]> {
    return this.#write(request.groupId, 'commit-offsets', (state) => commitOffsets(state, request)).catch(
      rethrowForCommit,
    );
  }

  /**
   * Writes offsets that take effect when the producer's transaction commits. Resolves with an error code (or NONE) for
   * each offset.
   */
  async commitTransactionalOffsets(request: TransactionalCommitRequest): Promise<ErrorName[]> {
    const { groupId } = request;
    requireId(groupId);
    try {
      return await this.runtime.writeInTransaction('commit-offsets', this.partitionFor(groupId), request, ({ state }) =>
        commitTransactionalOffsets(state, request),
      );
    } catch (failure) {
      return rethrowForCommit(asCoordinatorError(failure));
    }
  }

  /**
   * Writes a transaction marker to a __consumer_offsets partition, and applies or discards the transaction's pending
   * offsets. Rejects with NOT_LEADER_OR_FOLLOWER if the partition is not loaded on this broker.
   */
  async endTransaction({ partition, ...end }: TransactionEnd & { readonly partition: number }): Promise<void> {
    try {
      await this.runtime.endTransaction(partition, end);
    } catch (failure) {
      const { error, message } = toKafkaError(failure);
      // The transaction coordinator treats writing a marker as an ordinary partition write and does not recognize
      // coordinator errors, so convert them to a partition error.
      if (!UNAVAILABLE.has(error)) throw failure;
      throw new KafkaError('NOT_LEADER_OR_FOLLOWER', message, { cause: failure });
    }
  }

  /**
   * Fetches the stored offsets of `partitions`, or all of the group's offsets if it is null. Pass them to `checkOffsets`
   * before a client gets them.
   * @param requireStable wait for pending commits, and return an error for offsets that an open transaction may change
   * @param reader the consumer group member that sent the request
   */
  async fetchOffsets(
    groupId: string,
    partitions: readonly TopicIdPartition[] | null,
    requireStable = false,
    reader: GroupReader = NO_MEMBER,
  ): Promise<FetchedOffset[]> {
    const fetch = (state: GroupState, at: number) => fetchOffsets(state, groupId, partitions, reader, at);
    if (requireStable) {
      return this.#write(groupId, 'fetch-offsets', (state) => ({ records: [], response: fetch(state, LATEST) }));
    }
    return this.#read(groupId, fetch);
  }

  /**
   * Lowers the fetched offsets that are beyond the end of a log that has lost records (see `LostOffsets`).
   * @throws COORDINATOR_LOAD_IN_PROGRESS
   */
  async checkOffsets(groupId: string, fetched: FetchedOffset[]): Promise<FetchedOffset[]> {
    const positions = fetched.map((each) => ({ ...each, groupId }));
    const doubtful = positions.filter((position) => this.#options.lostOffsets.needsCheck(position));
    if (doubtful.length === 0) return fetched;

    const checked = new Map<Position, Rewind>();
    try {
      await inParallel(doubtful, PARALLEL_CHECKS, async (position) => {
        checked.set(position, await this.#options.lostOffsets.check(position));
      });
    } finally {
      await this.#writeIfPossible(groupId, 'rewind-offsets', (state) => rewindOffsets(state, checked));
    }
    return positions.map((position) => (checked.has(position) ? rewound(position, checked.get(position)!) : position));
  }

  /** See `PositionChecks`. */
  async checkPositions(): Promise<void> {
    const { image, lostOffsets } = this.#options;
    const doubtfulOf = (state: GroupState, groupId: string, at: Offset) =>
      fetchOffsets(state, groupId, null, NO_MEMBER, at).filter(
        (each) => canBeChecked(findPartition(image(), each)) && lostOffsets.needsCheck({ ...each, groupId }),
      );
    const shards = this.runtime.peekAll(({ state }, at) =>
      Array.from(state.offsets.groupIds(), (groupId) => ({ groupId, offsets: doubtfulOf(state, groupId, at) })),
    );
    await checkEach((await fulfilled(shards)).flat(), ({ groupId, offsets }) => this.checkOffsets(groupId, offsets));
  }

  /** Restarts the retention of a group's offsets in `topics`. */
  renewOffsets(groupId: string, topics: ReadonlySet<string>): Promise<void> {
    return this.#writeIfPossible(groupId, 'renew-offsets', (state) => renewPolledOffsets(state, groupId, topics));
  }

  /** The number of members with a pending JoinGroup or SyncGroup request. */
  async countWaiting(): Promise<number> {
    const counts = await fulfilled(this.runtime.peekAll(({ state }) => state.classic.countWaiting()));
    return counts.reduce((sum, count) => sum + count, 0);
  }

  /** The groups that this broker coordinates. */
  list(filter: GroupFilter = { states: [], types: [] }): Promise<ListedGroup[]> {
    return this.runtime.listAll(({ state }, committed) => listGroups(state, filter, committed));
  }

  /** Resolves with undefined if the group does not exist. */
  positions(groupId: string): Promise<GroupPositions | undefined> {
    return this.#read(groupId, (state, at) => groupPositions(state, groupId, at, this.#options.lostOffsets));
  }

  rebalances(groupId: string): Promise<Rebalances | null> {
    return this.#read(groupId, (state) => state.rebalances.describe(groupId));
  }

  /** The number of rebalances of each group that has had any. */
  async rebalanceTotals(): Promise<ReturnType<RebalanceHistory['totals']>> {
    return (await fulfilled(this.runtime.peekAll(({ state }) => state.rebalances.totals()))).flat();
  }

  async describe(groupId: string): Promise<DescribedGroup> {
    return this.#read(groupId, (state, committed) => describeGroup(state, groupId, committed));
  }

  async describeConsumerGroup(groupId: string): Promise<DescribedConsumerGroup> {
    return this.#read(groupId, (state, committed) => describeConsumerGroup(state, groupId, committed));
  }

  async describeStreamsGroup(groupId: string): Promise<DescribedStreamsGroup> {
    requireId(groupId);
    return this.#read(groupId, (state, committed) => describeStreamsGroup(state, groupId, committed));
  }

  async delete(groupId: string): Promise<void> {
    const hasShareState = await this.#write(groupId, 'delete-group', (state) =>
      state.find('share', groupId) === undefined
        ? { ...deleteGroup(state, groupId), response: false }
        : { records: [], response: true },
    );
    if (hasShareState) await this.share.delete(groupId);
  }

  /** Resolves with an error code (or NONE) for each partition. */
  async deleteOffsets(groupId: string, partitions: readonly TopicPartition[]): Promise<ErrorName[]> {
    requireId(groupId);
    return this.#write(groupId, 'delete-offsets', (state) => deleteOffsets(state, groupId, partitions));
  }

  override stopWaiting(): void {
    this.#isStopping = true;
    super.stopWaiting();
  }

  #read<T>(groupId: string, operation: (state: GroupState, committed: Offset) => T): Promise<T> {
    return this.runtime.read(this.partitionFor(groupId), ({ state }, committed) => operation(state, committed));
  }

  /**
   * Resolves when the operation's records are committed. Failures are mapped to coordinator errors that clients
   * understand.
   */
  async #write<T>(groupId: string, name: string, operation: (state: GroupState) => GroupWrite<T>): Promise<T> {
    try {
      return await this.runtime.write(name, this.partitionFor(groupId), ({ state }) => operation(state));
    } catch (failure) {
      throw asCoordinatorError(failure);
    }
  }

  /** Consumers must be able to read while the offsets topic rejects writes. Their next fetch repeats the operation. */
  async #writeIfPossible(
    groupId: string,
    name: string,
    decide: (state: GroupState) => GroupWrite<void>,
  ): Promise<void> {
    try {
      await this.#write(groupId, name, decide);
    } catch (failure) {
      if (!(failure instanceof KafkaError)) throw failure;
    }
  }

  /**
   * Runs an operation whose response is sent later, when the operation calls `reply`. If the operation's records cannot
   * be committed, responds with an error instead.
   */
  #parked<T>(
    api: 'JoinGroup' | 'SyncGroup',
    groupId: string,
    operation: (state: GroupState, reply: (result: T) => void) => GroupWrite<void>,
    failed: (error: ErrorName) => T,
  ): Promise<T> {
    if (this.#isStopping) return Promise.resolve(failed('COORDINATOR_NOT_AVAILABLE'));
    return new Promise((resolve) => {
      const reply = (result: T): void => this.#options.timeBudget.wait('members', () => resolve(result));
      this.runtime
        .write(api, this.partitionFor(groupId), ({ state }) => operation(state, reply))
        .catch((failure: unknown) => {
          const error = toCoordinatorError(failure);
          if (error === 'UNKNOWN_SERVER_ERROR') this.#options.logger.error({ err: failure, groupId }, `${api} failed`);
          reply(failed(error));
        });
    });
  }
}

/**
 * Throws if the group ID is empty. Old consumers still use the empty ID, so that group can have offsets and can be
 * deleted, but it cannot have members.
 */
function requireId(groupId: string): string {
  if (groupId === '') throw new KafkaError('INVALID_GROUP_ID', 'the group ID is empty');
  return groupId;
}
