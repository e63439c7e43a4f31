/**
 * Uses `samsa mirror` to move a running Kafka Streams application, a Java consumer and a librdkafka consumer from
 * Apache Kafka to three Samsa nodes. Meanwhile, brokers in both clusters are killed and a topic is compacted. The
 * transactional records come from the Streams application. The mirror connects with TLS and SCRAM, and has only the
 * ACLs that a consumer needs.
 * `--source kafka-3.9.1` uses that release as the source.
 * `--short` only mirrors the compacted topic and promotes it, without applications or kills.
 */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { batches, records } from 'samsa-kafka/protocol';
import { beforeAll } from 'vitest';
import { Broker } from '../../harness/broker.ts';
import { kindOf } from '../../harness/broker-process.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import type { Cluster } from '../../harness/cluster.ts';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { compileJava, type JavaProcess, quickJvm, startJavaProcess, startJavaService } from '../../harness/java/jvm.ts';
import { freePort } from '../../harness/ports.ts';
import { type Requester, requesterOf } from '../../harness/raw/connection.ts';
import type { Service } from '../../harness/service.ts';
import { isShort, step, suiteOptions, useCluster } from '../../harness/suite.ts';
import { tlsListener } from '../../harness/tls.ts';
import { until } from '../../harness/wait.ts';

/** The source or the destination. */
type Side = Broker | Cluster;

