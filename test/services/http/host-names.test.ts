/**
 * Tests the protection against DNS rebinding, in which a web page points its own host name at this machine so that it
 * has the same origin as the broker.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import Fastify from 'fastify';
import { expect, test } from 'vitest';
import { rejectUnknownHosts } from '../../../src/services/http/server/origins.ts';
import { sharedHttp, type TestHttp } from './support.ts';

const startHttp = sharedHttp();

function statusFor(
  host: string,
  { httpPort }: TestHttp,
  headers: Record<string, string> = {},
  path = '/topics',
): Promise<number> {
  return new Promise((resolve, reject) => {
    const asked = request({ host: '127.0.0.1', port: httpPort, path, headers: { host, ...headers } }, (response) => {
      response.resume().on('end', () => resolve(response.statusCode!));
    });
    asked.on('error', reject).end();
  });
}

test('host names that anyone could register in public DNS are rejected', async () => {
  const http = await startHttp();
  for (const host of ['evil.example.com', 'evil.example.com:8082', '127.0.0.1.evil.com', 'localhost.evil.com.']) {
    expect([host, await statusFor(host, http)]).toEqual([host, 403]);
  }
});

test('IP addresses are accepted, as are host names that cannot be registered in public DNS', async () => {
  const http = await startHttp();
  const own = [
    '127.0.0.1',
    '[::1]:8082',
    '[::ffff:127.0.0.1]',
    'localhost:8082',
    'app.localhost',
    'kafka:8082',
    'mac.local',
    'a.internal',
    'localhost.',
  ];
  for (const host of own) expect([host, await statusFor(host, http)]).toEqual([host, 200]);
});

test('host names from the broker configuration are accepted, and health checks are accepted with any Host header', async () => {
  const http = await startHttp({ 'advertised.listeners': 'PLAINTEXT://kafka.example.dev:9092' });
  expect(await statusFor('kafka.example.dev', http)).toBe(200);
  expect(await statusFor('evil.example.com', http, {}, '/health')).toBe(200);
});

test('http.allowed.hosts allows additional host names, and any name is allowed if authentication is required', async () => {
  const open = await startHttp({ 'http.allowed.hosts': 'broker.example.com,Other.example.com' });
  expect(await statusFor('broker.example.com', open)).toBe(200);
  expect(await statusFor('other.example.com:80', open)).toBe(200);
  expect(await statusFor('evil.example.com', open)).toBe(403);

  const users = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";';
  const closed = await startHttp({
    'listener.name.http.sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.http.plain.sasl.jaas.config': users,
  });
  const authorization = `Basic ${Buffer.from('alice:secret').toString('base64')}`;
  expect(await statusFor('evil.example.com', closed, { authorization })).toBe(200);
  expect(await statusFor('evil.example.com', closed)).toBe(401);
});

test('the Host header is also checked for non-local clients, such as those behind a published Docker port', async () => {
  const app = Fastify().addHook('onRequest', rejectUnknownHosts([]));
  app.get('/topics', async () => 'topics');
  const bodyFor = async (host: string) =>
    (await app.inject({ url: '/topics', remoteAddress: '172.17.0.1', headers: { host } })).body;
  expect(await bodyFor('localhost:8082')).toBe('topics');
  expect(await bodyFor('evil.example:8082')).toContain('add it to http.allowed.hosts');
});

test('the Docker examples publish container ports only on 127.0.0.1', () => {
  const root = join(import.meta.dirname, '../../..');
  const docs = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' }).map((path) => join('docs', path));
  const published = ['README.md', ...docs]
    .filter((path) => /(\.md|\.yaml|Dockerfile)$/.test(path) && !path.includes('node_modules'))
    .flatMap((path) => readFileSync(join(root, path), 'utf8').match(/(docker run |ports: \[).*/g) ?? [])
    .flatMap((line) => line.match(/(?<=-p |--publish |['"])[\d.:]+:\d+/g) ?? []);
  expect(published.length).toBeGreaterThan(10);
  expect(published.filter((mapping) => !mapping.startsWith('127.0.0.1:'))).toEqual([]);
});
