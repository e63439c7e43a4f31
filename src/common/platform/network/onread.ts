/**
 * Reads from a socket into caller-supplied buffers. For `data` events Node allocates 64 KiB per read, and collecting
 * that garbage would cost more than all of the broker's other work (ADR 0006).
 *
 * Node supports such buffers (`onread`), but not for accepted sockets. Each accepted connection is therefore moved to a
 * new socket if possible (`node-internals.ts`). Otherwise, bytes arrive as `data` events.
 */

import type { OnReadOpts } from 'node:net';
import type { Receiver, Socket } from './network.ts';
import { reopen } from './node-internals.ts';

/** Node's `onread` socket option, which makes a socket read into the buffers that a `Receiver` supplies. */
export function onreadOption(receiver: Receiver): OnReadOpts {
  return {
    buffer: () => receiver.readBuffer(),
    callback: (bytes, buffer) => {
      receiver.received(bytes, buffer as Buffer);
      return true;
    },
  };
}

/** Starts reading from an accepted, paused connection. Use the returned socket instead of `accepted`. */
export function readInto(accepted: Socket, receiver: Receiver): Socket {
  const socket = reopen(accepted, onreadOption(receiver));
  if (socket !== undefined) return socket.resume();
  accepted.on('data', (bytes: Buffer) => receiver.received(bytes.length, bytes));
  return accepted.resume();
}
