/** Tests that a copy or a redrive with the CLI keeps each key's partition and order, and reports what it leaves out. */
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, assert, expect, onTestFinished, test, vi } from 'vitest';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import { LocalClient } from '../../../src/client/local/local-client.ts';
import { startBroker } from '../../../src/index.ts';
import { cli } from './support.ts';

const broker = await startBroker();
afterAll(() => broker.close());

const samsa = (line: string, stdin = '') => cli(broker.port, line.split(' '), { stdin });
const jsonLines = (records: readonly object[]) => records.map((record) => `${JSON.stringify(record)}\n`).join('');
const valuesOf = async (topic: string) => (await broker.records(topic)).map(({ value }) => String(value));
const progressFile = (stderr: string) => /--resume "(.+?)"/.exec(stderr)?.[1];

/** Runs `samsa produce --json` again, as the error message of its last run advises. */
function resume(topic: string, stderr: string, stdin: string, ...flags: string[]) {
  const file = progressFile(stderr);
  const args = ['produce', topic, '--json', ...flags, ...(file === undefined ? [] : ['--resume', file])];
  return cli(broker.port, args, { stdin });
}

test('after rejections, skipping or retrying writes every other line once, in the order of its key', async () => {
  const line = fc.record({
    key: fc.constantFrom('a', 'b', 'c', 'd', null),
    size: fc.constantFrom(0, 0, 0, 1500, 2500),
  });
  const lines = fc.array(line, { minLength: 1, maxLength: 40, size: 'max' });
  let runs = 0;

  const property = fc.property(lines, fc.nat(2), async (input, retries) => {
    const topic = `property-${runs++}`;
    const records = input.map(({ key, size }, at) => ({ key, value: `${at}`.padEnd(size) }));
    const stdin = jsonLines(records);
    let limit = 1000;
    await samsa(`topic create ${topic} --partitions 3 --config max.message.bytes=${limit}`);

    let result = await samsa(`produce ${topic} --json`, stdin);
    for (let retry = 0; retry < retries && result.code !== 0; retry++) {
      expect(result.stderr).toContain(`line ${input.findIndex(({ size }) => size > limit) + 1}:`);
      limit += 1000;
      await samsa(`config set topic ${topic} max.message.bytes=${limit}`);
      result = await resume(topic, result.stderr, stdin);
    }
    if (result.code !== 0) {
      expect(result.stderr).toContain('--skip-rejected');
      result = await resume(topic, result.stderr, stdin, '--skip-rejected');
    }

    expect(result.code).toBe(0);
    const expected = records.filter(({ value }) => value.length < limit).map(({ value }) => Number(value));
    const written = (await valuesOf(topic)).map(Number);
    expect(written.toSorted((a, b) => a - b)).toEqual(expected);
    for (const key of 'abcd') {
      const hasKey = (at: number) => input[at]!.key === key;
      expect(written.filter(hasKey)).toEqual(expected.filter(hasKey));
    }
  });
  await fc.assert(property, { numRuns: 20 });
});

test('a keyless line for a compacted topic is named, and can be corrected; other input is refused', async () => {
  await samsa('topic create compacted --partitions 3 --config cleanup.policy=compact');
  const corrected = Array.from({ length: 12_000 }, (_, at) => ({ key: `${at}`, value: `${at}` }));
  const input = corrected.map((record, at) => (at === 499 ? { value: record.value } : record));

  const { stderr } = await samsa('produce compacted --json', jsonLines(input));
  expect(stderr).toContain('INVALID_RECORD: line 500:');

  const reordered = await resume('compacted', stderr, jsonLines(corrected.toReversed()));
  expect(reordered.stderr).toContain('the input differs');
  expect((await resume('another', stderr, jsonLines(corrected))).code).toBe(2);

  expect((await resume('compacted', stderr, jsonLines(corrected))).code).toBe(0);
  expect((await resume('compacted', stderr, jsonLines(corrected))).stdout).toMatch(/"written": ?0/);
  expect((await valuesOf('compacted')).sort()).toEqual(corrected.map(({ value }) => value).sort());
});

test('an import that stopped at a malformed line can be resumed', async () => {
  const { stderr } = await samsa('produce malformed --json', '{"value":"a"}\n{"value":');
  await resume('malformed', stderr, '{"value":"a"}\n{"value":"b"}');

  expect(await valuesOf('malformed')).toEqual(['a', 'b']);
});

