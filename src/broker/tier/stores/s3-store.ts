/**
 * A store backed by an S3 or S3-compatible bucket. Segments are below S3's 5 GB limit, so each object is written in a
 * single request and a killed broker leaves no incomplete multipart uploads (ADR 0060).
 */
import aws4 from 'aws4';
import type { Clock } from '../../../common/platform/clock.ts';
import { PIECE_BYTES } from '../../../common/platform/files/file-system.ts';
import {
  type HttpClient,
  HttpFailure,
  type HttpHeaders,
  type HttpRequest,
  type HttpResponse,
} from '../../../common/platform/network/http-client.ts';
import type { S3Credentials } from './s3-credentials.ts';
import {
  type ByteRange,
  missingObject,
  type PutOptions,
  piecesOf,
  type Source,
  type Store,
  type StoredObject,
  StoreError,
  type StoreErrorKind,
  WrittenContent,
} from './store.ts';
import { elementsOf, textOf } from './xml.ts';

export interface S3StoreOptions {
  readonly name: string;
  /** The bucket's address. Its path ends with `/`. */
  readonly bucketUrl: URL;
  /** Prepended to each key. */
  readonly prefix: string;
  readonly region: string;
  readonly timeoutMs: number;
  readonly credentials: S3Credentials;
  readonly http: HttpClient;
  readonly clock: Clock;
}

interface S3Request extends Pick<HttpRequest, 'method' | 'headers' | 'body' | 'memory' | 'signal'> {
  /** Relative to the bucket, and URL-encoded. */
  readonly path: string;
  readonly maxBytes?: number;
}

/** The size limit for listings, error bodies, and objects that are read in full. */
const MAX_BYTES = 64 * 1024 ** 2;

const KEYS = ['denied', 'Check samsa.remote.storage.s3.access.key.id and its secret, or the AWS_ variables'] as const;
const REGION = ['invalid', "Set samsa.remote.storage.s3.region to the bucket's region"] as const;
const FULL = ['full', 'Free up space there, or shorten topic retention'] as const;
/** The error kind and advice for each S3 error code or HTTP status. */
const FAILURES: Readonly<Record<string, readonly [StoreErrorKind, advice: string]>> = {
  NoSuchBucket: ['invalid', 'Create the bucket, or correct samsa.remote.storage'],
  InvalidAccessKeyId: KEYS,
  SignatureDoesNotMatch: KEYS,
  ExpiredToken: KEYS,
  RequestTimeTooSkewed: ['denied', "Correct this machine's clock"],
  AuthorizationHeaderMalformed: REGION,
  QuotaExceeded: FULL,
  XMinioAdminBucketQuotaExceeded: FULL,
  301: REGION,
  403: ['denied', 'Allow s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket for these credentials'],
  507: FULL,
};

export class S3Store implements Store {
  readonly name: string;
  readonly #options: S3StoreOptions;

  constructor(options: S3StoreOptions) {
    this.name = options.name;
    this.#options = options;
  }

