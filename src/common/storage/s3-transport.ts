/**
 * A replacement for the AWS SDK's HTTP handler, built on `HttpClient`. Unlike the default handler, it honours proxy
 * settings and downloads into pooled buffers to avoid allocations (ADR 0060).
 */
import { Readable } from 'node:stream';
import { PIECE_BYTES } from '../platform/files/file-system.ts';
import { type HttpClient, HttpFailure, ProxyRefusal, proxyFor } from '../platform/network/http-client.ts';

/** The parts of the SDK's `HttpRequest` that S3 and STS use. */
interface SdkRequest {
  readonly method: string;
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Buffer | string;
}

/** Options for the SDK client's `send` method, which the SDK passes on to this HTTP handler. */
export interface SendOptions {
  readonly abortSignal?: AbortSignal;
  /** A buffer to receive the response body. */
  readonly memory?: Buffer | undefined;
  /** The length of the requested range. */
  readonly rangeBytes?: number | undefined;
}

/** The size limit for listings, error bodies, and objects that are read in full. */
const MAX_BYTES = 64 * 1024 ** 2;

export function requestHandler(http: HttpClient, timeoutMs: number) {
  return {
    async handle(request: SdkRequest, { abortSignal: signal, memory, rangeBytes = 0 }: SendOptions = {}) {
      const { method, body } = request;
      const url = urlOf(request);
      const headers = Object.fromEntries(
        Object.entries(request.headers).map(([name, value]) => [name.toLowerCase(), value]),
      );
      const maxBytes = Math.max(rangeBytes, MAX_BYTES);
      const response = await http
        .send({ method, url, headers, body: () => piecesOf(body), timeoutMs, maxBytes, memory, signal })
        .catch((error: unknown) => {
          if (!(error instanceof HttpFailure)) throw error;
          // Name the error `TimeoutError`, so that the SDK retries the request.
          throw Object.assign(error, {
            name: 'TimeoutError',
            message: error instanceof ProxyRefusal ? error.message : `${error.message}. Check that ${url.origin} is up`,
          });
        });
      // Without a tunnel, the proxy's own responses are recognized by their lack of S3's request ID and error code.
      if ([403, 407].includes(response.status) && url.protocol === 'http:' && proxyFor(url) !== undefined) {
        const isFromS3 = 'x-amz-request-id' in response.headers || response.body.includes('<Code>');
        if (!isFromS3) throw new ProxyRefusal(url, response.status);
      }
      const stream = Readable.from([response.body]);
      return { response: { statusCode: response.status, headers: response.headers, body: stream } };
    },
  };
}

function urlOf({ protocol, hostname, port, path, query = {} }: SdkRequest): URL {
  const url = new URL(`${protocol}//${hostname}${port ? `:${port}` : ''}${path}`);
  url.search = Object.entries(query)
    .map((pair) => pair.map(encodeURIComponent).join('='))
    .join('&');
  return url;
}

/**
 * Splits a request body into pieces, so that the inactivity timeout applies to each piece rather than to the whole
 * body.
 */
function* piecesOf(body: Buffer | string = ''): Generator<Buffer> {
  const bytes = typeof body === 'string' ? Buffer.from(body) : body;
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) yield bytes.subarray(at, at + PIECE_BYTES);
}
