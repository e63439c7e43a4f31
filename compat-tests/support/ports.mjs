/**
 * Ports for programs that are told where to listen, or that listen at the same port again after a restart.
 *
 * A port from `listen(0)` is not safe for that. Once it is closed, the system may give it to the next caller, in this process or in a
 * suite that runs beside it. Linux picks from only 7,000 of them.
 */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

/** Below the ports that systems hand out themselves: from 32768 on Linux, from 49152 elsewhere. */
const range = { from: 20_000, below: 32_000 };
const host = '127.0.0.1';

/**
 * A TCP port of the loopback interface that nothing listens on. No other call gets it, in any process, until this process ends: it holds
 * the UDP port of the same number as a lock.
 */
export async function freePort({ from, below } = range) {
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

async function isUnused(port) {
  const server = createServer();
  if (!(await opens(server.listen(port, host)))) return false;
  await once(server.close(), 'close');
  return true;
}

async function opens(socket) {
  try {
    await once(socket, 'listening');
    return true;
  } catch (error) {
    // Windows refuses its reserved ranges with EACCES.
    if (error.code === 'EADDRINUSE' || error.code === 'EACCES') return false;
    throw error;
  }
}
