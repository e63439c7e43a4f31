/** Tests how nodes with empty data directories form a cluster and become quorum voters. */
import { describe, expect, it } from 'vitest';
import { ConfigSource } from '../../../protocol/constants.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { otherControllers } from '../../../src/broker/peers/first-start.ts';
import { NewNodes } from '../../simulation/new-nodes.ts';
import * as api from '../../support/apis.ts';

const SOON_MS = 30_000;
const NO_DIRECTORY = 'AAAAAAAAAAAAAAAAAAAAAA';

describe('new nodes', () => {
  it('bootstrap a cluster if they have the same static voters', async () => {
    const nodes = new NewNodes(1);
    const voters = '1@node1:9093,2@node2:9093,3@node3:9093';
    for (const id of [1, 2, 3]) nodes.boot(id, [`controller.quorum.voters=${voters}`]);
    await nodes.form([1, 2, 3]);
    expect(nodes.clusterIds.size).toBe(1);
  });

  it('join the cluster that a single controller has bootstrapped', async () => {
    const nodes = new NewNodes(2);
    const bootstrap = 'controller.quorum.bootstrap.servers=node1:9093';
    nodes.boot(2, [bootstrap]);
    nodes.boot(3, [bootstrap]);
    await nodes.run(SOON_MS);
    expect(nodes.brokers.size).toBe(0);
    nodes.boot(1, [bootstrap]);
    await nodes.form([1, 2, 3]);
    expect(nodes.clusterIds.size).toBe(1);
  });

  describe('with the same bootstrap servers', () => {
    const bootstrap = 'controller.quorum.bootstrap.servers=node1:9093,node2:9093,node3:9093';

    it('bootstrap a cluster in which all of them are voters', async () => {
      const nodes = new NewNodes(7);
      for (const id of [1, 2, 3]) nodes.boot(id, [bootstrap]);
      await nodes.form([1, 2, 3]);
      expect(nodes.clusterIds.size).toBe(1);
      const voters = await nodes.time.finish(nodes.voters([1, 2, 3]), SOON_MS);
      expect(new Set(voters.map(({ replicaDirectoryId }) => replicaDirectoryId)).size).toBe(3);
    });

    it('log, after five seconds, which node they are still waiting for', { tags: 'long' }, async () => {
      const nodes = new NewNodes(8);
      for (const id of [1, 3]) nodes.boot(id, [bootstrap]);
      const isSaid = () => nodes.lines.filter((line) => line.includes('waiting for the controller at node2:9093'));
      await nodes.run(4000);
      expect(isSaid()).toEqual([]);
      await nodes.run(3000);
      expect(isSaid()).toHaveLength(2);
      nodes.boot(2, [bootstrap]);
      await nodes.form([1, 2, 3]);
    });

    it.each([
      ['the same node.id', ['node.id=1'], 'node1:9093 and node2:9093 both have node.id=1'],
      [
        'a different list of bootstrap servers',
        ['controller.quorum.bootstrap.servers=node2:9093,node3:9093'],
        'bootstrap.servers is node2:9093,node3:9093 at node2:9093',
      ],
      ['a different CLUSTER_ID', [], 'have different cluster IDs'],
    ])('refuse to bootstrap with a node that has %s, and log the reason', async (_, settings, message) => {
      const nodes = new NewNodes(9);
      const isOther = settings.length === 0;
      nodes.boot(1, [bootstrap], isOther ? '5L6g3nShT-eMCtK--X86sw' : undefined);
      nodes.boot(2, [bootstrap, ...settings], isOther ? 'MkU3OEVBNTcwNTJENDM2Qg' : undefined);
      nodes.boot(3, [bootstrap]);
      await nodes.run(10_000);
      expect(nodes.brokers.size).toBe(0);
      expect(nodes.lines.some((line) => line.includes(message))).toBe(true);
    });

    it('join the cluster of a node that already has data, even if that node is initially down', {
      tags: 'long',
    }, async () => {
      const nodes = new NewNodes(10);
      nodes.boot(1, ['controller.quorum.bootstrap.servers=node1:9093']);
      await nodes.form([1]);
      nodes.machines[0]!.kill();
      for (const id of [2, 3]) nodes.boot(id, [bootstrap]);
      await nodes.run(10_000);
      nodes.restart(1);
      await nodes.form([1, 2, 3]);
      expect(nodes.clusterIds.size).toBe(1);
    });
  });
});

