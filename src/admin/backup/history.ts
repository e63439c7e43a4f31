/** Reads the archived transaction and group coordinator logs, to determine the state at a time between two backups. */
import { codec } from '../../../protocol/codec.ts';
import { type BatchView, type Record, records } from '../../../protocol/records/batch.ts';
import { controlType } from '../../../protocol/records/control.ts';
import { offsetCommitKey, offsetCommitValue } from '../../../protocol/schema/records/consumer-offsets.ts';
import { transactionLogKey, transactionLogValue } from '../../../protocol/schema/records/transaction-log.ts';
import { type Decoded, inVersions, type Message } from '../../../protocol/schema/table.ts';
import { Reader } from '../../../protocol/wire/reader.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type IntegerKey, IntegerSet, integerKey, MAX_KEY_LENGTH } from '../../common/collections/safe-keys.ts';
import type { GroupOffset } from '../copy/group-offsets.ts';
import { totalBytes } from './archive.ts';
import type { PartitionScan } from './partition-scan.ts';
import { readBatches, type SourcePartition, type SourceTopic } from './restore-source.ts';
import { type TransferOptions, transferEach } from './transfer.ts';

/** The IDs of the states PrepareCommit and PrepareAbort. */
const DECIDED_STATES = [2, 3];

/**
 * Returns a boundary time for each producer. Consider the producer's time in `timesMs`: transactions that were
 * committed or aborted by then have their markers before the boundary, and all later transactions have their markers
 * after it. A producer is omitted if compaction has removed the records needed to determine its boundary.
 */
export async function transactionEnds(
  log: readonly SourcePartition[],
  timesMs: ReadonlyMap<IntegerKey, number>,
  options: TransferOptions,
): Promise<Map<IntegerKey, number>> {
  const ends = new Map<IntegerKey, number>();
  if (timesMs.size === 0) return ends;

  await replay(log, 'reading transaction history', options, () => {
    /**
     * The producers that committed or aborted a transaction before their cut time. The set is cleared whenever the scan
     * reaches a gap left by compaction.
     */
    const followed = new IntegerSet();

    const add = (batch: BatchView, isAfterGap: boolean): void => {
      if (isAfterGap) followed.clear();
      for (const { key, value } of batch.isControl ? [] : records(batch)) {
        const state =
          isOfType(key, transactionLogKey) && value !== null ? decode(transactionLogValue, value) : undefined;
        if (state === undefined || !DECIDED_STATES.includes(state.transactionStatus)) continue;

        const { producerId, transactionStartTimestampMs: startMs, transactionLastUpdateTimestampMs: decidedMs } = state;
        const timeMs = timesMs.get(integerKey(producerId));
        if (timeMs === undefined) continue;
        if (decidedMs <= timeMs) {
          followed.add(producerId);
        }
        // A transaction starts after the previous transaction's markers are written, and its own markers are written
        // after its commit or abort decision. Any time between its start and its decision therefore separates the two,
        // and the midpoint tolerates the most clock skew. If the two times are equal, no such time exists, so the
        // transaction is included.
        else if (startMs < decidedMs && followed.delete(producerId)) {
          ends.set(integerKey(producerId), (startMs + decidedMs) / 2);
        }
      }
    };

    const finish = (): void => {
      for (const producerId of followed) ends.set(integerKey(producerId), Number.POSITIVE_INFINITY);
    };
    return { add, finish };
  });

  return ends;
}

export interface OffsetHistory {
  /** The groups' committed offsets, keyed by `offsetKey`. A value is null if the offset was deleted. */
  readonly offsets: ReadonlyMap<string, GroupOffset | null>;
  /**
   * True if compaction has not removed any records. In that case, a missing offset means that the group had not
   * committed one yet.
   */
  readonly isComplete: boolean;
  /** The keys whose last commit is followed by records that compaction has removed, which may have been newer ones. */
  readonly uncertain: ReadonlySet<string>;
}

export function offsetKey({ group, topic, partition }: Pick<GroupOffset, 'group' | 'topic' | 'partition'>): string {
  return `${topic}:${partition}:${group}`;
}

/**
 * Returns the groups' committed offsets as of the restore's point in time. Offsets that were committed in a transaction
 * are included only if that transaction's records are restored.
 * @param restored the restored topics. One that was deleted keeps the offsets from before the deletion.
 * @param recreated the restored topics whose name belongs to another topic in the earlier backup, as do its commits
 */