  async put(key: string, source: Source, options: PutOptions = {}): Promise<void> {
    const headers: HttpHeaders = { 'content-length': source.sizeBytes, 'content-type': 'application/octet-stream' };
    // Without `Expect`, a server that rejects a large body closes the connection before its error can be read.
    if (source.sizeBytes > PIECE_BYTES) headers.expect = '100-continue';
    let written = new WrittenContent();
    async function* body(): AsyncGenerator<Buffer> {
      written = new WrittenContent();
      for await (const piece of piecesOf(source, options)) {
        written.add(piece);
        yield piece;
      }
    }
    const action = `write ${key}`;
    const response = await this.#send(action, {
      method: 'PUT',
      path: this.#pathOf(key),
      headers,
      body,
      signal: options.signal,
    });
    if (response.status !== 200) throw this.#refusal(action, response);
    if (written.sizeBytes !== source.sizeBytes) {
      throw new StoreError('failed', `cannot ${action} in ${this.name}: the server responded before the upload ended`);
    }
    await written.confirm(this, key, options.signal);
  }

  async read(key: string, range?: ByteRange, signal?: AbortSignal): Promise<Buffer> {
    const { position = 0, length = MAX_BYTES, memory } = range ?? {};
    // Request at least one byte, because HTTP cannot express an empty range.
    const headers = range && { range: `bytes=${position}-${position + Math.max(length, 1) - 1}` };
    const maxBytes = Math.max(length, MAX_BYTES);
    const action = `read ${key}`;
    const response = await this.#send(action, {
      method: 'GET',
      path: this.#pathOf(key),
      headers,
      signal,
      maxBytes,
      memory,
    });
    if (response.status === 206) return response.body.subarray(0, length);
    if (response.status === 200) return response.body.subarray(position, position + length);
    if (response.status === 416) return Buffer.alloc(0);
    throw isMissing(response) ? missingObject(this, key) : this.#refusal(action, response);
  }

  async delete(key: string, signal?: AbortSignal): Promise<void> {
    const action = `delete ${key}`;
    const response = await this.#send(action, { method: 'DELETE', path: this.#pathOf(key), signal });
    if (response.status >= 300 && !isMissing(response)) throw this.#refusal(action, response);
  }

  async *list(prefix: string, signal?: AbortSignal): AsyncGenerator<StoredObject> {
    const action = `list ${prefix}`;
    const first = `?list-type=2&prefix=${encodeURIComponent(this.#options.prefix + prefix)}`;
    for (let path: string | undefined = first; path !== undefined; ) {
      const response = await this.#send(action, { method: 'GET', path, signal });
      if (response.status !== 200) throw this.#refusal(action, response);
      const xml = response.body.toString();
      for (const object of elementsOf(xml, 'Contents')) {
        const key = (textOf(object, 'Key') ?? '').slice(this.#options.prefix.length);
        yield { key, sizeBytes: Number(textOf(object, 'Size')) };
      }
      const token = textOf(xml, 'NextContinuationToken');
      path = token ? `${first}&continuation-token=${encodeURIComponent(token)}` : undefined;
    }
  }

  close(): void {
    this.#options.http.close();
  }

  #pathOf(key: string): string {
    return (this.#options.prefix + key).split('/').map(encodeURIComponent).join('/');
  }

  async #send(action: string, request: S3Request): Promise<HttpResponse> {
    const { bucketUrl, region, timeoutMs, credentials, http, clock } = this.#options;
    const { method, body, memory, signal, maxBytes = MAX_BYTES } = request;
    const url = new URL(bucketUrl.href + request.path);
    const keys = await credentials.current();
    const unsigned = {
      ...request.headers,
      // Skip the payload hash, which would require reading the whole segment before sending it. Batches have their own
      // checksums.
      'x-amz-content-sha256': 'UNSIGNED-PAYLOAD',
      'x-amz-date': new Date(clock.now()).toISOString().replace(/[:-]|\.\d+/g, ''),
    };
    const path = url.pathname + url.search;
    const { headers } = aws4.sign({ service: 's3', region, method, host: url.host, path, headers: unsigned }, keys);
    try {
      return await http.send({ method, url, headers, body, timeoutMs, maxBytes, memory, signal });
    } catch (cause) {
      if (!(cause instanceof HttpFailure)) throw cause;
      const advice = `Check that ${url.origin} is up, and verify samsa.remote.storage.s3.endpoint`;
      throw new StoreError('unreachable', `cannot ${action} in ${this.name}: ${cause.message}. ${advice}`, { cause });
    }
  }

  /**
   * Reports only the code and message of the error response. Its other fields can echo the request, including the
   * session token.
   */
  #refusal(action: string, { status, headers, body }: HttpResponse): StoreError {
    const xml = body.toString();
    const code = textOf(xml, 'Code') ?? '';
    const [kind, advice] = FAILURES[code] ?? FAILURES[status] ?? ['failed', "See the store's own log or status"];
    const region = advice === REGION[1] ? headers['x-amz-bucket-region'] : undefined;
    const reason = [`status ${status}`, code, textOf(xml, 'Message')?.replace(/\.$/, '')].filter(Boolean).join(', ');
    return new StoreError(kind, `cannot ${action} in ${this.name}: ${reason}. ${advice}${region ? `, ${region}` : ''}`);
  }
}

/** Checks the error code too, because a 404 can also mean a missing bucket or a server that is not S3. */
function isMissing({ status, body }: HttpResponse): boolean {
  return status === 404 && textOf(body.toString(), 'Code') === 'NoSuchKey';
}