it('the default replication factor is the broker count, up to three, unless it is configured', async () => {
  const nodes = new NewNodes(7);
  const join = 'controller.quorum.bootstrap.servers=node1:9093';
  const created = async (name: string): Promise<number> => {
    const topics = [{ name, numPartitions: -1, replicationFactor: -1 }];
    const response = await nodes.client.then((client) => client.send(api.createTopics, { topics }));
    return response.topics[0]!.replicationFactor;
  };
  /** Returns the default replication factor as Kafka's tools would display it. */
  const shown = async () => {
    const resources = [{ resourceType: 4, resourceName: '1', configurationKeys: ['default.replication.factor'] }];
    const client = await nodes.client;
    const { results } = await client.send(api.describeConfigs, { resources, includeSynonyms: true });
    return results[0]!.configs[0]!;
  };
  nodes.boot(1, [join]);
  await nodes.form([1]);
  expect(await nodes.time.finish(created('first'), SOON_MS)).toBe(1);
  expect(await nodes.time.finish(shown(), SOON_MS)).toMatchObject({ value: '1' });
  for (const id of [2, 3, 4]) nodes.boot(id, [join]);
  await nodes.form([1, 2, 3, 4]);
  expect(await nodes.time.finish(created('second'), SOON_MS)).toBe(3);
  expect(await nodes.time.finish(shown(), SOON_MS)).toMatchObject({
    value: '3',
    configSource: ConfigSource.DEFAULT_CONFIG,
    synonyms: [{ name: 'default.replication.factor', value: '3', source: ConfigSource.DEFAULT_CONFIG }],
  });
  const fixed = new NewNodes(8);
  for (const id of [1, 2, 3]) fixed.boot(id, [join, 'default.replication.factor=2']);
  await fixed.form([1, 2, 3]);
  const topics = [{ name: 'third', numPartitions: 1, replicationFactor: -1 }];
  const response = fixed.client.then((client) => client.send(api.createTopics, { topics }));
  expect((await fixed.time.finish(response, SOON_MS)).topics[0]!.replicationFactor).toBe(2);
});

it('a node that lost only its metadata disk keeps its data and fetches the metadata from the other nodes', {
  tags: 'long',
}, async () => {
  const nodes = new NewNodes(5);
  const settings = ['controller.quorum.bootstrap.servers=node1:9093', 'log.dirs=/meta,/data'];
  nodes.boot(1, settings);
  nodes.boot(2, settings);
  await nodes.form([1, 2]);
  const topic = { name: 't', numPartitions: 4, replicationFactor: 2 };
  await nodes.time.finish(
    nodes.client.then((client) => client.send(api.createTopics, { topics: [topic] })),
    SOON_MS,
  );
  const disk = nodes.machines[1]!.disk.startup;
  const logs = () => disk.list('/data').flatMap(({ name }) => (name.startsWith('t-') ? [name] : []));
  await nodes.until('the node has logs', () => logs().length > 0, SOON_MS);
  const before = logs();
  nodes.lostDirectory = '/meta';
  nodes.restart(2);
  await nodes.form([1, 2]);
  expect(logs()).toEqual(expect.arrayContaining(before));
  expect(nodes.brokers.get(2)!.credentials.image().topicsByName.has('t')).toBe(true);
});

it('a node that cannot find a quorum leader logs that it is waiting for a majority of the controllers', async () => {
  const nodes = new NewNodes(6);
  const voters = 'controller.quorum.voters=1@node1:9093,2@node2:9093,3@node3:9093';
  for (const id of [1, 2, 3]) nodes.boot(id, [voters]);
  await nodes.form([1, 2, 3]);
  for (const machine of nodes.machines) machine.kill();
  const message = 'is waiting for a majority of the controllers 1, 2, 3 to start';
  const isSaid = () => nodes.lines.some((line) => line.includes(message));
  expect(isSaid()).toBe(false);
  nodes.start(nodes.machines[0]!);
  await nodes.until('it reports why it does not start', isSaid, SOON_MS);
});

