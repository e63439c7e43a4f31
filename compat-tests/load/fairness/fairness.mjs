/**
 * `npm run test:compat -- fairness`: verifies that no client can stall the others. During each case, a healthy client
 * produces and fetches one record every 100 ms. Its latency must not exceed 2 s, as the threat model requires, and the
 * broker's memory must stay below 500 MB. `npm run test:compat -- fairness -- apis describe` runs only the cases whose name
 * contains one of the words.
 *
 * A file in `cases/` default-exports one case or an array of cases:
 * - `name`
 * - `broker`: options for `startSamsaWithHttp`
 * - `start(options)`: starts the broker. Default: `startSamsaWithHttp`
 * - `prepare(broker)`: setup before the healthy client starts
 * - `memoryLimitMb`: the process memory limit. Default: 500 MB
 * - `run(broker)`: the load, or an object of named loads to measure in sequence. May resolve with a note for the report
 *
 * Requires Linux, for /proc.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { startSamsaWithHttp } from '../../harness/broker.ts';
import { until } from '../../harness/wait.ts';

const waitLimitMs = 2000;
const usualMemoryLimitMb = 500;
const turnWatch = new URL('turn-watch.mjs', import.meta.url).href;

/**
 * A well-behaved client that measures the broker's latency. It runs in a worker thread, so that the load generator on
 * the main thread does not delay it.
 */
class HealthyClient {
  #worker;

  static async start(address) {
    const client = new HealthyClient();
    client.#worker = new Worker(new URL('./healthy-client.mjs', import.meta.url), { workerData: { address } });
    await client.#next();
    return client;
  }

  async stop() {
    const result = this.#next();
    this.#worker.postMessage('stop');
    return result;
  }

  #next() {
    return new Promise((resolve, reject) => this.#worker.once('message', resolve).once('error', reject));
  }
}

const words = process.argv.slice(2);
let failed = 0;
for (const file of readdirSync(new URL('cases', import.meta.url)).sort()) {
  const { default: found } = await import(`./cases/${file}`);
  for (const each of [found].flat()) {
    if (words.length === 0 || words.some((word) => each.name.includes(word))) await check(each);
  }
}
console.log(failed === 0 ? 'all fair' : `${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;

async function check({ name, broker: options = {}, start = startSamsaWithHttp, prepare, run, ...limits }) {
  const nodeArgs = [...(options.nodeArgs ?? []), '--import', turnWatch];
  const broker = await start({ ...options, nodeArgs });
  const failedBefore = failed;
  try {
    await prepare?.(broker);
    const loads =
      typeof run === 'function' ? [[name, run]] : Object.entries(run).map(([way, load]) => [`${name}, ${way}`, load]);
    for (const [what, load] of loads) printResult(what, await measure(broker, load, limits));
  } catch (error) {
    printResult(name, { faults: [String(error)] });
  } finally {
    await broker.stop().catch((error) => printResult(name, { faults: [String(error)] }));
  }
  if (failed > failedBefore) for (const line of broker.log().split('\n').filter(isWarning)) console.log(`# ${line}`);
}

function printResult(name, { report = '', faults }) {
  if (faults.length > 0) failed += 1;
  console.log(`${faults.length === 0 ? 'ok' : 'not ok'} ${name}: ${[report, ...faults].join(' | ')}`);
}

/** Runs a load alongside the healthy client. */
async function measure(broker, load, { memoryLimitMb = usualMemoryLimitMb }) {
  const client = await HealthyClient.start(broker.address);
  await heldMsOf(broker);
  let residentMb = 0;
  const look = setInterval(() => {
    residentMb = Math.max(residentMb, residentMbOf(broker.pid));
  }, 50);
  const faults = [];
  const result = (await load(broker).catch((error) => void faults.push(String(error)))) ?? '';
  const { rounds, worstWaitMs, error } = await client.stop().finally(() => clearInterval(look));
  const heldMs = await heldMsOf(broker);
  if (error !== null) faults.push(error);
  if (worstWaitMs > waitLimitMs) faults.push(`at most ${waitLimitMs} ms`);
  if (residentMb > memoryLimitMb) faults.push(`at most ${memoryLimitMb} MB`);
  const report = `waits ${worstWaitMs.toFixed(0)} ms in ${rounds} rounds; held ${heldMs} ms; ${residentMb} MB; ${result}`;
  return { report, faults };
}

/** The longest time the broker blocked its event loop since the last call. */
async function heldMsOf({ pid, log }) {
  const found = () => [...log().matchAll(/^held for (\d+) ms$/gm)].map(([, ms]) => Number(ms));
  const before = found().length;
  process.kill(pid, 'SIGUSR2');
  await until('the broker to report', () => found().length > before);
  return found().at(-1);
}

function isWarning(line) {
  return /"level":"(warn|error|fatal)"/.test(line);
}

/** Returns the broker's resident memory in MB, or 0 if the broker has exited. */
function residentMbOf(pid) {
  const file = `/proc/${pid}/status`;
  const status = existsSync(file) ? readFileSync(file, 'utf8') : '';
  return Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1024);
}
