import { ConfigSource } from '../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../protocol/errors.ts';
import type { PartitionSummary } from '../../protocol/samsa/diagnostics.ts';
import { DEAD_LETTER_TOPIC } from '../../protocol/samsa/queues.ts';
import { RETRY_TOPIC_PREFIX } from '../../protocol/samsa/scheduling.ts';
import { FETCH } from '../../protocol/schema/01-fetch.ts';
import { METADATA } from '../../protocol/schema/03-metadata.ts';
import { OFFSET_FETCH } from '../../protocol/schema/09-offset-fetch.ts';
import { JOIN_GROUP } from '../../protocol/schema/11-join-group.ts';
import { HEARTBEAT } from '../../protocol/schema/12-heartbeat.ts';
import { LEAVE_GROUP } from '../../protocol/schema/13-leave-group.ts';
import { SYNC_GROUP } from '../../protocol/schema/14-sync-group.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../protocol/schema/68-consumer-group-heartbeat.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../protocol/schema/76-share-group-heartbeat.ts';
import { SHARE_FETCH } from '../../protocol/schema/78-share-fetch.ts';
import { STREAMS_GROUP_HEARTBEAT } from '../../protocol/schema/88-streams-group-heartbeat.ts';
import type { Decoded } from '../../protocol/schema/table.ts';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { InterceptedRequest } from '../broker/dispatch/dispatcher.ts';
import type { BrokerContext } from '../broker/handlers/context.ts';
import { CloseConnection } from '../broker/handlers/handler.ts';
import type { RequestContext } from '../broker/handlers/request-context.ts';
import { commitOffsets } from '../client/groups/committed-offsets.ts';
import type { CreatedTopic } from '../client/resources/topics.ts';
import { writeQueueConfigs } from '../client/share/failure-defaults.ts';
import { describeQueueConfigs, isQueue, prepareDeadLetters } from '../client/share/queue-settings.ts';
import { alterShareOffsets } from '../client/share/share-offsets.ts';
import { waitAtMost } from '../common/async/sleep.ts';
import { getOrInsert } from '../common/collections/get-or-insert.ts';
import { SCHEMAS_TOPIC, SystemTopics } from '../common/config/system-topics.ts';
import type { Clock } from '../common/platform/clock.ts';
import type { DeclaredBackup } from '../services/init/declared-backup.ts';
import { KeptTopics } from './kept-topics.ts';
import { type EmbeddedLink, OWN_CLIENT_ID } from './link.ts';

/** How long a member may go without a heartbeat. Clients default to 3 s, or 5 s with KIP-848. */
export const HEARTBEAT_TIMEOUT_MS = 8_000;
/** How long a consumer may take to react to an error. One that takes longer is not being polled. */
export const REACTION_TIMEOUT_MS = 2_000;
/** Kafka Streams always polls, but first closes its tasks and its producer. It fails if its topics are missing. */
const STREAMS_REACTION_TIMEOUT_MS = 15_000;
const STREAMS_CLIENT_ID = /-StreamThread-\d+-consumer$/;
/** A connection that has not fetched for this long is not consuming, unless its fetch waits for more bytes. */
const FETCH_TIMEOUT_MS = 1_000;
const KAFKAJS_FETCH_VERSION = 11;
/** The assignors that only kafkajs has, by itself and in NestJS. */
export const KAFKAJS_ASSIGNORS = ['RoundRobinAssigner', 'NestReplyPartitionAssigner'];
const CLASSIC_APIS = [JOIN_GROUP, HEARTBEAT, LEAVE_GROUP, SYNC_GROUP];
export const MEMBER_APIS = [...CLASSIC_APIS, CONSUMER_GROUP_HEARTBEAT, STREAMS_GROUP_HEARTBEAT, SHARE_GROUP_HEARTBEAT];
const CONSUMER_API_KEYS = new Set([FETCH, SHARE_FETCH, OFFSET_FETCH, ...MEMBER_APIS].map(([{ apiKey }]) => apiKey));

