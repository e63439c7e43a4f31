import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import type { TLSSocket } from 'node:tls';
import { describe, expect, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import { authority, type IssuedCertificate } from '../../support/certificates.ts';
import { startHttp, type TestHttp } from './support.ts';

const ca = authority();
const broker = ca.issue({ CN: 'broker' });
const alice = ca.issue({ C: 'DE', O: 'Example', CN: 'alice' });
const bob = ca.issue({ CN: 'bob' });
const mallory = authority('another authority').issue({ CN: 'alice' });

const pem = (text: string): string => text.replaceAll('\r\n', '\n');
const TLS = {
  'http.listeners': 'https://127.0.0.1:0',
  'ssl.keystore.type': 'PEM',
  'ssl.keystore.certificate.chain': pem(broker.cert),
  'ssl.keystore.key': pem(broker.key),
  'ssl.truststore.type': 'PEM',
  'ssl.truststore.certificates': pem(ca.cert),
  'ssl.principal.mapping.rules': 'RULE:^CN=(\\w+),O=.*$/$1@example/,DEFAULT',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:alice@example;User:carol',
};
const ANONYMOUS = 'PLAINTEXT://127.0.0.1:0';
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_carol="c";';

/** Tries to create a topic, which only super users may do. Returns the status, or null if the connection fails. */
function statusFor(port: number, shown?: IssuedCertificate, authorization?: string): Promise<number | null> {
  return new Promise((resolve) => {
    const headers = { 'content-type': 'application/json', ...(authorization === undefined ? {} : { authorization }) };
    const to = { host: '127.0.0.1', port, path: '/topics', method: 'POST', agent: false };
    const asked = request(
      { ...to, ca: ca.cert, servername: 'localhost', ...shown, headers },
      (response: IncomingMessage) => {
        response.resume();
        resolve(response.statusCode ?? null);
      },
    );
    asked.on('error', () => resolve(null));
    asked.end(JSON.stringify({ name: `t${Math.random()}` }));
  });
}

describe('a client certificate over https://', () => {
  test('is mapped to a principal by the principal mapping rules if ssl.client.auth is set to request certificates', async () => {
    const { http } = await startHttp({ listeners: ANONYMOUS, ...TLS, 'ssl.client.auth': 'requested' });
    const { port } = http.listeners[0]!;
    expect(await statusFor(port, alice)).toBe(201);
    expect(await statusFor(port, bob)).toBe(403);
    expect(await statusFor(port)).toBe(403);
    expect(await statusFor(port, mallory)).toBeNull();
  });

  test('still authenticates the client in a resumed TLS session', async () => {
    const { http } = await startHttp({ listeners: ANONYMOUS, ...TLS, 'ssl.client.auth': 'requested' });
    const agent = new Agent({ ca: ca.cert, servername: 'localhost', ...alice });
    const ask = () =>
      new Promise<[boolean, number | undefined]>((resolve, reject) => {
        const to = { host: '127.0.0.1', port: http.listeners[0]!.port, path: '/metrics', agent };
        const asked = request(to, (response) => {
          const isReused = (response.socket as TLSSocket).isSessionReused();
          response.resume().on('end', () => resolve([isReused, response.statusCode]));
        });
        asked.on('error', reject).end();
      });
    expect([await ask(), await ask()]).toEqual([
      [false, 200],
      [true, 200],
    ]);
  });

  test('is not requested by default', async () => {
    const { http } = await startHttp({ listeners: ANONYMOUS, ...TLS });
    expect(await statusFor(http.listeners[0]!.port, alice)).toBe(403);
  });

  test("is required if the broker's listeners require one, in which case plain HTTP clients must use a password", async () => {
    const { http } = await startHttp({
      ...TLS,
      listeners: 'SSL://127.0.0.1:0',
      'security.inter.broker.protocol': 'SSL',
      'http.listeners': 'https://127.0.0.1:0,http://127.0.0.1:0',
      'ssl.client.auth': 'required',
    });
    const [https, plain] = http.listeners;
    expect(await statusFor(https!.port, alice)).toBe(201);
    expect(await statusFor(https!.port)).toBeNull();
    expect((await fetch(`http://127.0.0.1:${plain!.port}/topics`)).status).toBe(401);
  });

  test('is required in addition to a password if listener.name.https.ssl.client.auth is set', async () => {
    const sasl = {
      ...TLS,
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config': PLAIN,
      'ssl.client.auth': 'required',
    };
    const carol = `Basic ${Buffer.from('carol:c').toString('base64')}`;
    const without = (await startHttp(sasl)).http.listeners[0]!;
    expect(await statusFor(without.port, undefined, carol)).toBe(201);
    const { port } = (await startHttp({ ...sasl, 'listener.name.https.ssl.client.auth': 'required' })).http
      .listeners[0]!;
    expect(await statusFor(port, alice)).toBe(401);
    expect(await statusFor(port, alice, carol)).toBe(201);
    expect(await statusFor(port, undefined, carol)).toBeNull();
  });
});

describe('without a truststore, client certificates are not checked against public CAs', () => {
  const { 'ssl.truststore.certificates': trusted, ...untrusting } = TLS;
  const mutual = { ...untrusting, listeners: 'SSL://127.0.0.1:0', 'security.inter.broker.protocol': 'SSL' };

  test.each(['required', 'requested'])(
    'a Kafka listener with ssl.client.auth=%s refuses to start',
    async (clientAuth) => {
      await expect(startHttp({ ...mutual, 'ssl.client.auth': clientAuth })).rejects.toThrow(
        'Set listener.name.ssl.ssl.truststore.location',
      );
    },
  );

  test('the HTTPS listener refuses to start if a truststore is configured only for another listener', async () => {
    const settings = {
      ...mutual,
      'ssl.client.auth': 'required',
      'listener.name.ssl.ssl.truststore.certificates': trusted,
    };
    await expect(startHttp(settings)).rejects.toThrow('Set listener.name.https.ssl.truststore.location');
    const { http } = await startHttp({ ...settings, 'listener.name.https.ssl.truststore.certificates': trusted });
    expect(await statusFor(http.listeners[0]!.port, alice)).toBe(201);
  });

  describe.each(['https', 'ssl'])('a dynamic change to listener %s is rejected', (listener) => {
    const prefix = `listener.name.${listener}.`;
    const settings = {
      ...untrusting,
      listeners: `${ANONYMOUS},SSL://127.0.0.1:0`,
      'super.users': 'User:alice@example;User:ANONYMOUS',
    };

    async function expectRefusal(http: TestHttp, key: string, value: string): Promise<void> {
      const configs = [{ name: prefix + key, configOperation: 0, value }];
      const admin = await http.connect('PLAINTEXT');
      const { responses } = await admin.request(api.incrementalAlterConfigs, 1, {
        resources: [{ resourceType: 4, resourceName: '1', configs }],
      });
      expect(responses[0]).toMatchObject({
        errorCode: ErrorCode.INVALID_REQUEST,
        errorMessage: expect.stringContaining(`Set ${prefix}ssl.truststore.location`),
      });
    }

    test('if it enables client certificates', async () => {
      await expectRefusal(await startHttp(settings), 'ssl.client.auth', 'required');
    });

    test('if it removes the truststore', async () => {
      const http = await startHttp({
        ...settings,
        [`${prefix}ssl.client.auth`]: 'required',
        [`${prefix}ssl.truststore.certificates`]: trusted,
      });
      await expectRefusal(http, 'ssl.truststore.certificates', '');
    });
  });

  test('the https:// truststore cannot be removed while client certificates are requested, even if ssl.client.auth changes too', async () => {
    const prefix = 'listener.name.https.';
    const http = await startHttp({
      ...untrusting,
      listeners: ANONYMOUS,
      'super.users': 'User:alice@example;User:ANONYMOUS',
      [`${prefix}ssl.client.auth`]: 'required',
      [`${prefix}ssl.truststore.certificates`]: trusted,
    });
    const configs = [
      { name: `${prefix}ssl.client.auth`, configOperation: 0, value: 'none' },
      { name: `${prefix}ssl.truststore.certificates`, configOperation: 0, value: '' },
    ];
    const { responses } = await (await http.connect()).request(api.incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 4, resourceName: '1', configs }],
    });
    expect(responses[0]!.errorMessage).toContain('has no truststore');
    expect([await statusFor(http.httpPort, alice), await statusFor(http.httpPort, mallory)]).toEqual([201, null]);
  });
});
