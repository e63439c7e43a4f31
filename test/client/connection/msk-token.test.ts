/** The token format is documented in the README of aws/aws-msk-iam-auth: a presigned URL, in base64url. */
import { afterEach, expect, it, vi } from 'vitest';
import { sourceConfig } from '../../../src/admin/mirror/definition.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';

const CALLBACK = 'software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler';

const saslOf = (properties: Record<string, string>) =>
  clientConfig(new Map(Object.entries({ 'security.protocol': 'SASL_SSL', ...properties })), () => '').sasl;

afterEach(() => void vi.unstubAllEnvs());

it.each([
  { 'sasl.mechanism': 'AWS_MSK_IAM' },
  { 'sasl.mechanism': 'OAUTHBEARER', 'sasl.login.callback.handler.class': CALLBACK },
])('signs an IAM token for the region of the brokers, given %o', async (properties) => {
  vi.stubEnv('AWS_PROFILE', undefined);
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'AKIDEXAMPLE');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  const sasl = saslOf({ ...properties, 'bootstrap.servers': 'b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com:9098' });
  if (sasl?.mechanism !== 'OAUTHBEARER' || typeof sasl.token !== 'function') throw new Error('no token function');
  const { host, searchParams } = new URL(Buffer.from(await sasl.token(), 'base64url').toString());
  expect([host, searchParams.get('Action')]).toEqual(['kafka.eu-west-1.amazonaws.com', 'kafka-cluster:Connect']);
  expect(searchParams.get('X-Amz-Credential')).toMatch(/^AKIDEXAMPLE\/\d{8}\/eu-west-1\/kafka-cluster\/aws4_request$/);
});

it('requires aws.region if the address does not contain a region', () => {
  expect(() => saslOf({ 'sasl.mechanism': 'AWS_MSK_IAM', 'bootstrap.servers': 'proxy:9098' })).toThrow('aws.region');
});

it("a mirror sends IAM tokens for its broker's AWS identity only to Amazon MSK, and only over verified TLS", () => {
  const msk = 'b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com';
  const iam = { 'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'AWS_MSK_IAM', 'aws.region': 'eu-west-1' };
  const rest = { topics: [], excludedTopics: [], acls: 'none' as const, schemasTopic: null, bytesPerSecond: null };
  const configOf = (changes: Record<string, string>) =>
    sourceConfig({ ...rest, properties: { ...iam, 'bootstrap.servers': msk, ...changes } });
  expect(configOf({}).sasl?.mechanism).toBe('OAUTHBEARER');
  const refused: Record<string, string>[] = [
    { 'bootstrap.servers': `${msk}.example.com` },
    { 'bootstrap.servers': `${msk},example.com` },
    { 'security.protocol': 'SASL_PLAINTEXT' },
    { 'ssl.endpoint.identification.algorithm': '' },
  ];
  for (const changes of refused) expect(() => configOf(changes)).toThrow('only to Amazon MSK');
});
