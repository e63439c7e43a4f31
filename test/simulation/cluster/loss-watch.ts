/**
 * Checks that every leader has all the records that earlier leaders committed. A loss is tolerated only if power
 * failures have removed the records from each replica that had them, or if the topic allows unclean elections and no
 * handover is to blame (ADR 0067).
 */
import { type BatchView, records } from '../../../protocol/records/batch.ts';
import type { Partition } from '../../../src/broker/replication/partition.ts';
import { getOrInsert } from '../../../src/common/collections/get-or-insert.ts';
import type { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import type { SimulatedMachine } from '../../../src/common/platform/simulation/simulated-machine.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { imageOf, LOG_DIR, type Node } from '../broker-cluster.ts';
import type { LostRecord } from '../transactions/history.ts';
import { intactBatches } from './replica-watch.ts';

const METADATA_LOG = '__cluster_metadata-0';
/** The only topic that allows unclean elections. */
export const UNCLEAN_TOPIC = 'clicks';

/** Committed records that no replica had when a leader was elected. */
export interface Loss {
  /** The partition name, formatted as `topic-partition`. */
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
  /**
   * If true, every loss is a violation. Set this for durable brokers, which must not lose a committed record even if
   * they all lose power.
   */
  excusesNothing = false;
  /** The IDs of the brokers that are fenced at their own request, because their disks have stalled. */
  readonly handedOver = new Set<number>();
  /**
   * The high watermark reached in each leader epoch, by partition name. Topic names are never reused in a simulation.
   */
  readonly #committed = new Map<string, Map<number, number>>();
  /**
   * The log of each partition's most recent leader. It is used to look up the leader epoch of a committed offset, even
   * after that leader has crashed.
   */
  readonly #leaderLogs = new Map<string, { readonly leaderEpoch: number; readonly log: Partition['log'] }>();
  /** The batches that each disk has lost in power failures and has not received again, by partition. */
  readonly #unflushed = new Map<MemoryFileSystem, Map<string, BatchView[]>>();
  /** The committed offset up to which each broker was last seen to have a partition. */
  readonly #heldUpTo = new Map<string, Map<number, number>>();
  readonly #diskOf: (brokerId: number) => MemoryFileSystem;
  readonly #nodes: () => readonly Node[];

  constructor(diskOf: (brokerId: number) => MemoryFileSystem, nodes: () => readonly Node[]) {
    this.#diskOf = diskOf;
    this.#nodes = nodes;
  }

  /** Calls `cutPower`, and records which batches the machine's disk loses. */
  losePower({ disk }: SimulatedMachine, cutPower: () => void): void {
    const names = disk.startup
      .list(LOG_DIR)
      .flatMap(({ name, isDirectory }) => (isDirectory && name !== METADATA_LOG ? [name] : []));
    const before = new Map(names.map((name) => [name, intactBatches(disk, name)]));
    cutPower();
    const journal = disk.startup.readFile(`${LOG_DIR}/.samsa-journal`);
    for (const [name, had] of before) {
      const left = intactBatches(disk, name);
      const isKept = (bytes: Buffer): boolean =>
        left.some((each) => each.bytes().equals(bytes)) || journal?.includes(bytes) === true;
      // A log cannot have a gap, so everything after the first missing batch is lost, too.
      const first = had.findIndex((batch) => !isKept(batch.bytes()));
      if (first < 0) continue;
      this.#unflushedOf(disk).set(name, [...(this.#unflushedOf(disk).get(name) ?? []), ...had.slice(first)]);
    }
  }

  #unflushedOf(disk: MemoryFileSystem): Map<string, BatchView[]> {
    return getOrInsert(this.#unflushed, disk, () => new Map());
  }

  /** Notes which replicas have everything that the leader has committed. */
  #noteHolders(leader: Node, { name, log, topicId, topicPartition: { topic, partition } }: Partition): void {
    const { highWatermark: end } = log;
    const held = getOrInsert(this.#heldUpTo, name, () => new Map<number, number>());
    const replicas = imageOf(leader).topicsById.get(topicId)?.partitions.get(partition)?.replicas ?? [];
    for (const id of held.keys()) if (!replicas.includes(id)) held.delete(id);
    for (const { id, broker, machine } of this.#nodes()) {
      const copy = broker.replicas.find(topic, partition)?.log;
      if (copy === undefined || copy.logEndOffset < end || !replicas.includes(id)) continue;
      if (copy.epochForOffset(end - 1) !== log.epochForOffset(end - 1)) continue;
      held.set(id, Math.max(held.get(id) ?? 0, end));
      const lost = this.#unflushedOf(machine.disk);
      if (lost.has(name)) {
        lost.set(
          name,
          lost.get(name)!.filter(({ baseOffset }) => baseOffset >= end),
        );
      }
    }
  }

  /**
   * Call this whenever a replica changes. Throws a `Violation` if a leader is missing committed records, unless that
   * loss was unavoidable.
   */
  check(node: Node, partition: Partition): void {
    if (!partition.isLeader) return;
    const { name, log, leader } = partition;
    const epochs = getOrInsert(this.#committed, name, () => new Map<number, number>());
    if (leader.hasBegun && !epochs.has(partition.leaderEpoch)) this.#checkNewEpoch(node, partition, epochs);

    // A leader that stays in office begins its next epoch only after the current flush, which can commit records.
    const last = this.#leaderLogs.get(name);
    if (!leader.hasBegun && last?.log !== log) return;
    const { leaderEpoch } = leader.hasBegun ? partition : last!;
    epochs.set(leaderEpoch, Math.max(epochs.get(leaderEpoch) ?? 0, log.highWatermark));
    if (leaderEpoch === last?.leaderEpoch) this.#noteHolders(node, partition);
  }

  #checkNewEpoch(node: Node, partition: Partition, epochs: Map<number, number>): void {
    const { name, leaderEpoch, log } = partition;
    const startOffset = log.endOffsetForEpoch(leaderEpoch - 1)?.endOffset ?? 0;
    const ahead = [...epochs].filter(([epoch, committed]) => epoch < leaderEpoch && committed > startOffset);
    if (ahead.length > 0) {
      const endOffset = Math.max(...ahead.map(([, end]) => end));
      if (partition.topicPartition.topic === UNCLEAN_TOPIC) {
        this.#checkUnclean(node, partition, startOffset, endOffset);
      } else {
        this.excused.push(this.#excuse(node, partition, startOffset, endOffset));
      }
    }
    for (const [epoch] of ahead) epochs.set(epoch, startOffset);
    if (leaderEpoch > (this.#leaderLogs.get(name)?.leaderEpoch ?? -1)) {
      this.#leaderLogs.set(name, { leaderEpoch, log });
    }
  }

  /** Call this when an acks=all write is acknowledged. Throws a `Violation` if the write has not been committed yet. */
  checkAcknowledged(partition: string, offset: number): void {
    const committed = Math.max(0, ...(this.#committed.get(partition)?.values() ?? []));
    if (offset < committed || this.took(partition, offset)) return;
    throw new Violation(`early acknowledgement: ${partition}:${offset}, while the high watermark is ${committed}`);
  }

  /**
   * Returns true if this partition suffered an unavoidable loss. If `offset` is given, that offset must be among the
   * lost ones.
   */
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
          partition,
          offset,
          value: batch.isControl ? undefined : String(value),
        })),
      ),
    );
  }

  /** An unclean election may lose records, unless a broker that had them all has given up its partitions by choice. */
  #checkUnclean(node: Node, partition: Partition, from: number, to: number): void {
    const held = this.#heldUpTo.get(partition.name) ?? new Map<number, number>();
    for (const [id, end] of held) {
      if (id !== node.id && end >= to && this.handedOver.has(id)) {
        throw new Violation(`${lostCommit(node, partition, from, to)}, because broker ${id} has handed over`);
      }
      held.set(id, Math.min(end, from));
    }
  }

  #excuse(node: Node, partition: Partition, from: number, to: number): Loss {
    const { name, leaderEpoch, topicId, topicPartition } = partition;
    const lost = lostCommit(node, partition, from, to);
    if (this.excusesNothing) throw new Violation(`${lost}, although all brokers are durable`);
    const committedLog = this.#leaderLogs.get(name)?.log;
    const isLost = ({ baseOffset, partitionLeaderEpoch }: BatchView): boolean =>
      from <= baseOffset && baseOffset < to && partitionLeaderEpoch === committedLog?.epochForOffset(baseOffset);
    const { replicas } = imageOf(node).topicsById.get(topicId)!.partitions.get(topicPartition.partition)!;
    const holder = replicas.find((id) => intactBatches(this.#diskOf(id), name).some(isLost));
    if (holder !== undefined) throw new Violation(`${lost}, although the disk of broker ${holder} has some of them`);
    const lostFrom = (disks: readonly MemoryFileSystem[]): BatchView[] => {
      const all = disks.flatMap((disk) => this.#unflushedOf(disk).get(name) ?? []).filter(isLost);
      return [...new Map(all.map((batch) => [batch.baseOffset, batch])).values()];
    };
    const countOf = (all: readonly BatchView[]): number => all.reduce((sum, { count }) => sum + count, 0);
    const had = lostFrom([...this.#unflushed.keys()]);
    if (countOf(had) !== to - from) throw new Violation(`${lost}, and they were not lost in a power failure`);
    const held = this.#heldUpTo.get(name) ?? new Map<number, number>();
    for (const [id, end] of held) {
      const own = lostFrom([this.#diskOf(id)]).filter(({ baseOffset }) => baseOffset < end);
      if (replicas.includes(id) && countOf(own) < Math.min(end, to) - from) {
        throw new Violation(`${lost}, and broker ${id} did not lose its copy in a power failure`);
      }
      held.set(id, Math.min(end, from));
    }
    had.sort((a, b) => a.baseOffset - b.baseOffset);
    return { partition: name, leader: node.id, leaderEpoch, from, to, batches: had };
  }
}

function lostCommit({ id }: Node, { name, leaderEpoch }: Partition, from: number, to: number): string {
  return `lost commit: broker ${id} leads epoch ${leaderEpoch} of ${name} without offsets ${from} to ${to - 1}`;
}

export function describeLoss({ partition, leader, leaderEpoch, from, to }: Loss): string {
  return `${partition} lost offsets ${from} to ${to - 1}: no replica had them, and broker ${leader} leads epoch ${leaderEpoch}`;
}
