/** A copy must not mistake what an unavailable broker or coordinator holds for something that does not exist. */

import { expect, it, onTestFinished, vi } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { awaitCommitMarkers } from '../../../src/admin/backup/cluster-log.ts';
import { addAcls } from '../../../src/admin/copy/acls.ts';
import { readGroupOffsets, writeGroupOffsets } from '../../../src/admin/copy/group-offsets.ts';
import { hiddenTopics } from '../../../src/admin/copy/hidden-topics.ts';
import { describeMirror } from '../../../src/admin/mirror/mirrors.ts';
import { GroupCoordinator } from '../../../src/broker/coordinator/group/group-coordinator.ts';
import { CoordinatorRuntime } from '../../../src/broker/coordinator/runtime/coordinator-runtime.ts';
import { summarizeGroups } from '../../../src/client/groups/group-summaries.ts';
import { listGroups } from '../../../src/client/groups/groups.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { BrokerCluster } from '../broker-cluster.ts';
import { AUTHORIZER, type Site, Sites } from './sites.ts';

const UNAVAILABLE = /cannot list all groups, because partition \d+ of __consumer_offsets has no coordinator/;
const POSITION = { topic: 'orders', partition: 0, offset: 1, metadata: '', isShareGroup: false };

/** Restarts a site, whose group coordinator does not start to load until the returned function is called. */
async function withoutCoordinator(world: Sites, site: Site): Promise<() => void> {
  const { elect } = GroupCoordinator.prototype;
  const held: (() => void)[] = [];
  const spy = vi.spyOn(GroupCoordinator.prototype, 'elect').mockImplementation(async function (
    this: GroupCoordinator,
    ...args
  ) {
    held.push(() => void elect.apply(this, args));
  });
  onTestFinished(() => spy.mockRestore());
  world.kill(site);
  await world.revive(site);
  await world.run(1000);
  spy.mockRestore();
  return () => {
    for (const load of held.splice(0)) load();
  };
}

async function startWithOwnQueue() {
  const world = new Sites(1);
  const old = await world.open();
  const fresh = await world.open();
  await world.createQueue(fresh);
  await world.finish(new Producer(old.cluster).send('samsa.retry.jobs', [{ value: '"injected"' }]));
  return { world, old, fresh };
}

it('a restore does not add jobs to a queue whose coordinator is unavailable', async () => {
  const { world, old, fresh } = await startWithOwnQueue();
  await world.backUp(old);
  const resume = await withoutCoordinator(world, fresh);
  await expect(world.restore(fresh)).rejects.toThrow(UNAVAILABLE);
  resume();
  expect(await world.work(fresh)).toEqual([]);
});

it('a mirror does not add jobs to a queue whose coordinator is unavailable', async () => {
  const { world, old, fresh } = await startWithOwnQueue();
  await world.mirror(old, fresh);
  await world.run(8000);
  const resume = await withoutCoordinator(world, fresh);
  await world.run(150_000);
  const { problems } = await world.finish(describeMirror(fresh.cluster, 'old'));
  resume();
  await world.run(8000);
  expect(await world.work(fresh)).toEqual([]);
  expect(problems).toContainEqual(expect.stringMatching(UNAVAILABLE));
});

it("a promotion waits for the source's group coordinator, and reports it", async () => {
  const world = new Sites(1);
  const old = await world.open();
  const fresh = await world.open();
  await world.finish(new Producer(old.cluster).send('orders', [{ partition: 0, value: 'a' }]));
  await world.finish(writeGroupOffsets(old.cluster, [{ ...POSITION, group: 'billing' }]));
  const resume = await withoutCoordinator(world, old);
  await world.mirror(old, fresh);
  await world.promote(fresh, { onProgress: ({ waitingFor }) => void (UNAVAILABLE.test(`${waitingFor}`) && resume()) });
  expect(await world.finish(readGroupOffsets(fresh.cluster, new Set(['orders'])))).toMatchObject([
    { group: 'billing', offset: 1 },
  ]);
});

/** Three brokers, each of which has the only replica of some coordinator partitions. */
async function startThree(settings = {}) {
  const world = new BrokerCluster(1);
  await world.boot([1, 2, 3], [1], {
    'offsets.topic.num.partitions': '3',
    'offsets.topic.replication.factor': '1',
    'transaction.state.log.num.partitions': '3',
    'transaction.state.log.replication.factor': '1',
    'transaction.state.log.min.isr': '1',
    ...settings,
  });
  const cluster = world.newClient({ 'default.api.timeout.ms': '5000' });
  await world.finish(ensureTopic(cluster, { name: 'orders' }));
  await world.run(1000);
  const positions = ['a', 'b', 'c'].map((group) => ({ ...POSITION, group }));
  await world.finish(writeGroupOffsets(cluster, positions));
  const killThird = async () => {
    world.machines[2]!.kill();
    await world.until('the broker is fenced', () => world.allKnow([1, 2]), 60_000);
  };
  return { world, cluster, killThird };
}

it.each(['Samsa', 'Apache Kafka'])('only a display lists the groups of %s without a broker', async (kind) => {
  if (kind !== 'Samsa') {
    const spy = vi.spyOn(CoordinatorRuntime.prototype, 'coverage').mockReturnValue(null!);
    onTestFinished(() => spy.mockRestore());
  }
  const { world, cluster, killThird } = await startThree();
  expect(await world.finish(listGroups(cluster))).toHaveLength(3);
  await killThird();
  await expect(world.finish(listGroups(cluster))).rejects.toThrow(UNAVAILABLE);
  expect(await world.finish(summarizeGroups(cluster))).toHaveLength(2);
});

it('a backup does not assume that an unavailable coordinator has no committing transactions', async () => {
  const { world, cluster, killThird } = await startThree();
  await world.finish(cluster.retrying(() => cluster.findCoordinator('id', 'transaction')));
  await world.finish(awaitCommitMarkers(cluster));
  await killThird();
  await expect(world.finish(awaitCommitMarkers(cluster))).rejects.toThrow('of __transaction_state has no coordinator');
});

it('a user who may not describe every topic notices a missing broker too', async () => {
  const open = { ...AUTHORIZER, 'super.users': 'User:root', 'allow.everyone.if.no.acl.found': 'true' };
  const { world, cluster, killThird } = await startThree(open);
  await killThird();
  expect(await world.finish(hiddenTopics(cluster))).toEqual([]);
  const on = { resourceType: ResourceType.TOPIC, resourceName: '__consumer', patternType: PatternType.PREFIXED };
  const rule = { principal: 'User:*', host: '*', operation: AclOperation.DESCRIBE, permissionType: AclPermission.DENY };
  await world.finish(addAcls(cluster, [{ ...on, ...rule }]));
  await world.run(1000);
  await expect(world.finish(listGroups(cluster))).rejects.toThrow(UNAVAILABLE);
  await expect(world.finish(hiddenTopics(cluster))).rejects.toThrow('broker 3 is down');
});
