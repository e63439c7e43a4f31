import { familyOf } from '../../../protocol/client-software.ts';
import type { TracedRequest } from '../../../protocol/samsa/diagnostics.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { isInternalTopic, SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Journal } from '../journal.ts';
import type { CallEvent } from './http-api.ts';

/** The kinds of requests that decide whether records are lost or repeated. */
export type Step = 'fetch' | 'produce' | 'commit' | 'transaction';

/** The number of requests that the application sent for one step and API, either to one topic or in total. */
export interface StepCount {
  readonly step: Step;
  readonly api: string;
  readonly topic: string | undefined;
  count: number;
}

export interface OpenTransaction {
  /** The topics that it writes to. */
  readonly topics: Set<string>;
  hasOffsets: boolean;
}

/**
 * Observed behaviour of the application ("it" below) and events in a run that affect the verdict or can explain a
 * failure.
 */
export type Trait =
  /** It produces with acks=0. */
  | 'no-acks'
  | 'acks-1'
  /** It sends offsets to a transaction without its group's generation, so the group cannot fence it (KIP-447). */
  | 'no-generation'
  | 'streams'
  | 'state-store'
  | 'transactions'
  /** It sends offsets to a transaction with librdkafka, or with a client that is built on it. */
  | 'librdkafka-transactions'
  /** It consumes through a share group, which acknowledges single records and has no committed offsets. */
  | 'share-group'
  /** It uses another group each time that it starts. */
  | 'random-group'
  /** Its client library retries a send for minutes by default. */
  | 'long-retries'
  /** It has fetched from beyond records that it never received. */
  | 'skipped-input'
  /** An instance has fetched records that an earlier one had received. */
  | 'redelivery'
  /** It has looked up the end of a partition, as a consumer does that starts at the latest offset. */
  | 'lists-latest'
  /** It has aborted a transaction. */
  | 'aborts'
  /** A Produce request failed, or was dropped with its connection. */
  | 'write-refused'
  | 'write-dropped'
  /** It has stalled while repeating an API call. */
  | 'retry-loop'
  /** It has stalled in another way, or has failed its liveness probe. */
  | 'stalled'
  | 'exited'
  | 'restarted'
  // The rest are recorded by faults.
  | 'response-lost'
  | 'terminated'
  | 'two-instances'
  | 'broker-down'
  | 'dependency-down'
  | 'outage-over'
  | 'call-failed'
  | 'call-unconfirmed'
  | 'call-timed-out'
  | 'call-never-timed-out'
  | 'backlog'
  | 'rebatched'
  | 'rebalances'
  | 'duplicate-input'
  | 'bad-record';

export interface GroupPartition extends TopicPartition {
  readonly group: string;
}

/** A line of the timeline: a request, or something that `samsa chaos` did. */
export interface Entry {
  readonly text: string;
  readonly isAction: boolean;
  readonly hasFailed?: boolean;
  /** Set for a Kafka request. */
  readonly request?: Pick<TracedRequest, 'api' | 'partitions' | 'outcome'> & {
    readonly committed?: boolean | undefined;
  };
  /** Set for a call to a dependency. */
  readonly call?: CallEvent | undefined;
  /** The number of the `--drive` request that has ended. */
  readonly driven?: number;
  /** What an action means. */
  readonly trait?: Trait | undefined;
}

const STEPS: Readonly<Record<string, Step>> = {
  Fetch: 'fetch',
  ShareFetch: 'fetch',
  Produce: 'produce',
  OffsetCommit: 'commit',
  ShareAcknowledge: 'commit',
  EndTxn: 'transaction',
};
export const COMMITS = ['OffsetCommit', 'TxnOffsetCommit'];
const JOINS = ['JoinGroup', 'ConsumerGroupHeartbeat', 'StreamsGroupHeartbeat', 'ShareGroupHeartbeat'];
const TRANSACTIONAL_WRITES = ['Produce', 'AddPartitionsToTxn', 'AddOffsetsToTxn', 'TxnOffsetCommit'];
/** The timeline keeps only this many entries, of which `LATEST_ENTRIES` are the latest. */
const MAX_ENTRIES = 10_000;
const LATEST_ENTRIES = 100;
const MAX_LAST_REQUESTS = 5;

