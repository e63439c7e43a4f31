/**
 * Tests server failures and credential lookup in the S3 store. Request signatures are verified in
 * `compat-tests/features/tiered-storage/`.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { temporaryDirectory } from '../../../src/common/platform/files/temporary-directory.ts';
import type { StorePorts, StoreSettings } from '../../../src/common/storage/open-store.ts';
import { bytesSource } from '../../../src/common/storage/store.ts';
import { eventually } from '../../support/eventually.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { fakeS3, listen, open, type Serve } from './fake-s3.ts';

let home: string;

function setEnvironment(variables: Record<string, string>): void {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
}

/** Isolates the SDK from this machine's AWS and proxy settings, and disables its retries, which wait in real time. */
beforeEach(async () => {
  const { path, remove } = await temporaryDirectory('samsa-aws-');
  home = path;
  for (const name of Object.keys(process.env)) if (/^AWS_|_proxy$/i.test(name)) vi.stubEnv(name, undefined);
  setEnvironment({
    AWS_CONFIG_FILE: join(home, 'config'),
    AWS_SHARED_CREDENTIALS_FILE: join(home, 'credentials'),
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_MAX_ATTEMPTS: '1',
    AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true',
  });
  return async () => {
    vi.unstubAllEnvs();
    await remove();
  };
});

async function serve(handler: Serve): Promise<string> {
  const { url, close } = await listen(handler);
  onTestFinished(close);
  return url;
}

async function storeOn(handler: Serve, settings: Partial<StoreSettings> = {}, ports: Partial<StorePorts> = {}) {
  const store = await open({ samsaRemoteStorageS3Endpoint: await serve(handler), ...settings }, ports);
  onTestFinished(() => store.close());
  return store;
}

describe('S3 error handling', () => {
  test.each([
    [404, 'NoSuchBucket', 'invalid', 'Create the bucket'],
    [403, 'SignatureDoesNotMatch', 'denied', 'Check samsa.remote.storage.s3.access.key.id'],
    [403, 'AccessDenied', 'denied', 'Allow s3:GetObject'],
    [301, 'PermanentRedirect', 'invalid', "the bucket's region, eu-north-1"],
    [507, 'XMinioStorageFull', 'full', 'Free up space'],
    [503, 'SlowDown', 'failed', 'status 503, SlowDown, Why & how'],
  ])(
    'status %i with code %s produces an error that suggests a fix and omits the rest of the response',
    async (status, code, kind, advice) => {
      const xml = `<Error><Code>${code}</Code><Message>Why &amp; how.</Message><CanonicalRequest>token</CanonicalRequest></Error>`;
      const store = await storeOn((_, response) =>
        response.writeHead(status, { 'x-amz-bucket-region': 'eu-north-1' }).end(xml),
      );
      for (const call of [
        () => store.put('a', bytesSource(Buffer.alloc(3 << 20))),
        () => store.read('a'),
        () => store.delete('a'),
      ]) {
        const error = await call().catch((each) => each);
        expect(error).toMatchObject({ kind, message: expect.stringContaining(advice) });
        expect(error.message).not.toMatch(/token|very-secret/);
      }
    },
  );

  test.each([
    ['an HTML page', '<html>Please log in</html>'],
    ['corrupted data', 'pay 900'],
  ])('an upload fails if the endpoint responds with 200 but reading it back returns %s', async (_, stored) => {
    const store = await storeOn(async (request, response) => {
      await text(request);
      // Only the content is wrong: the upload gets an ETag, and HEAD reports the expected size.
      response.setHeader('etag', '"opaque"');
      if (request.method === 'HEAD') response.setHeader('content-length', 'pay 100'.length);
      response.end(stored);
    });
    await expect(store.put('a', bytesSource(Buffer.from('pay 100')))).rejects.toThrow('differ from what was written');
  });

  test('a connection that breaks in the middle of a response causes an error', async () => {
    const store = await storeOn((request, response) => {
      response.writeHead(200, { 'content-length': 10 }).write('abc', () => request.socket.end());
    });
    await expect(store.read('a')).rejects.toMatchObject({ kind: 'unreachable' });
  });

  test('an idle connection that the server has closed is replaced', async () => {
    const s3 = fakeS3();
    let requests = 0;
    const store = await storeOn((request, response) =>
      ++requests === 2 ? request.socket.destroy() : s3(request, response),
    );
    for (const content of ['a', 'b']) await store.put('a', bytesSource(Buffer.from(content)));
    expect([String(await store.read('a')), requests]).toEqual(['b', 6]);
  });

  test('a request to an unresponsive server times out, but time spent throttled does not count toward the timeout', async () => {
    const clock = new SimulatedClock();
    const s3 = fakeS3();
    const silentOnReads: Serve = (request, response) =>
      request.method === 'GET' && !request.headers.range ? clock.advance(60_000) : s3(request, response);
    const store = await storeOn(silentOnReads, {}, { clock });
    await store.put('a', bytesSource(Buffer.from('a')), { pace: () => clock.advance(600_000) });
    await expect(store.read('a')).rejects.toThrow(
      /cannot read a in s3:\S+ & b\+c: no response for 60000 ms. Check that http:/,
    );
  });

  test.each([
    [{ samsaRemoteStorage: 's3://key:very-secret@bucket' }, 'must have the form s3://bucket/prefix'],
    [{ samsaRemoteStorage: 'file://relative' }, 'must have the form s3://bucket/prefix'],
    [{ samsaRemoteStorageS3Endpoint: 'https://key:very-secret@host' }, 'must have the form https://host:port'],
    [{ samsaRemoteStorageS3Endpoint: 'host:9000' }, 'must have the form https://host:port'],
    [{ samsaRemoteStorageS3AccessKeyId: null }, 'set both'],
  ])('the settings %j are rejected', async (settings, reason) => {
    const { message } = await open(settings).catch((error) => error);
    expect(message).toContain(reason);
    expect(message).not.toContain('very-secret');
  });
});

