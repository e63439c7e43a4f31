/** Compares what a broker or cluster serves over the Kafka protocol with a `Ledger`. */
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { allBatches, type BatchView } from '../../../protocol/records/batch.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { FETCH_VERSION, Fetcher } from '../../../src/client/consume/fetch.ts';
import { type Isolation, listOffsets } from '../../../src/client/consume/offsets.ts';
import { committedOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import * as api from '../../support/apis.ts';
import type { World } from '../world.ts';
import { describeRecord, existingPartitions, type Ledger, type PartitionLedger, type SentRecord } from './ledger.ts';
import { GROUP, sendBatch, Workload } from './workload.ts';

export interface Excuses {
  /** A broker that is not durable has lost power, so unflushed records may be missing from the end of each log. */
  readonly lostUnflushed?: boolean;
  /**
   * The name of a partition whose only copy was damaged. Its records may be unreadable, but a consumer must get an
   * error instead of skipping them.
   */
  readonly damaged?: string;
  /** A journal was removed after a power failure, so any log may lack its end. Each such loss must be reported. */
  readonly lostJournal?: boolean;
  /** The damage looked like a lost write, and startup has moved the later records to a salvage file. */
  readonly isSalvaged?: boolean;
}

/** The start and end offsets by partition name. */
interface Bounds {
  readonly starts: ReadonlyMap<string, number>;
  readonly ends: ReadonlyMap<string, number>;
}

interface ReadResult {
  readonly start: number;
  readonly end: number;
  /** The offset of each record that was read. */
  readonly offsets: Map<SentRecord, number>;
  /** The offsets at which a fetch failed with CORRUPT_MESSAGE. */
  readonly corrupt: Set<number>;
}

/** Retention or an election may intervene, and tiered records wait for the remote metadata. */
const TRANSIENT = ['OFFSET_OUT_OF_RANGE', 'NOT_LEADER_OR_FOLLOWER', 'REPLICA_NOT_AVAILABLE'];

/** The mirror topic's source skips offsets, and transactions add markers. */
const MAX_OFFSETS_PER_RECORD = 10;

export class Checker {
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #client: Cluster;
  readonly #excuses: Excuses;
  /** The names of the damaged partitions that lack records. */
  readonly withLoss = new Set<string>();
  /** Whether a consumer has received an error for it. */
  hasSeenCorruption = false;

  constructor(world: World, ledger: Ledger, client: Cluster, excuses: Excuses = {}) {
    this.#world = world;
    this.#ledger = ledger;
    this.#client = client;
    this.#excuses = excuses;
  }

  /**
   * Throws a `Violation` if a promise is broken. Afterwards the ledger describes exactly what was served, so a later
   * check requires the same.
   */
  async check(): Promise<void> {
    const { topics, brokers } = await this.#client.metadata(null);
    this.#checkTopics(topics);
    const workload = new Workload(this.#world, this.#ledger, () => this.#client, brokers.length);
    // A topic with the same name must not inherit anything from one whose deletion was interrupted.
    for (const [name, { state, topicId }] of this.#ledger.topics) {
      if (state === 'deleted' && topicId !== undefined) await workload.recreate(name);
    }
    const places = existingPartitions(this.#ledger);
    await this.#checkCommits(places);
    const bounds = await this.#boundsOf(places);
    // The journal may have had the remote metadata, without which tiered records are unavailable.
    const readable = places.filter(({ topic }) => topic !== 'tiered' || this.#excuses.lostJournal !== true);
    for (const place of readable) await this.#checkRecords(place, bounds);
    if (this.#excuses.damaged !== undefined || this.#excuses.lostJournal === true) return;
    // New writes must work. The transaction also ends any that was left open, unless the coordinator may have lost
    // the producer's epoch (ADR 0067).
    await workload.transact(true, this.#excuses.lostUnflushed === true ? 'another writer' : undefined);
    for (const place of places) await workload.produce(place);
    if (places.length > 0) await workload.commit(places[0]!);
    if (this.#excuses.lostUnflushed !== true) await this.#checkTransactions(places);
  }

  #isDamaged(name: string): boolean {
    return this.#excuses.damaged === name || this.#excuses.lostJournal === true;
  }

  #checkTopics(topics: Awaited<ReturnType<Cluster['metadata']>>['topics']): void {
    for (const [name, topic] of this.#ledger.topics) {
      const found = topics.find((each) => each.name === name && each.errorCode === ErrorCode.NONE);
      if (topic.state === 'changing') topic.state = found === undefined ? 'deleted' : 'exists';
      if (topic.state === 'exists' && found === undefined) throw new Violation(`lost topic: ${name}`);
      if (topic.state === 'deleted' && found !== undefined) throw new Violation(`deleted topic is back: ${name}`);
    }
  }

  async #checkCommits(places: readonly PartitionLedger[]): Promise<void> {
    const found = await committedOffsets(this.#client, GROUP, null, { isStable: false });
    const asked = await committedOffsets(this.#client, GROUP, places, { isStable: false });
    for (const place of places) {
      const name = partitionName(place);
      const { lostUnflushed = false, lostJournal = false } = this.#excuses;
      const allowed = lostUnflushed || lostJournal ? [-1, ...place.everCommitted] : place.commits;
      for (const offset of [found, asked].map((commits) => Number(commits.get(name)?.metadata || -1))) {
        if (!allowed.includes(offset)) {
          throw new Violation(`wrong committed offset: ${name} has ${offset}, expected one of ${allowed}`);
        }
        place.commits = [offset];
      }
    }
  }

  async #checkRecords(place: PartitionLedger, bounds: Bounds): Promise<void> {
    const name = partitionName(place);
    // Reading up to a corrupt end offset would take a request for each offset.
    if (bounds.ends.get(name)! > MAX_OFFSETS_PER_RECORD * this.#ledger.counter) {
      throw new Violation(`wrong end offset: ${name} ends at ${bounds.ends.get(name)}`);
    }
    const served = await this.#read(place, 'read_uncommitted', bounds);
    const { start, end, offsets, corrupt } = served;
    const topic = this.#ledger.topics.get(place.topic)!;
    const isDamaged = this.#isDamaged(name);
    if (start < place.deletedBefore) {
      throw new Violation(`DeleteRecords was undone: ${name} starts at ${start}, not at ${place.deletedBefore}`);
    }
    // Size-based retention always keeps the last few records.
    const retainedFrom = topic.hasRetention ? (place.records.findLast(isPlaced)?.offset ?? 0) : 0;
    if (start > Math.max(place.mayStartAt, retainedFrom)) {
      throw new Violation(`lost head: ${name} starts at ${start}, but nobody deleted more than ${place.mayStartAt}`);
    }
    const lost = new Set<SentRecord>();
    for (const record of place.records.filter(isPlaced)) {
      const { offset, isFlushed } = record;
      if (offset < start || offsets.has(record) || this.#isCompactedAway(place, record, served)) continue;
      const mayBeLost = this.#excuses.lostUnflushed === true && isFlushed !== true;
      // After the restart, the coordinator may have appended a marker in place of the lost end.
      if (mayBeLost && (offset >= end || (await this.#hasMarkerAt(place, offset)))) {
        lost.add(record);
        continue;
      }
      const isReplaced = this.#excuses.lostJournal === true && offset < end && (await this.#hasMarkerAt(place, offset));
      if (!isDamaged || (offset < end && !corrupt.has(offset) && !isReplaced)) {
        const how = offset < end ? 'skipped' : 'lost';
        throw new Violation(`${how} record: ${describeRecord(place, record)}; the log has ${start} to ${end}`);
      }
      this.withLoss.add(name);
    }
    if (isDamaged) return;
    for (const record of place.records) {
      if (offsets.has(record)) record.offset = offsets.get(record)!;
      else if ((record.offset ?? 0) >= end || lost.has(record)) delete record.offset;
    }
    await this.#checkRetry(place, served);
  }

  async #hasMarkerAt(place: PartitionLedger, offset: number): Promise<boolean> {
    const [batch] = await this.#fetchUnchecked(place, offset, 1);
    return batch?.isControl === true && batch.baseOffset === offset;
  }

  /** Returns the batches that a consumer would use if it verified no checksums, like kafkajs. */
  async #fetchUnchecked({ topic, partition }: PartitionLedger, offset: number, maxBytes: number): Promise<BatchView[]> {
    const topics = [{ topic, partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: maxBytes }] }];
    const { responses } = await (await this.#client.any()).send(api.fetch, { topics }, { maxVersion: FETCH_VERSION });
    return allBatches(responses[0]!.partitions[0]!.records ?? Buffer.alloc(0));
  }

  /** Samsa's own client would reject a damaged batch, and so hide that the broker has served it. */
  async #checkUndamaged(place: PartitionLedger, offset: number): Promise<void> {
    const { topics } = await this.#client.metadata([place.topic]);
    const { leaderEpoch } = topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === place.partition)!;
    const damaged = (await this.#fetchUnchecked(place, offset, 1024 ** 2)).find(
      (batch) => !batch.isValid() || batch.partitionLeaderEpoch > leaderEpoch,
    );
    if (damaged !== undefined) {
      throw new Violation(`damaged batch served: ${partitionName(place)}:${damaged.baseOffset}`);
    }
  }

  /** A producer that repeats its last batch must not create duplicates. */
  async #checkRetry(place: PartitionLedger, { offsets }: ReadResult): Promise<void> {
    const batch = place.lastBatch;
    const offset = batch === undefined ? undefined : offsets.get(batch.records[0]!);
    if (batch === undefined || offset === undefined) {
      delete place.lastBatch;
      return;
    }
    const again = await sendBatch(this.#client, place, batch);
    if (again !== offset) throw new Violation(`duplicate: a retry of ${partitionName(place)}:${offset} got ${again}`);
    for (const [at, record] of batch.records.entries()) record.offset = offset + at;
  }

  /** Whether compaction explains the absence of a record without changing what a consumer computes for its key. */
  #isCompactedAway({ topic, records }: PartitionLedger, record: SentRecord, { offsets, corrupt }: ReadResult): boolean {
    if (!this.#ledger.topics.get(topic)!.wasCompacted) return false;
    const mayCount = ({ transaction }: SentRecord): boolean =>
      transaction === undefined || this.#ledger.transactions[transaction] !== 'aborted';
    const { transaction } = record;
    if (transaction !== undefined && this.#ledger.transactions[transaction] !== 'committed') return true;
    const ofKey = records.filter((each) => each.key === record.key && mayCount(each));
    const at = ofKey.indexOf(record);
    const isThere = (each: SentRecord): boolean => offsets.has(each) || corrupt.has(each.offset ?? -1);
    if (ofKey.slice(at + 1).some(isThere)) return true;
    const isDeleted = ofKey.slice(at).some(({ value }) => value === null);
    return isDeleted && !ofKey.slice(0, at).some((each) => offsets.has(each) && each.transaction === undefined);
  }

  async #checkTransactions(places: readonly PartitionLedger[]): Promise<void> {
    const { transactions, topics } = this.#ledger;
    const bounds = await this.#boundsOf(places);
    for (const place of places) {
      const { start, offsets } = await this.#read(place, 'read_committed', bounds);
      for (const record of place.records) {
        const { transaction: id, offset = -1 } = record;
        const isVisible = offsets.has(record);
        if (id === undefined || (!isVisible && (offset < start || topics.get(place.topic)!.wasCompacted))) continue;
        if (transactions[id] === 'unknown') transactions[id] = isVisible ? 'committed' : 'aborted';
        if (isVisible === (transactions[id] === 'committed')) continue;
        const what = isVisible ? 'visible' : 'invisible';
        throw new Violation(`torn transaction: ${describeRecord(place, record)} is ${what}, but ${transactions[id]}`);
      }
    }
  }

  async #boundsOf(places: readonly PartitionLedger[]): Promise<Bounds> {
    const ends = await listOffsets(this.#client, places, LATEST_TIMESTAMP);
    return { ends, starts: await listOffsets(this.#client, places, EARLIEST_TIMESTAMP) };
  }

  async #read(place: PartitionLedger, isolation: Isolation, { starts, ends }: Bounds): Promise<ReadResult> {
    const { topic, partition } = place;
    const name = partitionName(place);
    const start = starts.get(name)!;
    const end = ends.get(name)!;
    const served: ReadResult = { start, end, offsets: new Map(), corrupt: new Set() };
    const byTimestamp = new Map(place.records.map((record) => [record.timestamp, record]));
    const fetcher = new Fetcher(this.#client);
    for (let offset = start; offset < end;) {
      if (this.#isDamaged(name)) await this.#checkUndamaged(place, offset);
      const [fetched] = await fetcher.fetch({ partitions: [{ topic, partition, offset }], isolation, maxWaitMs: 100 });
      const { error, messages, nextOffset } = fetched!;
      if (error?.error === 'CORRUPT_MESSAGE' && this.#isDamaged(name)) {
        this.hasSeenCorruption = true;
        served.corrupt.add(offset++);
        continue;
      }
      if (error !== null && TRANSIENT.includes(error.error)) {
        await this.#world.sleep(10);
        return this.#read(place, isolation, await this.#boundsOf([place]));
      }
      if (error !== null) throw new Violation(`unreadable: ${name}:${offset}: ${error.message}`);
      for (const message of messages) {
        const record = byTimestamp.get(Number(message.timestamp));
        if (record === undefined && this.#ledger.strays.has(Number(message.timestamp))) continue;
        const value = message.value?.toString() ?? null;
        if (record?.value !== value) throw new Violation(`foreign record: ${name}:${message.offset} is ${value}`);
        if (served.offsets.has(record) || (record.offset ?? message.offset) !== message.offset) {
          throw new Violation(`duplicate or moved record: ${describeRecord(place, record)} is at ${message.offset}`);
        }
        served.offsets.set(record, message.offset);
      }
      offset = nextOffset;
    }
    return served;
  }
}

function isPlaced(record: SentRecord): record is SentRecord & { offset: number } {
  return record.offset !== undefined;
}
