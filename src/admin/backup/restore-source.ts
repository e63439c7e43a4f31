/**
 * Defines the data that a restore reads, and assembles it from the backups in an archive, by this rule:
 *
 * 1. The records come from the *main* backup. That is the one named by the user, or else the first one after the point
 *    in time, or else the latest.
 * 2. A backup *straddles* the point in time if it was reading its cut offsets then, so that they may be on either side.
 *    It may lack records from before that time, so its successor, if any, becomes the main backup.
 * 3. The main backup's *predecessor* supplies the records and topics that were deleted between the two, if the main
 *    backup is after the point in time. Records below the predecessor's cut offsets count as written before that time,
 *    whatever their timestamps, unless it straddles that time.
 * 4. Other state, such as ACLs and group offsets, comes from the backups on either side of the point in time, the
 *    *earlier* and the *later* one. These are the predecessor and the main backup. If the main backup is not after that
 *    time, it is the earlier one, and there is no later one.
 *
 * If the user names a backup, or gives no point in time, no other backup is read.
 */

import { AclPermission } from '../../../protocol/acls.ts';
import { type BatchView, batches, records } from '../../../protocol/records/batch.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { SCHEDULED_MESSAGES_TOPIC } from '../../common/config/system-topics.ts';
import { count } from '../../common/text/wording.ts';
import { aclKey, confinerTo, isPattern } from '../copy/acls.ts';
import { deletedBefore } from '../copy/copy-summary.ts';
import type { Warn } from '../copy/refusals.ts';
import { RegistrySnapshot } from '../copy/registry-snapshot.ts';
import { topicMatcher } from '../copy/topics.ts';
import {
  type Archive,
  type ArchivedPartition,
  type ArchivedTopic,
  type Backup,
  BackupError,
  backupTimeMs,
  type ClusterState,
  type Contents,
  type DamagedObject,
  damage,
  segmentKey,
} from './archive.ts';
import type { RestoreOptions } from './restore-options.ts';
import type { Advance } from './transfer.ts';

export interface SourceSegment {
  readonly nextOffset: number;
  readonly sizeBytes: number;
  /**
   * Reads the segment, yielding complete, verified batches. Rejects with `DamagedObject` if the segment is missing or
   * corrupt.
   */
  read(signal: AbortSignal): AsyncIterable<Buffer>;
}

export interface SourcePartition
  extends TopicPartition,
    Pick<ArchivedPartition, 'startOffset' | 'cutOffset' | 'endOffset'> {
  /** Records below this offset were written before the restore's point in time, regardless of their timestamps. */
  readonly earlierOffset: number;
  /** If the records come from two backups, the end offset of the earlier backup. */
  readonly earlierEnd?: number;
  /** If set, the restore ends before this offset, regardless of its point in time. */
  readonly requestedEnd?: number | undefined;
  /** Whether the records end with the backup before the point in time, because the next one does not continue them. */
  readonly endsEarly?: boolean;
  /** The partition's segments, sorted by offset. Their offset ranges may overlap. */
  readonly segments: readonly SourceSegment[];
}

export interface SourceTopic extends Omit<ArchivedTopic, 'partitions'> {
  readonly partitions: readonly SourcePartition[];
  /** The objects that are already known to be damaged. Any such object prevents this topic from being restored. */
  readonly damaged: readonly DamagedObject[];
  /** If the topic is missing from the later of two backups, the time of the earlier one. */
  readonly deletedAfterMs?: number;
  /** Warnings to show if this topic is restored. */
  readonly warnings: readonly string[];
}

export interface RestoreSource {
  /** The ID of the backup being restored, or null when restoring from a tiered storage bucket. */
  readonly backupId: string | null;
  /**
   * The topics available for restoring. If several have the same name because a topic was recreated, the one that is
   * restored by default is listed last.
   */
  readonly topics: readonly SourceTopic[];
  /** The last backup before the restore's point in time, and the first one after it. `stateAt` combines them. */
  readonly earlier?: Backup | undefined;
  readonly later?: Backup | undefined;
  /** The scheduler's log as the backup before that time has it, for the partitions that end early. */
  readonly earlierSchedulerLog?: readonly SourcePartition[];
  readonly warnings: readonly string[];
}

/**
 * Yields a partition's batches from `fromOffset` to its end offset, a chunk at a time. Progress is counted in stored
 * bytes.
 */
