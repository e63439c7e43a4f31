/**
 * Takes a slice: a backup of the newest records, with only the groups and schemas that belong to them. A slice is meant
 * to be committed to a repository, so nothing else may get into its files (ADR 0095).
 */
import { BatchView, type Record, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { bytesSource, type Store } from '../../common/storage/store.ts';
import { count } from '../../common/text/wording.ts';
import { CopySummary } from '../copy/copy-summary.ts';
import type { GroupOffset } from '../copy/group-offsets.ts';
import { readGroups } from '../copy/groups.ts';
import { readRegistry } from '../copy/schemas.ts';
import { type ArchivedLog, BackupError, type ClusterState, segmentsOf, totalBytes } from './archive.ts';
import { type BackupResult, backupMetadata, beginPass, recordUnrestorable, summarize } from './backup.ts';
import { commit } from './backup-commit.ts';
import { exposedToCompaction, SEGMENT_BYTES } from './backup-copy.ts';
import { type BackupOptions, currentTopicIds, type Job, type Pass, type Snapshot, type Topic } from './backup-pass.ts';
import { reportUnselected, selectAndCheckTopics } from './backup-selection.ts';
import { captureOffsets, countDelayedMessages } from './backup-snapshot.ts';
import { copyLog, emptyLog } from './copy-log.ts';
import { type SchemaId, type SchemaUse, usedSchemas } from './slice-schemas.ts';
import { type Selection, type SliceBounds, selectRecords } from './slice-selection.ts';
import { transferEach } from './transfer.ts';

export interface SliceOptions extends BackupOptions, SliceBounds {
  /** The schemas with which a record's key and value were written. */
  readonly schemasOf: (record: Record) => readonly SchemaUse[];
}

/** Most repositories ignore `*.log`, which would leave the records out of the commit. */
const GIT_IGNORE = '# Commit every file of this slice.\n!*\n';

export async function takeSlice(cluster: Cluster, store: Store, options: SliceOptions): Promise<BackupResult> {
  for await (const { key } of store.list('')) {
    throw new BackupError(
      `a slice needs an empty location, and ${store.name} contains ${key}. To replace a slice, delete it first`,
    );
  }

  const pass = await beginPass(cluster, store, options, new CopySummary());
  const topics = await selectAndCheckTopics(pass);
  const { snapshot, selections } = await takeSliceSnapshot(pass, topics, options);
  const newOffsets = new Map<string, number>();
  for (const { topicId, startOffset, endOffset } of snapshot.jobs) {
    newOffsets.set(topicId, (newOffsets.get(topicId) ?? 0) + endOffset - startOffset);
  }

  pass.summary.warn(
    'the records in a slice are not masked. Check them for personal data and secrets before you share it',
  );
  pass.summary.note('a slice has no ACLs, quotas or aborted records');
  if (options.dryRun === true) {
    return { id: null, ...summarize(pass, snapshot, { newOffsets }), copiedBytes: 0, totalBytes: null };
  }

  const uses = await copySelected(pass, selections, options);
  const registry = topics.find(({ role }) => role === 'schemas');
  const copied = await withSchemas(pass, snapshot, registry, uses);

  const backup = { ...backupMetadata(pass, copied, []), isSlice: true };
  await store.put('.gitignore', bytesSource(Buffer.from(GIT_IGNORE)));
  await commit(pass.archive, backup);

  const bytes = totalBytes(segmentsOf(backup).values());
  return { id: backup.id, ...summarize(pass, copied, { newOffsets }), copiedBytes: bytes, totalBytes: bytes };
}

async function takeSliceSnapshot(pass: Pass, all: readonly Topic[], options: SliceOptions) {
  const { cluster, summary } = pass;
  const topics = all.filter(({ role }) => role === 'data');
  const names = topics.map(({ name }) => name);
  const pending = await countDelayedMessages(cluster, names, summary.warn);
  if (pending > 0) summary.omit(`the slice leaves out ${count(pending, 'delayed message')}`);

  // Group offsets are read before the end offsets, so they never point past the archived records.
  const groups = await readGroups(cluster, new Set(names), summary.omit);
  const timeMs = Math.floor(cluster.ports.clock.now());
  const ranges = await captureOffsets(cluster, topics);

  const selections = new Map<Job, Selection>();
  await transferEach(
    ranges,
    { ...options, label: 'selecting', total: ranges.length },
    async (range, advance, signal) => {
      const selection = await selectRecords(cluster, range, options, signal);
      const { startOffset } = selection;
      selections.set(
        { ...range, startOffset, cutOffset: range.endOffset, log: emptyLog(startOffset, false) },
        selection,
      );
      advance(1, 0);
    },
  );

  const jobs = [...selections.keys()];
  const starts = new Map(jobs.map((job) => [partitionName(job), job.startOffset]));
  const offsets = groups.offsets.map((each) => raisedTo(starts.get(partitionName(each)) ?? 0, each));
  // A queue without offsets belongs to the topic with its name.
  const readers = new Set([...offsets.map(({ group }) => group), ...names]);
  const groupConfigs = groups.groupConfigs.filter(({ group }) => readers.has(group));
  const state: ClusterState = { offsets, groupConfigs, acls: [], quotas: [], users: [] };
  if (pass.isSelection) await reportUnselected(cluster, names, state, summary);

  const snapshot: Snapshot = { topics, jobs, state, pending: 0, cutAfterMs: timeMs, timeMs };
  return { snapshot, selections };
}

function raisedTo(startOffset: number, position: GroupOffset): GroupOffset {
  if (position.offset >= startOffset) return position;

  const states = position.states
    ?.filter(({ lastOffset }) => lastOffset >= startOffset)
    .map((each) => ({ ...each, firstOffset: Math.max(each.firstOffset, startOffset) }));
  return { ...position, offset: startOffset, metadata: '', ...(states && { states }) };
}

/** Archives the selected records, and returns the schemas that they use. */
async function copySelected(
  pass: Pass,
  selections: ReadonlyMap<Job, Selection>,
  options: SliceOptions,
): Promise<SchemaUse[]> {
  const { cluster, archive } = pass;
  const jobs = [...selections.keys()];
  const uses = new Map<SchemaId, SchemaUse>();
  const refusals = new Map<string, string>();

  const total = jobs.reduce((sum, { startOffset, endOffset }) => sum + endOffset - startOffset, 0);
  await transferEach(jobs, { ...options, label: 'copying', total }, async (job, advance, signal) => {
    const rewrite = (batch: BatchView): BatchView => {
      if (batch.isControl) return batch;

      const { isCommitted, startOffset } = selections.get(job)!;
      const kept = isCommitted(batch) ? [...records(batch)].filter(({ offset }) => offset >= startOffset) : [];
      for (const use of kept.flatMap(options.schemasOf)) if (use.isCertain || !uses.has(use.id)) uses.set(use.id, use);
      return kept.length === batch.count ? batch : withOnly(kept, batch);
    };

    const ports = { cluster, archive, segmentBytes: SEGMENT_BYTES, signal, advance, refusals, rewrite };
    job.log = await copyLog(job, job.log, ports);
  });

  // Fetch requests identify topics by name, so the records of a recreated topic may have been copied instead.
  const topicIds = await currentTopicIds(cluster);
  const copiedIds = new Set(jobs.map(({ topicId }) => topicId));
  if (!copiedIds.isSubsetOf(topicIds)) throw deletedMeanwhile();

  recordUnrestorable(pass, await exposedToCompaction(cluster, jobs), { refusals });
  return [...uses.values()];
}

function deletedMeanwhile(): BackupError {
  return new BackupError('a topic was deleted while the slice was taken. Empty the location, and try again');
}

/** Rebuilds a batch with some of its records. It covers the same offsets, as after compaction. */
function withOnly(kept: readonly Record[], batch: BatchView): BatchView {
  const { baseOffset, lastOffsetDelta, compression, timestampType, isTransactional } = batch;
  const { producerId, producerEpoch, baseSequence } = batch;
  const header = { compression, timestampType, isTransactional, producerId, producerEpoch, baseSequence };
  const placed = kept.map((record) => ({ ...record, offsetDelta: record.offset - baseOffset }));
  return new BatchView(buildBatch(placed, { baseOffset, lastOffsetDelta, ...(kept.length > 0 && header) }));
}

/** Archives a registry topic that has only the used schemas. The registry is read last, so that it has all of them. */
async function withSchemas(
  { cluster, archive, options, summary }: Pass,
  snapshot: Snapshot,
  registry: Topic | undefined,
  uses: readonly SchemaUse[],
): Promise<Snapshot> {
  if (snapshot.jobs.length < snapshot.topics.reduce((sum, { partitions }) => sum + partitions, 0)) {
    throw deletedMeanwhile();
  }
  if (registry === undefined) {
    summary.note('the slice has no schemas, because the cluster has no registry topic; --schemas-topic names another');
    return snapshot;
  }

  const source = await cluster.retrying(() => readRegistry(cluster, registry.name));
  const used = usedSchemas(source.snapshot, uses, new Set(snapshot.topics.map(({ name }) => name)));
  const batches = used.map(({ key, value }, baseOffset) =>
    buildBatch([{ timestamp: snapshot.timeMs, key: Buffer.from(key), value: Buffer.from(value!) }], { baseOffset }),
  );

  const place = { topic: registry.name, topicId: registry.topicId, partition: 0 };
  const endOffset = batches.length;
  const content = { startOffset: 0, nextOffset: endOffset, bytes: Buffer.concat(batches) };
  const ports = { nowMs: snapshot.timeMs, random: cluster.ports.random, signal: options.signal };
  const segments = [await archive.writeSegment(place, content, ports)];
  const log: ArchivedLog = { ...emptyLog(0, false), endOffset, segments };

  const definition = { ...registry, partitions: 1 };
  const job = { ...place, definition, startOffset: 0, cutOffset: endOffset, endOffset, log };
  return { ...snapshot, topics: [...snapshot.topics, definition], jobs: [...snapshot.jobs, job] };
}