/** All times are on the monotonic clock. */
interface Connection {
  readonly clientId: string;
  /** The latest fetch offsets, by partition name. */
  readonly positions: Map<string, PartitionSummary>;
  readonly unsubscribe: () => void;
  seenAtMs: number;
  fetchedAtMs: number;
  /** Where the broker holds the latest fetch. */
  parked?: BrokerContext['parked'];
  /** Set if the latest fetch asks for more than one byte, so that the broker may hold it for its whole `maxWaitMs`. */
  longFetchEndsAtMs?: number | undefined;
}

/** The members of a group that share a client ID. A member may use several connections, as in franz-go. */
interface Members {
  readonly clientId: string;
  readonly groupId: string;
  isShareGroup: boolean;
  isKafkajs: boolean;
  /** How long kafkajs sleeps for a broker that leads none of its partitions. It cannot rejoin meanwhile. */
  sleepMs: number;
  /** Whether a streams group member has yet to learn the new topic IDs. Unlike other assignments, its own has none. */
  hasOldTopicIds: boolean;
  /** A share group's subscription. Other members fetch the committed offsets of these topics for each assignment. */
  readonly topics: Set<string>;
  /** The share group members whose last fetch preceded the reset, so they may still be processing its records. */
  readonly processing: Set<string>;
  /** When each member's next request is due. The key is empty for a member that has no ID yet. */
  readonly dueAtMs: Map<string, number>;
  /** How many members the current reset has removed, and how many are now waiting for it to end. */
  evicted: number;
  joining: number;
  evictedAtMs: number;
  /** Set if members have stayed through the last reset. They are the first `count` that have appeared since. */
  survivors?: { readonly firstReset: number; readonly count: number; readonly memberIds: Set<string> };
}

/** The members of a group that have stayed through a reset. */
export interface Survivors {
  readonly clientId: string;
  readonly groupId: string;
  /** The number of the first reset that the client has stayed through, counted from 1. */
  readonly firstReset: number;
  readonly memberIds: ReadonlySet<string>;
}

interface RunningReset {
  readonly startedAtMs: number;
  readonly done: PromiseWithResolvers<void>;
  /** Raised once the topics exist again. Undefined before the data is removed. */
  recreated?: PromiseWithResolvers<void>;
  readonly interrupted: Set<Connection>;
  /** The partitions that consumers without a group have yet to fetch from the start, as `rewindKey`s. */
  readonly rewinding: Set<string>;
  /** Set while the topics of this backup exist, and are still empty. */
  awaitedBackup?: DeclaredBackup | undefined;
}

export interface ResetSteps {
  /** The backup that `seed` restores. */
  readonly backup: DeclaredBackup | undefined;
  /** Removes all data, and creates the declared topics. */
  wipe(): Promise<void>;
  /** Runs if consumers stay connected, once their topics exist again and before they can see them. */
  recreated?(): Promise<void>;
  /** Writes the declared records. */
  seed(): Promise<void>;
}

/**
 * Takes connected consumers through a reset (ADR 0145). A consumer keeps its position in memory, and learns that its
 * group is gone only from its next heartbeat. Until then it would read the new topic from the old position.
 */
export class ConnectedConsumers {
  readonly keptTopics = new KeptTopics();
  readonly #clock: Clock;
  readonly #connections = new Map<object, Connection>();
  readonly #groups = new Map<string, Members>();
  /** The IDs of the kafkajs members that the last reset has evicted. */
  readonly #evictedIds = new Set<string>();
  /** The IDs that kafkajs members have received with MEMBER_ID_REQUIRED, and have yet to join with. */
  readonly #offeredIds = new Set<string>();
  #reset: RunningReset | undefined;
  #resets = 0;
  #changed = Promise.withResolvers<void>();
  #isClosed = false;

