/** Tests the APIs that declare `fencesMirrorCoordinator` (ADR 0094). */
import { expect, onTestFinished, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { brokerClientId, coordinatorToken } from '../../../protocol/samsa/client-ids.ts';
import { OFFSET_COMMIT } from '../../../protocol/schema/08-offset-commit.ts';
import { FIND_COORDINATOR } from '../../../protocol/schema/10-find-coordinator.ts';
import { OFFSET_DELETE } from '../../../protocol/schema/47-offset-delete.ts';
import { ALTER_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/91-alter-share-group-offsets.ts';
import { DELETE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/92-delete-share-group-offsets.ts';
import { startBroker } from '../../../src/index.ts';
import { RawClient } from '../../support/raw-client.ts';

test('the coordinator of a mirror that has stopped cannot change group offsets', async () => {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());

  const errorsOf = async (clientId: string) => {
    const empty = { groupId: 'billing', topics: [] };
    const topics = [{ name: 'missing', partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
    const commit = await client.request(OFFSET_COMMIT, 8, { groupId: 'billing', memberId: '', topics }, clientId);
    const others = [
      await client.request(OFFSET_DELETE, 0, empty, clientId),
      await client.request(ALTER_SHARE_GROUP_OFFSETS, 0, empty, clientId),
      await client.request(DELETE_SHARE_GROUP_OFFSETS, 0, empty, clientId),
    ];
    return [commit.topics[0]!.partitions[0]!, ...others].map(({ errorCode }) => errorCode);
  };

  // Without a loaded coordinator, every client would get the same error as a fenced one.
  await client.request(FIND_COORDINATOR, 2, { key: 'billing' });
  await expect.poll(() => errorsOf('application')).not.toContain(ErrorCode.NOT_COORDINATOR);

  const former = brokerClientId(broker.nodeId, coordinatorToken('old', '{}', undefined));
  expect(await errorsOf(former)).toEqual(Array(4).fill(ErrorCode.NOT_COORDINATOR));
});
