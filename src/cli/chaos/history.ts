/** What an application has done in one run, according to the broker's trace. */
import type { TracedRequest } from '../../../protocol/samsa/diagnostics.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { isInternalTopic, SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';

/** The kinds of requests that decide whether records are lost or repeated. */
export type Step = 'fetch' | 'produce' | 'commit' | 'transaction';

/** How often the application took a step with one API, for one topic or for any. */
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

/** Habits of the application that its requests reveal, and that can explain a failure. */
export type Trait =
  /** It produces with acks=0. */
  | 'no-acks'
  /** It sends offsets to a transaction without its group's generation, so the group cannot fence it (KIP-447). */
  | 'no-generation'
  | 'streams'
  /** It commits before it has received any record, as a poll loop with commitSync() does. */
  | 'idle-commits'
  /** It has aborted a transaction. */
  | 'aborts'
  /** A Produce request failed, or was dropped with its connection. */
  | 'write-refused'
  | 'write-dropped';

/** A partition that the application began to read at its end. The offset is 0 if it was empty. */
export interface SkippedInput extends TopicPartition {
  readonly offset: number;
}

/** A line of the timeline: a request, or something that `samsa chaos` did. */
export interface Entry {
  readonly text: string;
  readonly isAction: boolean;
  readonly hasFailed?: boolean;
}

const STEPS: Readonly<Record<string, Step>> = {
  Fetch: 'fetch',
  ShareFetch: 'fetch',
  Produce: 'produce',
  OffsetCommit: 'commit',
  ShareAcknowledge: 'commit',
  EndTxn: 'transaction',
};
const COMMITS = ['OffsetCommit', 'TxnOffsetCommit'];
const JOINS = ['JoinGroup', 'ConsumerGroupHeartbeat', 'StreamsGroupHeartbeat', 'ShareGroupHeartbeat'];
const TRANSACTIONAL_WRITES = ['Produce', 'AddPartitionsToTxn', 'AddOffsetsToTxn', 'TxnOffsetCommit'];
/** The timeline keeps only this many requests. */
const MAX_ENTRIES = 10_000;

export class History {
  readonly timeline: Entry[] = [];
  readonly steps = new Map<string, StepCount>();
  readonly apis = new Set<string>();
  readonly joinedGroups = new Set<string>();
  readonly committingGroups = new Set<string>();
  readonly writtenTopics = new Set<string>();
  readonly traits = new Set<Trait>();
  /** By partition name. An application skips its input if it starts at the latest offset. */
  readonly skippedInput = new Map<string, SkippedInput>();
  /** The partitions whose committed offsets it has asked for, with keys as in `offsets`. */
  readonly fetchedOffsets = new Set<string>();
  /** By transactional ID. */
  readonly openTransactions = new Map<string, OpenTransaction>();
  /** The latest committed offsets, by group and partition. Includes those of open transactions. */
  readonly offsets = new Map<string, number | null>();
  /** The number of requests that made progress, unlike an empty fetch or a repeated commit. */
  progress = 0;
  /** The number of commit requests, including those that changed nothing. */
  commits = 0;
  /** Whether the latest instance has fetched or produced. */
  hasStarted = false;
  readonly #outputs: readonly string[] | undefined;
  readonly #connections = new Set<string>();
  #earlierConnections: ReadonlySet<string> = new Set();
  readonly #readPartitions = new Set<string>();
  readonly #fetchOffsets = new Map<string, number | null>();

  /** @param outputs if given, writes to other topics are not progress, because they may never end */
  constructor(outputs: readonly string[] | undefined) {
    this.#outputs = outputs;
  }

  get hasConnected(): boolean {
    return this.apis.size > 0;
  }

  /** Whether it has read or written any record. */
  get hasRecords(): boolean {
    return [...this.steps.values()].some(({ topic }) => topic !== undefined);
  }

  /** Call this before starting an instance. */
  expectInstance(): void {
    this.hasStarted = false;
    this.#earlierConnections = new Set(this.#connections);
  }

  act(text: string): void {
    this.timeline.push({ text, isAction: true });
  }

