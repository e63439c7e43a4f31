import { expect, it, onTestFinished } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { emptyImage } from '../../../src/broker/metadata/image/image.ts';
import { BrokerClient } from '../../../src/broker/peers/broker-client.ts';
import { NodeClient } from '../../../src/broker/peers/node-client.ts';
import { NodeConnections } from '../../../src/broker/peers/node-connections.ts';
import type { BrokerLink } from '../../../src/client/connection/connection-pool.ts';
import { BufferPool } from '../../../src/common/collections/buffer-pool.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';

it('a broker uses network connections for requests to other brokers, but handles requests to itself in-process', async () => {
  const { broker, port, stop } = await startTestBroker();
  const served: number[] = [];
  const { config } = loadBrokerConfig({ set: ['node.id=7', 'log.dirs=/none'] });
  const ports = { clock: new SystemClock(), random: systemRandom };
  const nodeConnections = new NodeConnections({ config, settings: () => config.settings, ports, logger: silentLogger });
  const registered = {
    id: 1,
    epoch: 1,
    incarnationId: '',
    features: [],
    rack: null,
    fenced: false,
    inControlledShutdown: false,
    endpoints: broker.advertisedListeners,
    directories: [],
    cordonedDirectories: null,
  };
  const image = {
    ...emptyImage('c'),
    brokers: new Map([
      [1, registered],
      [2, { ...registered, id: 2, fenced: true }],
    ]),
  };
  const client = new BrokerClient(
    { config, nodeConnections, buffers: new BufferPool() },
    () => image,
    (frame) => {
      served.push(frame.readInt16BE(0));
      throw new Error('no response');
    },
  );
  onTestFinished(() => client.close());
  const ask = (brokerId: number) => client.send(brokerId, api.metadata, { topics: [] });
  expect((await ask(1)).brokers).toMatchObject([{ nodeId: 1, port }]);
  expect(served).toEqual([]);
  await expect(ask(7)).rejects.toThrow(ConnectionError);
  expect(served).toEqual([3]);
  await expect(ask(2)).rejects.toThrow('broker 2 is not live');
  await stop();
  await expect(ask(1)).rejects.toThrow(ConnectionError);
  client.close();
  await expect(ask(1)).rejects.toThrow(ConnectionError);
  await expect(ask(7)).rejects.toThrow(ConnectionError);
});

/** Simulates nodes that respond only when the test triggers a response. */
function silentNodes() {
  const opened: { response: () => void; isClosed: boolean }[] = [];
  const client = new NodeClient({
    listenerName: 'NODES',
    connect: async () => {
      const link = { response: () => {}, isClosed: false };
      opened.push(link);
      const send = () => new Promise((resolve) => Object.assign(link, { response: () => resolve({}) }));
      const close = () => void Object.assign(link, { isClosed: true });
      return Object.assign(link, { send, close, versionOf: () => 0 }) as unknown as BrokerLink;
    },
  });
  const node = (id: number) => ({ id, endpoints: [{ name: 'NODES', host: 'localhost', port: 9000 + id }] });
  const ask = (id: number, connection?: string) => client.send(node(id), api.metadata, { topics: [] }, connection);
  return { client, node, ask, opened };
}

it('a slow request delays only the other requests on the same connection', async () => {
  const { ask, opened } = silentNodes();
  const all = [ask(1, 'slow'), ask(1, 'slow'), ask(1, 'heartbeats'), ask(2, 'slow')];
  await expect.poll(() => opened.length).toBe(3);
  opened[1]!.response();
  await all[2];
  expect(opened).toHaveLength(3);
});

it('disconnecting from one node closes all connections to it, and no others', async () => {
  const { client, node, ask, opened } = silentNodes();
  void Promise.all([ask(1, 'slow'), ask(1, 'heartbeats'), ask(2, 'slow')]);
  await expect.poll(() => opened.length).toBe(3);
  client.disconnectFrom(node(1));
  await expect.poll(() => opened.map(({ isClosed }) => isClosed)).toEqual([true, true, false]);
});

it('a pending connection attempt can be abandoned, and its connection is closed if it opens later', async () => {
  let open = (_link: BrokerLink): void => {};
  const client = new NodeClient({
    listenerName: 'NODES',
    connect: () =>
      new Promise((resolve) => {
        open = resolve;
      }),
  });
  const node = { id: 1, endpoints: [{ name: 'NODES', host: 'localhost', port: 1 }] };
  const asked = client.send(node, api.metadata, { topics: [] });
  client.disconnect();
  await expect(asked).rejects.toThrow(ConnectionError);
  const closed = new Promise<void>((close) => open({ close } as unknown as BrokerLink));
  await closed;
});