it('a broker configured for ZooKeeper does not bootstrap a cluster on its own', async () => {
  const nodes = new NewNodes(12);
  nodes.boot(1, ['listeners=PLAINTEXT://node1:9092', 'zookeeper.connect=zookeeper:2181']);
  await expect(nodes.run(1000)).rejects.toThrow(/^zookeeper\.connect is set/);
  expect(nodes.machines[0]!.disk.startup.readFile('/data/meta.properties')).toBeNull();
});

it('a formatted node that cannot reach a quorum logs advice on how to fix the problem', async () => {
  const nodes = new NewNodes(11);
  const broker = ['process.roles=broker', 'listeners=PLAINTEXT://node4:9092'];
  nodes.boot(4, [...broker, 'controller.quorum.bootstrap.servers=node1:9093'], '5L6g3nShT-eMCtK--X86sw');
  await nodes.run(6000);
  const said = nodes.lines.filter((line) => line.startsWith('there is no active controller'));
  expect(said).toEqual([expect.stringMatching(/is querying node1:9093\..*samsa format --standalone/)]);
});

describe('a quorum', () => {
  const joining = ['controller.quorum.bootstrap.servers=node1:9093', 'controller.quorum.auto.join.enable=true'];

  it('grows from one voter to three, and replaces a voter that has a new disk', { tags: 'long' }, async () => {
    const nodes = new NewNodes(3);
    for (const id of [1, 2, 3]) nodes.boot(id, joining);
    await nodes.form([1, 2, 3]);
    const first = await nodes.time.finish(nodes.voters([1, 2, 3]), SOON_MS);
    nodes.machines.find(({ name }) => name === 'node3')!.kill();
    nodes.boot(3, joining);
    await nodes.form([1, 2, 3]);
    const directoryOf3 = (voters: typeof first) => voters.find(({ replicaId }) => replicaId === 3)?.replicaDirectoryId;
    const isReplaced = async (): Promise<void> => {
      while (directoryOf3(await nodes.voters([1, 2, 3])) === directoryOf3(first)) await nodes.sleep(100);
    };
    await nodes.time.finish(isReplaced(), SOON_MS);
  });

  it('with static voters can be upgraded to a dynamic quorum once all voters have reported their directory IDs to the leader', async () => {
    const nodes = new NewNodes(4);
    for (const id of [1, 2, 3]) nodes.boot(id, ['controller.quorum.voters=1@node1:9093,2@node2:9093,3@node3:9093']);
    await nodes.form([1, 2, 3]);
    const upgrade = async () => {
      expect((await nodes.voters([1, 2, 3]))[0]!.replicaDirectoryId).toBe(NO_DIRECTORY);
      while ((await nodes.upgradeQuorum()) !== 0) await nodes.sleep(100);
      return nodes.voters([1, 2, 3]);
    };
    const voters = await nodes.time.finish(upgrade(), SOON_MS);
    expect(new Set(voters.map(({ replicaDirectoryId }) => replicaDirectoryId)).size).toBe(3);
    expect(voters[0]!.replicaDirectoryId).not.toBe(NO_DIRECTORY);
  });
});

it('a node recognizes its own entry in the controller list by its address, even if other controllers run on the same machine', async () => {
  const names = '127.0.0.1:9093,127.0.0.2:9093';
  const { config } = loadBrokerConfig({
    set: [
      'node.id=1',
      `controller.quorum.bootstrap.servers=${names}`,
      'listeners=PLAINTEXT://:9092,CONTROLLER://:9093',
    ],
  });
  const othersOf = async (host: string) => {
    const found = await otherControllers(config, [{ host, port: 9093 }], { isOwnHost: async () => true });
    return found.map((other) => other.host);
  };
  expect(await othersOf('127.0.0.2')).toEqual(['127.0.0.1']);
  expect(await othersOf('a-name-of-this-machine')).toEqual([]);
});
