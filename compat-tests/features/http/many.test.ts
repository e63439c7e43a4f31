/**
 * Runs 1,000 concurrent WebSocket consumers against a broker process. Half
 * of the records are written beforehand, and the rest at a steady rate, 12 at a time. Each consumer grants 100 permits
 * at a time, and must receive every record of all 12 partitions once and in order. The broker's resource usage is read
 * from /proc. `--consumers`, `--records` and `--writes-per-second` override the counts.
 */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { post } from '../../harness/http.ts';
import { cpuMsOf, memoryBytes } from '../../harness/proc.ts';
import { step, suiteOptions, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import type { DeliveredMessage as Frame } from './in-page.ts';

const options = suiteOptions({
  consumers: { type: 'string', default: '1000' },
  records: { type: 'string', default: '1000' },
  'writes-per-second': { type: 'string', default: '4' },
});
const consumers = Number(options.consumers);
const records = Number(options.records);
const writesPerSecond = Number(options['writes-per-second']);
const half = Math.floor(records / 2);
const partitions = 12;
const valueBytes = 100;
const permitsAtOnce = 100;
/**
 * The memory limit is far below the total backlog of all consumers. Most of it is an allowance for one pending read per
 * consumer.
 */
const memoryLimitBytes = 64e6 + consumers * 400_000;
const limitMs = 300_000;

const broker = await useBroker({ http: true });
const { url } = broker;
const mb = (bytes: number) => (bytes / 1e6).toFixed(0);
let grownBytes = Number.NaN;

step(`${consumers} concurrent consumers receive each of ${records} records once and in order`, async () => {
  await post(`${url}/topics`, { name: 'many', partitions });
  await write(0, half);
  await sleep(1000);
  const idleBytes = memoryBytes(broker.pid);
  let mostBytes = idleBytes;
  const look = setInterval(() => {
    mostBytes = Math.max(mostBytes, memoryBytes(broker.pid));
  }, 100);
  onTestFinished(() => clearInterval(look));
  const startedMs = performance.now();
  const startedS = cpuMsOf(broker.pid) / 1000;

  const clients = await Promise.all(Array.from({ length: consumers }, () => consumer()));
  const openMs = performance.now() - startedMs;
  const openBytes = memoryBytes(broker.pid);
  const pacing = pace(half, records);
  const latencies = await Promise.all(clients.map(({ done }) => done));
  await pacing;
  const tookMs = performance.now() - startedMs;
  const tookS = cpuMsOf(broker.pid) / 1000 - startedS;
  clearInterval(look);
  for (const { socket } of clients) socket.terminate();
  await until('the broker to release the connections', async () => (await openWebSockets()) === 0, limitMs);

  const sorted = latencies.flat().sort((a, b) => a - b);
  const [p50, p99] = [0.5, 0.99].map((share) => sorted[Math.floor(sorted.length * share)]);
  const total = consumers * records;
  console.log(
    `${consumers} consumers open in ${openMs.toFixed(0)} ms; ${total} messages in ${(tookMs / 1000).toFixed(1)} s`,
  );
  console.log(
    `broker: ${tookS.toFixed(1)} s of CPU, resident ${mb(idleBytes)} MB without, at most ${mb(mostBytes)} with`,
  );
  console.log(
    `from write to consumer, ${writesPerSecond} times ${partitions} records each second to all: p50 ${p50} ms, p99 ${p99} ms`,
  );
  console.log(`resident with all open and nothing written since: ${mb(openBytes)} MB`);
  grownBytes = mostBytes - idleBytes;
});

step(`the broker grows by at most ${mb(memoryLimitBytes)} MB`, () => {
  assert.ok(grownBytes <= memoryLimitBytes, `${mb(grownBytes)} MB`);
});

/**
 * Opens a consumer. Once it has all records, `done` resolves with the latencies in ms of the records written after it
 * started.
 */
async function consumer() {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/topics/many/consume/ws?offset=earliest`);
  const next = new Array<number>(partitions).fill(0);
  const latencies: number[] = [];
  let got = 0;
  let permits = 0;
  const permit = () => {
    socket.send(`{"type":"permit","count":${permitsAtOnce}}`);
    permits += permitsAtOnce;
  };
  await new Promise((resolve, reject) => socket.once('open', resolve).once('error', reject));
  const done = new Promise<number[]>((resolve, reject) => {
    socket.on('close', (code) => reject(new Error(`a socket was closed with ${code} after ${got} messages`)));
    socket.on('message', (data) => {
      const { type, partition, offset, value }: Frame = JSON.parse(String(data));
      if (type !== 'message') return;
      const [place = -1, writtenMs = 0] = value.split(' ').map(Number);
      const wanted = next[partition]!++;
      if (offset !== wanted || place !== offset * partitions + partition) {
        reject(new Error(`${partition}:${offset} came with record ${place}, where ${wanted} was next`));
      }
      if (place >= half) latencies.push(Date.now() - writtenMs);
      if (++got === records) resolve(latencies);
      if (permits - got < permitsAtOnce / 2) permit();
    });
  });
  // Avoid an unhandled rejection. The error is reported later, when all consumers are awaited together.
  done.catch(() => {});
  permit();
  return { socket, done };
}

/** Record n goes to partition n modulo 12, so its number determines its offset. */
function write(from: number, to: number) {
  const batch = Array.from({ length: to - from }, (_, i) => ({
    value: `${from + i} ${Date.now()} `.padEnd(valueBytes, 'x'),
    partition: (from + i) % partitions,
  }));
  return post(`${url}/produce`, { topic: 'many', records: batch });
}

async function pace(from: number, to: number) {
  const startMs = performance.now();
  for (let at = from; at < to; at += partitions) {
    const dueMs = startMs + ((at - from) / partitions / writesPerSecond) * 1000;
    await sleep(dueMs - performance.now());
    await write(at, Math.min(to, at + partitions));
  }
}

async function openWebSockets() {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^samsa_http_websockets (.*)$/m.exec(metrics)?.[1]);
}
