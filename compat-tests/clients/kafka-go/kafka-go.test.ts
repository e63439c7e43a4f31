/**
 * Transactions with segmentio/kafka-go, whose requests alternate between the connections of a pool. The workload is in
 * main.go. `--against kafka` runs it on Apache Kafka.
 */
import assert from 'node:assert/strict';
import { onTestFinished, test } from 'vitest';
import { outputOf } from '../../harness/commands.ts';
import { goBuild } from '../../harness/install.ts';
import { fresh } from '../../harness/random.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { committedValues } from '../../harness/raw/read-committed.ts';
import { HANG_MS, until } from '../../harness/wait.ts';
import { observe } from '../kafkajs/observer.ts';
import { useBrokerUnderTest } from '../scenarios.ts';

const WORKERS = 4;
const TRANSACTIONS = 25;

const program = goBuild('clients/kafka-go');
const { address } = await useBrokerUnderTest();

test('transactional producers that share a pool of connections commit and abort records and offsets', async () => {
  const observer = await observe(address);
  onTestFinished(() => observer.close());
  const topic = fresh('kafka-go');
  await observer.admin.createTopics({ topics: [{ topic, numPartitions: 1 }], waitForLeaders: false });
  await observer.ends(topic);

  await outputOf([program, address, topic, String(WORKERS), String(TRANSACTIONS)], { timeoutMs: HANG_MS });

  // kafkajs would deliver aborted records, because the transactions of several producers overlap.
  await until('all markers', async () => (await observer.ends(topic)).get(0) === 2 * WORKERS * TRANSACTIONS);
  const raw = await Raw.connect(address);
  onTestFinished(() => raw.close());
  const values = await committedValues(raw.request, topic, 0);
  const committed = Array.from({ length: TRANSACTIONS }, (_, n) => n).filter((n) => n % 5 !== 0);
  for (let worker = 0; worker < WORKERS; worker++) {
    const id = `${topic}-${worker}`;
    const own = values.filter((value) => value.startsWith(`${id}:`));
    assert.deepEqual(
      own,
      committed.map((n) => `${id}:${n}`),
    );
    await until(`the last offset of ${id}`, async () => {
      const [offsets] = await observer.admin.fetchOffsets({ groupId: id, topics: [topic] });
      return offsets!.partitions[0]!.offset === String(committed.at(-1));
    });
  }
});
