import { expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';

/** Sends FindCoordinator three times, as a client does after retriable errors. Returns the resulting log lines. */
async function linesOfClient(keyType: number, settings: Record<string, string>): Promise<string[]> {
  const lines: string[] = [];
  const client = await (await startTestBroker(settings, undefined, lines)).connect();
  for (let attempt = 1; attempt <= 3; attempt++) {
    const { coordinators } = await client.request(api.findCoordinator, 4, { keyType, coordinatorKeys: ['g'] });
    // Apache Kafka returns the same error, which its clients retry.
    expect(coordinators[0]?.errorCode).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
  }
  return lines.filter((line) => line.includes('cannot be created'));
}

it.each([
  ['offsets.topic.replication.factor', '3', 0, 'the topic __consumer_offsets cannot be created, and consumer groups'],
  ['offsets.topic.num.partitions', '10001', 0, 'consumer groups'],
  ['offsets.topic.segment.bytes', '1000', 0, 'consumer groups'],
  [
    'transaction.state.log.replication.factor',
    '3',
    1,
    'the topic __transaction_state cannot be created, and transactional producers',
  ],
])(
  'the broker logs once if the value of %s prevents it from creating a required internal topic',
  async (key, value, keyType, who) => {
    // Add a controller listener; a standalone broker would refuse to start with a replication factor of 3.
    const lines = await linesOfClient(keyType, { ...WITH_CONTROLLER, [key]: value });
    expect(lines).toHaveLength(1);
    expect(lines[0]).toContain(`${who} are waiting for it`);
    expect(lines[0]).toContain(key);
  },
);

it('the broker logs once if the value of num.partitions prevents automatic topic creation', async () => {
  const lines: string[] = [];
  const client = await (await startTestBroker({ 'num.partitions': '10001' }, undefined, lines)).connect();
  for (const name of ['a', 'b', 'a']) {
    const { topics } = await client.request(api.metadata, 12, { topics: [{ name }] });
    expect(topics[0]?.errorCode).not.toBe(ErrorCode.NONE);
  }
  const ofTopics = lines.filter((line) => line.includes('cannot be created'));
  expect(ofTopics).toHaveLength(1);
  expect(ofTopics[0]).toContain('the topic a cannot be created');
  expect(ofTopics[0]).toContain('num.partitions');
});
