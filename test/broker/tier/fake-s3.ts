/**
 * A fake S3 server on a loopback port. It lists two keys per page, and verifies Content-MD5 but not request signatures.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { openStore, type StorePorts, type StoreSettings } from '../../../src/common/storage/open-store.ts';
import type { Store } from '../../../src/common/storage/store.ts';

export type Serve = (request: IncomingMessage, response: ServerResponse) => unknown;

/** Starts an HTTP server. `serve` handles every request, and decides whether to send "100 Continue". */
export async function listen(serve: Serve): Promise<{ url: string; close(): void }> {
  const server = createServer(serve).on('checkContinue', serve).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const close = () => server.close().closeAllConnections();
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close };
}

interface FakeS3Options {
  /** A hook that modifies the body of an upload, to simulate corruption in transit. */
  readonly tamper?: (body: Buffer) => unknown;
  readonly ignoresMd5?: boolean;
  /** An ETag to return instead of the object's MD5 hash. */
  readonly etag?: string;
  /** The map in which the server keeps its incomplete multipart uploads, keyed by upload ID. */
  readonly uploads?: Map<string, { key: string; parts: Buffer[] }>;
}

export function fakeS3({ tamper, ignoresMd5, etag, uploads = new Map() }: FakeS3Options = {}): Serve {
  const objects = new Map<string, Buffer>();
  const md5 = (bytes: Buffer) => createHash('md5').update(bytes).digest();
  const etagOf = (bytes: Buffer) => `"${etag ?? md5(bytes).toString('hex')}"`;
  let uploadCount = 0;
  return async (request, response) => {
    const { method, headers } = request;
    const { pathname, searchParams } = new URL(request.url!, 'http://s3');
    const key = decodeURIComponent(pathname).replace(/^\/bucket\/?/, '');
    const uploadId = searchParams.get('uploadId');
    const result = (name: string, xml: string) => response.end(`<${name}Result>${xml}</${name}Result>`);
    if (headers.expect) response.writeContinue();
    const body = await buffer(request).catch(() => undefined);
    if (body === undefined) return;
    if (method === 'PUT') {
      tamper?.(body);
      if (!ignoresMd5 && headers['content-md5'] && headers['content-md5'] !== md5(body).toString('base64')) {
        return response.writeHead(400).end('<Error><Code>BadDigest</Code></Error>');
      }
      if (uploadId === null) objects.set(key, body);
      else uploads.get(uploadId)?.parts.splice(Number(searchParams.get('partNumber')) - 1, 1, body);
      return response.writeHead(200, { etag: etagOf(body) }).end();
    }
    if (method === 'POST' && uploadId === null) {
      uploads.set(String(++uploadCount), { key, parts: [] });
      return result('InitiateMultipartUpload', `<UploadId>${uploadCount}</UploadId>`);
    }
    if (method === 'POST') {
      objects.set(key, Buffer.concat(uploads.get(uploadId!)!.parts));
      uploads.delete(uploadId!);
      return result('CompleteMultipartUpload', `<ETag>${etagOf(objects.get(key)!)}</ETag>`);
    }
    if (method === 'DELETE') {
      (uploadId === null ? objects : uploads).delete(uploadId ?? key);
      return response.writeHead(204).end();
    }
    if (searchParams.has('uploads')) {
      const all = [...uploads].map(([id, upload]) => {
        return `<Upload><Key>${upload.key.replaceAll('&', '&amp;')}</Key><UploadId>${id}</UploadId></Upload>`;
      });
      return result('ListMultipartUploads', all.join(''));
    }
    if (key === '') {
      const from = Number(searchParams.get('continuation-token'));
      const found = [...objects].filter(([each]) => each.startsWith(searchParams.get('prefix')!));
      const page = found.slice(from, from + 2).map(([each, { length }]) => {
        return `<Contents><Key>${each.replaceAll('&', '&amp;')}</Key><Size>${length}</Size></Contents>`;
      });
      const more = from + 2 < found.length ? `<NextContinuationToken>${from + 2}</NextContinuationToken>` : '';
      return response.end(`<ListBucketResult>${more}${page.join('\n')}</ListBucketResult>`);
    }
    const object = objects.get(key);
    if (object === undefined) return response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>');
    if (method === 'HEAD') {
      return response.writeHead(200, { etag: etagOf(object), 'content-length': object.length }).end();
    }
    const [first, last] = request.headers.range?.match(/\d+/g)?.map(Number) ?? [];
    if (first === undefined) return response.end(object);
    return response.writeHead(first < object.length ? 206 : 416).end(object.subarray(first, last! + 1));
  };
}

export function open(settings: Partial<StoreSettings>, ports: Partial<StorePorts> = {}): Promise<Store> {
  const defaults = {
    samsaRemoteStorage: 's3://bucket/a & b+c',
    samsaRemoteStorageS3Endpoint: null,
    samsaRemoteStorageS3Region: null,
    samsaRemoteStorageS3PathStyle: null,
    samsaRemoteStorageS3AccessKeyId: 'samsa',
    samsaRemoteStorageS3SecretAccessKey: 'very-secret',
    samsaRemoteStorageTimeoutMs: 60_000,
  };
  return openStore({ ...defaults, ...settings }, { fs: new MemoryFileSystem(), clock: new SystemClock(), ...ports });
}