export async function* readBatches(
  { segments, endOffset }: SourcePartition,
  fromOffset: number,
  advance: Advance,
  signal: AbortSignal,
): AsyncGenerator<BatchView[]> {
  let offset = fromOffset;
  // The base offset of a legacy message is expensive to read.
  const isBeforeEnd = (batch: BatchView) => batch.nextOffset <= endOffset || batch.baseOffset < endOffset;
  for (const segment of segments) {
    if (segment.nextOffset <= offset) {
      advance(segment.sizeBytes, 0);
      continue;
    }
    for await (const bytes of segment.read(signal)) {
      signal.throwIfAborted();
      yield [...batches(bytes)].filter((batch) => batch.nextOffset > offset && isBeforeEnd(batch));
      advance(bytes.length);
    }
    offset = segment.nextOffset;
  }
}

/** Reads an archived schema registry. `select` chooses the batches before the restore's point in time. */
export async function readArchivedRegistry(
  source: SourcePartition,
  signal: AbortSignal,
  select = (batch: BatchView): BatchView | undefined => batch,
): Promise<RegistrySnapshot> {
  const snapshot = new RegistrySnapshot();
  for await (const chunk of readBatches(source, 0, () => {}, signal)) {
    for (const batch of chunk.flatMap((each) => select(each) ?? [])) {
      for (const record of batch.isControl ? [] : records(batch)) snapshot.add(record);
    }
  }
  return snapshot;
}

/** Assembles the source of a restore from the main backup and its predecessor. See the rule at the top of this file. */
export async function backupSource(
  archive: Archive,
  { ids, damagedIndex }: Contents,
  { atMs, backupId, topics: patterns = [], signal }: Pick<RestoreOptions, 'atMs' | 'backupId' | 'topics' | 'signal'>,
): Promise<RestoreSource> {
  const { name } = archive.store;
  if (ids.length === 0) throw new BackupError(`${name} has no complete backup`);
  if (backupId !== undefined && !ids.includes(backupId)) {
    throw new BackupError(`${name} has no backup ${backupId}; samsa backup list shows the IDs`);
  }
  if (backupId === undefined && damagedIndex !== undefined) {
    throw new BackupError(
      `${damagedIndex.message}, so a backup may be missing. Choose a backup explicitly, for example with --backup ${ids.at(-1)}`,
    );
  }

  const isAfterPoint = (id: string): boolean => atMs !== undefined && backupTimeMs(id) > atMs;
  const candidate = await archive.readBackup(backupId ?? ids.find(isAfterPoint) ?? ids.at(-1)!);
  const candidateStraddles = isAfterPoint(candidate.id) && candidate.cutAfterMs <= atMs!;
  const successorId = candidateStraddles && backupId === undefined ? ids[ids.indexOf(candidate.id) + 1] : undefined;
  const main = successorId === undefined ? candidate : await archive.readBackup(successorId);
  const { id } = main;

  const predecessorId = atMs === undefined || backupId !== undefined ? undefined : ids[ids.indexOf(id) - 1];
  const predecessor = predecessorId === undefined ? undefined : await archive.readBackup(predecessorId);
  const predecessorStraddles = successorId !== undefined;
  const mainStraddles = candidateStraddles && !predecessorStraddles;
  const isMainLater = isAfterPoint(id);
  const earlier = isMainLater ? predecessor : main;
  const later = isMainLater ? main : undefined;

  const warnings: string[] = [];
  if (atMs !== undefined && atMs > backupTimeMs(id)) {
    warnings.push(`backup ${id} was taken before the requested time, and has no later records`);
  } else if (mainStraddles) {
    warnings.push(`backup ${id} began before the requested time, and may lack the last records before it`);
  }
  for (const each of new Set([earlier ?? main, main])) {
    for (const sentence of each.omissions) warnings.push(`backup ${each.id}: ${sentence}`);
  }

  const topics = mergeTopics(archive, main, predecessor, isMainLater).map((topic) =>
    predecessorStraddles
      ? { ...topic, partitions: topic.partitions.map((each) => ({ ...each, earlierOffset: 0 })) }
      : topic,
  );

  const needsEarlier = topics.some(({ partitions }) => partitions.some(({ endsEarly }) => endsEarly));
  for (const { id: of, delayedMessages } of needsEarlier ? [predecessor!, main] : [main]) {
    if (delayedMessages > 0) {
      warnings.push(`backup ${of} left out ${count(delayedMessages, 'delayed message')}, which will not be delivered`);
    }
  }

  const scheduler = needsEarlier
    ? predecessor!.topics.find(({ name }) => name === SCHEDULED_MESSAGES_TOPIC)
    : undefined;
  const earlierSchedulerLog = (scheduler?.partitions ?? []).map(({ cutOffset }, partition) => ({
    ...partitionOf(archive, scheduler!, partition),
    earlierOffset: predecessorStraddles ? 0 : cutOffset,
  }));

  return {
    backupId: id,
    topics: atMs === undefined ? topics : await preferRecreated(topics, patterns, atMs, signal),
    earlier,
    later,
    earlierSchedulerLog,
    warnings,
  };
}

