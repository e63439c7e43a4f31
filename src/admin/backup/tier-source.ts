/**
 * Reads a tiered storage bucket without `__remote_log_metadata`. Each segment's manifest repeats its offsets and leader
 * epochs, which is enough to reassemble the logs (ADR 0095).
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { decompress } from '../../../protocol/records/compression.ts';
import { verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { partitionName, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import { describeSegment, folderOf, type StoredSegment } from '../../common/storage/manifest.ts';
import { type Store, StoreError } from '../../common/storage/store.ts';
import { BackupError, DamagedObject, damage, readObject } from './archive.ts';
import type { RestoreSource, SourcePartition, SourceSegment, SourceTopic } from './restore-source.ts';

const OBJECT_KEY = /^(([\w.-]+)-([\w-]{22})\/(\d{1,9})\/(\d{20})-[\w-]{22})\.(log|rsm-manifest)$/;
const CHUNK_BYTES = 4 * 1024 ** 2;
const PARALLEL_READS = 16;
/** A stray object with a large partition number would otherwise make a restore allocate that many partitions. */
const MAX_PARTITIONS = 500_000;

interface SegmentObjects extends TopicIdPartition {
  /** The object key prefix that all of the segment's objects share. Each object adds its own suffix, such as `.log`. */
  readonly stem: string;
  readonly startOffset: number;
  hasManifest: boolean;
  description?: StoredSegment | DamagedObject;
}

interface Copy extends StoredSegment {
  readonly stem: string;
}

/**
 * @param partitionCounts the number of partitions, by topic name. By default, a topic's count is inferred from its
 * highest-numbered partition that has a segment.
 */
export async function tierSource(
  store: Store,
  signal: AbortSignal,
  partitionCounts: ReadonlyMap<string, number> = new Map(),
): Promise<RestoreSource> {
  const found = new Map<string, SegmentObjects>();
  for await (const { key } of store.list('', signal)) {
    const [, stem, topic = '', topicId = '', partition, offset, suffix] = OBJECT_KEY.exec(key) ?? [];
    if (stem === undefined) continue;
    const place = { topic, topicId, partition: Number(partition), startOffset: Number(offset) };
    getOrInsert(found, stem, () => ({ ...place, stem, hasManifest: false })).hasManifest ||= suffix !== 'log';
  }
  if (found.size === 0) {
    throw new BackupError(`${store.name} has neither backups nor tiered segments; check the prefix`);
  }

  const byTopic = Map.groupBy([...found.values()], ({ topicId }) => topicId);
  if ([...byTopic.values()].reduce((sum, each) => sum + uploadedPartitions(each), 0) > MAX_PARTITIONS) {
    const { stem } = [...found.values()].reduce((a, b) => (b.partition > a.partition ? b : a));
    throw new BackupError(
      `the object names in ${store.name} imply over ${MAX_PARTITIONS} partitions; remove stray objects such as ${stem}.log`,
    );
  }

  for (const [name, count] of partitionCounts) {
    // The bucket may hold several topics with this name if the topic was recreated, and their partition counts may
    // differ.
    const counts = [...byTopic.values()].filter(([first]) => first!.topic === name).map(uploadedPartitions);
    if (counts.length === 0) throw new BackupError(`--partitions names ${name}, which is not in ${store.name}`);
    const least = counts.reduce((a, b) => Math.min(a, b));
    if (count < least) throw new BackupError(`${name} has at least ${least} partitions in ${store.name}, not ${count}`);
  }

  await inParallel([...found.values()], PARALLEL_READS, async (each) => {
    if (each.hasManifest) each.description = await readManifest(store, each, signal).catch(damage);
  });

  const uploadedMs = (segments: readonly SegmentObjects[]) =>
    copiesIn(segments).reduce((newest, { eventTimestampMs }) => Math.max(newest, eventTimestampMs), 0);
  return {
    backupId: null,
    topics: [...byTopic.values()]
      .map((segments) => ({ segments, timeMs: uploadedMs(segments) }))
      .sort((a, b) => a.timeMs - b.timeMs)
      .map(({ segments }) => topicOf(store, segments, partitionCounts)),
    warnings: [
      'a tiered storage bucket has only uploaded segments: the newest records, group offsets, ACLs and schemas are not in it',
      'topic configs are unknown, so retention is off; without --partitions, a topic is restored only up to its highest-numbered partition that has a segment',
    ],
  };
}

