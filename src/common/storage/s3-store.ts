import { createHash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { devNull, homedir } from 'node:os';
import { Readable } from 'node:stream';
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { copyBytes } from '../../../protocol/wire/copy.ts';
import { exponentialBackoff, retry } from '../async/retry.ts';
import { sleep } from '../async/sleep.ts';
import type { Clock } from '../platform/clock.ts';
import { PIECE_BYTES } from '../platform/files/file-system.ts';
import { HttpClient } from '../platform/network/http-client.ts';
import { credentialsFailure, isTransient, NOT_S3, requestFailure, responseOf } from './s3-errors.ts';
import { requestHandler, type SendOptions } from './s3-transport.ts';
import {
  type ByteRange,
  missingObject,
  type OutageRetries,
  type PutOptions,
  piecesOf,
  type Source,
  type Store,
  type StoredObject,
  StoreError,
  WrittenContent,
} from './store.ts';

export interface S3StoreOptions {
  readonly name: string;
  readonly bucket: string;
  /** A prefix that is added to every object key. */
  readonly prefix: string;
  /** The bucket's region. If it is undefined, the SDK resolves it, with us-east-1 as the last resort. */
  readonly region: string | undefined;
  readonly endpoint: string | undefined;
  readonly isPathStyle: boolean;
  /** The access key. If it is undefined, the SDK's default credential provider chain is used. */
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string } | undefined;
  readonly timeoutMs: number;
  readonly clock: Clock;
  readonly retries: OutageRetries | undefined;
}

/**
 * The part size for multipart uploads. Each upload in progress holds one part in memory. The minimum that S3 allows is
 * 5 MiB.
 */
const PART_BYTES = 8 * PIECE_BYTES;
const DEFAULT_REGION = 'us-east-1';
const CONTENT_TYPE = 'application/octet-stream';
/**
 * How many times to resend a part that the server rejects because of a checksum mismatch. The SDK does not retry this
 * error itself.
 */
const BAD_DIGEST_RETRIES = 2;
const FIRST_BACKOFF_MS = 250;
const MAX_BACKOFF_MS = 5000;

/** The state of one `put`. */
interface Upload {
  readonly key: string;
  readonly signal: AbortSignal | undefined;
  readonly parts: AsyncIterable<Part>;
  readonly written: WrittenContent;
  /** Whether the server's responses have confirmed that every part uploaded so far arrived intact. */
  isVerified: boolean;
}

interface Part {
  readonly bytes: Buffer;
  readonly md5: Buffer;
}

interface PartContent {
  readonly Bucket: string;
  readonly Key: string;
  readonly Body: Buffer;
  readonly ContentMD5: string;
}

interface PartResponse {
  readonly ETag?: string | undefined;
  readonly ServerSideEncryption?: string | undefined;
}

/**
 * A store backed by an S3 or S3-compatible bucket, through the AWS SDK. Large objects are multipart uploads, so that the
 * SDK retries only the part that failed. Each upload carries checksums and is confirmed afterwards (ADR 0088).
 */
export class S3Store implements Store {
  readonly name: string;
  readonly #options: S3StoreOptions;
  readonly #http: HttpClient;
  readonly #client: S3Client;
  readonly #closing = new AbortController();

