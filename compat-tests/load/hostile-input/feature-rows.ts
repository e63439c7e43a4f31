/**
 * Attacks on delayed messages, queues, mirrors and restores, in which a small input asks for much memory or storage.
 * Each row gets a new broker, and must produce its `expected` outcome for the user with all permissions.
 */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildBatch, errorName, type NewRecord } from 'samsa-kafka/protocol';
import { SCHEDULER_REQUEST_OFFSET } from '../../../protocol/samsa/scheduling.ts';
import { ARCHIVES, editBackup } from '../../../test/fuzz/corpus/archives.ts';
import { longName } from '../../../test/fuzz/corpus/hostile.ts';
import { expandingBatch, SOURCES, startSource } from '../../../test/fuzz/corpus/sources.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { exec, samsaCommand } from '../../harness/commands.ts';
import type { BodyOf } from '../../harness/http.ts';
import { until } from '../../harness/wait.ts';
import { framed, unframed } from '../fairness/load.ts';
import { exchange, type WhileUnread } from './kafka-rows.ts';
import { type Attack, type Code, type Row, times } from './row.ts';
import { password, type Target, users } from './target.ts';

/** Prepares an attack, and returns the function that sends it as a user. */
type Prepare = (target: Target, topic: string) => Attack['send'] | Promise<Attack['send']>;

const headers = [{ key: 'samsa-delay-ms', value: Buffer.from('3600000') }];
const zstd = (records: NewRecord[]) => buildBatch(records, { compression: 'zstd' });
const recordOf = (fields: Partial<NewRecord>): NewRecord => ({
  timestamp: Date.now(),
  key: null,
  value: null,
  ...fields,
});

const authorization = (user: string) => `Basic ${btoa(`${user}:${password}`)}`;
const http = ({ url }: Target, user: string, method: string, path: string, body?: object) =>
  fetch(url + path, {
    method,
    headers: { authorization: authorization(user), ...(body && { 'content-type': 'application/json' }) },
    body: JSON.stringify(body),
  });

/** Receives from a queue repeatedly without acknowledging anything, and resolves with the HTTP statuses. */
async function receiveAll(target: Target, user: string, queue: string, requests: number) {
  const statuses = [];
  while (statuses.length < requests) {
    const response = await http(target, user, 'POST', `/queues/${queue}/receive?max=16&wait=3000`);
    await response.arrayBuffer();
    statuses.push(response.status);
  }
  return statuses;
}

/** Sends a request, and reads only the start of the response. A WebSocket grants 500 permits. */
function stall({ url }: Target, user: string, request: string): Promise<{ socket: Socket; status: number }> {
  const { hostname, port, host } = new URL(url);
  const isWebSocket = request.includes('/ws');
  const upgrade = [
    'Upgrade: websocket',
    'Connection: Upgrade',
    'Sec-WebSocket-Version: 13',
    `Sec-WebSocket-Key: ${'A'.repeat(22)}==`,
  ];
  const head = [
    `${request} HTTP/1.1`,
    `Host: ${host}`,
    `Authorization: ${authorization(user)}`,
    ...(isWebSocket ? upgrade : []),
  ];
  const socket = connect(Number(port), hostname).on('error', () => {});
  socket.write(`${head.join('\r\n')}\r\n\r\n`);
  return new Promise((resolve) => {
    socket.once('data', (start: Buffer) => {
      const permit = Buffer.from('{"type":"permit","count":500}');
      if (isWebSocket) socket.write(Buffer.concat([Buffer.from([0x81, 0x80 | permit.length, 0, 0, 0, 0]), permit]));
      resolve({ socket: socket.pause(), status: Number(String(start.subarray(9, 12))) });
    });
  });
}

/** Runs the CLI, and resolves with its output whatever the exit code. */
async function samsa({ ports }: Target, user: string, ...args: string[]) {
  const sasl = [
    'security.protocol=SASL_PLAINTEXT',
    'sasl.mechanism=PLAIN',
    `sasl.username=${user}`,
    `sasl.password=${password}`,
  ];
  const options = ['-b', `127.0.0.1:${ports.broker}`, ...sasl.flatMap((each) => ['-X', each])];
  const { out, err } = await exec(samsaCommand(...args, ...options));
  return out + err;
}