/** What an application has done in one run, according to the broker's trace. */
export class History {
  readonly timeline: (Entry & { timeMs: number })[] = [];
  /** The last few distinct requests, oldest first. Unlike the timeline, it includes those that made no progress. */
  lastRequests: readonly string[] = [];
  readonly steps = new Map<string, StepCount>();
  readonly apis = new Set<string>();
  readonly joinedGroups = new Set<string>();
  readonly committingGroups = new Set<string>();
  readonly writtenTopics = new Set<string>();
  /** The topics that it has written to in a transaction. */
  readonly transactionalTopics = new Set<string>();
  readonly traits = new Set<Trait>();
  readonly readTopics = new Set<string>();
  /** The topics that it has named in any request. */
  readonly namedTopics = new Set<string>();
  /** How far the latest instance has read, by partition name. */
  readonly positions = new Map<string, number>();
  /** The partitions whose committed offsets it has requested, with keys as in `offsets`. */
  readonly subscriptions = new Map<string, GroupPartition>();
  /** By transactional ID. */
  readonly openTransactions = new Map<string, OpenTransaction>();
  /** The latest committed offsets, by group and partition. Includes those of open transactions. */
  readonly offsets = new Map<string, number | null>();
  /** The number of requests, excluding idle ones such as empty fetches, repeated commits and empty transactions. */
  activity = 0;
  /** The number of requests that made progress. Failed requests, rejoins and repeated fetches do not count. */
  progress = 0;
  /** The number of commit requests, including those that changed nothing. */
  commits = 0;
  /** Whether the latest instance has fetched or produced. */
  hasStarted = false;
  /** How often the consumer has left or been removed from its group since its committed offsets last advanced. */
  evictions = 0;
  /** For each topic, the connection of each Produce request. */
  readonly producers = new Map<string, string[]>();
  #isMember = false;
  readonly #clock: Clock;
  readonly #journal: Journal;
  readonly #outputs: readonly string[] | undefined;
  readonly #connections = new Set<string>();
  #earlierConnections: ReadonlySet<string> = new Set();
  readonly #fetched = new Map<string, number>();
  #fetchedByEarlierInstances: ReadonlyMap<string, number> = new Map();
  readonly #fetchOffsets = new Map<string, number | null>();
  /** The transactional IDs that have ended a transaction since the last activity of another kind. */
  readonly #idleProducers = new Set<string | null>();

  /** @param outputs if given, writes to other topics are not progress, because they may never end */
  constructor(outputs: readonly string[] | undefined, journal: Journal, clock: Clock) {
    this.#clock = clock;
    this.#journal = journal;
    this.#outputs = outputs;
  }

  get hasConnected(): boolean {
    return this.apis.size > 0;
  }

  /** Whether it has read or written any record. */
  get hasRecords(): boolean {
    return [...this.steps.values()].some(({ topic }) => topic !== undefined);
  }

  /** @param earlier a copy of `offsets` */
  hasCommittedSince(earlier: ReadonlyMap<string, number | null>): boolean {
    return [...this.offsets].some(([key, offset]) => earlier.get(key) !== offset);
  }

  /** Call this before starting an instance. */
  expectInstance(): void {
    this.hasStarted = false;
    this.positions.clear();
    this.#earlierConnections = new Set(this.#connections);
    this.#fetchedByEarlierInstances = new Map(this.#fetched);
  }

  /** Call this when an earlier instance takes over again. */
  expectEarlierInstance(): void {
    this.#earlierConnections = new Set();
  }

  record(entry: Entry, source: string, timeMs = this.#clock.now()): void {
    this.#journal.add(source, entry.text, timeMs);
    if (this.timeline.length >= MAX_ENTRIES) {
      const omitted = this.timeline.findLastIndex(({ isAction }, at) => !isAction && at < MAX_ENTRIES - LATEST_ENTRIES);
      this.timeline.splice(omitted, 1);
    }
    // Insert by time. Kafka requests are polled from the broker's trace, so they can arrive here after later API calls.
    const index = this.timeline.findLastIndex((each) => each.isAction || each.timeMs <= timeMs) + 1;
    this.timeline.splice(index, 0, { ...entry, timeMs });
  }

