/**
 * Tests server failures and credential lookup in the S3 store. Request signatures are verified in
 * `compat-tests/tiered-storage/`.
 */
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { StorePorts, StoreSettings } from '../../../src/broker/tier/stores/open-store.ts';
import { bytesSource } from '../../../src/broker/tier/stores/store.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { fakeS3, listen, open, type Serve } from './fake-s3.ts';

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
    'status %i with code %s produces advice and does not echo the rest of the response',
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
      response.end(stored);
    });
    await expect(store.put('a', bytesSource(Buffer.from('pay 100')))).rejects.toThrow('differ from what was written');
  });

  test('a connection that breaks mid-response is reported', async () => {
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

  test('an unresponsive server times out, but throttling does not count toward the timeout', async () => {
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
  ])('rejects the settings %j', async (settings, reason) => {
    const { message } = await open(settings).catch((error) => error);
    expect(message).toContain(reason);
    expect(message).not.toContain('very-secret');
  });
});

describe('credentials', () => {
  /** A store without configured keys. `signed()` makes a request, and returns its key, region and session token. */
  async function signer(environment: Record<string, string>) {
    const clock = new SimulatedClock();
    const fs = new MemoryFileSystem();
    await fs.writeFile('/token', 'identity\n');
    let last: IncomingMessage;
    const record: Serve = (request, response) => {
      last = request;
      response.end();
    };
    const settings = { samsaRemoteStorageS3AccessKeyId: null, samsaRemoteStorageS3SecretAccessKey: null };
    const store = await storeOn(record, settings, { environment, clock, fs });
    const signed = async () => {
      await store.delete('a');
      const [, key, region] = /Credential=(\w+)\/\d+\/([\w-]+)/.exec(last.headers.authorization!)!;
      return [key, region, last.headers['x-amz-security-token']];
    };
    return { signed, clock };
  }
  /** The simulated clock starts at 22:13:20. */
  const role = {
    AccessKeyId: 'role',
    SecretAccessKey: 'very-secret',
    Token: 'session',
    Expiration: '2023-11-14T23:13:20Z',
  };

  test('are loaded from environment variables', async () => {
    const { signed } = await signer({ AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 's', AWS_REGION: 'eu-west-1' });
    expect(await signed()).toEqual(['key', 'eu-west-1', undefined]);
  });

  test('are obtained from a service account role', async () => {
    const AWS_ENDPOINT_URL_STS = await serve(async (request, response) => {
      const form = new URLSearchParams(await text(request));
      if (form.get('WebIdentityToken') !== 'identity' || form.get('RoleArn') !== 'arn:r') response.writeHead(403);
      const fields = Object.entries({ ...role, SessionToken: role.Token }).map(
        ([name, value]) => `<${name}>${value}</${name}>`,
      );
      response.end(`<Credentials>${fields.join('')}</Credentials>`);
    });
    const { signed } = await signer({
      AWS_ENDPOINT_URL_STS,
      AWS_WEB_IDENTITY_TOKEN_FILE: '/token',
      AWS_ROLE_ARN: 'arn:r',
    });
    expect(await signed()).toEqual(['role', 'us-east-1', 'session']);
  });

  test('are obtained from an EC2 instance role', async () => {
    const responses: Record<string, string> = {
      'PUT /latest/api/token undefined': 'imds',
      'GET /latest/meta-data/iam/security-credentials/ imds': 'broker\n',
      'GET /latest/meta-data/iam/security-credentials/broker imds': JSON.stringify(role),
    };
    const AWS_EC2_METADATA_SERVICE_ENDPOINT = await serve(({ method, url, headers }, response) =>
      response.end(responses[`${method} ${url} ${headers['x-aws-ec2-metadata-token']}`]),
    );
    expect(await (await signer({ AWS_EC2_METADATA_SERVICE_ENDPOINT })).signed()).toEqual([
      'role',
      'us-east-1',
      'session',
    ]);
  });

  test('from a container role are cached until they expire, and errors reveal no secrets', async () => {
    const responses = [JSON.stringify(role), 'very-secret', JSON.stringify({ ...role, AccessKeyId: 'new' })];
    const AWS_CONTAINER_CREDENTIALS_FULL_URI = await serve(({ headers }, response) =>
      response.end(headers.authorization === 'identity' ? responses.shift() : ''),
    );
    const { signed, clock } = await signer({
      AWS_CONTAINER_CREDENTIALS_FULL_URI,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: '/token',
    });
    await signed();
    await clock.advance(30 * 60_000);
    expect(await signed()).toContain('role');
    await clock.advance(30 * 60_000);
    await expect(signed()).rejects.toThrow(
      '(failed to get them from the container role: the response is not JSON). Set samsa.remote.storage.s3',
    );
    expect(await signed()).toContain('new');
  });
});