export interface RestoredState extends Omit<ClusterState, 'offsets'> {
  /** The group offsets in the backups before and after the restore's point in time. Undefined without such a backup. */
  readonly earlierOffsets?: ClusterState['offsets'] | undefined;
  readonly laterOffsets?: ClusterState['offsets'] | undefined;
}

/**
 * Decides which backup supplies each kind of state: the earlier one, except for the topics and groups that it lacks.
 * State refers to topics by name, so it depends on which topic of a name is restored.
 */
export function stateAt(
  { earlier, later }: RestoreSource,
  restored: readonly SourceTopic[],
  warn: Warn,
): RestoredState {
  if (earlier === undefined || later === undefined) {
    const { groupConfigs = [], acls = [], quotas = [], users = [] }: Partial<ClusterState> = earlier ?? later ?? {};
    return { groupConfigs, acls, quotas, users, earlierOffsets: earlier?.offsets, laterOffsets: later?.offsets };
  }
  const missingIn = ({ topics }: Backup): Set<string> => {
    const topicIds = new Set(topics.map(({ topicId }) => topicId));
    return new Set(restored.filter(({ topicId }) => !topicIds.has(topicId)).map(({ name }) => name));
  };
  const groupsOf = ({ offsets, groupConfigs }: Backup) => [...offsets, ...groupConfigs].map(({ group }) => group);
  const newTopics = missingIn(earlier);
  const deletedTopics = missingIn(later);
  const newGroups = new Set(groupsOf(later));
  for (const group of groupsOf(earlier)) newGroups.delete(group);

  const before = new Set(earlier.acls.map(aclKey));
  const after = new Set(later.acls.map(aclKey));
  const added = later.acls.filter((acl) => !before.has(aclKey(acl)));
  const removed = earlier.acls.filter((acl) => !after.has(aclKey(acl)));
  if (added.length + removed.length > 0) {
    warn('ACLs were changed between the backups before and after that time, so review the restored ones');
  }
  // Drop revoked grants on names that a new topic or group has reused. If the later backup has no ACLs at all, it may
  // have failed to read them, so none counts as revoked.
  const grants = removed.filter((acl) => !isPattern(acl) && acl.permissionType === AclPermission.ALLOW);
  const onNew = confinerTo(newTopics, newGroups);
  const revoked = new Set((after.size === 0 ? [] : grants).flatMap(onNew).map(aclKey));
  const kept = earlier.acls.filter((acl) => !revoked.has(aclKey(acl)));
  const acls = [...kept, ...added.flatMap(onNew)];
  return {
    acls: [...new Map(acls.map((acl) => [aclKey(acl), acl])).values()],
    groupConfigs: [...earlier.groupConfigs, ...later.groupConfigs.filter(({ group }) => newGroups.has(group))],
    quotas: earlier.quotas,
    users: [...new Set([...earlier.users, ...later.users])],
    earlierOffsets: earlier.offsets.filter(({ topic }) => !newTopics.has(topic)),
    laterOffsets: later.offsets.filter(({ topic }) => !deletedTopics.has(topic)),
  };
}

/**
 * Makes a recreated topic the default for its name if it already had records at `atMs`. Records from before the earlier
 * backup do not count, because a later restore may have copied them.
 * @param topics the result of `mergeTopics`, which lists deleted topics last
 */
