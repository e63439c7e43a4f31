import type { DiskFlusher, FileSystem } from './file-system.ts';

/**
 * A batch of writes that are flushed together. After `begin`, write files without `sync` or replace them with
 * `replaceFile`. All of them are durable when `flush` returns.
 */
export class WriteBatch {
  readonly #fs: FileSystem;
  readonly #disk: DiskFlusher;
  /** The paths of files with a pending replacement. */
  readonly #replaced: string[] = [];

  /**
   * Starts a batch, which the caller must `close`. It detects only the write errors that occur from now on. Returns
   * `undefined` if the disk cannot be flushed as a whole, in which case each file must be flushed individually.
   */
  static async begin(fs: FileSystem, directory: string): Promise<WriteBatch | undefined> {
    const disk = await fs.diskFlusher(directory);
    return disk === undefined ? undefined : new WriteBatch(fs, disk);
  }

  private constructor(fs: FileSystem, disk: DiskFlusher) {
    this.#fs = fs;
    this.#disk = disk;
  }

  /** Like `FileSystem.replaceFile`, but the file keeps its old content until `flush`. */
  async replaceFile(path: string, data: string): Promise<void> {
    await this.#fs.writeFile(temporaryOf(path), data);
    this.#replaced.push(path);
  }

  async flush(): Promise<void> {
    await this.#disk.flush();
    if (this.#replaced.length === 0) return;
    // Rename only after flushing, because a new file must be durable before it replaces the old one.
    await Promise.all(this.#replaced.map((path) => this.#fs.rename(temporaryOf(path), path)));
    await this.#disk.flush();
  }

  close(): Promise<void> {
    return this.#disk.close();
  }
}

function temporaryOf(path: string): string {
  return `${path}.tmp`;
}
