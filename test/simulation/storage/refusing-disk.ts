import type { FileSystem } from '../../../src/common/platform/files/file-system.ts';
import { FileSystemLayer } from '../../../src/common/platform/files/file-system-layer.ts';
import type { Random } from '../../../src/common/platform/random.ts';

/** `busy` is a shared folder with a virus scanner. `image` also has the directories of a container image. */
export type Refusals = 'busy' | 'image';

const BUSY_CODES = ['EBUSY', 'EACCES', 'EPERM'];
const PARTITION_DIRECTORY = /-(\d+|future|stray|delete)$/;

/** One process's view of a working disk that refuses some renames and removals. */
export class RefusingDisk extends FileSystemLayer {
  readonly #refusals: Refusals;
  readonly #random: Random;
  /** How many more operations fail on each path. */
  readonly #busy = new Map<string, number>();
  readonly #renamable = new Set<string>();

  constructor(below: FileSystem, refusals: Refusals, random: Random) {
    super(below);
    this.#refusals = refusals;
    this.#random = random;
  }

  override makeDirectory(path: string): Promise<void> {
    // Treat every partition's directory as part of the image, even a new one, so that each deletion is refused.
    if (/-(future|delete)$/.test(path)) this.#renamable.add(path);
    return super.makeDirectory(path);
  }

  async rename(from: string, to: string): Promise<void> {
    const isInImage = this.#refusals === 'image' && PARTITION_DIRECTORY.test(from) && !this.#renamable.has(from);
    if (isInImage) throw refusal('EXDEV', from);
    this.#refuseIfBusy(from);
    await this.below.rename(from, to);
    if (to.endsWith('-future')) this.#renamable.add(to);
  }

  override async replaceFile(path: string, data: Buffer | string): Promise<void> {
    this.#refuseIfBusy(path);
    await super.replaceFile(path, data);
  }

  override async remove(path: string): Promise<void> {
    this.#refuseIfBusy(path);
    await super.remove(path);
  }

  protected access<T>(path: string, operation: (path: string) => Promise<T>): Promise<T> {
    return operation(path);
  }

  protected accessSync<T>(path: string, operation: (path: string) => T): T {
    return operation(path);
  }

  /** With the broker's backoff, a file stays busy for up to 60 ms, and a directory for up to 1.5 seconds. */
  #refuseIfBusy(path: string): void {
    const [chance, most] = PARTITION_DIRECTORY.test(path) ? [0.5, 20] : [0.05, 6];
    const left = this.#busy.get(path) ?? (this.#random.float() < chance ? Math.ceil(this.#random.float() * most) : 0);
    if (left === 0) {
      this.#busy.delete(path);
      return;
    }
    this.#busy.set(path, left - 1);
    throw refusal(BUSY_CODES[left % BUSY_CODES.length]!, path);
  }
}

function refusal(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}
