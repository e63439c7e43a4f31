/**
 * Verifies that no client can stall the others. During each case, a healthy client
 * produces and fetches one record every 100 ms. Its latency must not exceed 2 s, as the threat model requires, and the
 * broker's memory must stay below 500 MB. Requires Linux, for /proc.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, describe, onTestFinished, test } from 'vitest';
import { type BrokerOptions, startBroker } from '../../harness/broker.ts';
import { TYPESCRIPT } from '../../harness/commands.ts';
import { folder } from '../../harness/install.ts';
import { memoryMib } from '../../harness/proc.ts';
import { isShort } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import type { Case, Load, Subject } from './case.ts';
import { clusterHeartbeats } from './cases/cluster.ts';
import { describeConfigs } from './cases/describe-configs.ts';
import { fewDescriptors } from './cases/few-descriptors.ts';
import { heavyBatches } from './cases/heavy-batches.ts';
import { embeddedReads, heavyReads, startEmbedded } from './cases/heavy-reads.ts';
import { largeGroups } from './cases/large-group.ts';
import { manyEntries } from './cases/many-entries.ts';
import { pipelinedGets } from './cases/pipelined-gets.ts';
import { stalledRequests } from './cases/stalled-requests.ts';
import type { Report } from './healthy-client.ts';

const waitLimitMs = 2000;
const usualMemoryLimitMb = 500;
const turnWatch = new URL('turn-watch.mjs', import.meta.url).href;

const SHORT = /heartbeats|descriptors|ninety|compaction|members|pipeline/;

const cases = [
  clusterHeartbeats,
  describeConfigs,
  fewDescriptors,
  ...heavyBatches,
  ...heavyReads,
  ...largeGroups,
  ...manyEntries,
  pipelinedGets,
  stalledRequests,
];
for (const each of cases) describeCase(each, startBroker);
for (const each of embeddedReads) describeCase(each, startEmbedded);

function describeCase<S extends Subject>(
  { name, broker: options, prepare, run, memoryLimitMb = usualMemoryLimitMb }: Case<S>,
  start: (options: BrokerOptions) => Promise<S>,
): void {
  if (isShort && !SHORT.test(name)) return;
  describe(name, () => {
    let broker: S;
    beforeAll(async () => {
      broker = await start({ ...options, http: true, nodeArgs: [...(options?.nodeArgs ?? []), '--import', turnWatch] });
      await prepare?.(broker);
    });
    afterAll(() => broker?.close());

    const loads = typeof run === 'function' ? { 'others are served': run } : run;
    test.each(Object.entries(loads))('%s', (_, load) => measure(broker, load, memoryLimitMb));
  });
}

/** Runs a load alongside the healthy client. */
async function measure<S extends Subject>(broker: S, load: Load<S>, memoryLimitMb: number): Promise<void> {
  const stopClient = await startHealthyClient(broker.address);
  await heldMsOf(broker);
  let residentMb = 0;
  const look = setInterval(() => {
    residentMb = Math.max(residentMb, residentMbOf(broker.pid));
  }, 50);
  onTestFinished(() => clearInterval(look));
  const note = (await load(broker)) ?? '';
  const { rounds, worstWaitMs, error } = await stopClient();
  console.log(
    `waits ${worstWaitMs.toFixed(0)} ms in ${rounds} rounds; held ${await heldMsOf(broker)} ms; ${residentMb} MB; ${note}`,
  );
  assert.equal(error, null);
  assert.ok(worstWaitMs <= waitLimitMs, `the healthy client waited for more than ${waitLimitMs} ms`);
  assert.ok(residentMb <= memoryLimitMb, `the broker used more than ${memoryLimitMb} MB`);
}

/**
 * The client has its own thread, so that the load generator does not delay it. Resolves with a function that stops it.
 */
async function startHealthyClient(address: string): Promise<() => Promise<Report>> {
  const worker = new Worker(folder('load/fairness/healthy-client.ts'), {
    workerData: { address },
    execArgv: TYPESCRIPT,
  });
  onTestFinished(() => void worker.terminate());
  await once(worker, 'message');
  // A client that fails reports before it is asked to stop.
  const reported = once(worker, 'message');
  return async () => {
    worker.postMessage('stop');
    return (await reported)[0];
  };
}

/** The longest time the broker blocked its event loop since the last call. */
async function heldMsOf(broker: Subject) {
  const found = () => [...broker.log.matchAll(/^held for (\d+) ms$/gm)].map(([, ms]) => Number(ms));
  const before = found().length;
  process.kill(broker.pid, 'SIGUSR2');
  await until('the broker to report', () => found().length > before);
  return found().at(-1);
}

/** Returns the broker's resident memory in MB, or 0 if the broker has exited. */
function residentMbOf(pid: number): number {
  return (existsSync(`/proc/${pid}`) && Math.round(memoryMib(pid))) || 0;
}