/** Sends one request for each list of batches, and resolves with the error names, and `throttled` if it was. */
const produce = async ({ ports }: Target, user: string, name: string, requests: Buffer[][], index = 0) => {
  const frames = requests.map((batches) => {
    const topicData = [{ name, partitionData: batches.map((records) => ({ index, records })) }];
    return framed('Produce', 9, { acks: -1, timeoutMs: 60_000, topicData });
  });
  return (await exchange(ports.broker, user, frames)).flatMap((frame) => {
    const { responses, throttleTimeMs } = unframed('Produce', 9, frame);
    const errors = responses[0]!.partitionResponses.map(({ errorCode }) => errorName(errorCode));
    return throttleTimeMs > 0 ? [...errors, 'throttled'] : errors;
  });
};

const row = (name: string, expected: Code, prepare: Prepare): Row => ({
  name,
  expected,
  async *attacks(target) {
    yield { name, send: await prepare(target, (await target.newScene()).name) };
  },
});

/** Keeps the cleaner, the thread for large jobs and the shared threads busy, each with the largest batches it takes. */
const mixedDecompression: Prepare = async (target, topic) => {
  const create = (name: string, configs: object) =>
    http(target, users[1], 'POST', '/topics', { name, partitions: 3, configs });
  await create('compacted', { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' });
  await create('converted', { 'compression.type': 'snappy', 'max.message.bytes': '5000' });
  const batchOf = (bytes: number, key = 'k') =>
    zstd([1, bytes].map((size) => recordOf({ key: Buffer.from(key), value: Buffer.alloc(size) })));
  const large = batchOf(104_800_000);
  const shared = batchOf(2_090_000);
  await produce(target, users[1], topic, [[large]]);
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: 1n }] }];
  return async (user) => {
    const send = (name: string, batch: Buffer, index?: number) => produce(target, user, name, [[batch]], index);
    const codes = new Set<Code>();
    for (const key of 'abcd') for (const code of await send('compacted', batchOf(104_800_000, key))) codes.add(code);
    if (user !== users[1]) return [...codes];
    const isCompacted = () => /compacted-0.*compacted a log/.test(target.log());
    const endMs = performance.now() + 120_000;
    const repeat = async (attack: () => Promise<unknown>) => {
      while (!isCompacted() && performance.now() < endMs) await attack();
    };
    await Promise.all([
      repeat(() => send('converted', large, 0)),
      repeat(() => send('converted', shared, 1)),
      repeat(() => send('converted', shared, 2)),
      repeat(() => target.request('ListOffsets', 7, { replicaId: -1, topics })),
    ]);
    return isCompacted() ? [...codes] : ['not compacted'];
  };
};

const deadLetters = (name: string, expected: Code, batches: (queue: string) => Buffer[]) =>
  row(`dead letters: ${name}`, expected, async (target, topic) => {
    const call = (user: string, path: string, body?: object) =>
      http(target, user, body ? 'POST' : 'GET', `/queues/${topic}/${path}`, body);
    await call(users[1], 'settings', { deadLetterTopic: 'dlq.jobs' });
    await samsa(target, users[1], 'topic', 'create', 'dlq.jobs.resolved');
    await produce(
      target,
      users[1],
      'dlq.jobs.resolved',
      batches(topic).map((batch) => [batch]),
    );
    return async (user) => {
      const response = await call(user, 'dead-letters');
      return [((await response.json()) as { error?: string }).error ?? response.status];
    };
  });

/** 12 clients ask for compressed records of 4 MB, whose JSON takes 24 MB, and do not read the responses. */
const stalled = (name: string, expected: Code, requestOf: (topic: string, i: number) => string) =>
  row(`stalled readers: ${name}`, expected, async (target, topic) => {
    await produce(target, users[1], topic, Array(20).fill([zstd([recordOf({ value: Buffer.alloc(4_000_000) })])]));
    return async (user) => {
      const readers = await Promise.all(times(12, (i) => stall(target, user, requestOf(topic, i))));
      await sleep(10_000);
      for (const { socket } of readers) socket.destroy();
      return readers.map(({ status }) => status);
    };
  });