export async function offsetHistory(
  scans: readonly PartitionScan[],
  options: TransferOptions,
  restored: readonly SourceTopic[],
  recreated: ReadonlySet<string>,
): Promise<OffsetHistory> {
  const topics = new Map(restored.map((topic) => [topic.name, topic]));
  const uncertain = new Set<string>();
  const offsets = new Map<string, GroupOffset | null>();
  let isComplete = scans.length > 0;
  const scanOf = new Map(scans.map((scan) => [scan.source, scan]));

  await replay([...scanOf.keys()], 'reading group history', options, (partition) => {
    const pending = new Map<IntegerKey, Record[]>();
    /**
     * The log offset of the record that currently applies for each key. As in the group coordinator, the record with
     * the higher offset wins, regardless of which transaction committed last.
     */
    const positions = new Map<string, number>();
    const deleted = new Set<string>();
    const earlierEnd = partition.endsEarly ? partition.endOffset : (partition.earlierEnd ?? 0);
    let nextOffset = 0;
    /** Where the last compaction gap before the restore point ends. It may have held a newer commit of any key. */
    let lastGap = -1;
    /** Whether the replay has passed the restore point. */
    let isPast = false;
    /** Whether compaction has removed records that the earlier backup does not have either. */
    let hasNewGap = false;

    const apply = ({ key, value, timestamp, offset: position }: Record): void => {
      const place = decodeOffsetCommitKey(key);
      if (place === undefined) return;
      if (position < earlierEnd && recreated.has(place.topic)) return;

      const found = value === null ? null : decode(offsetCommitValue, value);
      const name = offsetKey(place);
      const { topicId, deletedAfterMs = Number.POSITIVE_INFINITY } = topics.get(place.topic) ?? {};
      // Compaction since the earlier backup may have removed the tombstone.
      if ((found === null || hasNewGap) && timestamp >= deletedAfterMs) deleted.add(name);
      // The commit belongs to another topic of this name. Older Kafka releases do not store the ID.
      if (found && found.topicId !== ZERO_UUID && topicId !== undefined && found.topicId !== topicId) return;
      if (found === undefined || deleted.has(name) || position < (positions.get(name) ?? 0)) return;

      positions.set(name, position);
      offsets.set(name, found && { ...place, offset: found.offset, metadata: found.metadata, isShareGroup: false });
    };

    const add = (stored: BatchView, isAfterGap: boolean): void => {
      if (isAfterGap) isComplete = false;
      hasNewGap ||= isAfterGap && stored.nextOffset > partition.earlierOffset;
      if (isAfterGap && !isPast && nextOffset < partition.cutOffset) lastGap = stored.baseOffset;
      ({ nextOffset } = stored);

      const batch = scanOf.get(partition)!.select(stored);
      isPast ||= batch === undefined && !stored.isTransactional && stored.count > 0;
      if (batch === undefined) return;

      const found = [...records(batch)];
      if (batch.isControl) {
        if (controlType(found[0]!) === 'commit') pending.get(integerKey(batch.producerId))?.forEach(apply);
        pending.delete(integerKey(batch.producerId));
      } else if (batch.isTransactional) {
        for (const record of found) getOrInsert(pending, integerKey(batch.producerId), () => []).push(record);
      } else if (batch.baseOffset < partition.cutOffset) {
        // Apply only the offset commits up to the cut. A later commit may cover input records whose output is not in
        // the backup.
        found.forEach(apply);
      }
    };

    const finish = (): void => {
      if (!isPast && nextOffset < partition.cutOffset) {
        isComplete = false;
        lastGap = partition.cutOffset;
      }
      for (const [name, position] of positions) if (position < lastGap) uncertain.add(name);
    };
    return { add, finish };
  });

  return { offsets, isComplete, uncertain };
}

/** Returns the group and partition of an offset commit, or `undefined` for a record that a restore ignores. */
function decodeOffsetCommitKey(key: Record['key']): Pick<GroupOffset, 'group' | 'topic' | 'partition'> | undefined {
  if (!isOfType(key, offsetCommitKey)) return undefined;
  const decoded = codec(offsetCommitKey, 0).decode(new Reader(key, 2));
  // Skip very long names, which Samsa does not accept and which cause hash collisions (ADR 0075).
  return decoded.group.length + decoded.topic.length > MAX_KEY_LENGTH ? undefined : decoded;
}

interface Replayer {
  /** @param isAfterGap whether compaction has removed records before or within the batch */
  add(batch: BatchView, isAfterGap: boolean): void;
  finish?(): void;
}

async function replay(
  partitions: readonly SourcePartition[],
  label: string,
  options: TransferOptions,
  start: (partition: SourcePartition) => Replayer,
): Promise<void> {
  const total = totalBytes(partitions.flatMap(({ segments }) => segments));
  await transferEach(partitions, { ...options, label, total }, async (partition, advance, signal) => {
    const replayer = start(partition);
    let offset = 0;
    for await (const chunk of readBatches(partition, 0, advance, signal)) {
      for (const batch of chunk) {
        replayer.add(batch, batch.nextOffset - offset > batch.count);
        offset = batch.nextOffset;
      }
    }
    replayer.finish?.();
  });
}

function isOfType(key: Buffer | null, { apiKey }: Message): key is Buffer {
  return key !== null && key.length >= 2 && key.readInt16BE(0) === apiKey;
}

/**
 * Decodes a value that is prefixed with its schema version. Returns undefined if that version was introduced in a later
 * Kafka release.
 */
function decode<M extends Message>(message: M, value: Buffer): Decoded<M> | undefined {
  const version = value.readInt16BE(0);
  return inVersions(message.versions, version) ? codec(message, version).decode(new Reader(value, 2)) : undefined;
}
