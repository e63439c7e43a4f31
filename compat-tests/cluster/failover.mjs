/**
 * Checks that clients do not stall when a node fails: `npm run test:compat -- failover`. Three combined broker and
 * controller nodes serve a Java producer that continuously writes with acks=all to every partition of a topic with
 * three replicas. Finally, every record must exist exactly once, in order, at its acknowledged offset. When run as
 * root, each node has a network namespace and a silent failure cuts its link; otherwise its process is paused.
 *
 *   --kind KIND      `samsa`, `kafka`, or one for each node: `samsa,kafka,samsa`
 *   --times N        repetitions of each failure (20)
 *   --only NAME,…    selects failures: broker, controller, stop, rolling, silent
 *   --logs DIR       copies the nodes' logs there
 */
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cluster } from '../harness/cluster.ts';
import { clusterClassPath } from '../harness/install.ts';
import { startJavaService } from '../harness/java/jvm.ts';
import { hasNamespaces, namespaces } from '../harness/namespaces.ts';
import { HANG_MS, STALL_MS } from '../harness/wait.ts';

const size = 3;
const partitions = 12;
const everyMs = 10;
const clientWarmUpMs = 2000;

/**
 * The failure scenarios. No client pause may exceed `limitMs`. Its default is below the broker session timeout, so a
 * failover that waits for that timeout fails. `npm run bench -- failover` has the tighter limits.
 */
const failures = {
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

const { values: options } = parseArgs({
  options: {
    kind: { type: 'string', default: 'samsa' },
    times: { type: 'string', default: '20' },
    only: { type: 'string', default: Object.keys(failures).join() },
    logs: { type: 'string' },
  },
});
const kinds = options.kind.split(',');
const hasLimits = kinds.every((kind) => kind === 'samsa');

const cluster = new Cluster(hasNamespaces() ? { network: namespaces() } : {});
let writer;
let failed = 0;
try {
  await cluster.start(...Array.from({ length: size }, (_, at) => kinds[at % kinds.length]));
  for (const name of options.only.split(',')) await measure(name, failures[name]);
} catch (error) {
  report(false, error.stack);
  const { diagnose } = await import('./diagnosis.mjs');
  console.log((await diagnose(cluster.nodes)).join('\n'));
} finally {
  if (options.logs !== undefined) {
    mkdirSync(options.logs, { recursive: true });
    for (const { id, logFile } of cluster.nodes) copyFileSync(logFile, join(options.logs, `${id}.log`));
  }
  writer?.kill();
  await cluster.end();
}
process.exitCode = failed === 0 ? 0 : 1;

async function measure(topic, { title, run, limitMs = STALL_MS, times = Number(options.times), client = [] }) {
  writer = startJavaService(clusterClassPath(), 'Writer', [], [cluster.address, ...client]);
  await writer.ask(`create ${topic} ${partitions} ${size} min.insync.replicas=2`);
  await writer.ask(`write ${topic} ${everyMs}`);
  await settle();
  const pauses = [];
  for (let time = 0; time < times; time++) {
    const at = timeOf(Date.now());
    const details = await run(time);
    const pause = await longestPause();
    pauses.push(pause.ms);
    console.log(`# ${at} UTC: ${pause.what}; ${details}`);
    await restore();
    console.log(`#   while it came back: ${(await longestPause()).what}`);
  }
  const sorted = pauses.toSorted((a, b) => a - b);
  const [middle, most] = [sorted[Math.floor(sorted.length / 2)], sorted.at(-1)];
  const isMet = !hasLimits || most <= limitMs;
  report(isMet, `${title}, ${times} times: the longest partition outage is ${middle} ms (median), ${most} ms (worst)`);
  report(
    true,
    `${title}: ${await writer.ask('check')} records are stored once, in order, at their acknowledged offsets`,
  );
  writer.kill();
}

function report(isRight, what) {
  if (!isRight) failed += 1;
  console.log(`${isRight ? 'ok' : 'not ok'} ${what}`);
}

/** Returns the longest time that writes to any partition have stalled since the last call, as `{ ms, what }`. */
async function longestPause() {
  const pauses = (await writer.ask('pauses')).split(' ').map((pause, partition) => {
    const [ms, endedAtMs] = pause.split('@').map(Number);
    return { ms, what: `${ms} ms, of partition ${partition} until ${timeOf(endedAtMs)}` };
  });
  return pauses.reduce((longest, each) => (each.ms > longest.ms ? each : longest));
}

/** Formats a timestamp the same way as the nodes' log output. */
function timeOf(ms) {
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
  await new Promise((resolve) => setTimeout(resolve, clientWarmUpMs));
  await longestPause();
}

async function killBroker(time) {
  const active = Number(await writer.ask('controller'));
  const others = cluster.nodes.filter(({ id }) => id !== active);
  const victim = others[time % others.length];
  await victim.kill();
  await writer.ask(`resume ${size - 1}`);
  return `node ${victim.id} of kind ${victim.kind}, controller ${active}`;
}

async function killController(time) {
  const victim = cluster.node(Number(await writer.ask('controller')));
  await victim.kill();
  const createdMs = await writer.ask(`create after-${time} 1 ${size - 1}`);
  await writer.ask(`resume ${size - 1}`);
  return `node ${victim.id} of kind ${victim.kind}, a topic was created after ${createdMs} ms`;
}

async function stopNode(time) {
  const victim = cluster.nodes[time % size];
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
  const victim = cluster.nodes.find(({ id }) => id !== active);
  victim.silence();
  try {
    await writer.ask(`resume ${size - 1}`);
  } finally {
    // At this point, the reconnected node still believes that it is the leader.
    victim.restore();
  }
  return `node ${victim.id} of kind ${victim.kind}, controller ${active}`;
}