/** Fills the user's share of unsent responses, and then resets connections whose fetched records wait for room. */
const disconnectWhileWaiting: Prepare = async (target, topic) => {
  await produce(target, users[1], topic, Array(17).fill([buildBatch([recordOf({ value: Buffer.alloc(1e6) })])]));
  const partitionData = times(110_000, (index) => ({ index, records: null }));
  const refused = framed('Produce', 9, {
    acks: 1,
    timeoutMs: 1000,
    topicData: [{ name: 'a'.repeat(1025), partitionData }],
  });
  // Version 9 is read into memory, and the unknown partitions make the response large enough to wait. The sizes
  // alternate, so that the buffers are not reused.
  const fetches = [16.5e6, 14.5e6, 12.5e6].map((partitionMaxBytes) => {
    const partitions = times(1200, (partition) => ({ partition, fetchOffset: 0, partitionMaxBytes }));
    return framed('Fetch', 9, { replicaId: -1, maxBytes: 5e7, sessionEpoch: -1, topics: [{ topic, partitions }] });
  });
  return async (user) => {
    const send = (frame: Buffer, end: WhileUnread) => exchange(target.ports.broker, user, [frame], undefined, end);
    let release = (): void => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    const unread: Promise<unknown>[] = [];
    while (unread.length < 12) {
      await new Promise((responded, reject) => {
        const sent = send(refused, (socket) =>
          once(socket, 'readable')
            .then(responded)
            .then(() => released),
        );
        unread.push(sent.catch(reject));
      });
    }
    for (let round = 0; round < 30; round++) {
      await Promise.all(times(6, () => send(fetches[round % 3]!, () => sleep(400))));
    }
    release();
    await Promise.all(unread);
    const [frame] = await exchange(target.ports.broker, user, [fetches[0]!]);
    const { responses } = unframed('Fetch', 9, frame!);
    return [errorName(responses[0]!.partitions.find(({ partitionIndex }) => partitionIndex === 0)!.errorCode)];
  };
};

/** Pipelines lookups on 24 connections. Each would keep a batch of 900 KB until the thread for large jobs is free. */
const timeLookups =
  (isReset: boolean, partitionCount: number): Prepare =>
  async (target, topic) => {
    if (partitionCount > 1) {
      const topics = [{ name: topic, count: partitionCount, assignments: null }];
      await target.request('CreatePartitions', 3, { topics, timeoutMs: 30_000 });
    }
    const value = Buffer.concat([randomBytes(900_000), Buffer.alloc(isReset ? 30e6 : 2e6)]);
    await produce(target, users[1], topic, [[zstd([recordOf({ value })])]]);
    const partitions = times(partitionCount, (partitionIndex) => ({ partitionIndex, timestamp: 1n }));
    const request = { replicaId: -1, topics: [{ name: topic, partitions }] };
    const isLed = async () =>
      (await target.request('ListOffsets', 1, request)).topics[0]!.partitions.every(({ errorCode }) => errorCode === 0);
    await until('the partitions', isLed);
    const lookup = framed('ListOffsets', 1, request);
    return async (user) => {
      const send = (count: number, end?: WhileUnread) =>
        exchange(target.ports.broker, user, Array(count).fill(lookup), undefined, end);
      // The searches of the other partitions pile up behind those of the first, and are then all cancelled together.
      if (isReset && partitionCount > 1) await Promise.all(times(24, () => send(64, () => sleep(5000))));
      else if (isReset) for (let round = 0; round < 24; round++) await send(64, () => sleep(200));
      const frames = await Promise.all(isReset ? [send(1)] : times(24, () => send(64)));
      return frames.flat().map((frame) => {
        const response = unframed('ListOffsets', 1, frame);
        return errorName(response.topics[0]!.partitions[0]!.errorCode);
      });
    };
  };

