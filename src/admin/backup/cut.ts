/**
 * Decides which records a point-in-time restore includes. A transaction's markers are written to its partitions at
 * slightly different times, so the requested time can fall between them. In that case, the transaction is restored in
 * all of its partitions (ADR 0095).
 */
import { partitionName } from '../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import { totalBytes } from './archive.ts';
import { transactionEnds } from './history.ts';
import { type Marker, PartitionScan, type ProducerScan } from './partition-scan.ts';
import { readBatches, type SourcePartition } from './restore-source.ts';
import { type TransferOptions, transferEach } from './transfer.ts';

export interface CutOptions extends TransferOptions {
  readonly atMs?: number | undefined;
  /** The partitions of `__transaction_state`. */
  readonly transactionLog: readonly SourcePartition[];
  /** Whether the data of each partition ends at a different point in time, as it does in a tiered storage bucket. */
  readonly hasUnevenEnds: boolean;
}

export interface Cut {
  readonly scans: ReadonlyMap<SourcePartition, PartitionScan>;
  readonly warnings: readonly string[];
}

/** The time up to which a partition is known to be fully uploaded. Records written after this time may be missing. */
interface Limit {
  readonly timeMs: number;
  readonly partition: SourcePartition;
}

/**
 * Determines where the restore ends in each partition, reading and verifying all of the partitions' segments. Rejects
 * with `DamagedObject` if a segment is missing or corrupt.
 */
export async function findCut(partitions: readonly SourcePartition[], options: CutOptions): Promise<Cut> {
  const { atMs = Number.POSITIVE_INFINITY } = options;
  const warnings: string[] = [];
  const scans = new Map<SourcePartition, PartitionScan>();
  const scan = async (label: string, some: readonly SourcePartition[], limits: ReadonlyMap<IntegerKey, Limit>) => {
    const total = totalBytes(some.flatMap(({ segments }) => segments));
    await transferEach(some, { ...options, label, total }, async (partition, advance, signal) => {
      const found = new PartitionScan(partition, (producerId = -1) =>
        Math.min(atMs, limits.get(integerKey(producerId))?.timeMs ?? atMs),
      );
      for await (const chunk of readBatches(partition, 0, advance, signal)) for (const batch of chunk) found.add(batch);
      scans.set(partition, found);
    });
  };

  await scan('verifying', partitions, new Map());
  const limits = options.hasUnevenEnds ? completeUntil([...scans.values()]) : new Map<IntegerKey, Limit>();
  if (limits.size > 0) {
    const affected = partitions.filter((each) => [...scans.get(each)!.producers.keys()].some((id) => limits.has(id)));
    await scan('matching transactions', affected, limits);
    const { timeMs, partition } = [...limits.values()].reduce(earlier);
    const what = timeMs < 0 ? 'all transactions' : `some transactions after ${new Date(timeMs).toISOString()}`;
    warnings.push(
      `${what} are left out, because they may have records in ${partitionName(partition)} that were not uploaded. ` +
        'Restore unrelated topics separately with --topics, or add --partial-transactions',
    );
  }

  const byProducer = new Map<IntegerKey, ProducerScan[]>();
  for (const { producers } of scans.values()) {
    for (const [id, each] of producers) getOrInsert(byProducer, id, () => []).push(each);
  }
  const estimated = await completeTransactions(byProducer, options);
  if (estimated.length > 0) {
    warnings.push(
      `the last restored transaction of producer ID ${estimated.join(', ')} may be incomplete: its end was estimated from ` +
        'timestamps, because the source does not have that part of __transaction_state',
    );
  }

  for (const { source, producers } of scans.values()) {
    if (source.requestedEnd === undefined || ![...producers.keys()].some((id) => byProducer.get(id)!.length > 1)) {
      continue;
    }
    warnings.push(
      `${partitionName(source)} is cut at an offset, so transactions that span partitions may be incomplete`,
    );
  }

  return { scans, warnings };
}

