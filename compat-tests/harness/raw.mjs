/**
 * A raw Kafka protocol connection. Each request resolves with the decoded response, or with 'closed' if the connection
 * closes first. Requests can be pipelined, and a request fails if its response does not arrive in time.
 */
import { connect } from 'node:net';
import { codec, inVersions, messageNamed, Reader, Writer } from '../../dist/protocol/index.js';

const usualLimitMs = 60_000;

export class Raw {
  #socket;
  #received = Buffer.alloc(0);
  /** The pending requests, oldest first. Responses arrive in the same order. */
  #waiting = [];
  #correlationId = 0;

  #responseTimeoutMs;
  #clientId;

  static async connect(address, { responseTimeoutMs = usualLimitMs, clientId = 'raw' } = {}) {
    const [host, port] = address.split(':');
    const raw = new Raw();
    raw.#responseTimeoutMs = responseTimeoutMs;
    raw.#clientId = clientId;
    await new Promise((resolve, reject) => {
      raw.#socket = connect({ host, port: Number(port) }, resolve).once('error', reject);
    });
    raw.#socket.on('error', () => {});
    raw.#socket.on('data', (chunk) => raw.#take(chunk));
    raw.#socket.on('close', () => {
      for (const response of raw.#waiting.splice(0)) response(null);
    });
    return raw;
  }

  close() {
    this.#socket.destroy();
  }

  #take(chunk) {
    this.#received = Buffer.concat([this.#received, chunk]);
    while (this.#received.length >= 4 && this.#received.length >= 4 + this.#received.readInt32BE(0)) {
      const end = 4 + this.#received.readInt32BE(0);
      const frame = this.#received.subarray(4, end);
      this.#received = this.#received.subarray(end);
      this.#waiting.shift()?.(frame);
    }
  }

  /**
   * Sends a request and resolves with the decoded response. `api` is the API name without the "Request" suffix, such as
   * 'Produce'.
   */
  async request(api, version, body) {
    const request = messageNamed(`${api}Request`);
    const response = messageNamed(`${api}Response`);
    const writer = new Writer();
    codec(messageNamed('RequestHeader'), inVersions(request.flexible, version) ? 2 : 1).encode(
      {
        requestApiKey: request.apiKey,
        requestApiVersion: version,
        correlationId: ++this.#correlationId,
        clientId: this.#clientId,
      },
      writer,
    );
    codec(request, version).encode(body, writer);
    const frame = await this.frame(writer.toBuffer(), api);
    if (frame === null) return 'closed';
    const reader = new Reader(frame);
    const isFlexible = inVersions(response.flexible, version) && response.apiKey !== 18;
    codec(messageNamed('ResponseHeader'), isFlexible ? 1 : 0).decode(reader);
    return codec(response, version).decode(reader);
  }

  /** Sends a frame. Resolves with the response bytes, or with null if the connection is closed first. */
  frame(bytes, what = 'a frame') {
    const size = Buffer.alloc(4);
    size.writeInt32BE(bytes.length);
    return new Promise((resolve, reject) => {
      const response = (frame) => {
        clearTimeout(timer);
        resolve(frame);
      };
      const timer = setTimeout(() => {
        reject(new Error(`no response to ${what} within ${this.#responseTimeoutMs} ms`));
      }, this.#responseTimeoutMs);
      if (this.#socket.destroyed) return response(null);
      this.#waiting.push(response);
      this.#socket.write(Buffer.concat([size, bytes]));
    });
  }
}