// Only Linux has /dev/shm.
test.runIf(process.platform === 'linux')(
  'an import can be resumed without a writable temporary directory',
  async () => {
    vi.stubEnv('TMPDIR', join(import.meta.dirname, 'missing'));
    onTestFinished(() => void vi.unstubAllEnvs());
    const { stderr } = await samsa('produce read-only --json', '{"value":"a"}\n{"value":');
    onTestFinished(() => rmSync(dirname(progressFile(stderr)!), { recursive: true }));
    await resume('read-only', stderr, '{"value":"a"}\n{"value":"b"}');

    expect(await valuesOf('read-only')).toEqual(['a', 'b']);
  },
);

const SPRING = {
  'kafka_dlt-original-topic': ['spring', 'spring-retry'],
  'kafka_dlt-original-partition': [{ base64: 'AAAAAw==' }, { base64: 'AAAABA==' }],
};
const connect = (topic: string) => ({ '__connect.errors.topic': topic, '__connect.errors.partition': '10' });

// In Kafka's UtilsTest, murmur2("21") is -973932308, which is partition 0 of 12. Its CRC-32 gives partition 4.
test.each([
  { args: 'spring', headers: SPRING, partition: 3 },
  { args: 'spring-retry', headers: SPRING, partition: 4 },
  { args: 'connect', headers: connect('connect'), partition: 10 },
  { args: 'elsewhere', headers: SPRING, partition: 0 },
  { args: 'source', headers: connect('source'), partition: 0 },
  { args: 'chosen -X partitioner=consistent_random', headers: connect('chosen'), partition: 4 },
  { args: 'same --same-partition', headers: connect('same'), partition: 7 },
])('produce $args sends a dead letter to partition $partition', async ({ args, headers, partition }) => {
  const topic = args.split(' ')[0]!;
  await samsa(`topic create ${topic} --partitions 12`);

  const input = jsonLines([{ topic: 'source', partition: 7, key: '21', value: '', headers }]);
  const { stderr } = await samsa(`produce ${args} --json`, input);

  expect(await broker.records(topic)).toMatchObject([{ partition }]);
  expect(stderr.includes('as in the Java client')).toBe(partition === 0);
});

test('an unknown partitioner is refused', async () => {
  expect((await samsa('produce t -X partitioner=crc', 'a')).stderr).toContain('consistent_random');
});

test.each(['plain', 'grouped -G g'])('consume %s omits aborted records and reports open transactions', async (args) => {
  const topic = args.split(' ')[0]!;
  await broker.produce(topic, { value: 'committed' });

  const aborted = broker.transaction(async (transaction) => {
    await transaction.send(topic, { value: 'aborted' });
    const { stdout, stderr } = await samsa(`consume ${args} -e --json`);
    expect(JSON.parse(stdout).value).toBe('committed');
    expect(stderr).toContain(`${topic}-0 ends at offset 1, where a transaction is still open`);
    throw new Error('rolled back');
  });
  await expect(aborted).rejects.toThrow('rolled back');

  await expect.poll(() => samsa(`consume ${topic} -e`)).toMatchObject({ stdout: 'committed\n', stderr: '' });
  expect((await samsa(`consume ${topic} -e --isolation read_uncommitted`)).stdout).toBe('committed\naborted\n');

  const uncommitted = `consume ${topic} -e -X isolation.level=read_uncommitted`;
  expect((await samsa(uncommitted)).stdout).toBe('committed\naborted\n');
  expect((await samsa(`${uncommitted} --isolation read_committed`)).stdout).toBe('committed\n');
  expect((await samsa(`consume ${args} -e -X isolation.level=dirty`)).code).toBe(2);
});

test.each(['held', 'held-group -G h'])('consume %s says that it waits for an open transaction', async (args) => {
  const topic = args.split(' ')[0]!;
  await broker.produce(topic, { value: 'committed' });

  let consuming: ReturnType<typeof cli> | undefined;
  await broker.transaction(async (transaction) => {
    await transaction.send(topic, { value: 'later' });
    await new Promise<void>((onPrinted) => {
      consuming = cli(broker.port, `consume ${args} --count 2`.split(' '), { drain: async () => onPrinted() });
    });
  });

  expect(await consuming).toMatchObject({
    stdout: 'committed\nlater\n',
    stderr: expect.stringContaining(`waiting for an open transaction in ${topic}-0`),
  });
});

