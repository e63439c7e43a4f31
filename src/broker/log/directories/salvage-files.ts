/**
 * A salvage file holds bytes that have left a log for any reason other than retention or compaction (ADR 0085). It is
 * stored in the log directory, so that it is not affected when its log is moved, deleted or re-created. Its name is
 * `OFFSET.TOPIC_ID.PARTITION.KIND.log.salvage`, because a topic's name could be too long.
 */

import { basename, dirname } from 'node:path';
import type { PartitionId } from '../../../../protocol/topic-partition.ts';
import { Mutex } from '../../../common/async/mutex.ts';
import type { File, FileSystem } from '../../../common/platform/files/file-system.ts';
import { DAMAGED_JOURNAL_FILE } from '../journal/format.ts';
import { copyFile, writing } from '../recovery/salvage.ts';
import { isOutOfSpace } from './disk-space.ts';
import { isSalvage, OLD_LOSS_MARKER, SALVAGE_NAME, segmentFileName } from './file-names.ts';

/**
 * A `spare` file is a precaution, and expires. A `lost` one may have the only copy of acknowledged records, so only the
 * operator deletes it. So may the journal entries of a missing log, whose kind is the base offset of the segment and
 * the position at which they belong.
 */
export type SalvageKind = 'spare' | 'lost' | `${number}.${number}`;

export interface SalvageFile {
  readonly path: string;
  readonly offset: number;
  /** Undefined for a corrupt journal, and for records that an earlier version has saved without their log. */
  readonly owner: PartitionId | undefined;
  readonly kind: SalvageKind;
}

export interface SalvageContent {
  readonly offset: number;
  readonly write: (file: File) => Promise<unknown>;
}

export function salvageName(offset: number, owner: PartitionId | undefined, kind: SalvageKind): string {
  const middle = owner === undefined ? '.' : `.${ownerKey(owner)}.${kind}.`;
  return `${segmentFileName(offset, '.log').replace('.', middle)}.salvage`;
}

export function ownerKey(owner: PartitionId | undefined): string {
  return owner === undefined ? '' : `${owner.topicId}.${owner.partition}`;
}

export function isJournalRun({ kind }: SalvageFile): boolean {
  return kind !== 'spare' && kind !== 'lost';
}

/** Saves, lists and deletes the salvage files of one directory. New and renamed files are durable on return. */
export class SalvageFiles {
  readonly #fs: FileSystem;
  readonly #directory: string;
  readonly #byOwner = new Map<string, readonly SalvageFile[]>();
  /** Files without an owner could be given the same name by two migrations. */
  readonly #migrations = new Mutex();

  constructor(fs: FileSystem, directory: string) {
    this.#fs = fs;
    this.#directory = directory;
  }

  load(): this {
    for (const { name } of this.#fs.startup.list(this.#directory)) {
      if (isSalvage(name) || name.startsWith(DAMAGED_JOURNAL_FILE)) this.#add(name);
    }
    return this;
  }