const options = suiteOptions({ source: { type: 'string', default: 'kafka' } });
const fullStep: typeof step = isShort ? () => {} : step;
const home = temporaryDirectory('mirror');
const settings = [
  'group.min.session.timeout.ms=1000',
  'offsets.topic.num.partitions=1',
  'transaction.state.log.num.partitions=1',
  'log.cleaner.backoff.ms=500',
];
const tls = await tlsListener();
const secure = { name: 'SASL_SSL', port: await freePort(), protocol: 'SASL_SSL' } as const;
const source = await Broker.create({
  kind: kindOf(options.source),
  settings: [
    ...settings,
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${tls.keystore}`,
    'sasl.enabled.mechanisms=SCRAM-SHA-512',
    'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;',
  ],
  listeners: [secure],
  startTimeoutMs: 240_000,
});
const clientFile = join(home, 'client.properties');
writeFileSync(
  clientFile,
  `security.protocol=SASL_SSL
ssl.truststore.location=${tls.truststore}
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="mirror" password="secret";`,
);
const samsa = (at: Side, line: string, input?: string) =>
  outputOf(samsaCommand(...line.split(' '), '-b', at.address), { input });
const read = async (at: Side, count: number) =>
  (
    await outputOf([
      pythonWith('clients/librdkafka'),
      folder('features/mirror/read.py'),
      at.address,
      'readers',
      'lines',
      `${count}`,
    ])
  )
    .trim()
    .split('\n');
const startApp = (at: Side, state: string) =>
  startJavaProcess(classPath, 'WordCount', [at.address, 'count', join(home, state), 'lines', 'counts', 'classic']);

const destination = useCluster(['samsa', 'samsa', 'samsa'], { settings });
/** The positions that each client has read from the source. */
const firstRead: Record<string, string[]> = {};
let classPath: string;
let app: JavaProcess;
let words: Service;

beforeAll(() => source.start());

step('mirroring a compacted topic preserves the gaps in its offsets', async () => {
  await samsa(source, 'user add mirror --password secret');
  await samsa(source, 'acl add --principal mirror --topic * -o read -o describe_configs');
  await samsa(source, 'acl add --principal mirror --group * -o describe');
  for (const topic of ['lines', 'counts']) await samsa(source, `topic create ${topic} -p 3`);
  await samsa(
    source,
    'topic create prices -p 1 -c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0',
  );
  for (const keys of [10, 20]) await writePrices(keys);
  await samsa(source, 'produce prices -K :', 'first:end\n');
  const compacted = await untilCompacted(source, 21);
  await samsa(destination, `mirror start old --from 127.0.0.1:${secure.port} --from-config ${clientFile}`);
  await untilCaughtUp();
  assert.deepEqual((await contents(destination))['prices-0'], compacted);
});

fullStep('the mirror keeps copying records under load while brokers in both clusters are killed', async () => {
  classPath = compileJava('features/transactions', ['WordCount', 'Words'], 'features/transactions/streams.pom.xml');
  app = startApp(source, 'before');
  words = startJavaService(classPath, 'Words', [], [source.address, 'lines', 'counts']);
  await words.ask('write 1 300 1');
  await words.ask('complete 240');
  firstRead.java = await readWithJava(source, 300);
  const written = words.ask('write 2 1200 20');
  const { topics } = await ask(destination)('Metadata', 9, { topics: [{ name: 'prices' }] });
  const leader = destination.node(topics[0]!.partitions[0]!.leaderId);
  await leader.kill();
  await writePrices(15);
  await source.kill();
  await leader.start();
  await source.start();
  await writePrices(5);
  await written;
  await words.ask('complete 240');
  firstRead.librdkafka = await read(source, 500);
  await app.stop();
  const partitions = [{ partitionIndex: 0, offset: 7 }];
  const repartition = { name: 'count-KSTREAM-AGGREGATE-STATE-STORE-0000000003-repartition', partitions };
  const deleted = await ask(source)('DeleteRecords', 2, { topics: [repartition], timeoutMs: 30_000 });
  assert.ok(deleted.topics[0]!.partitions[0]!.lowWatermark >= 7);
});

step('compaction leaves the same records in both clusters', async () => {
  // Wait for the mirror to catch up, so that the last record is copied on its own and starts a new segment in both
  // clusters.
  await untilCaughtUp();
  await samsa(source, 'produce prices -K :', 'second:end\n');
  const compacted = await untilCompacted(source, 22);
  await untilCaughtUp();
  assert.deepEqual(await untilCompacted(destination, 22), compacted);
});

step(
  'after promotion, the mirrored topics have the same records at the same offsets as the source topics',
  async () => {
    const { warnings } = JSON.parse(await samsa(destination, 'mirror promote old --idle 2 --timeout 120 --json'));
    assert.deepEqual(warnings, ["ACLs are not copied, because the source's user lacks DESCRIBE on the cluster"]);
    const expected = await contents(source);
    assert.ok(Object.values(expected).flat().length > (isShort ? 22 : 10_000));
    assert.deepEqual(await contents(destination), expected);
    await source.kill();
  },
);

for (const [client, readWith] of Object.entries({ librdkafka: read, java: readWithJava })) {
  fullStep(`a ${client} consumer group resumes on the new cluster without skipping or repeating records`, async () => {
    const all = [...firstRead[client]!, ...(await readWith(destination, 1500 - firstRead[client]!.length))];
    assert.deepEqual([all.length, new Set(all).size], [1500, 1500]);
  });
}

fullStep('Kafka Streams resumes from its mirrored changelog and preserves exactly-once processing', async () => {
  words.kill();
  app = startApp(destination, 'after');
  words = startJavaService(classPath, 'Words', [], [destination.address, 'lines', 'counts']);
  await words.ask('write 3 100 1');
  await words.ask('complete 240');
  await app.stop();
  const counts = await samsa(
    destination,
    'consume counts -o earliest -e --isolation read_committed --json --values base64',
  );
  const last = new Map<string, number>();
  for (const line of counts.trim().split('\n')) {
    const { key, value }: Record<'key' | 'value', { base64: string }> = JSON.parse(line);
    const word = JSON.stringify(key);
    const count = Number(Buffer.from(value.base64, 'base64').readBigInt64BE());
    assert.equal(count, (last.get(word) ?? 0) + 1);
    last.set(word, count);
  }
  assert.equal(
    [...last.values()].reduce((sum, count) => sum + count),
    4800,
  );
});

fullStep('Apache Kafka can start on the data directories that contain the promoted topics', async () => {
  const expected = await contents(destination);
  await Promise.all(destination.nodes.map((node) => node.stop()));
  for (const node of destination.nodes) node.kind = 'kafka';
  await Promise.all(destination.nodes.map((node) => node.start()));
  assert.deepEqual(await contents(destination), expected);
});

/** Sends requests to the first broker. */
function ask({ address }: { address: string }): Requester {
  return requesterOf(address.split(',')[0]!, { responseTimeoutMs: 30_000 });
}

/** Returns a function that sends requests to the partition's current leader. */
async function leaderOf(cluster: Side, topic: string, partition: number) {
  const wanted = { topics: [{ name: topic }], allowAutoTopicCreation: false };
  const { brokers, topics } = await ask(cluster)('Metadata', 9, wanted);
  const { leaderId } = topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === partition)!;
  const { host, port } = brokers.find(({ nodeId }) => nodeId === leaderId)!;
  return ask({ address: `${host}:${port}` });
}

/**
 * Retries a read that fails because partition leaders are changing. If it never succeeds, rejects with the last error.
 */
async function despiteElections<T>(readOnce: () => Promise<T>): Promise<T> {
  let failure: unknown;
  const attempt = () =>
    readOnce().catch((error) => {
      failure = error;
      return undefined;
    });
  return until('the leaders', attempt, 120_000).catch(() => Promise.reject(failure));
}

/** Writes 200 records to the topic `prices`. `keys` is the number of distinct keys. */
function writePrices(keys: number) {
  return samsa(source, 'produce prices -K :', Array.from({ length: 200 }, (_, at) => `${at % keys}:${at}\n`).join(''));
}

/** Resolves with the partition's contents once it has one record per key. */
function untilCompacted(cluster: Side, keys: number) {
  const compacted = async () => {
    const lines = await despiteElections(() => partitionContents(cluster, 'prices', 0));
    return lines.length === 1 + keys && lines;
  };
  return until('compaction', compacted, 120_000);
}

/** Resolves once the mirror has copied the last record of the topic `prices`. */
async function untilCaughtUp() {
  const last = async (cluster: Side) => (await despiteElections(() => partitionContents(cluster, 'prices', 0))).at(-1);
  const wanted = await last(source);
  await until('the mirror', async () => (await last(destination)) === wanted, 240_000).catch(async ({ message }) =>
    assert.fail(`${message}: ${await samsa(destination, 'mirror status old')}`),
  );
}

/**
 * Uses the Java consumer, as a group member, to read at least `count` records from the topic `lines`. Commits the
 * offsets, and returns the positions of the records read.
 */
async function readWithJava({ address }: Side, count: number) {
  const args = [
    ...quickJvm,
    '-cp',
    compileJava('features/groups', ['Member']),
    'Member',
    address,
    'java-readers',
    'lines',
  ];
  const member = spawn('java', args, { stdio: ['pipe', 'pipe', 'ignore'], timeout: 120_000 });
  const positions = [];
  for await (const line of createInterface({ input: member.stdout })) {
    const [, event, ...read] = line.split(' ');
    if (event === 'read') positions.push(...read);
    if (positions.length >= count) member.stdin.end();
  }
  return positions;
}

/** Returns all records and transaction markers from the log start offset onward, keyed by partition. */
function contents(cluster: Side) {
  return despiteElections(async () => {
    const found: Record<string, string[]> = {};
    const { topics } = await ask(cluster)('Metadata', 9, { topics: null });
    for (const { name: topic, partitions } of topics.filter(({ isInternal }) => !isInternal)) {
      for (const { partitionIndex: partition } of partitions) {
        found[`${topic}-${partition}`] = await partitionContents(cluster, topic!, partition);
      }
    }
    return found;
  });
}

async function partitionContents(cluster: Side, topic: string, partition: number) {
  const request = await leaderOf(cluster, topic, partition);
  const offsetAt = async (timestamp: bigint) => {
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }];
    const listed = (await request('ListOffsets', 6, { replicaId: -1, topics })).topics[0]!.partitions[0]!;
    assert.equal(listed.errorCode, 0);
    return listed.offset;
  };
  let fetchOffset = await offsetAt(-2n);
  const lines = [`start ${fetchOffset}`];
  // A new leader rejects this lookup until its high watermark is up to date.
  for (const endOffset = await offsetAt(-1n); fetchOffset < endOffset;) {
    const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 24 }] }];
    const { responses } = await request('Fetch', 12, { maxWaitMs: 0, minBytes: 0, topics });
    const { errorCode, records: bytes } = responses[0]!.partitions[0]!;
    assert.ok(errorCode === 0 && bytes?.length, `${topic}-${partition} at ${fetchOffset}: error ${errorCode}`);
    for (const batch of batches(bytes)) {
      for (const { offset, timestamp, key, value } of records(batch)) {
        if (offset >= fetchOffset) {
          lines.push(`${offset} ${timestamp} ${key?.toString('hex')} ${value?.toString('hex')}`);
        }
      }
      fetchOffset = batch.nextOffset;
    }
  }
  return lines;
}
