/**
 * Tests mirror topics that have no running mirror. The tests write to them from outside the brokers, as `samsa restore`
 * does.
 */

import { describe, expect, it } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import { ALTER_CONFIGS } from '../../../protocol/schema/33-alter-configs.ts';
import { createAcls } from '../../../src/admin/acls.ts';
import { checkTransactions } from '../../../src/admin/hanging-transactions.ts';
import { createMirrorTopic, listMirrorTopics, promoteTopics } from '../../../src/admin/mirror/mirror-topics.ts';
import { MirrorPartitionWriter, sendMirrorOperation } from '../../../src/admin/mirror/partition-writer.ts';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { Fetcher } from '../../../src/client/consume/fetch.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { TransactionalProducer } from '../../../src/client/transactions/transactional-producer.ts';
import { batch } from '../../broker/log/fixture.ts';
import * as api from '../../support/apis.ts';
import { BrokerCluster, imageOf } from '../broker-cluster.ts';
import { SECURE } from '../secure-settings.ts';

const ORDERS = { topic: 'orders', partition: 0 };
const RESOURCE = { type: ConfigResourceType.TOPIC, name: 'orders' };
const NEW_TOPIC = { name: 'orders', partitions: 1, configs: new Map(), mirror: 'old', source: 'x' };

async function start(configs: Record<string, string> = {}) {
  const world = new BrokerCluster(1);
  await world.boot([1, 2, 3]);
  const client = world.newClient();
  await world.finish(createMirrorTopic(client, { ...NEW_TOPIC, configs: new Map(Object.entries(configs)) }));
  const writer = await world.finish(MirrorPartitionWriter.open(client, ORDERS));
  const logs = () => world.nodes.map(({ broker }) => broker.replicas.get(ORDERS).log);
  /** The committed records, as `offset:value`. */
  const read = async (from = 0) => {
    const found: string[] = [];
    const reader = world.newClient();
    for (let offset = from; ;) {
      const partitions = [{ ...ORDERS, offset }];
      const [fetched] = await world.finish(new Fetcher(reader).fetch({ partitions, isolation: 'read_committed' }));
      expect(fetched!.error).toBeNull();
      if (fetched!.nextOffset === offset) return found;
      found.push(...fetched!.messages.map((each) => `${each.offset}:${each.value}`));
      offset = fetched!.nextOffset;
    }
  };
  return { world, client, writer, logs, read };
}

async function produce(client: Cluster, value: string) {
  const [outcome] = await new Producer(client).send('orders', [{ value }]);
  return outcome!.error?.message ?? outcome!.offset;
}

