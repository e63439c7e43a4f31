/** A mirror's coordinator may freeze in the middle of a sync, and then send its writes at any later time. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { OFFSET_DELETE } from '../../../protocol/schema/47-offset-delete.ts';
import { DELETE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/92-delete-share-group-offsets.ts';
import { deleteAcls, filterFor } from '../../../src/admin/acls.ts';
import { addAcls } from '../../../src/admin/copy/acls.ts';
import { writeGroupOffsets } from '../../../src/admin/copy/group-offsets.ts';
import { createMirrorTopic } from '../../../src/admin/mirror/mirror-topics.ts';
import { stopMirror } from '../../../src/admin/mirror/mirrors.ts';
import { addPartitions } from '../../../src/admin/partitions.ts';
import { BrokerConnection } from '../../../src/client/connection/broker-connection.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { AUTHORIZER, Sites } from './sites.ts';

const ACL = {
  resourceType: ResourceType.TOPIC,
  resourceName: 'a',
  patternType: PatternType.LITERAL,
  principal: 'User:mallory',
  host: '*',
  operation: AclOperation.READ,
  permissionType: AclPermission.ALLOW,
};
const POSITION = { topic: 'a', partition: 0, offset: 0, metadata: '' };
const RETENTION = [{ name: 'retention.ms', value: '1', configOperation: AlterConfigOp.SET }];

it.each(['promoted', 'stopped', 'started again', 'coordinated by another broker'])(
  "a stale coordinator's writes are refused once the mirror is %s",
  async (change) => {
    const world = new Sites(1);
    const old = await world.open();
    const fresh = await world.open(AUTHORIZER);
    await world.finish(new Producer(old.cluster).send('a', [{ value: 'x' }]));
    const open = vi.spyOn(BrokerConnection, 'open');
    onTestFinished(() => open.mockRestore());
    await world.mirror(old, fresh);
    await world.run(8000);
    let clientId = open.mock.calls.map(([, config]) => config.clientId).find((id) => id.startsWith('broker-2-mirror'))!;
    if (change === 'promoted') await world.promote(fresh);
    else if (change === 'coordinated by another broker') clientId = clientId.replace('broker-2', 'broker-3');
    else await world.finish(stopMirror(fresh.cluster, 'old'));
    if (change === 'started again') await world.mirror(old, fresh);

    const properties = { 'bootstrap.servers': 'node2:9092', 'client.id': clientId, 'default.api.timeout.ms': '3000' };
    const stale = world.newClient(properties);
    const check = (response: { errorCode: number }) => throwIfFailed(response, 'deletion');
    const topic = { name: 'b', partitions: 1, configs: new Map(), mirror: 'old', source: 'id' };
    const writes: Record<string, () => Promise<unknown>> = {
      configs: () => alterConfigs(stale, { type: ConfigResourceType.TOPIC, name: 'a' }, RETENTION),
      topic: () => createMirrorTopic(stale, topic),
      partitions: () => addPartitions(stale, 'a', 9),
      grant: () => addAcls(stale, [ACL]),
      revocation: () => deleteAcls(stale, [filterFor(ACL)]),
      offsets: () => writeGroupOffsets(stale, [{ ...POSITION, group: 'g', isShareGroup: false }]),
      shareOffsets: () => writeGroupOffsets(stale, [{ ...POSITION, group: 'q', isShareGroup: true }]),
      deletion: () => stale.toCoordinator('g', OFFSET_DELETE, { groupId: 'g' }, check),
      shareDeletion: () => stale.toCoordinator('q', DELETE_SHARE_GROUP_OFFSETS, { groupId: 'q' }, check),
      records: () => new Producer(stale).send('a', [{ value: 'y' }]).then(([sent]) => Promise.reject(sent!.error)),
    };
    for (const [name, write] of Object.entries(writes)) {
      await expect.soft(world.finish(write()), name).rejects.toMatchObject({ error: 'NOT_COORDINATOR' });
    }
  },
);
