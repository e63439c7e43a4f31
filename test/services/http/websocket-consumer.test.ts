import { EventEmitter, getEventListeners, setMaxListeners } from 'node:events';
import { Writable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import type { WebSocket } from 'ws';
import type { MessageReader } from '../../../src/client/consume/message-reader.ts';
import type { ConsumedMessage } from '../../../src/client/messages.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { runToEnd } from '../../../src/common/platform/workers/executor.ts';
import type { HttpContext } from '../../../src/services/http/context.ts';
import { MessageMemory, messagePool } from '../../../src/services/http/messages/message-memory.ts';
import { abortSignalOf } from '../../../src/services/http/server/lifecycle.ts';
import { WebSocketConsumer } from '../../../src/services/http/websocket/consumer.ts';
import type { Delivery } from '../../../src/services/http/websocket/frames.ts';
import { eventually } from '../../support/eventually.ts';
import { sharedHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();

const message = (partition: number, offset: number): ConsumedMessage => ({
  topic: 't',
  partition,
  offset,
  timestamp: 0,
  key: null,
  headers: [],
  value: Buffer.from(`${offset}`),
});

/** A fake socket that simulates either a client that reads everything sent to it, or one that never reads. */
class OpenSocket extends EventEmitter {
  readonly OPEN = 1;
  readyState = 1;
  readonly sent: string[] = [];
  readonly #isRead: boolean;
  onSent: (frame: string) => void = () => {};

  constructor(isRead = true) {
    super();
    this.#isRead = isRead;
  }

  send(data: string | Buffer, _options: object, done: () => void): void {
    const frame = String(data);
    this.sent.push(frame);
    this.onSent(frame);
    if (this.#isRead) setImmediate(done);
  }

  close(): void {
    this.readyState = 2;
  }
}

/**
 * Creates a consumer whose reader returns the entries of `reads` in order. The consumer has enough permits to receive
 * all the messages.
 */
function consumerOf(socket: OpenSocket, reads: ConsumedMessage[][]): WebSocketConsumer {
  const offsets = new Map(reads.flat().map(({ partition }) => [partition, 0]));
  const reader = {
    offsets,
    async read() {
      const messages = reads.shift() ?? [];
      for (const { partition, offset } of messages) offsets.set(partition, offset + 1);
      return messages;
    },
  };
  const consumer = new WebSocketConsumer({
    connection: new Writable(),
    socket: socket as unknown as WebSocket,
    format: 'text',
    acknowledges: true,
    context: {
      clock: new SystemClock(),
      timeBudget: new TimeBudget(new SystemClock()),
      config: { httpStreamBufferBytes: 1, httpStreamHeartbeatMs: 1 },
      nextRotation: () => 0,
    } as HttpContext,
    memory: new MessageMemory(messagePool(0), 't', new SystemClock()),
    signal: new AbortController().signal,
    executor: { runForClient: async (job, input) => runToEnd(job.run(input)) },
    keep: async () => true,
  });
  consumer.assign(reader as unknown as MessageReader);
  socket.emit('message', Buffer.from('{"type":"permit","count":100}'), false);
  return consumer;
}

/**
 * Delivers the messages in `reads` to a client that replies to each one with `response`. Stops when a message cannot be
 * encoded.
 */
async function serveUntilUnspeakable(
  reads: ConsumedMessage[][],
  response: 'ack' | 'nack',
  isUnspeakable: (delivery: Delivery) => boolean,
) {
  const socket = new OpenSocket();
  socket.onSent = (frame) => {
    const { type, id } = JSON.parse(frame);
    if (type !== 'message') return;
    queueMicrotask(() => socket.emit('message', Buffer.from(JSON.stringify({ type: response, id })), false));
  };
  // Only the encoder reads the timestamp.
  const failing = (message: ConsumedMessage): ConsumedMessage => ({
    ...message,
    get timestamp() {
      const id = `${message.partition}:${message.offset}`;
      const redelivery = socket.sent.filter((frame) => JSON.parse(frame).id === id).length;
      if (isUnspeakable({ message, redelivery })) throw new RangeError('Maximum call stack size exceeded');
      return message.timestamp;
    },
  });
  const consumer = consumerOf(
    socket,
    reads.map((messages) => messages.map(failing)),
  );
  await consumer.serve();
  expect(JSON.parse(socket.sent.at(-1)!).type).toBe('problem');
  return consumer;
}

describe('for a client that never reads', () => {
  const messages = Array.from({ length: 50 }, (_, offset) => message(0, offset));

  async function served(): Promise<OpenSocket> {
    const socket = new OpenSocket(false);
    const delivered = new Promise<void>((resolve) => {
      socket.onSent = () => socket.sent.length === messages.length && resolve();
    });
    void consumerOf(socket, [messages, [message(0, 50)]]).serve();
    await delivered;
    return socket;
  }
  const typesBehindMessages = ({ sent }: OpenSocket) =>
    sent.slice(messages.length).map((each) => JSON.parse(each).type);

  test('a flood of invalid frames causes a single error and closes the socket', async () => {
    const socket = await served();
    for (let sent = 0; sent < 1000; sent++) socket.emit('message', Buffer.from('{'), false);
    await new Promise(setImmediate);
    expect(typesBehindMessages(socket)).toEqual(['problem']);
    expect(socket.readyState).not.toBe(socket.OPEN);
  });

  test('many acknowledgements are coalesced into one position frame', async () => {
    const socket = await served();
    for (const { offset } of messages) {
      socket.emit('message', Buffer.from(`{"type":"ack","id":"0:${offset}"}`), false);
      await new Promise(setImmediate);
    }
    expect(typesBehindMessages(socket)).toEqual(['position']);
  });
});

describe('when a message cannot be encoded', () => {
  test('neither that message nor the other messages from the same read are skipped', async () => {
    const reads = [
      [message(0, 0), message(0, 1)],
      [message(0, 2), message(0, 3), message(1, 0)],
    ];
    const consumer = await serveUntilUnspeakable(reads, 'ack', ({ message: { offset } }) => offset === 2);
    expect(consumer.position()).toEqual(
      new Map([
        [0, 2],
        [1, 0],
      ]),
    );
  });

  test('neither that message nor the other messages that were due for redelivery are skipped', async () => {
    const consumer = await serveUntilUnspeakable(
      [[message(0, 0), message(1, 0)]],
      'nack',
      ({ message: { partition }, redelivery }) => partition === 0 && redelivery > 0,
    );
    expect(consumer.position()).toEqual(
      new Map([
        [0, 0],
        [1, 0],
      ]),
    );
  });
});

describe('the server’s abort signal holds no references to disconnected clients', () => {
  /** Counts the dependent signals that `AbortSignal.any` created from `signal` and that Node still tracks. */
  const dependants = (signal: AbortSignal): number => {
    const symbol = Object.getOwnPropertySymbols(signal).find((each) => each.description === 'kDependantSignals');
    return symbol === undefined ? 0 : (Reflect.get(signal, symbol)?.size ?? 0);
  };

  test('precondition: Node exposes the dependent signals of AbortSignal.any', () => {
    const lasting = new AbortController();
    // Node 24 tracks a dependent signal only once it has a listener.
    AbortSignal.any([lasting.signal, new AbortController().signal]).addEventListener('abort', () => {});
    expect(dependants(lasting.signal)).toBeGreaterThan(0);
  });

  test('after 1,000 clients have disconnected, regardless of how they disconnected', () => {
    const stopping = new AbortController();
    setMaxListeners(0, stopping.signal);
    const clients = Array.from({ length: 1000 }, () => new EventEmitter());
    const lives = clients.map((client) => abortSignalOf(client, stopping.signal));
    for (const life of lives) life.addEventListener('abort', () => {});
    for (const client of clients.slice(1)) client.emit('close');
    expect(lives.map(({ aborted }) => aborted)).toEqual(lives.map((_, at) => at > 0));
    expect(getEventListeners(stopping.signal, 'abort')).toHaveLength(1);
    expect(dependants(stopping.signal)).toBe(0);
    stopping.abort(new Error('the server stops'));
    expect(lives[0]!.reason).toEqual(new Error('the server stops'));
  });

  test('after reads, streams, WebSockets and requests have ended', { tags: 'long' }, async () => {
    let stopping: AbortSignal | undefined;
    const { call, url } = await startHttp(
      {},
      {
        onClient(client) {
          const fetch = client.fetch.bind(client);
          client.fetch = (request) => {
            // The first fetch comes from `/consume`, which passes the server's own signal.
            stopping ??= request.signal;
            return fetch(request);
          };
        },
      },
    );
    await call('POST', '/topics', { name: 't', partitions: 1 });
    await call('GET', '/consume?topic=t');
    // This request loads the REST Proxy, which adds an abort listener of its own.
    await call('GET', '/brokers');
    const before = getEventListeners(stopping!, 'abort').length;
    for (let i = 0; i < 5; i++) {
      const client = await Client.consume(`${url}/topics/t/consume/ws`);
      client.send({ type: 'permit', count: 100 });
      for (let sent = 0; sent < 5; sent++) {
        await call('POST', '/produce', { topic: 't', value: 'x' });
        await client.next();
      }
      client.socket.terminate();
      const member = await Client.open(`${url}/topics/t/consume/ws?group=g${i}`);
      await member.next();
      member.socket.terminate();
      const gone = new AbortController();
      await fetch(`${url}/topics/t/stream`, { signal: gone.signal });
      gone.abort();
      const headers = { 'content-type': 'application/vnd.kafka.v2+json' };
      const instance = { name: 'i', 'auto.offset.reset': 'earliest' };
      await fetch(`${url}/consumers/c${i}`, { method: 'POST', headers, body: JSON.stringify(instance) });
      const path = `${url}/consumers/c${i}/instances/i`;
      const partitions = [{ topic: 't', partition: 0 }];
      await fetch(`${path}/assignments`, { method: 'POST', headers, body: JSON.stringify({ partitions }) });
      expect((await fetch(`${path}/records`)).status).toBe(200);
      await fetch(path, { method: 'DELETE' });
    }
    expect(dependants(stopping!)).toBe(0);
    await eventually(() => expect(getEventListeners(stopping!, 'abort')).toHaveLength(before));
  });
});
