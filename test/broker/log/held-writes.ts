import { EventEmitter, once } from 'node:events';
import { DiskWrites } from '../../../src/broker/log/appends/disk-writes.ts';
import type { File } from '../../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

type Operation = 'write' | 'sync' | 'read';

/** A file system that can block writes, flushes or reads on open files until the test releases them. */
export class HeldFileSystem extends MemoryFileSystem {
  readonly #events = new EventEmitter();
  #held: Operation | undefined;
  #heldPaths = /^/;

  /**
   * Starts blocking the given operation on files whose path matches `paths`. Resolves as soon as a call has been
   * blocked.
   */
  async hold(operation: Operation, paths = /^/): Promise<void> {
    this.#held = operation;
    this.#heldPaths = paths;
    await once(this.#events, 'held');
  }

  /** Stops blocking new operations. Those already blocked still wait for `release`. */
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

/** Sends every write through the thread pool, so that other work can interleave. */
export class PooledWrites extends DiskWrites {
  constructor() {
    super(new SimulatedClock());
  }

  override mayBlock(): boolean {
    return false;
  }
}
