import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Server } from 'node:net';
import { pipeline } from 'node:stream';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { readGroupOffsets } from '../../src/admin/copy/group-offsets.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { type ClientConfig, clientConfig } from '../../src/client/connection/client-config.ts';
import { tokenOf } from '../../src/client/connection/oauth-token.ts';
import { groupByLeader } from '../../src/client/consume/offsets.ts';
import { ClientSocket } from '../../src/common/net/client-socket.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';
import { nodeNetwork } from '../../src/common/platform/network/node-network.ts';
import { seededRandom } from '../../src/common/platform/random.ts';
import { type SourceContent, startSource } from '../fuzz/corpus/sources.ts';
import { authority } from '../support/certificates.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const ca = authority();
const TLS = { ca: ca.cert, verifiesHostName: false };
const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));

function clientOf(address: string, changes: Partial<ClientConfig> = {}) {
  const config = { ...clientConfig(new Map([['bootstrap.servers', address]]), () => ''), ...changes };
  const cluster = new Cluster(config, { clock: new SystemClock(), random: seededRandom(1) });
  onTestFinished(() => cluster.close());
  return cluster;
}

async function start(content: SourceContent = { topics: { data: [] } }): Promise<string> {
  const source = await startSource(content);
  onTestFinished(source.close);
  return source.address;
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${Object(server.address()).port}`;
}

async function startTls(options: TlsOptions = {}, content?: SourceContent): Promise<string> {
  const port = Number((await start(content)).split(':')[1]);
  const keys = ca.issue({ CN: 'source' });
  return listen(
    createTlsServer({ ...keys, ...options }, (tls) => pipeline(tls, connect(port, '127.0.0.1'), tls, () => {})),
  );
}

test('TLS carries large responses, verifies the server, and reports a refused connection', async () => {
  const tamper = (frame: Buffer) => Buffer.concat([frame, Buffer.alloc(6_000_000)]);
  const address = await startTls({}, { topics: {}, tamper });
  expect(await clientOf(address, { tls: TLS }).metadata([])).toMatchObject({ clusterId: 'hostile' });
  const failureOf = (at: string, tls: ClientConfig['tls']) =>
    clientOf(at, { tls })
      .any()
      .catch(({ cause }) => cause.code);
  expect(await failureOf(address, { ...TLS, verifiesHostName: true })).toBe('ERR_TLS_CERT_ALTNAME_INVALID');
  expect(await failureOf(address, { verifiesHostName: false })).toBe('UNABLE_TO_VERIFY_LEAF_SIGNATURE');
  const closed = createServer();
  const unused = await listen(closed);
  await once(closed.close(), 'close');
  expect(await failureOf(unused, TLS)).toBe('ECONNREFUSED');
});

test('an enormous OAuth token is refused', async () => {
  const body = JSON.stringify({ access_token: 'x'.repeat(100_000) });
  const address = await listen(createHttpServer((_, response) => response.end(body)));
  const source = new Map(
    Object.entries({ 'sasl.oauthbearer.token.endpoint.url': `http://${address}`, clientId: 'a', clientSecret: 'b' }),
  );
  const token = tokenOf(source, { clock: new SystemClock(), random: seededRandom(1) });
  await expect(token.then(({ length }) => length)).rejects.toThrow('100000 characters');
});

test("a queue's offsets in partitions that do not exist are ignored", async () => {
  const topics = [
    { topicName: 'data', partitions: times(500, (partitionIndex) => ({ partitionIndex, startOffset: 0 })) },
  ];
  const responses = {
    ListGroupsRequest: () => ({ groups: [{ groupId: 'q', groupType: 'share' }] }),
    DescribeShareGroupOffsetsRequest: ({ asksLeader }: { asksLeader: boolean }) => ({
      groups: [{ groupId: 'q', topics: asksLeader ? [] : topics }],
    }),
  };
  const cluster = clientOf(await start({ topics: { data: [] }, responses }), { apiTimeoutMs: 0 });
  expect(await readGroupOffsets(cluster, new Map([['data', 1]]))).toMatchObject([{ group: 'q', partition: 0 }]);
});

test('many partitions without a leader share their errors', async () => {
  const partitions = times(1000, (at) => ({ topic: 'data', partition: 1 + at }));
  const { leaderless } = await groupByLeader(clientOf(await start()), partitions);
  expect([leaderless.size, new Set(leaderless.values()).size]).toEqual([1000, 101]);
});

test('an invalid advertised port leaves no connect timer behind', async () => {
  const clock = new SimulatedClock();
  const options = {
    host: '127.0.0.1',
    port: 70_000,
    clock,
    network: nodeNetwork,
    connectTimeoutMs: 10,
    maxFrameBytes: 1,
  };
  await expect(ClientSocket.connect(options)).rejects.toThrow('65536');
  // The timer's callback would throw.
  await clock.advance(20);
});
