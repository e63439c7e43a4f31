/** Writes each kind of expensive record over the Kafka protocol, and reads it through every broker interface. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { WebSocket } from 'ws';
import type { Broker, BrokerOptions } from '../../../harness/broker.ts';
import { post } from '../../../harness/http.ts';
import { GZIP, rawBatch, varint } from '../../../harness/raw/batch.ts';
import { Raw } from '../../../harness/raw/connection.ts';
import { until } from '../../../harness/wait.ts';
import type { Case } from '../case.ts';

/** A record size just below the default value of `http.consume.max.record.bytes`. */
const largestBytes = 4_190_000;
/** The maximum time that the test spends reading from a stream. */
const streamMs = 1000;

function record(offset: number, value: Buffer, headerCount = 0) {
  const headers = Buffer.alloc(headerCount * 4, Buffer.of(2, 104, 2, 49));
  const fields = Buffer.concat([
    Buffer.of(0, 0),
    varint(offset),
    varint(-1),
    varint(value.length),
    value,
    varint(headerCount),
    headers,
  ]);
  return Buffer.concat([varint(fields.length), fields]);
}

function batchOf(count: number, value: Buffer, headerCount?: number) {
  const records = Array.from({ length: count }, (_, offset) => record(offset, value, headerCount));
  return rawBatch([gzipSync(Buffer.concat(records))], { count, flags: GZIP });
}

/** An Avro value for schema ID 1: a list of zeros. */
function avroList(count: number) {
  return Buffer.concat([Buffer.of(0, 0, 0, 0, 1), varint(count), Buffer.alloc(count + 1)]);
}

/** The kinds of expensive record. Each has its own topic, with the same batch in every partition. */
const kinds: Record<string, { what: string; batch(): Buffer; partitions?: number; records?: Buffer }> = {
  huge: { what: 'one record of 33 MB', batch: () => batchOf(1, Buffer.alloc(33_500_000)) },
  control: { what: '4 MB records of control characters', batch: () => batchOf(3, Buffer.alloc(largestBytes, 1)) },
  lists: {
    what: '4 MB records of empty JSON arrays',
    batch: () => batchOf(3, Buffer.from(`[${'[],'.repeat(largestBytes / 3 - 1)}0]`)),
  },
  avro: { what: 'records with Avro arrays of 250,000 numbers', batch: () => batchOf(20, avroList(250_000)) },
  headers: { what: 'a record with a million headers', batch: () => batchOf(1, Buffer.of(49), 1_000_000) },
  plain: {
    what: 'an uncompressed record with 250,000 headers',
    batch: () => rawBatch([record(0, Buffer.of(49), 250_000)]),
  },
  several: { what: '200 records with 10,000 headers each', batch: () => batchOf(200, Buffer.of(49), 10_000) },
  tiny: {
    what: '400,000 tiny records in each of 8 batches',
    batch: () => batchOf(400_000, Buffer.of(49)),
    partitions: 8,
  },
  wide: {
    what: 'a record of 4 MB in each of 200 partitions',
    batch: () => batchOf(1, Buffer.alloc(largestBytes, 'a1')),
    partitions: 200,
  },
};

async function write({ address }: { address: string }, topic: string) {
  const { batch, partitions = 1 } = kinds[topic]!;
  kinds[topic]!.records ??= batch();
  const client = await Raw.connect(address, { responseTimeoutMs: 120_000 });
  await client.request('CreateTopics', 6, {
    topics: [{ name: topic, numPartitions: partitions, replicationFactor: 1 }],
    timeoutMs: 60_000,
  });
  const partitionData = Array.from({ length: partitions }, (_, index) => ({ index, records: kinds[topic]!.records! }));
  const { responses } = await client.request('Produce', 9, {
    acks: -1,
    timeoutMs: 60_000,
    topicData: [{ name: topic, partitionData }],
  });
  client.close();
  const failed = responses[0]!.partitionResponses.find(({ errorCode }) => errorCode !== 0);
  if (failed !== undefined) throw new Error(`Produce: error ${failed.errorCode}`);
}

/**
 * Fetches a URL, tolerating a "record too large" error. The REST Proxy returns 500 for oversized records and for
 * non-JSON values.
 */
async function checkedFetch(url: string, options?: RequestInit, statuses = [200, 413]) {
  const response = await fetch(url, options);
  let bytes = 0;
  try {
    for await (const chunk of response.body!) bytes += chunk.length;
  } catch (error) {
    if (!(error instanceof Error && error.name === 'TimeoutError')) throw error;
  }
  if (!statuses.includes(response.status)) throw new Error(`status ${response.status}`);
  return `${response.status}, ${bytes} bytes`;
}