  constructor(options: S3StoreOptions) {
    this.name = options.name;
    this.#options = options;
    this.#http = new HttpClient(options.clock);
    this.#client = createClient(options, this.#http);
    setMaxListeners(0, this.#closing.signal);
  }

  async put(key: string, source: Source, options: PutOptions = {}): Promise<void> {
    const { signal } = options;
    const written = new WrittenContent();
    const upload: Upload = { key, signal, parts: partsOf(source, options), written, isVerified: true };
    const etag = await (source.sizeBytes > PART_BYTES ? this.#putInParts(upload) : this.#putWhole(upload));
    if (options.isShared === true) return;
    const stored = await this.#send(`confirm ${key}`, signal, (client, sending) =>
      client.send(new HeadObjectCommand(this.#objectOf(key)), sending),
    );
    if (stored.ContentLength !== source.sizeBytes) {
      throw this.#unconfirmed(key, `the stored object has ${stored.ContentLength} bytes, expected ${source.sizeBytes}`);
    }
    if (!upload.isVerified || unquoted(stored.ETag) !== unquoted(etag)) await written.confirm(this, key, signal);
  }

  async read(key: string, range?: ByteRange, signal?: AbortSignal): Promise<Buffer> {
    const { position = 0, length = Number.POSITIVE_INFINITY, memory } = range ?? {};
    // Request at least one byte, because HTTP cannot express an empty range.
    const Range = range && `bytes=${position}-${position + Math.max(length, 1) - 1}`;
    const bytes = await this.#send(`read ${key}`, signal, async (client, sending) => {
      try {
        const receiving: SendOptions = { ...sending, memory, rangeBytes: range?.length };
        const { Body, $metadata } = await client.send(
          new GetObjectCommand({ ...this.#objectOf(key), Range }),
          receiving,
        );
        // The transport delivers the body as one chunk.
        const [body = Buffer.alloc(0)]: Buffer[] = Body instanceof Readable ? await Body.toArray() : [];
        const start = $metadata.httpStatusCode === 206 ? 0 : position;
        return body.subarray(start, start + length);
      } catch (error) {
        const { status, code } = responseOf(error);
        if (status === 416) return Buffer.alloc(0);
        // Check the error code rather than the status, because a 404 can also mean that the bucket is missing or that
        // the server is not an S3 server.
        if (code === 'NoSuchKey') return undefined;
        throw error;
      }
    });
    if (bytes === undefined) throw missingObject(this, key);
    return bytes;
  }

  async delete(key: string, signal?: AbortSignal): Promise<void> {
    const object = this.#objectOf(key);
    await this.#send(`delete ${key}`, signal, async (client, sending) => {
      await client.send(new DeleteObjectCommand(object), sending).catch((error: unknown) => {
        if (responseOf(error).code !== 'NoSuchKey') throw error;
      });
      try {
        const unfinished = new ListMultipartUploadsCommand({ Bucket: object.Bucket, Prefix: object.Key });
        for (const { Key, UploadId } of (await client.send(unfinished, sending)).Uploads ?? []) {
          if (Key === object.Key) await client.send(new AbortMultipartUploadCommand({ ...object, UploadId }), sending);
        }
      } catch (error) {
        // Ignore the error if the server does not support this cleanup or the credentials do not permit it, so that
        // retention can still delete segments.
        const { status = 500 } = responseOf(error);
        if (status >= 500 && status !== 501) throw error;
      }
    });
  }

  async *list(prefix: string, signal?: AbortSignal): AsyncGenerator<StoredObject> {
    const { bucket, prefix: root } = this.#options;
    let token: string | undefined;
    do {
      const request = { Bucket: bucket, Prefix: root + prefix, ContinuationToken: token };
      const page = await this.#send(`list ${prefix}`, signal, (client, sending) =>
        client.send(new ListObjectsV2Command(request), sending),
      );
      for (const { Key = '', Size = 0 } of page.Contents ?? []) {
        // The AWS console and other tools represent a folder as an empty object whose key ends with a slash.
        const isFolder = Size === 0 && Key.endsWith('/');
        if (!isFolder) yield { key: Key.slice(root.length), sizeBytes: Size };
      }
      token = page.NextContinuationToken;
    } while (token);
  }

  close(): void {
    this.#closing.abort();
    this.#http.close();
  }

  /** Uploads an object in a single request and returns its ETag. */
  async #putWhole(upload: Upload): Promise<string | undefined> {
    let etag: string | undefined;
    for await (const part of upload.parts) {
      etag = await this.#putPart(upload, part, (client, content, sending) =>
        client.send(new PutObjectCommand({ ...content, ContentType: CONTENT_TYPE }), sending),
      );
    }
    return etag;
  }

  /** Uploads an object as a multipart upload and returns its ETag. */
  async #putInParts(upload: Upload): Promise<string | undefined> {
    const { key, signal } = upload;
    const object = this.#objectOf(key);
    const { UploadId } = await this.#send(`write ${key}`, signal, (client, sending) =>
      client.send(new CreateMultipartUploadCommand({ ...object, ContentType: CONTENT_TYPE }), sending),
    );
    if (!UploadId) throw this.#unconfirmed(key, 'the response has no upload ID');
    try {
      const Parts: CompletedPart[] = [];
      for await (const part of upload.parts) {
        const PartNumber = Parts.length + 1;
        const ETag = await this.#putPart(upload, part, (client, content, sending) =>
          client.send(new UploadPartCommand({ ...content, UploadId, PartNumber }), sending),
        );
        Parts.push({ PartNumber, ETag });
      }
      const complete = new CompleteMultipartUploadCommand({ ...object, UploadId, MultipartUpload: { Parts } });
      return (await this.#send(`write ${key}`, signal, (client, sending) => client.send(complete, sending))).ETag;
    } catch (error) {
      // Abort the upload without awaiting the result, so that a shutdown does not wait for the store. If the abort
      // fails, a later `delete` removes the parts.
      const abort = new AbortMultipartUploadCommand({ ...object, UploadId });
      this.#client.send(abort, { abortSignal: this.#closing.signal }).catch(() => {});
      throw error;
    }
  }

  /** Uploads one part and returns its ETag. */
  async #putPart(
    upload: Upload,
    { bytes, md5 }: Part,
    put: (client: S3Client, content: PartContent, sending: SendOptions) => Promise<PartResponse>,
  ): Promise<string> {
    const { key, signal } = upload;
    upload.written.add(bytes);
    const content = { ...this.#objectOf(key), Body: bytes, ContentMD5: md5.toString('base64') };
    const delayMs = (failure: unknown, retries: number): number => {
      if (responseOf(failure).code === 'BadDigest' && retries < BAD_DIGEST_RETRIES) return 0;
      throw failure;
    };
    const { ETag, ServerSideEncryption } = await this.#send(`write ${key}`, signal, (client, sending) =>
      retry(this.#options.clock, () => put(client, content, sending), delayMs, signal),
    );
    if (!ETag) throw this.#unconfirmed(key, 'the response has no ETag');
    // With KMS encryption, the ETag is not the MD5 of the content. The part still counts as verified, because a server
    // that implements KMS also checks Content-MD5.
    upload.isVerified &&=
      unquoted(ETag) === md5.toString('hex') || Boolean(ServerSideEncryption?.startsWith('aws:kms'));
    return ETag;
  }

  #objectOf(key: string): { Bucket: string; Key: string } {
    return { Bucket: this.#options.bucket, Key: this.#options.prefix + key };
  }

  #unconfirmed(key: string, reason: string): StoreError {
    return new StoreError('invalid', `cannot write ${key} in ${this.name}: ${reason}. ${NOT_S3}`);
  }

  async #send<T>(
    action: string,
    signal: AbortSignal | undefined,
    request: (client: S3Client, sending: SendOptions) => Promise<T>,
  ): Promise<T> {
    signal?.throwIfAborted();
    // Resolve the credentials first, so that an STS error can be told apart from an S3 error. The SDK caches them, so
    // this is cheap.
    await this.#client.config.credentials().catch((error: unknown) => {
      throw credentialsFailure(error);
    });

    const { clock, retries } = this.#options;
    const abortSignal = signal ?? this.#closing.signal;
    let firstFailureMs: number | undefined;
    for (let count = 0; ; count++) {
      try {
        return await request(this.#client, { abortSignal });
      } catch (error) {
        signal?.throwIfAborted();
        const failure = requestFailure(`cannot ${action} in ${this.name}`, error);
        if (retries === undefined || !isTransient(error)) throw failure;

        firstFailureMs ??= clock.monotonic();
        if (clock.monotonic() - firstFailureMs >= retries.forMs) throw failure;
        if (count === 0) retries.onRetrying(failure);
        const backoffMs = exponentialBackoff(FIRST_BACKOFF_MS, MAX_BACKOFF_MS, count);
        await sleep(clock, backoffMs, AbortSignal.any([abortSignal, retries.signal]));
      }
    }
  }
}

