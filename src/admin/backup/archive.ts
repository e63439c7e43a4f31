import { createHash } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { Acl } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { batches } from '../../../protocol/records/batch.ts';
import { checkSourceBatch } from '../../../protocol/samsa/mirror.ts';
import { partitionName, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { parseUntrustedJson } from '../../common/json/untrusted-json.ts';
import type { Random } from '../../common/platform/random.ts';
import { keyOf } from '../../common/storage/manifest.ts';
import { bytesSource, type PutOptions, type Store, StoreError } from '../../common/storage/store.ts';
import { deletedBefore } from '../copy/copy-summary.ts';
import type { GroupConfigs } from '../copy/group-configs.ts';
import type { GroupOffset } from '../copy/group-offsets.ts';
import type { TopicDefinition } from '../copy/topics.ts';
import type { Quota } from '../quotas.ts';
import { withInherited } from './inherited-configs.ts';
import { BACKUP_SHAPE, CHECKPOINT_SHAPE, INDEX_SHAPE, PRUNING_SHAPE, type Shape } from './shapes.ts';

export interface ArchivedSegment {
  readonly id: string;
  /** The segment contains all batches in the offset range `[startOffset, nextOffset)`. */
  readonly startOffset: number;
  readonly nextOffset: number;
  readonly sizeBytes: number;
  readonly sha256: string;
}

/** The archived part of a log. */
export interface ArchivedLog {
  readonly startOffset: number;
  readonly endOffset: number;
  /** The leader epoch of the last batch; −1 if unknown. */
  readonly leaderEpoch: number;
  readonly segments: readonly ArchivedSegment[];
  /**
   * Whether this log continues the history recorded in the previous backup, even if its records had to be copied again.
   */
  readonly isContinuation: boolean;
}

export interface ArchivedPartition extends ArchivedLog {
  /**
   * The offset at which the backup cuts off this partition. A transaction is included in the backup if one of its
   * markers is below the cut offset, and in that case all of its markers are archived.
   */
  readonly cutOffset: number;
}

export interface ArchivedTopic extends Omit<TopicDefinition, 'partitions'> {
  /**
   * The topic's role in the backup. `history` marks the internal topics of the group and transaction coordinators
   * and of the scheduler, which a restore reads but does not recreate.
   */
  readonly role: 'data' | 'schemas' | 'history';
  readonly partitions: readonly ArchivedPartition[];
}

/** The cluster state other than topics. */
export interface ClusterState {
  readonly offsets: readonly GroupOffset[];
  readonly groupConfigs: readonly GroupConfigs[];
  readonly acls: readonly Acl[];
  readonly quotas: readonly Quota[];
  /** The names of the SCRAM users. Their credentials cannot be backed up, because brokers never return them. */
  readonly users: readonly string[];
}

export interface Backup extends ClusterState {
  readonly id: string;
  readonly clusterId: string;
  readonly topics: readonly ArchivedTopic[];
  /** The number of pending delayed messages that the backup lacks, because it has no copy of the scheduler's log. */
  readonly delayedMessages: number;
  /** Whether topics were selected, in which case the scheduler's log has no messages for the others. */
  readonly isSelection: boolean;
  /** Whether the backup is a slice, which has only the newest records and is alone in its archive. */
  readonly isSlice?: boolean;
  /** The cut offsets were read between this time and the time in the ID. */
  readonly cutAfterMs: number;
  /** One sentence for each other thing that the backup lacks, or that cannot be restored from it. */
  readonly omissions: readonly string[];
  /** The names of the partitions that have lost records which the previous backup has. */
  readonly truncated?: readonly string[];
}

export interface Checkpoint {
  /** The ID of the previous backup, which the unfinished backup extends. */
  readonly previousId: string | null;
  readonly isFull: boolean;
  /** The time at which the first attempt at the unfinished backup began. */
  readonly startedMs: number;
  /** The part of each partition that has been archived so far, keyed by `partitionKey`. */
  readonly logs: Readonly<Record<string, ArchivedLog>>;
}

interface Index {
  readonly clusterId: string;
  readonly backups: readonly string[];
}

export interface Contents {
  /** The backup IDs, oldest first. Includes backups that the index lists but whose object is missing from the store. */
  readonly ids: readonly string[];
  /**
   * The ID of the cluster that the archive belongs to. It is undefined if the index is unreadable, or if the location
   * is not a backup archive.
   */
  readonly clusterId: string | undefined;
  readonly damagedIndex: DamagedObject | undefined;
}

/** Thrown when a backup or restore cannot proceed. The message explains the reason and how to fix it. */
export class BackupError extends Error {
  override readonly name = 'BackupError';
}

/** Thrown if an object in the store is missing or corrupt. */
export class DamagedObject extends BackupError {
  readonly key: string;
  readonly fault: string;

  constructor(store: Store, key: string, fault: string, options?: ErrorOptions) {
    super(`${key} in ${store.name} ${fault}`, options);
    this.key = key;
    this.fault = fault;
  }
}

const VERSION = 1;
const MAX_METADATA_BYTES = 256 * 1024 ** 2;
/** Limits objects when they are written and read. A segment can exceed its target size by one response of 256 MiB. */
const MAX_OBJECT_BYTES = 512 * 1024 ** 2;
const MISSING = 'is missing';
const INDEX_KEY = 'index.json.gz';
const CHECKPOINT_KEY = 'checkpoint.json.gz';
const PRUNING_KEY = 'pruning.json.gz';
const BACKUPS = 'backups/';
const SEGMENTS = 'segments/';
const BACKUP_KEY = /^backups\/(\d{8}T\d{6}\.\d{3}Z)\.json\.gz$/;
const SEGMENT_KEY = /^segments\/[^/]+\/\d+\/\d{20}-([\w-]{22})\.log$/;
/**
 * A segment ID starts with the segment's creation time, so that pruning can recognize and keep the segments of a backup
 * that is still running.
 */
const TIME_BYTES = 6;
const UUID_BYTES = 16;

/**
 * Returns the ID for a backup taken at the given time. The ID is that time in ISO 8601 basic format, so IDs sort
 * chronologically.
 */
export function backupId(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/[-:]/g, '');
}

