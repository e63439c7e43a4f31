import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { RecordWriter } from '../../../src/broker/metadata/control/decision.ts';
import { createPartitions } from '../../../src/broker/metadata/control/topic-control.ts';
import type { CreatableTopic, CreatedTopic } from '../../../src/broker/metadata/controller-requests.ts';
import { requestsTo } from '../../support/controller.ts';
import { TestNode } from './test-node.ts';

let test: TestNode;
beforeEach(() => {
  test = new TestNode();
});
afterEach(async () => {
  await test.node.close();
  test.remove();
});

function topic(name: string, rest: Partial<CreatableTopic> = {}): CreatableTopic {
  return { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [], ...rest };
}

async function create(...topics: CreatableTopic[]): Promise<CreatedTopic[]> {
  return requestsTo(test.node.controller).createTopics({ topics, validateOnly: false });
}

/** Tries to create one topic, and returns the name and message of the resulting Kafka error. */
async function refusal(wanted: CreatableTopic): Promise<[string | undefined, string | undefined]> {
  const [result] = await create(wanted);
  expect(result?.topicId).toBe(ZERO_UUID);
  return [result?.error?.error, result?.error?.message];
}

describe('createTopics', () => {
  beforeEach(() => test.startBroker());

  it('responds once the topic has been committed, and lets the caller wait until the metadata listeners have seen it', async () => {
    const seen: string[] = [];
    await test.node.addListener(async (_image, delta) => {
      await new Promise((resolve) => setImmediate(resolve));
      for (const change of delta.topics.values()) seen.push(change.after?.name ?? '');
    });
    const [result] = await create(topic('orders', { numPartitions: 3 }));
    await test.node.caughtUp();
    expect(seen).toEqual(['orders']);
    expect(result).toMatchObject({ error: null, numPartitions: 3, replicationFactor: 1 });
    const made = test.node.image().topicsByName.get('orders');
    expect(made?.id).toBe(result?.topicId);
    expect(made?.partitions.get(2)).toEqual({
      partition: 2,
      replicas: [1],
      isr: [1],
      removingReplicas: [],
      addingReplicas: [],
      leader: 1,
      leaderEpoch: 0,
      partitionEpoch: 0,
      directories: [test.node.directoryIds.get(test.logDir)],
      leaderRecoveryState: 0,
      elr: [],
      lastKnownElr: [],
      formerReplicas: [],
      lossEpoch: -1,
    });
  });

  it('uses the defaults when given −1, and caps the default replication factor at the number of live brokers', async () => {
    const [result] = await create(topic('defaults', { numPartitions: -1, replicationFactor: -1 }));
    expect(result).toMatchObject({ error: null, numPartitions: 1, replicationFactor: 1 });
  });

  // Error codes from Apache Kafka's ReplicationControlManager, ControllerApis and Topic.
  it.each([
    ['', 'INVALID_TOPIC_EXCEPTION', /name is empty/],
    ['.', 'INVALID_TOPIC_EXCEPTION', /named '\.'/],
    ['..', 'INVALID_TOPIC_EXCEPTION', /named '\.\.'/],
    ['a b', 'INVALID_TOPIC_EXCEPTION', /'a b' contains " "/],
    ['x'.repeat(250), 'INVALID_TOPIC_EXCEPTION', /250 characters.*249/],
    ['__cluster_metadata', 'INVALID_REQUEST', /__cluster_metadata is reserved/],
    ['a.b', 'INVALID_TOPIC_EXCEPTION', /'a\.b'.*'a_b'/],
    // Applications and scripts match "already exists".
    ['a_b', 'TOPIC_ALREADY_EXISTS', /'a_b' already exists/],
  ])('rejects the name %j', async (name, error, message) => {
    await create(topic('a_b'));
    expect(await refusal(topic(name))).toEqual([error, expect.stringMatching(message)]);
  });

  it('accepts a name of 249 characters', async () => {
    const [result] = await create(topic('x'.repeat(249)));
    expect(result?.error).toBeNull();
  });

  it.each<[string, Partial<CreatableTopic>, string, RegExp]>([
    ['a partition count of 0', { numPartitions: 0 }, 'INVALID_PARTITIONS', /'refused'.* 0 partitions/],
    [
      'a replication factor of 0',
      { replicationFactor: 0 },
      'INVALID_REPLICATION_FACTOR',
      /'refused'.*replication factor 0/,
    ],
    [
      'more replicas than brokers',
      { replicationFactor: 2 },
      'INVALID_REPLICATION_FACTOR',
      /'refused'.*factor 2 .*only 1 /,
    ],
    [
      'an assignment with an unknown broker',
      { numPartitions: -1, replicationFactor: -1, assignments: [{ partitionIndex: 0, brokerIds: [7] }] },
      'INVALID_REPLICA_ASSIGNMENT',
      /partition 0 .*no broker 7/,
    ],
    [
      'an assignment with a duplicate broker',
      { numPartitions: -1, replicationFactor: -1, assignments: [{ partitionIndex: 0, brokerIds: [1, 1] }] },
      'INVALID_REPLICA_ASSIGNMENT',
      /partition 0 .*broker 1 is repeated/,
    ],
    [
      'an assignment with a gap in the partition indexes',
      { numPartitions: -1, replicationFactor: -1, assignments: [{ partitionIndex: 1, brokerIds: [1] }] },
      'INVALID_REPLICA_ASSIGNMENT',
      /'refused' skips partition 0/,
    ],
    [
      'assignments together with a partition count',
      { replicationFactor: -1, assignments: [{ partitionIndex: 0, brokerIds: [1] }] },
      'INVALID_REQUEST',
      /'refused'.*assignment.*partition count/,
    ],
    [
      'a config without a value',
      { configs: [{ name: 'retention.ms', value: null }] },
      'INVALID_CONFIG',
      /'refused'.*no value for retention\.ms/,
    ],
    ['an unknown config', { configs: [{ name: 'no.such', value: '1' }] }, 'INVALID_CONFIG', /no\.such/],
  ])('rejects %s', async (_what, rest, error, message) => {
    expect(await refusal(topic('refused', rest))).toEqual([error, expect.stringMatching(message)]);
    expect(test.node.image().topicsByName.has('refused')).toBe(false);
  });

  it('creates the valid topics in a request, and rejects duplicate names', async () => {
    const results = await create(topic('a'), topic('b'), topic('c', { numPartitions: 0 }), topic('b'));
    expect(results.map(({ name, error }) => [name, error?.error ?? null])).toEqual([
      ['a', null],
      ['c', 'INVALID_PARTITIONS'],
      ['b', 'INVALID_REQUEST'],
    ]);
    expect([...test.node.image().topicsByName.keys()]).toEqual(['a']);
  });

  it('writes nothing for a validate-only request', async () => {
    const { offset } = test.node.image();
    const [result] = await requestsTo(test.node.controller).createTopics({
      topics: [topic('v', { numPartitions: 4 })],
      validateOnly: true,
    });
    expect(result).toMatchObject({ error: null, topicId: ZERO_UUID, numPartitions: 4 });
    expect(test.node.image().offset).toBe(offset);
  });

  it('validates a request against earlier changes, even if they are not committed yet', async () => {
    const [first, second] = await Promise.all([create(topic('race')), create(topic('race'))]);
    expect(first[0]?.error).toBeNull();
    expect(second[0]?.error?.error).toBe('TOPIC_ALREADY_EXISTS');
  });

  it('flushes the metadata log only once for several concurrent requests', async () => {
    const before = test.log.flushes;
    await Promise.all(Array.from({ length: 20 }, (_, i) => create(topic(`t${i}`))));
    expect(test.log.flushes - before).toBe(1);
  });
});