  get all(): SalvageFile[] {
    return [...this.#byOwner.values()].flat();
  }

  of(owner: PartitionId | undefined): readonly SalvageFile[] {
    return this.#byOwner.get(ownerKey(owner)) ?? [];
  }

  /**
   * Writes one file per content, and returns their paths. On a full disk, it leaves none of them.
   * @param isLoss marks them as lost once all are complete, along with the owner's earlier spare files
   */
  async save(owner: PartitionId, contents: readonly SalvageContent[], isLoss = false): Promise<string[]> {
    const earlier = this.of(owner).filter(({ kind }) => kind === 'spare');
    const saved: SalvageFile[] = [];
    try {
      for (const { offset, write } of contents) {
        const name = await this.#unused(salvageName(offset, owner, 'spare'));
        await writing(this.#fs, this.#pathOf(name), write).finally(() => saved.push(this.#add(name)));
      }
    } catch (error) {
      if (isOutOfSpace(error)) for (const file of saved) await this.remove(file);
      throw error;
    }

    if (isLoss) {
      await this.mark(earlier, 'lost');
      return this.mark(saved, 'lost');
    }
    await this.#fs.syncDirectory(this.#directory);
    return saved.map(({ path }) => path);
  }

  /** Writes the file `name`, which replaces what an interrupted attempt has left. */
  async overwrite(name: string, bytes: Buffer): Promise<string> {
    await this.#fs.writeFile(this.#pathOf(name), bytes, { sync: true });
    await this.#fs.syncDirectory(this.#directory);
    return this.#add(name).path;
  }

  /** Changes the kind of the files that still exist, and returns their new paths. */
  async mark(files: readonly SalvageFile[], kind: SalvageKind): Promise<string[]> {
    const paths: string[] = [];
    for (const file of files) {
      if (!(await this.#fs.exists(file.path))) continue;
      paths.push(await this.moveIn(file.path, salvageName(file.offset, file.owner, kind)));
      this.#forget(file);
    }
    return paths;
  }

  /**
   * Turns an existing file into a salvage file, and returns its new path. A file in another directory is copied unless
   * the disk is full, because a power failure during such a rename can leave it in neither.
   */
  async moveIn(from: string, preferredName: string): Promise<string> {
    const fs = this.#fs;
    const name = await this.#unused(preferredName);
    const path = this.#pathOf(name);
    const isBeside = from === this.#pathOf(basename(from));
    try {
      await (isBeside ? fs.rename(from, path) : copyFile(fs, from, path));
    } catch (error) {
      if (isBeside || !isOutOfSpace(error)) throw error;
      await fs.remove(path);
      await fs.rename(from, path);
    }
    this.#add(name);
    await fs.syncDirectory(this.#directory);

    if (!isBeside) {
      await fs.remove(from);
      await fs.syncDirectory(dirname(from));
    }
    return path;
  }

  /**
   * Takes the files that earlier versions saved in a partition directory, where a marker made all of them lost.
   * @param names the files in that directory
   * @param owner undefined if the log is being removed, in which case its spare files go with it
   */
  async migrate(directory: string, names: readonly string[], owner?: PartitionId): Promise<void> {
    const isLoss = names.includes(OLD_LOSS_MARKER);
    if (!isLoss && owner === undefined) return;
    for (const name of names.filter((each) => /^\d+\.log\.salvage/.test(each) && isSalvage(each))) {
      const migrated = salvageName(Number.parseInt(name, 10), owner, isLoss ? 'lost' : 'spare');
      await this.#migrations.run(() => this.moveIn(`${directory}/${name}`, migrated));
    }
    if (isLoss) await this.#fs.remove(`${directory}/${OLD_LOSS_MARKER}`);
  }

  /**
   * Forgets the files that the operator has deleted, and deletes the spare ones that have expired. Returns their paths.
   */
  async expire(hasExpired: (owner: PartitionId, modifiedMs: number) => Promise<boolean>): Promise<string[]> {
    const expired: string[] = [];
    for (const file of this.all) {
      const { path, owner, kind } = file;
      if (!(await this.#fs.exists(path))) this.#forget(file);
      else if (kind === 'spare' && (await hasExpired(owner!, (await this.#fs.stat(path)).modifiedMs))) {
        await this.remove(file);
        expired.push(path);
      }
    }
    return expired;
  }

  async remove(file: SalvageFile): Promise<void> {
    await this.#fs.remove(file.path);
    this.#forget(file);
  }

  #add(name: string): SalvageFile {
    const [, offset = 0, topicId, partition, kind = 'lost'] = SALVAGE_NAME.exec(name) ?? [];
    const owner = topicId === undefined ? undefined : { topicId, partition: Number(partition) };
    const file = { path: this.#pathOf(name), offset: Number(offset), owner, kind: kind as SalvageKind };
    this.#byOwner.set(ownerKey(owner), [...this.of(owner).filter(({ path }) => path !== file.path), file]);
    return file;
  }

  #forget(file: SalvageFile): void {
    const others = this.of(file.owner).filter((each) => each !== file);
    if (others.length > 0) this.#byOwner.set(ownerKey(file.owner), others);
    else this.#byOwner.delete(ownerKey(file.owner));
  }

  /** Adds a number to the name if it is taken. */
  async #unused(first: string): Promise<string> {
    let name = first;
    for (let count = 2; await this.#fs.exists(this.#pathOf(name)); count++) name = `${first}-${count}`;
    return name;
  }

  #pathOf(name: string): string {
    return `${this.#directory}/${name}`;
  }
}
