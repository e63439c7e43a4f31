/**
 * `npm run test:compat -- websockets --full`: runs 1,000 concurrent WebSocket consumers against a broker process. Half
 * of the records are written beforehand, and the rest at a steady rate, 12 at a time. Each consumer grants 100 permits
 * at a time, and must receive every record of all 12 partitions once and in order. The broker's resource usage is read
 * from /proc. CONSUMERS, RECORDS and WRITES_PER_SECOND override the counts.
 */
import { readFileSync } from 'node:fs';
import { WebSocket } from 'ws';
import { startSamsaWithHttp } from '../../harness/broker.ts';
import { until } from '../../harness/wait.ts';

const consumers = Number(process.env.CONSUMERS ?? 1000);
const records = Number(process.env.RECORDS ?? 1000);
const writesPerSecond = Number(process.env.WRITES_PER_SECOND ?? 4);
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
/** The number of Linux clock ticks per second. /proc reports CPU time in these ticks. */
const ticksPerSecond = 100;

const broker = await startSamsaWithHttp();
const { url } = broker;
try {
  await post('/topics', { name: 'many', partitions });
  await write(0, half);
  await new Promise((resolve) => setTimeout(resolve, 1000));
  const idleBytes = residentBytes();
  let mostBytes = idleBytes;
  const look = setInterval(() => {
    mostBytes = Math.max(mostBytes, residentBytes());
  }, 100);
  const [startedMs, startedS] = [performance.now(), processorSeconds()];

  const clients = await Promise.all(Array.from({ length: consumers }, () => consumer()));
  const openMs = performance.now() - startedMs;
  const openBytes = residentBytes();
  const pacing = pace(half, records);
  const latencies = await Promise.all(clients.map(({ done }) => done));
  await pacing;
  const tookMs = performance.now() - startedMs;
  const tookS = processorSeconds() - startedS;
  clearInterval(look);
  for (const { socket } of clients) socket.terminate();
  await until('the broker to release the connections', async () => (await openWebSockets()) === 0, limitMs);

  const sorted = latencies.flat().sort((a, b) => a - b);
  const [p50, p99] = [0.5, 0.99].map((share) => sorted[Math.floor(sorted.length * share)]);
  const mb = (bytes) => (bytes / 1e6).toFixed(0);
  const total = consumers * records;
  console.log(
    `# ${consumers} consumers open in ${openMs.toFixed(0)} ms; ${total} messages in ${(tookMs / 1000).toFixed(1)} s`,
  );
  console.log(
    `# broker: ${tookS.toFixed(1)} s of CPU, resident ${mb(idleBytes)} MB without, at most ${mb(mostBytes)} with`,
  );
  console.log(
    `# from write to consumer, ${writesPerSecond} times ${partitions} records each second to all: p50 ${p50} ms, p99 ${p99} ms`,
  );
  console.log(`# resident with all open and nothing written since: ${mb(openBytes)} MB`);
  console.log(`ok ${consumers} concurrent consumers receive each of ${records} records once and in order`);
  const grownBytes = mostBytes - idleBytes;
  const isBounded = grownBytes <= memoryLimitBytes;
  console.log(
    `${isBounded ? 'ok' : 'not ok'} the broker grew by ${mb(grownBytes)} MB, at most ${mb(memoryLimitBytes)}`,
  );
  if (!isBounded) process.exitCode = 1;
} catch (error) {
  console.log(`not ok ${consumers} concurrent consumers: ${error?.stack ?? error}`);
  process.exitCode = 1;
} finally {
  await broker.stop();
}

/**
 * Opens a consumer. Once it has all records, `done` resolves with the latencies in ms of the records written after it
 * started.
 */
async function consumer() {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/topics/many/consume/ws?offset=earliest`);
  const next = new Array(partitions).fill(0);
  const latencies = [];
  let got = 0;
  let permits = 0;
  const permit = () => {
    socket.send(`{"type":"permit","count":${permitsAtOnce}}`);
    permits += permitsAtOnce;
  };
  await new Promise((resolve, reject) => socket.once('open', resolve).once('error', reject));
  const done = new Promise((resolve, reject) => {
    socket.on('close', (code) => reject(new Error(`a socket was closed with ${code} after ${got} messages`)));
    socket.on('message', (data) => {
      const { type, partition, offset, value } = JSON.parse(data);
      if (type !== 'message') return;
      const [place, writtenMs] = value.split(' ').map(Number);
      const wanted = next[partition]++;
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
function write(from, to) {
  const batch = Array.from({ length: to - from }, (_, i) => ({
    value: `${from + i} ${Date.now()} `.padEnd(valueBytes, 'x'),
    partition: (from + i) % partitions,
  }));
  return post('/produce', { topic: 'many', records: batch });
}

async function pace(from, to) {
  const startMs = performance.now();
  for (let at = from; at < to; at += partitions) {
    const dueMs = startMs + ((at - from) / partitions / writesPerSecond) * 1000;
    await new Promise((resolve) => setTimeout(resolve, dueMs - performance.now()));
    await write(at, Math.min(to, at + partitions));
  }
}

async function post(path, body) {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${url}${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
}

async function openWebSockets() {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^samsa_http_websockets (.*)$/m.exec(metrics)?.[1]);
}

function residentBytes() {
  return Number(/VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${broker.pid}/status`, 'utf8'))[1]) * 1024;
}

/** The broker's user and system CPU time. Parsing starts after the command name, which may contain spaces. */
function processorSeconds() {
  const stat = readFileSync(`/proc/${broker.pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond;
}