  /** @param clock real time, since that is what clients run on */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Resets the broker once the consumers have given up their partitions, and so have finished their handlers. Those
   * that ask to rejoin find their topics empty, and start at offset 0 whatever their `auto.offset.reset` is.
   */
  async reset(link: EmbeddedLink, steps: ResetSteps): Promise<void> {
    const startedAtMs = this.#clock.monotonic();
    const done = Promise.withResolvers<void>();
    const reset: RunningReset = { startedAtMs, done, interrupted: new Set(), rewinding: new Set() };
    this.#reset = reset;
    this.#resets++;
    this.#evictedIds.clear();
    this.keptTopics.clear();
    try {
      this.#endFetches(startedAtMs);
      await this.#waitUntil(() => this.#evictionDeadlineMs(reset));
      const groups = this.#connectedGroups().filter(({ joining }) => joining > 0);
      const standalone = this.#standaloneConnections().filter(({ fetchedAtMs }) => fetchedAtMs > startedAtMs);
      const names = new Set(groups.flatMap(({ topics }) => [...topics]));
      for (const { clientId, positions } of standalone) {
        for (const position of positions.values()) {
          names.add(position.topic);
          if (position.offset !== 0) reset.rewinding.add(rewindKey(clientId, position));
        }
      }
      const queues = await Promise.all(groups.map((members) => saveQueue(link, members)));
      if (names.size === 0) await steps.wipe();
      else this.keptTopics.add(await wipeAndRecreate(link, reset, [...names], steps), link);
      // Without a group, only OFFSET_OUT_OF_RANGE moves a consumer, so the logs must stay empty until it has fetched.
      const rewoundAtMs = this.#clock.monotonic() + REACTION_TIMEOUT_MS;
      reset.awaitedBackup = steps.backup;
      await this.#waitUntil(() => (reset.rewinding.size > 0 ? rewoundAtMs : 0));
      reset.awaitedBackup = undefined;
      for (const restore of queues) await restore?.().catch(ignoreDenied);
      await steps.seed();
      await Promise.all(groups.map((members) => commitStart(link, members, steps.backup)));
    } finally {
      this.#reset = undefined;
      this.#forgetInactive(startedAtMs);
      reset.recreated?.resolve();
      done.resolve();
    }
  }

