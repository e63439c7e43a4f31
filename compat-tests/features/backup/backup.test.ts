/**
 * Backs up Samsa and Apache Kafka while kafkajs commits and aborts transactions and a topic is compacted. Then deletes
 * the source, and restores the backups to their end and to times in the middle. Transaction N writes N to every
 * partition of `orders`, and commits N + 1 as a group offset, so a partial transaction or a wrong offset is visible.
 * Samsa is backed up to SeaweedFS. `--short` backs it up to a directory instead, and leaves out Apache Kafka.
 */

import assert from 'node:assert/strict';
import { pathToFileURL } from 'node:url';
import { Kafka, logLevel, Partitioners, type Producer } from 'kafkajs';
import { beforeAll, describe } from 'vitest';
import type { Broker } from '../../harness/broker.ts';
import type { Kind } from '../../harness/broker-process.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { exec, samsaCommand } from '../../harness/commands.ts';
import { startSeaweedFs } from '../../harness/seaweedfs.ts';
import { isShort, scenarioBroker, step, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';

interface Committed {
  readonly n: number;
  /** The times just before and after the commit. */
  readonly requestedMs: number;
  readonly committedMs: number;
  /** `PARTITION:OFFSET:VALUE` of each record in `orders`. */
  readonly records: string[];
}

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

describe.each<Kind>(isShort ? ['samsa'] : ['samsa', 'kafka'])('from %s', async (source) => {
  const usesS3 = source === 'samsa' && !isShort;
  const url = usesS3 ? 's3://bucket/backups' : pathToFileURL(temporaryDirectory('backup')).href;
  const restored = await useBroker({ settings });
  const committed: Committed[] = [];
  let completeBeforeLast = 0;

  beforeAll(async () => {
    const s3 = usesS3 ? await startSeaweedFs() : undefined;
    Object.assign(process.env, s3?.environment);
    return () => s3?.stop();
  });

  step(`${source} is backed up to ${url.split(':')[0]}:// three times under load`, async () => {
    const broker = await scenarioBroker({ kind: source, settings });
    const stop = new AbortController();
    const producer = await prepare(broker);
    const load = transact(producer, committed, stop.signal);
    load.catch(() => {});
    try {
      let warnings: string[] = [];
      for (let round = 0; round < 3; round++) {
        const wanted = committed.length + 5;
        await Promise.race([load, until('more transactions', () => committed.length >= wanted, 120_000)]);
        completeBeforeLast = committed.length;
        ({ warnings } = JSON.parse(await samsa(broker, 'backup', '--to', url, '--json')));
      }
      // A backup that does not warn must be exact. On a slow machine, compaction can outrun all its passes, and then
      // the advice in the warning must help.
      if (warnings.some((warning) => warning.startsWith('keys of state '))) {
        console.log('compaction outran the backup');
        await samsa(broker, 'topic', 'alter', 'state', '-c', 'min.compaction.lag.ms=3600000');
        await samsa(broker, 'backup', '--to', url);
      }
    } finally {
      stop.abort();
      await load.finally(() => producer.disconnect());
    }
  });

  step(
    'the restored cluster contains only complete transactions, as well as the compacted topic, the group, the ACLs and the schemas',
    async () => {
      await samsa(restored, 'restore', '--from', url);
      const count = await check(restored, 'orders', committed);
      assert.ok(count >= completeBeforeLast, `${count} of ${completeBeforeLast} transactions`);
      const latest = new Map((await read(restored, 'state')).map(({ key, value }) => [key, value]));
      assert.deepEqual(latest, new Map(committed.slice(0, count).map(({ n }) => [String(n % 5), String(n)])));
      const offset = await committedOffset(restored, 'input');
      assert.equal(offset, committed[count - 1]!.n + 1);
      assert.match(await samsa(restored, 'acl', 'list'), /User:alice/);
      assert.deepEqual(
        (await read(restored, '_schemas')).map(({ key, value }) => ({ key, value })),
        [SCHEMA],
      );
      console.log(`${count} transactions`);
    },
  );

  for (const share of [0.2, 0.5, 0.8]) {
    step(
      `restoring to a point ${100 * share}% into the run yields exactly the transactions committed by then`,
      async () => {
        const index = Math.floor(share * completeBeforeLast);
        // The coordinator responds to a commit before all of its markers are written.
        const atMs = committed[index]!.committedMs;
        const renames = ['orders', 'input'].flatMap((topic) => ['--rename', `${topic}=${topic}-${index}`]);
        await samsa(
          restored,
          'restore',
          '--from',
          url,
          '--at',
          new Date(atMs).toISOString(),
          '-t',
          'orders,input',
          ...renames,
        );
        const count = await check(restored, `orders-${index}`, committed);
        // A transaction's markers are written after its commit request and before the records of the next
        // transaction.
        assert.ok(count >= index && committed[count - 1]!.requestedMs <= atMs, `${count} transactions, not ${index}`);
        const offset = await committedOffset(restored, `input-${index}`);
        assert.equal(offset, committed[count - 1]!.n + 1);
      },
    );
  }
});

function client({ address }: Broker) {
  return new Kafka({
    brokers: [address],
    logLevel: logLevel.NOTHING,
    retry: { retries: 30, initialRetryTime: 10, maxRetryTime: 1000 },
  });
}

async function prepare(broker: Broker) {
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
  await until('the group coordinator', () => committedOffset(broker, 'input').catch(() => false), 120_000);
  return producer;
}

async function transact(producer: Producer, committed: Committed[], signal: AbortSignal) {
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
async function check(broker: Broker, topic: string, committed: Committed[]) {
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

async function read(
  broker: Broker,
  topic: string,
): Promise<{ partition: number; offset: number; key: string; value: string }[]> {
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

async function committedOffset(broker: Broker, topic: string) {
  const admin = client(broker).admin();
  await admin.connect();
  const [offsets] = await admin.fetchOffsets({ groupId: 'billing', topics: [topic] }).finally(() => admin.disconnect());
  return Number(offsets!.partitions[0]!.offset);
}

async function samsa({ address }: Broker, ...args: string[]): Promise<string> {
  const { code, out, err } = await exec(samsaCommand(...args, '-b', address));
  assert.equal(code, 0, `samsa ${args.join(' ')}: ${err}`);
  if (err !== '') console.log(err.trim());
  return out;
}
