/** Kafka's tools in the image. The expected lines are from the transcripts in `compat-tests/comparison/tools/expected/`. */
import { PassThrough, Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { freePort } from '../../compat-tests/harness/ports.ts';
import { runTool } from '../../deploy/image/tools/tools.ts';
import * as api from '../support/apis.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { NEVER_MS } from '../support/timeouts.ts';

async function run(line: string, input: string | Readable = '') {
  const [tool, ...args] = line.split(' ');
  const printed = { stdout: '', stderr: '' };
  const stream = (name: keyof typeof printed) => ({
    write(text: string | Uint8Array, done?: () => void) {
      printed[name] += text;
      done?.();
    },
  });
  const { signal } = new AbortController();
  const stdin = typeof input === 'string' ? Readable.from([input]) : input;
  const streams = { stdin, stdout: stream('stdout'), stderr: stream('stderr') };
  const code = await runTool(tool!, args, { env: {}, ...streams, signal: () => signal, printSignal: () => signal });
  return { code, ...printed };
}

test('an init job waits for the broker, then creates, changes, describes and deletes a topic', async () => {
  const port = await freePort();
  const on = (line: string, input?: string) => run(`${line} --bootstrap-server :${port}`, input);
  const created = on('kafka-topics --create -topic orders --partitions=1 --replication 1');
  await startTestBroker({ listeners: `PLAINTEXT://localhost:${port}` });
  expect(await created).toMatchObject({ code: 0, stdout: 'Created topic orders.\n' });
  expect(await on('kafka-topics --create --topic orders')).toMatchObject({
    code: 1,
    stdout: "Error while executing topic command : Topic 'orders' already exists.\n",
  });
  await on('kafka-topics --alter --topic orders --partitions 2');
  await on('kafka-configs --alter --topic orders --add-config cleanup.policy=[compact,delete],retention.ms=9000000');
  expect((await on('kafka-topics --describe --topic ord.*')).stdout.split('\n')).toEqual([
    expect.stringMatching(
      /^Topic: orders\tTopicId: \S{22}\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: cleanup.policy=compact,delete,.*retention.ms=9000000/,
    ),
    '\tTopic: orders\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: ',
    '\tTopic: orders\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: ',
    '',
  ]);
  // A compacted topic rejects records without a key.
  const produce = 'kafka-console-producer --topic orders --property parse.key=true --property key.separator=:';
  expect(await on(produce, 'a:1\n')).toMatchObject({ code: 0 });
  expect(await on(produce, 'a:1\nb\n')).toMatchObject({ code: 1, stderr: expect.stringContaining('Line 2 has no') });
  await on('kafka-topics --delete --topic orders');
  expect(await on('kafka-topics --list --exclude-internal')).toMatchObject({ code: 0, stdout: '\n' });
});

test('the console producer closes its input after an error, so that the process can exit', async () => {
  const { port } = await startTestBroker();
  const terminal = new PassThrough();
  terminal.write('no key\n');
  const produce = `kafka-console-producer --topic t --property parse.key=true --bootstrap-server :${port}`;
  expect(await run(produce, terminal)).toMatchObject({ code: 1 });
  await expect.poll(() => terminal.destroyed).toBe(true);
});

test('a group continues after the last printed message of each partition, until it is reset', async () => {
  const port = await freePort();
  await startTestBroker({ listeners: `PLAINTEXT://localhost:${port}`, 'num.partitions': '3' });
  const on = (line: string, input?: string) => run(`${line} --bootstrap-server :${port}`, input);
  const consume = async (count: number) => {
    const { stdout } = await on(`kafka-console-consumer --topic t --group g --from-beginning --max-messages ${count}`);
    return stdout.trim().split('\n');
  };
  const values = [...'abcdefgh'];
  await on(
    'kafka-console-producer --topic t --property parse.key=true',
    values.map((each) => `${each}\t${each}\n`).join(''),
  );
  const first = await consume(1);
  const reset = 'kafka-consumer-groups --group g --reset-offsets --all-topics --to-earliest';
  expect((await on(reset)).stderr).toContain('add --execute');
  expect([...first, ...(await consume(7))].sort()).toEqual(values);
  await on(`${reset} --execute`);
  expect((await consume(8)).sort()).toEqual(values);
});

test.each(['classic', 'consumer'])('a %s group member reports a topic that it may not describe', async (protocol) => {
  const { port } = await startTestBroker({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  });
  const on = (line: string) => run(`${line} --bootstrap-server 127.0.0.1:${port}`);
  await on('kafka-acls --add --allow-principal User:alice --topic secret');
  const result = await on(`kafka-console-consumer --topic secret --command-property group.protocol=${protocol}`);
  expect(result).toMatchObject({ code: 1, stderr: expect.stringMatching(/authoriz/i) });
});

test('a script writes dead letters with headers, and counts them', async () => {
  const { port } = await startTestBroker();
  const on = (line: string, input?: string) => run(`${line} --bootstrap-server 127.0.0.1:${port}`, input);
  const produce = 'kafka-console-producer --topic dlq --sync --producer-property acks=1 --property parse.headers=true';
  expect(await on(produce, 'a:1,b:2\tx\n'.repeat(3))).toMatchObject({ code: 0 });
  expect(await on('kafka-get-offsets --topic dlq')).toMatchObject({ code: 0, stdout: 'dlq:0:3\n' });
  const consume = 'kafka-console-consumer --topic dlq --partition 0 --offset 0 --max-messages 1';
  expect((await on(`${consume} --property print.headers=true`)).stdout).toBe('a:1,b:2\tx\n');
});

test('errors and warnings contain the words that scripts search for', async () => {
  const { port } = await startTestBroker();
  const outputOf = async (line: string) => {
    const { stdout, stderr } = await run(`${line} --bootstrap-server 127.0.0.1:${port}`);
    return stdout + stderr;
  };

  expect(await outputOf('kafka-topics --create --topic a.b')).toMatch(/^WARNING: Due to limitations in metric names,/);
  expect(await outputOf('kafka-topics --describe --topic c')).toContain("Topic 'c' does not exist as expected");
  expect(await outputOf('kafka-get-offsets --topic c')).toContain('Could not match any topic-partitions');
  expect(await outputOf('kafka-console-consumer --topic a.b --partition 0 --timeout-ms 1')).toContain(
    'Processed a total of 0 messages',
  );
  expect(await outputOf('kafka-consumer-groups --describe --group g')).toMatch(
    /^Error: Executing consumer group command failed.*GroupIdNotFoundException: Group g not found/m,
  );
  expect(await outputOf('kafka-consumer-groups --delete --group g')).toMatch(
    /^Error: Deletion of some consumer groups failed.*GroupIdNotFoundException.*does not exist/ms,
  );
});

test('refusals for an active group exit with 0, and contain the words that scripts search for', async () => {
  const samsa = await startTestBroker();
  const on = (line: string) => run(`${line} --bootstrap-server 127.0.0.1:${samsa.port}`);
  await on('kafka-topics --create --topic t');
  const member = await samsa.connect();
  await member.request(api.findCoordinator, 2, { key: 'g', keyType: 0 });
  const { memberId, generationId } = await member.request(api.joinGroup, 3, {
    groupId: 'g',
    sessionTimeoutMs: 1_800_000,
    rebalanceTimeoutMs: NEVER_MS,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
  });
  await member.request(api.syncGroup, 2, { groupId: 'g', memberId, generationId, assignments: [] });

  expect(await on('kafka-consumer-groups --group g --reset-offsets --topic t --to-earliest --execute')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(
      /^Error: Assignments can only be reset if the group 'g' is inactive.*current state is Stable/m,
    ),
  });
  expect(await on('kafka-consumer-groups --group g --delete')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Error: Deletion of some.*GroupNotEmptyException: The group is not empty/ms),
  });
});

