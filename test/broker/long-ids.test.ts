/** State and errors that exist per partition must not multiply a long ID that a client has chosen. */
import { expect, it, vi } from 'vitest';
import { AclOperation } from '../../protocol/acls.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../protocol/schema/76-share-group-heartbeat.ts';
import { SHARE_FETCH } from '../../protocol/schema/78-share-fetch.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../../protocol/schema/90-describe-share-group-offsets.ts';
import { ALTER_SHARE_GROUP_OFFSETS } from '../../protocol/schema/91-alter-share-group-offsets.ts';
import { ClusterPersister } from '../../src/broker/coordinator/share/cluster-persister.ts';
import { checkTransactionalIdAccess } from '../../src/broker/handlers/access/access.ts';
import type { RequestContext } from '../../src/broker/handlers/request-context.ts';
import type { MetadataImage } from '../../src/broker/metadata/image/image.ts';
import type { Authorizer } from '../../src/broker/security/authorizer.ts';
import type { Clock } from '../../src/common/platform/clock.ts';
import * as api from '../support/apis.ts';
import { Scene, TOPIC } from './share/scene.ts';

it.each([
  { length: 255, expected: { errorCode: ErrorCode.NONE } },
  { length: 256, expected: { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: expect.stringContaining('255') } },
])('a share group ID of $length characters', ({ length, expected }) =>
  Scene.of({ broker: { 'offsets.topic.num.partitions': '1' } }, async (scene) => {
    const groupId = '漢'.repeat(length);
    const link = await scene.client.any();
    await link.send(api.findCoordinator, { keyType: 0, coordinatorKeys: [groupId] });
    await scene.world.sleep(1000);
    const partitions = [{ partitionIndex: 0, startOffset: 0 }];
    const responses = [
      await link.send(ALTER_SHARE_GROUP_OFFSETS, { groupId, topics: [{ topicName: TOPIC, partitions }] }),
      await link.send(SHARE_GROUP_HEARTBEAT, { groupId, memberId: 'm', subscribedTopicNames: [TOPIC] }),
      await link.send(SHARE_FETCH, { groupId, memberId: 'm' }),
      ...(
        await link.send(DESCRIBE_SHARE_GROUP_OFFSETS, {
          groups: [{ groupId, topics: [{ topicName: TOPIC, partitions: [0] }] }],
        })
      ).groups,
    ];
    expect(responses).toMatchObject(Array(4).fill(expected));
  }),
);

it('the persister sends at most 1,000 calls per event loop iteration', () => {
  const turns: (() => void)[] = [];
  const clock = { monotonic: () => 0, nextIteration: (turn: () => void) => turns.push(turn), after: () => ({}) };
  const topicsByName = new Map([['__share_group_state', { partitions: new Map([[0, { leader: 1 }]]) }]]);
  const send = vi.fn(() => new Promise<never>(() => {}));
  const persister = new ClusterPersister({
    clock: clock as unknown as Clock,
    image: () => ({ topicsByName }) as unknown as MetadataImage,
    send,
    createStateTopic: async () => {},
  });
  for (let at = 0; at < 2500; at++) void persister.readSummary({ groupId: 'g', topicId: 't', partition: at });
  const requests: number[] = [];
  for (const turn of turns) {
    turn();
    requests.push(send.mock.calls.length);
  }
  // A request has 500 calls.
  expect(requests).toEqual([2, 4, 5]);
});

it('does not quote all of a long transactional ID, because Produce repeats the message for each partition', () => {
  const broker = { authorizer: { decide: () => ({ isAllowed: false }) } as unknown as Authorizer };
  const context = { clientHost: '/127.0.0.1' } as RequestContext;
  expect(() => checkTransactionalIdAccess(broker, context, AclOperation.WRITE, 'x'.repeat(4096))).toThrow(/ x{255}$/);
});
