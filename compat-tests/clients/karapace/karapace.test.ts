/**
 * Tests Karapace, a schema registry whose instances elect a master through a group of protocol type `sr` and store
 * everything in a compacted topic. Runs two instances and kills one. This suite does not run by default, because
 * Karapace is not published in any package registry. To run it, use `KARAPACE_PYTHON=/path/to/python npm run
 * test:compat -- karapace` with a Python that has Karapace installed. `--against kafka` validates the suite against
 * Apache Kafka.
 *
 * To run Karapace 5.0.3 from its sources, install its requirements on Python 3.11, and add a `karapace/version.py` with
 * `__version__`, and a shared library `protopacelib` with `FormatSchema` and `CheckCompatibility` on Python's path. It
 * sends a heartbeat every 3 s, so `session_timeout_ms` must be longer. A new master responds to writes with 500 for a
 * while, and an instance that is not the master turns a 409 into a 500, also on Apache Kafka.
 *
 * Not covered: Protobuf schemas, and Confluent's registry, which is not on Maven Central.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { kindOf } from '../../harness/broker-process.ts';
import { freePort } from '../../harness/ports.ts';
import { step, suiteOptions, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { type Observer, observe } from '../kafkajs/observer.ts';
import { type Rest, restOf } from '../rest.ts';

interface Registry {
  port: number;
  rest: Rest;
  log(): string;
  end(signal: NodeJS.Signals): Promise<void>;
}

interface Schema {
  id: number;
  schema: string;
  schemaType?: string;
}

interface Health {
  status?: { schema_registry_ready: boolean; schema_registry_primary_url: string; schema_registry_is_primary: boolean };
}

const { against } = suiteOptions({ against: { type: 'string', default: 'samsa' } });
const againstKafka = against !== 'samsa';
const groupId = 'schema-registry';
const topic = '_schemas';
const limitMs = 120_000;
const ownUrl = `http://127.0.0.1:${await freePort()}`;
const brokerSettings = [
  'group.min.session.timeout.ms=1000',
  ...(againstKafka ? [] : [`schema.registry.listeners=${ownUrl}`]),
];

const broker = await useBroker({ kind: kindOf(against), settings: brokerSettings });
const registries = new Map<number, Registry>();
let observer: Observer;

beforeAll(async () => {
  observer = await observe(broker.address);
});
beforeEach(({ onTestFailed }) =>
  onTestFailed(() => {
    for (const [number, registry] of registries) console.log(`registry ${number}:\n${registry.log().slice(-4000)}`);
  }),
);
afterAll(() => observer.close());

let master: number;
step('two instances elect one master in a group with protocol type "sr"', async () => {
  // Start the instances one at a time: if one looks up the topic while another creates it, it may not find the topic
  // for minutes.
  await startRegistry(1);
  await oneMaster([1]);
  await startRegistry(2);
  master = await oneMaster([1, 2]);
  const { groups } = await observer.admin.listGroups();
  const listed = groups.find((group) => group.groupId === groupId);
  assert.deepEqual(listed, { groupId, protocolType: 'sr' });
  const { state, members } = await observer.group(groupId);
  assert.deepEqual([state, members.length], ['Stable', 2]);
  assert.equal((await observer.ends(topic)).size, 1);
  assert.equal((await observer.topicConfigs(topic))['cleanup.policy'], 'compact');
});
const other = () => 3 - master;

let first: number;
step('a schema registered through the follower can be read from both instances', async () => {
  ({ id: first } = await rest(other(), 'POST', '/subjects/orders-value/versions', avro(['id'])));
  for (const number of [1, 2]) await has(number, first, ['id']);
  const again = await rest(master, 'POST', '/subjects/orders-value/versions', avro(['id']));
  assert.equal(again.id, first);
});

step('schema compatibility is checked and enforced', async () => {
  await rest(other(), 'PUT', '/config/orders-value', { compatibility: 'BACKWARD' });
  const path = '/subjects/orders-value/versions';
  const breaking = {
    schema: JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'new', type: 'long' }] }),
  };
  const asked = await rest<{ is_compatible: boolean }>(
    master,
    'POST',
    '/compatibility/subjects/orders-value/versions/latest',
    breaking,
  );
  assert.equal(asked.is_compatible, false);
  await assert.rejects(rest(master, 'POST', path, breaking), { status: 409 });
  const { id } = await rest(other(), 'POST', path, avro(['id', 'amount']));
  for (const number of [1, 2]) await has(number, id, ['id', 'amount']);
  assert.deepEqual(await rest(master, 'GET', path), [1, 2]);
});

let afterKill: number;
step('when the master is killed, the other instance takes over and continues the sequence of schema IDs', async () => {
  const dead = master;
  await registries.get(dead)!.end('SIGKILL');
  registries.delete(dead);
  master = await oneMaster([3 - dead]);
  const { members } = await observer.group(groupId);
  assert.equal(members.length, 1);
  const { id } = await rest(master, 'POST', '/subjects/payments-value/versions', {
    schemaType: 'JSON',
    schema: JSON.stringify({ type: 'object', properties: { sum: { type: 'number' } } }),
  });
  assert.ok(id > first);
  afterKill = id;
});

step('the killed instance restarts and catches up', async () => {
  await startRegistry(3 - master);
  await oneMaster([1, 2]);
  await until('the subjects', async () => (await rest<string[]>(other(), 'GET', '/subjects')).length === 2, limitMs);
  assert.deepEqual((await rest<string[]>(other(), 'GET', '/subjects')).sort(), ['orders-value', 'payments-value']);
  await has(other(), first, ['id']);
  assert.equal((await rest(other(), 'GET', `/schemas/ids/${afterKill}`)).schemaType, 'JSON');
});
if (!againstKafka) {
  step('both instances keep working after the broker is killed and restarted', async () => {
    await broker.restart();
    master = await oneMaster([1, 2]);
    const { id } = await rest(other(), 'POST', '/subjects/late-value/versions', avro(['late']));
    assert.ok(id > afterKill);
    for (const number of [1, 2]) await has(number, id, ['late']);
  });
}
step('a subject can be soft-deleted and then permanently deleted', async () => {
  await rest(master, 'DELETE', '/subjects/payments-value');
  await rest(master, 'DELETE', '/subjects/payments-value?permanent=true');
  const gone = async () => !(await rest<string[]>(other(), 'GET', '/subjects?deleted=true')).includes('payments-value');
  await until('the subject to be gone', gone, limitMs);
});

step('stopped instances leave the group', async () => {
  for (const number of [1, 2]) {
    await registries.get(number)!.end('SIGTERM');
    registries.delete(number);
  }
  await until('an empty group', async () => (await observer.group(groupId)).state === 'Empty', limitMs);
});
if (!againstKafka) {
  step("Samsa's schema registry can take over Karapace's topic, and Karapace can use the topic again afterwards", () =>
    move(first),
  );
}

async function move(first: number) {
  const own = restOf(ownUrl);
  const path = '/subjects/orders-value/versions';
  assert.deepEqual(await own('GET', '/subjects?deleted=true'), ['late-value', 'orders-value']);
  assert.equal((await own<Schema>('POST', path, avro(['id']))).id, first);
  assert.deepEqual(await own('GET', '/config/orders-value'), { compatibilityLevel: 'BACKWARD' });
  const { id } = await own<Schema>('POST', path, avro(['id', 'amount', 'tax']));
  await own('PUT', '/config', { compatibility: 'FULL' });
  await own('DELETE', `${path}/2`);
  for (const query of ['', '?permanent=true']) await own('DELETE', `/subjects/late-value${query}`);
  await startRegistry(1);
  await oneMaster([1]);
  await has(1, id, ['id', 'amount', 'tax']);
  assert.deepEqual(await rest(1, 'GET', path), [1, 3]);
  assert.deepEqual(await rest(1, 'GET', '/subjects?deleted=true'), ['orders-value']);
  assert.deepEqual(await rest(1, 'GET', '/config'), { compatibilityLevel: 'FULL' });
  assert.equal((await rest(1, 'POST', path, avro(['id', 'amount', 'tax']))).id, id);
}

async function startRegistry(number: number) {
  const python = process.env.KARAPACE_PYTHON;
  assert.ok(python, 'set KARAPACE_PYTHON to a Python that has Karapace installed');
  const port = await freePort();
  const settings = {
    bootstrap_uri: broker.address,
    advertised_hostname: '127.0.0.1',
    advertised_port: port,
    host: '127.0.0.1',
    port,
    client_id: `registry-${number}`,
    group_id: groupId,
    topic_name: topic,
    karapace_registry: true,
    karapace_rest: false,
    // The session timeout must be longer than Karapace's heartbeat interval of 3 s.
    session_timeout_ms: 6000,
    waiting_time_before_acting_as_master_ms: 500,
    log_level: 'INFO',
  };
  const named = Object.entries(settings).map(([name, value]) => [`KARAPACE_${name.toUpperCase()}`, String(value)]);
  const child = spawn(python, ['-m', 'karapace'], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...Object.fromEntries(named) },
  });
  const output: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => output.push(chunk));
  const exited = new Promise((resolve) => child.once('exit', resolve));
  registries.set(number, {
    port,
    rest: restOf(`http://127.0.0.1:${port}`),
    log: () => {
      const lines = Buffer.concat(output).toString().split('\n');
      return lines.filter((line) => !line.startsWith('uvicorn.access')).join('\n');
    },
    async end(signal) {
      child.kill(signal);
      const late = setTimeout(() => child.kill('SIGKILL'), limitMs / 2);
      await exited;
      clearTimeout(late);
    },
  });
}

function rest<Body = Schema>(number: number, ...call: Parameters<Rest>): Promise<Body> {
  return registries.get(number)!.rest<Body>(...call);
}

/** Waits until the given instances agree on which of them is the master, and returns that instance's number. */
function oneMaster(numbers: number[]): Promise<number> {
  const ports = new Map([...registries].map(([number, { port }]) => [`http://127.0.0.1:${port}`, number]));
  let last: Health[] = [];
  const agreed = async () => {
    last = await Promise.all(numbers.map((number) => rest<Health>(number, 'GET', '/_health').catch(() => ({}))));
    const master = ports.get(last[0]?.status?.schema_registry_primary_url ?? '');
    const agree = last.every(
      ({ status }, index) =>
        status?.schema_registry_ready &&
        ports.get(status.schema_registry_primary_url) === master &&
        status.schema_registry_is_primary === (numbers[index] === master),
    );
    return agree && numbers.find((number) => number === master);
  };
  return until(`one master of ${numbers}`, agreed, limitMs).catch((error) => {
    throw new Error(`${error.message}: ${JSON.stringify(last)}`);
  });
}

/**
 * Returns an Avro record schema with these fields. Every field except the first has a default, so adding a field is a
 * compatible change.
 */
function avro(fields: string[]) {
  const described = fields.map((name, index) => ({ name, type: 'long', ...(index === 0 ? {} : { default: 0 }) }));
  return { schema: JSON.stringify({ type: 'record', name: 'Order', fields: described }) };
}

/** Waits until an instance has the schema with this ID, and verifies its fields. */
async function has(number: number, id: number, fields: string[]) {
  const found = await until(
    `schema ${id} at ${number}`,
    () => rest(number, 'GET', `/schemas/ids/${id}`).catch(() => undefined),
    limitMs,
  );
  assert.deepEqual(
    JSON.parse(found.schema).fields.map(({ name }: { name: string }) => name),
    fields,
  );
}
