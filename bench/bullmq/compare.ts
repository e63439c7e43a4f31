/**
 * `node scripts/run.mjs bench/bullmq/compare.ts`: measures `samsa-kafka/queue` beside BullMQ on Redis, with the same durability. Needs `redis-server`
 * on the PATH. See bench/README.md.
 *
 *   --modes NAME,NAME    `written` and `synced` (both)
 *   --systems NAME,NAME  `samsa` and `bullmq` (both)
 *   --backlog N          jobs in the backlog (1,000,000; in the mode `synced`, a fifth of that)
 *   --seconds S          length of each measurement (3), after a third of that to warm up
 *   --folder DIR         parent of the data directories; it must be on a real disk (the temporary directory)
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { queue } from 'samsa-kafka/queue';
import { startBroker } from '../../compat-tests/harness/broker.ts';
import { npmInstall } from '../../compat-tests/harness/install.ts';
import { freePort } from '../../compat-tests/harness/ports.ts';
import { until } from '../../compat-tests/harness/wait.ts';
import { cpuSeconds, residentMb } from '../support/proc.ts';

const { values: options } = parseArgs({
  options: {
    modes: { type: 'string', default: 'written,synced' },
    systems: { type: 'string', default: 'samsa,bullmq' },
    backlog: { type: 'string', default: '1000000' },
    seconds: { type: 'string', default: '3' },
    folder: { type: 'string', default: tmpdir() },
  },
});
const measuredMs = 1000 * Number(options.seconds);

/**
 * The durability modes: a job or its completion is confirmed once it is written to the OS, or once it is flushed to
 * disk.
 */
const MODES: Record<string, Mode> = {
  written: { appendfsync: 'no', settings: ['samsa.durable=false'], share: 1 },
  synced: { appendfsync: 'always', settings: [], share: 1 / 5 },
};
const TITLES: Record<string, string> = { samsa: 'Samsa', bullmq: 'BullMQ' };
const CONCURRENCIES = [1, 10, 100];
const BULK = 1000;
const PICKUP_INTERVAL_MS = 5;
/** Creates a job payload of about 100 bytes of JSON. */
const job = () => ({
  to: 'ada@example.com',
  template: 'order-shipped',
  order: 'ord_0123456789',
  at: performance.now(),
});

type Job = ReturnType<typeof job>;
type Figures = Record<string, number | string>;

interface Mode {
  readonly appendfsync: string;
  readonly settings: string[];
  /** The fraction of `--backlog` that this mode uses. */
  readonly share: number;
}

interface JobWorker {
  on(event: 'completed', listener: () => void): JobWorker;
  close(): Promise<void>;
}

interface JobQueue {
  add(value: Job): Promise<unknown>;
  addBulk(values: Job[]): Promise<unknown>;
  process(handler: (value: Job) => void, concurrency: number): JobWorker;
  close(): Promise<void>;
}

interface Server {
  readonly pid: number;
  open(name: string): JobQueue;
  stop(): Promise<void>;
}

const SYSTEMS: Record<string, (mode: Mode) => Promise<Server>> = {
  async samsa({ settings }) {
    const broker = await startBroker({ under: options.folder, settings });
    const open = (name: string): JobQueue => {
      const jobs = queue(name, { brokers: broker.address });
      return {
        add: (value) => jobs.add(value),
        addBulk: (values) => jobs.send(values.map((value) => ({ value: JSON.stringify(value) }))),
        process: (handler, concurrency) => jobs.process((message) => handler(message.json() as Job), { concurrency }),
        close: () => jobs.close(),
      };
    };
    return { pid: broker.pid, open, stop: () => broker.close() };
  },

  async bullmq({ appendfsync }) {
    npmInstall('../bench/bullmq');
    const { Queue, Worker } = await import('bullmq');
    const connection = { host: '127.0.0.1', port: await freePort() };
    const dir = mkdtempSync(join(options.folder, 'samsa-bench-redis-'));
    // Disable snapshots and log rewrites, so that Redis does not fork during a measurement.
    const config = { bind: connection.host, port: connection.port, dir, save: '', appendonly: 'yes', appendfsync };
    const args = Object.entries({ ...config, 'auto-aof-rewrite-percentage': 0 }).flatMap(([key, value]) => [
      `--${key}`,
      `${value}`,
    ]);
    const redis = spawn('redis-server', args, { stdio: ['ignore', 'pipe', 'inherit'] });
    let log = '';
    redis.stdout.on('data', (chunk) => (log += chunk));
    await until('Redis', () => log.includes('Ready to accept connections'));
    const open = (name: string): JobQueue => {
      // Completed jobs are removed, which is BullMQ's fastest setting.
      const jobs = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } });
      return {
        add: (value) => jobs.add('job', value),
        addBulk: (values) => jobs.addBulk(values.map((data) => ({ name: 'job', data }))),
        process: (handler, concurrency) =>
          new Worker(name, async ({ data }) => handler(data), { connection, concurrency }),
        close: () => jobs.close(),
      };
    };
    const stop = async () => {
      redis.kill('SIGKILL');
      await once(redis, 'exit');
      rmSync(dir, { recursive: true });
    };
    return { pid: redis.pid!, open, stop };
  },
};

