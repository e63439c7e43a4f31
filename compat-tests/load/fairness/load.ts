/** Helpers for sending large requests. */

import { connect } from 'node:net';
import { codec, inVersions, messageNamed, Writer } from 'samsa-kafka/protocol';
import { decodeResponse } from '../../../protocol/frames.ts';
import type { ApiName, RequestOf, ResponseOf } from '../../harness/raw/connection.ts';

const responseTimeoutMs = 120_000;

/** A size-prefixed request. `api` is the name without the "Request" suffix, such as 'Produce'. */
export function framed<Api extends ApiName>(
  api: Api,
  version: number,
  body: NoInfer<RequestOf<Api>>,
  clientId = 'load',
) {
  const request = messageNamed(`${api}Request`)!;
  const writer = new Writer();
  const header = { requestApiKey: request.apiKey, requestApiVersion: version, correlationId: 1, clientId };
  codec(messageNamed('RequestHeader')!, inVersions(request.flexible, version) ? 2 : 1).encode(header, writer);
  codec(request, version).encode(body, writer);
  const frame = writer.toBuffer();
  const size = Buffer.alloc(4);
  size.writeInt32BE(frame.length);
  return Buffer.concat([size, frame]);
}

/** Decodes a response that has no size prefix. */
export function unframed<Api extends ApiName>(api: Api, version: number, frame: Buffer): ResponseOf<Api> {
  return decodeResponse(messageNamed(`${api}Response`)!, version, frame) as ResponseOf<Api>;
}

/**
 * Sends `bytes` and waits for the given number of responses. Resolves with the size of the responses in bytes, and
 * rejects if the broker closes the connection first. To save CPU time, they are not decoded.
 */
export function exchange(address: string, bytes: Buffer, responses = 1): Promise<number> {
  const [host, port] = address.split(':');
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port: Number(port) }, () => socket.write(bytes));
    const late = setTimeout(
      () => socket.destroy(new Error(`no response within ${responseTimeoutMs} ms`)),
      responseTimeoutMs,
    );
    const size = Buffer.alloc(4);
    let sizeBytes = 0;
    let missing = 0;
    let left = responses;
    let total = 0;
    socket.on('data', (chunk: Buffer) => {
      total += chunk.length;
      for (let at = 0; at < chunk.length;) {
        if (missing > 0) {
          const taken = Math.min(missing, chunk.length - at);
          missing -= taken;
          at += taken;
        } else {
          size[sizeBytes++] = chunk[at++]!;
          if (sizeBytes < 4) continue;
          sizeBytes = 0;
          missing = size.readInt32BE();
        }
        if (missing === 0 && sizeBytes === 0) left -= 1;
      }
      if (left <= 0) socket.destroy();
    });
    socket.on('error', reject);
    socket.on('close', () => {
      clearTimeout(late);
      if (left <= 0) resolve(total);
      else reject(new Error(`the connection was closed before ${left} of ${responses} responses`));
    });
  });
}
