/**
 * `npm run test:compat -- limits`: checks the built broker against the README's startup, memory and throughput claims.
 *
 * - time from process start on an empty directory to the first ApiVersions response: 0.40 s (median of 9). This assumes
 *   that an empty Node program takes 0.15 s, and is raised on slower machines
 * - resident memory when idle: 90 MB
 * - 100,000 records of 100 bytes per second on one partition, with Apache Kafka's own tool: p95 below 10 ms once the
 *   client's JVM is warm (`--warmup-records`), and the same number of records read back
 *
 * Needs an idle machine, so `npm run test:compat` does not run it by default. Requires Linux, for /proc.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ensureBuilt, ensureInstalled, root } from '../scripts/bootstrap.mjs';
import { performance as measure } from './java/tools.mjs';
import { startSamsa } from './support/broker.mjs';
import { freePort } from './support/ports.mjs';
import { fresh } from './support/scenarios.mjs';
import { javaClassPath } from './support/tools.mjs';

const starts = 9;
const startLimitMs = 400;
const emptyNodeMs = 150;
const idleLimitMb = 90;
/** How long to wait after startup before measuring the idle broker's memory usage. */
const settleMs = 2_000;
const rate = 100_000;
const p95LimitMs = 10;
// Enough records for 45 s of load. The tool treats the first 15 s as warm-up and excludes them from its results.
const records = 4_500_000;

ensureInstalled();
await ensureBuilt();
let [passed, failed] = [0, 0];

const bare = [];
const ready = [];
let residentMb = 0;
for (let i = 0; i < starts; i++) {
  bare.push(await emptyNode());
  const measured = await startOnce();
  ready.push(measured.readyMs);
  residentMb = Math.max(residentMb, measured.residentMb);
}
const limitMs = startLimitMs * Math.max(1, median(bare) / emptyNodeMs);
check(
  `the broker is ready after ${list(ready)} ms (median ${median(ready).toFixed(0)} ms; an empty Node program takes ${median(bare).toFixed(0)} ms; limit ${limitMs.toFixed(0)} ms)`,
  median(ready) <= limitMs,
);
check(
  `the idle broker uses ${residentMb.toFixed(0)} MB of resident memory (limit ${idleLimitMb} MB)`,
  residentMb <= idleLimitMb,
);

javaClassPath();
const broker = await startSamsa();
const { produced, consumed } = await measure(broker.address, fresh('limits'), records);
await broker.stop();
const summary = produced.trim().split('\n').at(-1);
const [, perSecond] = /([\d.]+) records\/sec/.exec(summary) ?? [];
const [, p95] = /(\d+) ms 95th/.exec(summary) ?? [];
console.log(`# ${summary}`);
check(
  `the producer achieved ${perSecond} records/s (must be at least 99% of ${rate})`,
  Number(perSecond) >= 0.99 * rate,
);
check(`the p95 produce latency is ${p95} ms (must be below ${p95LimitMs} ms)`, Number(p95) < p95LimitMs);
const [header, figures] = consumed
  .trim()
  .split('\n')
  .slice(-2)
  .map((line) => line.split(',').map((cell) => cell.trim()));
const read = Object.fromEntries(header.map((name, index) => [name, Number(figures[index])]));
check(`the consumer achieved ${read['nMsg.sec']} records/s (must be at least ${rate})`, read['nMsg.sec'] >= rate);
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;

/** The run time in milliseconds of an empty Node program. */
async function emptyNode() {
  const startedAt = performance.now();
  const child = spawn(process.execPath, ['-e', '0'], { stdio: 'ignore' });
  await new Promise((resolve) => child.once('exit', resolve));
  return performance.now() - startedAt;
}

/** Starts a broker on an empty directory, which it has to format first, and then stops it. */
async function startOnce() {
  const data = mkdtempSync(join(tmpdir(), 'samsa-limits-'));
  const port = await freePort();
  const settings = ['--set', `listeners=PLAINTEXT://127.0.0.1:${port}`, '--set', `log.dirs=${data}`];
  const startedAt = performance.now();
  const child = spawn(process.execPath, [join(root, 'dist', 'cli', 'main.js'), 'start', ...settings], {
    stdio: 'ignore',
  });
  const exited = new Promise((resolve) => child.once('exit', resolve));
  try {
    while (!(await respondsNow(port))) {
      if (child.exitCode !== null) throw new Error(`the broker ended with exit code ${child.exitCode}`);
    }
    const readyMs = performance.now() - startedAt;
    await new Promise((resolve) => setTimeout(resolve, settleMs));
    const [, kilobytes] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'));
    return { readyMs, residentMb: Number(kilobytes) / 1024 };
  } finally {
    child.kill('SIGTERM');
    await exited;
    rmSync(data, { recursive: true, force: true });
  }
}

/** Tries once to get an ApiVersions v0 response. Waits 2 ms if the connection is refused. */
function respondsNow(port) {
  const request = Buffer.from('0000000a0012000000000001ffff', 'hex');
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1' }, () => socket.write(request));
    socket.once('data', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => setTimeout(resolve, 2, false));
  });
}

function median(values) {
  return [...values].sort((a, b) => a - b)[values.length >> 1];
}

function list(values) {
  return values.map((value) => value.toFixed(0)).join(' ');
}

function check(what, holds) {
  if (holds) passed += 1;
  else failed += 1;
  console.log(`${holds ? 'ok' : 'not ok'} ${what}`);
}
