import { allBatches, type BatchView, batches as batchesIn } from '../../../protocol/records/batch.ts';
import { verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { checkSourceBatch, mirrorAppends } from '../../../protocol/samsa/mirror.ts';
import { deletedBefore } from '../../admin/copy/copy-summary.ts';
import { GRACE_PERIOD_MS } from '../../admin/mirror/metadata-sync.ts';
import { abortMarkers, adoptBatch } from '../log/appends/mirror-batches.ts';
import type { BrokerPorts } from '../ports.ts';
import type { Partition } from '../replication/partition.ts';

/** The limits for the batches that are taken from one response for one partition. The rest is fetched again. */
const MAX_BATCHES = 10_000;
const MAX_WORK_BYTES = 4 * 1024 ** 2;

export interface SourceLeader {
  readonly id: number;
  readonly epoch: number;
}

/** The data for one partition in a Fetch response from the source cluster. */
export interface FetchedPartition {
  readonly records: Buffer | null;
  readonly highWatermark: number;
  readonly logStartOffset: number;
}

/** Stores what the copy has missed, so that the status and the promotion report it. */
interface Losses {
  /** Records offsets that the source has deleted, from `from` up to but excluding `to`. */
  storeGap(from: number, to: number): Promise<void>;
  /** See `MIRROR_TOPIC_KEYS.overtaken`. */
  storeOvertaken(): Promise<void>;
}

/**
 * Copies one source partition into the mirror partition that this broker leads. The copy position is simply the log end
 * offset, so a new leader resumes without any stored state.
 */
export class PartitionCopy {
  readonly partition: Partition;
  /** The local leader epoch. A new epoch needs a new instance, since the log may have been truncated in between. */
  readonly leaderEpoch: number;
  readonly sourceTopicId: string;
  /** Whether a fetch for this partition is in flight. */
  isBusy = false;
  /** The reason why mirroring of this partition is stalled, or null if it is not stalled. */
  problem: string | null = null;
  /**
   * The reason why mirroring has failed permanently. This is set once the source's log is known to have diverged from
   * the local copy, after which nothing more is appended.
   */
  failure: string | null = null;
  readonly #ports: BrokerPorts;
  readonly #losses: Losses;
  readonly #closing: AbortSignal;
  #leader: SourceLeader | undefined;
  #sourceStartOffset = 0;
  /** The end of the last gap that was stored. */
  #reportedOffset = 0;
  #sourceEndOffset: number | undefined;
  /** Whether the source's current leader is known to have the last batch that was copied. */
  #isVerified = false;
  /** When the copy last had all of the source's records, or was empty. */
  #caughtUpAtMs: number | undefined;
  #mismatchSinceMs: number | undefined;
  #missingSinceMs: number | undefined;

  /**
   * @param closing ends the copy, even in the middle of a response
   */
  constructor(partition: Partition, sourceTopicId: string, ports: BrokerPorts, losses: Losses, closing: AbortSignal) {
    this.#closing = closing;
    this.#losses = losses;
    this.partition = partition;
    this.leaderEpoch = partition.leaderEpoch;
    this.sourceTopicId = sourceTopicId;
    this.#ports = ports;
  }

  /** The partition's leader in the source; undefined until it has been looked up. */
  get leader(): SourceLeader | undefined {
    return this.#leader;
  }

  get isCurrent(): boolean {
    return !this.#closing.aborted && this.partition.isLeader && this.partition.leaderEpoch === this.leaderEpoch;
  }

  /**
   * The number of offsets by which the local log is behind the source. Null while the source's end offset is unknown or
   * out of date.
   */
  get lag(): number | null {
    if (this.#sourceEndOffset === undefined || this.problem !== null) return null;
    return Math.max(0, this.#sourceEndOffset - Math.max(this.partition.log.highWatermark, this.#sourceStartOffset));
  }

  /**
   * The offset to fetch from next. Until the source's log has been verified, the fetch includes the last batch that was
   * already copied, so that the two can be compared.
   */
  get fetchOffset(): number {
    const { logEndOffset } = this.partition.log;
    return Math.max(this.#sourceStartOffset, this.#isVerified ? logEndOffset : logEndOffset - 1);
  }

  follow(leader: SourceLeader): void {
    this.#leader = leader;
    this.#missingSinceMs = undefined;
  }

  /**
   * Records a problem and clears the cached source leader, because after any error there may be a new leader with a
   * different log.
   */
  interrupt(problem: string): void {
    this.problem = problem;
    this.#leader = undefined;
    this.#isVerified = false;
    this.#sourceStartOffset = 0;
  }

  /**
   * Handles an apparent mismatch between the source's log and the local copy. Works like `interrupt`, but if the
   * mismatch persists, mirroring of the partition fails permanently.
   */
  reportMismatch(reason: string): void {
    const nowMs = this.#ports.clock.monotonic();
    this.#mismatchSinceMs ??= nowMs;
    this.interrupt(reason);
    if (nowMs - this.#mismatchSinceMs >= GRACE_PERIOD_MS) this.failure = reason;
  }

  /**
   * Handles a topic that is missing from the source. Works like `interrupt`, but considers the partition fully copied
   * once the topic has been missing for long enough.
   */
  missing(reason: string): void {
    const nowMs = this.#ports.clock.monotonic();
    this.#missingSinceMs ??= nowMs;
    this.interrupt(reason);
    if (nowMs - this.#missingSinceMs < GRACE_PERIOD_MS) return;
    this.problem = null;
    this.#sourceEndOffset = 0;
  }

  /** Handles a fetch offset that the source has rejected, given the source's log start offset. */
  outOfRange(fetchOffset: number, sourceStartOffset: number): void {
    if (fetchOffset < sourceStartOffset) this.#sourceStartOffset = sourceStartOffset;
    else this.reportMismatch(this.#truncated(`it ends before offset ${fetchOffset}`));
  }

  /**
   * Appends the batches of a Fetch response. Resolves when they are written, which is before they are committed.
   * @throws INVALID_RECORD if they are unsafe to store
   */
  async take(fetchOffset: number, { records, highWatermark, logStartOffset }: FetchedPartition): Promise<void> {
    const { partition } = this;
    const endOffset = partition.log.logEndOffset;
    if (highWatermark < endOffset) return this.reportMismatch(this.#truncated(`it ends at offset ${highWatermark}`));

    const taken = affordablePrefix(records ?? Buffer.alloc(0));
    const batches = [...verifiedBatches(taken, `${partition.name} of the source`, fetchOffset)];
    if (batches[0] !== undefined && batches[0].baseOffset < endOffset) {
      if (!(await this.#isLastBatch(batches.shift()!, endOffset))) {
        this.failure = this.#truncated(`it has other records at offset ${endOffset - 1}`);
        return;
      }
      this.#isVerified = true;
    }

    // If the source has compacted or deleted the last batch, there is nothing to compare.
    this.#isVerified ||= batches.length > 0 || fetchOffset >= endOffset;
    this.#mismatchSinceMs = undefined;

    const isEmpty = fetchOffset === highWatermark;
    const nextOffset = batches[0]?.baseOffset ?? (isEmpty ? fetchOffset : endOffset);
    await this.#reportDeleted(endOffset, logStartOffset);
    await this.#reportOvertaken(batches, Math.max(endOffset, logStartOffset));

    const gapEnd = Math.min(nextOffset, logStartOffset);
    const offset = endOffset < gapEnd ? await this.#abortInGap(endOffset, gapEnd) : endOffset;
    for (const append of mirrorAppends(batches, offset, nextOffset)) {
      if (!this.isCurrent) return;
      await this.#append('append', append.records);
    }

    const startOffset = Math.min(logStartOffset, partition.log.highWatermark);
    if (this.isCurrent && startOffset > partition.log.logStartOffset) partition.moveLogStart(startOffset, 'the mirror');

    if (partition.log.logEndOffset >= highWatermark) this.#caughtUpAtMs = this.#ports.clock.now();
    this.#sourceEndOffset = highWatermark;
    this.problem = null;
  }

  async #append(operation: 'append' | 'abort', records: Buffer): Promise<void> {
    await new Promise((appended, refused) =>
      this.partition.startMirrorOperation(operation, records, { appended, refused }),
    );
  }

  /** Stores a gap before the log is extended past it, after which it could no longer be detected. */
  async #reportDeleted(endOffset: number, sourceStartOffset: number): Promise<void> {
    if (endOffset >= sourceStartOffset || sourceStartOffset <= this.#reportedOffset) return;
    const { name, log, topicPartition } = this.partition;
    // Records that were gone before the topic was mirrored are not a gap. A partition that was added later began at 0.
    const initial = log.config.mirror?.startOffsets?.split(',');
    if (initial === undefined && endOffset === 0) return;
    const from = Math.max(endOffset, Number(initial?.[topicPartition.partition] ?? 0));
    if (from >= sourceStartOffset) return;
    await this.#losses.storeGap(from, sourceStartOffset);
    this.#reportedOffset = sourceStartOffset;
    const logger = this.#ports.loggers.named('samsa.replication');
    logger.warn({ partition: name }, deletedBefore('mirrored', name, from, sourceStartOffset));
  }

  /**
   * Stores a warning if compaction has removed records from the batches that start at `from`, and the copy has been behind
   * for so long that tombstones or transaction markers may be among them.
   */
  async #reportOvertaken(batches: readonly BatchView[], from: number): Promise<void> {
    const { log } = this.partition;
    if (!log.config.cleanupPolicy.has('compact')) return;
    const nowMs = this.#ports.clock.now();
    if (log.logEndOffset === 0) this.#caughtUpAtMs = nowMs;
    this.#caughtUpAtMs ??= (await log.lastModifiedMs()) ?? nowMs;
    if (nowMs - this.#caughtUpAtMs <= log.config.deleteRetentionMs) return;
    const offsetCount = (batches.at(-1)?.nextOffset ?? from) - from;
    if (batches.reduce((sum, { count }) => sum + count, 0) < offsetCount) await this.#losses.storeOvertaken();
  }

  /**
   * Handles offsets that the source deleted before they could be copied. The deleted range may have contained the
   * markers of transactions that are still open in the local log. Those transactions would block `read_committed`
   * consumers forever, so abort markers are written for them at offsets within the range. Resolves with the offset after them.
   */
  async #abortInGap(from: number, to: number): Promise<number> {
    const { log } = this.partition;
    const end = Math.min(to, from + log.producers.ongoingCount);
    const slices = this.#ports.timeBudget.slices().begin();
    let offset = from;
    while (offset < end && this.isCurrent) {
      const markers = abortMarkers(log.producers, offset, this.#ports.clock.now(), end - offset);
      if (markers.length === 0) break;
      await this.#append('abort', Buffer.concat(markers));
      offset += markers.length;
      if (slices.isOver) await slices.pause();
    }
    return offset;
  }

  /**
   * Whether a batch from the source is the same as the last batch in the local log. The comparison allows for
   * compaction, which may have removed records from either copy.
   */
  async #isLastBatch(theirs: BatchView, endOffset: number): Promise<boolean> {
    if (theirs.nextOffset !== endOffset) return false;
    const { log } = this.partition;
    if (log.logStartOffset === endOffset || theirs.magic < 2) return true;
    const { records } = await log.read(endOffset - 1, { maxBytes: 1, minOneMessage: true, isolation: 'logEnd' });
    const [ours] = allBatches(Buffer.concat(records));
    for (const buffer of records) this.#ports.buffers.release(buffer);
    if (ours === undefined) return true;
    adoptBatch(theirs, ours.partitionLeaderEpoch);
    const fields = ['baseOffset', 'producerId', 'producerEpoch', 'baseSequence'] as const;
    if (fields.some((field) => ours[field] !== theirs[field])) return false;
    const isCompacted = ours.count !== theirs.count || ours.deleteHorizonMs !== theirs.deleteHorizonMs;
    return ours.checksum === theirs.checksum || (isCompacted && log.mayHaveGaps);
  }

  #truncated(how: string): string {
    const { name, log } = this.partition;
    return `the source has truncated ${name}: ${how}, but offsets up to ${log.logEndOffset - 1} were mirrored`;
  }
}

/** Returns as many of the batches as can be checked and appended without holding up the event loop. */
function affordablePrefix(records: Buffer): Buffer {
  let count = 0;
  let workBytes = 0;
  for (const batch of batchesIn(records)) {
    if (count++ === MAX_BATCHES || workBytes >= MAX_WORK_BYTES) return records.subarray(0, batch.start);
    workBytes += checkSourceBatch(batch);
  }
  return records;
}
