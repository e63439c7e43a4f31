/**
 * Uses `samsa mirror` to move a running Kafka Streams application, a Java consumer and a librdkafka consumer from
 * Apache Kafka to three Samsa nodes. Meanwhile, brokers in both clusters are killed and a topic is compacted. The
 * transactional records come from the Streams application. The mirror connects with TLS and SCRAM, and has only the
 * ACLs that a consumer needs.
 * Run it with `npm run test:compat -- mirror --full`. Set KAFKA3=3.9.1 to use that release as the source.
 * `--short` only mirrors the compacted topic and promotes it, without applications or kills.
 */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs, promisify } from 'node:util';
import { root } from '../../../scripts/project.mjs';
import { startKafka } from '../../harness/broker.ts';
import { Cluster } from '../../harness/cluster.ts';
import { folder, groupsClassPath, pythonWith, streamsClassPath } from '../../harness/install.ts';
import { quickJvm, startJavaProcess, startJavaService } from '../../harness/java/jvm.ts';
import { freePort } from '../../harness/ports.ts';
import { leave, step, until } from '../../harness/wait.ts';

// These modules depend on the build output, so they are imported dynamically once the build has finished.
const { Raw } = await import('../../harness/raw/connection.ts');
const { tlsListener } = await import('../../harness/tls.ts');
const { batches, records } = await import('samsa-kafka/protocol');

const { short } = parseArgs({ options: { short: { type: 'boolean' } } }).values;
const fullStep = short ? () => {} : step;
const [classPath, memberClassPath, python] = short
  ? []
  : [streamsClassPath(), groupsClassPath(), pythonWith('clients/librdkafka')];
