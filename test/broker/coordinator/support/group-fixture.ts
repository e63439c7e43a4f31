import { type ErrorName, toKafkaError } from '../../../../protocol/errors.ts';
import { ZERO_UUID } from '../../../../protocol/wire/uuid-text.ts';
import type { GroupCoordinatorConfig } from '../../../../src/broker/coordinator/group/config.ts';
import { GroupCoordinator } from '../../../../src/broker/coordinator/group/group-coordinator.ts';
import type { FetchedOffset, OffsetToCommit } from '../../../../src/broker/coordinator/group/requests.ts';
import { emptyImage, type MetadataImage } from '../../../../src/broker/metadata/image/image.ts';
import { TimeBudget } from '../../../../src/common/async/time-budget.ts';
import { seededRandom } from '../../../../src/common/platform/random.ts';
import { linesLogger } from '../../../support/lines-logger.ts';
import { SimulatedClock } from '../../../support/simulated-clock.ts';
import { settled } from './counters.ts';
import { DEFAULT_GROUP_COORDINATOR_CONFIG } from './default-configs.ts';
import { FakePartitionWriter } from './fake-partition-writer.ts';
import { FakePersister } from './fake-persister.ts';

export const NO_LOSSES = { needsCheck: () => false, check: () => Promise.reject(new Error('no check is needed')) };
export const GROUP = 'orders-group';
export const ORDERS_ID = 'b3JkZXJzb3JkZXJzb3JkZQ';

