import { join } from 'node:path';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import type { Random } from '../../common/platform/random.ts';
import { checkpointName, parseCheckpoint } from './checkpoint.ts';
import type { OffsetAndEpoch } from './messages.ts';

/** A snapshot that is still being written. It becomes a valid snapshot only when `freeze` is called. */
export interface PartialSnapshot {
  readonly id: OffsetAndEpoch;
  readonly size: number;
  append(bytes: Buffer): Promise<void>;
  /**
   * Syncs the snapshot to disk and renames it to its final name.
   * @param isDownload verifies it first, and rejects if it is corrupt
   */
  freeze(isDownload?: boolean): Promise<void>;
  abandon(): Promise<void>;
}

/** Storage for snapshots. Production code uses a directory, and simulations use an in-memory implementation. */
export interface SnapshotStore {
  /** The complete snapshots, oldest first. */
  readonly ids: readonly OffsetAndEpoch[];
  create(id: OffsetAndEpoch): Promise<PartialSnapshot>;
  size(id: OffsetAndEpoch): Promise<number>;
  read(id: OffsetAndEpoch, position: number, length: number): Promise<Buffer>;
  remove(id: OffsetAndEpoch): Promise<void>;
}

const NAME = /^(\d{20})-(\d{10})\.checkpoint$/;
const PARTIAL = /^\d{20}-\d{10}-?\d*\.checkpoint\.part$/;
/** Matches a snapshot that Apache Kafka has renamed in preparation for deleting it. */
const DELETED = /^\d{20}-\d{10}\.checkpoint\.deleted$/;

/** Whether a file name belongs to a snapshot, including one that is still being written or deleted. */
export function isSnapshotFile(name: string): boolean {
  return [NAME, PARTIAL, DELETED].some((pattern) => pattern.test(name));
}

export function sameSnapshot(a: OffsetAndEpoch, b: OffsetAndEpoch): boolean {
  return a.endOffset === b.endOffset && a.epoch === b.epoch;
}

/** Metadata log snapshots, stored as Kafka's `.checkpoint` files next to the segments. */
export class SnapshotFiles implements SnapshotStore {
  readonly #fs: FileSystem;
  readonly #directory: string;
  readonly #random: Random;
  #ids: OffsetAndEpoch[];

  private constructor(fs: FileSystem, directory: string, random: Random, ids: OffsetAndEpoch[]) {
    this.#fs = fs;
    this.#directory = directory;
    this.#random = random;
    this.#ids = ids;
  }

  /**
   * Opens the snapshot directory. Removes incomplete snapshots, as well as snapshots whose deletion was interrupted by
   * a crash.
   */
  static async open(fs: FileSystem, directory: string, random: Random): Promise<SnapshotFiles> {
    const names = fs.startup.list(directory).map(({ name }) => name);
    for (const name of names) {
      if (PARTIAL.test(name) || DELETED.test(name)) await fs.remove(join(directory, name));
    }
    const ids = names.flatMap((name) => {
      const match = NAME.exec(name);
      return match === null ? [] : [{ endOffset: Number(match[1]), epoch: Number(match[2]) }];
    });
    return new SnapshotFiles(fs, directory, random, ids.sort(byOffset));
  }

  get ids(): readonly OffsetAndEpoch[] {
    return this.#ids;
  }

  async create(id: OffsetAndEpoch): Promise<PartialSnapshot> {
    const name = checkpointName(id.endOffset, id.epoch);
    const unique = this.#random.bytes(6).readUIntBE(0, 6);
    const path = join(this.#directory, `${name.replace('.checkpoint', '')}-${unique}.checkpoint.part`);
    const fs = this.#fs;
    const file = await fs.open(path, { create: true });
    let size = 0;

    return {
      id,
      get size() {
        return size;
      },
      append: async (bytes) => {
        await file.write([bytes], size);
        size += bytes.length;
      },
      freeze: async (isDownload = false) => {
        await file.sync();
        await file.close();
        if (isDownload) parseCheckpoint(await fs.readFile(file.path), `the leader's ${name}`);
        await fs.rename(file.path, this.#path(id));
        await fs.syncDirectory(this.#directory);
        this.#ids = [...this.#ids.filter((known) => !sameSnapshot(known, id)), id].sort(byOffset);
      },
      abandon: async () => {
        await file.close();
        await fs.remove(file.path);
      },
    };
  }

  async size(id: OffsetAndEpoch): Promise<number> {
    return (await this.#fs.stat(this.#path(id))).size;
  }

  async read(id: OffsetAndEpoch, position: number, length: number): Promise<Buffer> {
    // Open the file read-only, because Apache Kafka removes write permission from its snapshot files.
    const file = await this.#fs.open(this.#path(id), { readOnly: true });
    try {
      const buffer = Buffer.allocUnsafe(length);
      return buffer.subarray(0, await file.read(buffer, 0, length, position));
    } finally {
      await file.close();
    }
  }

  async remove(id: OffsetAndEpoch): Promise<void> {
    this.#ids = this.#ids.filter((known) => !sameSnapshot(known, id));
    await this.#fs.remove(this.#path(id));
  }

  #path({ endOffset, epoch }: OffsetAndEpoch): string {
    return join(this.#directory, checkpointName(endOffset, epoch));
  }
}

function byOffset(a: OffsetAndEpoch, b: OffsetAndEpoch): number {
  return a.endOffset - b.endOffset || a.epoch - b.epoch;
}
