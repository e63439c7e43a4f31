import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { hasUnfinishedResponse } from '../../../common/platform/network/node-internals.ts';

/** Headers that Java's HttpClient and `curl --http2` send with their upgrade request. */
const OF_UPGRADES: ReadonlySet<string> = new Set(['upgrade', 'http2-settings']);

/**
 * Separates WebSocket upgrades from others. Node takes every request with an `Upgrade` header out of HTTP, without its
 * body, as soon as there is a listener for upgrades. A server that does not support the protocol should answer as if
 * the header were missing (RFC 9110, 7.8). Since version 24.9 Node does so if `shouldUpgradeCallback` returns false. In
 * earlier ones, such requests are parsed again without the header.
 *
 * Returns a server object on which WebSocket libraries listen instead of `server`.
 */
export function webSocketUpgrades(server: Server): Server {
  const upgrades = createServer();
  Object.assign(server, { shouldUpgradeCallback: isWebSocket });
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    if (isWebSocket(request)) {
      // The library ignores an upgrade behind an unfinished response, and Node's timeouts no longer apply to the socket.
      // There is no listener any more when the server stops.
      if (hasUnfinishedResponse(socket) || !upgrades.emit('upgrade', request, socket, head)) socket.destroy();
      return;
    }
    socket.unshift(Buffer.concat([headWithoutUpgrade(request), head]));
    server.emit('encrypted' in socket ? 'secureConnection' : 'connection', socket);
  });
  return upgrades;
}

function isWebSocket({ method, headers }: IncomingMessage): boolean {
  return method === 'GET' && headers.upgrade?.toLowerCase() === 'websocket';
}

function headWithoutUpgrade({ method, url, httpVersion, rawHeaders }: IncomingMessage): Buffer {
  const lines = [`${method} ${url} HTTP/${httpVersion}`];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const [name, value] = [rawHeaders[at]!, rawHeaders[at + 1]!];
    if (OF_UPGRADES.has(name.toLowerCase())) continue;
    lines.push(`${name}: ${name.toLowerCase() === 'connection' ? withoutUpgrade(value) : value}`);
  }
  // Node has decoded the head as Latin-1.
  return Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1');
}

function withoutUpgrade(connection: string): string {
  return connection
    .split(',')
    .filter((option) => !OF_UPGRADES.has(option.trim().toLowerCase()))
    .join(',');
}
