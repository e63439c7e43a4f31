/** The records in a queue's auxiliary topics are untrusted input. */
import { expect, onTestFinished, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';
import { expandingBatch } from '../../fuzz/corpus/sources.ts';
import * as api from '../../support/apis.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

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
