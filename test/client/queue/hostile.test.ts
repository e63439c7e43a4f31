/** The records in a queue's auxiliary topics are untrusted input. */
import { expect, onTestFinished, test } from 'vitest';
import { SHARE_GROUP_HEARTBEAT } from '../../../protocol/schema/76-share-group-heartbeat.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import { startBroker } from '../../../src/index.ts';
import { expandingBatch } from '../../fuzz/corpus/sources.ts';
import * as api from '../../support/apis.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

test('listing dead letters fails clearly if the topic of resolved letters expands to too many bytes', async () => {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.jobs' });
  await jobs.process(() => {}).ready();
  await broker.createTopic('dlq.jobs.resolved');
  const records = expandingBatch({ key: Buffer.alloc(1_000_000), value: null });
  const topicData = [{ name: 'dlq.jobs.resolved', partitionData: [{ index: 0, records }] }];
  for (let i = 0; i < 5; i++) await broker.client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
  await expect(jobs.deadLetters()).rejects.toThrow(/dlq.jobs.resolved has more than 64 MiB .* delete that topic/);
});

test.each([
  ['a topic that the queue has only subscribed to', 'secret'],
  ['an offset that the queue has not received, as after its permission was revoked', 'jobs'],
])('a forged dead letter cannot make an administrator copy a record from %s', async (_, topic) => {
  const broker = await startBroker({ topics: { secret: 1, jobs: 1 } });
  onTestFinished(() => broker.close());
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.jobs' });
  await jobs.add('first');
  const worker = jobs.process(() => {});
  await broker.waitForQueue('jobs', POLL_TIMEOUT_MS);
  await worker.close();
  // A heartbeat needs only Describe permission on the topic.
  const member = { groupId: 'jobs', memberId: 'AAAAAAAAAAAAAAAAAAAAAg', subscribedTopicNames: ['secret'] };
  await broker.client.request(SHARE_GROUP_HEARTBEAT, 1, { ...member, memberEpoch: 0 });
  const registered = async () => {
    const groups = [{ groupId: 'jobs', topics: null }];
    const response = await broker.client.request(DESCRIBE_SHARE_GROUP_OFFSETS, 1, { groups });
    return response.groups[0]!.topics.map(({ topicName }) => topicName);
  };
  await expect.poll(registered, { timeout: POLL_TIMEOUT_MS }).toContain('secret');
  await broker.produce(topic, { value: 'classified' });
  const origin = { group: 'jobs', topic, partition: '0', offset: topic === 'jobs' ? '1' : '0' };
  const headers = Object.entries(origin).map(([key, value]) => ({ key: `__dlq.errors.${key}`, value }));
  await broker.produce('dlq.jobs', { headers });
  await expect(jobs.retryDeadLetters('all')).rejects.toThrow(/queue jobs has not completed .* 0 retried/);
});
