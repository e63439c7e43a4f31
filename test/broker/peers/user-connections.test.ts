import { EventEmitter, once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { UserConnections, type UserConnectionsOptions } from '../../../src/broker/peers/user-connections.ts';
import { FetchMemory } from '../../../src/broker/replication/fetch-memory.ts';
import type { ReceivingPorts } from '../../../src/client/broker-connection.ts';
import type { BrokerLink } from '../../../src/client/connection-pool.ts';
import { ClientSocket } from '../../../src/common/net/client-socket.ts';
import { type ConnectionLimits, defaultNetLimits } from '../../../src/common/net/limits.ts';
import { nodeNetwork } from '../../../src/common/platform/network/node-network.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const MIB = 1024 ** 2;
const LINK: BrokerLink = {
  isClosed: false,
  localAddress: '10.0.0.2',
  versionOf: () => 0,
  send: () => Promise.reject(new Error('unused')),
  close: () => {},
};

function withLimits(limits: Partial<ConnectionLimits> = {}, options: Partial<UserConnectionsOptions> = {}) {
  const clock = new SimulatedClock();
  const connections = new UserConnections({
    clock,
    limits: () => ({ ...defaultNetLimits, ...limits }),
    creationRate: () => undefined,
    brokerCount: () => 3,
    maxDescriptors: Number.POSITIVE_INFINITY,
    maxHttpConnections: 4096,
    ...options,
  });
  const route = { address: { host: 'other', port: 1 }, listenerName: 'NODES' };
  const open = (client: string, connect = async (_: ReceivingPorts) => LINK) =>
    connections.open({ ...route, client, signal: new AbortController().signal }, connect);
  const fill = async (client: string): Promise<BrokerLink[]> => {
    const links: BrokerLink[] = [];
    const flood = async () => {
      for (;;) links.push(await open(client));
    };
    await expect(flood()).rejects.toMatchObject({ error: 'BROKER_NOT_AVAILABLE' });
    return links;
  };
  return { clock, open, fill };
}

it.each([
  ['max.connections.per.ip', { maxConnectionsPerIp: 200 }, {}],
  ['an override', { maxConnectionsPerIp: 0, maxConnectionsPerIpOverrides: new Map([['10.0.0.2', 200]]) }, {}],
  ['max.connections', { maxConnections: 400 }, {}],
  ['a listener limit', { ofListeners: new Map([['NODES', { maxConnections: 400, maxCreationRate: undefined }]]) }, {}],
  ['the file descriptor limit', {}, { maxDescriptors: 1600 }],
  ['http.max.connections', {}, { maxHttpConnections: 50 }],
])('one user leaves connections for other users and for the brokers under %s', async (_, limits, options) => {
  const { fill } = withLimits(limits, options);
  expect([(await fill('mallory')).length, (await fill('alice')).length]).toEqual([80, 16]);
});

it('closed and failed connections are released once', async () => {
  const { fill, open } = withLimits({ maxConnectionsPerIp: 200 });
  const [first] = await fill('mallory');
  first!.close();
  first!.close();
  await expect(open('mallory', () => Promise.reject(new Error('refused')))).rejects.toThrow('refused');
  expect(await fill('mallory')).toHaveLength(1);
});

it('users take turns at half of connection_creation_rate', async () => {
  const { open, clock } = withLimits({}, { creationRate: () => 10 });
  const opened: string[] = [];
  for (const client of [...Array(20).fill('mallory'), 'alice']) void open(client).then(() => opened.push(client));
  await clock.advance(1100);
  expect(opened).toEqual(['mallory', 'alice', 'mallory', 'mallory', 'mallory']);
});

it("a user's large responses are received a few at a time, and do not hold up another user's", async () => {
  // The request `x` gets only the start of its response.
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', (request) => {
      const response = Buffer.alloc(4 + 3 * MIB);
      response.writeInt32BE(3 * MIB);
      socket.write(request.includes('x') ? response.subarray(0, 100) : response);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { open, clock } = withLimits();
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const connect = async (client: string) => {
    let ports: ReceivingPorts = {};
    await open(client, async (given) => {
      ports = given;
      return LINK;
    });
    const turns = new EventEmitter();
    const hasBegun = once(turns, 'turn');
    const socket = await ClientSocket.connect({
      ...{ ...address, clock, network: nodeNetwork, connectTimeoutMs: 1, maxFrameBytes: 4 * MIB },
      memory: ports.memory,
      receivingTurn: (...turn) => {
        ports.receivingTurn!(...turn);
        turns.emit('turn');
      },
    });
    onTestFinished(() => socket.close());
    return { socket, hasBegun };
  };
  const [stalled, waiting, other] = [await connect('mallory'), await connect('mallory'), await connect('alice')];
  stalled.socket.request(Buffer.from('x')).catch(() => {});
  await stalled.hasBegun;
  let isReceived = false;
  const response = waiting.socket.request(Buffer.from('a')).finally(() => {
    isReceived = true;
  });
  await waiting.hasBegun;
  expect((await other.socket.request(Buffer.from('a'))).length).toBe(3 * MIB);
  expect(isReceived).toBe(false);
  stalled.socket.close();
  expect((await response).length).toBe(3 * MIB);
});

it("forwarded fetches get one batch in all beyond their user's share of fetch memory", () => {
  const memory = new FetchMemory(MIB);
  memory.take('mallory', MIB);
  expect(memory.admitBatch('mallory', {}, MIB)).toBe(true);
  expect(memory.admitBatch('mallory', {}, MIB)).toBe(false);
  expect(memory.admitBatch('alice', {}, MIB)).toBe(true);
});