test('consume reports records that are deleted before it reaches them', async () => {
  // Each record fills a fetch response.
  for (let count = 0; count < 4; count++) {
    await broker.produce('expiring', { value: 'x'.repeat(700_000) });
  }
  const { client } = broker;
  assert(client instanceof LocalClient);
  const drain = () => deleteRecords(client.cluster, [{ topic: 'expiring', partition: 0 }], 3);

  const { stdout, stderr } = await cli(broker.port, ['consume', 'expiring', '-e', '-f', '%o'], { drain });

  expect(stdout).toBe('03');
  expect(stderr).toContain('offsets 1 to 2 of expiring-0 were deleted');
});

test('a dead letter whose partition the target lacks is partitioned by key', async () => {
  await samsa('topic create shrunk --partitions 4');

  // murmur2("21") is partition 0 of 12, and therefore of 4.
  const letter = { topic: 'source', key: '21', value: '', headers: connect('shrunk') };
  const { code, stderr } = await samsa('produce shrunk --json', jsonLines([letter, letter]));

  expect(code).toBe(0);
  expect(stderr.match(/names partition 10, but shrunk has 4 partitions/g)).toHaveLength(1);
  expect(await broker.records('shrunk')).toMatchObject([{ partition: 0 }, { partition: 0 }]);
});

test.each([
  { topic: 'daily', config: 'retention.ms=1d', isRefused: true },
  { topic: 'monthly', config: 'retention.ms=30d', isRefused: false },
  { topic: 'forever', config: 'retention.ms=-1', isRefused: false },
  { topic: 'latest-values', config: 'cleanup.policy=compact', isRefused: false },
  { topic: 'restamped', config: 'message.timestamp.type=LogAppendTime', isRefused: false },
])('importing a ten-day-old record with $config is refused: $isRefused', async ({ topic, config, isRefused }) => {
  await samsa(`topic create ${topic} --config ${config}`);
  const records = [0, 10].map((days) => ({ key: 'k', value: '', timestamp: Date.now() - days * 86_400_000 }));

  const { code, stderr } = await samsa(`produce ${topic} --json`, jsonLines(records));

  expect(code).toBe(isRefused ? 2 : 0);
  expect(stderr).toEqual(
    isRefused ? expect.stringContaining('line 2 is older than the retention of daily (1 day)') : '',
  );
  expect(await broker.records(topic)).toHaveLength(isRefused ? 0 : 2);
});

test('each choice that a refused import of old records offers works', async () => {
  const startMs = Date.now();
  const input = jsonLines([{ value: 'tea', timestamp: 1000 }]);
  const { stderr } = await samsa('produce history --json', input);

  for (const flag of stderr.match(/--new-timestamps|--allow-expired/g)!) {
    expect(await samsa(`produce history --json ${flag}`, input)).toMatchObject({ code: 0 });
  }
  expect(await samsa(/`samsa (.*?)`/.exec(stderr)![1]!)).toMatchObject({ code: 0 });
  expect(await samsa('produce history --json', input)).toMatchObject({ code: 0 });

  const [restamped, ...kept] = await broker.records('history');
  expect(restamped!.timestamp).toBeGreaterThanOrEqual(startMs);
  expect(kept).toMatchObject([{ timestamp: 1000 }, { timestamp: 1000 }]);
});

test.each(['offset', 'time'])('consume starts at the requested %s, even behind an open transaction', async (topic) => {
  const timestamp = Date.now();
  await broker.createTopic(topic);

  const { consuming } = await broker.transaction(async (transaction) => {
    await transaction.send(topic, { value: 'open', timestamp });
    await broker.produce(topic, [
      { value: 'early', timestamp },
      { value: 'wanted', timestamp: timestamp + 1 },
    ]);
    const fetch = broker.faults.inject({ api: 'Fetch', topic, count: 1, delayMs: 0 });
    const consuming = samsa(`consume ${topic} -c 1 -o ${topic === 'offset' ? 2 : `s@${timestamp + 1}`}`);
    await fetch.whenFired();
    return { consuming };
  });

  expect((await consuming).stdout).toBe('wanted\n');
});
