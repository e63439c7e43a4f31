import { expect, onTestFinished, test } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { OFFSET_FETCH } from '../../protocol/schema/09-offset-fetch.ts';
import { JOIN_GROUP } from '../../protocol/schema/11-join-group.ts';
import { writeSubscription } from '../../src/client/groups/consumer-protocol.ts';
import { launchBroker } from '../../src/embedded/launch-broker.ts';
import { StoppedClock } from '../support/clocks.ts';
import { RawClient } from '../support/raw-client.ts';

test('a reset between the two steps of a kafkajs join does not demand a member ID twice', async () => {
  // With a stopped clock, the reset waits for the second step however late it is.
  await using broker = await launchBroker({ topics: { orders: 1 }, consumerClock: new StoppedClock() });
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  await broker.committedOffsets('billing');

  const protocols = [{ name: 'RoundRobinAssigner', metadata: writeSubscription(['orders']) }];
  const request = { groupId: 'billing', sessionTimeoutMs: 30_000, protocolType: 'consumer', protocols };
  const first = await client.request(JOIN_GROUP, 5, request);
  expect(first.errorCode).toBe(ErrorCode.MEMBER_ID_REQUIRED);
  // The reset restores only a group that has read a topic.
  await client.request(OFFSET_FETCH, 4, { groupId: 'billing', topics: [{ name: 'orders', partitionIndexes: [0] }] });

  const [, second] = await Promise.all([
    broker.reset(),
    client.request(JOIN_GROUP, 5, { ...request, memberId: first.memberId }),
  ]);
  expect(second.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
});
