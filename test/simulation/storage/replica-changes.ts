/** What may happen to the files of a stopped replica: damage, lost metadata, and leftover copies. */
import { basename, dirname } from 'node:path/posix';
import { batches } from '../../../protocol/records/batch.ts';
import { decodeProducerSnapshot } from '../../../src/broker/log/appends/producer-snapshot.ts';
import { encodeCheckpoint } from '../../../src/broker/log/recovery/segment-checkpoint.ts';
import type { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import type { World } from '../world.ts';
import { batchEnds, offline, spoilTransactionIndex } from './damage.ts';
import type { DamagedRange, ReplicaModel } from './replica-model.ts';
import { LOG_DIRS } from './workload.ts';

export interface StoppedReplica {
  readonly world: World;
  readonly disk: MemoryFileSystem;
  /** The partition directory. */
  readonly directory: string;
  readonly model: ReplicaModel;
  readonly isTiered: boolean;
  readonly isGraceful: boolean;
  /** Whether the machine was rebooted after a kill, so that nothing shows that the page cache reached the disk. */
  readonly isRebooted: boolean;
}

const DERIVED = [
  /\.index$/,
  /\.timeindex$/,
  /\.txnindex$/,
  /\.snapshot$/,
  /^leader-epoch/,
  /^\.samsa-checkpoint$/,
  /^partition\.metadata$/,
];

/**
 * Makes a few random changes. Returns the offsets that may be lost, if any.
 * @param lostManifests the probability that the changes include the loss of the manifest
 */
export async function changeStopped(replica: StoppedReplica, lostManifests: number): Promise<DamagedRange | undefined> {
  const { world, disk, directory } = replica;
  const logDirs = LOG_DIRS.map((logDir) => disk.startup.list(logDir).map(({ name }) => name));
  // Leave an interrupted move alone, because it is not known which copy will be used.
  const isAlone = logDirs.flat().filter((name) => /^replica-0($|.*-future$)/.test(name)).length === 1;
  if (!isAlone || !(await disk.exists(`${directory}/partition.metadata`)) || world.chance(0.2)) return undefined;
  let damaged: DamagedRange | undefined;
  await offline(disk, `${directory}/partition.metadata`, async (copy) => {
    const stopped = { ...replica, disk: copy };
    if (world.chance(0.15)) await flipRedundant(stopped);
    // Losing both copies of a fact is outside the fault model.
    const hasManifest = !world.chance(lostManifests) || replica.model.needsManifest;
    if (!hasManifest) await loseManifest(stopped);
    else if (world.chance(0.5)) await spoilAborts(stopped);
    if (world.chance(0.2)) await plantForeignCheckpoint(stopped);
    if (world.chance(0.4)) await tearDerived(stopped);
    if (world.chance(0.25)) damaged = await damageSegment(stopped, hasManifest);
    else if (world.chance(0.3)) await leaveCopy(stopped);
    else if (hasManifest) await restoreMerged(stopped);
    await copy.syncDirectory(directory);
  });
  return damaged;
}

function namesIn({ disk, directory }: Pick<StoppedReplica, 'disk' | 'directory'>, pattern: RegExp): string[] {
  return disk.startup
    .list(directory)
    .flatMap(({ name }) => (pattern.test(name) ? name : []))
    .sort();
}

/** The paths of the `.log` files in a partition directory, oldest first. */
export function segmentPaths(disk: MemoryFileSystem, directory: string): string[] {
  return namesIn({ disk, directory }, /\.log$/).map((name) => `${directory}/${name}`);
}

export function baseOffsetOf(path: string): number {
  return Number.parseInt(basename(path), 10);
}

async function tearDerived(replica: StoppedReplica): Promise<void> {
  const { world, disk, directory, model } = replica;
  const pattern = world.pick([...DERIVED, model.mostLocalStart > model.leastStart ? /\.snapshot$/ : /\.timeindex$/])!;
  // Apache Kafka creates the leader epoch checkpoint empty. A time index that ends after an entry looks valid.
  const length = world.pick(/epoch/.test(pattern.source) ? [-3, 0] : /time/.test(pattern.source) ? [-3, 0, 12] : [-3])!;
  model.hasTornTimeIndexes ||= /time/.test(pattern.source);
  const isRemoved = /snapshot|\.index/.test(pattern.source) && world.chance(0.5);
  // Only the snapshots and the manifest know the open transactions of records that are only in remote storage.
  const localStart = Number.parseInt(namesIn(replica, /\.log$/)[0] ?? '', 10);
  const isListed = new RegExp(`"localStartOffset":${localStart}\\b`).test(manifestOf(replica));
  const isIrreplaceable = model.mostLocalStart > model.leastStart && /snapshot/.test(pattern.source) && !isListed;
  // The files that survive may be older than the lost ones, and must not be taken for them.
  const share = world.pick([0.3, 0.7, 1, 1])!;
  for (const name of isIrreplaceable ? [] : namesIn(replica, pattern).filter(() => world.chance(share))) {
    const path = `${directory}/${name}`;
    model.needsManifest ||= replica.isTiered && name.endsWith('.snapshot');
    world.tell(`${isRemoved ? 'lose' : 'tear'} ${path}`);
    if (isRemoved) await disk.remove(path);
    else await disk.writeFile(path, (await disk.readFile(path)).subarray(0, length), { sync: true });
  }
}

/** Leaves the checkpoint of another log, which ends at the same place but has no producers or transactions. */
async function plantForeignCheckpoint({ world, disk, directory, model }: StoppedReplica): Promise<void> {
  const path = segmentPaths(disk, directory).at(-1);
  if (path === undefined) return;
  const bytes = await disk.readFile(path);
  const position = batchEnds(bytes).at(-1) ?? 0;
  const last = [...batches(bytes.subarray(0, position))].at(-1);
  if (last === undefined) return;
  const other = world.pick(['topic', 'partition', 'last batch'])!;
  world.tell(`leave a checkpoint with another ${other} in ${directory}`);
  const baseOffset = baseOffsetOf(path);
  const empty = Buffer.alloc(0);
  const checkpoint = encodeCheckpoint({
    topicId: other === 'topic' ? world.random.bytes(16).toString('base64url') : model.topicId,
    partition: other === 'partition' ? 1 : 0,
    lastBatch: {
      sizeInBytes: last.sizeInBytes,
      checksum: other === 'last batch' ? ~last.checksum >>> 0 : last.checksum,
    },
    end: { position, offset: last.nextOffset, leaderEpoch: last.partitionLeaderEpoch },
    baseOffset,
    firstTimestamp: -1,
    largest: { timestamp: -1, offset: baseOffset },
    offsets: empty,
    times: empty,
    transactions: empty,
    producers: [],
  });
  await disk.writeFile(`${directory}/.samsa-checkpoint`, checkpoint, { sync: true });
}

async function spoilAborts(replica: StoppedReplica): Promise<void> {
  const { world, disk, directory } = replica;
  const isListed = (name: string): boolean => replica.isGraceful || isListedAsFlushed(replica, baseOffsetOf(name));
  const name = world.pick(namesIn(replica, /\.txnindex$/).filter(isListed));
  if (name === undefined) return;
  world.tell(`spoil ${directory}/${name}`);
  await spoilTransactionIndex(disk, `${directory}/${name}`, world.chance(0.5));
}

/** Makes the topic ID unreadable, which the metadata also has, or changes a byte of the journal, which the page cache makes needless. */
async function flipRedundant({ world, disk, directory, model }: StoppedReplica): Promise<void> {
  const journal = `${dirname(directory)}/.samsa-journal`;
  const path = (await disk.exists(journal)) ? journal : `${directory}/partition.metadata`;
  const bytes = await disk.readFile(path);
  const at = path === journal ? bytes.indexOf('value', world.count(1, 4) * 4096) : bytes.length - 10;
  if (at < 0) return;
  world.tell(`change byte ${at} of ${path}`);
  if (path === journal) {
    // The batch is now only in the page cache, so a power failure may lose it and later ones
    // (docs/concepts/guarantees.md).
    const [value] = /^value \d*/.exec(bytes.toString('latin1', at, at + 16)) ?? ['value'];
    const batch = model.batches.find((each) => each.bytes.includes(value));
    model.flushedTo = Math.min(model.flushedTo, batch?.baseOffset ?? model.end);
  }
  bytes[at] = 0x21;
  await disk.writeFile(path, bytes, { sync: true });
}

/** As after a hand-over from Apache Kafka. Only Kafka's own files then describe the log. */
async function loseManifest(replica: StoppedReplica): Promise<void> {
  const { world, disk, directory, model } = replica;
  model.leastStart = Math.min(model.leastStart, model.exportedStart);
  // Just after a change to compaction, nothing else tells a lost write from a gap (docs/concepts/guarantees.md).
  if (model.isCompacted && manifestOf(replica).includes('"mayHaveGaps":false')) {
    for (const path of segmentPaths(disk, directory).slice(0, -1)) {
      const file = await disk.open(path);
      await file.sync().finally(() => file.close());
    }
  }
  for (const name of namesIn(replica, /^\.samsa-manifest/)) {
    world.tell(`lose ${directory}/${name}`);
    const path = `${directory}/${name}`;
    await (world.chance(0.8) ? disk.remove(path) : disk.writeFile(path, 'corrupt', { sync: true }));
  }
  // Without the first index, startup validates the whole log against those files.
  const [index] = namesIn(replica, /\.index$/);
  if (index !== undefined && world.chance(0.3)) await disk.remove(`${directory}/${index}`);
}

/** Takes the first of two copies that `restoreMerged` combines. */
export function copySegments(replica: Pick<StoppedReplica, 'disk' | 'directory' | 'model'>): void {
  const { disk, directory, model } = replica;
  for (const name of namesIn(replica, /^\d+\.\w+$/)) {
    model.earlierFiles.set(name, disk.startup.readFile(`${directory}/${name}`)!);
  }
}

/** Brings back the segments that compaction has merged into others, as a second copy without `--delete` does. */
async function restoreMerged({ world, disk, directory, model, isGraceful }: StoppedReplica): Promise<void> {
  if (!isGraceful || model.earlierDamage.length > 0) return;
  const paths = segmentPaths(disk, directory).filter((path) => disk.startup.stat(path).size > 0);
  for (const path of paths.slice(0, -1)) {
    const { nextOffset } = [...batches(await disk.readFile(path))].at(-1)!;
    for (const [name, bytes] of model.earlierFiles) {
      if (baseOffsetOf(name) <= baseOffsetOf(path) || baseOffsetOf(name) >= nextOffset) continue;
      world.tell(`restore ${directory}/${name}`);
      await disk.replaceFile(`${directory}/${name}`, bytes);
    }
  }
}

/** Copies the log to where an earlier move could have left it. */
async function leaveCopy(replica: StoppedReplica): Promise<void> {
  const { world, disk, directory } = replica;
  const logDir = world.pick(LOG_DIRS)!;
  const isFuture = logDir === dirname(directory) || world.chance(0.5);
  const to = `${logDir}/${basename(directory)}${isFuture ? `.${world.random.bytes(16).toString('hex')}-future` : ''}`;
  world.tell(`leave a copy in ${to}`);
  replica.model.mayHaveOldCopy = true;
  await disk.makeDirectory(to);
  for (const name of namesIn(replica, /./)) {
    await disk.replaceFile(`${to}/${name}`, await disk.readFile(`${directory}/${name}`));
  }
  await disk.syncDirectory(logDir);
}

async function damageSegment(replica: StoppedReplica, hasManifest: boolean): Promise<DamagedRange | undefined> {
  const { world, disk, directory, model, isGraceful, isRebooted } = replica;
  const names = namesIn(replica, /\.log$/);
  const name = world.chance(0.4) ? names.at(-1) : world.pick(names);
  // Without a manifest, the only segment's name is also the only record of where the log starts.
  if (name === undefined || (names.length === 1 && !hasManifest)) return undefined;
  const path = `${directory}/${name}`;
  const bytes = await disk.readFile(path);
  const ends = batchEnds(bytes);
  const batch = world.pick([...batches(bytes.subarray(0, ends.at(-1) ?? 0))]);
  if (batch === undefined) return undefined;
  const { start, sizeInBytes, baseOffset: from, nextOffset: to } = batch;
  const next = names[names.indexOf(name) + 1];
  const segmentEnd = next === undefined ? model.end : Number.parseInt(next, 10);
  const isLast = next === undefined && start + sizeInBytes === ends.at(-1);
  // Only the flushed offset of a graceful shutdown can contradict the last batch's offset.
  const mayShift = !isLast || isGraceful;
  const damage = world.pick(['lose', 'shorten', 'payload', 'length', ...(mayShift ? ['offset'] : [])])!;
  world.tell(`damage ${path} at offset ${from}: ${damage}`);
  if (damage === 'lose') await disk.remove(path);
  else if (damage === 'shorten') {
    await disk.writeFile(path, bytes.subarray(0, start + world.pick([0, 30, sizeInBytes - 1])!), { sync: true });
  } else {
    bytes[start + (damage === 'offset' ? 6 : damage === 'length' ? 10 : sizeInBytes - 2)]! ^= 0x40;
    await disk.writeFile(path, bytes, { sync: true });
  }
  // A missing index makes startup validate the segment. Otherwise, the damage is left to readers and the scrub.
  // So does a replay of the producer state, if the later snapshots are missing.
  if ((damage === 'payload' || damage === 'length') && !isLast && from >= model.mostStart && world.chance(0.3)) {
    for (const snapshot of namesIn(replica, /\.snapshot$/)) {
      if (baseOffsetOf(snapshot) > from) await disk.remove(`${directory}/${snapshot}`);
    }
  } else if (!isLast || damage === 'payload') await disk.remove(path.replace(/\.log$/, '.index'));
  // In the same way, startup validates all of the active segment only if it has no checkpoint.
  if (next === undefined && damage !== 'lose' && damage !== 'shorten') {
    await disk.remove(`${directory}/.samsa-checkpoint`);
  }
  // The limits are those of docs/maintainers/storage.md.
  const baseOffset = Number.parseInt(name, 10);
  const isFlushed = !isRebooted || (next !== undefined && isListedAsFlushed(replica, baseOffset));
  // An upload first flushes the producer snapshot at the segment's end.
  const isCopied = replica.isTiered && next !== undefined && hasSnapshot(disk, `${directory}/${next}`);
  return {
    ...(isCopied && world.chance(0.7) && { copiedUntil: segmentEnd }),
    from: damage === 'lose' ? baseOffset : from,
    to: !isFlushed ? model.end : damage === 'lose' || damage === 'shorten' ? segmentEnd : to,
    isReported: isFlushed && hasManifest && !model.hadFullDisk && (isGraceful || segmentEnd < model.writtenTo),
    // The batch also becomes the last one once recovery has cut the unflushed segments after it.
    needsCleanStart: damage === 'offset' && (isLast || (!isFlushed && start + sizeInBytes === ends.at(-1))),
  };
}

/** Whether the segment at `path` has a valid producer snapshot at its base offset. */
export function hasSnapshot(disk: MemoryFileSystem, path: string): boolean {
  const bytes = disk.startup.readFile(path.replace(/\.log$/, '.snapshot'));
  return bytes !== null && decodeProducerSnapshot(bytes) !== undefined;
}

function isListedAsFlushed(replica: StoppedReplica, baseOffset: number): boolean {
  return new RegExp(`\\[${baseOffset},[1-9]`).test(manifestOf(replica));
}

function manifestOf({ disk, directory }: StoppedReplica): string {
  return String(disk.startup.readFile(`${directory}/.samsa-manifest`));
}
