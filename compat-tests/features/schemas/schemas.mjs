/**
 * Confluent's clients against the schema registry on its own port. ONLY=java,python,values,node,flink selects parts.
 * PAIRS is the number of Avro schema pairs whose compatibility results are compared with Confluent's. VALUES is the
 * number of random values per format, generated from SEED.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startSamsaWithHttp } from '../../harness/broker.ts';
import { confluentClassPath, flinkAvroClassPath, folder, npmInstall, pythonWith } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';
import { freePort } from '../../harness/ports.ts';
import { step, until } from '../../harness/wait.ts';
import { avroPairs } from './avro-pairs.mjs';

const parts = (process.env.ONLY ?? 'java,python,values,node,flink').split(',');
const pairCount = Number(process.env.PAIRS ?? 400);
const run = (command, args) => promisify(execFile)(command, args, { maxBuffer: 1 << 28, timeout: 300_000 });
const java = (classPath, ...args) => run('java', [...quickJvm, '-cp', classPath, ...args]);

const url = `http://127.0.0.1:${await freePort()}`;
const broker = await startSamsaWithHttp({ settings: [`schema.registry.listeners=${url}`] });

async function post(to, body) {
  // Disable keep-alive, because the installers block this process for longer than the broker's idle timeout.
  const headers = { 'content-type': 'application/json', connection: 'close' };
  const response = await fetch(to, { method: 'POST', headers, body: JSON.stringify(body) });
  assert.equal(response.status, 200, `${await response.clone().text()} for ${JSON.stringify(body)}`);
  return response.json();
}

async function shown(topic) {
  const { messages } = await (await fetch(`${broker.url}/consume?topic=${topic}&decode=true&format=json`)).json();
  return messages.map(({ value }) => value.json);
}

async function verdicts() {
  const pairs = avroPairs(pairCount);
  const file = join(broker.home.data, 'pairs.txt');
  writeFileSync(file, pairs.flat().join('\n'));
  const lines = (await java(confluentClassPath(), 'Confluent', 'verdicts', file)).stdout.trim().split('\n');
  assert.equal(lines.length, pairCount);
  for (const [at, [writer, reader]] of pairs.entries()) {
    await post(`${url}/subjects/writer-${at}/versions`, { schema: writer });
    const { schema } = await post(`${url}/subjects/reader-${at}/versions`, { schema: reader });
    const verdict = await post(`${url}/compatibility/subjects/writer-${at}/versions/1`, { schema: reader });
    assert.equal(
      `${verdict.is_compatible} ${schema}`,
      lines[at],
      `${verdict.is_compatible} ${schema}\n${lines[at]}\nfor ${writer}`,
    );
  }
  const changed = lines.filter((_line, at) => pairs[at][0] !== pairs[at][1]);
  const compatible = changed.filter((line) => line.startsWith('true')).length;
  console.log(`# ${pairCount} pairs; of ${changed.length} with differences, ${compatible} are compatible`);
  assert.ok(compatible > changed.length / 5 && compatible < (changed.length * 4) / 5, 'both verdicts are frequent');
}

async function values() {
  const args = [
    folder('features/schemas', 'values.py'),
    broker.url,
    process.env.VALUES ?? '10000',
    process.env.SEED ?? '1',
  ];
  console.log((await run(pythonWith('features/schemas'), args)).stdout.trim());
}

async function node() {
  const { COMPATIBILITY, SchemaRegistry, SchemaType } = await import('@kafkajs/confluent-schema-registry');
  const value = { name: 'Ada' };
  const schemas = {
    [SchemaType.AVRO]: '{"type":"record","name":"User","namespace":"app","fields":[{"name":"name","type":"string"}]}',
    [SchemaType.JSON]: '{"type":"object","properties":{"name":{"type":"string"}}}',
    [SchemaType.PROTOBUF]: 'syntax = "proto3"; package app; message User { string name = 1; }',
  };
  for (const [type, schema] of Object.entries(schemas)) {
    const [topic, subject] = [`node-${type}`, `node-${type}-value`];
    const [writer, reader] = [new SchemaRegistry({ host: url }), new SchemaRegistry({ host: url })];
    const { id } = await writer.register({ type, schema }, { subject, compatibility: COMPATIBILITY.FULL });
    assert.equal(await reader.getLatestSchemaId(subject), id);
    assert.equal(await reader.getRegistryIdBySchema(subject, { type, schema }), id);
    assert.equal((await reader.register({ type, schema }, { subject, compatibility: COMPATIBILITY.FULL })).id, id);
    const bytes = await writer.encode(id, value);
    assert.deepEqual({ ...(await new SchemaRegistry({ host: url }).decode(bytes)) }, value);
    await post(`${broker.url}/produce`, { topic, value: { base64: bytes.toString('base64') } });
    assert.deepEqual(await shown(topic), [value]);
  }
}

async function flink() {
  const user = (...more) =>
    JSON.stringify({ type: 'record', name: 'User', fields: [{ name: 'id', type: 'long' }, ...more] });
  await post(`${url}/subjects/users-value/versions`, { schema: user() });
  const users = Array.from({ length: 50 }, (_, id) => ({ id }));
  const records = users.map((json) => ({ value: { json } }));
  await post(`${broker.url}/produce`, { topic: 'users', records, valueSchema: { subject: 'users-value' } });
  const newer = user({ name: 'plan', type: 'string', default: 'free' });
  await java(flinkAvroClassPath(), 'AvroJob', broker.address, url, 'users', 'copies', newer);
  assert.deepEqual(
    await shown('copies'),
    users.map((each) => ({ ...each, plan: 'free' })),
  );
}

const steps = [
  ['java', "Confluent's Java client works", () => java(confluentClassPath(), 'Confluent', 'client', url)],
  ['java', "Avro compatibility results and stored schemas match Confluent's", verdicts],
  [
    'python',
    "Confluent's Python serializers work",
    () =>
      run(pythonWith('features/schemas'), [
        folder('features/schemas', 'serializers.py'),
        broker.address,
        url,
        broker.url,
      ]),
  ],
  ['values', 'random values are decoded and encoded exactly as in the Python libraries', values],
  ['node', '@kafkajs/confluent-schema-registry works', node],
  ['flink', 'a Flink job reads Avro records with a newer schema, and writes them back', flink],
];
try {
  await until(
    'the registry',
    async () => (await fetch(url, { headers: { connection: 'close' } }).catch(() => null))?.ok === true,
  );
  for (const [part, what, work] of steps) {
    if (!parts.includes(part)) continue;
    await step(what, work).catch(() => {
      process.exitCode = 1;
    });
  }
} finally {
  await broker.stop();
}
