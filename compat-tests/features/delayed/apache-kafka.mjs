/**
 * Tests that Apache Kafka can open a data directory that contains delayed messages, and that it rejects the options
 * that only Samsa supports. Samsa is then started on the directory again.
 */
import assert from 'node:assert/strict';
import { Cluster } from '../../harness/cluster.ts';

const { queue } = await import('samsa-kafka/queue');
const cluster = new Cluster();
const using = async (options, work) => {
  const jobs = queue('jobs', { brokers: cluster.address, ...options });
  return work(jobs).finally(() => jobs.close({ force: true }));
};
const restartAs = async (kind) => {
  const [node] = cluster.nodes;
  await node.stop();
  node.kind = kind;
  await node.start();
};
try {
  await cluster.start('samsa');
  const { id } = await using({ attempts: 100 }, async (jobs) => {
    await jobs.process(() => {}).ready();
    return jobs.add(1, { delayMs: 86_400_000 });
  });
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
  console.log('ok Apache Kafka opened the directory, rejected the options, and kept the delayed message');
} finally {
  await cluster.end();
}