  survivors(): Survivors[] {
    return this.#connectedGroups().flatMap(({ clientId, groupId, survivors }) =>
      survivors === undefined ? [] : [{ clientId, groupId, ...survivors }],
    );
  }

  /** Makes resets stop waiting for consumers. */
  close(): void {
    this.#isClosed = true;
    this.#changed.resolve();
  }

  /** Tracks consumers, and evicts them during a reset. See `Interceptor`. */
  intercept(intercepted: InterceptedRequest): Promise<void> | undefined {
    const { handler, context, observed, broker } = intercepted;
    // In-process clients end with the reset, and brokers are not consumers.
    if (context.clientPort === 0 || context.clientId === OWN_CLIENT_ID || isReplication(observed)) return undefined;
    // Clients report a missing topic to the application, so hide the moment in which theirs do not exist.
    const recreated = observed.is(METADATA) ? this.#reset?.recreated : undefined;
    if (recreated !== undefined && this.#connectedClientIds().has(context.clientId)) return recreated.promise;
    if (!CONSUMER_API_KEYS.has(handler.request.apiKey)) return undefined;
    const connection = this.#connectionOf(context);
    if (this.#reset !== undefined) this.#changed.resolve();
    if (observed.is(FETCH)) {
      this.#onFetch(connection, observed.summary().partitions);
      const { minBytes, maxWaitMs } = observed.request;
      connection.parked = broker.parked;
      connection.longFetchEndsAtMs = minBytes > 1 ? connection.fetchedAtMs + maxWaitMs : undefined;
      const isOnlyBroker = broker.image().brokers.size === 1;
      for (const members of isOnlyBroker ? [] : this.#groupsOf(context.clientId)) {
        if (members.isKafkajs) members.sleepMs = maxWaitMs;
      }
      if (context.apiVersion <= KAFKAJS_FETCH_VERSION) this.#interrupt(connection, isOnlyBroker);
      this.#rewind(connection);
    } else if (observed.is(OFFSET_FETCH)) this.#onOffsetFetch(context.clientId, observed.summary());
    else if (observed.is(SHARE_FETCH)) return this.#onShareFetch(context.clientId, observed.request);
    else return this.#onMemberRequest(intercepted);
    return undefined;
  }

  #onOffsetFetch(clientId: string, { groupId, topics }: { groupId: string | null; topics: readonly string[] }): void {
    const members = this.#groups.get(groupKey(clientId, groupId ?? ''));
    for (const topic of topics) members?.topics.add(topic);
    if (members?.hasOldTopicIds !== true) return;
    members.hasOldTopicIds = false;
    // The Java client retries UNKNOWN_TOPIC_ID here for a minute, but refreshes its metadata after a disconnect.
    throw new CloseConnection('the broker was reset');
  }

  /** A share consumer fetches only after processing its previous records. During a reset, it gets no more. */
  #onShareFetch(clientId: string, request: { groupId: string | null; memberId: string | null }) {
    const members = this.#groups.get(groupKey(clientId, request.groupId ?? ''));
    if (this.#reset === undefined) members?.processing.add(request.memberId ?? '');
    else members?.processing.delete(request.memberId ?? '');
    return this.#reset?.done.promise;
  }

  #onFetch(connection: Connection, partitions: readonly PartitionSummary[]): void {
    connection.fetchedAtMs = connection.seenAtMs;
    for (const position of partitions) {
      connection.positions.set(partitionName(position), position);
      if (position.offset === 0) this.#reset?.rewinding.delete(rewindKey(connection.clientId, position));
    }
  }

  /**
   * Ends the waiting fetches, since kafkajs sends nothing else meanwhile. A consumer whose fetch waits for more bytes may
   * have been silent for seconds, so it gets time to react. Otherwise the reset would take it for stopped.
   */
  #endFetches(nowMs: number): void {
    for (const connection of this.#connections.values()) {
      const { parked, longFetchEndsAtMs, clientId } = connection;
      parked?.expire('Fetch');
      if (longFetchEndsAtMs === undefined || longFetchEndsAtMs + FETCH_TIMEOUT_MS <= nowMs) continue;
      connection.fetchedAtMs = nowMs;
      for (const { dueAtMs } of this.#groupsOf(clientId)) {
        for (const [memberId, atMs] of dueAtMs) dueAtMs.set(memberId, Math.max(atMs, nowMs + REACTION_TIMEOUT_MS));
      }
    }
  }

  /**
   * Fails one fetch of a member, so that kafkajs rejoins without waiting for its heartbeat. It has a fetch loop for each
   * broker, and drops its positions at each join, so it must join once, while no other loop is running.
   *
   * After NOT_LEADER_OR_FOLLOWER, the loop joins by itself, and other clients just retry. After REBALANCE_IN_PROGRESS,
   * which only kafkajs accepts from a fetch, it first stops all loops.
   */
  #interrupt(connection: Connection, isOnlyBroker: boolean): void {
    const reset = this.#reset;
    if (reset === undefined || reset.interrupted.has(connection)) return;
    const groups = this.#groupsOf(connection.clientId);
    if (!groups.some(({ dueAtMs }) => dueAtMs.size > 0)) return;
    reset.interrupted.add(connection);

    const message = 'the broker is being reset';
    if (isOnlyBroker) throw new KafkaError('NOT_LEADER_OR_FOLLOWER', message);
    if (groups.every(({ isKafkajs }) => isKafkajs)) throw new KafkaError('REBALANCE_IN_PROGRESS', message);
  }

  /** A topic that is being restored accepts a fetch at any offset, so a consumer without a group would keep its own. */
  #rewind({ clientId, positions }: Connection): void {
    const { awaitedBackup, rewinding } = this.#reset ?? {};
    if (awaitedBackup === undefined) return;

    for (const position of positions.values()) {
      if (awaitedBackup.hasTopic(position.topic) && rewinding?.has(rewindKey(clientId, position))) {
        throw new KafkaError('OFFSET_OUT_OF_RANGE', 'the broker is being reset');
      }
    }
  }

  #onMemberRequest({ context, observed, afterwards, around }: InterceptedRequest): Promise<void> | undefined {
    const { groupId, memberIds, step, timeoutMs, shareTopics, isStreamsGroup = false } = memberRequestOf(observed);
    const members = this.#membersOf(context.clientId, groupId);
    members.isShareGroup = shareTopics !== undefined;
    // A queue's worker recreates its retry topic itself, with special configs.
    for (const topic of shareTopics ?? []) if (!topic.startsWith(RETRY_TOPIC_PREFIX)) members.topics.add(topic);
    const reset = this.#reset;
    const wasKnown = ['', ...memberIds].filter((id) => members.dueAtMs.delete(id)).length > 0;
    if (step === 'leave') return void members.processing.delete(memberIds[0]!);
    const track = (): void => void members.dueAtMs.set(memberIds[0]!, this.#clock.monotonic() + timeoutMs);
    afterwards.push(() => {
      // This member rejoins under another ID, so the next reset must not wait for a request with this one.
      const isRefused = ['UNKNOWN_MEMBER_ID', 'MEMBER_ID_REQUIRED'].includes(observed.summary().error ?? '');
      const { survivors } = members;
      const isSurvivor = step === 'stay' && !isRefused && survivors && survivors.memberIds.size < survivors.count;
      if (isSurvivor) survivors.memberIds.add(memberIds[0]!);
      if (!isRefused || !members.dueAtMs.delete(memberIds[0]!)) return;
      members.dueAtMs.set('', this.#clock.monotonic() + REACTION_TIMEOUT_MS);
    });
    if (observed.is(JOIN_GROUP)) members.isKafkajs = isKafkajsJoin(observed.request);
    if (observed.is(JOIN_GROUP) && members.isKafkajs) this.#joinAsNewMember(memberIds[0]!, around);
    if (reset === undefined) return void track();
    if (wasKnown) {
      members.evicted++;
      members.evictedAtMs = this.#clock.monotonic();
    }
    const evict = (): void => {
      if (step === 'stay') throw new KafkaError('UNKNOWN_MEMBER_ID', 'the broker is being reset');
    };
    // A share consumer has no position to drop. Evict it afterwards, so that it still fetches when its handler ends.
    if (!members.isShareGroup) evict();
    members.joining++;
    members.hasOldTopicIds = isStreamsGroup;
    return reset.done.promise.then(track).then(evict);
  }

  /**
   * kafkajs backs off for 300 ms after UNKNOWN_MEMBER_ID. It drops its positions at every join, so it loses nothing by
   * joining as a new member. Other clients need that error to drop theirs. If the group gets another coordinator, kafkajs
   * repeats its join after the reset.
   *
   * A join that answers MEMBER_ID_REQUIRED keeps its ID, because kafkajs crashes if it gets that error twice in a row.
   */
  #joinAsNewMember(oldId: string, around: InterceptedRequest['around']): void {
    if (this.#offeredIds.delete(oldId)) return;
    if (this.#reset !== undefined) this.#evictedIds.add(oldId);

    const memberId = this.#evictedIds.has(oldId) ? '' : oldId;
    around(async (join, handle) => {
      const response = (await handle({ ...join, memberId })) as Decoded<(typeof JOIN_GROUP)[1]>;
      if (response.errorCode === ErrorCode.MEMBER_ID_REQUIRED) this.#offeredIds.add(response.memberId);
      return response;
    });
  }

  #evictionDeadlineMs({ startedAtMs }: RunningReset): number {
    const ofGroups = this.#connectedGroups().flatMap(
      ({ clientId, dueAtMs, evicted, joining, processing, evictedAtMs, sleepMs }) => {
        const reactionMs = STREAMS_CLIENT_ID.test(clientId) ? STREAMS_REACTION_TIMEOUT_MS : REACTION_TIMEOUT_MS;
        const reactsAtMs = joining < evicted || processing.size > 0 ? [evictedAtMs + reactionMs] : [];
        return [...dueAtMs.values(), ...reactsAtMs].map((atMs) => atMs + sleepMs);
      },
    );
    // Wait for another fetch, because the broker may not have noticed yet that a consumer has just closed.
    const ofOthers = this.#standaloneConnections().map(({ fetchedAtMs }) =>
      fetchedAtMs > startedAtMs ? 0 : fetchedAtMs + FETCH_TIMEOUT_MS,
    );
    return [...ofGroups, ...ofOthers].reduce((latest, each) => Math.max(latest, each), 0);
  }

  /** Waits until a deadline that changes with each request. Returns without yielding if it has passed. */
  async #waitUntil(deadlineMs: () => number): Promise<void> {
    while (!this.#isClosed) {
      const leftMs = deadlineMs() - this.#clock.monotonic();
      if (leftMs <= 0) return;
      this.#changed = Promise.withResolvers<void>();
      await waitAtMost(this.#clock, Math.ceil(leftMs), this.#changed.promise);
    }
  }

  #connectedClientIds(): Set<string> {
    return new Set(Array.from(this.#connections.values(), ({ clientId }) => clientId));
  }

  #connectedGroups(): Members[] {
    const clientIds = this.#connectedClientIds();
    return [...this.#groups.values()].filter(({ clientId }) => clientIds.has(clientId));
  }

  /** The connections that fetch a topic without being in a group for it. */
  #standaloneConnections(): Connection[] {
    return [...this.#connections.values()].filter(({ clientId, positions }) => {
      const groups = this.#groupsOf(clientId);
      return [...positions.values()].some(({ topic }) => !groups.some(({ topics }) => topics.has(topic)));
    });
  }

  #groupsOf(clientId: string): Members[] {
    return [...this.#groups.values()].filter((members) => members.clientId === clientId);
  }

  #membersOf(clientId: string, groupId: string): Members {
    return getOrInsert(this.#groups, groupKey(clientId, groupId), () => ({
      clientId,
      groupId,
      isShareGroup: false,
      isKafkajs: false,
      sleepMs: 0,
      hasOldTopicIds: false,
      topics: new Set(),
      processing: new Set(),
      dueAtMs: new Map(),
      evicted: 0,
      joining: 0,
      evictedAtMs: 0,
    }));
  }

  #connectionOf(context: RequestContext): Connection {
    const { session, clientId } = context;
    const connection = getOrInsert(this.#connections, session, () => {
      const unsubscribe = context.onDisconnect(() => {
        this.#connections.delete(session);
        this.#changed.resolve();
      });
      return { clientId, positions: new Map(), unsubscribe, seenAtMs: 0, fetchedAtMs: 0 };
    });
    connection.seenAtMs = this.#clock.monotonic();
    return connection;
  }

  /** Forgets the consumers that did not come back, so that they delay only one reset. */
  #forgetInactive(sinceMs: number): void {
    for (const [key, members] of this.#groups) {
      if (members.joining === 0) this.#groups.delete(key);
      const firstReset = members.survivors?.firstReset ?? this.#resets;
      members.survivors = { firstReset, count: members.joining, memberIds: new Set() };
      members.dueAtMs.clear();
      members.processing.clear();
      members.evicted = 0;
      members.joining = 0;
    }
    const standalone = new Set(this.#standaloneConnections().filter(({ fetchedAtMs }) => fetchedAtMs > sinceMs));
    for (const [session, connection] of this.#connections) {
      if (!standalone.has(connection)) connection.positions.clear();
      if (connection.seenAtMs >= sinceMs) continue;
      connection.unsubscribe();
      this.#connections.delete(session);
    }
  }
}

