/** Hanging transactions (KIP-664): how brokers report them, and which ones `samsa cluster abort-hanging` aborts. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { errorName } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { startCluster } from '../../../src/index.ts';
import * as api from '../../support/apis.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';
import { cli } from './support.ts';

const ONE_COORDINATOR = { 'transaction.state.log.num.partitions': '1' };
/** A broker asks the coordinators about a transaction that is open at two checks, which are 10 s apart. */
const TWO_CHECKS_MS = 20_000;

type Producer = Awaited<ReturnType<typeof initProducer>>;

async function initProducer(client: RawClient, transactionalId: string) {
  await client.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: [transactionalId] });
  const response = await client.request(api.initProducerId, 5, { transactionalId, transactionTimeoutMs: 900_000 });
  expect(errorName(response.errorCode)).toBe('NONE');
  return { transactionalId, producerId: response.producerId, producerEpoch: response.producerEpoch };
}

/** Writes the first record of a transaction. From Produce version 12, that adds the partition to the transaction. */
async function begin(client: RawClient, producer: Producer, topic: string, version = 12): Promise<void> {
  const { transactionalId, producerId, producerEpoch } = producer;
  const record = { timestamp: Date.now(), key: null, value: Buffer.from(transactionalId) };
  const records = buildBatch([record], { producerId, producerEpoch, baseSequence: 0, isTransactional: true });
  const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }];
  const body = { transactionalId, acks: -1, timeoutMs: NEVER_MS, topicData };
  const { responses } = await client.request(api.produce, version, body);
  expect(errorName(responses[0]!.partitionResponses[0]!.errorCode)).toBe('NONE');
}

async function commit(client: RawClient, producer: Producer): Promise<void> {
  const { errorCode } = await client.request(api.endTxn, 5, { ...producer, committed: true });
  expect(errorName(errorCode)).toBe('NONE');
}

async function committed(port: number, topic: string): Promise<string> {
  return (await cli(port, ['consume', topic, '--exit-at-end'])).stdout;
}

/** Starts a broker whose coordinator has lost the transaction of `pay` in `orders`, as after a power failure. */
async function afterPowerFailure(settings: Record<string, string> = {}) {
  const before = await startTestBroker(ONE_COORDINATOR);
  await before.broker.localClient().createTopics([{ name: 'orders' }, { name: 'reports' }]);
  await cli(before.port, ['produce', 'orders'], { stdin: 'before\n' });

  const first = await before.connect();
  const pay = await initProducer(first, 'pay');
  const state = join(before.directory, '__transaction_state-0');
  const segment = '00000000000000000000.log';
  const flushed = fs.readFileSync(join(state, segment));
  await begin(first, pay, 'orders');
  await cli(before.port, ['produce', 'orders'], { stdin: 'after\n' });
  await before.stop();

  fs.rmSync(state, { recursive: true });
  fs.mkdirSync(state);
  fs.writeFileSync(join(state, segment), flushed);
  for (const file of ['.kafka_cleanshutdown', 'recovery-point-offset-checkpoint', 'replication-offset-checkpoint']) {
    fs.rmSync(join(before.directory, file), { force: true });
  }

  const clock = new StoppedClock(Date.now());
  const lines: string[] = [];
  // The broker's session must not expire while the clock advances past a heartbeat that is in flight.
  const configs = { ...ONE_COORDINATOR, 'broker.session.timeout.ms': String(NEVER_MS), ...settings };
  const samsa = await startTestBroker(configs, before.directory, lines, { clock });
  const run = (line: string) => cli(samsa.port, line.split(' '));
  return { samsa, client: await samsa.connect(), clock, lines, run };
}

test('a hanging transaction is a problem until the recommended command aborts it; a long one is left alone', async () => {
  const { samsa, client, clock, lines, run } = await afterPowerFailure();
  const long = await initProducer(client, 'long');
  await begin(client, long, 'orders');

  const laterProblems = () => clock.advance(TWO_CHECKS_MS).then(() => samsa.broker.problems());
  await expect.poll(laterProblems).toEqual([expect.stringContaining('1 hanging transaction')]);
  expect(samsa.broker.problems()[0]).not.toContain('orders');
  expect(lines.filter((line) => line.includes('samsa cluster abort-hanging orders'))).toHaveLength(1);
  for (const command of ['cluster', 'doctor']) {
    const { code, stdout } = await run(command);
    expect(stdout).toContain('1 hanging transaction: orders-0 at offset 1');
    expect(stdout).toContain('samsa cluster abort-hanging orders');
    expect(code).toBe(1);
  }

  // Once the transaction has blocked the partition for a while, it is also a diagnostics finding.
  await clock.advance(TWO_CHECKS_MS);
  expect((await run('doctor')).stdout).toMatch(/\[open-transaction\]\n.*\n.*samsa cluster abort-hanging orders/);

  expect((await run('cluster abort-hanging --dry-run')).stdout).toContain('would abort 1 hanging transaction');
  expect((await run('cluster abort-hanging orders')).stderr).toContain('add --yes');
  expect(await committed(samsa.port, 'orders')).toBe('before\n');

  const aborted = await run('cluster abort-hanging orders --yes --json');
  expect(JSON.parse(aborted.stdout)).toMatchObject({
    hanging: [{ topic: 'orders', partition: 0, startOffset: 1 }],
    known: [{ startOffset: 3, transactionalId: 'long' }],
    changed: true,
  });
  expect(aborted.code).toBe(0);
  expect(samsa.broker.problems()).toEqual([]);
  expect(await run('cluster')).toMatchObject({ code: 0 });
  expect(await committed(samsa.port, 'orders')).toBe('before\nafter\n');

  const refused = await run('cluster abort-hanging orders --yes');
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('coordinator knows it as long') });
  await commit(client, long);
  await expect.poll(() => committed(samsa.port, 'orders')).toBe('before\nafter\nlong\n');
});

