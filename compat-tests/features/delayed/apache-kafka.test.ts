/**
 * Tests that Apache Kafka can open a data directory that contains delayed messages, and that it rejects the options
 * that only Samsa supports. Samsa is then started on the directory again.
 */

import assert from 'node:assert/strict';
import { type Queue, type QueueOptions, queue } from 'samsa-kafka/queue';
import { test } from 'vitest';
import type { Kind } from '../../harness/broker-process.ts';
import { useCluster } from '../../harness/suite.ts';

const cluster = useCluster(['samsa']);

const using = async <T>(options: QueueOptions, work: (jobs: Queue) => Promise<T>) => {
  const jobs = queue('jobs', { brokers: cluster.address, ...options });
  return work(jobs).finally(() => jobs.close({ force: true }));
};
const restartAs = async (kind: Kind) => {
  const node = cluster.node(1);
  await node.stop();
  node.kind = kind;
  await node.start();
};

test('Apache Kafka opens the directory, rejects the options, and keeps the delayed message', async () => {
  const { id } = await using({ attempts: 100 }, async (jobs) => {
    await jobs.process(() => {}).ready();
    return jobs.add(1, { delayMs: 86_400_000 });
  });
  assert.ok(id);
  await restartAs('kafka');
  await using({}, async (jobs) => {
    await assert.rejects(jobs.add(2, { delayMs: 1000 }), {
      error: 'UNSUPPORTED_VERSION',
      message: /are a Samsa feature that broker \d does not support/,
    });
    await assert.rejects(jobs.cancel(id), { error: 'UNSUPPORTED_VERSION' });
    assert.equal((await jobs.add(3)).offset, 0);
  });
  await using({ attempts: 50 }, (jobs) => assert.rejects(jobs.process(() => {}).ready(), /require Samsa/));
  await restartAs('samsa');
  assert.equal(await using({}, (jobs) => jobs.cancel(id)), true);
});