/**
 * Recreates the consumed topics that are not declared, with the same partition counts. librdkafka would otherwise take
 * minutes to notice that a test has created one.
 */
async function wipeAndRecreate(
  link: EmbeddedLink,
  reset: RunningReset,
  names: readonly string[],
  steps: ResetSteps,
): Promise<CreatedTopic[]> {
  const topics = await existingTopics(link, names);
  reset.recreated = Promise.withResolvers<void>();
  await steps.wipe();
  // Creation fails for a declared topic, which exists already.
  const created = topics.length > 0 ? await link.createTopics(topics) : [];
  await steps.recreated?.();
  reset.recreated.resolve();
  return created;
}

/** Commits the start of each partition in which the backup has no offset for the group. */
async function commitStart(
  link: EmbeddedLink,
  { groupId, isShareGroup, topics }: Members,
  backup: DeclaredBackup | undefined,
): Promise<void> {
  const partitions = (await existingTopics(link, [...topics])).flatMap(({ name: topic, numPartitions }) =>
    Array.from({ length: numPartitions }, (_, partition) => ({ topic, partition })),
  );
  const offsets = partitions.flatMap((each) => {
    const offset = backup === undefined ? 0 : backup.startFor(groupId, each);
    return offset === undefined ? [] : [{ ...each, offset }];
  });
  if (offsets.length === 0) return;
  await (isShareGroup ? alterShareOffsets : commitOffsets)(link.cluster, groupId, offsets).catch(ignoreDenied);
}

