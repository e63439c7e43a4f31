import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { DirectoryId, isReplicaOffline } from '../../../src/broker/metadata/image/image.ts';
import { requestsTo } from '../../support/controller.ts';
import { TestNode } from './test-node.ts';

describe("a broker's log directories", () => {
  let test: TestNode;
  let first: string;
  let second: string;
  beforeEach(async () => {
    test = new TestNode();
    const logDirs = [test.logDir, join(test.directory, 'more')];
    const node = await test.startBroker({ logDirs });
    [first, second] = logDirs.map((path) => node.directoryIds.get(path)!) as [string, string];
    await requestsTo(node.controller).createTopics({
      topics: [{ name: 'orders', numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }],
      validateOnly: false,
    });
  });
  afterEach(async () => {
    await test.node.close();
    test.remove();
  });

  const partition = (index: number) => test.node.image().topicsByName.get('orders')!.partitions.get(index)!;
  const topicId = () => test.node.image().topicsByName.get('orders')!.id;
  const assign = (assignments: { topicId: string; partition: number; directoryId: string }[], brokerEpoch?: number) =>
    requestsTo(test.node.controller).assignReplicasToDirs({
      brokerId: 1,
      brokerEpoch: brokerEpoch ?? test.life.epoch,
      assignments,
    });

  it('can have a replica assigned to them', async () => {
    const epochs = partition(0);
    expect(await assign([{ topicId: topicId(), partition: 0, directoryId: second }])).toMatchObject([{ error: null }]);
    expect(partition(0).directories).toEqual([second]);
    const offset = test.node.image().offset;
    await assign([{ topicId: topicId(), partition: 0, directoryId: second }]);
    expect(test.node.image().offset).toBe(offset);
    await assign([{ topicId: topicId(), partition: 0, directoryId: first }]);
    // Assigning the replica to a directory does not change the leader or the leader epoch.
    expect(partition(0)).toMatchObject({ directories: [first], leader: 1, leaderEpoch: epochs.leaderEpoch });
  });

  it('cannot have an unknown topic or partition assigned to them', async () => {
    const unknown = 'AAAAAAAAAAAAAAAAAAAABQ';
    const responses = await assign([
      { topicId: unknown, partition: 0, directoryId: first },
      { topicId: topicId(), partition: 7, directoryId: first },
    ]);
    expect(responses.map(({ error }) => error?.error)).toEqual(['UNKNOWN_TOPIC_ID', 'UNKNOWN_TOPIC_OR_PARTITION']);
    await expect(assign([], 99)).rejects.toMatchObject({ error: 'STALE_BROKER_EPOCH' });
  });

  it('that fail leave their partitions leaderless until the replica is assigned to an online directory', async () => {
    await assign([
      { topicId: topicId(), partition: 0, directoryId: first },
      { topicId: topicId(), partition: 1, directoryId: second },
    ]);
    const before = partition(1);
    await test.life.reportOfflineDirectories([join(test.directory, 'more')]);
    expect(test.node.image().brokers.get(1)?.directories).toEqual([first]);
    expect(partition(0)).toMatchObject({ leader: 1 });
    expect(partition(1)).toMatchObject({ leader: -1, leaderEpoch: before.leaderEpoch + 1 });
    const isOffline = (index: number): boolean => isReplicaOffline(test.node.image(), partition(index), 1);
    expect([isOffline(0), isOffline(1)]).toEqual([false, true]);
    // Repeating the request writes no records.
    const { offset } = test.node.image();
    await test.life.reportOfflineDirectories([join(test.directory, 'more')]);
    expect(test.node.image().offset).toBe(offset);

    await assign([{ topicId: topicId(), partition: 1, directoryId: first }]);
    expect(partition(1)).toMatchObject({ leader: 1, leaderEpoch: before.leaderEpoch + 2, directories: [first] });
    await assign([{ topicId: topicId(), partition: 0, directoryId: DirectoryId.LOST }]);
    expect(partition(0)).toMatchObject({ leader: -1, directories: [DirectoryId.LOST] });
  });
});
