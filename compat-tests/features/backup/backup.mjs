/**
 * Backs up Samsa and Apache Kafka while kafkajs commits and aborts transactions and a topic is compacted. Then deletes the
 * source, and restores the backups to their end and to times in the middle. Transaction N writes N to every partition of
 * `orders`, and commits N + 1 as a group offset, so a partial transaction or a wrong offset is visible.
 * `-- samsa` or `-- kafka` runs one source; Samsa is backed up to SeaweedFS unless `--file` is given.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { ensureBuilt, root } from '../../../scripts/project.mjs';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { startSeaweedFs } from '../../harness/seaweedfs.ts';
import { step, until } from '../../harness/wait.ts';

const { values: flags, positionals } = parseArgs({ options: { file: { type: 'boolean' } }, allowPositionals: true });
const PARTITIONS = [0, 1, 2];
const settings = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  'log.cleaner.backoff.ms=200',
];
const SCHEMA = {
  key: '{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}',
  value: '{"subject":"orders-value","version":1,"id":41,"schema":"\\"int\\"","deleted":false}',
};

for (const source of positionals.length > 0 ? positionals : ['samsa', 'kafka']) {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-backup-'));
  const s3 = source === 'samsa' && !flags.file ? await startSeaweedFs() : undefined;
  try {
    Object.assign(process.env, s3?.environment);
    await run(source, s3 === undefined ? pathToFileURL(directory).href : 's3://bucket/backups');
  } finally {
    await s3?.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

async function run(source, url) {
  /**
   * The committed transactions, in order. Each entry holds the transaction's offsets and the time just before it was
   * committed.
   */
  const committed = [];
  let completeBeforeLast;
  await using(source === 'kafka' ? startKafka : startSamsa, async (broker) => {
    await step(`${source} is backed up to ${url.split(':')[0]}:// three times under load`, async () => {
      const stop = new AbortController();
      const producer = await prepare(broker);
      const load = transact(producer, committed, stop.signal);
      load.catch(() => {});
      try {
        let warnings;
        for (let round = 0; round < 3; round++) {
          const wanted = committed.length + 5;
          await Promise.race([load, until('more transactions', () => committed.length >= wanted, 120_000)]);
          completeBeforeLast = committed.length;
          ({ warnings } = JSON.parse(await samsa(broker, 'backup', '--to', url, '--json')));
        }
        // A backup that does not warn must be exact. On a slow machine, compaction can outrun all its passes, and then the
        // advice in the warning must help.
        if (warnings.some((warning) => warning.startsWith('keys of state '))) {
          console.log('# compaction outran the backup');
          await samsa(broker, 'topic', 'alter', 'state', '-c', 'min.compaction.lag.ms=3600000');
          await samsa(broker, 'backup', '--to', url);
        }
      } finally {
        stop.abort();
        await load.finally(() => producer.disconnect());
      }
    });
  });
  await using(startSamsa, async (broker) => {
    await step(
      'the restored cluster contains only complete transactions, as well as the compacted topic, the group, the ACLs and the schemas',
      async () => {
        await samsa(broker, 'restore', '--from', url);
        const count = await check(broker, 'orders', committed);
        assert.ok(count >= completeBeforeLast, `${count} of ${completeBeforeLast} transactions`);
        const latest = new Map((await read(broker, 'state')).map(({ key, value }) => [key, value]));
        assert.deepEqual(latest, new Map(committed.slice(0, count).map(({ n }) => [String(n % 5), String(n)])));
        const [{ offset }] = await offsetsOf(broker, 'input');
        assert.equal(Number(offset), committed[count - 1].n + 1);
        assert.match(await samsa(broker, 'acl', 'list'), /User:alice/);
        assert.deepEqual(
          (await read(broker, '_schemas')).map(({ key, value }) => ({ key, value })),
          [SCHEMA],
        );
        console.log(`# ${count} transactions`);
      },
    );
    for (const share of [0.2, 0.5, 0.8]) {
      await step(
        `restoring to a point ${100 * share}% into the run yields exactly the transactions committed by then`,
        async () => {
          const index = Math.floor(share * completeBeforeLast);
          // The coordinator responds to a commit before all of its markers are written.
          const atMs = committed[index].committedMs;
          const renames = ['orders', 'input'].flatMap((topic) => ['--rename', `${topic}=${topic}-${index}`]);
          await samsa(
            broker,
            'restore',
            '--from',
            url,
            '--at',
            new Date(atMs).toISOString(),
            '-t',
            'orders,input',
            ...renames,
          );
          const count = await check(broker, `orders-${index}`, committed);
          // A transaction's markers are written after its commit request and before the records of the next
          // transaction.
          assert.ok(count >= index && committed[count - 1].requestedMs <= atMs, `${count} transactions, not ${index}`);
          const [{ offset }] = await offsetsOf(broker, `input-${index}`);
          assert.equal(Number(offset), committed[count - 1].n + 1);
        },
      );
    }
  });
}

