import { readdirSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { sharedHttp } from './support.ts';

const directory = join(import.meta.dirname, '../../../dist/console');
const startHttp = sharedHttp();

test('the content security policy allows the console page to load only its own files and to connect only to its own origin', async () => {
  const { url } = await startHttp();
  const response = await fetch(url);
  expect(response.status).toBe(200);
  expect(response.headers.get('content-type')).toBe('text/html; charset=utf-8');
  expect(response.headers.get('x-content-type-options')).toBe('nosniff');
  const policy = response.headers.get('content-security-policy')!.split('; ');
  expect(policy).toEqual(
    expect.arrayContaining(["default-src 'none'", "script-src 'self'", "style-src 'self'", "frame-ancestors 'none'"]),
  );
  expect(policy.join()).not.toMatch(/unsafe|\*|http/);
  const html = await response.text();
  const files = [...html.matchAll(/(?:src|href)="(console\/[^"]+)"/g)].map(([, file]) => file);
  expect(files.length).toBeGreaterThanOrEqual(3);
  for (const file of files) expect((await fetch(`${url}/${file}`)).status).toBe(200);
});

test('the browser must revalidate the console page, which is resent only if it has changed', async () => {
  const { url } = await startHttp();
  const { headers } = await fetch(url);
  expect(headers.get('cache-control')).toBe('no-cache');
  const again = await fetch(url, { headers: { 'if-none-match': headers.get('etag')! } });
  expect(again.status).toBe(304);
  const other = await fetch(url, { headers: { 'if-none-match': '"other"' } });
  expect(other.status).toBe(200);
});

test('assets are served precompressed and can be cached forever', async () => {
  const { url } = await startHttp();
  const name = readdirSync(directory).find((file) => /^main-.*\.js\.gz$/.test(file))!;
  const wanted = gunzipSync(readFileSync(join(directory, name)));
  const path = `${url}/console/${name.slice(0, -'.gz'.length)}`;
  for (const [accepted, encoding, decode] of [
    ['gzip, deflate, br', 'gzip', gunzipSync],
    ['gzip', 'gzip', gunzipSync],
    ['identity', undefined, (bytes: Buffer) => bytes],
  ] as const) {
    const { headers, body } = await getRaw(path, accepted);
    expect(headers).toMatchObject({ 'content-type': 'text/javascript; charset=utf-8', vary: 'accept-encoding' });
    expect(headers['cache-control']).toContain('immutable');
    expect(headers['content-encoding']).toBe(encoding);
    expect(decode(body).equals(wanted)).toBe(true);
  }
});

test("package files other than the console's assets are not served", async () => {
  const { url } = await startHttp();
  for (const path of ['..%2findex.js', '%2e%2e%2findex.js', 'index.html', 'main.js', 'main-ABCDEFGH.js']) {
    expect((await fetch(`${url}/console/${path}`)).status, path).toBeGreaterThanOrEqual(400);
  }
});

test('http.console=read-only is passed on to the console page, and http.console=off disables the console', async () => {
  const readOnly = await startHttp({ 'http.console': 'read-only' });
  expect(await (await fetch(readOnly.url)).text()).toContain('data-mode="read-only"');
  const off = await startHttp({ 'http.console': 'off' });
  expect((await fetch(off.url)).status).toBe(404);
  expect((await fetch(`${off.url}/console/licenses.txt`)).status).toBe(404);
});

/** Returns the response without decompressing it. `fetch` cannot be used, because it decompresses automatically. */
function getRaw(url: string, accepted: string) {
  return new Promise<{ headers: NodeJS.Dict<string | string[]>; body: Buffer }>((resolve, reject) => {
    request(url, { headers: { 'accept-encoding': accepted } }, async (response) => {
      const body = Buffer.from(await text(response.setEncoding('latin1')), 'latin1');
      resolve({ headers: response.headers, body });
    })
      .on('error', reject)
      .end();
  });
}

test('liveness checks can use HEAD', async () => {
  const { url } = await startHttp();
  for (const path of ['/', '/health', '/ready']) {
    const response = await fetch(`${url}${path}`, { method: 'HEAD' });
    expect([response.status, await response.text()], path).toEqual([200, '']);
  }
});