describe('a mirror topic', () => {
  it('preserves offsets and offset gaps on every replica, even for offsets that need more than 31 bits and after a power failure', async () => {
    const { world, writer, logs, read } = await start({ 'cleanup.policy': 'compact', 'flush.messages': '1' });
    const far = 2 ** 33;
    const batches = [batch(['a', 'b'], { baseOffset: 5 }), batch(['c'], { baseOffset: 9, partitionLeaderEpoch: 70 })];
    await world.finish(writer.append(Buffer.concat(batches)));
    await world.finish(writer.append(Buffer.concat([...batches, batch(['d'], { baseOffset: far })])));
    await world.finish(writer.deleteBefore(6));
    expect(logs().map((log) => [log.logStartOffset, log.logEndOffset, log.latestEpoch()])).toEqual(
      Array(3).fill([6, far + 1, 0]),
    );
    for (const machine of world.machines) world.crash(machine, true);
    await world.run(20_000);
    expect(await read(6)).toEqual(['6:b', '9:c', `${far}:d`]);
  });

  it('rejects a batch that does not start at the log end offset, or has a wrong checksum', async () => {
    const { world, client, writer, logs } = await start();
    await world.finish(writer.append(batch(['a'])));
    const send = (records: Buffer) => world.finish(sendMirrorOperation(client, ORDERS, 'append', records));
    await expect(send(batch(['again']))).rejects.toThrow('expected offset 1');
    await expect(send(batch(['early'], { baseOffset: 2 }))).rejects.toThrow('expected offset 1');
    await expect(send(batch(['corrupt'], { baseOffset: 1 }).fill(7, 70, 71))).rejects.toThrow(/orders-0.*checksum/);
    expect(logs().map((log) => log.logEndOffset)).toEqual([1, 1, 1]);
  });

  it('does not store a duplicate when an append is retried after its response was lost', async () => {
    const { world, client, writer, read } = await start();
    await world.finish(sendMirrorOperation(client, ORDERS, 'append', batch(['a'])));
    await world.finish(writer.append(Buffer.concat([batch(['a']), batch(['b'], { baseOffset: 1 })])));
    expect(await read()).toEqual(['0:a', '1:b']);
  });

  it('rejects ordinary writes, markers from local transactions, and changes made through the legacy AlterConfigs API', async () => {
    const { world, client, logs } = await start();
    const resources = [{ resourceType: RESOURCE.type, resourceName: 'orders', configs: [] }];
    const link = await world.finish(client.any());
    expect((await world.finish(link.send(ALTER_CONFIGS, { resources }))).responses[0]!.errorCode).toBe(0);
    expect(await world.finish(produce(client, 'a'))).toMatch('read-only until its mirror is promoted');
    const transaction = new TransactionalProducer('t').run(client, (open) => open.send('orders', [{ value: 'a' }]));
    await expect(world.finish(transaction)).rejects.toThrow('read-only');
    await world.run(1000);
    expect(logs().map((log) => log.logEndOffset)).toEqual([0, 0, 0]);
    const [transactionState] = (
      await world.finish(
        client.toCoordinator('t', api.describeTransactions, { transactionalIds: ['t'] }, () => {}, {
          kind: 'transaction',
        }),
      )
    ).transactionStates;
    expect(transactionState!.transactionState).toBe('CompleteAbort');
  });

  it('can be promoted only by following the promotion steps in order, and cannot be turned back into a mirror topic afterwards', async () => {
    const { world, client, writer } = await start();
    const change = (name: string, value: string | null) =>
      world.finish(
        alterConfigs(client, RESOURCE, [
          { name: `samsa.mirror.${name}`, value, configOperation: AlterConfigOp[value ? 'SET' : 'DELETE'] },
        ]),
      );
    await expect(change('name', null)).rejects.toThrow('samsa mirror promote');
    await change('stopping', 'true');
    await expect(change('stopping', null)).rejects.toThrow('cannot resume');
    await world.run(100);
    await expect(world.finish(writer.append(batch(['late'])))).rejects.toThrow('has been promoted');
    await world.finish(promoteTopics(client, ['orders']));
    await expect(change('name', 'old')).rejects.toThrow('only a new topic');
    await expect(world.finish(writer.append(batch(['late'])))).rejects.toThrow('has been promoted');
  });

  it('does not take a transaction that is open in the source cluster for a hanging one', async () => {
    const { world, client, writer } = await start();
    const open = { baseOffset: 0, producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true };
    await world.finish(writer.append(batch(['open'], open)));
    await world.run(30_000);
    expect(world.nodes.flatMap(({ broker }) => broker.problems())).toEqual([]);
    expect(await world.finish(checkTransactions(client, [ORDERS]))).toEqual([]);
  });

  it('aborts open transactions on promotion, and accepts local producers whose producer IDs were also used in the source cluster', async () => {
    const { world, client, writer, read } = await start({ 'retention.ms': '-1', 'min.insync.replicas': '7' });
    // Each broker takes producer IDs from its own block of 1,000.
    const idempotent = [0, 1000, 2000].map((producerId, baseOffset) =>
      batch(['i'], { baseOffset, producerId, producerEpoch: 9, baseSequence: 0 }),
    );
    const inTransaction = { producerEpoch: 3, baseSequence: 0, isTransactional: true };
    const marker = { type: 'commit', producerEpoch: 3, coordinatorEpoch: 4, timestamp: 1 } as const;
    const batches = [
      ...idempotent,
      batch(['open'], { baseOffset: 3, producerId: 7, ...inTransaction }),
      batch(['committed'], { baseOffset: 4, producerId: 8, ...inTransaction }),
      buildEndTxnMarker({ baseOffset: 5, producerId: 8, ...marker }),
    ];
    await world.finish(writer.append(Buffer.concat(batches)));
    expect(await read()).toEqual(['0:i', '1:i', '2:i']);
    await world.finish(promoteTopics(client, ['orders']));
    await world.finish(promoteTopics(client, ['orders']));
    expect(await world.finish(produce(client, 'local'))).toBe(7);
    expect(await read(3)).toEqual(['4:committed', '7:local']);
    expect(await world.finish(listMirrorTopics(client))).toEqual([]);
    expect(Object.fromEntries(imageOf(world.nodes[0]!).configs(RESOURCE.type, 'orders'))).toEqual({
      'retention.ms': '-1',
    });
  });

  it('can be created, written to and promoted only by a user with the ALTER permission on the cluster', async () => {
    const world = new BrokerCluster(1);
    await world.boot([1], [1], SECURE);
    const [admin, alice] = ['node', 'alice'].map((name) =>
      world.newClient({
        'security.protocol': 'SASL_PLAINTEXT',
        'sasl.mechanism': 'PLAIN',
        'sasl.username': name,
        'sasl.password': `${name}'s`,
      }),
    ) as [Cluster, Cluster];
    const acl = {
      resourceType: ResourceType.TOPIC,
      resourceName: '*',
      resourcePatternType: PatternType.LITERAL,
      principal: 'User:alice',
      host: '*',
      operation: AclOperation.ALL,
      permissionType: AclPermission.ALLOW,
    };
    await world.finish(createAcls(admin, [acl]));
    const denied = { error: 'CLUSTER_AUTHORIZATION_FAILED' };
    await expect(world.finish(createMirrorTopic(alice, NEW_TOPIC))).rejects.toMatchObject(denied);
    await world.finish(createMirrorTopic(admin, NEW_TOPIC));
    await expect(world.finish(MirrorPartitionWriter.open(alice, ORDERS))).rejects.toMatchObject(denied);
    await expect(world.finish(promoteTopics(alice, ['orders']))).rejects.toMatchObject(denied);
    await expect(world.finish(deleteRecords(alice, [ORDERS]))).rejects.toMatchObject({ error: 'POLICY_VIOLATION' });
  });
});