/**
 * Returns a function that restores the settings and the dead-letter topic of a queue with connected workers. They would
 * write these again when they rejoin, but their pending fetches deliver jobs before that.
 */
async function saveQueue({ cluster }: EmbeddedLink, { groupId, isShareGroup, topics }: Members) {
  const configs = isShareGroup ? ((await describeQueueConfigs(cluster, groupId).catch(ignoreDenied)) ?? []) : [];
  const own = configs.filter(({ configSource }) => configSource === ConfigSource.GROUP_CONFIG);
  const deadLetterTopic = own.find(({ name }) => name === DEAD_LETTER_TOPIC)?.value;
  if (!isQueue(configs)) return undefined;

  return async (): Promise<void> => {
    if (deadLetterTopic) await prepareDeadLetters(cluster, deadLetterTopic, [...topics]);
    await writeQueueConfigs(cluster, groupId, new Map(own.map(({ name, value }) => [name, value ?? ''])));
  };
}

/** If ACLs deny the built-in client, consumers start with their own settings, such as `auto.offset.reset`. */
function ignoreDenied(failure: unknown): undefined {
  if (!(failure instanceof KafkaError && failure.error.endsWith('_AUTHORIZATION_FAILED'))) throw failure;
}

async function existingTopics(link: EmbeddedLink, names: readonly string[]) {
  if (names.length === 0) return [];
  const systemTopics = new SystemTopics(SCHEMAS_TOPIC);
  const { topics } = await link.metadata(names, { allowAutoTopicCreation: false });
  return topics
    .filter(({ errorCode, name }) => errorCode === ErrorCode.NONE && !systemTopics.has(name!))
    .map(({ name, partitions }) => ({ name: name!, numPartitions: partitions.length }));
}

