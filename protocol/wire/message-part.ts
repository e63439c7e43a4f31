import { EncodeError } from './decode-error.ts';

/** Part of a message: bytes in memory, or a file region that has not been read. */
export type MessagePart = Buffer | FileRegion;

/**
 * Message bytes that are still in a file (the term comes from Netty). A `Writer` passes the region through, and the
 * connection has the operating system send it.
 */
export interface FileRegion {
  readonly length: number;
  /**
   * Fills `piece` from the region, starting at byte `at`. Returns undefined if the bytes were already in memory.
   * Otherwise `piece` must not be used until the promise settles. Throws or rejects if the bytes cannot be read.
   */
  fill(piece: Buffer, at: number): Promise<void> | undefined;
  /**
   * Has the operating system send up to `bytes` bytes, starting at byte `at`, to the given socket descriptor. Returns
   * the number of bytes sent. 0 can also mean that a direct send is not possible right now; fall back to `fill`.
   */
  sendTo(socket: number, at: number, bytes: number): number;
}

/** Returns the parts if all are in memory; throws `EncodeError` otherwise. */
export function inMemory(parts: readonly MessagePart[]): Buffer[] {
  return parts.map((part) => {
    if (Buffer.isBuffer(part)) return part;
    throw new EncodeError('part of the message is a file region, not a buffer');
  });
}
