/** Combines what a log's files say about its last shutdown into the few offsets that recovery decides by. */
import type { ReadonlyOrderedMap } from '../../../common/collections/ordered-map.ts';
import type { LogOptions } from '../log-options.ts';
import type { LogFacts } from './manifest.ts';

export type Witnesses = Pick<
  LogOptions,
  | 'recoveryPoint'
  | 'highWatermark'
  | 'replayedOffset'
  | 'committedOffset'
  | 'wasCleanlyClosed'
  | 'keptWrites'
  | 'wasDurable'
  | 'wasUsedByKafka'
  | 'refusesDamage'
>;

type Segments = ReadonlyOrderedMap<number, { readonly sizeInBytes: number }>;

export interface Evidence {
  /** How the log was written: a `durable` log flushed each record before it acknowledged it. */
  readonly log: 'metadata' | 'durable' | 'buffered';
  /** No crash can explain a fault below this offset: the records were flushed, or the page cache has survived. */
  readonly flushedBelow: number;
  /** The records below this offset must not be lost. Only the metadata log knows of any. */
  readonly committedBelow: number;
  /** A log that ends below this offset has lost records that were on its disk. */
  readonly knownEnd: number;
  /** If the log needs recovery, it starts with the segment that has this offset. */
  readonly verifyFrom: number;
  /** The log end offset, if a clean shutdown has recorded it. Otherwise, a truncation may explain a gap at the end. */
  readonly cleanEnd: number | undefined;
  /** The checkpointed high watermark, or 0 if it may be from before a truncation. */
  readonly highWatermark: number;
  /** Without a manifest, a gap between two segments is accepted below this offset, as in Apache Kafka. */
  readonly acceptsGapsBelow: number;
}

/** @param segments the segments that exist, by base offset */
export function evidenceOf(witnesses: Witnesses, manifest: LogFacts | undefined, segments: Segments): Evidence {
  const { recoveryPoint = 0, highWatermark = 0, replayedOffset = 0, committedOffset = -1 } = witnesses;
  const { wasCleanlyClosed, keptWrites, wasDurable, wasUsedByKafka, refusesDamage } = witnesses;
  const lostNoWrite = wasCleanlyClosed || keptWrites;
  const storedEnd = Math.max(recoveryPoint, replayedOffset, wasDurable || keptWrites ? highWatermark : 0);

  return {
    log: refusesDamage ? 'metadata' : wasDurable ? 'durable' : 'buffered',
    flushedBelow: lostNoWrite ? Number.POSITIVE_INFINITY : Math.max(storedEnd, listedAsFlushed(manifest, segments)),
    committedBelow: committedOffset + 1,
    // Apache Kafka lowers its checkpoints only after a truncation, so a crash can leave them too high.
    knownEnd: wasUsedByKafka ? 0 : storedEnd,
    highWatermark: wasUsedByKafka ? 0 : highWatermark,
    // If a log needs recovery despite a clean shutdown, its recovery point cannot be trusted.
    verifyFrom: wasCleanlyClosed ? 0 : Math.min(recoveryPoint, firstWithoutSize(manifest, segments)),
    cleanEnd: wasCleanlyClosed && recoveryPoint > 0 ? recoveryPoint : undefined,
    acceptsGapsBelow: lostNoWrite || wasUsedByKafka ? Number.POSITIVE_INFINITY : recoveryPoint,
  };
}

/** The offset below which the manifest shows the segments to be flushed. It may be ahead of the recovery point. */
function listedAsFlushed(manifest: LogFacts | undefined, segments: Segments): number {
  if (manifest === undefined) return 0;
  // Retention flushes the segments before the first listed one, before it removes them from the manifest.
  const keptFrom = Math.min(manifest.logStartOffset, manifest.segments[0]?.[0] ?? manifest.logStartOffset);
  let end = segments.floor(keptFrom)?.[0] ?? 0;
  for (const [baseOffset, flushedBytes] of manifest.segments) {
    const isFlushed = flushedBytes > 0 && (segments.get(baseOffset)?.sizeInBytes ?? 0) <= flushedBytes;
    if (isFlushed) end = Math.max(end, segments.higher(baseOffset)?.[0] ?? 0);
  }
  return end;
}

/**
 * A segment that was sealed just before the crash may be flushed, but have no size in the manifest yet, so only its
 * batches show whether it is complete.
 */
function firstWithoutSize(manifest: LogFacts | undefined, segments: Segments): number {
  const [last, flushedBytes] = manifest?.segments.at(-1) ?? [];
  if (last === undefined) return Number.POSITIVE_INFINITY;
  return flushedBytes === 0 ? last : (segments.higher(last)?.[0] ?? last);
}
