import { batches } from '../../../protocol/records/batch.ts';
import type { KRaftControl } from '../../../protocol/records/control.ts';
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { CheckpointBuilder } from '../raft/checkpoint.ts';
import type { KRaftNode } from '../raft/kraft-node.ts';
import { type LoggedBatch, readBatch } from '../raft/logged-batch.ts';
import type { OffsetAndEpoch } from '../raft/messages.ts';
import type { RaftLog } from '../raft/raft-log.ts';
import { readSnapshot } from '../raft/replay.ts';
import type { SnapshotStore } from '../raft/snapshot-store.ts';
import type { MetadataImage } from './image/image.ts';
import { imageRecords } from './image/image-records.ts';

export interface SnapshotConfig {
  /** `metadata.log.max.record.bytes.between.snapshots` */
  readonly maxBytes: number;
  /** `metadata.log.max.snapshot.interval.ms`. A value of 0 disables time-based snapshots. */
  readonly maxIntervalMs: number;
  /** `metadata.max.retention.bytes` for the log and its snapshots; −1 means no limit. */
  readonly retentionBytes: number;
  /** `metadata.max.retention.ms`; −1 means no limit. */
  readonly retentionMs: number;
}

/** The default snapshot settings, which match Kafka's. */
export const defaultSnapshotConfig: SnapshotConfig = {
  maxBytes: 20 * 1024 * 1024,
  maxIntervalMs: 3_600_000,
  retentionBytes: 100 * 1024 * 1024,
  retentionMs: 7 * 24 * 3_600_000,
};

/** How often to check for old snapshots, as in Kafka's `RaftMetadataLogCleanerManager`. */
const CLEAN_INTERVAL_MS = 60_000;
/** Snapshot batch size limits, as in Kafka. */
const BATCH_RECORDS = 1024;
const BATCH_BYTES = 8 * 1024 * 1024;
const HEADER_BYTES = 64 * 1024;

export interface SnapshotGeneratorOptions {
  readonly raft: KRaftNode;
  readonly log: RaftLog;
  readonly snapshots: SnapshotStore;
  readonly config: SnapshotConfig;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Creates a metadata snapshot when enough bytes were written since the last one, or when the snapshot interval has
 * elapsed and something has changed. The log before the oldest snapshot can then be deleted. Corresponds to Kafka's
 * `SnapshotGenerator` and the cleanup in `KafkaMetadataLog`. Images are immutable, so a snapshot is written
 * incrementally while the node keeps running.
 */
export class SnapshotGenerator {
  /** Whether the log before `endOffset` must stay for now, whatever its retention. */
  isNeededBefore: (endOffset: number) => boolean = () => false;
  readonly #options: SnapshotGeneratorOptions;
  #bytes = 0;
  #timestamp = 0;
  #image: MetadataImage | undefined;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #cleaning: Promise<void> | undefined;
  readonly #tasks: BackgroundTasks;
  #isClosed = false;

  constructor(options: SnapshotGeneratorOptions) {
    this.#options = options;
    this.#tasks = new BackgroundTasks(options.clock, options.logger);
    this.#tasks.every(CLEAN_INTERVAL_MS, 'deleting old snapshots', () => this.#clean());
  }

  /** Adds the size of a committed batch to the byte count that triggers the next snapshot. */
  replayed({ frames, timestamp }: LoggedBatch): void {
    for (const { length } of frames) this.#bytes += length;
    this.#timestamp = timestamp;
  }