/** Reads from a WebSocket until the first message or error frame arrives, and then keeps reading for a short time. */
async function overWebSocket(url: string) {
  const socket = new WebSocket(url.replace('http', 'ws'), { maxPayload: 2 ** 30 });
  let bytes = 0;
  socket.on('message', (data: Buffer) => {
    bytes += data.length;
  });
  await once(socket, 'open');
  socket.send(permit);
  // Tolerate a timeout, because a queue worker receives no messages if all the records are too large.
  await until('a message', () => bytes > 100, 5000).catch(() => {});
  await sleep(streamMs);
  socket.terminate();
  return `${bytes} bytes`;
}

type Read = (broker: Broker, topic: string) => Promise<unknown>;

const permit = JSON.stringify({ type: 'permit', count: 10_000 });
const consume =
  (query: string): Read =>
  ({ url }, topic) =>
    checkedFetch(`${url}/consume?topic=${topic}&max=10000&format=json&${query}`);

/** The ways to read a topic. The console uses `order=newest`, `search`, `decode` and server-sent events. */
const ways: Record<string, Read> = {
  async Fetch({ address }, topic) {
    const client = await Raw.connect(address);
    const partitions = Array.from({ length: kinds[topic]!.partitions ?? 1 }, (_, partition) => ({
      partition,
      partitionMaxBytes: 2 ** 20,
    }));
    await client.request('Fetch', 12, { maxBytes: 2 ** 26, sessionEpoch: -1, topics: [{ topic, partitions }] });
    client.close();
  },
  consume: consume(''),
  newest: consume('order=newest'),
  search: consume('search=1'),
  'search of a field': consume('search=h:2'),
  decode: consume('decode=true'),
  events: ({ url }, topic) =>
    checkedFetch(`${url}/topics/${topic}/stream?offset=earliest&format=json`, {
      signal: AbortSignal.timeout(5 * streamMs),
    }),
  WebSocket: ({ url }, topic) => overWebSocket(`${url}/topics/${topic}/consume/ws?offset=earliest&format=json`),
  async 'REST Proxy'({ url }, topic) {
    const type = 'application/vnd.kafka.v2+json';
    const instance = `${url}/consumers/rest/instances/one`;
    await post(
      `${url}/consumers/rest`,
      { name: 'one', format: 'json', 'auto.offset.reset': 'earliest' },
      { 'content-type': type },
    );
    const partitions = Array.from({ length: kinds[topic]!.partitions ?? 1 }, (_, partition) => ({ topic, partition }));
    await post(`${instance}/assignments`, { partitions }, { 'content-type': type });
    const result = await checkedFetch(`${instance}/records?timeout=1000`, {}, [200, 413, 500]);
    await fetch(instance, { method: 'DELETE' });
    return result;
  },
  queue: ({ url }, topic) =>
    checkedFetch(`${url}/queues/q/receive?topic=${topic}&max=10000&wait=3000&format=json`, { method: 'POST' }),
  'queue WebSocket': ({ url }, topic) => overWebSocket(`${url}/queues/w/ws?topic=${topic}&format=json`),
};

/** Starts an embedded broker in a child process. */
export async function startEmbedded({ nodeArgs = [] }: BrokerOptions) {
  const child = spawn(process.execPath, [
    ...nodeArgs,
    fileURLToPath(new URL('../embedded-reader.mjs', import.meta.url)),
  ]);
  const exited = once(child, 'exit');
  let log = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      log += chunk;
    });
  }
  return {
    address: await until('the embedded broker', () => /^at (\S+)$/m.exec(log)?.[1]),
    pid: child.pid!,
    get log() {
      return log;
    },
    read(topic: string) {
      child.stdin.write(`${topic}\n`);
      return until('the read', () => /^read (.*)$/m.exec(log)?.[1], 120_000);
    },
    async close() {
      child.kill('SIGKILL');
      await exited;
    },
  };
}

export const heavyReads = Object.entries(kinds).map(
  ([topic, { what }]): Case => ({
    name: `reads of ${what}`,
    async prepare(broker) {
      kinds[topic]!.records ??= kinds[topic]!.batch();
      const schema = JSON.stringify({ type: 'array', items: 'int' });
      await post(`${broker.url}/subjects/avro-value/versions`, { schema });
    },
    run: {
      Produce: (broker) => write(broker, topic),
      ...Object.fromEntries(Object.entries(ways).map(([way, read]) => [way, (broker: Broker) => read(broker, topic)])),
    },
  }),
);

export const embeddedReads = Object.entries(kinds).map(
  ([topic, { what }]): Case<Awaited<ReturnType<typeof startEmbedded>>> => ({
    name: `embedded reads of ${what}`,
    // The memory limit is higher for this topic, because the program that embeds the broker holds two copies of the 33
    // MB record itself.
    memoryLimitMb: topic === 'huge' ? 800 : undefined,
    prepare: (broker) => write(broker, topic),
    run: (broker) => broker.read(topic),
  }),
);