export function backupTimeMs(id: string): number {
  return Date.parse(id.replace(/^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)/, '$1-$2-$3:$4:'));
}

export function segmentKey(partition: TopicIdPartition, { id, startOffset }: ArchivedSegment): string {
  return SEGMENTS + keyOf({ ...partition, id, startOffset }, 'log');
}

/** The segments that a backup needs, by key. */
export function segmentsOf({ topics }: Pick<Backup, 'topics'>): Map<string, ArchivedSegment> {
  const segments = new Map<string, ArchivedSegment>();
  for (const { name: topic, topicId, partitions } of topics) {
    for (const [partition, log] of partitions.entries()) {
      for (const segment of log.segments) segments.set(segmentKey({ topic, topicId, partition }, segment), segment);
    }
  }
  return segments;
}

/** The offsets of each partition that were deleted after `previous` was taken, and before `backup` could copy them. */
export function missedOffsets(previous: Pick<Backup, 'topics'> | undefined, backup: Pick<Backup, 'topics'>) {
  const before = new Map(previous?.topics.map(({ topicId, partitions }) => [topicId, partitions]));
  return backup.topics.flatMap(({ name: topic, topicId, role, partitions }) =>
    partitions.flatMap(({ startOffset }, partition) => {
      // A partition that was added to a known topic started at offset 0. Nothing counts as missed in a new topic,
      // because it may be a copy, or may not have been selected before.
      const from = before.has(topicId) ? (before.get(topicId)![partition]?.endOffset ?? 0) : startOffset;
      if (role !== 'data' || from >= startOffset) return [];
      const sentence = deletedBefore('backed up', partitionName({ topic, partition }), from, startOffset);
      return [{ count: startOffset - from, sentence }];
    }),
  );
}

/** Returns the reason if a restore would refuse one of a segment's batches. */
export function refusalOf(segment: Buffer): string | undefined {
  try {
    for (const batch of batches(segment)) checkSourceBatch(batch);
    return undefined;
  } catch (failure) {
    if (failure instanceof KafkaError) return failure.message;
    throw failure;
  }
}

export function totalBytes(objects: Iterable<{ readonly sizeBytes: number }>): number {
  let bytes = 0;
  for (const { sizeBytes } of objects) bytes += sizeBytes;
  return bytes;
}

/** Reads an object. Rejects with `DamagedObject` if it is missing. */
export async function readObject(store: Store, ...[key, ...rest]: Parameters<Store['read']>): Promise<Buffer> {
  try {
    return await store.read(key, ...rest);
  } catch (cause) {
    if (cause instanceof StoreError && cause.kind === 'missing') {
      throw new DamagedObject(store, key, MISSING, { cause });
    }
    throw cause;
  }
}