describe('with several log directories,', () => {
  it('new partitions go to the directory with the fewest partitions', async () => {
    const logDirs = ['a', 'b'].map((name) => `${test.directory}/${name}`);
    const node = await test.startBroker({ logDirs, metadataLogDir: logDirs[0]! });
    await create(topic('first', { numPartitions: 3 }));
    await create(topic('second', { numPartitions: 3 }));
    const counts = new Map<string, number>();
    for (const { partitions } of node.image().topicsById.values()) {
      for (const { directories } of partitions.values()) {
        counts.set(directories[0]!, (counts.get(directories[0]!) ?? 0) + 1);
      }
    }
    expect(counts).toEqual(new Map(logDirs.map((path) => [node.directoryIds.get(path)!, 3])));
  });
});

describe('deleteTopics', () => {
  beforeEach(() => test.startBroker());

  it('deletes topics by name and by ID, along with their configs', async () => {
    await create(topic('a', { configs: [{ name: 'retention.ms', value: '1' }] }), topic('b'));
    const id = test.node.image().topicsByName.get('b')!.id;
    const results = await requestsTo(test.node.controller).deleteTopics([{ name: 'a' }, { topicId: id }]);
    expect(results.map(({ name, error }) => [name, error])).toEqual([
      ['a', null],
      ['b', null],
    ]);
    expect(test.node.image().topicsByName.size).toBe(0);
    expect(test.node.image().topicsById.size).toBe(0);
    expect(test.node.image().configs(ConfigResourceType.TOPIC, 'a').size).toBe(0);
  });

  it('rejects unknown topics, duplicate topics, and topics that are specified by both name and ID', async () => {
    await create(topic('a'), topic('b'));
    const id = test.node.image().topicsByName.get('b')!.id;
    const results = await requestsTo(test.node.controller).deleteTopics([
      { name: 'gone' },
      { topicId: 'abcdefghijklmnopqrstuA' },
      { name: 'a' },
      { name: 'a' },
      { topicId: id },
      { name: 'b' },
    ]);
    expect(results.map(({ name, topicId, error }) => [name, topicId, error?.error, error?.message])).toEqual([
      ['a', ZERO_UUID, 'INVALID_REQUEST', expect.stringMatching(/'a' more than once/)],
      // Klaw matches the words before the colon.
      [
        'gone',
        ZERO_UUID,
        'UNKNOWN_TOPIC_OR_PARTITION',
        expect.stringMatching(/^This server does not host this topic-partition\. .*'gone'/),
      ],
      [null, 'abcdefghijklmnopqrstuA', 'UNKNOWN_TOPIC_ID', expect.stringMatching(/ID abcdefghijklmnopqrstuA/)],
      ['b', id, 'INVALID_REQUEST', expect.stringMatching(/'b' both by name and by ID/)],
    ]);
    expect(test.node.image().topicsByName.size).toBe(2);
  });

  it("allows a deleted topic's name to be reused by a topic with a new ID", async () => {
    const [before] = await create(topic('again'));
    await requestsTo(test.node.controller).deleteTopics([{ name: 'again' }]);
    const [after] = await create(topic('again'));
    expect(after?.error).toBeNull();
    expect(after?.topicId).not.toBe(before?.topicId);
  });
});

