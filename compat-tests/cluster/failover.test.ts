/**
 * Checks that clients do not stall when a node fails: `npm run test:compat -- failover`. Three combined broker and
 * controller nodes serve a Java producer that continuously writes with acks=all to every partition of a topic with
 * three replicas. Finally, every record must exist exactly once, in order, at its acknowledged offset. When run as
 * root, each node has a network namespace and a silent failure cuts its link; otherwise its process is paused.
 *
 *   --kind KIND      `samsa`, `kafka`, or one for each node: `samsa,kafka,samsa`
 *   --times N        repetitions of each failure (20)
 *   --logs DIR       copies the nodes' logs there
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe } from 'vitest';
import { Cluster } from '../harness/cluster.ts';
import { hasNamespaces, namespaces } from '../harness/namespaces.ts';
import type { Service } from '../harness/service.ts';
import { step, suiteOptions } from '../harness/suite.ts';
import { HANG_MS, STALL_MS } from '../harness/wait.ts';
import { diagnoseOnFailure } from './diagnosis.ts';
import { copyLogs, kindsOf } from './support.ts';
import { startWriter } from './writer.ts';

const size = 3;
const partitions = 12;
const everyMs = 10;
const clientWarmUpMs = 2000;

interface Failure {
  readonly title: string;
  /** Causes the failure, waits until writes have resumed, and describes what happened. */
  run(time: number): Promise<string>;
  readonly limitMs?: number;
  readonly times?: number;
  /** Producer configs. */
  readonly client?: string[];
}

/**
 * The failure scenarios. No client pause may exceed `limitMs`. Its default is below the broker session timeout, so a
 * failover that waits for that timeout fails. `npm run bench -- failover` has the tighter limits.
 */
const failures: Record<string, Failure> = {
  broker: { title: 'a broker is killed', run: killBroker },
  controller: { title: 'the active controller is killed', run: killController },
  stop: { title: 'a node is stopped', run: stopNode },
  rolling: { title: 'all nodes are restarted, one after the other', run: restartAll, times: 1 },
  // A broker that stops responding is detected only when the client's request timeout and the broker's session timeout
  // expire.
  silent: {
    title: 'a broker stops responding',
    run: silenceBroker,
    limitMs: HANG_MS,
    times: 1,
    client: ['request.timeout.ms=2000'],
  },
};

const options = suiteOptions({
  kind: { type: 'string', default: 'samsa' },
  times: { type: 'string', default: '20' },
  logs: { type: 'string' },
});
const kinds = kindsOf(options.kind, size);
const hasLimits = kinds.every((kind) => kind === 'samsa');

let cluster: Cluster;
let writer: Service;

beforeAll(async () => {
  cluster = new Cluster(hasNamespaces() ? { network: namespaces() } : {});
  await cluster.start(...kinds);
});
afterAll(async () => {
  if (options.logs !== undefined) copyLogs(cluster, options.logs);
  await cluster.end();
});

for (const [topic, failure] of Object.entries(failures)) {
  describe(failure.title, () => {
    beforeAll(() => {
      writer = startWriter(cluster.address, { configs: failure.client ?? [] });
    });
    afterAll(() => writer.kill());

    let longestMs: number;
    step('records are stored once, in order, at their acknowledged offsets', async () => {
      diagnoseOnFailure(cluster);
      longestMs = await measure(topic, failure);
      await writer.ask('check');
    });
    if (hasLimits) {
      step('no partition stalls', () => {
        assert.ok(longestMs <= (failure.limitMs ?? STALL_MS), `a partition stalled for ${longestMs} ms`);
      });
    }
  });
}

/** Causes a failure repeatedly under load, and returns the longest pause of a partition. */
async function measure(topic: string, { run, times = Number(options.times) }: Failure) {
  await writer.ask(`create ${topic} ${partitions} ${size} min.insync.replicas=2`);
  await writer.ask(`write ${topic} ${everyMs}`);
  await settle();
  const pauses = [];
  for (let time = 0; time < times; time++) {
    const at = timeOf(Date.now());
    const details = await run(time);
    const pause = await longestPause();
    pauses.push(pause.ms);
    console.log(`${at} UTC: ${pause.what}; ${details}`);
    await restore();
    console.log(`while it came back: ${(await longestPause()).what}`);
  }
  const sorted = pauses.toSorted((a, b) => a - b);
  const middle = sorted[Math.floor(sorted.length / 2)];
  const most = sorted.at(-1)!;
  console.log(`in ${times} failures, the longest partition outage is ${middle} ms (median), ${most} ms (worst)`);
  return most;
}

/** Returns the longest time that writes to any partition have stalled since the last call, as `{ ms, what }`. */
async function longestPause() {
  const pauses = (await writer.ask('pauses')).split(' ').map((pause, partition) => {
    const [ms, endedAtMs] = pause.split('@').map(Number);
    return { ms: ms!, what: `${ms} ms, of partition ${partition} until ${timeOf(endedAtMs!)}` };
  });
  return pauses.reduce((longest, each) => (each.ms > longest.ms ? each : longest));
}

/** Formats a timestamp the same way as the nodes' log output. */
function timeOf(ms: number) {
  return new Date(ms).toISOString().slice(11, 23);
}

/**
 * Starts stopped nodes, waits until all replicas are in sync and preferred leaders are elected, and discards earlier
 * measurements.
 */
async function restore() {
  await Promise.all(cluster.nodes.filter(({ isRunning }) => !isRunning).map((node) => node.start()));
  await writer.ask(`settle ${size}`);
}

/** Warms up the client, so that pauses caused by its startup are not counted as failover pauses. */
async function settle() {
  await writer.ask(`settle ${size}`);
  await writer.ask(`resume ${size}`);
  await sleep(clientWarmUpMs);
  await longestPause();
}

async function killBroker(time: number) {
  const active = Number(await writer.ask('controller'));
  const others = cluster.nodes.filter(({ id }) => id !== active);
  const victim = others[time % others.length]!;
  await victim.kill();
  await writer.ask(`resume ${size - 1}`);
  return `node ${victim.id} of kind ${victim.kind}, controller ${active}`;
}

async function killController(time: number) {
  const victim = cluster.node(Number(await writer.ask('controller')));
  await victim.kill();
  const createdMs = await writer.ask(`create after-${time} 1 ${size - 1}`);
  await writer.ask(`resume ${size - 1}`);
  return `node ${victim.id} of kind ${victim.kind}, a topic was created after ${createdMs} ms`;
}

async function stopNode(time: number) {
  const victim = cluster.nodes[time % size]!;
  const startedAt = performance.now();
  await victim.stop();
  const stoppedMs = performance.now() - startedAt;
  await writer.ask(`resume ${size - 1}`);
  return `node ${victim.id} of kind ${victim.kind} stopped after ${stoppedMs.toFixed(0)} ms`;
}

async function restartAll() {
  const startedAt = performance.now();
  for (const node of cluster.nodes) {
    await node.stop();
    await node.start();
    await writer.ask(`settle ${size}`);
  }
  return `after ${((performance.now() - startedAt) / 1000).toFixed(1)} s`;
}

async function silenceBroker() {
  const active = Number(await writer.ask('controller'));
  const victim = cluster.nodes.find(({ id }) => id !== active)!;
  victim.silence();
  try {
    await writer.ask(`resume ${size - 1}`);
  } finally {
    // At this point, the reconnected node still believes that it is the leader.
    victim.restore();
  }
  return `node ${victim.id} of kind ${victim.kind}, controller ${active}`;
}