/** Builds a session of nonexistent partitions, and queues empty requests for it behind long polls. */
const largeSession =
  (api: 'Fetch' | 'ShareFetch'): Prepare =>
  async (target, topic) => {
    const { topicId } = (await target.request('Metadata', 12, { topics: [{ name: topic }] })).topics[0]!;
    const version = api === 'Fetch' ? 11 : 1;
    const fetchOf = (name: string, count: number) => [
      { topic: name, partitions: times(count, (partition) => ({ partition })) },
    ];
    const poll = framed('Fetch', 11, { maxWaitMs: 60_000, minBytes: 1e6, topics: fetchOf(topic, 1) });
    return async (user) => {
      const send = (frames: Buffer[], end?: WhileUnread) => exchange(target.ports.broker, user, frames, undefined, end);
      let sessionId = 0;
      let epoch = 0;
      const next = (count: number) => {
        const shared = [{ topicId, partitions: times(count, (partitionIndex) => ({ partitionIndex })) }];
        const body =
          api === 'Fetch'
            ? { sessionId, sessionEpoch: epoch, topics: fetchOf(`missing${epoch}`, count) }
            : { groupId: 'g', memberId: 'm', shareSessionEpoch: epoch, maxRecords: 1, topics: shared };
        epoch++;
        return framed(api, version, body);
      };
      const flood = (connections: number): Promise<unknown> =>
        send([poll], async (socket) => {
          for (let i = 0; i < 60; i++) {
            socket.write(next(0));
            await sleep(40);
          }
          if (connections > 1) await flood(connections - 1);
        });
      // A share session ends with the connection that opened it.
      if (api === 'ShareFetch') await send([next(20_000)], (socket) => once(socket, 'readable').then(() => flood(8)));
      else {
        for (let round = 0; round < 10; round++) {
          const response = unframed('Fetch', version, (await send([next(19_000)]))[0]!);
          if (response.errorCode !== 0) {
            epoch = 0;
            ({ sessionId } = unframed('Fetch', version, (await send([next(19_000)]))[0]!));
            break;
          }
          ({ sessionId } = response);
        }
        await flood(8);
      }
      epoch = 0;
      return [errorName(unframed(api, version, (await send([next(1)]))[0]!).errorCode)];
    };
  };