  /** Receives an image that includes all replayed batches, and writes a snapshot of it if one is due. */
  published(image: MetadataImage): void {
    if (this.#isClosed || this.#bytes === 0) return;
    this.#image = image;
    const { config, clock } = this.#options;
    if (this.#bytes >= config.maxBytes) this.#generate(`${this.#bytes} bytes of records since the last snapshot`);
    else if (config.maxIntervalMs > 0) {
      this.#timer ??= clock.after(config.maxIntervalMs, () => this.#generate('the last snapshot is too old'));
    }
  }

  /** Stops creating snapshots, and waits for any snapshot that is still being written. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#tasks.stop();
    this.#timer?.cancel();
    await this.#running;
    await this.#cleaning?.catch(() => {});
  }

  #generate(reason: string): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    const image = this.#image;
    if (this.#running !== undefined || image === undefined) return;
    this.#image = undefined;
    this.#bytes = 0;
    this.#running = this.#write(image, this.#timestamp, reason)
      .catch((failure: unknown) => {
        // No data is lost, because the log still has all records. The snapshot is attempted again after more records
        // arrive.
        this.#options.logger.error({ err: failure }, 'failed to write a metadata snapshot');
      })
      .finally(() => {
        this.#running = undefined;
        // While this snapshot was being written, enough records may have arrived to require another one.
        if (this.#image !== undefined) this.published(this.#image);
      });
  }

  async #write(image: MetadataImage, timestamp: number, reason: string): Promise<void> {
    const { raft, snapshots, clock, logger } = this.#options;
    const id: OffsetAndEpoch = { endOffset: image.offset + 1, epoch: image.epoch };
    if (snapshots.ids.some(({ endOffset }) => endOffset >= id.endOffset)) return;

    const startedMs = clock.monotonic();
    const { kraftVersion, voters } = raft.quorumAt(id.endOffset);
    const controls: KRaftControl[] =
      kraftVersion === 0
        ? []
        : [
            { type: 'kraftVersion', value: { version: 0, kRaftVersion: kraftVersion } },
            { type: 'kraftVoters', value: { version: 0, voters } },
          ];

    const builder = new CheckpointBuilder(clock.now());
    const partial = await snapshots.create(id);
    try {
      await partial.append(builder.header(timestamp, controls));

      let frames: Buffer[] = [];
      let sizeBytes = 0;
      for (const frame of imageRecords(image)) {
        if (frames.length === BATCH_RECORDS || (frames.length > 0 && sizeBytes + frame.length > BATCH_BYTES)) {
          await partial.append(builder.batch(frames));
          frames = [];
          sizeBytes = 0;
          if (this.#isClosed) {
            await partial.abandon();
            return;
          }
        }
        frames.push(frame);
        sizeBytes += frame.length;
      }
      if (frames.length > 0) await partial.append(builder.batch(frames));

      await partial.append(builder.footer());
      await partial.freeze();
    } catch (failure) {
      await partial.abandon().catch(() => {});
      throw failure;
    }

    const tookMs = Math.round(clock.monotonic() - startedMs);
    logger.info({ ...id, sizeBytes: partial.size, tookMs, reason }, 'wrote a snapshot of the metadata');
    await this.#clean();
  }

  /**
   * Deletes the oldest snapshots, always keeping the latest one, and then deletes the part of the log that precedes the
   * oldest remaining snapshot. A call made while a cleanup is running waits for that cleanup instead of starting
   * another.
   */
  #clean(): Promise<void> {
    this.#cleaning ??= this.#cleanOnce().finally(() => {
      this.#cleaning = undefined;
    });
    return this.#cleaning;
  }

  async #cleanOnce(): Promise<void> {
    const { raft, log, snapshots, config, clock } = this.#options;
    for (;;) {
      const [oldest, next] = snapshots.ids;
      if (oldest === undefined || next === undefined || this.isNeededBefore(next.endOffset)) return;
      let sizeBytes = log.sizeInBytes;
      for (const id of snapshots.ids) sizeBytes += await snapshots.size(id);
      const isTooMuch = config.retentionBytes >= 0 && sizeBytes > config.retentionBytes;
      const ageMs = clock.now() - (await timestampOf(snapshots, oldest));
      if (!isTooMuch && !(config.retentionMs >= 0 && ageMs > config.retentionMs)) return;
      // This throws if the latest snapshot is corrupt, in which case the older files are the last intact copy.
      await readSnapshot(snapshots, snapshots.ids.at(-1)!);
      await raft.alone(async () => {
        await raft.trimBefore(next);
        await snapshots.remove(oldest);
      });
    }
  }
}

/** The timestamp of the snapshot's last record. A snapshot without a header is useless, and counts as expired. */
async function timestampOf(snapshots: SnapshotStore, id: OffsetAndEpoch): Promise<number> {
  const bytes = await snapshots.read(id, 0, HEADER_BYTES);
  try {
    const [view] = batches(bytes);
    const [header] = view === undefined ? [] : readBatch(view).controls;
    if (header?.type === 'snapshotHeader') return header.lastContainedLogTimestamp;
  } catch {
    // The header is corrupt.
  }
  return Number.NEGATIVE_INFINITY;
}
