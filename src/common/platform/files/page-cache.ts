import { promises, readSync } from 'node:fs';
import { loadKoffi64 } from '../native.ts';
import { type FileSender, loadFileSender } from '../network/send-file.ts';
import { setImmediate } from '../real-time.ts';

/** The maximum number of bytes to read per event loop iteration, so that other work gets a chance to run. */
const MAX_BYTES_PER_ITERATION = 2 * 1024 * 1024;
/**
 * The magic numbers of tmpfs and ramfs, from linux/magic.h. These file systems do not support RWF_NOWAIT, but their
 * reads never wait for a disk.
 */
const IN_MEMORY: ReadonlySet<number> = new Set([0x01021994, 0x858458f6]);
const RWF_NOWAIT = 8;
/** The errno for a read whose pages are not all cached. */
const EAGAIN = 11;

/**
 * The kind of a file system: `memory` if it is held in memory, `cached` if its page cache can be queried, or `unknown`,
 * in which case all reads go through the thread pool.
 */
type Kind = 'memory' | 'cached' | 'unknown';

/** The file system that contains a file. */
export interface Device {
  kind: Kind;
  /** False once the OS has rejected a zero-copy send from this device. */
  isSendable: boolean;
}

type PRead = (descriptor: number, into: readonly Span[], count: 1, position: number, flags: number) => number;
interface Span {
  readonly iov_base: Buffer;
  readonly iov_len: number;
}
interface System {
  readonly preadv2: PRead;
  readonly errno: () => number;
}

/**
 * Reads and sends bytes from the page cache directly on the event loop (ADR 0030). A round trip through the
 * thread pool takes as long as copying 1 MiB, and much longer on a busy machine. This class never waits for a disk: on
 * Linux, `preadv2` with RWF_NOWAIT reads only cached pages, and `mincore` reports which pages are cached. Files on an
 * in-memory file system are always available.
 */
export class PageCache {
  readonly #devices = new Map<number, Device>();
  #system: System | undefined;
  /** The zero-copy sender. It is loaded on first use, and is null until then. */
  #sender: FileSender | undefined | null = null;
  #bytesThisIteration = 0;

  /**
   * Looks up the device that holds `path`.
   * @returns the same object for all files on the same file system
   */
  async deviceOf(path: string): Promise<Device> {
    const { dev } = await promises.stat(path);
    let device = this.#devices.get(dev);
    if (device === undefined) {
      const kind = await kindOf(path);
      if (kind === 'cached') this.#system ??= loadSystem();
      device = { kind: kind === 'cached' && this.#system === undefined ? 'unknown' : kind, isSendable: true };
      this.#devices.set(dev, device);
    }
    return device;
  }

  /**
   * Reads cached bytes from `position` into the buffer. Returns the number of bytes read, or 0 if the cache cannot be
   * queried.
   */
  read(device: Device, descriptor: number, buffer: Buffer, position: number): number {
    if (device.kind === 'unknown' || !this.#mayRead(buffer.length)) return 0;
    if (device.kind === 'memory') return readSync(descriptor, buffer, 0, buffer.length, position);
    const { preadv2, errno } = this.#system!;
    const count = preadv2(descriptor, [{ iov_base: buffer, iov_len: buffer.length }], 1, position, RWF_NOWAIT);
    // EAGAIN only means that the data is not cached. After any other failure, stop querying the cache for this device;
    // the asynchronous read that follows reports any disk error.
    if (count < 0 && errno() !== EAGAIN) device.kind = 'unknown';
    return Math.max(count, 0);
  }

  /** Whether `send` can be used for files on this device. */
  sends(device: Device): boolean {
    return this.#senderFor(device) !== undefined;
  }

  /**
   * Sends bytes from `position` to a socket. Returns the number of bytes sent; 0 if the socket buffer is full or a
   * zero-copy send is not possible.
   */
  send(device: Device, socket: number, descriptor: number, position: number, bytes: number): number {
    const sender = this.#senderFor(device);
    if (sender === undefined) return 0;
    const there = device.kind === 'memory' ? bytes : sender.cachedBytes(descriptor, position, bytes);
    if (there === 0) return 0;
    const count = sender.send(socket, descriptor, position, there);
    if (count < 0 && sender.isRefused()) device.isSendable = false;
    return Math.max(count, 0);
  }

  #senderFor({ kind, isSendable }: Device): FileSender | undefined {
    if (kind === 'unknown' || !isSendable) return undefined;
    if (this.#sender === null) this.#sender = loadFileSender();
    return this.#sender;
  }

  #mayRead(bytes: number): boolean {
    if (this.#bytesThisIteration + bytes > MAX_BYTES_PER_ITERATION) return false;
    if (this.#bytesThisIteration === 0) {
      setImmediate(() => {
        this.#bytesThisIteration = 0;
      });
    }
    this.#bytesThisIteration += bytes;
    return true;
  }
}

async function kindOf(path: string): Promise<Kind> {
  if (process.platform !== 'linux') return 'unknown';
  const { type } = await promises.statfs(path);
  return IN_MEMORY.has(type) ? 'memory' : 'cached';
}

/**
 * Loads the system call bindings. Returns `undefined` if koffi's binary is missing or the C library has no `preadv2`.
 */
function loadSystem(): System | undefined {
  try {
    const koffi = loadKoffi64();
    const span = koffi.struct({ iov_base: 'void *', iov_len: 'size_t' });
    const types = ['int', koffi.pointer(span), 'int', 'int64_t', 'int'];
    return { preadv2: koffi.load(null).func('preadv2', 'int64_t', types), errno: koffi.errno };
  } catch {
    return undefined;
  }
}
