import { Ring } from '../../../common/collections/ring.ts';
import type { File } from '../../../common/platform/files/file-system.ts';

interface Handle {
  readonly file: File;
  readonly owner: SharedFile;
  uses: number;
  wasUsed: boolean;
  /** Whether the file should be closed as soon as it is no longer in use. */
  isDoomed: boolean;
}

/**
 * Limits the number of open `.log` files across all logs, so that they cannot use up the descriptors.
 * Files are opened on demand. At the limit, a file that was not used recently is flushed and closed (second-chance
 * eviction). If all files are in use, the next open waits.
 */
export class OpenFiles {
  readonly #maxFiles: number;
  /** The number of open files, including those that are being opened or closed. */
  #count = 0;
  #busy = 0;
  readonly #handles = new Set<Handle>();
  readonly #waiting = new Ring<() => void>();

  constructor(maxFiles: number) {
    this.#maxFiles = Math.max(maxFiles, 1);
  }

  get count(): number {
    return this.#count;
  }

  /**
   * @internal Opens a file. `adopt` is called as soon as the file is open, and must return the number of callers that
   * are waiting to use it.
   */
  async open(owner: SharedFile, open: () => Promise<File>, adopt: (handle: Handle) => number): Promise<Handle> {
    await this.#acquireSlot();
    try {
      const handle: Handle = { file: await open(), owner, uses: 0, wasUsed: true, isDoomed: false };
      handle.uses = adopt(handle);
      this.#handles.add(handle);
      if (handle.uses > 0) this.#busy++;
      return handle;
    } catch (error) {
      this.#count--;
      this.#wakeOne();
      throw error;
    }
  }

  /** @internal */
  begin(handle: Handle): void {
    if (handle.uses++ === 0) this.#busy++;
    handle.wasUsed = true;
  }

  /** @internal */
  end(handle: Handle): void {
    if (--handle.uses > 0) return;
    if (handle.isDoomed) {
      void this.#close(handle);
      return;
    }
    this.#busy--;
    this.#wakeOne();
  }

  /** @internal Closes a file immediately if it is idle, or otherwise as soon as it is no longer in use. */
  async discard(handle: Handle): Promise<void> {
    if (handle.isDoomed) return;
    handle.isDoomed = true;
    this.#handles.delete(handle);
    if (handle.uses === 0) await this.#close(handle);
    // The handle was removed from `#handles`, so it no longer counts towards `#busy`.
    else this.#busy--;
  }

  /** Closes a file that is not in use. Returns false if there is none. */
  async closeIdle(): Promise<boolean> {
    const idle = this.#idlest();
    if (idle === undefined) return false;
    await this.#evict(idle);
    this.#count--;
    this.#wakeOne();
    return true;
  }

  /** Resolves when another file may be opened, closing an idle file if the limit is reached. */
  async #acquireSlot(): Promise<void> {
    while (this.#count >= this.#maxFiles) {
      const idle = this.#idlest();
      if (idle !== undefined) return this.#evict(idle);
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    this.#count++;
  }

  /** Flushes and closes an idle file. Its slot stays taken. */
  async #evict(idle: Handle): Promise<void> {
    idle.isDoomed = true;
    this.#handles.delete(idle);
    await idle.owner.evict(idle);
    await closeFile(idle);
  }

  #idlest(): Handle | undefined {
    for (const handle of this.#handles) {
      if (this.#busy >= this.#handles.size) return undefined;
      if (handle.uses === 0 && !handle.wasUsed) return handle;
      // Give the file a second chance: move it to the end of the queue, so that it is evicted only if it is still
      // unused on the next pass.
      handle.wasUsed = false;
      this.#handles.delete(handle);
      this.#handles.add(handle);
    }
    return undefined;
  }

  async #close(handle: Handle): Promise<void> {
    await closeFile(handle);
    this.#count--;
    this.#wakeOne();
  }

  #wakeOne(): void {
    this.#waiting.shift()?.();
  }
}

/** Closes a file, ignoring errors. Only a flush shows reliably whether a write has failed. */
function closeFile({ file }: Handle): Promise<void> {
  return file.close().catch(() => {});
}

/** A file that is opened on demand and stays open until it is evicted. */
export class SharedFile {
  readonly #files: OpenFiles;
  readonly #open: () => Promise<File>;
  #handle: Handle | undefined;
  #opening: Promise<Handle> | undefined;
  /** The number of callers that are waiting for the file to be opened. */
  #claims = 0;
  /** Whether the file has changed since its last flush began. */
  #isDirty = false;
  /** The flush of the last eviction. If it has failed, so does every later use. */
  #evicted: Promise<void> | undefined;

  constructor(files: OpenFiles, open: () => Promise<File>) {
    this.#files = files;
    this.#open = open;
  }

  /** The open file, for synchronous use; `undefined` if it is not open. */
  get current(): File | undefined {
    if (this.#handle === undefined) return undefined;
    this.#handle.wasUsed = true;
    return this.#handle.file;
  }

  /** Opens the file if necessary, and keeps it open until `run` has finished. */
  async use<T>(run: (file: File) => Promise<T>): Promise<T> {
    const handle = await this.#begin();
    try {
      return await run(handle.file);
    } finally {
      this.#files.end(handle);
    }
  }

  /** Call this after each change, before the file can be evicted. */
  markDirty(): void {
    this.#isDirty = true;
  }

  sync(): Promise<void> {
    return this.use((file) => {
      this.#isDirty = false;
      return file.sync();
    });
  }

  /** @internal Flushes a changed file, because Linux may forget a failed write once the file is closed. Never rejects. */
  async evict(handle: Handle): Promise<void> {
    this.#forget(handle);
    if (!this.#isDirty) return;
    this.#isDirty = false;
    this.#evicted = handle.file.sync();
    await this.#evicted.catch(() => {});
  }

  /** Closes the file once its current users finish. The next use reopens it. */
  async close(): Promise<void> {
    const handle = this.#handle ?? (await this.#opening?.catch(() => undefined));
    if (handle === undefined) return;
    this.#forget(handle);
    await this.#files.discard(handle);
  }

  #forget(handle: Handle): void {
    if (this.#handle === handle) this.#handle = undefined;
  }

  #begin(): Handle | Promise<Handle> {
    if (this.#handle !== undefined) {
      this.#files.begin(this.#handle);
      return this.#handle;
    }
    this.#claims++;
    this.#opening ??= this.#start();
    return this.#opening;
  }

  async #start(): Promise<Handle> {
    try {
      if (this.#evicted !== undefined) await this.#evicted;
      return await this.#files.open(this, this.#open, (handle) => {
        const claims = this.#claims;
        this.#claims = 0;
        this.#handle = handle;
        // Clear the promise so that later callers do not reuse it, because the file may have been closed again by then.
        this.#opening = undefined;
        return claims;
      });
    } catch (error) {
      this.#claims = 0;
      this.#opening = undefined;
      throw error;
    }
  }
}
