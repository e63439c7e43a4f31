/** Tests `samsa schema`, and the behaviour that all commands have in common. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startTestBroker } from '../../support/test-broker.ts';
import { cli } from './support.ts';

async function start(settings: Record<string, string> = {}) {
  const { port } = await startTestBroker(settings);
  const directory = mkdtempSync(join(tmpdir(), 'samsa-cli-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const samsa = (line: string, stdin = '') => cli(port, line.split(' '), { stdin });
  return { samsa, directory, json: async (line: string) => JSON.parse((await samsa(`${line} --json`)).stdout) };
}

const order = (...fields: object[]) => ({
  type: 'record',
  name: 'Order',
  fields: [{ name: 'id', type: 'int' }, ...fields],
});

test('samsa schema registers, checks, lists and shows schemas, using the same schemas topic as the broker', async () => {
  const { samsa, json, directory } = await start({ 'schema.registry.topic': '_own' });
  const file = join(directory, 'order.avsc');
  writeFileSync(file, JSON.stringify(order()));
  expect((await samsa(`schema check orders-value ${file}`)).stdout).toContain('no versions to compare with');
  expect((await samsa(`schema register orders-value ${file}`)).stdout).toBe(
    'registered as orders-value version 1, ID 1\n',
  );
  expect(await json(`schema register orders-value ${file}`)).toMatchObject({ version: 1, created: false });
  const required = JSON.stringify(order({ name: 'note', type: 'string' }));
  const checked = await samsa('schema check orders-value -', required);
  expect(checked).toMatchObject({ code: 1, stdout: expect.stringMatching(/^not compatible .*BACKWARD.*note/s) });
  expect((await samsa('schema register orders-value -', required)).code).toBe(1);
  const optional = JSON.stringify(order({ name: 'note', type: 'string', default: '' }));
  expect((await samsa('schema check orders-value -', optional)).code).toBe(0);
  expect((await samsa('schema register orders-value -', optional)).code).toBe(0);
  const cart = JSON.stringify({ type: 'record', name: 'Cart', fields: [{ name: 'order', type: 'Order' }] });
  expect((await samsa('schema register carts -', cart)).stderr).toContain('--type');
  expect((await samsa('schema register carts - --type avro --reference Order=orders-value@1', cart)).code).toBe(0);
  expect((await samsa('schema check carts -', '')).stderr).toContain('standard input is empty');
  expect(await json('schema list')).toEqual([
    { subject: 'carts', version: 1, id: 3, type: 'AVRO', compatibility: 'BACKWARD' },
    { subject: 'orders-value', version: 2, id: 2, type: 'AVRO', compatibility: 'BACKWARD' },
  ]);
  expect((await samsa('schema show orders-value@1')).stdout).toBe(`${JSON.stringify(order(), null, 2)}\n`);
  expect(await json('schema show 2')).toMatchObject({ subject: 'orders-value', version: 2, versions: [1, 2] });
  expect(await samsa('schema show none')).toMatchObject({ code: 1, stderr: "samsa: Subject 'none' not found.\n" });
  expect((await samsa('topic list --internal')).stdout).toMatch(/^_own /m);
});

test('samsa schema register does not write to a schemas topic that belongs to another registry', async () => {
  const { samsa, json } = await start({ 'schema.registry': 'read-only' });
  const refused = await samsa('schema register a - --type avro', '"int"');
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('schema.registry=read-only') });
  expect(await json('schema list')).toEqual([]);
});

test('config and quota values can be given with duration and size units', async () => {
  const { samsa, json } = await start();
  await samsa('topic create t -c retention.ms=7d -X request.timeout.ms=1m');
  await samsa('topic alter t -c retention.bytes=1GB');
  await samsa('config set topic t segment.ms=1.5h');
  expect((await json('topic describe t'))[0].configs).toEqual({
    'retention.ms': '604800000',
    'retention.bytes': '1073741824',
    'segment.ms': '5400000',
  });
  expect(await json('user quota -u alice producer_byte_rate=1MB/s')).toMatchObject([{ value: 1_048_576 }]);
  expect((await samsa('config set topic t retention.ms=7MB')).code).toBe(1);
});

test('topic list shows sizes, and group list shows lag', async () => {
  const { samsa, json } = await start();
  await samsa('produce t', `${'x'.repeat(2048)}\nb\nc\n`);
  await samsa('consume t -G g -c 1');
  const [{ bytes }] = await json('topic list');
  expect(bytes).toBeGreaterThan(2048);
  expect((await samsa('topic list')).stdout).toMatch(/ 2\.\d KB\n$/);
  expect(await json('group list')).toMatchObject([{ group: 'g', members: 0, lag: 2 }]);
});

test('group reset moves only the partitions after the colon', async () => {
  const { samsa, json } = await start();
  await samsa('topic create t -p 3');
  for (const partition of [0, 1, 2]) await samsa(`produce t -p ${partition}`, 'a\nb\n');
  await samsa('group reset g --topic t --to 0');
  expect(await samsa('group reset g --topic t:1 --to 2')).toMatchObject({ code: 0 });
  expect((await json('group describe g'))[0].offsets).toMatchObject([{ offset: 0 }, { offset: 2 }, { offset: 0 }]);
  expect(await json('group reset g -t t:2,0 -t t:2 --to 1')).toMatchObject([{ partition: 0 }, { partition: 2 }]);
  expect((await samsa('group reset g --topic t:1,3 --to 0')).stderr).toContain('t has no partition 3');
  expect(await samsa('group reset g --topic t: --to 0')).toMatchObject({ code: 2 });
});

test('group delete-offsets deletes only the offsets that it names', async () => {
  const { samsa, json } = await start();
  for (const topic of ['t', 'u']) await samsa(`topic create ${topic} -p 2`);
  await samsa('group reset g -t t -t u --to 0');
  expect(await samsa('group delete-offsets g -t t:0 -t typo')).toMatchObject({ code: 1 });
  expect(await samsa('group delete-offsets nobody -t t')).toMatchObject({ code: 1 });
  expect(await json('group delete-offsets g -t t:1 -t u')).toHaveLength(3);
  expect(await json('group reset g --to 0 --dry-run')).toMatchObject([{ topic: 't', from: 0 }, { from: null }]);
});

test('every command reports a missing topic in the same way', async () => {
  const { samsa, directory } = await start({ 'auto.create.topics.enable': 'false' });
  const stderr =
    'samsa: UNKNOWN_TOPIC_OR_PARTITION: there is no topic typo. List the topics with `samsa topic list`.\n';
  for (const line of [
    'topic describe typo',
    'topic alter typo -p 2',
    'topic delete typo --yes',
    'topic delete typo --dry-run',
    'config get topic typo',
    'config set topic typo retention.ms=1',
    'config unset topic typo retention.ms',
    'produce typo',
    'consume typo -e',
    'consume typo -G g',
    'tail typo',
    'group reset g --to 0 --topic typo',
    'cluster elect typo',
    'cluster moves start typo-0=1',
    'cluster moves cancel typo',
    'cluster throttle set 1MB --topic typo',
    `backup --to ${directory} --topics typo`,
  ]) {
    // `produce` waits for the topic to be auto-created until `default.api.timeout.ms` expires, so shorten that timeout.
    const result = await samsa(line === 'produce typo' ? `${line} -X default.api.timeout.ms=1ms` : line, 'x\n');
    expect.soft(result.code, line).toBe(1);
    expect.soft(result.stderr.split(/^/m).at(-1), line).toBe(stderr);
  }
});

test('topic empty deletes all records, or those before an offset or a time, once it is confirmed', async () => {
  const { samsa, json } = await start();
  const lines = [5, 4, 3, 1, 0].map((hours) =>
    JSON.stringify({ value: `${hours}`, timestamp: Date.now() - hours * 3_600_000 }),
  );
  await samsa('produce t --json', lines.join('\n'));
  const values = async () => (await samsa('consume t -e')).stdout.replaceAll('\n', '');

  expect(await samsa('topic empty t')).toMatchObject({ code: 2, stderr: expect.stringContaining('add --yes') });
  expect((await samsa('topic empty t --before 9 -y')).stderr).toContain('t-0 ends at offset 5, before 9');
  expect((await samsa('topic empty _schemas -y')).stderr).toContain('--force');
  expect(await values()).toBe('54310');

  expect(await json('topic empty t:0 --before 1 -y')).toEqual([
    { topic: 't', partition: 0, outcome: 'deleted', start: 1 },
  ]);
  expect((await samsa('topic empty t --before 2h -y')).stderr).toContain('(2 offsets) cannot be restored');
  expect(await values()).toBe('10');
  await samsa('topic empty t -y');
  expect(await values()).toBe('');
});

test('a script needs --yes even if there is nothing to delete', async () => {
  const { samsa } = await start();
  await samsa('topic create t');
  for (const line of ['topic empty t', 'topic delete none', 'topic delete none --if-exists']) {
    expect(await samsa(line), line).toMatchObject({ code: 2, stderr: expect.stringContaining('add --yes') });
  }
});

test('the dry run of topic empty refuses a compacted topic, as the command does', async () => {
  const { samsa } = await start();
  await samsa('topic create t -c cleanup.policy=compact');
  await samsa('produce t -k key', 'value');
  const refusal = { code: 1, stderr: expect.stringContaining('Set its cleanup.policy to compact,delete first') };
  expect(await samsa('topic empty t --dry-run')).toMatchObject(refusal);

  await samsa('config set topic t cleanup.policy=compact,delete');
  expect(await samsa('topic empty t --dry-run')).toMatchObject({ code: 0 });
});

test('one name that fails does not stop the others', async () => {
  const { samsa, json } = await start();
  await samsa('topic create b');
  const created = await samsa('topic create a b c! d --json');
  expect(created).toMatchObject({ code: 1, stderr: expect.stringMatching(/'b' already exists.*c!/) });
  expect(JSON.parse(created.stdout)).toMatchObject([
    { topic: 'a', created: true, partitions: 1 },
    { topic: 'b', created: false, error: 'TOPIC_ALREADY_EXISTS' },
    { topic: 'c!', created: false, error: 'INVALID_TOPIC_EXCEPTION' },
    { topic: 'd', created: true },
  ]);
  expect(await json('topic create a --if-not-exists')).toEqual({ topic: 'a', created: false });
  expect(await samsa('topic delete a none d -y')).toMatchObject({ code: 1, stdout: 'a deleted\nd deleted\n' });
});

test('the dry runs of schema commands change nothing, and refuse what the commands would', async () => {
  const { samsa, json } = await start();
  await samsa('topic create orders');
  await samsa('schema register orders-value - -t avro', JSON.stringify(order()));
  const state = async () => [await json('schema list'), await json('schema use orders')];
  const before = await state();

  const optional = JSON.stringify(order({ name: 'note', type: 'string', default: '' }));
  for (const line of [
    'register orders-value -',
    'compatibility orders-value full',
    'use orders orders-value',
    'delete orders-value --permanent',
  ]) {
    expect(await samsa(`schema ${line} --dry-run`, optional), line).toMatchObject({ code: 0 });
  }
  expect((await samsa('schema register orders-value - --dry-run', '"int"')).code).toBe(1);
  expect((await samsa('schema compatibility orders-value sideways --dry-run')).code).toBe(1);
  expect(await state()).toEqual(before);
});
