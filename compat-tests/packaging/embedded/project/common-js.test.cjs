const assert = require('node:assert/strict');
const { test } = require('node:test');
const { startBroker, startCluster, KafkaError } = require('samsa-kafka');
const protocol = require('samsa-kafka/protocol');

test('require() exposes the same API as import', async () => {
  const broker = await startBroker({ storage: 'temporary' });
  try {
    await broker.produce('t', { value: 'v' });
    assert.equal(String((await broker.consume('t'))[0].value), 'v');
    await assert.rejects(broker.getTopicMetadata('missing'), (error) => {
      assert.ok(error instanceof KafkaError);
      assert.equal(error.error, 'UNKNOWN_TOPIC_OR_PARTITION');
      return true;
    });
  } finally {
    await broker.close();
  }
  assert.equal(typeof protocol.errorName, 'function');
});

test('a cluster can be started from a CommonJS module', async () => {
  const cluster = await startCluster({ brokers: 2 });
  try {
    await cluster.produce('t', { value: 'v' });
    assert.equal((await cluster.records('t')).length, 1);
  } finally {
    await cluster.close();
  }
});

test('samsa-kafka/queue can be loaded with require(), and recognizes a Reject error created through the ES module entry point', async () => {
  const { queue } = require('samsa-kafka/queue');
  const { Reject } = await import('samsa-kafka/queue');
  const broker = await startBroker();
  const jobs = queue('jobs', { brokers: broker.bootstrapServers, deadLetterTopic: 'dlq.jobs' });
  try {
    jobs.process(() => Promise.reject(new Reject())).on('failed', () => {});
    await jobs.add(1);
    const [letter] = await broker.waitForRecords('dlq.jobs', 1, 30_000);
    assert.equal(String(letter.headers['__dlq.errors.delivery.count']), '1');
  } finally {
    await jobs.close();
    await broker.close();
  }
});

test('the CommonJS and ES module entry points load in the same process and export the same names', async () => {
  const esm = await import('samsa-kafka');
  assert.deepEqual(Object.keys(esm).sort(), Object.keys(require('samsa-kafka')).sort());
});
