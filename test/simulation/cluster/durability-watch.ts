/**
 * Checks that records are durable before anyone relies on them. It asks the simulated disks what they have flushed, so
 * it needs no power failure at the right moment, and does not trust a broker's own offsets.
 */
import { dirname } from 'node:path/posix';
import { type BatchView, batches, LOG_OVERHEAD_BYTES, records } from '../../../protocol/records/batch.ts';
import { LENGTH } from '../../../protocol/records/layout.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { offsetOfFile } from '../../../src/broker/log/directories/file-names.ts';
import { JOURNAL_FILE } from '../../../src/broker/log/journal/format.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import type { Partition } from '../../../src/broker/replication/partition.ts';
import type { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import type { Node } from '../broker-cluster.ts';

export class DurabilityWatch {
  readonly #nodes: () => readonly Node[];
  /** The offset below which each log is known to be durable, until its next truncation. */
  readonly #checked = new WeakMap<Log, { readonly offset: number; readonly truncations: number }>();

  /** @param nodes returns the nodes that are currently serving */
  constructor(nodes: () => readonly Node[]) {
    this.#nodes = nodes;
  }

  /** Throws a `Violation` unless `replica` has flushed the records below the high watermark that `by` has reached. */
  checkCommitted(node: Node, { name, log }: Partition, highWatermark: number, by: Node): void {
    const { truncations } = log;
    const checked = this.#checked.get(log);
    const from = checked?.truncations === truncations ? checked.offset : 0;
    if (!isDurable(log) || highWatermark <= from) return;

    const [unflushed] = unflushedBatches(node.machine.disk, log, from, highWatermark);
    if (unflushed !== undefined) throw earlyCommit(by, node, name, highWatermark, unflushed);
    this.#checked.set(log, { offset: highWatermark, truncations });
  }

  /**
   * Call this when a write that was sent only once is acknowledged with acks=1. Throws a `Violation` if the leader that
   * wrote it has not flushed it. For acks=all, `checkCommitted` applies: the next leader may acknowledge a retry while
   * the flush of a deposed one still hangs.
   * @param value identifies the record, because a new leader may be writing another one at the same offset
   */
  checkAcknowledged({ topic, partition }: TopicPartition, offset: number, value: string): void {
    for (const { id, broker, machine } of this.#nodes()) {
      const replica = broker.replicas.find(topic, partition);
      if (replica === undefined || !replica.isLeader || !isDurable(replica.log)) continue;
      for (const batch of unflushedBatches(machine.disk, replica.log, offset, offset + 1)) {
        if (batch.partitionLeaderEpoch !== replica.leaderEpoch) continue;
        if (![...records(batch)].some((record) => String(record.value) === value)) continue;
        throw new Violation(`early acknowledgement: broker ${id} has not flushed ${replica.name}:${offset}`);
      }
    }
  }
}

/**
 * Reports a `Violation` if one of a broker's own high watermarks passes a batch that it has written and not flushed. It
 * ignores what a log already had, so it also suits simulations that damage the files of stopped brokers.
 */
export function watchHighWatermarks(node: Node, fail: (violation: Violation) => void): void {
  const checked = new WeakMap<Log, number>();
  const check = ({ name, log }: Partition): void => {
    const { highWatermark } = log;
    const from = checked.get(log) ?? log.logEndOffset;
    checked.set(log, Math.max(from, highWatermark));
    if (!isDurable(log) || highWatermark <= from) return;

    const [unflushed] = unflushedBatches(node.machine.disk, log, from, highWatermark);
    if (unflushed !== undefined) fail(earlyCommit(node, node, name, highWatermark, unflushed));
  };
  for (const partition of node.broker.replicas.all()) check(partition);
  node.broker.replicas.onPartitionChange(check);
}

function earlyCommit(by: Node, node: Node, name: string, highWatermark: number, unflushed: BatchView): Violation {
  return new Violation(
    `early commit: broker ${by.id} has committed ${name} up to ${highWatermark}, and ` +
      `${by === node ? 'it' : `its follower ${node.id}`} has not flushed offset ${unflushed.baseOffset}`,
  );
}

function isDurable(log: Log): boolean {
  return log.config.flushMessages === 1 && !log.isClosed;
}

/** The batches with offsets in `[from, to)` that are flushed neither in their segment nor in the journal. */
function* unflushedBatches(disk: MemoryFileSystem, { directory }: Log, from: number, to: number): Generator<BatchView> {
  const segments = disk.startup
    .list(directory)
    .flatMap(({ name }) => {
      const baseOffset = offsetOfFile(name, '.log');
      return baseOffset === undefined ? [] : [{ baseOffset, path: `${directory}/${name}` }];
    })
    .sort((a, b) => a.baseOffset - b.baseOffset);
  const journal = disk.flushedContent(`${dirname(directory)}/${JOURNAL_FILE}`);

  for (const [at, { baseOffset, path }] of segments.entries()) {
    if (baseOffset >= to || (segments[at + 1]?.baseOffset ?? to) <= from) continue;
    const flushed = disk.flushedContent(path)!;
    for (const batch of batchesIn(disk.startup.readFile(path)!)) {
      if (batch.baseOffset >= to) return;
      if (batch.nextOffset <= from) continue;
      const bytes = batch.bytes();
      const isInSegment = bytes.equals(flushed.subarray(batch.start, batch.start + bytes.length));
      if (!isInSegment && journal?.includes(bytes) !== true) yield batch;
    }
  }
}

/** Stops at the zeros that follow the batches of a preallocated segment. */
function* batchesIn(segment: Buffer): Generator<BatchView> {
  let at = 0;
  while (at + LOG_OVERHEAD_BYTES <= segment.length && segment.readInt32BE(at + LENGTH) !== 0) {
    const [batch] = batches(segment, at);
    if (batch === undefined) return;
    yield batch;
    at += batch.sizeInBytes;
  }
}