test.each([
  ['kafka-topics --list --zookeeper zookeeper:2181', '--bootstrap-server'],
  ['kafka-topics --list --partitions 3', '--partitions is not supported'],
  ['kafka-topics --alter --topic a --config retention.ms=1', '--config is not supported'],
  ['kafka-topics --create --topic a --replica-assignment 1', '--replica-assignment is not supported'],
  ['kafka-topics --list --delete', 'expected one of'],
  ['kafka-configs --alter --user a --client b --add-config producer_byte_rate=1', 'expected one of'],
  ['kafka-configs --describe --topic a --entity-type brokers', 'expected one of'],
  ['kafka-console-producer --topic a --property ignore.error=true', 'ignore.error is not supported'],
  ['kafka-console-producer --topic a --producer-property partitioner.class=My', 'partitioner.class is not supported'],
  ['kafka-broker-api-versions --topic a', '--topic is not supported'],
  ['cub zk-ready zookeeper:2181 30', 'only kafka-ready'],
  ['kafka-console-consumer --topic a --formatter io.confluent.AvroMessageFormatter', 'is not supported'],
  ['kafka-console-consumer --topic a --property print.epoch=true', 'print.epoch is not supported'],
  ['kafka-console-consumer --topic a --offset 3', '--partition is required'],
  ['kafka-consumer-groups --delete --group a --topic b', '--topic is not supported'],
  ['kafka-acls --remove --force', 'a resource such as --topic is required'],
])('%s is refused, rather than run in part', async (line, advice) => {
  expect(await run(line)).toEqual({ code: 2, stdout: '', stderr: expect.stringContaining(advice) });
});
