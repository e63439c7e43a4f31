import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openRaftLog } from '../../../src/broker/raft/open-raft-log.ts';
import { requestsTo } from '../../support/controller.ts';
import { TestNode } from './test-node.ts';

const topics = (count: number, numPartitions: number, prefix = 't') => ({
  topics: Array.from({ length: count }, (_, i) => ({
    name: `${prefix}${i}`,
    numPartitions,
    replicationFactor: 1,
    assignments: [],
    configs: [],
  })),
  validateOnly: false,
});

describe('acknowledged metadata', () => {
  let test: TestNode;
  beforeEach(() => {
    test = new TestNode();
  });
  afterEach(() => test.remove());

  it('survives an unclean shutdown when the log is stored in real files', async () => {
    const openLog = openRaftLog;
    const first = await test.startBroker({ openLog });
    await requestsTo(first.controller).createTopics(topics(3, 2));
    await requestsTo(first.controller).deleteTopics([{ name: 't1' }]);
    const before = first.image();
    const second = await test.startBroker({ openLog });
    expect([...second.image().topicsById.keys()]).toEqual([...before.topicsById.keys()]);
    expect(second.quorum.epoch).toBe(2);
    await requestsTo(second.controller).createTopics(topics(1, 1, 'later'));
    await test.life.shutDown();
    await second.close();
    const third = await test.startBroker({ openLog });
    expect([...third.image().topicsByName.keys()].sort()).toEqual(['later0', 't0', 't2']);
    await third.close();
  });

  it('survives a restart that changes more partitions than fit into one batch', { tags: 'long' }, async () => {
    const first = await test.startBroker();
    await requestsTo(first.controller).createTopics(topics(1, 9_000, 'a'));
    await requestsTo(first.controller).createTopics(topics(1, 9_000, 'b'));
    const second = await test.startBroker();
    const partition = second.image().topicsByName.get('b0')?.partitions.get(8_999);
    // The broker was fenced, removed from the eligible leader replicas (ELR) and then re-elected as leader, just as it
    // would be in a cluster with only a few partitions.
    expect(partition).toMatchObject({ leader: 1, leaderEpoch: 2, partitionEpoch: 3, isr: [1], elr: [] });
    const third = await test.start();
    expect(third.image().topicsByName.get('b0')?.partitions.get(8_999)).toEqual(partition);
  });
});
