/**
 * Copies one partition into an archive. If it is safe to do so, copying starts at the end of the already archived
 * records.
 */

import type { BatchView } from '../../../protocol/records/batch.ts';
import { partitionName, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { readPart, STORED_BATCHES } from '../../client/consume/scan.ts';
import { isError } from '../../client/errors.ts';
import { type Archive, type ArchivedLog, BackupError, refusalOf } from './archive.ts';
import { endOfEpoch } from './cluster-log.ts';
import type { Advance } from './transfer.ts';

export interface LogRange extends TopicIdPartition {
  readonly startOffset: number;
  readonly endOffset: number;
  /** Set by `copyLog` if some of the copied offsets have no record. */
  hasGaps?: boolean;
}

export interface CopyPorts {
  readonly cluster: Cluster;
  readonly archive: Archive;
  readonly segmentBytes: number;
  readonly signal: AbortSignal;
  readonly advance: Advance;
  /** Called after each segment is uploaded, with the part of the log that has been archived so far. */
  readonly onSegment?: (log: ArchivedLog) => void;
  /** Gets the reason, by partition name, if a restore would refuse one of the copied batches. */
  readonly refusals: Map<string, string>;
  /** Changes a batch before it is archived, but not its offsets. */
  readonly rewrite?: ((batch: BatchView) => BatchView) | undefined;
}

const DEFAULT_DELETE_RETENTION_MS = 86_400_000;

/**
 * Whether compaction may already have removed tombstones or transaction markers written in the last `ageMs`
 * milliseconds. If the backup missed those, a restore would bring back older archived records that should no longer
 * exist.
 */
export function mayMissTombstones(configs: Readonly<Record<string, string>>, ageMs: number): boolean {
  return isCompacted(configs) && ageMs >= Number(configs['delete.retention.ms'] ?? DEFAULT_DELETE_RETENTION_MS);
}

export function isCompacted(configs: Readonly<Record<string, string>>): boolean {
  return configs['cleanup.policy']?.includes('compact') === true;
}

/**
 * Whether records that are already archived have since been truncated from the leader's log, for example after an
 * unclean leader election.
 */
export async function hasDiverged(cluster: Cluster, range: LogRange, log: ArchivedLog): Promise<boolean> {
  if (log.endOffset > range.endOffset) return true;
  if (log.leaderEpoch < 0 || log.endOffset <= range.startOffset) return false;
  return (await endOfEpoch(cluster, range, log.leaderEpoch)) < log.endOffset;
}

export function emptyLog(startOffset: number, isContinuation: boolean): ArchivedLog {
  return { startOffset, endOffset: startOffset, leaderEpoch: -1, segments: [], isContinuation };
}

/**
 * Removes from an archived log the segments that retention has since deleted from the cluster. Earlier backups still
 * refer to those segments.
 */
export function startingAt(log: ArchivedLog, startOffset: number): ArchivedLog {
  if (startOffset >= log.endOffset || startOffset < log.startOffset) return emptyLog(startOffset, log.isContinuation);
  return { ...log, startOffset, segments: log.segments.filter(({ nextOffset }) => nextOffset > startOffset) };
}

/** Copies the records from the end of `log` to the end of the range into the archive, and returns the extended log. */
export async function copyLog(range: LogRange, log: ArchivedLog, ports: CopyPorts): Promise<ArchivedLog> {
  const { cluster, archive, segmentBytes, signal, advance } = ports;
  const { topic, topicId, partition } = range;
  const name = partitionName(range);
  const truncated = () => new BackupError(`${name} was truncated during the backup; run the backup again`);

  let { endOffset: offset, leaderEpoch } = log;
  let parts: Buffer[] = [];
  let bytes = 0;
  while (offset < range.endOffset) {
    const from = offset;
    const read = readPart(cluster, { topic, partition, offset }, { ...STORED_BATCHES, signal });
    const { batches, nextOffset } = await read.catch((failure: unknown) => {
      throw isError(failure, 'OFFSET_OUT_OF_RANGE') ? truncated() : failure;
    });
    offset = Math.min(nextOffset, range.endOffset);
    if (batches === undefined) {
      // Retention has deleted these records before they could be copied.
      advance(offset - from, 0);
      return copyLog(range, emptyLog(nextOffset, log.isContinuation), ports);
    }

    // After a leader change, check that the new leader still has the records that were already copied.
    if (leaderEpoch >= 0 && batches[0]!.partitionLeaderEpoch !== leaderEpoch) {
      const end = await endOfEpoch(cluster, range, leaderEpoch);
      if (end >= 0 && end < from) throw truncated();
    }

    const before = bytes;
    let count = 0;
    for (const batch of batches.filter(({ baseOffset }) => baseOffset < range.endOffset)) {
      parts.push((ports.rewrite?.(batch) ?? batch).bytes());
      bytes += parts.at(-1)!.length;
      count += batch.count;
      leaderEpoch = batch.partitionLeaderEpoch;
    }

    if (count < offset - from) range.hasGaps = true;
    advance(offset - from, bytes - before);
    if (bytes === 0 || (bytes < segmentBytes && offset < range.endOffset)) continue;

    const content = { startOffset: log.endOffset, nextOffset: offset, bytes: Buffer.concat(parts, bytes) };
    parts = [];
    bytes = 0;
    const refusal = refusalOf(content.bytes);
    if (refusal !== undefined) ports.refusals.set(name, refusal);

    const { clock, random } = cluster.ports;
    const segment = await archive.writeSegment({ topic, topicId, partition }, content, {
      nowMs: clock.now(),
      random,
      signal,
    });
    log = { ...log, endOffset: offset, leaderEpoch, segments: [...log.segments, segment] };
    ports.onSegment?.(log);
  }

  // If compaction has removed the last records of the range, the last archived epoch may end before the range does.
  return offset === log.endOffset ? log : { ...log, endOffset: offset, leaderEpoch: -1 };
}
