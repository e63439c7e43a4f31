/** Hostile connections must not crash the server or affect the responses on other connections. */
import { expect, test } from 'vitest';
import { codec } from '../../protocol/codec.ts';
import {
  decodeRequestHeader,
  encodeResponseHeader,
  peekRequest,
  requestHeaderVersion,
} from '../../protocol/headers.ts';
import { requestHeader } from '../../protocol/schema/request-header.ts';
import { apis } from '../../protocol/schema/requests.ts';
import { DecodeError } from '../../protocol/wire/decode-error.ts';
import { FrameSplitter } from '../../protocol/wire/frame-splitter.ts';
import { Writer } from '../../protocol/wire/writer.ts';
import type { FrameHandler } from '../../src/common/net/connection.ts';
import { framed, startServer, TestClient } from '../broker/network/support.ts';
import { type FuzzRandom, fuzz, goldenVectors, timeoutMs } from './support.ts';

const requests = new Map(apis.map(({ request }) => [request.apiKey, request]));
const responses = new Map(apis.map(({ response }) => [response.apiKey, response]));
const vectors = goldenVectors().filter(({ message }) => requests.get(message.apiKey) === message);
/**
 * An ApiVersions v0 request without a client ID, and the expected response header, which contains only the correlation
 * ID.
 */
const healthy = Buffer.from('0012000000000007ffff', 'hex');
const healthyResponse = '00000007';

/** Decodes the header and body of every request, like a broker, and responds with just a header. */
const readEverything: FrameHandler = (frame) => {
  const { apiKey } = peekRequest(frame);
  const request = requests.get(apiKey);
  if (request === undefined) throw new DecodeError(`API key ${apiKey}`);
  const { header, body } = decodeRequestHeader(frame, request);
  codec(request, header.apiVersion).decode(body);
  const writer = new Writer();
  encodeResponseHeader(responses.get(apiKey)!, header.apiVersion, header.correlationId, writer);
  return writer.buffers();
};

/** A stream that mixes intact requests, corrupt requests, wrong size prefixes and garbage. */
function hostileStream(random: FuzzRandom): Buffer {
  const parts: Buffer[] = [];
  for (let count = 1 + random.below(6); count > 0; count--) {
    const { message, version, bytes } = random.one(vectors);
    const writer = new Writer();
    const header = { requestApiKey: message.apiKey!, requestApiVersion: version, correlationId: random.below(1000) };
    codec(requestHeader, requestHeaderVersion(message, version)).encode({ ...header, clientId: 'fuzz' }, writer);
    const frame = framed(Buffer.concat([writer.toBuffer(), bytes]));
    parts.push(random.below(3) === 0 ? frame : random.mutated(frame));
  }
  if (random.below(3) === 0) parts.push(random.bytes(random.below(100)));
  return Buffer.concat(parts);
}

test(
  'malicious byte streams do not affect other connections, regardless of how the bytes are split into chunks',
  async () => {
    const { port, server } = await startServer(readEverything, { limits: { socketRequestMaxBytes: 1_000_000 } });
    const bystander = await TestClient.connect(port);
    await fuzz(75, async (random) => {
      const hostile = await TestClient.connect(port);
      hostile.socket.resume();
      const stream = hostileStream(random);
      for (let at = 0; at < stream.length;) {
        const end = at + 1 + random.below(stream.length);
        hostile.send(stream.subarray(at, end));
        at = end;
      }
      bystander.send(framed(healthy));
      expect((await bystander.frame()).toString('hex')).toBe(healthyResponse);
      if (random.below(2) === 0) hostile.socket.resetAndDestroy();
      else hostile.socket.end();
      await hostile.closed;
    });
    while (server.connectionCount > 1) await new Promise((resolve) => setImmediate(resolve));
    expect(server.queuedRequestBytes).toBe(0);
  },
  timeoutMs,
);

test(
  'FrameSplitter returns whole frames or throws DecodeError, and buffers no more than it received',
  () =>
    fuzz(1_000, (random) => {
      const splitter = new FrameSplitter(100_000);
      const stream = random.below(2) === 0 ? random.bytes(random.below(300)) : hostileStream(random);
      let given = 0;
      try {
        for (let at = 0; at < stream.length;) {
          const end = Math.min(stream.length, at + 1 + random.below(50));
          splitter.push(Buffer.from(stream.subarray(at, end)));
          at = end;
          for (let frame = splitter.next(); frame !== null; frame = splitter.next()) given += 4 + frame.length;
          expect(given + splitter.bufferedBytes).toBe(end);
        }
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
      }
    }),
  timeoutMs,
);