describe('createPartitions', () => {
  beforeEach(() => test.startBroker());

  const more = async (name: string, count: number, brokerIds: number[][] | null = null) => {
    const assignments = brokerIds?.map((ids) => ({ brokerIds: ids })) ?? null;
    const [result] = await requestsTo(test.node.controller).createPartitions({
      topics: [{ name, count, assignments }],
      validateOnly: false,
    });
    return [result?.error?.error, result?.error?.message];
  };

  it('accepts a manual assignment for new partitions only if its brokers are registered', async () => {
    await create(topic('grows'));
    expect((await more('grows', 2, [[7]]))[0]).toBe('INVALID_REPLICA_ASSIGNMENT');
    await more('grows', 2, [[1]]);
    expect(test.node.image().topicsByName.get('grows')?.partitions.get(1)).toMatchObject({ replicas: [1], leader: 1 });
  });

  it('refuses partitions whose directory names would be too long', async () => {
    const name = 'n'.repeat(249);
    await create(topic(name));
    const image = test.node.image();
    const stored = image.topicsByName.get(name)!;
    const withPartitions = (size: number) => {
      const partitions = new Map(Array.from({ length: size }, (_, index) => [index, stored.partitions.get(0)!]));
      return { ...image, topicsByName: new Map([[name, { ...stored, partitions }]]) };
    };
    const grow = (count: number) =>
      test.node.controller.write((_, ports) => {
        const topics = [{ name, count, assignments: null }];
        return createPartitions(withPartitions(count - 1), ports, { topics, validateOnly: true });
      });
    expect((await grow(100_000))[0]!.error).toBeNull();
    expect((await grow(100_001))[0]!.error).toMatchObject({ error: 'INVALID_PARTITIONS' });
  });

  it('appends nothing if a decision would break an invariant of a partition', async () => {
    const [created] = await create(topic('orders'));
    const change = { topicId: created!.topicId, partitionId: 0, isr: [1, 7] };
    const writing = test.node.controller.write((state) => ({
      records: [new RecordWriter(state).write('PartitionChangeRecord', change)],
      response: null,
    }));
    await expect(writing).rejects.toThrow('orders-0 breaks an invariant: the ISR consists of replicas');
    await create(topic('next'));
    expect(test.node.image().topicsByName.get('orders')!.partitions.get(0)!.isr).toEqual([1]);
  });

  it('adds partitions to an existing topic', async () => {
    await create(topic('grows'));
    expect(await more('grows', 3)).toEqual([undefined, undefined]);
    expect([...test.node.image().topicsByName.get('grows')!.partitions.keys()]).toEqual([0, 1, 2]);
  });

  it.each<[number, number[][] | null, string, RegExp]>([
    [2, null, 'INVALID_PARTITIONS', /^Topic already has 2 .*'grows'.* to 2\./],
    [1, null, 'INVALID_PARTITIONS', /^Topic already has 2 .*'grows'.* to 1\./],
    [4, [[1]], 'INVALID_REPLICA_ASSIGNMENT', /'grows' from 2 to 4 .*2, not 1/],
  ])('rejects a partition count of %i with assignments %j', async (count, assignments, error, message) => {
    await create(topic('grows', { numPartitions: 2 }));
    expect(await more('grows', count, assignments)).toEqual([error, expect.stringMatching(message)]);
  });

  it('rejects an unknown topic', async () => {
    expect((await more('none', 2))[0]).toBe('UNKNOWN_TOPIC_OR_PARTITION');
  });
});
