/**
 * Fuzzes HTTP and WebSockets with the exchanges in `corpus/http.ts`, written to a raw socket so that any byte can be
 * corrupted.
 */
import { connect } from 'node:net';
import * as api from '../../support/apis.ts';
import { SCHEMAS } from '../corpus/hostile.ts';
import { CONVERSATIONS, HEADERS, SOCKETS } from '../corpus/http.ts';
import { NUMBERS, STRINGS } from '../corpus/values.ts';
import { damagedJson } from '../json.ts';
import { type FuzzRandom, inTime } from '../support.ts';
import { FUZZ_SIZES, jsonVariants } from '../variants.ts';
import type { BrokerProcess } from './broker-process.ts';
import { withScene } from './requests.ts';

/** Replaces a path segment or a query parameter value, or repeats the parameters. */
function damagedPath(random: FuzzRandom, path: string): string {
  if (random.oneIn(8)) return `${path}&${path.split('?')[1]}`;
  const parts = path.split(/([/?&=])/);
  const odd = random.oneIn(2) ? String(random.one(NUMBERS)) : random.one(STRINGS).slice(0, 1000);
  // Never change the first path segment or the value of the `timeout` parameter.
  const at = Math.min(parts.length - 1, 4 + 2 * random.below(parts.length / 2 - 2));
  if (parts[at - 2] !== 'timeout') parts[at] = random.oneIn(8) ? odd : encodeURIComponent(odd);
  return parts.join('');
}

function requestOf(line: string, headers: Record<string, string>, body: Buffer = Buffer.alloc(0)): Buffer {
  const all = Object.entries({ host: 'localhost', 'content-length': body.length, ...headers });
  return Buffer.concat([
    Buffer.from(`${line} HTTP/1.1\r\n${all.map((pair) => `${pair.join(': ')}\r\n`).join('')}\r\n`),
    body,
  ]);
}

/**
 * Sends `request`, and resolves with the first bytes of the response. Once those bytes arrive, it sends the `then`
 * buffer and reads the rest of the response until the broker closes the connection.
 */
async function call(broker: BrokerProcess, request: Buffer, then?: Buffer): Promise<Buffer> {
  const socket = connect(broker.ports.http!, '127.0.0.1').on('error', () => {});
  const parts: Buffer[] = [];
  socket.on('data', (bytes: Buffer) => {
    if (parts.push(bytes) > 1) return;
    if (then === undefined || !bytes.includes('HTTP/1.1 101')) socket.destroy();
    else socket.write(then);
  });
  socket.write(request);
  const closed = new Promise((resolve) => socket.on('close', resolve));
  await inTime(`${request.subarray(0, 300)}`, closed).finally(() => socket.destroy());
  const response = Buffer.concat(parts);
  const status = response.toString('latin1', 9, 12);
  broker.count(`HTTP ${status}`);
  // 503 is retriable and expected, for example while a coordinator is loading.
  if (status.startsWith('5') && status !== '503') {
    throw new Error(
      `HTTP ${status}: ${String(response).split('\r\n\r\n')[1]?.slice(0, 200)}\n${request.subarray(0, 900)}`,
    );
  }
  return response;
}

/** Returns a function that replaces the placeholders in a corpus request with real names. */
async function namesOf(broker: BrokerProcess, name: string): Promise<(text: string) => string> {
  const client = await broker.connect();
  const { clusterId } = await client.request(api.metadata, 12, { topics: [] }).finally(() => client.close());
  return (text) => text.replaceAll('NAME', name).replace('CLUSTER', clusterId!);
}

export const http = (broker: BrokerProcess, random: FuzzRandom): Promise<void> =>
  withScene(broker, random, async ({ name }) => {
    const named = await namesOf(broker, name);
    const { type, calls } = random.one(CONVERSATIONS);
    for (const [line, value] of calls) {
      const [method, path] = named(line).split(' ') as [string, string];
      const body = Buffer.from(value === undefined ? '' : named(JSON.stringify(value)));
      const headers = body.length === 0 ? {} : { 'content-type': path.startsWith('/v3') ? 'application/json' : type };
      const valid = requestOf(`${method} ${path}`, headers, body);
      if (random.oneIn(2)) await call(broker, valid);
      for (let count = 0; count < 2; count++) {
        const damaged = value === undefined ? undefined : Buffer.from(named(damagedJson(random, value)));
        if (damaged === undefined || random.oneIn(5)) {
          await call(broker, requestOf(`${method} ${damagedPath(random, path)}`, headers, body));
        } else await call(broker, requestOf(`${method} ${path}`, headers, damaged));
      }
      // These headers may make the broker wait for more bytes, so the client closes the connection.
      const odd = { [random.one(HEADERS)]: random.one([...STRINGS, 'chunked', 'gzip', 'websocket', '100-continue']) };
      const request = random.oneIn(2)
        ? requestOf(`${method} ${path}`, { ...headers, ...odd }, body)
        : random.mutated(valid);
      await broker.exchange('http', request);
      await call(broker, valid);
    }
  });