export function featureRows(): Row[] {
  return [
    row('sessions: empty Fetch requests', 'NONE', largeSession('Fetch')),
    row('sessions: empty ShareFetch requests', 'NONE', largeSession('ShareFetch')),
    row('time lookups: pipelined', 'NONE', timeLookups(false, 1)),
    row('time lookups: pipelined and reset', 'NONE', timeLookups(true, 1)),
    row('time lookups: 300 partitions', 'NONE', timeLookups(false, 300)),
    row('time lookups: 300 partitions and reset', 'NONE', timeLookups(true, 300)),
    row('disconnect while waiting', 'NONE', disconnectWhileWaiting),
    stalled('pages', 503, (topic) => `GET /consume?topic=${topic}`),
    stalled('server-sent events', 200, (topic) => `GET /topics/${topic}/stream?offset=earliest`),
    stalled('WebSocket consumers', 101, (topic) => `GET /topics/${topic}/consume/ws?offset=earliest`),
    stalled('WebSocket workers', 101, (topic, i) => `GET /queues/q${i}/ws?topic=${topic}`),
    stalled('HTTP workers', 503, (topic, i) => `POST /queues/q${i}/receive?topic=${topic}&max=20&wait=30000`),
    row('queues: 700 MB of jobs that are never acknowledged', 503, async (target, topic) => {
      const batch = zstd([recordOf({ value: Buffer.alloc(1_000_000, 'a') })]);
      await produce(target, users[1], topic, Array(700).fill([batch]));
      return (user) => receiveAll(target, user, topic, 150);
    }),
    row('queues: jobs with 9,999 headers that are never acknowledged', 503, async (target, topic) => {
      const job = recordOf({ headers: Array(9999).fill({ key: '', value: Buffer.alloc(0) }) });
      await produce(target, users[1], topic, Array(8).fill([zstd(Array(30).fill(job))]));
      return (user) => receiveAll(target, user, topic, 40);
    }),
    row('queues: long IDs in 100 groups of 200 partitions', 'INVALID_REQUEST', async (target, topic) => {
      await target.request('CreatePartitions', 3, {
        topics: [{ name: topic, count: 200, assignments: null }],
        timeoutMs: 30_000,
      });
      // The longest IDs that a request may have, and the longest that a share group may have.
      const ids = [4096, 255].flatMap((length) => times(100, (i) => String(i).padStart(length, '漢')));
      const heartbeat = (groupId: string) =>
        framed('ShareGroupHeartbeat', 1, { groupId, memberId: 'm', subscribedTopicNames: [topic] });
      const groups = ids.map((groupId) => ({ groupId, topics: null }));
      return async (user) => {
        const frames = await exchange(target.ports.broker, user, ids.map(heartbeat));
        await sleep(5000);
        await exchange(target.ports.broker, user, [framed('DescribeShareGroupOffsets', 1, { groups })]);
        return frames.map((frame) => errorName(unframed('ShareGroupHeartbeat', 1, frame).errorCode));
      };
    }),
    row('delayed messages: 99,000 headers', 'MESSAGE_TOO_LARGE', (target, topic) => {
      const batch = zstd([recordOf({ headers: [...headers, ...Array(99_000).fill({ key: '', value: null })] })]);
      return (user) => produce(target, user, topic, [Array(27).fill(batch)]);
    }),
    row('compressed batches: 99,000 headers from 100 connections', 'NONE', (target, topic) => {
      const batch = zstd([recordOf({ headers: Array(99_000).fill({ key: '', value: null }) })]);
      const send = (user: string) => produce(target, user, topic, Array(2).fill(Array(4).fill(batch)));
      return async (user) => (await Promise.all(times(100, () => send(user)))).flat();
    }),
    row('compressed batches: checked, converted, searched and compacted at once', 'NONE', mixedDecompression),
    row('compressed batches: 8 that expand beyond the limit', 'MESSAGE_TOO_LARGE', (target, topic) => {
      const batch = zstd([recordOf({ value: Buffer.alloc(300e6) })]);
      return async (user) => (await Promise.all(times(4, () => produce(target, user, topic, [[batch, batch]])))).flat();
    }),
    row('registry: a record with a million JSON values, and 50 with 45,000', 'handled', async (target) => {
      const config = (subject: string, length: number) =>
        recordOf({
          key: Buffer.from(JSON.stringify({ keytype: 'CONFIG', subject })),
          value: Buffer.from(JSON.stringify({ padding: Array(length).fill({}) })),
        });
      await http(target, users[1], 'PUT', '/config', { compatibility: 'FULL' });
      const records = [config('large', 1_000_000), ...times(50, (i) => config(`s${i}`, 45_000))];
      await produce(
        target,
        users[1],
        '_schemas',
        records.map((record) => [zstd([record])]),
      );
      return async (user) => {
        const text = await (await http(target, user, 'GET', '/subjects')).text();
        return [text === '[]' ? 'handled' : text.slice(0, 60)];
      };
    }),
    row('delayed messages: 32 of 16 MB that are due together', 'delivered', async (target) => {
      const configs = { 'max.message.bytes': String(16 * 1024 ** 2) };
      await http(target, users[1], 'POST', '/topics', { name: 'large', partitions: 32, configs });
      return async (user) => {
        if (user !== users[1]) return ['not sent'];
        const due = [{ key: 'samsa-deliver-at', value: Buffer.from(String(Date.now() + 30_000)) }];
        const batch = zstd([recordOf({ value: Buffer.alloc(16_000_000), headers: due })]);
        for (let index = 0; index < 32; index++) await produce(target, user, 'large', [[batch]], index);
        const topics = [
          { name: 'large', partitions: times(32, (partitionIndex) => ({ partitionIndex, timestamp: -1n })) },
        ];
        const isDelivered = async () =>
          (await target.request('ListOffsets', 7, { replicaId: -1, topics })).topics[0]!.partitions.every(
            // Scheduling has left a gap at offset 0.
            ({ offset }) => offset > 1,
          );
        await until('the deliveries', isDelivered, 120_000);
        return ['delivered'];
      };
    }),
    row('dead letters: jobs that are slow to compress', 200, async (target, topic) => {
      const call = (user: string, path: string, body?: object) =>
        http(target, user, 'POST', `/queues/${topic}/${path}`, body);
      await call(users[1], 'settings', { deadLetterTopic: 'dlq.jobs' });
      const value = Buffer.from(randomBytes(1_000_000).map((byte) => 97 + (byte & 1)));
      await produce(
        target,
        users[1],
        topic,
        Array(4).fill([buildBatch([recordOf({ value })], { compression: 'gzip' })]),
      );
      const topics = [{ name: 'dlq.jobs', partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
      const letters = async () =>
        (await target.request('ListOffsets', 7, { replicaId: -1, topics })).topics[0]!.partitions[0]!.offset;
      return async (user) => {
        for (let rejected = 0; rejected < 4;) {
          const response = await call(user, 'receive?max=4&wait=30000');
          if (!response.ok) return [response.status];
          const receipts = ((await response.json()) as BodyOf<'received'>).messages.map(({ receipt }) => receipt);
          if (receipts.length === 0) throw new Error('the queue has delivered no job');
          await call(user, 'acknowledge', { receipts, outcome: 'reject' });
          rejected += receipts.length;
        }
        await until('the dead letters', async () => Number(await letters()) === 4, 120_000);
        return [200];
      };
    }),
    deadLetters('4 MB of resolved ranges', 'MESSAGE_TOO_LARGE', (queue) => {
      const key = Buffer.from(JSON.stringify({ queue, topicId: 'A'.repeat(22), partition: 0 }));
      return [zstd([recordOf({ key, value: Buffer.from(JSON.stringify(Array(680_000).fill([0, 0]))) })])];
    }),
    row('delayed messages: 60 batches that expand to 16 MB', 'MESSAGE_TOO_LARGE', (target, topic) => {
      const batches = Array(60).fill(expandingBatch({ headers }));
      return (user) => produce(target, user, topic, [batches]);
    }),
    row('delayed messages: 240 batches that expand to 4 MB', 'NONE', (target, topic) => {
      const batches = Array(240).fill(expandingBatch({ headers }, 4));
      return (user) => produce(target, user, topic, [batches]);
    }),
    ...Object.entries({ request: SCHEDULER_REQUEST_OFFSET, header: 0 }).flatMap(([way, baseOffset]) => [
      row(`delayed messages: uncompressed, 20 batches of 20,000 by ${way}`, 'NONE', (target, topic) => {
        const batch = buildBatch(Array(20_000).fill(recordOf({ headers })), { baseOffset });
        return (user) => produce(target, user, topic, [Array(20).fill(batch)]);
      }),
      row(`delayed messages: uncompressed, 3 requests of 95 MB by ${way}`, 'NONE', (target, topic) => {
        const batch = buildBatch([recordOf({ value: Buffer.alloc(1_000_000), headers })], { baseOffset });
        const send = (user: string) => produce(target, user, topic, [Array(95).fill(batch)]);
        return async (user) => (await Promise.all(times(3, () => send(user)))).flat();
      }),
    ]),
    row('delayed messages: writes that race with EndTxn', 'INVALID_PRODUCER_EPOCH', (target, topic) => async (user) => {
      if (user !== users[1]) return ['not sent'];
      const transactionalId = 'race';
      const codes = [];
      await target.request('FindCoordinator', 3, { key: transactionalId, keyType: 1 });
      for (let round = 0; round < 12; round++) {
        const { producerId, producerEpoch } = await until('a producer ID', async () => {
          const producer = await target.request('InitProducerId', 2, { transactionalId, transactionTimeoutMs: 60_000 });
          return producer.errorCode === 0 && producer;
        });
        const fields = {
          producerId,
          producerEpoch,
          isTransactional: true,
          baseOffset: SCHEDULER_REQUEST_OFFSET,
        };
        const frameOf = (baseSequence: number) => {
          const records = buildBatch([recordOf({ headers })], { ...fields, baseSequence });
          const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }];
          return framed('Produce', 9, { transactionalId, acks: -1, timeoutMs: 60_000, topicData });
        };
        const frames = times(400, frameOf);
        frames.splice(100, 0, framed('EndTxn', 5, { transactionalId, producerId, producerEpoch, committed: false }));
        await exchange(target.ports.broker, user, [frames.shift()!]);
        for (const frame of (await exchange(target.ports.broker, user, frames)).slice(100)) {
          const { responses } = unframed('Produce', 9, frame);
          codes.push(errorName(responses[0]!.partitionResponses[0]!.errorCode));
        }
      }
      if (target.log().includes('append failed')) throw new Error('a scheduler partition was rolled back');
      return codes;
    }),
    row('delayed messages: 900 KB of zeros with a quota of 100 KB/s', 'throttled', async (target, topic) => {
      await samsa(target, users[1], 'user', 'quota', '-u', users[1], 'producer_byte_rate=100000');
      const batch = zstd([recordOf({ value: Buffer.alloc(900_000), headers })]);
      return (user) => produce(target, user, topic, [[batch, batch]]);
    }),
    row('delayed messages: 4 million in two topics', 'POLICY_VIOLATION', (target, topic) => async (user) => {
      const batch = zstd(Array(20_000).fill(recordOf({ headers })));
      const codes = [];
      for (let i = 0; i < 202; i++) {
        codes.push(...(await produce(target, user, i % 2 ? topic : `${topic}-b`, [[batch]])));
      }
      const other = await produce(target, 'node', topic, [[buildBatch([recordOf({ headers })])]]);
      if (other[0] !== 'NONE') throw new Error(`another user got ${other}`);
      return codes;
    }),
    deadLetters('5,000 resolved keys of 900 KB', 'MESSAGE_TOO_LARGE', () =>
      Array(313).fill(zstd(times(16, (i) => recordOf({ key: Buffer.from(longName(i, 900_000)) })))),
    ),
    deadLetters('3,000 colliding resolved keys', 200, () =>
      times(6, (at) => zstd(times(500, (i) => recordOf({ key: Buffer.from(longName(500 * at + i)) })))),
    ),
    ...Object.entries(SOURCES).map(([name, make]) =>
      row(`mirror source: ${name}`, 'handled', (target) => async (user) => {
        const { problem, ...content } = make();
        const source = await startSource(content);
        try {
          const started = await samsa(target, user, 'mirror', 'start', 'm', '--from', source.address, '--no-check');
          if (!started.includes('started mirror')) return ['refused'];
          const isHandled = async () => {
            if (problem !== null) return problem.test(await samsa(target, user, 'mirror', 'status', 'm', '--json'));
            const topics = [{ name: 'data', partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
            const response = await target.request('ListOffsets', 7, { replicaId: -1, topics });
            return response.topics[0]!.partitions[0]!.offset === source.endOf('data');
          };
          await until(`the mirror of ${name}`, isHandled, 120_000);
          return ['handled'];
        } finally {
          source.close();
        }
      }),
    ),
    ...Object.entries(ARCHIVES).map(([name, { edit, error }]) =>
      row(`archive: ${name}`, 'handled', (target, topic) => async (user) => {
        const directory = temporaryDirectory('hostile');
        if (user !== users[1]) return ['not sent'];
        await produce(target, user, topic, [[buildBatch([recordOf({})])]]);
        await samsa(target, user, 'backup', '--to', directory, '--topics', topic);
        await target.request('DeleteTopics', 5, { topicNames: [topic], timeoutMs: 30_000 });
        editBackup(directory, edit);
        const output = await samsa(target, user, 'restore', '--from', directory);
        return [error.test(output) ? 'handled' : output];
      }),
    ),
  ];
}
