/**
 * `SHAPE MIB ABANDON_MS FILE`: embeds a broker, attacks its registry, and writes the measurements for registry.test.ts.
 */

import assert from 'node:assert/strict';
import { subscribe } from 'node:diagnostics_channel';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FastifyInstance } from 'fastify';
import { type EmbeddedBroker, startBroker } from 'samsa-kafka';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { memoryMib } from '../../harness/proc.ts';
import { type Route, requestsTo, type Shape, schema, shapes } from './registry-shapes.ts';

export interface Measurements {
  readonly stateMib: number;
  readonly growthMib: number;
  readonly results: { stepMs: number; report: string; isExpected: boolean }[];
}

/** Produces a shape until it takes `mib` of the registry's limit, which counts 64 bytes more for each JSON value. */
async function fill(broker: EmbeddedBroker, shape: Shape, mib: number) {
  await broker.createTopic('_schemas', { configs: { 'cleanup.policy': 'compact', 'max.message.bytes': '8000000' } });
  let batch: { key: string; value: string | null }[] = [];
  let batchBytes = 0;
  for (let i = -1, left = mib * 2 ** 20; ; i++) {
    for (const parts of i < 0 ? [schema('leaf', 1, { id: 2 ** 20 }), schema('s', 1)] : shape(i)) {
      const key = JSON.stringify(parts[0]);
      const value = parts[1] && JSON.stringify(parts[1]);
      const tokens = `${key}${value}`.replace(/"[^"]*"|\w+/g, '0').length;
      left -= 128 + key.length + (value?.length ?? 0) + 32 * tokens;
      if (left < 0 || batchBytes > 500_000) {
        await broker.produce('_schemas', batch);
        batch = [];
        batchBytes = 0;
      }
      if (left < 0) return;
      batch.push({ key, value });
      batchBytes += key.length + (value?.length ?? 0);
    }
  }
}

const [name = '', mib, abandonMs, file = ''] = process.argv.slice(2);
assert.ok(gc, 'this program needs --expose-gc');
const routes: Route[] = [];
const readNames = new Set<string>();
const ignored = /^(offset|limit|findTags|resourceType|associationType|lifecycle)$/;
subscribe('fastify.initialization', (message) => {
  const { fastify } = message as { fastify: FastifyInstance };
  const own: Route[] = [];
  fastify.addHook('onRoute', ({ method, url }) => {
    // The variants with a trailing slash or a context prefix have the same handlers.
    if (!/.\/$|\*|^\/contexts\/:context\//.test(url)) own.push({ method: String(method), url });
  });
  fastify.addHook('preHandler', async (seen) => {
    const get = (query: object, key: string | symbol) => {
      if (typeof key === 'string' && !ignored.test(key)) readNames.add(key);
      return Reflect.get(query, key);
    };
    seen.query = new Proxy(seen.query as object, { get });
  });
  fastify.addHook('onReady', async () => void (own.some(({ url }) => url === '/subjects') && routes.push(...own)));
});
const dataDir = temporaryDirectory('registry');
const broker = await startBroker({
  storage: { directory: dataDir },
  configs: { 'http.listeners': 'http://127.0.0.1:0' },
});
await broker.createTopic('t');
await fill(broker, shapes[name]!, Number(mib));

const cpuMs = () => Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'utf8'), 10) / 1e6;
let lastMs = 0;
let longestMs = 0;
let onTick = () => {};
const tick = () => {
  const nowMs = cpuMs();
  longestMs = Math.max(longestMs, nowMs - lastMs);
  lastMs = nowMs;
  onTick();
};
setInterval(tick, 5);
const results: Measurements['results'] = [];
const send = async (method: string, path: string, body?: object, limitMs = Number(abandonMs)) => {
  const text = body && JSON.stringify(body);
  const startMs = cpuMs();
  lastMs = startMs;
  longestMs = 0;
  const status = await new Promise<string | number | undefined>((resolve) => {
    const sent = request(
      broker.httpUrl + path,
      { method, headers: { 'content-type': 'application/json' } },
      (response) => response.resume().on('close', () => resolve(response.statusCode)),
    );
    onTick = () => lastMs - startMs > limitMs && sent.destroy();
    sent
      .on('error', (error: NodeJS.ErrnoException) => resolve(lastMs - startMs > limitMs ? 'abandoned' : error.code))
      .end(text);
  });
  onTick = () => {};
  // The next request must not be blamed for the rest of this one.
  if (status === 'abandoned') await sleep(50);
  tick();
  const report = `${Math.round(longestMs)} ms: ${method} ${path.slice(0, 70)} ${text?.slice(0, 50) ?? ''} -> ${status}`;
  // Any other 400 means that a request of this program is malformed, and tests nothing.
  const isExpected =
    /^(20.|40[49]|422|abandoned)$/.test(`${status}`) || (status === 400 && body !== undefined && 'valueSchema' in body);
  results.push({ stepMs: longestMs, report, isExpected });
  return status;
};

gc();
writeFileSync('/proc/self/clear_refs', '5');
const startMib = memoryMib(process.pid, 'VmRSS');
const startHeap = process.memoryUsage().heapUsed;
if ((await send('GET', '/config', undefined, Number.POSITIVE_INFINITY)) !== 200 || routes.length === 0) {
  throw new Error(`${name}: the registry did not load: ${results[0]!.report}`);
}
gc();
const stateMib = Math.round((process.memoryUsage().heapUsed - startHeap) / 2 ** 20);
for (const each of requestsTo(routes, readNames)) await send(...each);
const growthMib = Math.round(memoryMib(process.pid, 'VmHWM') - startMib);
writeFileSync(file, JSON.stringify({ stateMib, growthMib, results } satisfies Measurements));
process.exit();