/** A `catch` handler that returns the error if it is a `DamagedObject`, and rethrows any other error. */
export function damage(failure: unknown): DamagedObject {
  if (failure instanceof DamagedObject) return failure;
  throw failure;
}

/**
 * The objects of a backup archive (ADR 0095). Segments and backups are written once and never changed, so an interrupted
 * run cannot damage an earlier backup. Metadata is gzipped JSON, which gives it a checksum.
 *
 *     index.json.gz              the cluster ID, and the backups that should exist
 *     backups/ID.json.gz         one complete backup: its metadata and the segments that it needs
 *     checkpoint.json.gz         the progress of an unfinished backup
 *     pruning.json.gz            the segments that are being deleted
 *     segments/TOPIC-ID/N/….log  record batches, named as in tiered storage
 */
export class Archive {
  readonly store: Store;
  readonly #maxMetadataBytes: number;

  constructor(store: Store, maxMetadataBytes = MAX_METADATA_BYTES) {
    this.store = store;
    this.#maxMetadataBytes = maxMetadataBytes;
  }

  async contents(): Promise<Contents> {
    const ids = new Set<string>();
    for await (const { key } of this.store.list(BACKUPS)) {
      const id = BACKUP_KEY.exec(key)?.[1];
      if (id !== undefined) ids.add(id);
    }
    const index = await this.#read<Index>(INDEX_KEY, INDEX_SHAPE).catch(damage);
    if (index instanceof DamagedObject) {
      const isArchive = ids.size > 0 || index.fault !== MISSING;
      return { ids: [...ids].sort(), clusterId: undefined, damagedIndex: isArchive ? index : undefined };
    }
    for (const id of index.backups) ids.add(id);
    return { ids: [...ids].sort(), clusterId: index.clusterId, damagedIndex: undefined };
  }

  writeIndex(index: Index): Promise<void> {
    return this.#write(INDEX_KEY, index, INDEX_SHAPE);
  }

  async readBackup(id: string): Promise<Backup> {
    const key = `${BACKUPS}${id}.json.gz`;
    const backup = await this.#read<Backup>(key, BACKUP_SHAPE);
    if (backup.id !== id) throw new DamagedObject(this.store, key, `is corrupt: it contains backup ${backup.id}`);
    return { ...backup, topics: withInherited(backup.topics) };
  }

  writeBackup(backup: Backup): Promise<void> {
    return this.#write(`${BACKUPS}${backup.id}.json.gz`, backup, BACKUP_SHAPE);
  }

  deleteBackup(id: string): Promise<void> {
    return this.store.delete(`${BACKUPS}${id}.json.gz`);
  }

  /**
   * Reads the checkpoint of an unfinished backup. Returns undefined if the checkpoint is missing or corrupt, which is
   * harmless: the backup just has to copy more data.
   */
  async readCheckpoint(): Promise<Checkpoint | undefined> {
    const checkpoint = await this.#read<Checkpoint>(CHECKPOINT_KEY, CHECKPOINT_SHAPE).catch(damage);
    return checkpoint instanceof DamagedObject ? undefined : checkpoint;
  }

  writeCheckpoint(checkpoint: Checkpoint): Promise<void> {
    return this.#write(CHECKPOINT_KEY, checkpoint, CHECKPOINT_SHAPE);
  }

  deleteCheckpoint(): Promise<void> {
    return this.store.delete(CHECKPOINT_KEY);
  }

  /** Records that these segments are about to be deleted, so that no new backup refers to them (ADR 0095). */
  beginPruning(keys: readonly string[]): Promise<void> {
    return this.#write(PRUNING_KEY, { keys }, PRUNING_SHAPE);
  }

  endPruning(): Promise<void> {
    return this.store.delete(PRUNING_KEY);
  }

