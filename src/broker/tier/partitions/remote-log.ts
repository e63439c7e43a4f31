import { KafkaError } from '../../../../protocol/errors.ts';
import type { TopicIdPartition } from '../../../../protocol/topic-partition.ts';
import { StoreError } from '../../../common/storage/store.ts';
import { AbortedSearch } from '../../log/aborted-list.ts';
import type { FetchData, ReadLimits } from '../../log/log.ts';
import { lostIn } from '../../log/recovery/holes.ts';
import type { LocalStart, PendingRead, RemotePart, TieredLeader } from '../../log/remote-part.ts';
import { collectAborted } from '../../log/segments/transaction-index.ts';
import type { Partition } from '../../replication/partition.ts';
import type { RemoteSegment } from '../metadata/records.ts';
import { TierCounts, type TierPorts } from '../ports.ts';
import type { ReadSource } from '../remote-reads.ts';
import { GapSearch } from './gap-search.ts';
import { Lineage } from './lineage.ts';
import { StoredSegment } from './stored-segment.ts';

/** How long a read failure continues to be reported after the last failed attempt. */
const FAILURE_KEPT_MS = 60_000;

/** An ongoing failure: the most recent error, and the monotonic time of the first one. */
export interface Failure {
  readonly error: unknown;
  readonly sinceMs: number;
}

/** Locates and reads a replica's records in remote storage, on both leaders and followers. */
export class RemoteLog implements RemotePart, ReadSource {
  readonly partition: Partition;
  readonly id: TopicIdPartition;
  readonly counts = new TierCounts();
  readonly readEnded: () => void;
  readonly gaps: GapSearch;
  readonly #ports: TierPorts;
  #failure: (Failure & { readonly lastMs: number }) | undefined;
  #known: { readonly of: readonly unknown[]; readonly lineage: Lineage } | undefined;

  /** @param readEnded notifies the fetches that are waiting on the partition */
  constructor(partition: Partition, ports: TierPorts, readEnded: () => void) {
    this.partition = partition;
    this.id = { ...partition.topicPartition, topicId: partition.topicId };
    this.#ports = ports;
    this.readEnded = readEnded;
    this.gaps = new GapSearch(this, ports);
  }

  /** All of the partition's remote segments, regardless of their state, sorted by start offset. */
  get all(): readonly RemoteSegment[] {
    return this.#ports.metadata.segmentsOf(this.id);
  }

  get lineage(): Lineage {
    const { epochs } = this.partition.log.tiered;
    const { all } = this;
    const of = [all, epochs, epochs.version];
    if (this.#known?.of.every((each, at) => each === of[at]) !== true) {
      this.#known = { of, lineage: new Lineage(all, epochs.entries) };
    }
    return this.#known.lineage;
  }

  get highestOffset(): number {
    return this.#isLoaded ? (this.lineage.spans.at(-1)?.end ?? 0) - 1 : -1;
  }

  get isAway(): boolean {
    return this.#ports.presence.state === 'away';
  }

  copiedUntil(from: number): number {
    // Do not trust the remote metadata until it has been fully loaded. Partway through the load, it can include
    // segments that were deleted long ago.
    return this.#isLoaded ? this.lineage.copiedUntil(from, this.partition.log.logEndOffset) : from;
  }

  /** The ongoing failure, if any, of remote storage reads made for consumers or for initializing a new replica. */
  get failure(): Failure | undefined {
    const isOld = this.#ports.clock.monotonic() - (this.#failure?.lastMs ?? 0) > FAILURE_KEPT_MS;
    return isOld ? undefined : this.#failure;
  }