async function readManifest(
  store: Store,
  { stem, startOffset }: SegmentObjects,
  signal: AbortSignal,
): Promise<StoredSegment> {
  const key = `${stem}.rsm-manifest`;
  const bytes = await readObject(store, key, undefined, signal);
  let description: StoredSegment;
  try {
    description = describeSegment(bytes, 'it');
  } catch (cause) {
    if (!(cause instanceof StoreError)) throw cause;
    throw new DamagedObject(store, key, `cannot be used: ${cause.message}`, { cause });
  }
  if (description.startOffset === startOffset) return description;
  throw new DamagedObject(store, key, `is corrupt: it has start offset ${description.startOffset}`);
}

function copiesIn(segments: readonly SegmentObjects[]): Copy[] {
  return segments.flatMap(({ stem, description }) =>
    description === undefined || description instanceof DamagedObject ? [] : [{ ...description, stem }],
  );
}

function uploadedPartitions(segments: readonly SegmentObjects[]): number {
  return 1 + segments.reduce((last, { partition }) => Math.max(last, partition), 0);
}

function topicOf(
  store: Store,
  segments: readonly SegmentObjects[],
  partitionCounts: ReadonlyMap<string, number>,
): SourceTopic {
  const { topic, topicId } = segments[0]!;
  const damaged = segments.flatMap(({ description }) => (description instanceof DamagedObject ? [description] : []));
  const warnings: string[] = [];
  const count = Math.max(uploadedPartitions(segments), partitionCounts.get(topic) ?? 0);
  const byPartition = Map.groupBy(segments, ({ partition }) => partition);

  const partitions = Array.from({ length: count }, (_, partition): SourcePartition => {
    const own = byPartition.get(partition) ?? [];
    const { spans, hasDiverged } = lineage(copiesIn(own));
    if (hasDiverged) {
      warnings.push(
        `the bucket has several histories of ${partitionName({ topic, partition })}, and the later leader's records are restored. ` +
          'After more than one unclean election, the cluster may have had the others',
      );
    }

    const startOffset = spans[0]?.copy.startOffset ?? 0;
    const endOffset = spans.at(-1)?.nextOffset ?? 0;
    const byStart = Map.groupBy(own, (each) => integerKey(each.startOffset));

    for (const [at, { copy }] of spans.entries()) {
      const from = spans[at - 1]?.nextOffset ?? startOffset;
      if (copy.startOffset <= from) continue;
      const known = byStart.get(integerKey(from))?.[0];
      if (known?.description instanceof DamagedObject) continue;
      const stem = known?.stem ?? `${folderOf({ topic, topicId, partition })}${String(from).padStart(20, '0')}-*`;
      const key = `${stem}.${known === undefined ? 'log' : 'rsm-manifest'}`;
      damaged.push(
        new DamagedObject(store, key, `is missing: no segment has offsets ${from} to ${copy.startOffset - 1}`),
      );
    }

    for (const { stem, hasManifest, startOffset: offset } of own) {
      if (hasManifest || (offset >= startOffset && offset < endOffset)) continue;
      warnings.push(
        `${stem}.log is skipped, because ${stem}.rsm-manifest is missing; its upload or deletion was not finished`,
      );
    }

    const place = { topic, partition };
    const sources = spans.map(({ copy, nextOffset }) => segmentOf(store, copy, nextOffset, partitionName(place)));
    return { ...place, startOffset, cutOffset: endOffset, endOffset, earlierOffset: 0, segments: sources };
  });

  return {
    name: topic,
    topicId,
    role: 'data',
    configs: { 'retention.ms': '-1', 'retention.bytes': '-1' },
    inherited: [],
    partitions,
    damaged,
    warnings,
  };
}

/**
 * Returns the uploaded segments that make up the log, each with the offset at which it ends or diverges from the log.
 * After an unclean leader election, the bucket also contains records that were later truncated. They can be recognized
 * because a later leader epoch starts at or before their offsets.
 */