async function using(start, work) {
  const broker = await start({ settings });
  try {
    await work(broker);
  } finally {
    await broker.stop();
  }
}

function client({ address }) {
  return new Kafka({
    brokers: [address],
    logLevel: logLevel.NOTHING,
    retry: { retries: 30, initialRetryTime: 10, maxRetryTime: 1000 },
  });
}

async function prepare(broker) {
  const compacted = ['-c', 'cleanup.policy=compact'];
  await samsa(broker, 'topic', 'create', 'orders', '-p', String(PARTITIONS.length));
  await samsa(
    broker,
    'topic',
    'create',
    'state',
    ...compacted,
    '-c',
    'segment.ms=300',
    '-c',
    'min.cleanable.dirty.ratio=0.01',
  );
  await samsa(broker, 'topic', 'create', '_schemas', ...compacted);
  await samsa(broker, 'acl', 'add', '--topic', 'orders', '--principal', 'alice', '-o', 'read');
  const options = { createPartitioner: Partitioners.DefaultPartitioner };
  const plain = client(broker).producer(options);
  await plain.connect();
  await plain.send({ topic: '_schemas', messages: [SCHEMA] });
  await plain.send({ topic: 'input', messages: Array.from({ length: 20_000 }, () => ({ value: '', partition: 0 })) });
  await plain.disconnect();
  const producer = client(broker).producer({
    ...options,
    transactionalId: 'load',
    maxInFlightRequests: 1,
    idempotent: true,
  });
  await producer.connect();
  await until('the group coordinator', () => offsetsOf(broker, 'input').catch(() => false), 120_000);
  return producer;
}

async function transact(producer, committed, signal) {
  for (let n = 0; !signal.aborted; n++) {
    const transaction = await producer.transaction();
    const sent = await transaction.send({
      topic: 'orders',
      messages: PARTITIONS.map((partition) => ({ partition, value: String(n) })),
    });
    await transaction.send({ topic: 'state', messages: [{ key: String(n % 5), value: String(n) }] });
    const topics = [{ topic: 'input', partitions: [{ partition: 0, offset: String(n + 1) }] }];
    await transaction.sendOffsets({ consumerGroupId: 'billing', topics });
    if (n % 4 === 3) {
      await transaction.abort();
      continue;
    }
    const requestedMs = Date.now();
    await transaction.commit();
    committed.push({
      n,
      requestedMs,
      committedMs: Date.now(),
      records: sent.map((each) => `${each.partition}:${each.baseOffset}:${n}`),
    });
  }
}

/**
 * Checks that the topic contains only a prefix of the committed transactions, each at its original offsets. Returns the
 * number of transactions found.
 */
async function check(broker, topic, committed) {
  const found = (await read(broker, topic)).map(({ partition, offset, value }) => `${partition}:${offset}:${value}`);
  const count = Math.ceil(found.length / PARTITIONS.length);
  assert.deepEqual(
    found.sort(),
    committed
      .slice(0, count)
      .flatMap(({ records }) => records)
      .sort(),
  );
  return count;
}

async function read(broker, topic) {
  const lines = await samsa(
    broker,
    'consume',
    topic,
    '-o',
    'earliest',
    '-e',
    '--isolation',
    'read_committed',
    '--json',
  );
  return lines
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
}

async function offsetsOf(broker, topic) {
  const admin = client(broker).admin();
  await admin.connect();
  const [{ partitions }] = await admin
    .fetchOffsets({ groupId: 'billing', topics: [topic] })
    .finally(() => admin.disconnect());
  return partitions;
}

async function samsa({ address }, ...args) {
  const command = [join(root, 'dist', 'cli', 'main.js'), ...args, '-b', address];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, command, { maxBuffer: 2 ** 28 });
  if (stderr !== '') console.log(`# ${stderr.trim()}`);
  return stdout;
}
