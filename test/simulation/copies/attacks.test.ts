/** Sources, archives and unlucky timing that must not cost the destination its jobs, its schemas or its memory. */

import { expect, it, vi } from 'vitest';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import { addAcls, readAcls } from '../../../src/admin/copy/acls.ts';
import { findPending } from '../../../src/admin/copy/pending-messages.ts';
import { selectSchemas } from '../../../src/admin/copy/schema-selection.ts';
import { addSchemas, readSchemas } from '../../../src/admin/copy/schemas.ts';
import { promoteMirror, stopMirror } from '../../../src/admin/mirror/mirrors.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { Producer } from '../../../src/client/producer.ts';
import type { SchemaRecord } from '../../../src/client/schemas-topic.ts';
import { ensureTopic } from '../../../src/client/topics.ts';
import { AUTHORIZER, Sites } from './sites.ts';

async function start(settings = {}) {
  const world = new Sites(1);
  return { world, old: await world.open(settings), fresh: await world.open(settings) };
}

it.each(['samsa.retry.jobs', 'dlq.jobs.resolved'])(
  "a restore adds %s to this cluster's own queue only if --topics names it",
  async (topic) => {
    const { world, old, fresh } = await start();
    await world.createQueue(fresh);
    await world.finish(new Producer(old.cluster).send(topic, [{ value: '"injected"' }]));
    await world.backUp(old);
    for (const options of [{}, { dryRun: true }, { topics: ['*'] }])
      await expect(world.restore(fresh, options)).rejects.toThrow(`${topic} would change a queue of this cluster`);
    expect(await world.work(fresh)).toEqual([]);
    expect((await world.restore(fresh, { topics: [topic] })).topics).toMatchObject([{ topic }]);
  },
);

it("a source cannot add ACLs to a topic or group that has become the destination's own", async () => {
  const { world, old, fresh } = await start(AUTHORIZER);
  const rule = { host: '*', operation: AclOperation.ALL, permissionType: AclPermission.ALLOW };
  const acls = (principal: string): Acl[] => [
    { ...rule, principal, patternType: PatternType.LITERAL, resourceType: ResourceType.TOPIC, resourceName: 'pay' },
    { ...rule, principal, patternType: PatternType.LITERAL, resourceType: ResourceType.GROUP, resourceName: 'hr' },
  ];
  for (const name of ['orders', 'pay']) await world.finish(ensureTopic(old.cluster, { name }));
  await world.finish(commitOffsets(old.cluster, 'hr', [{ topic: 'orders', partition: 0, offset: 0 }]));
  await world.finish(addAcls(old.cluster, acls('User:alice')));
  await world.mirror(old, fresh);
  await world.run(8000);
  await world.finish(stopMirror(fresh.cluster, 'old'));
  await world.deleteTopic(fresh, 'pay');
  await world.finish(ensureTopic(fresh.cluster, { name: 'pay' }));
  await world.finish(commitOffsets(fresh.cluster, 'hr', [{ topic: 'pay', partition: 0, offset: 0 }]));
  await world.finish(addAcls(old.cluster, acls('User:mallory')));
  await world.mirror(old, fresh, { topics: ['orders'] });
  await world.promote(fresh);
  const principals = (await world.finish(readAcls(fresh.cluster)))!.map(({ principal }) => principal);
  expect(principals).toEqual(['User:alice', 'User:alice']);
});

it("a source cannot replace or delete a version of the destination's own subject", async () => {
  const { world, fresh } = await start();
  const key = { keytype: 'SCHEMA', subject: 'pay-value', version: 1, magic: 1 };
  const value = { subject: 'pay-value', version: 1, id: 1, schema: '"int"' };
  const own = { key: JSON.stringify(key), value: JSON.stringify(value) };
  await world.finish(addSchemas(fresh.cluster, [own]));
  const copy = (source: SchemaRecord[]) => {
    const { records } = selectSchemas(source, [own], {
      selectsTopic: undefined,
      isCopy: () => false,
      copiesMode: false,
    });
    return world.finish(addSchemas(fresh.cluster, records));
  };
  // Karapace writes an empty value as a tombstone.
  expect(await copy([own, { ...own, value: '' }])).toBe(0);
  expect(await copy([{ ...own, value: JSON.stringify({ ...value, metadata: { properties: { a: 'b' } } }) }])).toBe(0);
  const other = JSON.stringify({ ...value, id: 2, schema: '"string"' });
  for (const source of [[{ key: JSON.stringify(key, null, 1), value: other }], [own, { ...own, value: other }]])
    await expect(copy(source)).rejects.toThrow('version 1 of subject pay-value stands for a different schema');
  expect(await world.finish(readSchemas(fresh.cluster))).toEqual([own]);
});

const EMPTY = { timestamp: 0, key: null, value: null };

it.each([
  ['is compressed', () => buildBatch([EMPTY], { compression: 'gzip' })],
  ['has headers', () => buildBatch([{ ...EMPTY, headers: [{ key: '', value: null }] }])],
  ['has too many records', () => buildBatch(Array(200_001).fill(EMPTY))],
])("a batch of a source's scheduler log is not decoded if it %s", async (_, build) => {
  const log = {
    async *read() {
      yield [new BatchView(build())];
    },
    isBeforeCut: () => true,
  };
  await expect(findPending(log, new Map())).rejects.toThrow('no scheduler has written');
});

it("a backup waits for a queue's position while the leader of its partition is unavailable", async () => {
  const { world, old, fresh } = await start();
  await world.createQueue(old);
  await world.finish(old.jobs.add('finished'));
  await world.work(old);
  await world.finish(old.jobs.add('waiting'));
  const link = await world.finish(old.cluster.coordinator('jobs'));
  const send = link.send.bind(link);
  let failures = 0;
  vi.spyOn(link, 'send').mockImplementation(async (api, body, options) => {
    if ((api as unknown) !== DESCRIBE_SHARE_GROUP_OFFSETS || failures > 0) return send(api, body, options);
    failures++;
    const failed = { startOffset: -1, errorCode: ErrorCode.LEADER_NOT_AVAILABLE };
    const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, ...failed }));
    return { groups: [{ groupId: 'jobs', errorCode: 0, topics: [{ topicName: 'jobs', partitions }] }] } as never;
  });
  await world.move('restore', old, fresh);
  expect(failures).toBe(1);
  expect(await world.work(fresh)).toEqual(['waiting']);
});

it('a promotion without an idle time keeps a job that fails in the source while it catches up', async () => {
  const { world, old, fresh } = await start();
  await world.createQueue(old);
  // Create the retry topic first, because a new topic makes the promotion read the source again.
  await world.finish(old.jobs.add('earlier'));
  await world.work(old, () => 3000);
  await world.run(3000);
  expect(await world.work(old)).toEqual(['earlier']);
  await world.finish(old.jobs.add('a'));
  const producer = new Producer(old.cluster);
  for (let batch = 0; batch < 8; batch++)
    await world.finish(producer.send('large', [{ value: Buffer.alloc(900_000) }]));
  await world.mirror(old, fresh, { bytesPerSecond: 200_000 });
  await world.run(2000);
  let isPromoted = false;
  const promotion = promoteMirror(fresh.cluster, 'old', { idleMs: 0 }).then(() => {
    isPromoted = true;
  });
  await world.run(2000);
  expect(await world.work(old, () => 120_000)).toEqual(['a']);
  expect(isPromoted).toBe(false);
  await world.finish(promotion);
  world.kill(old);
  await world.run(120_000);
  expect(await world.work(fresh)).toEqual(['a']);
});
