/**
 * Samsa and Apache Kafka take turns on one data directory and one remote store. Each must serve the segments that the
 * other uploaded, and then uploads more. Transactions are committed, aborted, or left open for the next broker.
 *
 *   --turns A,B,…    each `samsa` or `kafka` (kafka,samsa,kafka,samsa)
 *   --plugin PATH    the class path of Aiven's plugin, to use with compression instead of LocalTieredStorage
 */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll } from 'vitest';
import { Broker } from '../../harness/broker.ts';
import { type Kind, kindOf } from '../../harness/broker-process.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { samsaCommand } from '../../harness/commands.ts';
import { jarsOf, kafkaJars, quickJvm } from '../../harness/java/jvm.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { RawProducer, settled, transactionCoordinator } from '../../harness/raw/producer.ts';
import { committedValues } from '../../harness/raw/read-committed.ts';
import { step, suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { fromLocalTieredStorage, logsIn, toLocalTieredStorage } from './layouts.ts';
import { assertDone, type Configs, createTopic, listOffset, MARKS, type Outcome } from './requests.ts';

const options = suiteOptions({
  turns: { type: 'string', default: 'kafka,samsa,kafka,samsa' },
  plugin: { type: 'string' },
});
const REQUEST_TIMED_OUT = 7;
const TOPIC = 'tiered-orders';
const PARTITIONS = [0, 1];
const FIRST_TIMESTAMP = 1_700_000_000_000;
const BATCHES = 20;
const limitMs = 120_000;
const NAMES: Record<string, string> = { samsa: 'Samsa', kafka: 'Apache Kafka' };
const ON = { 'remote.storage.enable': true };
/**
 * Config combinations that Kafka rejects, either when a topic is created with them or when they are applied to the
 * existing tiered topic.
 */
const WRONG_CONFIGS = [
  { ...ON, 'cleanup.policy': 'compact' },
  { ...ON, 'cleanup.policy': 'compact,delete' },
  { ...ON, 'retention.ms': 1000, 'local.retention.ms': 2000 },
  { ...ON, 'retention.ms': 1000, 'local.retention.ms': -1 },
  { ...ON, 'retention.bytes': 1000, 'local.retention.bytes': 2000 },
  { ...ON, 'retention.bytes': 1000, 'local.retention.bytes': -1 },
  { ...ON, 'local.retention.ms': -3 },
  { ...ON, 'local.retention.ms': 1000, 'remote.copy.lag.ms': 2000 },
  { ...ON, 'local.retention.bytes': 1000, 'remote.copy.lag.bytes': 2000 },
  { ...ON, 'remote.log.copy.disable': true, 'retention.ms': 2000, 'local.retention.ms': 1000 },
];

const home = temporaryDirectory('tiered-handover');
const objects = join(home, 'objects');
const local = join(home, 'kafka-tiered-storage');
const broker = await Broker.create();
const { data } = broker;
const turns = options.turns.split(',').map(kindOf);
/** What a read_committed consumer must receive from each partition. */
const committed: string[] = [];
let batchCount = 0;
/** The transaction that was left open when the previous broker stopped, and the values written in it. */
let open: { values: string[]; identity: RawProducer['identity'] } | undefined;
let lastResponses: Awaited<ReturnType<typeof responsesOf>>;
let connection: Raw;

afterAll(() => broker.close());

for (const [turn, kind] of turns.entries()) {
  if (turn > 0) {
    step(
      `${NAMES[kind]} reads the segments that ${NAMES[turns[turn - 1]!]} uploaded to remote storage, and returns the same responses`,
      async () => {
        await handOverTo(kind);
        await check(connection, kind);
      },
    );
  }
  if (turn < turns.length - 1) {
    step(`${NAMES[kind]} uploads more segments to remote storage and reads them back`, async () => {
      if (turn === 0) {
        mkdirSync(objects);
        await handOverTo(kind);
        await create(connection);
      }
      await write(connection, turn, kind);
    });
  }
}

step("samsa dump-log matches Kafka's tool on __remote_log_metadata", async () => {
  await broker.stop();
  compareDumps();
});

async function handOverTo(kind: Kind): Promise<void> {
  await broker.stop();
  if (options.plugin === undefined && kind === 'kafka') toLocalTieredStorage(objects, local);
  if (options.plugin === undefined && kind === 'samsa') fromLocalTieredStorage(local, objects);
  broker.kind = kind;
  broker.settings = settingsOf(kind);
  await broker.start();
  connection = await Raw.connect(broker.address, { responseTimeoutMs: limitMs });
}

function settingsOf(kind: Kind): string[] {
  const both = [
    'remote.log.storage.system.enable=true',
    'remote.log.manager.task.interval.ms=200',
    'log.retention.check.interval.ms=200',
    'log.initial.task.delay.ms=200',
    'transaction.state.log.num.partitions=1',
    'rlmm.config.remote.log.metadata.topic.num.partitions=5',
    'rlmm.config.remote.log.metadata.topic.replication.factor=1',
    'rlmm.config.remote.log.metadata.topic.min.isr=1',
  ];
  if (kind === 'samsa') return [...both, `samsa.remote.storage=${pathToFileURL(objects)}`];
  const store =
    options.plugin === undefined
      ? [
          'remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage',
          `remote.log.storage.manager.class.path=${jarsOf('features/tiered-storage/pom.xml')}`,
          `rsm.config.dir=${home}`,
        ]
      : [
          'remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager',
          `remote.log.storage.manager.class.path=${options.plugin}`,
          'rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
          `rsm.config.storage.root=${objects}`,
          'rsm.config.chunk.size=65536',
          'rsm.config.compression.enabled=true',
        ];
  return [...both, ...store, 'remote.log.metadata.manager.listener.name=PLAINTEXT'];
}

async function create(raw: Raw) {
  const configs = { ...ON, 'segment.bytes': 2 ** 20, 'local.retention.bytes': 1, 'file.delete.delay.ms': 0 };
  assertDone(await createTopic(raw, TOPIC, configs, PARTITIONS.length));
  await ready(raw);
}

/** Waits until the broker leads the partitions, and has loaded the metadata of their remote segments. */
async function ready(raw: Raw) {
  for (const partition of PARTITIONS) {
    const responses = async (mark: number) => (await listOffset(raw, TOPIC, partition, mark)).errorCode === 0;
    await until('the leader', async () => (await responses(MARKS.latest)) && responses(FIRST_TIMESTAMP), limitMs);
  }
}

async function check(raw: Raw, kind: Kind) {
  await ready(raw);
  // Apache Kafka looks up the highest offset in remote storage asynchronously, so wait until it reports one.
  for (const partition of PARTITIONS) {
    await until(
      'the tiered offsets',
      async () => (await listOffset(raw, TOPIC, partition, MARKS.latestTiered)).offset >= 0,
      limitMs,
    );
  }
  await checkValues(raw);
  assert.deepEqual(await responsesOf(raw, kind), lastResponses);
}

/** Writes about four segments to each partition. Aborted transactions span several segments. */
async function write(raw: Raw, turn: number, kind: Kind) {
  const { request } = raw;
  const send = async (producer: RawProducer, size: number) => {
    const values = [0, 1, 2].map((at) => `${batchCount}.${at} `.padEnd(size, `${producer.transactionalId} `));
    const timestamp = FIRST_TIMESTAMP + 1000 * batchCount++;
    for (const partition of PARTITIONS) await producer.send(TOPIC, partition, values, { timestamp });
    return values;
  };
  const end = async (producer: RawProducer, isCommitted: boolean) => {
    await producer.end(isCommitted);
    await settled(request, producer.transactionalId);
  };
  if (open !== undefined) {
    await transactionCoordinator(request, open.identity.transactionalId);
    const commit = () => request('EndTxn', 5, { ...open!.identity, committed: true });
    await until('the open transaction to be committed', async () => (await commit()).errorCode === 0, limitMs);
    await settled(request, open.identity.transactionalId);
    committed.push(...open.values);
  }
  const init = (name: string) => RawProducer.init(request, `${name}-${turn}`, { timeoutMs: 900_000 });
  const good = await init('good');
  const bad = await init('bad');
  const last = await init('open');
  for (let batch = 1; batch <= BATCHES; batch++) {
    await send(bad, 20_000);
    committed.push(...(await send(good, 50_000)));
    if (batch % 2 === 0) await end(good, true);
    if (batch % 10 === 0) await end(bad, false);
  }
  open = { values: await send(last, 10), identity: last.identity };

  const isTiered = () => PARTITIONS.every((partition) => logsIn(join(data, `${TOPIC}-${partition}`)).length === 1);
  await until('all closed segments to leave the disk', isTiered, limitMs);
  await checkValues(raw);
  lastResponses = await responsesOf(raw, kind);
  assert.ok(lastResponses.offsets['0 earliestLocal']!.offset > 0);
}

async function checkValues(raw: Raw) {
  // Retry the read, because Apache Kafka returns no records if the remote store takes more than half a second to
  // respond.
  const hasAll = async (partition: number) => {
    const values = await committedValues(raw.request, TOPIC, partition);
    const wrong = values.findIndex((value, at) => value !== committed[at]);
    assert.equal(
      wrong,
      -1,
      `partition ${partition} has ${values[wrong]?.slice(0, 20)} in place of ${committed[wrong]?.slice(0, 20)}`,
    );
    return values.length === committed.length;
  };
  for (const partition of PARTITIONS) {
    await until(`all values of partition ${partition}`, () => hasAll(partition), limitMs);
  }
}

/**
 * Looks up an offset. Retries only for Apache Kafka, whose remote lookups sometimes fail immediately with
 * REQUEST_TIMED_OUT.
 */
async function offsetAt(raw: Raw, kind: Kind, partition: number, mark: number) {
  const hasResponded = async () => {
    const response = await listOffset(raw, TOPIC, partition, mark);
    return (kind === 'samsa' || response.errorCode !== REQUEST_TIMED_OUT) && response;
  };
  return until(`the offset of ${mark} in partition ${partition}`, hasResponded, limitMs);
}

async function responsesOf(raw: Raw, kind: Kind) {
  const times = Array.from({ length: Math.ceil(batchCount / 7) }, (_, at) => FIRST_TIMESTAMP + 7000 * at - 500);
  const offsets: Record<string, { errorCode: number; offset: number; timestamp: bigint; leaderEpoch: number | null }> =
    {};
  for (const partition of PARTITIONS) {
    for (const [name, mark] of [...Object.entries(MARKS), ...times.map((time) => [time, time] as const)]) {
      const { errorCode, offset, timestamp, leaderEpoch } = await offsetAt(raw, kind, partition, mark);
      // The response for the latest offset contains the current leader epoch, which differs between runs and is
      // therefore not compared.
      offsets[`${partition} ${name}`] = {
        errorCode,
        offset,
        timestamp,
        leaderEpoch: name === 'latest' ? null : leaderEpoch,
      };
    }
  }
  const refusals: object[] = [];
  const note = (configs: Configs, { errorCode, errorMessage }: Outcome) => {
    assert.notEqual(errorCode, 0, `${JSON.stringify(configs)} was accepted`);
    // Each broker words its errors itself, so only the config at fault is compared.
    const atFault = Object.keys(configs).find(
      (name) => name !== 'remote.storage.enable' && errorMessage?.includes(name),
    );
    refusals.push({ configs, errorCode, atFault });
  };
  for (const configs of WRONG_CONFIGS) note(configs, await createTopic(raw, 'refused', configs));
  for (const configs of [...WRONG_CONFIGS, { 'remote.storage.enable': false }]) {
    const changes = Object.entries(configs).map(([name, value]) => ({
      name,
      value: String(value),
      configOperation: 0,
    }));
    const resources = [{ resourceType: 2, resourceName: TOPIC, configs: changes }];
    note(configs, (await raw.request('IncrementalAlterConfigs', 1, { resources, validateOnly: true })).responses[0]!);
  }
  return { offsets, refusals };
}

function compareDumps() {
  const files = logsIn(data).filter((name) => name.startsWith('__remote_log_metadata'));
  const args = ['--remote-log-metadata-decoder', '--files', files.map((name) => join(data, `${name}.log`)).join(',')];
  const linesOf = (command: string, ...first: string[]) => {
    const output = execFileSync(command, [...first, ...args], { encoding: 'utf8', stdio: 'pipe' });
    return output.split('\n').filter((line) => line.includes(' payload: '));
  };
  const theirs = linesOf('java', ...quickJvm, '-cp', kafkaJars(), 'org.apache.kafka.tools.DumpLogSegments');
  assert.ok(theirs.filter((line) => line.includes('COPY_SEGMENT_FINISHED')).length >= 12);
  assert.deepEqual(linesOf(...samsaCommand('dump-log')), theirs);
}