/**
 * Measures how fast `count()` grows, and how much CPU time the server and this process each spend per job. The
 * measurement ends early if most of the `available` jobs have been consumed.
 */
async function rateOf(label: string, pid: number, count: () => number, available = Infinity): Promise<Figures> {
  const sample = () => ({
    jobs: count(),
    ms: performance.now(),
    server: cpuSeconds(pid),
    client: cpuSeconds(process.pid),
  });
  await until('the first job', () => count() > 0);
  const runFor = async (durationMs: number, maxJobs: number) => {
    for (const endMs = performance.now() + durationMs; performance.now() < endMs && count() < maxJobs;) {
      await sleep(20);
    }
  };
  await runFor(measuredMs / 3, available / 4);
  const before = sample();
  await runFor(measuredMs, available * 0.9);
  const after = sample();
  const growth = (key: keyof typeof before) => after[key] - before[key];
  const jobs = growth('jobs');
  const ms = growth('ms');
  const server = growth('server');
  const client = growth('client');
  const micros = (seconds: number) => Math.round((1e6 * seconds) / jobs);
  return {
    [`${label}: jobs/s`]: Math.round((1000 * jobs) / ms),
    [`${label}: CPU µs per job, server + client`]: `${micros(server)} + ${micros(client)}`,
  };
}

async function adding({ pid, open }: Server, concurrency: number) {
  const jobs = open(`adding-${concurrency}`);
  let added = 0;
  let isOver = false;
  const callers = Array.from({ length: concurrency }, async () => {
    for (; !isOver; added++) await jobs.add(job());
  });
  const figures = await rateOf(`add, ${concurrency} at a time`, pid, () => added);
  isOver = true;
  await Promise.all(callers);
  await jobs.close();
  return figures;
}

/** Fills a backlog, and then processes parts of it. A job counts when the server has confirmed its completion. */
async function backlog({ pid, open }: Server, size: number) {
  const jobs = open('backlog');
  const figures: Figures = { 'server memory when idle, MB': Math.round(residentMb(pid)) };
  const startedMs = performance.now();
  for (let added = 0; added < size; added += BULK) await jobs.addBulk(Array.from({ length: BULK }, job));
  figures[`add, ${BULK} in bulk: jobs/s`] = Math.round((1000 * size) / (performance.now() - startedMs));
  figures[`server memory with a backlog of ${size.toLocaleString('en-US')}, MB`] = Math.round(residentMb(pid));
  let left = size;
  for (const concurrency of CONCURRENCIES) {
    let completed = 0;
    const worker = jobs.process(() => {}, concurrency).on('completed', () => completed++);
    Object.assign(figures, await rateOf(`process, concurrency ${concurrency}`, pid, () => completed, left));
    await worker.close();
    left -= completed;
    if (left <= 0) throw new Error('the backlog ran out during a measurement: raise --backlog');
  }
  await jobs.close();
  return figures;
}

/** The time from calling `add` until the handler of an idle worker starts. */
async function pickup({ open }: Server) {
  const jobs = open('pickup');
  const latencies: number[] = [];
  const worker = jobs.process(({ at }) => void latencies.push(performance.now() - at), 10);
  let added = 0;
  const addFor = async (durationMs: number) => {
    for (const endMs = performance.now() + durationMs; performance.now() < endMs; added++) {
      await Promise.all([jobs.add(job()), sleep(PICKUP_INTERVAL_MS)]);
    }
    await until('all jobs', () => latencies.length >= added);
  };
  await addFor(measuredMs / 3);
  const warmUps = latencies.length;
  await addFor(measuredMs);
  await worker.close();
  await jobs.close();
  const sorted = latencies.slice(warmUps).sort((a, b) => a - b);
  const percentile = (share: number) => Number(sorted[Math.floor(share * sorted.length)]!.toFixed(2));
  return { 'pickup p50, ms': percentile(0.5), 'pickup p99, ms': percentile(0.99) };
}

for (const name of options.modes.split(',')) {
  const mode = MODES[name]!;
  const table: Record<string, Figures> = {};
  for (const system of options.systems.split(',')) {
    const server = await SYSTEMS[system]!(mode);
    try {
      const figures = {
        ...(await backlog(server, Number(options.backlog) * mode.share)),
        ...(await adding(server, 1)),
        ...(await adding(server, 100)),
        ...(await pickup(server)),
      };
      for (const [figure, value] of Object.entries(figures)) table[figure] = { ...table[figure], [system]: value };
    } finally {
      await server.stop();
    }
  }
  const row = (cells: string[]) => console.log(`| ${cells.join(' | ')} |`);
  const systems = options.systems.split(',');
  console.log();
  row([`mode \`${name}\``, ...systems.map((system) => TITLES[system]!)]);
  row(['---', ...systems.map(() => '--:')]);
  for (const [figure, values] of Object.entries(table)) {
    row([figure, ...systems.map((system) => values[system]!.toLocaleString('en-US'))]);
  }
}
