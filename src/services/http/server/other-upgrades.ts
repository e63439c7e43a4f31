import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { hasUnfinishedResponse } from '../../../common/platform/network/node-internals.ts';

/** Headers that Java's HttpClient and `curl --http2` send with their upgrade request. */
const OF_UPGRADES: ReadonlySet<string> = new Set(['upgrade', 'http2-settings']);

/**
 * Separates WebSocket upgrades from other upgrades. Once there is an `upgrade` listener, Node detaches every request
 * with an `Upgrade` header from HTTP handling, without its body. A server that does not support the protocol should
 * ignore the header (RFC 9110, 7.8). Since 24.9, Node does so if `shouldUpgradeCallback` returns false; on earlier
 * versions, the request is reparsed without the header.
 *
 * Returns the server object that WebSocket libraries should listen on instead of `server`.
 */
export function webSocketUpgrades(server: Server): Server {
  const upgrades = createServer();
  Object.assign(server, { shouldUpgradeCallback: isWebSocket });
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    if (isWebSocket(request)) {
      // Close the socket if the upgrade is pipelined after an unfinished response: the library ignores it, and Node's
      // timeouts no longer apply. Also close it during shutdown, when there is no listener.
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