function createClient({ region, endpoint, isPathStyle, credentials, timeoutMs }: S3StoreOptions, http: HttpClient) {
  ensureHome();

  // S3-compatible servers usually need no region, but the SDK fails without one.
  let resolved: Promise<string> | undefined;
  const sdkRegion = (): Promise<string> => {
    resolved ??= new S3Client({}).config.region().catch(() => DEFAULT_REGION);
    return resolved;
  };

  const client = new S3Client({
    region: region ?? sdkRegion,
    ...(endpoint && { endpoint }),
    ...(credentials && { credentials: { ...credentials } }),
    forcePathStyle: isPathStyle,
    requestHandler: requestHandler(http, timeoutMs),
    // Use checksums only where required, because many S3-compatible servers reject the SDK's newer checksum types. All
    // of them accept Content-MD5.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    // Send `Expect: 100-continue` with large bodies. Otherwise, a server that rejects the body closes the connection
    // before the client can read the error.
    expectContinueHeader: PIECE_BYTES,
  });

  // Keep the SDK from hashing each part with SHA-256, which would block the event loop. The body is still protected,
  // because the signature covers the Content-MD5 header.
  client.middlewareStack.add(
    (next) => (args) => {
      const { headers } = args.request as { headers: Record<string, string> };
      if (Object.keys(headers).some((name) => /^content-md5$/i.test(name))) {
        headers['x-amz-content-sha256'] = 'UNSIGNED-PAYLOAD';
      }
      return next(args);
    },
    { step: 'build' },
  );

  return client;
}

/**
 * Sets `HOME` if the user has no home directory. Without one, the SDK fails every request, even if access keys are
 * configured, and it has no option to prevent that.
 */
function ensureHome(): void {
  try {
    homedir();
  } catch {
    // Use a path under which nobody can create an `.aws` directory.
    process.env.HOME = devNull;
  }
}

/**
 * Splits the source into upload parts, and always yields at least one. The parts share a buffer, so each is valid only
 * until the next is read.
 */
async function* partsOf(source: Source, options: PutOptions): AsyncGenerator<Part> {
  const memory = Buffer.allocUnsafe(Math.min(source.sizeBytes, PART_BYTES));
  let hash = createHash('md5');
  let length = 0;
  for await (const piece of piecesOf(source, options)) {
    hash.update(piece);
    length += copyBytes(piece, memory, length);
    if (length < PART_BYTES) continue;
    yield { bytes: memory, md5: hash.digest() };
    hash = createHash('md5');
    length = 0;
  }
  if (length > 0 || source.sizeBytes === 0) yield { bytes: memory.subarray(0, length), md5: hash.digest() };
}

function unquoted(etag: string | undefined): string | undefined {
  return etag?.replaceAll('"', '').toLowerCase();
}