const home = mkdtempSync(join(tmpdir(), 'mirror-'));
const settings = [
  'group.min.session.timeout.ms=1000',
  'offsets.topic.num.partitions=1',
  'transaction.state.log.num.partitions=1',
  'log.cleaner.backoff.ms=500',
];
const tls = await tlsListener();
const secure = { name: 'SASL_SSL', port: await freePort(), protocol: 'SASL_SSL' };
const sourceOptions = {
  settings: [
    ...settings,
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${tls.environment.COMPAT_TLS_KEYSTORE}`,
    'sasl.enabled.mechanisms=SCRAM-SHA-512',
    'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;',
  ],
  listeners: [secure],
  logDirs: [join(home, 'source')],
  kafka3: process.env.KAFKA3,
  startLimitMs: 240_000,
};
const clientFile = join(home, 'client.properties');
writeFileSync(
  clientFile,
  `security.protocol=SASL_SSL
ssl.truststore.location=${tls.environment.COMPAT_TLS_TRUSTSTORE}
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="mirror" password="secret";`,
);
const exec = async (program, args, input) => {
  const running = promisify(execFile)(program, args);
  running.child.stdin.end(input);
  return (await running).stdout;
};
const samsa = (at, line, input) =>
  exec(process.execPath, [join(root, 'dist', 'cli', 'main.js'), ...line.split(' '), '-b', at.address], input);
const read = async (at, count) =>
  (await exec(python, [folder('features/mirror', 'read.py'), at.address, 'readers', 'lines', `${count}`]))
    .trim()
    .split('\n');
const startApp = (at, state) =>
  startJavaProcess(classPath, 'WordCount', [at.address, 'count', join(home, state), 'lines', 'counts', 'classic']);

const destination = new Cluster({ settings });
let source, app, words;
try {
  source = await startKafka(sourceOptions);
  await destination.start('samsa', 'samsa', 'samsa');
  await step('mirroring a compacted topic preserves the gaps in its offsets', async () => {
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
  const firstRead = {};
  await fullStep('the mirror keeps copying records under load while brokers in both clusters are killed', async () => {
    app = startApp(source, 'before');
    words = startJavaService(classPath, 'Words', [], [source.address, 'lines', 'counts']);
    await words.ask('write 1 300 1');
    await words.ask('complete 240');
    firstRead.java = await readWithJava(source, 300);
    const written = words.ask('write 2 1200 20');
    const { topics } = await ask(destination, 'Metadata', 9, { topics: [{ name: 'prices' }] });
    const leader = destination.node(topics[0].partitions[0].leaderId);
    await leader.kill();
    await writePrices(15);
    await source.kill();
    await leader.start();
    source = await startKafka({ ...sourceOptions, port: source.home.port });
    await writePrices(5);
    await written;
    await words.ask('complete 240');
    firstRead.librdkafka = await read(source, 500);
    await app.stop();
    const partitions = [{ partitionIndex: 0, offset: 7 }];
    const repartition = { name: 'count-KSTREAM-AGGREGATE-STATE-STORE-0000000003-repartition', partitions };
    const deleted = await ask(source, 'DeleteRecords', 2, { topics: [repartition], timeoutMs: 30_000 });
    assert.ok(deleted.topics[0].partitions[0].lowWatermark >= 7);
  });
  await step('compaction leaves the same records in both clusters', async () => {
    // Wait for the mirror to catch up, so that the last record is copied on its own and starts a new segment in both
    // clusters.
    await untilCaughtUp();
    await samsa(source, 'produce prices -K :', 'second:end\n');
    const compacted = await untilCompacted(source, 22);
    await untilCaughtUp();
    assert.deepEqual(await untilCompacted(destination, 22), compacted);
  });
  let expected;
  await step(
    'after promotion, the mirrored topics have the same records at the same offsets as the source topics',
    async () => {
      const { warnings } = JSON.parse(await samsa(destination, 'mirror promote old --idle 2 --timeout 120 --json'));
      assert.deepEqual(warnings, ["ACLs are not copied, because the source's user lacks DESCRIBE on the cluster"]);
      expected = await contents(source);
      assert.ok(Object.values(expected).flat().length > (short ? 22 : 10_000));
      assert.deepEqual(await contents(destination), expected);
      await source.kill();
    },
  );
  for (const [client, readWith] of Object.entries({ librdkafka: read, java: readWithJava })) {
    await fullStep(
      `a ${client} consumer group resumes on the new cluster without skipping or repeating records`,
      async () => {
        const all = [...firstRead[client], ...(await readWith(destination, 1500 - firstRead[client].length))];
        assert.deepEqual([all.length, new Set(all).size], [1500, 1500]);
      },
    );
  }
  await fullStep(
    'Kafka Streams resumes from its mirrored changelog and preserves exactly-once processing',
    async () => {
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
      const last = new Map();
      for (const { key, value } of counts
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line))) {
        const word = JSON.stringify(key);
        const count = Number(Buffer.from(value.base64, 'base64').readBigInt64BE());
        assert.equal(count, (last.get(word) ?? 0) + 1);
        last.set(word, count);
      }
      assert.equal(
        [...last.values()].reduce((sum, count) => sum + count),
        4800,
      );
    },
  );
  await fullStep('Apache Kafka can start on the data directories that contain the promoted topics', async () => {
    expected = await contents(destination);
    await Promise.all(destination.nodes.map((node) => node.stop()));
    for (const node of destination.nodes) node.kind = 'kafka';
    await Promise.all(destination.nodes.map((node) => node.start()));
    assert.deepEqual(await contents(destination), expected);
  });
} finally {
  words?.kill();
  await Promise.all([app?.kill(), source?.kill(), destination.end()]);
  tls.remove();
  rmSync(home, { recursive: true, force: true });
}
leave();

/** Sends a request to the first broker. */
async function ask({ address }, ...request) {
  const raw = await Raw.connect(address.split(',')[0], { responseTimeoutMs: 30_000 });
  return raw.request(...request).finally(() => raw.close());
}

/** Returns a function that sends requests to the partition's current leader. */
async function leaderOf(cluster, topic, partition) {
  const wanted = { topics: [{ name: topic }], allowAutoTopicCreation: false };
  const { brokers, topics } = await ask(cluster, 'Metadata', 9, wanted);
  const { leaderId } = topics[0].partitions.find(({ partitionIndex }) => partitionIndex === partition);
  const { host, port } = brokers.find(({ nodeId }) => nodeId === leaderId);
  return (...request) => ask({ address: `${host}:${port}` }, ...request);
}

/**
 * Retries a read that fails because partition leaders are changing. If it never succeeds, rejects with the last error.
 */
async function despiteElections(readOnce) {
  let failure;
  const attempt = () =>
    readOnce().catch((error) => {
      failure = error;
    });
  return until('the leaders', attempt, 120_000).catch(() => Promise.reject(failure));
}

/** Writes 200 records to the topic `prices`. `keys` is the number of distinct keys. */
function writePrices(keys) {
  return samsa(source, 'produce prices -K :', Array.from({ length: 200 }, (_, at) => `${at % keys}:${at}\n`).join(''));
}

/** Resolves with the partition's contents once it has one record per key. */
function untilCompacted(cluster, keys) {
  const compacted = async () => {
    const lines = await despiteElections(() => partitionContents(cluster, 'prices', 0));
    return lines.length === 1 + keys && lines;
  };
  return until('compaction', compacted, 120_000);
}

/** Resolves once the mirror has copied the last record of the topic `prices`. */
async function untilCaughtUp() {
  const last = async (cluster) => (await despiteElections(() => partitionContents(cluster, 'prices', 0))).at(-1);
  const wanted = await last(source);
  await until('the mirror', async () => (await last(destination)) === wanted, 240_000).catch(async ({ message }) =>
    assert.fail(`${message}: ${await samsa(destination, 'mirror status old')}`),
  );
}

/**
 * Uses the Java consumer, as a group member, to read at least `count` records from the topic `lines`. Commits the
 * offsets, and returns the positions of the records read.
 */
async function readWithJava({ address }, count) {
  const args = [...quickJvm, '-cp', memberClassPath, 'Member', address, 'java-readers', 'lines'];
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
function contents(cluster) {
  return despiteElections(async () => {
    const found = {};
    const { topics } = await ask(cluster, 'Metadata', 9, { topics: null });
    for (const { name: topic, partitions } of topics.filter(({ isInternal }) => !isInternal)) {
      for (const { partitionIndex: partition } of partitions) {
        found[`${topic}-${partition}`] = await partitionContents(cluster, topic, partition);
      }
    }
    return found;
  });
}

async function partitionContents(cluster, topic, partition) {
  const request = await leaderOf(cluster, topic, partition);
  const offsetAt = async (timestamp) => {
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }];
    const [listed] = (await request('ListOffsets', 6, { replicaId: -1, topics })).topics[0].partitions;
    assert.equal(listed.errorCode, 0);
    return listed.offset;
  };
  let fetchOffset = await offsetAt(-2n);
  const lines = [`start ${fetchOffset}`];
  // A new leader rejects this lookup until its high watermark is up to date.
  for (const endOffset = await offsetAt(-1n); fetchOffset < endOffset; ) {
    const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 24 }] }];
    const { responses } = await request('Fetch', 12, { maxWaitMs: 0, minBytes: 0, topics });
    const { errorCode, records: bytes } = responses[0].partitions[0];
    assert.ok(errorCode === 0 && bytes.length > 0, `${topic}-${partition} at ${fetchOffset}: error ${errorCode}`);
    for (const batch of batches(bytes)) {
      for (const { offset, timestamp, key, value } of records(batch)) {
        if (offset >= fetchOffset)
          lines.push(`${offset} ${timestamp} ${key?.toString('hex')} ${value?.toString('hex')}`);
      }
      fetchOffset = batch.nextOffset;
    }
  }
  return lines;
}
