/**
 * Correct applications in all three libraries run on a cluster while their instances and the brokers are restarted in
 * turn. There must be no warning, and every group must catch up in the end. `--minutes N` sets the duration, and
 * `--libraries kafkajs,java` the clients.
 */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, test } from 'vitest';
import { samsaCommand } from '../../harness/commands.ts';
import { type BodyOf, fetchJson, post } from '../../harness/http.ts';
import { suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import {
  type Actor,
  type ActorCommand,
  type ActorEvent,
  type Actors,
  LIBRARIES,
  LIBRARY_NAMES,
  type Library,
  type Protocol,
  startActors,
} from './actors.ts';

const INSTANCES = 3;
/** Much faster than any deployment, to provoke the rebalance and poison pill detectors. */
const INSTANCE_RESTART_MS = 4000;
const BROKER_RESTART_MS = 20_000;
const GRACE_MS = 30_000;
const CATCH_UP_MS = 240_000;

const options = suiteOptions({ minutes: { type: 'string', default: '30' }, libraries: { type: 'string' } });
const libraries = LIBRARY_NAMES.filter((library) => options.libraries?.split(',').includes(library) ?? true);

let address: string;
let controlUrl: string;

// A test cluster keeps its findings across restarts, and its control API can wait for a group.
beforeAll(async () => {
  const [node, ...args] = samsaCommand('start', '--test', '--brokers', '3', '--set', 'samsa.fetch.max.wait.ms=500');
  const samsa = spawn(node, args, { stdio: ['pipe', 'pipe', 'ignore'] });
  const [ready] = await once(createInterface({ input: samsa.stdout }), 'line');
  ({ bootstrapServers: address, controlUrl } = JSON.parse(ready));
  return () => samsa.kill('SIGKILL');
});

/**
 * Starts an instance of an application, in the library's `shared` process if possible. kafkajs needs a process for each
 * instance: if a consumer disconnects just after the set of brokers has changed, it loops forever without yielding.
 */
async function startInstance(shared: Actors, library: Library, command: ActorCommand) {
  const actors = library === 'kafkajs' ? await startActors(library) : shared;
  const actor = actors.start(command);
  return {
    ...actor,
    /** Like a deployment, this goes on after a grace period. */
    async stop() {
      await Promise.race([actor.stop().catch(() => {}), sleep(GRACE_MS)]);
      if (actors !== shared) await actors.kill();
    },
  };
}

/** Like a readiness probe. On a slow machine, instances would otherwise be replaced before they have done anything. */
function untilReady(actor: Pick<Actor, 'count'>, event: ActorEvent) {
  const hasWorked = async () => actor.count(event) > 0 || sleep(250, false);
  return until(event, hasWorked, GRACE_MS).catch(() => {});
}

async function runApplication(actors: Actors, library: Library, protocol: Protocol, endMs: number) {
  const name = `${library}.${protocol}`;
  const start = (command: ActorCommand) => startInstance(actors, library, command);
  await post(`${controlUrl}/topics`, { name, numPartitions: 6 });
  const producing: ActorCommand = {
    do: 'produce',
    id: `${name}.producer`,
    address,
    topic: name,
    isKeyed: true,
    pauseMs: 200,
    count: 1e6,
  };
  if (protocol === 'consumer') producing.transaction = name;
  let producer = await start(producing);
  const consuming = (at: number): ActorCommand => ({
    do: 'consume',
    id: `${name}-${at}`,
    address,
    group: name,
    topics: name,
    protocol,
  });
  const instances = await Promise.all(Array.from({ length: INSTANCES }, (_, at) => start(consuming(at))));
  let restarts = 0;
  let sent = 0;
  let records = 0;
  let pause = sleep(INSTANCE_RESTART_MS);
  for (; performance.now() < endMs; restarts++) {
    await pause;
    pause = sleep(INSTANCE_RESTART_MS);
    const at = restarts % INSTANCES;
    await instances[at]!.stop();
    records += instances[at]!.count('record');
    instances[at] = await start(consuming(at));
    await untilReady(instances[at], 'record');
    if (at > 0) continue;
    await producer.stop();
    sent += producer.count('sent');
    producer = await start(producing);
    await untilReady(producer, 'sent');
  }
  await producer.stop();
  sent += producer.count('sent');
  // A classic group can stall for as long as the restarts last. If a member leaves during a rebalance and the
  // coordinator then moves, the new one still knows that member, and waits for its session to expire, which takes
  // longer than the time to the next move.
  await post(`${controlUrl}/groups/${name}/wait`, { timeoutMs: CATCH_UP_MS });
  for (const instance of instances) records += instance.count('record');
  const errors = `last errors: ${producer.lastError() ?? 'none'}; ${instances[0]!.lastError() ?? 'none'}`;
  console.log(`${name}: ${restarts} restarts, ${sent} records sent, ${records} received; ${errors}`);
  return { name, records };
}

test(`${options.minutes} minutes of rolling restarts cause no warning`, async () => {
  const processes: Actors[] = [];
  // One at a time, because installing a library blocks this process, while another's time to start would run out.
  for (const library of libraries) processes.push(await startActors(library));
  const endMs = performance.now() + Number(options.minutes) * 60_000;
  const restartBrokers = async () => {
    for (let turn = 0; performance.now() + BROKER_RESTART_MS < endMs; turn++) {
      await sleep(BROKER_RESTART_MS);
      await post(`${controlUrl}/brokers/${1 + (turn % 3)}/restart`);
    }
  };
  const applications = libraries.flatMap((library, at) =>
    LIBRARIES[library].protocols.map((protocol) => runApplication(processes[at]!, library, protocol, endMs)),
  );
  const [results] = await Promise.all([Promise.all(applications), restartBrokers()]);
  const { findings } = await fetchJson<BodyOf<'findingList'>>(`${controlUrl}/findings?cleared=true`);
  for (const { status, code, text } of findings) console.log(`${status} ${code}: ${text}`);
  assert.deepEqual(
    findings.filter(({ status }) => status === 'warning'),
    [],
  );
  for (const { name, records } of results) assert.ok(records > 0, `${name} has received nothing`);
});