  add(request: TracedRequest): void {
    const { api, client, topics, partitions, transactionalId, error, outcome, committed } = request;
    const isSystem = topics.length > 0 && topics.every((topic) => isInternalTopic(topic) || topic === SCHEMAS_TOPIC);
    if (isSystem) return;

    const step = STEPS[api];
    const isApplied = error === null && outcome === 'completed';
    const isLatest = !this.#earlierConnections.has(client.connectionId);

    const text = describe(request);
    this.lastRequests = [...this.lastRequests.filter((each) => each !== text), text].slice(-MAX_LAST_REQUESTS);
    this.apis.add(api);
    this.#connections.add(client.connectionId);
    for (const topic of topics) this.namedTopics.add(topic);
    for (const trait of traitsOf(request)) this.traits.add(trait);

    this.#addToGroup(request, isApplied);
    if (isApplied && transactionalId !== null) {
      if (TRANSACTIONAL_WRITES.includes(api)) this.#addToTransaction(transactionalId, request);
      else if (api === 'EndTxn' || api === 'InitProducerId') this.openTransactions.delete(transactionalId);
    }

    if (step === 'fetch' || step === 'produce') this.hasStarted ||= isLatest;
    if (step === 'fetch') this.#addFetch(request, isLatest);
    for (const topic of step === 'produce' ? topics : []) {
      this.writtenTopics.add(topic);
      if (transactionalId !== null) this.transactionalTopics.add(topic);
      getOrInsert(this.producers, topic, () => []).push(client.connectionId);
    }
    if (step === 'commit') this.commits++;

    const entry = { text, isAction: false, hasFailed: !isApplied, request: { api, partitions, outcome, committed } };

    // Fetches, commits and transactions that cover no new record are not counted, so no fault is planned for them.
    if (!this.#isActivity(request, isApplied)) {
      const isRedelivery = step === 'fetch' && partitions.some(({ records }) => records > 0);
      if (isRedelivery) this.record(entry, 'kafka', request.timestampMs);
      else if (error !== null || api === 'LeaveGroup') this.#journal.add('kafka', text, request.timestampMs);
      return;
    }

    if (step !== 'transaction') this.#idleProducers.clear();
    else if (isApplied) this.#idleProducers.add(transactionalId);

    if (step !== undefined) this.#count(step, request);
    if (isApplied && COMMITS.includes(api)) this.evictions = 0;
    this.activity++;
    if (isApplied && step !== 'fetch' && api !== 'SyncGroup') this.progress++;
    this.record(entry, 'kafka', request.timestampMs);
  }

  #addToGroup({ api, groupId: group, partitions, error, request }: TracedRequest, isApplied: boolean): void {
    if (group === null) return;
    // A client that exceeds max.poll.interval.ms leaves its group, or is removed from it.
    const isEvicted =
      api === 'LeaveGroup' || error === 'UNKNOWN_MEMBER_ID' || (JOINS.includes(api) && Object(request).memberEpoch < 0);
    if (isEvicted && this.#isMember) this.evictions++;
    if (isEvicted || api === 'OffsetFetch') this.#isMember = !isEvicted;
    if (JOINS.includes(api)) this.joinedGroups.add(group);
    if (isApplied && [...COMMITS, 'ShareFetch'].includes(api)) this.committingGroups.add(group);
    for (const each of partitions) {
      const { topic, partition } = each;
      if (api === 'OffsetFetch') this.subscriptions.set(offsetKey(group, each), { group, topic, partition });
    }
  }

