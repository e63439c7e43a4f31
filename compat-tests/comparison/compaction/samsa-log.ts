/** Runs Samsa's log and compaction on one partition directory with a mock clock, and generates batches to fill it. */
import { readFileSync } from 'node:fs';
import { type BatchView, batches, type NewRecord, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { CompressionType } from '../../../protocol/records/compression.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { cleanLog } from '../../../src/broker/log/compaction/cleaner.ts';
import { dirtyRange } from '../../../src/broker/log/compaction/dirty-range.ts';
import { jobErrors } from '../../../src/broker/log/jobs.ts';
import { Log } from '../../../src/broker/log/log.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { packageFile } from '../../../src/common/platform/files/package-file.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';
import { InlineExecutor } from '../../../src/common/platform/workers/executor.ts';
import { WorkerExecutor } from '../../../src/common/platform/workers/worker-executor.ts';
import { buildLegacy } from '../../../test/support/legacy-messages.ts';
import { SimulatedClock } from '../../../test/support/simulated-clock.ts';

export interface Run {
  readonly directory: string;
  readonly config: Partial<LogConfig>;
  readonly nowMs: number;
  readonly wasCleanlyClosed: boolean;
  /** The batches to append to the log, as a follower would append them. */
  readonly appended: readonly Buffer[];
  /** The offset of the first uncompacted record, where compaction starts, or −1 to skip compaction. */
  readonly from: number;
  readonly mapBytes: number;
  /** Whether to compact in a worker thread, which runs the compiled code from `dist/`. */
  readonly isInWorker: boolean;
}

const workers = new WorkerExecutor({ file: packageFile('dist/samsa-worker.js')!, errors: jobErrors });

/** Runs the same steps on Samsa's log as `KafkaLog.run` does on Apache Kafka's. */
export async function runSamsa({
  directory,
  config,
  nowMs,
  wasCleanlyClosed,
  appended,
  from,
  mapBytes,
  isInWorker,
}: Run) {
  const clock = new SimulatedClock(nowMs);
  const log = await Log.open({
    directory,
    topicPartition: { topic: 'log', partition: 0 },
    topicId: ZERO_UUID,
    config: { ...defaultLogConfig, ...config },
    fs: new NodeFileSystem(),
    clock,
    logger: silentLogger,
    wasCleanlyClosed,
  });
  for (const batch of appended) await log.appendAsFollower(Buffer.from(batch));
  log.updateHighWatermark(log.logEndOffset);
  let endOffset = -1;
  if (from >= 0) {
    const range = await dirtyRange(log.compactable, from, nowMs);
    if (range.cleanableBytes > 0) {
      ({ endOffset } = await cleanLog(log.compactable, range, {
        clock,
        executor: isInWorker ? workers : new InlineExecutor({ clock }),
        mapBytes,
        mapLoadFactor: 0.9,
        ioBytes: 64 * 1024,
        throttle: async () => {},
        checkStopped: () => {},
      }));
    }
  }
  const producers = [...log.compactable.lastRecords()]
    .flatMap((slice) => Array.from({ length: slice.length / 3 }, (_, at) => slice.subarray(3 * at, 3 * at + 3)))
    .sort(([one], [other]) => one! - other!)
    .map(([id, producerEpoch, lastDataOffset]) => `${id}:${lastDataOffset}:${producerEpoch}`);
  const response = `${endOffset} ${log.logEndOffset} ${producers.join(',') || '-'}`;
  await log.close();
  // Release replaced segments now, as Kafka's scheduler does in this test.
  await clock.advance(0);
  return response;
}

/** Describes each batch as text, omitting size and checksum, which depend on the codec's output. */
export function describeBatches(file: string): string[] {
  return [...batches(readFileSync(file))].map(describeBatch);
}

function describeBatch(batch: BatchView): string {
  const { magic, baseOffset, lastOffset, partitionLeaderEpoch, attributes, baseTimestamp, maxTimestamp } = batch;
  const { producerId, producerEpoch, baseSequence, count } = batch;
  const header = { magic, baseOffset, lastOffset, partitionLeaderEpoch, attributes, baseTimestamp, maxTimestamp };
  const rows = [...records(batch)].map(({ offset, timestamp, key, value, headers }) => {
    const shown = headers.map((each) => `${each.key}=${each.value?.toString('hex')}`);
    return `${offset}@${timestamp} ${key?.toString('hex')}=${value?.toString('hex')} ${shown}`;
  });
  const isValid = batch.isValid();
  return JSON.stringify({ ...header, producerId, producerEpoch, baseSequence, count, isValid, rows });
}

/** Counts the compressed batches in a file. These are the only batches whose bytes may differ from Kafka's. */
export function compressedCount(file: string): number {
  return [...batches(readFileSync(file))].filter(({ compression }) => compression !== 'none').length;
}

const CODECS: readonly CompressionType[] = ['gzip', 'snappy', 'lz4', 'zstd'];

interface Producer {
  readonly id: number;
  epoch: number;
  sequence: number;
  isInTransaction: boolean;
}

interface HistoryOptions {
  readonly keys: number;
  readonly isCompressed: boolean;
  readonly hasAborts: boolean;
}

/** Generates random batches with keys, tombstones, transactions, headers, timestamps and legacy formats. */
export class RandomBatches {
  readonly #random: Random;
  readonly #keys: number;
  readonly #isCompressed: boolean;
  readonly #hasAborts: boolean;
  readonly #producers: Producer[];
  #nextOffset = 0;
  #values = 0;
  #leaderEpoch = 0;

  constructor(seed: number, { keys, isCompressed, hasAborts }: HistoryOptions) {
    this.#random = seededRandom(seed);
    this.#keys = keys;
    this.#isCompressed = isCompressed;
    this.#hasAborts = hasAborts;
    this.#producers = Array.from({ length: 4 }, (_, at) => ({
      id: 1000 + at,
      epoch: 0,
      sequence: 0,
      isInTransaction: false,
    }));
  }

  below(bound: number): number {
    return Math.floor(this.#random.float() * bound);
  }

  chance(probability: number): boolean {
    return this.#random.float() < probability;
  }

  /**
   * Returns one batch, or several messages in a legacy format.
   * @param nowMs the approximate timestamp of the records
   */
  next(nowMs: number): Buffer[] {
    return Array.from(batches(this.#next(nowMs)), (batch) => batch.bytes());
  }

  #next(nowMs: number): Buffer {
    if (this.chance(0.02)) this.#leaderEpoch += 1 + this.below(3);
    // The first few producers in the list write only rarely, so compaction has to retain the last batch of each.
    const producer = this.#producers[Math.max(this.below(8), 4) - 4 === 0 ? this.below(4) : 3];
    if (producer === undefined || this.chance(0.35)) return this.chance(0.1) ? this.#legacy(nowMs) : this.#plain(nowMs);
    if (producer.isInTransaction && this.chance(0.4)) return this.#marker(producer, nowMs);
    return this.#produced(producer, nowMs);
  }

  #plain(nowMs: number): Buffer {
    const isStamped = this.chance(0.15);
    return this.#build(nowMs, isStamped ? { timestampType: 'LogAppendTime', maxTimestamp: nowMs } : {});
  }

  #produced(producer: Producer, nowMs: number): Buffer {
    if (!producer.isInTransaction && this.chance(0.05)) {
      producer.epoch++;
      producer.sequence = 0;
    }
    const isTransactional = producer.isInTransaction || this.chance(0.5);
    producer.isInTransaction = isTransactional;
    const { id: producerId, epoch: producerEpoch, sequence: baseSequence } = producer;
    const before = this.#nextOffset;
    const batch = this.#build(nowMs, { producerId, producerEpoch, baseSequence, isTransactional });
    producer.sequence += this.#nextOffset - before;
    return batch;
  }

  #marker(producer: Producer, nowMs: number): Buffer {
    producer.isInTransaction = false;
    // Sometimes bump the producer epoch, as transaction version 2 does at the end of a transaction.
    if (this.chance(0.3)) {
      producer.epoch++;
      producer.sequence = 0;
    }
    return buildEndTxnMarker({
      type: this.#hasAborts && this.chance(0.5) ? 'abort' : 'commit',
      coordinatorEpoch: 0,
      producerId: producer.id,
      producerEpoch: producer.epoch,
      timestamp: nowMs,
      baseOffset: this.#nextOffset++,
      partitionLeaderEpoch: this.#leaderEpoch,
    });
  }

  #legacy(nowMs: number): Buffer {
    const magic = this.chance(0.5) ? 0 : 1;
    const rows = this.#rows(nowMs, false);
    const baseOffset = this.#nextOffset;
    this.#nextOffset += rows.length;
    // Uncompressed legacy messages have no wrapper message, so each one counts as a separate batch.
    const compression = this.#isCompressed && this.chance(0.5) ? 'gzip' : 'none';
    return buildLegacy(rows, { magic, baseOffset, compression });
  }

  #build(nowMs: number, options: Parameters<typeof buildBatch>[1]): Buffer {
    const rows = this.#rows(nowMs, true);
    const baseOffset = this.#nextOffset;
    this.#nextOffset += rows.length;
    const compression = this.#isCompressed && this.chance(0.6) ? CODECS[this.below(CODECS.length)]! : 'none';
    return buildBatch(rows, { ...options, baseOffset, compression, partitionLeaderEpoch: this.#leaderEpoch });
  }

  #rows(nowMs: number, hasHeaders: boolean): NewRecord[] {
    return Array.from({ length: 1 + this.below(this.chance(0.1) ? 60 : 6) }, () => ({
      timestamp: this.chance(0.03) ? -1 : nowMs - this.below(10_000) + this.below(2000),
      key: this.chance(0.02) ? null : Buffer.from(`key-${this.below(this.#keys)}`),
      value: this.chance(0.2) ? null : Buffer.from(`value-${this.#values++}`.padEnd(this.below(80), '.')),
      headers: hasHeaders && this.chance(0.1) ? [{ key: 'h', value: this.chance(0.5) ? null : Buffer.from('v') }] : [],
    }));
  }
}
