/**
 * Tests delayed messages in a cluster that includes an Apache Kafka broker. Scheduling must fail with a clear error
 * while that broker leads the partitions of `__scheduled_messages` or of the target topic. A message that is already
 * stored must survive both situations, and must be delivered even to a partition that Apache Kafka leads.
 */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { queue } from 'samsa-kafka/queue';
import { onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';

const SAMSA = 1;
const KAFKA = 2;
const SCHEDULER = '__scheduled_messages';
/** Long enough to reassign the partitions of `__scheduled_messages` before the message is due. */
const DELAY_MS = 45_000;
const TIMEOUT_MS = 120_000;

const cluster = useCluster(['samsa']);

test('a mixed cluster refuses new delayed messages, and keeps and delivers the stored ones', async () => {
  const brokers = [cluster.address];
  const admin = new kafkajs.Kafka({ brokers, logLevel: 0 }).admin();
  const jobs = queue('jobs', { brokers });
  onTestFinished(async () => {
    await Promise.allSettled([jobs.close({ force: true }), admin.disconnect()]);
  });
  const reassign = async (topic: string, id: number) => {
    const partitions = async () => (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0]!.partitions;
    const partitionAssignment = (await partitions()).map(({ partitionId }) => ({
      partition: partitionId,
      replicas: [id],
    }));
    await admin.alterPartitionReassignments({ topics: [{ topic, partitionAssignment }] });
    const isDone = async () =>
      (await partitions()).every(({ leader, replicas }) => leader === id && replicas.length === 1);
    await until(`broker ${id} to lead ${topic}`, () => isDone().catch(() => false), TIMEOUT_MS);
  };
  const endOffset = async () => Number((await admin.fetchTopicOffsets('jobs'))[0]!.high);

  // Scheduling a message now, before Apache Kafka joins, creates both the target topic and `__scheduled_messages` on
  // the Samsa broker.
  const distant = await jobs.add('distant', { delayMs: 86_400_000 });
  assert.ok(distant.id);
  await cluster.add('kafka:broker');
  await jobs.add('soon', { delayMs: DELAY_MS });
  const due = sleep(DELAY_MS, undefined, { ref: false });

  await reassign(SCHEDULER, KAFKA);
  const refusal = { error: 'UNSUPPORTED_VERSION', message: /Reassign __scheduled_messages to Samsa brokers/ };
  await assert.rejects(jobs.add('refused', { delayMs: 1 }), refusal);
  await assert.rejects(jobs.add('refused', { headers: { 'samsa-delay-ms': '1' } }), refusal);
  await assert.rejects(jobs.cancel(distant.id), refusal);

  await reassign('jobs', KAFKA);
  await assert.rejects(jobs.add('refused', { delayMs: 1 }), {
    error: 'UNSUPPORTED_VERSION',
    message: /are a Samsa feature that broker \d does not support/,
  });
  await due;
  assert.equal(await endOffset(), 0);

  await reassign(SCHEDULER, SAMSA);
  await until('the delivery to Apache Kafka', async () => (await endOffset()) > 0, TIMEOUT_MS);
  await reassign('jobs', SAMSA);
  assert.equal(await jobs.cancel(distant.id), true);
  assert.deepEqual([await endOffset(), (await jobs.counts()).delayed], [1, 0]);
});
