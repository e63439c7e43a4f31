import { EventEmitter, once } from 'node:events';
import { DiskWrites } from '../../../src/broker/log/appends/disk-writes.ts';
import type { File } from '../../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

type Operation = 'write' | 'sync' | 'read';

/** Holds back the writes to open files, their flushes or their reads, until they are let through. */
export class HeldFileSystem extends MemoryFileSystem {
  readonly #events = new EventEmitter();
  #held: Operation | undefined;
  #heldPaths = /^/;

  /** Holds back an operation on the files that match; resolves when there is one that is held back. */
  async hold(operation: Operation, paths = /^/): Promise<void> {
    this.#held = operation;
    this.#heldPaths = paths;
    await once(this.#events, 'held');
  }

  /** Lets later operations through. The held ones wait for `release`. */
  holdNoMore(): void {
    this.#held = undefined;
  }

  release(): void {
    this.holdNoMore();
    this.#events.emit('released');
  }

  override async open(path: string, options?: { readonly create?: boolean }): Promise<File> {
    const file = await super.open(path, options);
    return {
      ...file,
      write: async (buffers, position) => {
        await this.#pass('write', path);
        await file.write(buffers, position);
      },
      readNow: (...what) => (this.#held === 'read' ? 0 : file.readNow(...what)),
      read: async (...what) => {
        await this.#pass('read', path);
        return file.read(...what);
      },
      sync: async () => {
        await this.#pass('sync', path);
        await file.sync();
      },
    };
  }

  async #pass(operation: Operation, path: string): Promise<void> {
    if (this.#held !== operation || !this.#heldPaths.test(path)) return;
    const released = once(this.#events, 'released');
    this.#events.emit('held');
    await released;
  }
}

/** Sends every write through the thread pool: others go on meanwhile. */
export class PooledWrites extends DiskWrites {
  constructor() {
    super(new SimulatedClock());
  }

  override mayBlock(): boolean {
    return false;
  }
}
