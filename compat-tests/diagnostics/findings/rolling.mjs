/**
 * Correct applications in all three libraries run on a cluster while their instances and the brokers are restarted in
 * turn. There must be no warning, and every group must catch up in the end. `--minutes N` sets the duration, and
 * `--libraries kafkajs,java` the clients.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { root } from '../../../scripts/project.mjs';
import { leave, step, until } from '../../harness/wait.ts';
import { LIBRARIES, startActors } from './actors.mjs';

const INSTANCES = 3;
/** Much faster than any deployment, to provoke the rebalance and poison pill detectors. */
const INSTANCE_RESTART_MS = 4000;
const BROKER_RESTART_MS = 20_000;
const GRACE_MS = 30_000;
const CATCH_UP_MS = 240_000;

const options = { minutes: { type: 'string', default: '30' }, libraries: { type: 'string' } };
const { minutes, libraries: chosen } = parseArgs({ options }).values;
const args = ['start', '--test', '--brokers', '3', '--set', 'samsa.fetch.max.wait.ms=500'];
const samsa = spawn(process.execPath, [join(root, 'dist', 'cli', 'main.js'), ...args], {
  stdio: ['pipe', 'pipe', 'ignore'],
});
const [ready] = await once(createInterface({ input: samsa.stdout }), 'line');
const { bootstrapServers: address, controlUrl } = JSON.parse(ready);

async function control(method, path, body) {
  const init = body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(`${controlUrl}${path}`, { method, ...init });
  assert.ok(response.ok, `${method} ${path}: ${response.status}`);
  return response.status === 204 ? undefined : response.json();
}

/** Like a deployment, this goes on after a grace period. kafkajs can hang if it disconnects while it is restarting. */
function stop(actor) {
  return Promise.race([actor.stop().catch(() => {}), sleep(GRACE_MS)]);
}

/** Like a readiness probe. On a slow machine, instances would otherwise be replaced before they have done anything. */
function untilReady(actor, event) {
  const hasWorked = async () => actor.count(event) > 0 || sleep(250, false);
  return until(event, hasWorked, GRACE_MS).catch(() => {});
}

async function runApplication(actors, library, protocol, endMs) {
  const name = `${library}.${protocol}`;
  await control('POST', '/topics', { name, numPartitions: 6 });
  const producing = {
    do: 'produce',
    id: `${name}.producer`,
    address,
    topic: name,
    isKeyed: true,
    pauseMs: 200,
    count: 1e6,
  };
  if (protocol === 'consumer') producing.transaction = name;
  let producer = actors.start(producing);
  const consuming = (at) => ({ do: 'consume', id: `${name}-${at}`, address, group: name, topics: name, protocol });
  const instances = Array.from({ length: INSTANCES }, (_, at) => actors.start(consuming(at)));
  let [restarts, sent, records] = [0, 0, 0];
  let pause = sleep(INSTANCE_RESTART_MS);
  for (; performance.now() < endMs; restarts++) {
    await pause;
    pause = sleep(INSTANCE_RESTART_MS);
    const at = restarts % INSTANCES;
    await stop(instances[at]);
    records += instances[at].count('record');
    instances[at] = actors.start(consuming(at));
    await untilReady(instances[at], 'record');
    if (at > 0) continue;
    await stop(producer);
    sent += producer.count('sent');
    producer = actors.start(producing);
    await untilReady(producer, 'sent');
  }
  await stop(producer);
  sent += producer.count('sent');
  // A classic group can stall for as long as the restarts last. If a member leaves during a rebalance and the coordinator
  // then moves, the new one still knows that member, and waits for its session to expire, which takes longer than the
  // time to the next move.
  await control('POST', `/groups/${name}/wait`, { timeoutMs: CATCH_UP_MS });
  for (const instance of instances) records += instance.count('record');
  const errors = `last errors: ${producer.lastError() ?? 'none'}; ${instances[0].lastError() ?? 'none'}`;
  console.log(`# ${name}: ${restarts} restarts, ${sent} records sent, ${records} received; ${errors}`);
  return { name, records };
}

const libraries = chosen?.split(',') ?? Object.keys(LIBRARIES);
const processes = [];
// One at a time, because installing a library blocks this process, while another's time to start would run out.
for (const library of libraries) processes.push(await startActors(library));
try {
  await step(`${minutes} minutes of rolling restarts cause no warning`, async () => {
    const endMs = performance.now() + Number(minutes) * 60_000;
    const restartBrokers = async () => {
      for (let turn = 0; performance.now() + BROKER_RESTART_MS < endMs; turn++) {
        await sleep(BROKER_RESTART_MS);
        await control('POST', `/brokers/${1 + (turn % 3)}/restart`);
      }
    };
    const applications = libraries.flatMap((library, at) =>
      LIBRARIES[library].protocols.map((protocol) => runApplication(processes[at], library, protocol, endMs)),
    );
    const [results] = await Promise.all([Promise.all(applications), restartBrokers()]);
    const { findings } = await control('GET', '/findings?cleared=true');
    for (const { status, code, text } of findings) console.log(`# ${status} ${code}: ${text}`);
    assert.deepEqual(
      findings.filter(({ status }) => status === 'warning'),
      [],
    );
    for (const { name, records } of results) assert.ok(records > 0, `${name} has received nothing`);
  });
} catch {
  process.exitCode = 1;
} finally {
  await Promise.all(processes.map((actors) => actors.kill()));
  samsa.kill('SIGKILL');
  await once(samsa, 'exit');
}
leave();