  async #noteFailure<T>(reading: Promise<T>): Promise<T> {
    try {
      const result = await reading;
      this.#failure = undefined;
      return result;
    } catch (thrown) {
      const error = thrown instanceof KafkaError ? thrown.cause : thrown;
      const lastMs = this.#ports.clock.monotonic();
      if (error instanceof StoreError) this.#failure = { error, lastMs, sinceMs: this.failure?.sinceMs ?? lastMs };
      throw thrown;
    }
  }

  get readKey(): string {
    const { topicId, name, log } = this.partition;
    return `${topicId} ${name} ${log.truncations}`;
  }

  get localStartOffset(): number {
    return this.partition.log.localStartOffset;
  }

  get #isLoaded(): boolean {
    return this.#ports.metadata.isLoaded(this.id);
  }

  #checkLoaded(): void {
    if (this.#isLoaded) return;
    throw new KafkaError('REPLICA_NOT_AVAILABLE', `the remote metadata of ${this.partition.name} is not loaded yet`);
  }

  segments(): StoredSegment[] {
    this.#checkLoaded();
    const { name, log } = this.partition;
    if (this.gaps.isDue(log.logStartOffset)) {
      throw new KafkaError('REPLICA_NOT_AVAILABLE', `the remote metadata of ${name} may be incomplete`);
    }
    return [...this.#segmentsFrom(log.logStartOffset)];
  }

  /** Yields the remote segments from `offset` up to the local log start offset. */
  *#segmentsFrom(offset: number): Generator<StoredSegment> {
    const { lineage, localStartOffset } = this;
    const { spans } = lineage;
    for (let at = lineage.indexOf(offset); at < spans.length; at++) {
      const span = spans[at]!;
      const isLast = span.end >= localStartOffset;
      yield new StoredSegment(this.#ports.storage, span, isLast ? undefined : spans[at + 1]?.segment);
      if (isLast) return;
    }
  }

  poll(from: number, limits: ReadLimits): FetchData | PendingRead {
    this.#checkLoaded();
    const hasRoom = limits.maxBytes > 0 || limits.minOneMessage;
    if (!hasRoom || from >= this.partition.endOffset(limits.isolation)) return nothing(from, limits);
    return this.#ports.reads.poll(this, from, limits);
  }

  async read(from: number, limits: ReadLimits): Promise<FetchData> {
    this.#checkLoaded();
    const hole = this.partition.log.holes.ahead(from);
    if (hole !== undefined && hole.from <= from && this.copiedUntil(from) === from) {
      throw lostIn(this.partition.name, hole);
    }
    if (this.gaps.isDue(from)) {
      // Search all gaps at once, so that fetches at other offsets do not list the store again.
      await this.#noteFailure(this.gaps.search(Math.min(from, this.partition.log.logStartOffset))).catch((cause) => {
        if (cause instanceof KafkaError) throw cause;
        const message = `remote storage cannot be searched for old records of ${this.partition.name}: ${cause.message}`;
        throw new KafkaError('KAFKA_STORAGE_ERROR', message, { cause });
      });
    }
    this.#checkStored(from);
    this.counts.fetchRequests++;
    const data = await this.#noteFailure(this.#read(from, limits)).catch((err) => {
      this.counts.fetchErrors++;
      this.#ports.warn('read', { err, partition: this.partition.name }, 'a read from remote storage failed');
      throw err;
    });
    // If the segment was deleted during the read, its list of aborted transactions is unreliable.
    this.#checkStored(from);
    this.counts.fetchBytes += data.sizeInBytes;
    return data;
  }

  /** Throws if the offset is no longer in remote storage. Another leader may have deleted it. */
  #checkStored(offset: number): void {
    if (offset >= (this.lineage.spans[0]?.segment.startOffset ?? this.localStartOffset)) return;
    const message = `offset ${offset} of ${this.partition.name} is no longer in remote storage`;
    throw new KafkaError('OFFSET_OUT_OF_RANGE', message);
  }

  async #read(from: number, limits: ReadLimits): Promise<FetchData> {
    const bound = this.partition.endOffset(limits.isolation);
    if (from >= bound) return nothing(from, limits);
    // Capture the local log start offset now. If it advances during this read, the log itself will read the affected
    // records from remote storage.
    const { localStartOffset } = this;
    for (const segment of this.#segmentsFrom(from)) {
      const read = await segment.read(from, bound, limits.maxBytes);
      if (read === undefined) continue;
      const { records, nextOffset } = read;
      if (records.length > limits.maxBytes && !limits.minOneMessage) return nothing(from, limits);
      const batches = { records: [records], sizeInBytes: records.length, nextOffset };
      if (limits.isolation !== 'lastStable') return { ...batches, abortedTransactions: null };
      return this.#abortedSearch(from, limits).withList(batches);
    }
    // No remote segment covers the offsets up to the local log start offset, because those records were lost in an
    // unclean election. Continue with the local log; readers skip the gap as they do after compaction.
    const local = await this.partition.log.read(localStartOffset, { ...limits, mayStayInFile: false, verifies: true });
    return local.records.length < 2 ? local : { ...local, records: [Buffer.concat(local.records)] };
  }

  /** Reads the local indexes first, so that if a local segment is deleted meanwhile, its remote copy is still searched. */
  #abortedSearch(offset: number, limits: ReadLimits): AbortedSearch {
    const { log } = this.partition;
    return new AbortedSearch(offset, limits, log.timeBudget, async (from, to, into) => {
      await log.tiered.collectAborted(from, to, into);
      await collectAborted(this.#segmentsFrom(from), from, to, into);
    });
  }

  async startFor(leader: TieredLeader): Promise<LocalStart> {
    this.counts.buildStateRequests++;
    try {
      await this.#ports.metadata.catchUp(this.id);
      const segment = await this.#lastSegmentBefore(leader);
      return await this.#noteFailure(this.#startAfter(segment, leader.logStartOffset));
    } catch (error) {
      this.counts.buildStateErrors++;
      throw error;
    }
  }

  /**
   * Finds the first remote segment that extends at least to the start of the leader's local log, and whose last record
   * matches the leader's log.
   */
  async #lastSegmentBefore({ firstOffset, endOfEpoch }: TieredLeader): Promise<RemoteSegment> {
    const candidates = this.all.filter(
      ({ state, endOffset }) => state === 'copyFinished' && endOffset + 1 >= firstOffset,
    );
    for (const segment of candidates.sort((a, b) => a.endOffset - b.endOffset)) {
      const epoch = segment.leaderEpochs.at(-1)?.leaderEpoch ?? 0;
      const { leaderEpoch, endOffset } = await endOfEpoch(epoch);
      if (leaderEpoch === epoch && endOffset > segment.endOffset) return segment;
    }
    const message = `no remote segment of ${this.partition.name} reaches offset ${firstOffset}, where its leader's local records begin`;
    throw new KafkaError('REPLICA_NOT_AVAILABLE', message);
  }

  async #startAfter(segment: RemoteSegment, logStartOffset: number): Promise<LocalStart> {
    const offset = segment.endOffset + 1;
    const stored = new StoredSegment(this.#ports.storage, { segment, end: offset });
    const [epochs, producerSnapshot] = await Promise.all([stored.epochs(), stored.producerSnapshot()]);
    return { offset, logStartOffset, producerSnapshot, epochs };
  }
}

function nothing(from: number, { isolation }: ReadLimits): FetchData {
  return { records: [], sizeInBytes: 0, nextOffset: from, abortedTransactions: isolation === 'lastStable' ? [] : null };
}
