/** Helpers for testing the HTTP server of a broker that requires authentication. */
import { expect } from 'vitest';
import { AclPermission, PatternType } from '../../../protocol/acls.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { saltPassword, scramMechanism } from '../../../protocol/sasl/scram.ts';
import * as api from '../../support/apis.ts';
import { sharedHttp, startHttp, type TestHttp, type TestHttpOptions } from './support.ts';

export const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
export const ALICE = basic('alice', "alice's");
export const BOB = basic('bob', "bob's: ä");

/** Like `startSasl`, but reuses brokers across tests. */
export function sharedSasl(): typeof startSasl {
  const start = sharedHttp();
  return (settings, options) => startSasl(settings, options, start);
}

/** Starts a broker that requires authentication, with an extra unauthenticated listener for test setup. */
export function startSasl(
  settings: Record<string, string> = {},
  options: TestHttpOptions = {},
  start = startHttp,
): Promise<TestHttp> {
  return start(
    {
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL://127.0.0.1:0',
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT',
      'listener.name.sasl.sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
      'listener.name.sasl.plain.sasl.jaas.config': `${PLAIN} user_alice="alice's" user_bob="bob's: ä";`,
      'connection.failed.authentication.delay.ms': '20',
      ...settings,
    },
    options,
  );
}

export function basic(name: string, password: string): string {
  return `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`;
}

export async function ask(
  { url }: Pick<TestHttp, 'url'>,
  path: string,
  authorization?: string,
  body?: object,
  more: object = {},
) {
  const response = await fetch(`${url}${path}`, {
    method: body === undefined ? 'GET' : 'POST',
    headers: {
      ...(authorization === undefined ? {} : { authorization }),
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...more,
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  return { status: response.status, headers: response.headers, body: text.startsWith('{') ? JSON.parse(text) : text };
}

export async function alterScramUser(http: TestHttp, name: string, password: string | null): Promise<void> {
  const mechanism = scramMechanism('SCRAM-SHA-256');
  const salt = Buffer.from(`salt for ${password}`);
  const iterations = 4096;
  const client = await http.connect('PLAINTEXT');
  const { results } = await client.request(api.alterUserScramCredentials, 0, {
    deletions: password === null ? [{ name, mechanism: mechanism.type }] : [],
    upsertions:
      password === null
        ? []
        : [
            {
              name,
              mechanism: mechanism.type,
              iterations,
              salt,
              saltedPassword: saltPassword(mechanism, password, salt, iterations),
            },
          ],
  });
  expect(results.map(({ errorCode }) => errorCode)).toEqual([ErrorCode.NONE]);
}

/** Settings that enforce ACLs. ANONYMOUS (on the unauthenticated listener) and bob are super users. */
export const WITH_ACLS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'offsets.topic.num.partitions': '1',
  'super.users': 'User:ANONYMOUS;User:bob',
};

/** Grants the user alice permission to perform the given operation on each resource. */
export async function allowAlice(
  http: TestHttp,
  rules: readonly (readonly [resourceType: number, resourceName: string, operation: number])[],
): Promise<void> {
  const admin = await http.connect('PLAINTEXT');
  const { results } = await admin.request(api.createAcls, 3, {
    creations: rules.map(([resourceType, resourceName, operation]) => ({
      resourceType,
      resourceName,
      operation,
      resourcePatternType: PatternType.LITERAL,
      permissionType: AclPermission.ALLOW,
      principal: 'User:alice',
      host: '*',
    })),
  });
  expect(results.map(({ errorCode }) => errorCode)).toEqual(rules.map(() => ErrorCode.NONE));
}