  /** Whether pruning has begun and not ended. */
  async isPruning(): Promise<boolean> {
    return !((await this.#read(PRUNING_KEY, PRUNING_SHAPE).catch(damage)) instanceof DamagedObject);
  }

  /** The stored segments that a new backup may refer to. */
  async usableSegments(): Promise<Map<string, { readonly sizeBytes: number }>> {
    // Read the pruning list first, so that a segment being pruned is either still on that list or already deleted.
    const pruning = await this.#read<{ keys: readonly string[] }>(PRUNING_KEY, PRUNING_SHAPE).catch(damage);
    const stored = await this.listSegments();
    for (const key of pruning instanceof DamagedObject ? [] : pruning.keys) stored.delete(key);
    return stored;
  }

  /**
   * Lists the stored segments by key. Objects whose names do not follow the segment naming scheme were not written by
   * Samsa, and are ignored.
   */
  async listSegments(
    state: 'complete' | 'unfinished' = 'complete',
  ): Promise<Map<string, { readonly sizeBytes: number; readonly createdMs: number }>> {
    const found = new Map<string, { sizeBytes: number; createdMs: number }>();
    const objects = state === 'complete' ? this.store.list(SEGMENTS) : this.store.listUnfinished?.(SEGMENTS);
    for await (const { key, sizeBytes } of objects ?? []) {
      const id = SEGMENT_KEY.exec(key)?.[1];
      if (id === undefined) continue;
      found.set(key, { sizeBytes, createdMs: Buffer.from(id, 'base64url').readUIntBE(0, TIME_BYTES) });
    }
    return found;
  }

  async writeSegment(
    partition: TopicIdPartition,
    { startOffset, nextOffset, bytes }: { startOffset: number; nextOffset: number; bytes: Buffer },
    { nowMs, random, signal }: { nowMs: number; random: Random; signal: AbortSignal },
  ): Promise<ArchivedSegment> {
    const id = random.bytes(UUID_BYTES);
    id.writeUIntBE(Math.floor(nowMs), 0, TIME_BYTES);
    const segment = {
      id: id.toString('base64url'),
      startOffset,
      nextOffset,
      sizeBytes: bytes.length,
      sha256: hash(bytes),
    };
    await this.#put(segmentKey(partition, segment), bytes, { signal });
    return segment;
  }

  /** Rejects with `DamagedObject` unless the object has exactly the bytes that were written. */
  async readSegment(key: string, { sizeBytes, sha256 }: ArchivedSegment, signal: AbortSignal): Promise<Buffer> {
    const bytes = await this.#get(key, signal);
    if (bytes.length !== sizeBytes) {
      throw new DamagedObject(this.store, key, `is corrupt: it has ${bytes.length} bytes instead of ${sizeBytes}`);
    }
    if (hash(bytes) !== sha256) throw new DamagedObject(this.store, key, 'is corrupt: its SHA-256 does not match');
    return bytes;
  }

  async #put(key: string, bytes: Buffer, options: PutOptions): Promise<void> {
    if (bytes.length > MAX_OBJECT_BYTES) {
      throw new BackupError(`${key} would be too large to read: ${bytes.length} bytes, of at most ${MAX_OBJECT_BYTES}`);
    }
    await this.store.put(key, bytesSource(bytes), options);
  }

  /** Reads at most `MAX_OBJECT_BYTES`. A larger object was not written by Samsa, and fails its checksum. */
  #get(key: string, signal?: AbortSignal): Promise<Buffer> {
    return readObject(this.store, key, { position: 0, length: MAX_OBJECT_BYTES }, signal);
  }

  /** Rejects rather than write an object that `#read` would refuse. */
  async #write(key: string, content: object, shape: Shape): Promise<void> {
    const json = Buffer.from(JSON.stringify({ version: VERSION, ...content }));
    if (json.length > this.#maxMetadataBytes) {
      throw new BackupError(
        `${key} would be too large to read: ${json.length} bytes, of at most ${this.#maxMetadataBytes}. ` +
          'Back up with --full, which merges the segments of earlier backups, or select fewer topics',
      );
    }
    const invalid = shape(parseUntrustedJson(json.toString()), '')?.slice(1);
    if (invalid !== undefined) throw new BackupError(`${key} would be unreadable, because ${invalid} is invalid`);
    await this.#put(key, gzipSync(json), { isShared: !key.startsWith(BACKUPS) });
  }

  async #read<T>(key: string, shape: Shape): Promise<T> {
    const bytes = await this.#get(key);
    let content: T & { version: unknown };
    try {
      content = Object(parseUntrustedJson(gunzipSync(bytes, { maxOutputLength: this.#maxMetadataBytes }).toString()));
    } catch (cause) {
      throw new DamagedObject(this.store, key, 'is corrupt: it cannot be decompressed', { cause });
    }
    if (typeof content.version === 'number' && content.version !== VERSION) {
      throw new BackupError(
        `${key} in ${this.store.name} has format version ${content.version}; upgrade Samsa to read it`,
      );
    }
    const invalid = content.version === VERSION ? shape(content, '')?.slice(1) : 'version';
    if (invalid === undefined) return content;
    throw new DamagedObject(this.store, key, `is corrupt: ${invalid} is invalid`);
  }
}

function hash(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('base64');
}
