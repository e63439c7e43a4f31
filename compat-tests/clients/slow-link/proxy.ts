/** A TCP proxy on the loopback interface that delays traffic in both directions and can drop responses. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { codec, messageNamed, Reader } from 'samsa-kafka/protocol';
import type { ResponseOf } from '../../harness/raw/connection.ts';

export type Heartbeat = ResponseOf<'ConsumerGroupHeartbeat'>;

export interface ProxyOptions {
  readonly port: number;
  readonly roundTripMs: number;
  /** If this returns true, the connection stays open but delivers nothing more, as when a link drops packets. */
  readonly loses?: (response: Heartbeat) => boolean;
}

const CONSUMER_GROUP_HEARTBEAT = 68;

/** Forwards connections to `port`. */
export async function startProxy({ port, roundTripMs, loses = () => false }: ProxyOptions) {
  const sockets = new Set<Socket>();
  const later = (action: () => void) => setTimeout(action, roundTripMs / 2);
  const server = createServer({ noDelay: true }, (client) => {
    const broker = connect({ host: '127.0.0.1', port, noDelay: true });
    /** The API versions of the in-flight heartbeat requests, keyed by correlation ID. */
    const heartbeats = new Map<number, number>();
    let isStalled = false;
    onFrames(client, (frame) => {
      if (frame.readInt16BE(4) === CONSUMER_GROUP_HEARTBEAT) heartbeats.set(frame.readInt32BE(8), frame.readInt16BE(6));
      later(() => broker.write(frame));
    });
    onFrames(broker, (frame) => {
      const version = heartbeats.get(frame.readInt32BE(4));
      heartbeats.delete(frame.readInt32BE(4));
      isStalled ||= version !== undefined && loses(heartbeatResponse(frame, version));
      if (!isStalled) later(() => client.write(frame));
    });
    for (const [socket, peer] of [
      [client, broker],
      [broker, client],
    ] as const) {
      sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => {
        sockets.delete(socket);
        later(() => peer.end());
      });
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Calls `callback` with each complete frame received on the socket, including the frame's size prefix. */
function onFrames(socket: Socket, callback: (frame: Buffer) => void): void {
  let received = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
    while (received.length >= 4 && received.length >= 4 + received.readInt32BE(0)) {
      const end = 4 + received.readInt32BE(0);
      callback(received.subarray(0, end));
      received = received.subarray(end);
    }
  });
}

function heartbeatResponse(frame: Buffer, version: number): Heartbeat {
  const reader = new Reader(frame.subarray(4));
  codec(messageNamed('ResponseHeader')!, 1).decode(reader);
  return codec(messageNamed('ConsumerGroupHeartbeatResponse')!, version).decode(reader) as Heartbeat;
}