function lineage(copies: readonly Copy[]) {
  const starts = new Map<IntegerKey, number>();
  for (const { leaderEpoch, offset } of copies.flatMap(({ leaderEpochs }) => leaderEpochs)) {
    const key = integerKey(leaderEpoch);
    starts.set(key, Math.min(offset, starts.get(key) ?? offset));
  }
  const ends = new Map<IntegerKey, number>();
  let end = Number.POSITIVE_INFINITY;
  for (const [key, offset] of [...starts].sort(([a], [b]) => Number(b) - Number(a))) {
    ends.set(key, end);
    end = Math.min(end, offset);
  }
  const spans: { copy: Copy; nextOffset: number }[] = [];
  let hasDiverged = false;
  for (const copy of [...copies].sort((a, b) => a.startOffset - b.startOffset)) {
    let nextOffset = copy.endOffset + 1;
    for (const [at, { leaderEpoch, offset }] of copy.leaderEpochs.entries()) {
      const epochEnd = ends.get(integerKey(leaderEpoch))!;
      if (epochEnd >= (copy.leaderEpochs[at + 1]?.offset ?? nextOffset)) continue;
      nextOffset = Math.max(epochEnd, offset);
      hasDiverged = true;
      break;
    }
    if (nextOffset > Math.max(copy.startOffset, spans.at(-1)?.nextOffset ?? 0)) spans.push({ copy, nextOffset });
  }
  return { spans, hasDiverged };
}

function segmentOf(store: Store, copy: Copy, nextOffset: number, partition: string): SourceSegment {
  const key = `${copy.stem}.log`;
  const corrupt = (fault: string, cause?: unknown) => new DamagedObject(store, key, `is corrupt: ${fault}`, { cause });

  async function* read(signal: AbortSignal): AsyncGenerator<Buffer> {
    let rest: Buffer = Buffer.alloc(0);
    let offset = copy.startOffset;
    let sizeBytes = 0;
    for await (const chunk of chunksOf(store, key, copy, signal)) {
      sizeBytes += chunk.length;
      const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);

      let end = 0;
      let wantedEnd = 0;
      try {
        for (const batch of verifiedBatches(bytes, partition, offset)) {
          // Check the offsets separately, because the CRC does not cover the base offset.
          if (batch.baseOffset < offset || batch.lastOffset > copy.endOffset) {
            throw corrupt(
              `a batch has offsets ${batch.baseOffset} to ${batch.lastOffset}, expected ${offset} to at most ${copy.endOffset}`,
            );
          }
          offset = batch.nextOffset;
          end += batch.sizeInBytes;
          if (offset <= nextOffset) wantedEnd = end;
        }
      } catch (cause) {
        throw cause instanceof KafkaError ? corrupt(`the batch at offset ${offset} is invalid`, cause) : cause;
      }

      rest = bytes.subarray(end);
      yield bytes.subarray(0, wantedEnd);
    }

    if (sizeBytes !== copy.sizeBytes) throw corrupt(`it has ${sizeBytes} bytes instead of ${copy.sizeBytes}`);
    if (rest.length > 0) throw corrupt(`the batch at offset ${offset} is incomplete`);
  }

  return { nextOffset, sizeBytes: copy.sizeBytes, read };
}

async function* chunksOf(store: Store, key: string, { sizeBytes, compressed }: Copy, signal: AbortSignal) {
  if (compressed === undefined) {
    for (let position = 0; position < sizeBytes; position += CHUNK_BYTES) {
      yield await readObject(store, key, { position, length: CHUNK_BYTES }, signal);
    }
    return;
  }
  const { positions, chunkBytes } = compressed;
  for (const [at, end] of positions.slice(1).entries()) {
    const stored = await readObject(store, key, { position: positions[at]!, length: end - positions[at]! }, signal);
    let chunk: Buffer;
    try {
      chunk = decompress('zstd', stored, { maxBytes: chunkBytes });
    } catch (cause) {
      throw new DamagedObject(store, key, 'is corrupt: it cannot be decompressed', { cause });
    }
    yield chunk;
  }
}