describe('retries through an outage', () => {
  const FOR_MS = 120_000;
  const respond =
    (status: number, code: string): Serve =>
    (request, response) =>
      request.resume().on('end', () => response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`));

  /** A store whose server fails until `untilMs`, on a clock that skips each backoff. */
  async function failingStore(fail: Serve, untilMs: number, signal = new AbortController().signal) {
    const clock = new SimulatedClock();
    const after = clock.after.bind(clock);
    vi.spyOn(clock, 'after').mockImplementation((ms, callback) => {
      if (ms <= 5000) setImmediate(() => void clock.advance(ms));
      return after(ms, callback);
    });
    clock.nextIteration = (callback) => void setImmediate(callback);
    const startMs = clock.monotonic();
    const elapsedMs = () => clock.monotonic() - startMs;
    const s3 = fakeS3();
    const onRetrying = vi.fn();
    const handler: Serve = (request, response) => (elapsedMs() < untilMs ? fail : s3)(request, response);
    const store = await storeOn(handler, { retries: { forMs: FOR_MS, signal, onRetrying } }, { clock });
    return { store, elapsedMs, onRetrying };
  }

  test.for<[string, Serve]>([
    ['SlowDown', respond(503, 'SlowDown')],
    ['InternalError', respond(500, 'InternalError')],
    ['RequestTimeout', respond(400, 'RequestTimeout')],
    ['reset connections', ({ socket }) => socket.resetAndDestroy()],
  ])('outlast a minute of %s', async ([, fail]) => {
    const { store, onRetrying } = await failingStore(fail, 60_000);
    await store.put('a', bytesSource(Buffer.from('pay 100')));
    expect(String(await store.read('a'))).toBe('pay 100');
    expect(onRetrying).toHaveBeenCalledOnce();
  });

  test("end with the store's error if the outage lasts", async () => {
    const { store, elapsedMs } = await failingStore(respond(503, 'SlowDown'), Number.POSITIVE_INFINITY);
    await expect(store.read('a')).rejects.toThrow('status 503, SlowDown');
    expect(elapsedMs()).toBeGreaterThanOrEqual(FOR_MS);
  });

  test.each([
    [403, 'AccessDenied'],
    [404, 'NoSuchBucket'],
    [507, 'XMinioStorageFull'],
  ])('do not delay the error for status %i, %s', async (status, code) => {
    const { store, elapsedMs } = await failingStore(respond(status, code), Number.POSITIVE_INFINITY);
    await expect(store.read('a')).rejects.toThrow(code);
    expect(elapsedMs()).toBe(0);
  });

  test('end when the command is interrupted', async () => {
    const interrupt = new AbortController();
    const { store, onRetrying } = await failingStore(respond(503, 'SlowDown'), 60_000, interrupt.signal);
    onRetrying.mockImplementation(() => interrupt.abort(new Error('interrupted')));
    await expect(store.read('a')).rejects.toThrow('interrupted');
  });
});

describe('uploads', () => {
  const small = Buffer.from('pay 100');
  /** A payload that is large enough to be uploaded in two parts. */
  const large = Buffer.alloc(9 << 20, 'a pattern of 23 letters');
  const flipBit = (body: Buffer) => body.writeUInt8(body[4]! ^ 8, 4);
  const sizes = [
    ['small', small],
    ['large', large],
  ] as const;

  test.for(sizes)('fail if the endpoint responds 200 with a web page: %s', async ([, content]) => {
    for (const headers of [{}, { etag: '"page"' }]) {
      const store = await storeOn(async (request, response) => {
        if (request.headers.expect) response.writeContinue();
        await text(request);
        response.writeHead(200, headers).end('<html><body>Please log in</body></html>');
      });
      await expect(store.put('a', bytesSource(content))).rejects.toThrow('endpoint is an S3 server');
    }
  });

  test.for(sizes)('resend a part that was corrupted in transit: %s', async ([, content]) => {
    const store = await storeOn(fakeS3({ tamper: vi.fn().mockImplementationOnce(flipBit) }));
    await store.put('a', bytesSource(content));
    expect((await store.read('a')).equals(content)).toBe(true);
  });

  test.for(sizes)('fail if a server that ignores checksums stores a flipped bit: %s', async ([, content]) => {
    const store = await storeOn(fakeS3({ tamper: flipBit, ignoresMd5: true }));
    await expect(store.put('a', bytesSource(content))).rejects.toThrow('differ from what was written');
  });

  test.for([
    [{}, ['PUT', 'HEAD']],
    [{ etag: 'opaque' }, ['PUT', 'HEAD', 'GET']],
  ] as const)(
    'are read back for verification only if the ETag is not the MD5 hash of the data: %j',
    async ([options, expected]) => {
      const s3 = fakeS3(options);
      const methods: unknown[] = [];
      const store = await storeOn((request, response) => methods.push(request.method) && s3(request, response));
      await store.put('a', bytesSource(small));
      expect(methods).toEqual(expected);
    },
  );

  test('resend only the part that got a 503 response', async () => {
    setEnvironment({ AWS_MAX_ATTEMPTS: '2' });
    const s3 = fakeS3();
    const parts: string[] = [];
    const store = await storeOn((request, response) => {
      const [, part] = /partNumber=(\d)/.exec(request.url!) ?? [];
      return part && parts.push(part) === 2 ? response.writeHead(503).end() : s3(request, response);
    });
    await store.put('a', bytesSource(large));
    expect(parts).toEqual(['1', '2', '2']);
    expect((await store.read('a')).equals(large)).toBe(true);
  });

  test('leave no parts behind after a failure, and any parts left by a killed broker are deleted along with the object', async () => {
    const uploads = new Map([
      ['killed', { key: 'a & b+c/a', parts: [] }],
      ['other', { key: 'a & b+c/ab', parts: [] }],
    ]);
    const store = await storeOn(fakeS3({ uploads, tamper: flipBit }));
    await expect(store.put('a', bytesSource(large))).rejects.toThrow('BadDigest');
    await eventually(async () => expect([...uploads.keys()]).toEqual(['killed', 'other']));
    await store.delete('a');
    expect([...uploads.keys()]).toEqual(['other']);
  });

  test('can be deleted even if the credentials do not allow listing multipart uploads', async () => {
    const store = await storeOn(({ method }, response) => response.writeHead(method === 'DELETE' ? 204 : 403).end());
    await expect(store.delete('a')).resolves.toBeUndefined();
  });
});

describe('proxies', () => {
  test.each(['http', 'https'])("a proxy's 403 for an %s endpoint is not blamed on S3", async (scheme) => {
    const proxy = createServer((_, response) => response.writeHead(403).end('<html>Denied</html>')).listen(
      0,
      '127.0.0.1',
    );
    proxy.on('connect', (_, socket) => socket.end('HTTP/1.1 403 Forbidden\r\n\r\n'));
    onTestFinished(() => void proxy.close());
    await once(proxy, 'listening');
    const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    setEnvironment({ [`${scheme.toUpperCase()}_PROXY`]: `http://me:secret@${address}` });
    const store = await open({ samsaRemoteStorageS3Endpoint: `${scheme}://s3.invalid` });
    onTestFinished(() => store.close());
    await expect(store.read('a')).rejects.toThrow(new RegExp(`the proxy ${address} .*403.*NO_PROXY$`));
  });

  test("S3's own 403 is not blamed on the proxy", async () => {
    const denied = '<Error><Code>AccessDenied</Code></Error>';
    setEnvironment({ HTTP_PROXY: await serve((_, response) => response.writeHead(403).end(denied)) });
    const store = await open({ samsaRemoteStorageS3Endpoint: 'http://s3.invalid' });
    onTestFinished(() => store.close());
    await expect(store.read('a')).rejects.toThrow('Allow s3:GetObject');
  });

  test('requests go through HTTP_PROXY unless NO_PROXY lists the host', async () => {
    const s3 = fakeS3();
    const seen: string[] = [];
    const proxy = await serve((request, response) => {
      seen.push(`${new URL(request.url!).host} ${request.headers['proxy-authorization']}`);
      return s3(request, response);
    });
    setEnvironment({ HTTP_PROXY: proxy.replace('//', '//me:p%40ss@'), NO_PROXY: '127.0.0.1' });
    const proxied = await open({ samsaRemoteStorageS3Endpoint: 'http://s3.invalid' });
    onTestFinished(() => proxied.close());
    for (const store of [proxied, await storeOn(fakeS3())]) await store.put('a', bytesSource(Buffer.from('a')));
    expect(seen).toEqual(Array(2).fill(`s3.invalid Basic ${btoa('me:p@ss')}`));
  });

  test('HTTPS requests to the regional endpoint are tunnelled through HTTPS_PROXY', async () => {
    const targets: unknown[] = [];
    const proxy = createServer().listen(0, '127.0.0.1');
    proxy.on('connect', ({ url }, socket) => targets.push(url) && socket.end('HTTP/1.1 407 No\r\n\r\n'));
    onTestFinished(() => void proxy.close());
    await once(proxy, 'listening');
    setEnvironment({ HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` });
    const store = await open({ samsaRemoteStorageS3Region: 'eu-north-1' });
    await expect(store.read('a')).rejects.toMatchObject({
      kind: 'unreachable',
      message: expect.stringContaining('407'),
    });
    expect(targets).toEqual(['bucket.s3.eu-north-1.amazonaws.com:443']);
  });
});

describe('credentials', () => {
  /**
   * Creates a store with no access keys configured. `signed()` makes a request, and returns the access key, region and
   * session token that the request used.
   */
  async function signer(environment: Record<string, string>) {
    writeFileSync(join(home, 'token'), 'identity');
    setEnvironment(environment);
    let last: IncomingMessage;
    const record: Serve = (request, response) => {
      last = request;
      response.end();
    };
    const settings = { samsaRemoteStorageS3AccessKeyId: null, samsaRemoteStorageS3SecretAccessKey: null };
    const store = await storeOn(record, settings);
    const signed = async () => {
      await store.delete('a');
      const [, key, region] = /Credential=(\w+)\/\d+\/([\w-]+)/.exec(last.headers.authorization!)!;
      return [key, region, last.headers['x-amz-security-token']];
    };
    return { signed };
  }
  const role = {
    AccessKeyId: 'role',
    SecretAccessKey: 'very-secret',
    Token: 'session',
    Expiration: '2100-01-01T00:00:00Z',
  };

  test('are loaded from environment variables', async () => {
    const { signed } = await signer({ AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 's', AWS_REGION: 'eu-west-1' });
    expect(await signed()).toEqual(['key', 'eu-west-1', undefined]);
  });

  test("are loaded from the profile named in AWS_PROFILE, along with that profile's region", async () => {
    writeFileSync(join(home, 'credentials'), '[tier]\naws_access_key_id = profiled\naws_secret_access_key = s\n');
    writeFileSync(join(home, 'config'), '[profile tier]\nregion = eu-north-1\n');
    expect(await (await signer({ AWS_PROFILE: 'tier' })).signed()).toEqual(['profiled', 'eu-north-1', undefined]);
  });

  test('are loaded from the default profile, along with its region, which AWS_REGION overrides', async () => {
    writeFileSync(join(home, 'credentials'), '[default]\naws_access_key_id = usual\naws_secret_access_key = s\n');
    writeFileSync(join(home, 'config'), '[default]\nregion = eu-west-1\n');
    expect(await (await signer({})).signed()).toEqual(['usual', 'eu-west-1', undefined]);
    expect(await (await signer({ AWS_REGION: 'eu-north-1' })).signed()).toEqual(['usual', 'eu-north-1', undefined]);
  });

  test('are obtained from a service account role', async () => {
    const AWS_ENDPOINT_URL_STS = await serve(async (request, response) => {
      const form = new URLSearchParams(await text(request));
      if (form.get('WebIdentityToken') !== 'identity' || form.get('RoleArn') !== 'arn:r') response.writeHead(403);
      const fields = Object.entries({ ...role, SessionToken: role.Token }).map(
        ([name, value]) => `<${name}>${value}</${name}>`,
      );
      const result = `<AssumeRoleWithWebIdentityResult><Credentials>${fields.join('')}</Credentials></AssumeRoleWithWebIdentityResult>`;
      response.end(`<AssumeRoleWithWebIdentityResponse>${result}</AssumeRoleWithWebIdentityResponse>`);
    });
    const { signed } = await signer({
      AWS_ENDPOINT_URL_STS,
      AWS_WEB_IDENTITY_TOKEN_FILE: join(home, 'token'),
      AWS_ROLE_ARN: 'arn:r',
    });
    expect(await signed()).toEqual(['role', 'us-east-1', 'session']);
  });

  test('are obtained from an EC2 instance role', async () => {
    const responses: Record<string, string> = {
      'PUT /latest/api/token undefined': 'imds',
      'GET /latest/meta-data/iam/security-credentials/ imds': 'broker',
      'GET /latest/meta-data/iam/security-credentials/broker imds': JSON.stringify(role),
    };
    const AWS_EC2_METADATA_SERVICE_ENDPOINT = await serve(({ method, url, headers }, response) =>
      response.end(responses[`${method} ${url} ${headers['x-aws-ec2-metadata-token']}`]),
    );
    expect(
      await (await signer({ AWS_EC2_METADATA_SERVICE_ENDPOINT, AWS_EC2_METADATA_DISABLED: 'false' })).signed(),
    ).toEqual(['role', 'us-east-1', 'session']);
  });

  test('are obtained from a container role, and are cached', async () => {
    let requests = 0;
    const AWS_CONTAINER_CREDENTIALS_FULL_URI = await serve(({ headers }, response) => {
      requests++;
      response.end(headers.authorization === 'identity' ? JSON.stringify(role) : '');
    });
    const { signed } = await signer({
      AWS_CONTAINER_CREDENTIALS_FULL_URI,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: join(home, 'token'),
    });
    await signed();
    expect([await signed(), requests]).toEqual([['role', 'us-east-1', 'session'], 1]);
  });

  test('that are invalid produce an error that suggests a fix and reveals no secrets', async () => {
    writeFileSync(join(home, 'config'), '[default]\ncredential_process = echo very-secret\n');
    const { message } = await (await signer({})).signed().catch((error) => error);
    expect(message).toMatch(/^there are no credentials for S3 .* Set samsa.remote.storage.s3/);
    expect(message).not.toContain('very-secret');
  });
});