async function preferRecreated(
  topics: SourceTopic[],
  patterns: readonly string[],
  atMs: number,
  signal: AbortSignal,
): Promise<SourceTopic[]> {
  const matches = topicMatcher(patterns);
  const defaults = new Map(topics.map((topic) => [topic.name, topic]));
  const hadRecords = async ({ name, partitions }: SourceTopic): Promise<boolean> => {
    const { deletedAfterMs = 0 } = defaults.get(name)!;
    for (const partition of partitions) {
      for await (const chunk of readBatches(partition, 0, () => {}, signal)) {
        const first = chunk.find(({ maxTimestamp }) => maxTimestamp > deletedAfterMs);
        if (first === undefined) continue;
        if (Math.min(first.baseTimestamp, first.maxTimestamp) <= atMs) return true;
        break;
      }
    }
    return false;
  };
  const preferred = new Set<SourceTopic>();
  for (const topic of topics.filter((each) => defaults.get(each.name) !== each)) {
    if (topic.role === 'data' && !matches(topic.name) && !patterns.includes(topic.topicId)) continue;
    // A damaged topic is preferred too, so that restoring it fails instead of returning its predecessor's records.
    if ((await hadRecords(topic).catch(damage)) !== false) preferred.add(topic);
  }
  return [...topics.filter((topic) => !preferred.has(topic)), ...preferred];
}

/**
 * Returns the main backup's topics. If that is the later backup, adds what was deleted since its predecessor. Otherwise
 * both are before the point in time, and the predecessor supplies only `earlierOffset`.
 */
function mergeTopics(
  archive: Archive,
  main: Backup,
  predecessor: Backup | undefined,
  isMainLater: boolean,
): SourceTopic[] {
  const oldTopics = new Map(predecessor?.topics.map((topic) => [topic.topicId, topic]));
  const topics = main.topics.map((topic) => {
    const oldTopic = oldTopics.get(topic.topicId);
    oldTopics.delete(topic.topicId);

    const warnings: string[] = [];
    const partitions = topic.partitions.map((log, partition): SourcePartition => {
      const own = partitionOf(archive, topic, partition);
      const old = oldTopic?.partitions[partition];
      if (old === undefined || !log.isContinuation) return own;
      if (!isMainLater) return { ...own, earlierOffset: old.cutOffset };

      const { segments, ...oldPartition } = partitionOf(archive, oldTopic!, partition);
      if (log.startOffset <= old.endOffset) {
        const added = own.segments.filter(({ nextOffset }) => nextOffset > old.endOffset);
        return {
          ...own,
          startOffset: old.startOffset,
          earlierOffset: old.cutOffset,
          earlierEnd: old.endOffset,
          segments: [...segments, ...added],
        };
      }

      const lost = deletedBefore('backed up', partitionName(own), old.endOffset, log.startOffset);
      const isEmpty = segments.length === 0;
      warnings.push(
        isEmpty
          ? lost
          : `${lost}, so the restore stops before offset ${old.endOffset}. To restore the records after the gap, add --backup ${main.id}`,
      );
      return isEmpty ? own : { ...oldPartition, segments, earlierOffset: old.cutOffset, endsEarly: true };
    });

    return {
      ...topic,
      configs: ((isMainLater && oldTopic) || topic).configs,
      inherited: ((isMainLater && oldTopic) || topic).inherited,
      partitions,
      damaged: [],
      warnings,
    };
  });

  const deleted = [...(isMainLater ? oldTopics.values() : [])].map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((_, partition) => ({
      ...partitionOf(archive, topic, partition),
      endsEarly: true,
    })),
    deletedAfterMs: backupTimeMs(predecessor!.id),
    damaged: [],
    warnings: [`${topic.name} is not in backup ${main.id}, so it has only the records of backup ${predecessor!.id}`],
  }));
  return [...topics, ...deleted];
}

export function partitionOf(
  archive: Archive,
  { name: topic, topicId, partitions }: ArchivedTopic,
  partition: number,
): SourcePartition {
  const { startOffset, cutOffset, endOffset, segments } = partitions[partition]!;
  return {
    topic,
    partition,
    startOffset,
    cutOffset,
    endOffset,
    earlierOffset: 0,
    segments: segments.map((segment) => ({
      nextOffset: segment.nextOffset,
      sizeBytes: segment.sizeBytes,
      async *read(signal) {
        yield await archive.readSegment(segmentKey({ topic, topicId, partition }, segment), segment, signal);
      },
    })),
  };
}
