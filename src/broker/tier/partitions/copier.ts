import { randomUuid } from '../../../common/platform/random.ts';
import { formatEpochs } from '../../log/directories/checkpoint-file.ts';
import type { Log } from '../../log/log.ts';
import type { TieringConfig } from '../../log/log-config.ts';
import { confirmedTimestamp } from '../../log/segments/retention.ts';
import type { SealedSegment } from '../../log/tiered-log.ts';
import type { RemoteSegment } from '../metadata/records.ts';
import type { SegmentData } from '../objects/segment-storage.ts';
import type { TierPorts } from '../ports.ts';
import type { RemoteLog } from './remote-log.ts';

interface Copy {
  readonly local: SealedSegment;
  readonly remote: RemoteSegment;
  /**
   * The number of times that the log had been truncated when the copy started. It is used to detect a truncation during
   * the copy.
   */
  readonly truncations: number;
}

/**
 * Copies a leader's sealed segments to remote storage, oldest first: verifies the segment, records `copyStarted`,
 * uploads, and records `copyFinished`.
 */
export class Copier {
  readonly #remote: RemoteLog;
  readonly #ports: TierPorts;
  /**
   * The copy in progress. Retries reuse the same segment ID, so that a long remote storage outage produces one metadata
   * record rather than one per attempt.
   */
  #current: Copy | undefined;

  constructor(remote: RemoteLog, ports: TierPorts) {
    this.#remote = remote;
    this.#ports = ports;
  }

  /** The sealed segments that are not in remote storage yet. */
  get uncopied(): SealedSegment[] {
    const { log } = this.#remote.partition;
    return log.tiered.sealedFrom(log.tiered.copiedUntil()).filter(({ segment }) => segment.sizeInBytes > 0);
  }

