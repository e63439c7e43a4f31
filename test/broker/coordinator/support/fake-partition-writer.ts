import { BatchView, batches } from '../../../../protocol/records/batch.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type {
  PartitionWriter,
  TransactionalProducer,
} from '../../../../src/broker/coordinator/runtime/partition-writer.ts';

interface HeldAppend {
  readonly finish: () => void;
  readonly fail: (error: Error) => void;
}

interface FakeLog {
  batches: Buffer[];
  logEndOffset: number;
  highWatermark: number;
  readonly listeners: Set<(highWatermark: number) => void>;
}

/**
 * A fake partition writer with in-memory logs. Appends are committed immediately, unless a test configures the writer
 * to delay the commit, block appends or fail them.
 */
export class FakePartitionWriter implements PartitionWriter {
  /** Whether every append advances the high watermark immediately. */
  commitsAtOnce = true;
  /** Whether each append is blocked until the test calls `releaseNext` or `failNext`. */
  holdsAppends = false;
  /** If set, the next append fails with this error. */
  nextFailure: Error | null = null;
  largestBatchBytes = 1_048_588;
  readonly appends: {
    readonly partition: number;
    readonly leaderEpoch: number;
    readonly batch: Buffer;
    readonly transactionVersion: number | undefined;
  }[] = [];
  /** Simulates the transaction coordinator's response to a verification request. */
  verification: (producer: TransactionalProducer) => Promise<void> = async () => {};
  settled: () => Promise<void> = async () => {};
  readonly #held: HeldAppend[] = [];
  readonly #logs = new Map<number, FakeLog>();

  log(partition: number): FakeLog {
    let log = this.#logs.get(partition);
    if (log === undefined) {
      log = { batches: [], logEndOffset: 0, highWatermark: 0, listeners: new Set() };
      this.#logs.set(partition, log);
    }
    return log;
  }

  get numHeld(): number {
    return this.#held.length;
  }

  releaseNext(): void {
    this.#held.shift()!.finish();
  }

  failNext(error: Error): void {
    this.#held.shift()!.fail(error);
  }

  /** Advances a partition's high watermark, by default to the log end offset. */
  commit(partition: number, highWatermark = this.log(partition).logEndOffset): void {
    const log = this.log(partition);
    log.highWatermark = highWatermark;
    for (const listener of [...log.listeners]) listener(highWatermark);
  }

  /** Appends raw batches to a log and commits them. */
  fill(partition: number, bytes: Buffer): void {
    const log = this.log(partition);
    for (const batch of batches(bytes)) {
      log.batches.push(batch.bytes());
      log.logEndOffset = batch.nextOffset;
    }
    log.highWatermark = log.logEndOffset;
  }

  /** Truncates a log, as would happen after a leader change. */
  truncate(partition: number, offset: number): void {
    const log = this.log(partition);
    log.batches = log.batches.filter((bytes) => new BatchView(bytes).nextOffset <= offset);
    log.logEndOffset = offset;
  }

  append(
    { partition }: TopicPartition,
    batch: Buffer,
    leaderEpoch: number,
    transactionVersion?: number,
  ): Promise<{ lastOffset: number }> {
    this.appends.push({ partition, leaderEpoch, batch, transactionVersion });
    const failure = this.nextFailure;
    this.nextFailure = null;
    if (failure !== null) return Promise.reject(failure);
    if (!this.holdsAppends) return Promise.resolve(this.#write(partition, batch));
    return new Promise((resolve, reject) => {
      this.#held.push({ finish: () => resolve(this.#write(partition, batch)), fail: reject });
    });
  }

  verify(_partition: TopicPartition, producer: TransactionalProducer): Promise<void> {
    return this.verification(producer);
  }

  #write(partition: number, bytes: Buffer): { lastOffset: number } {
    const log = this.log(partition);
    const batch = new BatchView(bytes);
    batch.setBaseOffset(log.logEndOffset);
    log.batches.push(bytes);
    log.logEndOffset = batch.nextOffset;
    if (this.commitsAtOnce) this.commit(partition);
    return { lastOffset: batch.lastOffset };
  }

  highWatermark({ partition }: TopicPartition): number {
    return this.log(partition).highWatermark;
  }

  onHighWatermark({ partition }: TopicPartition, listener: (highWatermark: number) => void): () => void {
    const { listeners } = this.log(partition);
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  async read({ partition }: TopicPartition, startOffset: number, maxBytes: number): Promise<{ records: Buffer[] }> {
    const records: Buffer[] = [];
    let sizeInBytes = 0;
    for (const bytes of this.log(partition).batches) {
      if (new BatchView(bytes).nextOffset <= startOffset) continue;
      if (records.length > 0 && sizeInBytes + bytes.length > maxBytes) break;
      records.push(bytes);
      sizeInBytes += bytes.length;
    }
    return { records };
  }

  reportCorruption(): void {}

  maxBatchBytes(): number {
    return this.largestBatchBytes;
  }

  logStartOffset(): number {
    return 0;
  }

  logEndOffset({ partition }: TopicPartition): number {
    return this.log(partition).logEndOffset;
  }
}