/**
 * Replays the requests in the corpus, and precedes each one with a malicious variant of its body. Then sends a
 * malicious schema and a value that uses it.
 */
export const hostileBodies = (broker: BrokerProcess, random: FuzzRandom): Promise<void> =>
  withScene(broker, random, async ({ name }) => {
    const named = await namesOf(broker, name);
    const send = (line: string, body = '', type = 'application/json') =>
      call(broker, requestOf(named(line), body === '' ? {} : { 'content-type': type }, Buffer.from(named(body))));
    const { type, calls } = random.one(CONVERSATIONS);
    for (const [line, value] of calls) {
      const hostile = value === undefined ? [] : random.one(jsonVariants(value, value, FUZZ_SIZES)).bodies();
      for (const body of [...hostile, JSON.stringify(value)]) {
        await send(line, body, line.includes('/v3') ? undefined : type);
      }
    }
    const { value, records = 1, ...schema } = random.one(Object.values(SCHEMAS))();
    const valueSchema = { subject: 'NAME-c', version: 1 };
    await send('POST /subjects/NAME-c/versions', JSON.stringify(schema));
    await send(
      'POST /produce',
      JSON.stringify({ topic: 'NAME', records: Array(records).fill({ value: { json: value } }), valueSchema }),
    );
    await send('DELETE /subjects/NAME-c');
    await send('DELETE /subjects/NAME-c?permanent=true');
  });

/** An RFC 6455 frame with an all-zero mask. `first` holds the flags and the opcode. */
function frameOf(first: number, payload: Buffer): Buffer {
  const head = Buffer.alloc(14);
  head[0] = first;
  const size = payload.length;
  head[1] = 0x80 | (size < 126 ? size : size < 0x10000 ? 126 : 127);
  const sizeBytes = size < 126 ? 0 : size < 0x10000 ? 2 : 8;
  if (sizeBytes === 2) head.writeUInt16BE(size, 2);
  if (sizeBytes === 8) head.writeBigUInt64BE(BigInt(size), 2);
  return Buffer.concat([head.subarray(0, 6 + sizeBytes), payload]);
}

export const websocket = (broker: BrokerProcess, random: FuzzRandom): Promise<void> =>
  withScene(broker, random, async ({ name }) => {
    for (const { path, json } of [SOCKETS[0]!, ...SOCKETS, ...SOCKETS]) {
      const frames = Array.from({ length: 1 + random.below(6) }, () => {
        const value = random.one<object>(json);
        const payload = Buffer.from(random.oneIn(2) ? JSON.stringify(value) : damagedJson(random, value));
        // Binary frames are invalid, whatever they contain.
        const opcode = random.oneIn(8) ? 2 : 1;
        if (random.oneIn(10)) return frameOf(random.below(256), payload);
        if (!random.oneIn(5)) return frameOf(0x80 | opcode, payload);
        // Split the message into two WebSocket fragments, and send a ping frame between them.
        return Buffer.concat([
          frameOf(opcode, payload.subarray(0, 3)),
          frameOf(0x89, payload.subarray(0, 20)),
          frameOf(0x80, payload.subarray(3)),
        ]);
      });
      const named = path.replaceAll('NAME', name);
      const upgrade = requestOf(`GET ${random.oneIn(8) ? damagedPath(random, named) : named}`, {
        connection: 'upgrade',
        upgrade: 'websocket',
        'sec-websocket-version': '13',
        'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
        'sec-websocket-protocol': 'samsa.json.v1',
      });
      const response = await call(broker, upgrade, Buffer.concat([...frames, frameOf(0x88, Buffer.alloc(0))]));
      if (response.includes('UNKNOWN_SERVER_ERROR')) throw new Error(`UNKNOWN_SERVER_ERROR on ${path}`);
      await broker.exchange('http', Buffer.concat([upgrade, random.mutated(Buffer.concat(frames))]));
    }
  });