test('a transaction hangs even if its producer has begun another one in a different partition', async () => {
  const { samsa, client, run } = await afterPowerFailure();
  const pay = await initProducer(client, 'pay');
  await begin(client, pay, 'reports');

  expect((await run('cluster abort-hanging --yes')).stdout).toContain('aborted 1 hanging transaction');
  await commit(client, pay);
  expect(await committed(samsa.port, 'orders')).toBe('before\nafter\n');
  await expect.poll(() => committed(samsa.port, 'reports')).toBe('pay\n');
});

test('a transaction that ACLs hide from the user is not taken for a hanging one', async () => {
  const { samsa, client, run } = await afterPowerFailure({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  });
  const long = await initProducer(client, 'long');
  await begin(client, long, 'reports');
  const acl = '--transactional-id long --principal someone-else -o all';
  expect(await run(`acl add ${acl}`)).toMatchObject({ code: 0 });

  const refused = await run('cluster abort-hanging reports --yes');
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('ACLs may hide transactions') });
  expect(await run('cluster abort-hanging orders --yes')).toMatchObject({ code: 0 });

  expect(await run('acl add --transactional-id long --principal ANONYMOUS -o all')).toMatchObject({ code: 0 });
  await commit(client, long);
  await expect.poll(() => committed(samsa.port, 'reports')).toBe('long\n');
});

test('without topics, it checks those that the user may read, and fails if there are none', async () => {
  const { samsa, run } = await afterPowerFailure({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  });
  const client = samsa.broker.localClient();
  await client.produce('reports', [{ value: 'later', delayMs: NEVER_MS }]);
  await client.close();
  const allow = async (rule: string) => expect(await run(`acl add ${rule}`)).toMatchObject({ code: 0 });
  await allow('--cluster --principal ANONYMOUS -o alter');
  await allow('--transactional-id * --principal ANONYMOUS -o describe');
  await allow('--topic * --principal someone-else -o read');

  const blind = await run('cluster abort-hanging --yes');
  expect(blind).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('nothing was checked') });

  await allow('--topic * --principal ANONYMOUS -o read');
  expect(await run('cluster abort-hanging __scheduled_messages --yes')).toMatchObject({ code: 1 });
  expect(await run('cluster abort-hanging --yes')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('aborted 1 hanging transaction'),
    stderr: expect.stringContaining('may not read: __scheduled_messages\n'),
  });
});

test('in a cluster, nothing is reported or aborted while the coordinator is down', async () => {
  const configs = {
    ...ONE_COORDINATOR,
    'transaction.state.log.replication.factor': 1,
    'transaction.state.log.min.isr': 1,
    'transaction.partition.verification.enable': false,
  };
  const cluster = await startCluster({ brokers: 3, configs });
  onTestFinished(() => cluster.close());
  const portOf = (id: number) => Number(cluster.brokers[id - 1]!.address.split(':')[1]);
  const connect = async (id: number) => {
    const client = await RawClient.connect(portOf(id));
    onTestFinished(() => client.close());
    return client;
  };

  const found = await (await connect(1)).request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['long'] });
  const coordinatorId = found.coordinators[0]!.nodeId;
  const leaderId = (coordinatorId % 3) + 1;
  const leader = await connect(leaderId);
  const run = (line: string) => cli(portOf(leaderId), line.split(' '));
  const shows = (text: string) =>
    cluster.waitFor(async () => {
      await cluster.clock.advance(TWO_CHECKS_MS);
      const { stdout } = await run('cluster');
      expect(stdout).toContain(text);
      return stdout;
    }, POLL_TIMEOUT_MS);

  const assignments = [{ partitionIndex: 0, brokerIds: [leaderId] }];
  const topics = [{ name: 'orders', numPartitions: -1, replicationFactor: -1, assignments }];
  await leader.request(api.createTopics, 7, { topics });
  const long = await initProducer(await connect(coordinatorId), 'long');
  await begin(leader, long, 'orders');
  // Without verification, an older client can write to a transaction that no coordinator knows.
  await begin(leader, { transactionalId: 'ghost', producerId: 1_000_000, producerEpoch: 0 }, 'orders', 11);

  await cluster.stop(coordinatorId);
  expect(await shows('could not check whether its open transactions hang')).not.toContain('hanging transaction');
  const refused = await run('cluster abort-hanging orders --yes -X default.api.timeout.ms=1');
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('cannot list all transactions') });

  await cluster.start(coordinatorId);
  await shows('1 hanging transaction: orders-0 at offset 1');
  expect((await run('cluster abort-hanging orders --yes')).stdout).toContain('aborted 1 hanging transaction');
  await commit(await connect(coordinatorId), long);
  await expect.poll(() => committed(portOf(leaderId), 'orders')).toBe('long\n');
});