interface MemberRequest {
  readonly groupId: string;
  readonly memberIds: readonly string[];
  readonly step: 'join' | 'stay' | 'leave';
  /** How soon the member's next request is due. */
  readonly timeoutMs: number;
  /** Defined only for a share group: the subscription, or nothing if it is unchanged. */
  readonly shareTopics?: readonly string[];
  readonly isStreamsGroup?: boolean;
}

function memberRequestOf(observed: InterceptedRequest['observed']): MemberRequest {
  const { groupId, memberId } = observed.summary();
  const common = { groupId: groupId ?? '', memberIds: [memberId ?? ''], timeoutMs: HEARTBEAT_TIMEOUT_MS };
  if (observed.is(JOIN_GROUP)) return { ...common, step: 'join', timeoutMs: REACTION_TIMEOUT_MS };
  if (observed.is(LEAVE_GROUP)) {
    const { request } = observed;
    return { ...common, step: 'leave', memberIds: [request, ...request.members].map((each) => each.memberId) };
  }
  if (observed.is(SHARE_GROUP_HEARTBEAT)) {
    const { memberEpoch, subscribedTopicNames } = observed.request;
    return { ...common, step: stepOf(memberEpoch), shareTopics: subscribedTopicNames ?? [] };
  }
  if (observed.is(STREAMS_GROUP_HEARTBEAT)) {
    return { ...common, step: stepOf(observed.request.memberEpoch), isStreamsGroup: true };
  }
  return { ...common, step: observed.is(CONSUMER_GROUP_HEARTBEAT) ? stepOf(observed.request.memberEpoch) : 'stay' };
}

/** In consumer, streams and share groups, epoch 0 joins the group, and a negative epoch leaves it. */
function stepOf(memberEpoch: number): MemberRequest['step'] {
  return memberEpoch > 0 ? 'stay' : memberEpoch === 0 ? 'join' : 'leave';
}

export function isKafkajsJoin({ protocols }: { readonly protocols: readonly { readonly name: string }[] }): boolean {
  return protocols.some(({ name }) => KAFKAJS_ASSIGNORS.includes(name));
}

export function isReplication(observed: InterceptedRequest['observed']): boolean {
  return observed.is(FETCH) && Math.max(observed.request.replicaId, observed.request.replicaState.replicaId) >= 0;
}

function groupKey(clientId: string, groupId: string): string {
  return JSON.stringify([clientId, groupId]);
}

function rewindKey(clientId: string, partition: TopicPartition): string {
  return `${partitionName(partition)} ${clientId}`;
}
