/** Zero-copy transfer from a file to a socket, as in Kafka: Linux's `sendfile`, through koffi. */
import { loadMaps } from '../files/mapped-memory.ts';
import { loadKoffi64 } from '../native.ts';

/**
 * Sends file data to sockets. In all methods, `file` and `socket` are descriptors, and `position` and `bytes` specify a
 * range of the file.
 */
export interface FileSender {
  /** The number of contiguous cached bytes starting at `position`. */
  cachedBytes(file: number, position: number, bytes: number): number;
  /**
   * Sends the range. Returns the number of bytes sent, or a negative number on failure. May block on the disk, but
   * never on the socket.
   */
  send(socket: number, file: number, position: number, bytes: number): number;
  /** Whether the last `send` failed because the file does not support `sendfile`. */
  isRefused(): boolean;
}

/** The alignment for memory mappings. It is a multiple of the page size on all platforms. */
const ALIGNMENT = 64 * 1024;
const EINVAL = 22;
const ENOSYS = 38;

type SendFile = (socket: number, file: number, position: BigInt64Array, bytes: number) => number;
type Mincore = (address: bigint, size: number, pages: Buffer) => number;

/** Returns `undefined` on non-Linux platforms or if koffi's binary is missing. */
export function loadFileSender(): FileSender | undefined {
  const maps = process.platform === 'linux' ? loadMaps() : undefined;
  if (maps === undefined) return undefined;

  try {
    const koffi = loadKoffi64();
    const library = koffi.load(null);
    const sendfile: SendFile = library.func('int64_t sendfile(int, int, int64_t *, size_t)');
    const mincore: Mincore = library.func('int mincore(void *, size_t, void *)');
    const pageBytes: number = library.func('int getpagesize()')();
    const errno: () => number = koffi.errno;
    const at = new BigInt64Array(1);

    return {
      // Maps the file only to query which pages are cached. The mapping is never read, so a disk failure cannot crash
      // the process.
      cachedBytes(file, position, bytes) {
        const start = Math.floor(position / ALIGNMENT) * ALIGNMENT;
        const size = position + bytes - start;
        const address = maps.map(file, start, size);
        if (address === undefined) return 0;

        // `mincore` writes one byte per page, which is 0 if the page is not cached. If the call fails, all bytes stay
        // 0.
        const pages = Buffer.alloc(Math.ceil(size / pageBytes));
        mincore(address, size, pages);
        maps.unmap(address, size);

        const missing = pages.indexOf(0, Math.floor((position - start) / pageBytes));
        return missing < 0 ? bytes : Math.max(start + missing * pageBytes - position, 0);
      },
      send(socket, file, position, bytes) {
        at[0] = BigInt(position);
        return sendfile(socket, file, at, bytes);
      },
      isRefused: () => [EINVAL, ENOSYS].includes(errno()),
    };
  } catch {
    return undefined;
  }
}
