/**
 * Every leader must have all records that earlier leaders committed. There is one exception (ADR 0067): the controller
 * knew of no complete replica and elected the last known leader (KIP-966), which had lost exactly these records in a
 * power failure.
 */
import { type BatchView, records } from '../../../protocol/records/batch.ts';
import { decodeRecord } from '../../../src/broker/metadata/image/records.ts';
import type { Partition } from '../../../src/broker/replication/partition.ts';
import type { SimulatedMachine } from '../../../src/common/platform/simulation/simulated-machine.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { LOG_DIR, type Node } from '../broker-cluster.ts';
import type { LostRecord } from '../transactions/history.ts';
import { intactBatches } from './replica-watch.ts';

const METADATA_LOG = '__cluster_metadata-0';
const RECOVERING = 1;

/** Committed records that a last-known-leader election discarded. */
export interface Loss {
  /** As `topic-partition`. */
  readonly partition: string;
  readonly leader: number;
  readonly leaderEpoch: number;
  /** The first lost offset (inclusive). */
  readonly from: number;
  /** The end of the lost range (exclusive). */
  readonly to: number;
  readonly batches: readonly BatchView[];
}

export class LossWatch {
  readonly excused: Loss[] = [];
  /** The high watermark that each leader epoch has reached, by partition. No history reuses a topic name. */
  readonly #committed = new Map<string, Map<number, number>>();
  /** Batches lost in power failures and not replaced since, by machine and partition. */
  readonly #unflushed = new Map<string, BatchView[]>();

  /** Calls `cutPower`, and records which batches the machine's disk loses. */
  losePower({ name: machine, disk }: SimulatedMachine, cutPower: () => void): void {
    const names = disk.startup
      .list(LOG_DIR)
      .flatMap(({ name, isDirectory }) => (isDirectory && name !== METADATA_LOG ? [name] : []));
    const before = new Map(names.map((name) => [name, intactBatches(disk, name)]));
    cutPower();
    for (const [name, had] of before) {
      const left = intactBatches(disk, name);
      // A log cannot have a gap, so everything after the first missing batch is lost, too.
      const first = had.findIndex((batch) => !left.some((each) => each.bytes().equals(batch.bytes())));
      if (first < 0) continue;
      const end = had.at(-1)!.nextOffset;
      const earlier = this.#unflushed.get(`${machine} ${name}`)?.filter(({ baseOffset }) => baseOffset >= end) ?? [];
      this.#unflushed.set(`${machine} ${name}`, [...had.slice(first), ...earlier]);
    }
  }

  /** Call whenever a replica changes. Throws a `Violation` on failure. */
  check(node: Node, partition: Partition): void {
    if (partition.isLeader && !partition.leader.hasBegun) return;
    if (partition.isLeader) this.#checkLeader(node, partition);
    const key = `${node.machine.name} ${partition.name}`;
    const missing = this.#unflushed.get(key)?.filter(({ baseOffset }) => baseOffset >= partition.log.logEndOffset);
    if (missing !== undefined) this.#unflushed.set(key, missing);
  }

  #checkLeader(node: Node, partition: Partition): void {
    const { name, leaderEpoch, log } = partition;
    const epochs = this.#committed.get(name) ?? new Map<number, number>();
    this.#committed.set(name, epochs);
    if (!epochs.has(leaderEpoch)) {
      const startOffset = log.endOffsetForEpoch(leaderEpoch - 1)?.endOffset ?? 0;
      const ahead = [...epochs].filter(([epoch, committed]) => epoch < leaderEpoch && committed > startOffset);
      if (ahead.length > 0) {
        this.excused.push(this.#excuse(node, partition, startOffset, Math.max(...ahead.map(([, end]) => end))));
      }
      for (const [epoch] of ahead) epochs.set(epoch, startOffset);
    }
    epochs.set(leaderEpoch, Math.max(epochs.get(leaderEpoch) ?? 0, log.highWatermark));
  }

  /** Call when an acks=all producer receives its response. Throws a `Violation` on failure. */
  checkAcknowledged(partition: string, offset: number): void {
    const committed = Math.max(0, ...(this.#committed.get(partition)?.values() ?? []));
    if (offset < committed || this.took(partition, offset)) return;
    throw new Violation(`early acknowledgement: ${partition}:${offset}, while the high watermark is ${committed}`);
  }

  /** Whether an excused loss affected this partition or, if given, this offset. */
  took(partition: string, offset?: number): boolean {
    return this.excused.some(
      (loss) => loss.partition === partition && (offset === undefined || (loss.from <= offset && offset < loss.to)),
    );
  }

  tookFrom(topic: string): boolean {
    return this.excused.some(({ partition }) => partition.startsWith(`${topic}-`));
  }

  get lostRecords(): LostRecord[] {
    return this.excused.flatMap(({ partition, batches: lost }) =>
      lost.flatMap((batch) =>
        Array.from(records(batch), ({ offset, value }) => ({
          ...{ partition, offset },
          value: batch.isControl ? undefined : String(value),
        })),
      ),
    );
  }

  #excuse({ id, machine }: Node, partition: Partition, from: number, to: number): Loss {
    const { name, leaderEpoch } = partition;
    const lost = `lost commit: broker ${id} leads epoch ${leaderEpoch} of ${name} without offsets ${from} to ${to - 1}`;
    if (!wasElectedAsLastKnownLeader(id, partition, intactBatches(machine.disk, METADATA_LOG))) {
      throw new Violation(`${lost}, and was not elected as the last known leader`);
    }
    const had = (this.#unflushed.get(`${machine.name} ${name}`) ?? []).filter(
      ({ baseOffset }) => from <= baseOffset && baseOffset < to,
    );
    if (had.reduce((sum, { count }) => sum + count, 0) !== to - from) {
      throw new Violation(`${lost}, and did not lose them in a power failure`);
    }
    return { partition: name, leader: id, leaderEpoch, from, to, batches: had };
  }
}

export function describeLoss({ partition, leader, leaderEpoch, from, to }: Loss): string {
  return `${partition} lost offsets ${from} to ${to - 1}: broker ${leader} was the last known leader, and leads epoch ${leaderEpoch}`;
}

/** Whether this broker won an unclean election as the last known leader, and no leader has completed recovery since. */
function wasElectedAsLastKnownLeader(
  brokerId: number,
  partition: Partition,
  metadataLog: readonly BatchView[],
): boolean {
  let lastKnown: readonly number[] = [];
  let wasElected = false;
  for (const batch of metadataLog) {
    if (batch.isControl) continue;
    for (const { value: frame } of records(batch)) {
      const { type, value } = decodeRecord(frame!);
      if (type !== 'PartitionChangeRecord' || value.topicId !== partition.topicId) continue;
      if (value.partitionId !== partition.topicPartition.partition) continue;
      if (value.leaderRecoveryState >= 0) {
        wasElected = value.leaderRecoveryState === RECOVERING && value.leader === brokerId && lastKnown[0] === brokerId;
      }
      lastKnown = value.lastKnownElr ?? lastKnown;
    }
  }
  return wasElected;
}
