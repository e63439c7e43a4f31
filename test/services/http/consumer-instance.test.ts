import { expect, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { MessageMemory, messagePool } from '../../../src/services/http/messages/message-memory.ts';
import { ConsumerInstance } from '../../../src/services/http/rest-proxy/v2/consumer-instance.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { watchedClient } from '../../support/watched-client.ts';

test('a reassigned partition is consumed from its committed offset, even if the partition previously had no leader', async () => {
  const { broker } = await startTestBroker();
  const client = broker.localClient({ clientId: 't', clientHost: '127.0.0.1', clientPort: 1 });
  await client.produce('t', [{ value: 'a' }, { value: 'b' }]);
  const noLeader = { partitionIndex: 0, errorCode: ErrorCode.LEADER_NOT_AVAILABLE, offset: -1 };
  const watched = watchedClient(client, (request) =>
    request === 'ListOffsetsRequest' ? Promise.resolve({ topics: [{ name: 't', partitions: [noLeader] }] }) : undefined,
  );
  const instance = new ConsumerInstance(
    watched.cluster.createChild(),
    {
      groupId: 'g',
      instanceId: 'i',
      format: 'binary',
      offsetReset: 'earliest',
      autoCommit: false,
      requestTimeoutMs: 1000,
    },
    new MessageMemory(messagePool(0), 't', new SystemClock()),
  );
  const partition = { topic: 't', partition: 0 };
  await instance.assign([partition]);
  expect(instance.assignment()).toMatchObject([{ offset: -1 }]);
  await instance.commit([{ ...partition, offset: 1 }]);
  await instance.assign([partition]);
  expect(instance.assignment()).toMatchObject([{ offset: 1 }]);
  await instance.close();
});