  #addFetch({ partitions }: TracedRequest, isLatest: boolean): void {
    for (const each of partitions.filter(({ error }) => error === null)) {
      const name = partitionName(each);
      const start = each.offset ?? 0;
      if (start > (this.#fetched.get(name) ?? 0)) this.traits.add('skipped-input');
      this.readTopics.add(each.topic);
      const isRepeated = each.offset !== null && start < (this.#fetchedByEarlierInstances.get(name) ?? 0);
      if (isLatest && isRepeated) this.traits.add('redelivery');
      raise(this.#fetched, name, each.endOffset ?? start);
      if (isLatest && raise(this.positions, name, each.endOffset ?? start)) this.progress++;
    }
  }

  #addToTransaction(id: string, { api, topics }: TracedRequest): void {
    const transaction = getOrInsert(this.openTransactions, id, () => ({
      topics: new Set<string>(),
      hasOffsets: false,
    }));
    if (api === 'TxnOffsetCommit') transaction.hasOffsets = true;
    else for (const topic of topics) transaction.topics.add(topic);
  }

  #count(step: Step, { api, partitions }: TracedRequest): void {
    const withRecords = partitions.filter(({ bytes }) => bytes > 0).map(({ topic }) => topic);
    for (const topic of step === 'fetch' || step === 'produce' ? new Set(withRecords) : [undefined]) {
      getOrInsert(this.steps, `${api} ${topic}`, () => ({ step, api, topic, count: 0 })).count++;
    }
  }

  #isActivity(request: TracedRequest, isApplied: boolean): boolean {
    const { api, client, groupId, transactionalId, topics, partitions } = request;
    const advances = (
      known: Map<string, number | null>,
      owner: string | null,
      found: typeof partitions,
      initial?: number,
    ): boolean =>
      found.filter((each) => {
        const key = offsetKey(owner, each);
        const isNew = (known.get(key) ?? initial) !== each.offset;
        known.set(key, each.offset);
        return isNew;
      }).length > 0;
    if (COMMITS.includes(api)) return !isApplied || advances(this.offsets, groupId, partitions, 0);
    // Kafka Streams commits a transaction after each punctuation, even if nothing has happened.
    if (api === 'EndTxn') return !isApplied || !this.#idleProducers.has(transactionalId);
    if (api === 'Produce') return topics.some((topic) => this.#outputs?.includes(topic) ?? true);
    if (STEPS[api] !== 'fetch') return api in STEPS || api === 'SyncGroup';
    const withRecords = partitions.filter(({ records }) => records > 0);
    return advances(this.#fetchOffsets, client.connectionId, withRecords);
  }
}

/** Returns whether the offset is new or higher. */
function raise(offsets: Map<string, number>, name: string, offset: number): boolean {
  const isHigher = offset > (offsets.get(name) ?? -1);
  if (isHigher) offsets.set(name, offset);
  return isHigher;
}

function offsetKey(owner: string | null, partition: TopicPartition): string {
  return `${owner} ${partitionName(partition)}`;
}

function* traitsOf({ api, client, request, memberId, committed, error, outcome }: TracedRequest): Generator<Trait> {
  if (client.clientId.includes('-StreamThread-')) yield 'streams';
  if (api === 'TxnOffsetCommit' && memberId === null) yield 'no-generation';
  if (api === 'TxnOffsetCommit' && familyOf(client) === 'librdkafka') yield 'librdkafka-transactions';
  if (committed === false) yield 'aborts';
  if (api === 'ListOffsets' && /"timestamp":"?-1\b/.test(JSON.stringify(request))) yield 'lists-latest';
  if (api === 'EndTxn') yield 'transactions';
  if (api === 'ShareFetch') yield 'share-group';
  if (api !== 'Produce') return;
  if (['java', 'librdkafka'].includes(familyOf(client))) yield 'long-retries';
  if (request !== null && Reflect.get(request, 'acks') === 0) yield 'no-acks';
  if (request !== null && Reflect.get(request, 'acks') === 1) yield 'acks-1';
  if (error !== null) yield 'write-refused';
  if (outcome === 'closed') yield 'write-dropped';
}

function describe({ api, partitions, committed, error, outcome }: TracedRequest): string {
  const parts = partitions.flatMap((each) => {
    const { offset, endOffset, records } = each;
    if (COMMITS.includes(api)) return [`${partitionName(each)} at ${offset}`];
    if (records === 0) return [];
    if (offset === null || endOffset === null) return [partitionName(each)];
    return [
      `${partitionName(each)} ${endOffset - offset > 1 ? `offsets ${offset}-${endOffset - 1}` : `offset ${offset}`}`,
    ];
  });
  const what = api === 'EndTxn' ? (committed === false ? 'abort' : 'commit') : parts.join(', ');
  const result = outcome === 'closed' ? ' (never applied)' : error === null ? '' : ` (${error})`;
  return `${api} ${what}`.trim() + result;
}
