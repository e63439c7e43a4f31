/**
 * On macOS, Node's `fsync` is `F_FULLFSYNC`, which empties the drive's whole cache and can take 20 ms. Apple's manual
 * guarantees that it also persists whatever a plain `fsync` has sent to the same device before. Concurrent flushes can
 * therefore share one (ADR 0090).
 */
import { fstatSync } from 'node:fs';
import { cFunction } from '../native.ts';
import { type NativeFlush, promisifyFlush } from './disk-flush.ts';

export type Flush = (descriptor: number) => Promise<void>;

export interface FlushCalls {
  /** Sends a file's data to the drive, which may keep it in its cache. */
  readonly plain: Flush;
  /** Does the same, and then empties the drive's cache. */
  readonly full: Flush;
}

/** The full flushes of one device. */
interface Flushes {
  /** Settles when the running flush has. */
  running?: Promise<unknown> | undefined;
  /** The flush that has not started yet, and so covers every plain flush that has completed. */
  next?: Promise<void> | undefined;
}

/** Returns a function that is as durable as `full`, but calls it only once for all callers that wait together. */
export function sharedFlush({ plain, full }: FlushCalls): Flush {
  const devices = new Map<number, Flushes>();

  const start = (flushes: Flushes, descriptor: number): Promise<void> => {
    flushes.next = undefined;
    const flushed = full(descriptor).finally(() => {
      flushes.running = undefined;
    });
    flushes.running = flushed.catch(() => {});
    return flushed;
  };

  return async (descriptor) => {
    const { dev } = fstatSync(descriptor);
    const flushes = devices.get(dev) ?? {};
    devices.set(dev, flushes);
    if ((flushes.running ?? flushes.next) === undefined) return start(flushes, descriptor);

    await plain(descriptor);
    flushes.next ??= Promise.resolve(flushes.running).then(() => start(flushes, descriptor));
    return flushes.next;
  };
}

/**
 * Returns the C library's `fsync`, which is loaded on first use.
 * @param fallback is used if koffi's native binary is missing
 */
export function plainFlush(fallback: Flush): Flush {
  let flush: Flush | undefined;
  const load = (): Flush => {
    const fsync = cFunction<NativeFlush>('int fsync(int)');
    return fsync === undefined ? fallback : promisifyFlush(fsync);
  };
  return (descriptor) => {
    flush ??= load();
    return flush(descriptor);
  };
}