  add(request: TracedRequest): void {
    const { api, client, topics, groupId, transactionalId, error } = request;
    const isSystem = topics.length > 0 && topics.every((topic) => isInternalTopic(topic) || topic === SCHEMAS_TOPIC);
    if (isSystem) return;
    const step = STEPS[api];
    this.apis.add(api);
    this.#connections.add(client.connectionId);
    if (step === 'fetch' || step === 'produce') this.hasStarted ||= !this.#earlierConnections.has(client.connectionId);
    if (groupId !== null && JOINS.includes(api)) this.joinedGroups.add(groupId);
    const isApplied = error === null && request.outcome === 'completed';
    if (isApplied && groupId !== null && [...COMMITS, 'ShareFetch'].includes(api)) this.committingGroups.add(groupId);
    if (isApplied && transactionalId !== null) {
      if (TRANSACTIONAL_WRITES.includes(api)) this.#addToTransaction(transactionalId, request);
      else if (api === 'EndTxn' || api === 'InitProducerId') this.openTransactions.delete(transactionalId);
    }
    if (step === 'produce') for (const topic of topics) this.writtenTopics.add(topic);
    if (step === 'commit') this.commits++;
    const isIdleCommit = step === 'commit' && !this.hasRecords;
    if (isIdleCommit) this.traits.add('idle-commits');
    const isProgress = this.#isProgress(request, isApplied);
    // A commit that covers no new record is no moment for a fault.
    if (step !== undefined && !isIdleCommit && (isProgress || step !== 'commit')) this.#count(step, request);
    if (api === 'OffsetFetch') for (const each of request.partitions) this.fetchedOffsets.add(offsetKey(groupId, each));
    if (api === 'Fetch') this.#findSkippedInput(request);
    for (const trait of traitsOf(request)) this.traits.add(trait);
    if (!isProgress) return;
    this.progress++;
    if (this.timeline.length < MAX_ENTRIES)
      this.timeline.push({ text: describe(request), isAction: false, hasFailed: !isApplied });
  }

  #findSkippedInput({ partitions }: TracedRequest): void {
    for (const { topic, partition, offset, bytes, error } of partitions) {
      const name = partitionName({ topic, partition });
      if (error !== null || offset === null || this.#readPartitions.has(name)) continue;
      this.#readPartitions.add(name);
      const isSkipped = bytes === 0 && !this.writtenTopics.has(topic);
      if (isSkipped) this.skippedInput.set(name, { topic, partition, offset });
    }
  }

  #addToTransaction(id: string, { api, topics }: TracedRequest): void {
    const transaction = this.openTransactions.get(id) ?? { topics: new Set(), hasOffsets: false };
    if (api === 'TxnOffsetCommit') transaction.hasOffsets = true;
    else for (const topic of topics) transaction.topics.add(topic);
    this.openTransactions.set(id, transaction);
  }

  #count(step: Step, { api, partitions }: TracedRequest): void {
    const withRecords = partitions.filter(({ bytes }) => bytes > 0).map(({ topic }) => topic);
    for (const topic of step === 'fetch' || step === 'produce' ? new Set(withRecords) : [undefined]) {
      const key = `${api} ${topic}`;
      const counted = this.steps.get(key) ?? { step, api, topic, count: 0 };
      counted.count++;
      this.steps.set(key, counted);
    }
  }

  #isProgress({ api, client, groupId, topics, partitions }: TracedRequest, isApplied: boolean): boolean {
    const advances = (known: Map<string, number | null>, owner: string | null, found: typeof partitions): boolean =>
      found.filter((each) => {
        const key = offsetKey(owner, each);
        const isNew = known.get(key) !== each.offset;
        known.set(key, each.offset);
        return isNew;
      }).length > 0;
    if (COMMITS.includes(api)) return !isApplied || advances(this.offsets, groupId, partitions);
    if (api === 'Produce') return topics.some((topic) => this.#outputs?.includes(topic) ?? true);
    if (STEPS[api] !== 'fetch') return api in STEPS || api === 'SyncGroup';
    const withRecords = partitions.filter(({ records }) => records > 0);
    return advances(this.#fetchOffsets, client.connectionId, withRecords);
  }
}

export function offsetKey(owner: string | null, partition: TopicPartition): string {
  return `${owner} ${partitionName(partition)}`;
}

function* traitsOf({ api, client, request, memberId, committed, error, outcome }: TracedRequest): Generator<Trait> {
  if (client.clientId.includes('-StreamThread-')) yield 'streams';
  if (api === 'TxnOffsetCommit' && memberId === null) yield 'no-generation';
  if (committed === false) yield 'aborts';
  if (api !== 'Produce') return;
  if (request !== null && Reflect.get(request, 'acks') === 0) yield 'no-acks';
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