/**
 * Finds the producers whose transactions may extend past the uploaded part of a partition, and returns for each the
 * time up to which its transactions are known to be complete. All partitions are considered, even those without records
 * from the producer, because its first record there may not have been uploaded.
 */
function completeUntil(scans: readonly PartitionScan[]): Map<IntegerKey, Limit> {
  // With a single partition, a transaction cannot be partially uploaded.
  if (scans.length < 2) return new Map();
  const shared = scans.map((scan): Limit => ({ timeMs: scan.completeUntilMs, partition: scan.source })).reduce(earlier);
  const limits = new Map<IntegerKey, Limit>();
  const lastMs = new Map<IntegerKey, number>();
  for (const { producers, source: partition } of scans) {
    for (const [id, { open, before }] of producers) {
      const limit = limits.get(id) ?? shared;
      limits.set(id, open === undefined ? limit : earlier(limit, { timeMs: open.appendedAfterMs, partition }));
      if (before !== undefined) lastMs.set(id, Math.max(before.timestampMs, lastMs.get(id) ?? 0));
    }
  }
  return new Map([...limits].filter(([id, { timeMs }]) => lastMs.has(id) && timeMs < lastMs.get(id)!));
}

function earlier(a: Limit, b: Limit): Limit {
  return b.timeMs < a.timeMs ? b : a;
}

/**
 * Makes sure that each producer's last restored transaction is included in all of its partitions. Returns the producers
 * for which the end of that transaction had to be estimated.
 */
async function completeTransactions(
  producers: ReadonlyMap<IntegerKey, readonly ProducerScan[]>,
  options: CutOptions,
): Promise<number[]> {
  const lastMarkers = new Map<IntegerKey, Marker>();
  for (const [id, partitions] of producers) {
    const markers = partitions.flatMap(({ before }) => before ?? []);
    const [last] = markers.sort((a, b) => b.epoch - a.epoch || b.timestampMs - a.timestampMs);
    // Within one partition the order of records is known exactly, so only producers that write to several partitions
    // need further checks.
    if (last !== undefined && partitions.length > 1) lastMarkers.set(id, last);
  }

  const ambiguous = [...lastMarkers]
    .filter(([id, last]) =>
      producers.get(id)!.some(({ after }) => after.some((each) => byEpoch(each, last) === undefined)),
    )
    .map(([id, last]) => [id, last.timestampMs] as const);
  const ends = await transactionEnds(options.transactionLog, new Map(ambiguous), options);

  const estimated = new Set<IntegerKey>();
  for (const [id, last] of lastMarkers) {
    const endMs = ends.get(id);
    const byTime = (marker: Marker, previous: Marker | undefined): boolean => {
      if (endMs !== undefined) return marker.timestampMs <= endMs;
      // A transaction has one marker per partition, and each marker is written after all of the transaction's records.
      if (previous !== undefined && previous.timestampMs >= last.timestampMs) return false;
      if (marker.data!.timestampMs > last.timestampMs) return false;
      estimated.add(id);
      return marker.timestampMs - last.timestampMs < last.timestampMs - (previous?.timestampMs ?? 0);
    };

    for (const producer of producers.get(id)!) {
      let previous = producer.before;
      for (const marker of producer.after) {
        if (!(byEpoch(marker, last) ?? byTime(marker, previous))) break;
        producer.keptThrough = marker.offset;
        previous = marker;
      }
    }
  }

  return Array.from(estimated, Number);
}

/**
 * Uses producer epochs to decide whether `marker` ends the same transaction as `last`, or an earlier one. With KIP-890,
 * each transaction's markers have a distinct epoch, one higher than that of its records. Returns undefined for older
 * clients, which use the same epoch for many transactions.
 */
function byEpoch(marker: Marker, last: Marker): boolean | undefined {
  if (marker.epoch !== last.epoch) return marker.epoch < last.epoch;
  return marker.data === undefined || marker.data.epoch < marker.epoch ? true : undefined;
}
