/**
 * Allocates ports for programs that must know their port before they start, or that reuse it after a restart. A port
 * obtained from `listen(0)` is not safe for this: once it is closed, the OS may give it to another caller, in this
 * process or in a concurrent suite. That is likely, because Linux picks from only 7,000 ports.
 */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { type EventEmitter, once } from 'node:events';
import { createServer } from 'node:net';

/**
 * The ports to allocate from. They lie below the ephemeral port range, which starts at 32768 on Linux and at 49152 on
 * other systems.
 */
const range = { from: 20_000, below: 32_000 };
const host = '127.0.0.1';

/**
 * Returns an unused loopback TCP port. The UDP port with the same number is held as a lock, so no other suite picks the
 * port until this process exits.
 */
export async function freePort({ from, below } = range): Promise<number> {
  const count = below - from;
  const first = randomInt(count);
  for (let i = 0; i < count; i++) {
    const port = from + ((first + i) % count);
    const lock = createSocket('udp4').unref();
    if ((await opens(lock.bind(port, host))) && (await isUnused(port))) return port;
    lock.close();
  }
  throw new Error(`all ports from ${from} to ${below - 1} are in use`);
}

/** Whether nothing listens on a loopback TCP port. */
export async function isUnused(port: number): Promise<boolean> {
  const server = createServer();
  if (!(await opens(server.listen(port, host)))) return false;
  await once(server.close(), 'close');
  return true;
}

async function opens(socket: EventEmitter): Promise<boolean> {
  try {
    await once(socket, 'listening');
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // Windows rejects ports in its reserved ranges with EACCES.
    if (code === 'EADDRINUSE' || code === 'EACCES') return false;
    throw error;
  }
}
