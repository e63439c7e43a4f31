import type {
  DiskFlusher,
  DiskSpace,
  File,
  FileSystem,
  OpenOptions,
} from '../../../common/platform/files/file-system.ts';
import { FileSystemLayer } from '../../../common/platform/files/file-system-layer.ts';
import { isOutOfSpace, type DiskSpace as WatchedSpace } from './disk-space.ts';
import type { DiskActivity, DiskStalls } from './disk-stalls.ts';

/** The reserves of disk space, by log directory. */
type Reserves = ReadonlyMap<string, Pick<WatchedSpace, 'hasReserve' | 'freeSpaceFor'>>;

/** How the writes to one file get space on a full disk. */
interface Space {
  readonly hasReserve: () => boolean;
  readonly with: <T>(write: () => Promise<T>) => Promise<T>;
}

/**
 * Reports a node's writes and flushes to `DiskStalls`. Removals are not reported, because removing a large directory is
 * a single operation that may take long on a healthy disk.
 *
 * A write that finds the disk full is repeated for as long as space can be freed for it. A flush is never repeated,
 * because Linux discards what it has failed to flush.
 */
export class WatchedFileSystem extends FileSystemLayer {
  readonly #stalls: DiskStalls;
  readonly #reserves: Reserves;
  readonly #lastSpaces = new Map<string, DiskSpace>();

  constructor(below: FileSystem, stalls: DiskStalls, reserves: Reserves = new Map()) {
    super(below);
    this.#stalls = stalls;
    this.#reserves = reserves;
  }

  protected access<T>(path: string, operation: (path: string) => Promise<T>): Promise<T> {
    return operation(path);
  }

  protected accessSync<T>(path: string, operation: (path: string) => T): T {
    return operation(path);
  }

  override async open(path: string, options?: OpenOptions): Promise<File> {
    const file = await this.#write(
      path,
      this.#withSpace(path, () => this.below.open(path, options)),
    );
    const activity = this.#stalls.activityAt(path);
    if (activity === undefined) return file;
    return new WatchedFile(file, activity, options?.durable === true, {
      hasReserve: () => this.#reserves.get(activity.directory)?.hasReserve === true,
      with: (write) => this.#withSpace(path, write),
    });
  }

  override writeFile(path: string, data: Buffer | string, options?: { readonly sync?: boolean }): Promise<void> {
    const writing = this.#withSpace(path, () => this.below.writeFile(path, data, options));
    return options?.sync === true ? this.#flush(path, writing) : this.#write(path, writing);
  }

  override replaceFile(path: string, data: Buffer | string): Promise<void> {
    return this.#flush(
      path,
      this.#withSpace(path, () => this.below.replaceFile(path, data)),
    );
  }

  override makeDirectory(path: string): Promise<void> {
    return this.#write(
      path,
      this.#withSpace(path, () => this.below.makeDirectory(path)),
    );
  }

  rename(from: string, to: string, timeoutMs?: number): Promise<void> {
    return this.#write(to, this.below.rename(from, to, timeoutMs));
  }

  override syncDirectory(path: string): Promise<void> {
    return this.#flush(path, this.below.syncDirectory(path));
  }

  override async diskFlusher(directory: string): Promise<DiskFlusher | undefined> {
    const flusher = await this.below.diskFlusher(directory);
    return flusher && { flush: () => this.#flush(directory, flusher.flush()), close: () => flusher.close() };
  }

  /**
   * Returns the last result during a stall, even to a call that is already waiting. Hung operations may occupy the whole
   * thread pool, and the metrics and DescribeLogDirs must still respond.
   */
  override async space(path: string): Promise<DiskSpace> {
    const last = this.#lastSpaces.get(path);
    if (last !== undefined && this.#stalls.isStalled) return last;

    let unsubscribe = (): void => {};
    const space = await new Promise<DiskSpace>((resolve, reject) => {
      if (last !== undefined) unsubscribe = this.#stalls.onStall(() => resolve(last));
      this.below.space(path).then(resolve, reject);
    }).finally(() => unsubscribe());
    this.#lastSpaces.set(path, space);
    return space;
  }

  #withSpace<T>(path: string, write: () => Promise<T>): Promise<T> {
    return write().catch(async (error: unknown) => {
      const directory = isOutOfSpace(error) ? this.#stalls.activityAt(path)?.directory : undefined;
      if (directory === undefined || !(await this.#reserves.get(directory)?.freeSpaceFor(path))) throw error;
      return this.#withSpace(path, write);
    });
  }

  #write<T>(path: string, writing: Promise<T>): Promise<T> {
    return this.#stalls.activityAt(path)?.write(writing) ?? writing;
  }

  #flush(path: string, flushing: Promise<void>): Promise<void> {
    return this.#stalls.activityAt(path)?.flush(flushing) ?? flushing;
  }
}

class WatchedFile implements File {
  readonly #file: File;
  readonly #activity: DiskActivity;
  readonly #isDurable: boolean;
  readonly #space: Space;

  constructor(file: File, activity: DiskActivity, isDurable: boolean, space: Space) {
    this.#file = file;
    this.#activity = activity;
    this.#isDurable = isDurable;
    this.#space = space;
  }

  get path(): string {
    return this.#file.path;
  }

  get isSendable(): boolean {
    return this.#file.isSendable;
  }

  size(): Promise<number> {
    return this.#file.size();
  }

  read(buffer: Buffer, bufferOffset: number, length: number, position: number): Promise<number> {
    return this.#file.read(buffer, bufferOffset, length, position);
  }

  readNow(buffer: Buffer, position: number): number {
    return this.#file.readNow(buffer, position);
  }

  sendNow(socket: number, position: number, bytes: number): number {
    return this.#file.sendNow(socket, position, bytes);
  }

  write(buffers: readonly Buffer[], position: number): Promise<void> {
    const writing = this.#space.with(() => this.#file.write(buffers, position));
    return this.#isDurable ? this.#activity.flush(writing) : this.#activity.write(writing, sizeOf(buffers));
  }

  writeSync(buffers: readonly Buffer[], position: number): ReturnType<File['writeSync']> {
    try {
      if (this.#activity.isSlow || this.#file.writeSync(buffers, position) === 'suspended') return 'suspended';
    } catch (error) {
      // The caller repeats it with `write`, which can wait for space.
      if (isOutOfSpace(error) && this.#space.hasReserve()) return 'suspended';
      throw error;
    }
    this.#activity.wrote(sizeOf(buffers));
  }

  truncate(size: number): Promise<void> {
    return this.#activity.write(this.#file.truncate(size));
  }

  sync(): Promise<void> {
    return this.#activity.flush(this.#file.sync());
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

function sizeOf(buffers: readonly Buffer[]): number {
  let bytes = 0;
  for (const { length } of buffers) bytes += length;
  return bytes;
}
