/**
 * A fake S3 server on a loopback port. It supports four operations, lists two keys per page, and does not verify
 * signatures.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { openStore, type StorePorts, type StoreSettings } from '../../../src/broker/tier/stores/open-store.ts';
import type { Store } from '../../../src/broker/tier/stores/store.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';

export type Serve = (request: IncomingMessage, response: ServerResponse) => unknown;

/** Starts a server. `serve` handles every request, including whether to send "100 Continue". */
export async function listen(serve: Serve): Promise<{ url: string; close(): void }> {
  const server = createServer(serve).on('checkContinue', serve).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const close = () => server.close().closeAllConnections();
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close };
}

export function fakeS3(): Serve {
  const objects = new Map<string, Buffer>();
  return async (request, response) => {
    const { pathname, searchParams } = new URL(request.url!, 'http://s3');
    const key = decodeURIComponent(pathname).replace('/bucket/', '');
    if (request.headers.expect) response.writeContinue();
    const body = await buffer(request).catch(() => undefined);
    if (body === undefined) return;
    if (request.method === 'PUT') objects.set(key, body);
    if (request.method === 'DELETE') objects.delete(key);
    if (request.method !== 'GET') return response.writeHead(request.method === 'PUT' ? 200 : 204).end();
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
  return openStore(
    { ...defaults, ...settings },
    { fs: new MemoryFileSystem(), clock: new SystemClock(), environment: {}, ...ports },
  );
}