/** Encodes a version 0 consumer subscription with the given topics and no user data. */
export function subscription(...topics: string[]): Buffer {
  const parts = [Buffer.from([0, 0]), int32(topics.length)];
  for (const topic of topics) parts.push(Buffer.from([0, topic.length]), Buffer.from(topic));
  return Buffer.concat([...parts, int32(-1)]);
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

export interface JoinOptions {
  readonly groupId?: string;
  readonly memberId?: string;
  readonly instanceId?: string | null;
  readonly protocolType?: string;
  /** The member's metadata for each protocol that it supports, keyed by protocol name, in order of preference. */
  readonly protocols?: Readonly<Record<string, Buffer>>;
  readonly sessionTimeoutMs?: number;
  readonly rebalanceTimeoutMs?: number;
  readonly requiresKnownMemberId?: boolean;
  readonly maySkipAssignment?: boolean;
  readonly clientId?: string;
}

export class GroupFixture {
  readonly clock = new SimulatedClock();
  readonly persister = new FakePersister();
  readonly logged: string[] = [];
  readonly writer: FakePartitionWriter;
  readonly coordinator: GroupCoordinator;
  image: MetadataImage = emptyImage('cluster');

  constructor(config: Partial<GroupCoordinatorConfig> = {}, writer = new FakePartitionWriter(), numPartitions = 1) {
    this.writer = writer;
    this.coordinator = new GroupCoordinator({
      writer,
      clock: this.clock,
      timeBudget: new TimeBudget(this.clock),
      image: () => this.image,
      logger: linesLogger(this.logged),
      random: seededRandom(1),
      config: { ...DEFAULT_GROUP_COORDINATOR_CONFIG, ...config },
      persister: this.persister,
      lostOffsets: NO_LOSSES,
      numPartitions: () => numPartitions,
      afterQueuedWork: queueMicrotask,
    });
  }

  static async elected(config: Partial<GroupCoordinatorConfig> = {}): Promise<GroupFixture> {
    const fixture = new GroupFixture(config);
    await fixture.coordinator.elect(0, 0);
    return fixture;
  }

  /** Sends one JoinGroup request. The response may not arrive until the rebalance completes. */
  async join(options: JoinOptions = {}) {
    const protocols = options.protocols ?? { range: subscription('orders') };
    const { error, memberId, generation } = await this.coordinator.join({
      groupId: options.groupId ?? GROUP,
      clientId: options.clientId ?? 'client',
      clientHost: '/127.0.0.1',
      sessionTimeoutMs: options.sessionTimeoutMs ?? 10_000,
      rebalanceTimeoutMs: options.rebalanceTimeoutMs ?? 60_000,
      memberId: options.memberId ?? '',
      groupInstanceId: options.instanceId ?? null,
      protocolType: options.protocolType ?? 'consumer',
      protocols: Object.entries(protocols).map(([name, metadata]) => ({ name, metadata })),
      reason: 'not provided',
      requiresKnownMemberId: options.requiresKnownMemberId ?? true,
      maySkipAssignment: options.maySkipAssignment ?? true,
    });
    return { error, memberId, ...generation };
  }

  /** Obtains a member ID and joins with it, as clients do. */
  async joinWithId(options: JoinOptions = {}) {
    const { memberId } = await this.join(options);
    return this.join({ ...options, memberId });
  }

  async sync(
    memberId: string,
    generationId: number,
    assignments: Readonly<Record<string, string>> = {},
    options: { readonly instanceId?: string; readonly protocolType?: string; readonly protocolName?: string } = {},
  ) {
    const result = await this.coordinator.sync({
      groupId: GROUP,
      generationId,
      memberId,
      groupInstanceId: options.instanceId ?? null,
      protocolType: options.protocolType ?? null,
      protocolName: options.protocolName ?? null,
      assignments: new Map(Object.entries(assignments).map(([id, text]) => [id, Buffer.from(text)])),
    });
    return { ...result, text: String(result.assignment ?? '') };
  }

  heartbeat(memberId: string, generationId: number, groupInstanceId: string | null = null): Promise<ErrorName> {
    return errorOf(this.coordinator.heartbeat({ groupId: GROUP, generationId, memberId, groupInstanceId }));
  }

  leave(...members: { readonly memberId?: string; readonly instanceId?: string }[]): Promise<ErrorName[]> {
    return this.coordinator.leave(
      GROUP,
      members.map(({ memberId = '', instanceId = null }) => ({ memberId, groupInstanceId: instanceId, reason: null })),
    );
  }

  /** Commits offsets by topic and partition. A request-level error is reported for every partition. */
  async commit(
    offsets: Readonly<Record<string, number>>,
    options: {
      readonly groupId?: string;
      readonly memberId?: string;
      readonly generationId?: number;
      readonly metadata?: string;
      readonly retentionMs?: number;
      readonly topicId?: string;
    } = {},
  ): Promise<Record<string, ErrorName>> {
    const keys = Object.keys(offsets);
    const committing = this.coordinator.commitOffsets({
      groupId: options.groupId ?? GROUP,
      generationId: options.generationId ?? -1,
      memberId: options.memberId ?? '',
      groupInstanceId: null,
      retentionMs: options.retentionMs ?? null,
      knowsMemberEpochs: true,
      offsets: toCommit(offsets, options.metadata, options.topicId),
    });
    const errors = await committing.catch((failure: unknown) => keys.map(() => toKafkaError(failure).error));
    return Object.fromEntries(keys.map((key, i) => [key, errors[i]!]));
  }

  /** Commits offsets in a transaction. A request-level error is reported for every partition. */
  async commitInTransaction(
    offsets: Readonly<Record<string, number>>,
    options: {
      readonly groupId?: string;
      readonly producerId?: number;
      readonly producerEpoch?: number;
      readonly addsPartition?: boolean;
      readonly memberId?: string;
      readonly instanceId?: string;
      readonly generationId?: number;
      readonly metadata?: string;
    } = {},
  ): Promise<Record<string, ErrorName>> {
    const keys = Object.keys(offsets);
    const committing = this.coordinator.commitTransactionalOffsets({
      transactionalId: 'billing',
      producerId: options.producerId ?? 77,
      producerEpoch: options.producerEpoch ?? 0,
      addsPartition: options.addsPartition ?? true,
      groupId: options.groupId ?? GROUP,
      memberId: options.memberId ?? '',
      groupInstanceId: options.instanceId ?? null,
      generationId: options.generationId ?? -1,
      offsets: toCommit(offsets, options.metadata),
    });
    const errors = await committing.catch((failure: unknown) => keys.map(() => toKafkaError(failure).error));
    return Object.fromEntries(keys.map((key, i) => [key, errors[i]!]));
  }

  /** Writes a producer's transaction marker to partition 0, as the transaction coordinator does. */
  endTransaction(committed: boolean, producerId = 77, producerEpoch = 1): Promise<void> {
    const end = { producerId, producerEpoch, coordinatorEpoch: 5, committed, transactionVersion: 2 };
    return this.coordinator.endTransaction({ partition: 0, ...end });
  }

  /** Returns a group's committed offsets, keyed by topic and partition. */
  async committed(groupId = GROUP, requireStable = false): Promise<Record<string, number>> {
    const offsets = await this.coordinator.fetchOffsets(groupId, null, requireStable);
    return Object.fromEntries(offsets.map(({ topic, partition, offset }) => [`${topic}-${partition}`, offset]));
  }

  fetch(key: string, topicId = ZERO_UUID, requireStable = false): Promise<FetchedOffset> {
    const partitions = [{ ...splitKey(key), topicId }];
    return this.coordinator.fetchOffsets(GROUP, partitions, requireStable).then(([offset]) => offset!);
  }

  deleteTopic(name: string, id: string): Promise<void> {
    return this.coordinator.topicsChanged([{ before: { name, id, partitions: new Map() }, after: null }]);
  }

  list(filter: { readonly states?: string[]; readonly types?: string[] } = {}) {
    return this.coordinator.list({ states: [], types: [], ...filter });
  }

  describe(groupId = GROUP) {
    return this.coordinator.describe(groupId);
  }

  delete(groupId = GROUP): Promise<ErrorName> {
    return errorOf(this.coordinator.delete(groupId));
  }

  async state(groupId = GROUP): Promise<string> {
    return (await this.describe(groupId)).groupState;
  }

  /** Creates a stable group of `size` dynamic members. The first member is the leader. */
  async stable(size: number, options: JoinOptions = {}) {
    const joining = [];
    for (let i = 0; i < size; i++) joining.push(this.joinWithId(options));
    await settled();
    await this.clock.advance(0);
    const joined = await Promise.all(joining);
    const leader = joined.find(({ leader, memberId }) => leader === memberId)!;
    const generationId = leader.generationId!;
    const assignments = Object.fromEntries(joined.map(({ memberId }, i) => [memberId, `assignment ${i}`]));
    const syncs = joined.map(({ memberId }) =>
      this.sync(memberId, generationId, memberId === leader.memberId ? assignments : {}),
    );
    await Promise.all(syncs);
    const followers = joined.map(({ memberId }) => memberId).filter((id) => id !== leader.memberId);
    return { generationId, leader: leader.memberId, followers, assignments };
  }
}

function toCommit(offsets: Readonly<Record<string, number>>, metadata = '', topicId = ZERO_UUID): OffsetToCommit[] {
  return Object.entries(offsets).map(([key, offset]) => ({
    ...splitKey(key),
    topicId,
    offset,
    leaderEpoch: 3,
    metadata,
  }));
}

function splitKey(key: string): { topic: string; partition: number } {
  const at = key.lastIndexOf('-');
  return { topic: key.slice(0, at), partition: Number(key.slice(at + 1)) };
}

export function errorOf(response: Promise<unknown>): Promise<ErrorName> {
  return response.then(
    () => 'NONE',
    (failure: unknown) => toKafkaError(failure).error,
  );
}
