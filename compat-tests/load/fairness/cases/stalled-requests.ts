/**
 * A test case in which clients send only part of a large request and then stall, which ties up the broker's request
 * memory.
 */

import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Case } from '../case.ts';

const connections = 3;
/** The largest request that the broker accepts (`socket.request.max.bytes`). */
const requestBytes = 100 * 1024 ** 2;
const sentBytes = 0.95 * requestBytes;
/** How long the test observes the broker, which disconnects stalled clients after 5 s. */
const watchMs = 10_000;

export const stalledRequests: Case = {
  name: `${connections} clients stall after sending 95 MB of a 100 MB request`,
  async run({ address }) {
    const size = Buffer.alloc(4);
    size.writeInt32BE(requestBytes);
    const part = Buffer.concat([size, Buffer.alloc(sentBytes)]);
    const sockets = Array.from({ length: connections }, () => {
      const socket = connect(Number(address.split(':')[1]), '127.0.0.1').on('error', () => {});
      socket.write(part);
      return socket;
    });
    await sleep(watchMs);
    for (const socket of sockets) socket.destroy();
  },
};