  /** Copies the next segment that is due, and returns whether there was one. */
  async copyNext(signal: AbortSignal): Promise<boolean> {
    const { log } = this.#remote.partition;
    if (log.config.tiering?.isCopying === true) await this.#sealUnfinished(log);
    const [local] = this.uncopied;
    const { tiering } = log.config;
    if (local === undefined || tiering?.isCopying !== true || local.nextOffset > log.tiered.copyableEnd) return false;
    // Never copy a hole: other replicas would delete their intact copies, and consumers would skip it. Segments are
    // copied in order, so later ones wait too.
    const { damagedFrom = Number.POSITIVE_INFINITY } = log;
    if (damagedFrom < local.nextOffset) {
      throw new Error(
        `the log is damaged at offset ${damagedFrom}, so it is not uploaded: start the brokers of its other replicas, or see "Damaged files" in docs/guides/operating/troubleshooting.md`,
      );
    }
    if (!(await this.#isDue(log, local, tiering))) return false;
    const { counts } = this.#remote;
    await this.#ports.uploads.run(
      '',
      async () => {
        counts.copyRequests++;
        await this.#copy(log, local, signal).catch((error) => {
          if (!signal.aborted) counts.copyErrors++;
          throw error;
        });
      },
      { signal },
    );
    return true;
  }

  /**
   * Seals the active segment if it contains records that a previous leader started to upload but did not finish. That
   * unfinished upload can be deleted only after the records have been uploaded again, which would never happen if the
   * partition stayed idle and its active segment never rolled.
   */
  async #sealUnfinished(log: Log): Promise<void> {
    const { all, lineage } = this.#remote;
    for (const segment of all) {
      const end = segment.state === 'copyStarted' ? lineage.endOf(segment) : 0;
      if (end > segment.startOffset) await log.tiered.sealBelow(end);
    }
  }

  /** Whether the segment should be uploaded now, according to the topic's copy lag settings (KIP-1241). */
  async #isDue(log: Log, { segment, nextOffset }: SealedSegment, config: TieringConfig): Promise<boolean> {
    const { copyLagMs, copyLagBytes } = config;
    if (copyLagMs === 0 || copyLagBytes === 0 || (copyLagMs < 0 && copyLagBytes < 0)) return true;
    if (copyLagBytes > 0 && log.tiered.bytesFrom(nextOffset) >= copyLagBytes) return true;
    const nowMs = this.#ports.clock.now();
    const newestMs = await segment.retentionTimestamp();
    return copyLagMs > 0 && nowMs - (newestMs > nowMs ? await segment.lastModifiedMs() : newestMs) >= copyLagMs;
  }

  async #copy(log: Log, local: SealedSegment, signal: AbortSignal): Promise<void> {
    const { metadata, storage, paceUpload, logger, repair, presence } = this.#ports;
    await presence.check(this.#remote.id);

    // On a retry, verify the segment after the upload rather than before it, so that a remote storage outage does not
    // cause the segment to be scanned on every attempt.
    const isRetry = this.#current?.local.segment === local.segment;
    if (!isRetry || repair.isCorrupt(local.segment)) await this.#verify(local, signal);

    const { repairs } = repair;
    const { remote, truncations } = await this.#copyOf(log, local);
    const check = (): void => {
      signal.throwIfAborted();
      if (log.isClosed || log.truncations !== truncations) throw new Error('the log changed during the copy');
    };

    const data = await dataOf(log, local, check);
    if (metadata.find(remote) === undefined) await metadata.record(remote, 'copyStarted');
    const customMetadata = await storage.upload(remote, data, { signal, pace: (bytes) => paceUpload(bytes, signal) });
    if (isRetry) {
      await this.#verify(local, signal);
      if (repair.repairs !== repairs) throw new Error('a repair may have changed the segment after its upload');
    }

    // The volume may have been unmounted since the first check.
    await presence.check(this.#remote.id);
    check();
    await metadata.record({ ...remote, customMetadata }, 'copyFinished');
    this.#current = undefined;
    if (metadata.find(remote)?.state !== 'copyFinished') {
      // Another broker has marked this upload as abandoned and may have cleaned it up long ago, so delete the objects
      // that were just written.
      await storage.delete(remote);
      return;
    }

    this.#remote.counts.copyBytes += remote.sizeBytes;
    const { startOffset, endOffset, sizeBytes } = remote;
    const partition = this.#remote.partition.name;
    logger.debug({ partition, startOffset, endOffset, sizeBytes }, 'copied a segment to remote storage');
  }

  /**
   * Throws if the segment is corrupt. This must be checked before the upload is marked as finished, because all
   * replicas then delete their local copies.
   */
  async #verify(local: SealedSegment, signal: AbortSignal): Promise<void> {
    const { repair } = this.#ports;
    const { partition } = this.#remote;
    const verdict = repair.isCorrupt(local.segment) ? 'corrupt' : await repair.verify(partition, local, signal);
    if (verdict === 'intact') return;
    if (verdict === 'changed') throw new Error('the log changed during the copy');
    throw new Error(
      `the segment of ${partition.name} at offset ${local.segment.baseOffset} is corrupt, and is not uploaded until ` +
        'it is repaired: start the brokers of its other replicas, or see "Damaged files" in docs/guides/operating/troubleshooting.md',
    );
  }

  async #copyOf(log: Log, local: SealedSegment): Promise<Copy> {
    const { metadata, random, clock, nodeId } = this.#ports;
    const { segment, nextOffset } = local;
    const { truncations } = log;
    const last = this.#current;
    const isSame = last?.local.segment === segment && last.truncations === truncations;
    if (isSame && metadata.find(last.remote)?.state === 'copyStarted') return last;

    const startOffset = segment.baseOffset;
    const epochs = log.tiered.epochs.entries.filter((entry) => entry.startOffset < nextOffset);
    const first = epochs.findLastIndex((entry) => entry.startOffset <= startOffset);
    const leaderEpochs = epochs
      .slice(Math.max(first, 0))
      .map((entry) => ({ leaderEpoch: entry.epoch, offset: Math.max(entry.startOffset, startOffset) }));

    const remote: RemoteSegment = {
      ...this.#remote.id,
      id: randomUuid(random),
      startOffset,
      endOffset: nextOffset - 1,
      maxTimestampMs: Math.floor(await confirmedTimestamp(segment)),
      sizeBytes: segment.sizeInBytes,
      brokerId: nodeId,
      eventTimestampMs: clock.now(),
      // Records in legacy message formats have no leader epoch, but Kafka requires at least one in the segment
      // metadata, so use epoch 0.
      leaderEpochs: leaderEpochs.length > 0 ? leaderEpochs : [{ leaderEpoch: 0, offset: startOffset }],
      txnIndexEmpty: (await segment.transactions()).count === 0,
      customMetadata: null,
      state: 'copyStarted',
    };
    this.#current = { local, remote, truncations };
    return this.#current;
  }
}

/**
 * Collects the log data and indexes of a sealed segment for upload.
 * @param check a callback that throws if reading the segment must stop
 */
async function dataOf(log: Log, { segment, nextOffset }: SealedSegment, check: () => void): Promise<SegmentData> {
  check();
  const producerSnapshot = await log.tiered.settleAt(nextOffset);
  check();
  const epochs = log.tiered.epochs.entries.filter(({ startOffset }) => startOffset < nextOffset);
  const transactions = await segment.transactions();
  const indexes = await segment.withIndexes(({ offsets, times }) => ({
    offset: Buffer.from(offsets.bytes),
    timestamp: Buffer.from(times.bytes),
    producerSnapshot,
    leaderEpoch: Buffer.from(formatEpochs(epochs)),
    transaction: transactions.count === 0 ? null : Buffer.from(transactions.bytes),
  }));
  const read = async (position: number, length: number): Promise<Buffer> => {
    check();
    const bytes = Buffer.allocUnsafeSlow(length);
    await segment.fill(bytes, position);
    return bytes;
  };
  return { indexes, log: { sizeBytes: segment.sizeInBytes, read } };
}
