/** Tests members of a controller quorum that restart with an empty disk (ADR 0086), an old one or an incomplete metadata log. */
import { describe, expect, it } from 'vitest';
import { clusterHealth } from '../../src/admin/health/cluster-health.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import * as api from '../support/apis.ts';
import { NewNodes } from './new-nodes.ts';
import { batchEnds, offline } from './storage/damage.ts';

const IDS = [1, 2, 3];
const SOON_MS = 30_000;
/** A period that is long enough for several elections to take place. */
const ELECTIONS_MS = 10_000;
const METADATA = '/data/__cluster_metadata-0';

class Voters extends NewNodes {
  static bootStatic(seed: number, settings: readonly string[] = []): Voters {
    const nodes = new Voters(seed);
    const voters = 'controller.quorum.voters=1@node1:9093,2@node2:9093,3@node3:9093';
    for (const id of IDS) nodes.boot(id, [voters, ...settings]);
    return nodes;
  }

  /**
   * Sets up a cluster in which only nodes 1 and 2 have the topic `orders`. All nodes then go down, and node 2 restarts
   * with an empty disk.
   */
  static async afterLoss(seed: number, settings: readonly string[] = []): Promise<Voters> {
    const nodes = Voters.bootStatic(seed, settings);
    await nodes.form(IDS);
    await nodes.create('early');
    await nodes.run(1000);
    nodes.node(3).kill();
    await nodes.run(ELECTIONS_MS);
    await nodes.create('orders');
    nodes.node(1).kill();
    nodes.loseDisk(nodes.node(2));
    nodes.brokers.clear();
    return nodes;
  }

  /** Like `afterLoss`, but node 2 is restored from a copy that predates `orders`, and no node is running. */
  static async afterRestore(seed: number): Promise<Voters> {
    const nodes = Voters.bootStatic(seed);
    await nodes.form(IDS);
    await nodes.run(1000);
    const copy = new MemoryFileSystem({ tracksDurability: true });
    copy.forkFrom(nodes.node(2).disk);
    await nodes.run(1000);
    nodes.node(3).kill();
    await nodes.run(2 * ELECTIONS_MS);
    await nodes.create('orders', 2);
    await nodes.run(1000);
    await nodes.time.finish(
      nodes.brokers
        .get(1)!
        .localClient()
        .produce('orders', [{ value: 'pay 100' }]),
      SOON_MS,
    );
    await nodes.run(ELECTIONS_MS);
    for (const id of [1, 2]) nodes.node(id).kill();
    nodes.node(2).disk.forkFrom(copy);
    nodes.node(2).disk.remount();
    nodes.brokers.clear();
    return nodes;
  }

  node(id: number) {
    return this.machines[id - 1]!;
  }

  async create(name: string, replicationFactor = 1): Promise<void> {
    const topics = [{ name, numPartitions: 1, replicationFactor }];
    const response = this.client.then((client) => client.send(api.createTopics, { topics }));
    expect((await this.time.finish(response, SOON_MS)).topics[0]!.errorCode).toBe(0);
  }

  metadataBytes(id: number): number {
    return this.node(id).disk.startup.readFile(`${METADATA}/00000000000000000000.log`)?.length ?? 0;
  }

  async expectTopicEverywhere(): Promise<void> {
    this.calm();
    await this.form(IDS);
    for (const broker of this.brokers.values()) {
      expect(broker.credentials.image().topicsByName.has('orders')).toBe(true);
    }
  }
}

describe('a static voter that lost its disk', () => {
  it('does not vote for a candidate that lacks an acknowledged topic, even after a restart', async () => {
    const nodes = await Voters.afterLoss(1);
    nodes.start(nodes.node(3));
    await nodes.run(ELECTIONS_MS);
    nodes.crash(nodes.node(2), true);
    await nodes.run(ELECTIONS_MS);
    await nodes.expectTopicEverywhere();
    expect(nodes.lines).toContainEqual(expect.stringMatching(/^not voting for node 3: .* node 1 may have newer/));
  });

  it.each(['behind', 'ahead of'])(
    'does not vote while its partially restored log is %s the log of node 3',
    async (place) => {
      // Limit each fetch to a single batch.
      const nodes = await Voters.afterLoss(2, ['controller.quorum.fetch.max.bytes=1']);
      const copiedBytes = place === 'behind' ? 0 : nodes.metadataBytes(3);
      nodes.lines.length = 0;
      nodes.calm();
      await nodes.until('node 1 leads', () => nodes.lines.includes('became leader in the metadata quorum'), SOON_MS);
      nodes.node(3).kill();
      await nodes.until('node 2 has a part of the log', () => nodes.metadataBytes(2) > copiedBytes, SOON_MS);
      nodes.node(1).kill();
      nodes.crash(nodes.node(2), false);
      nodes.start(nodes.node(3));
      await nodes.run(ELECTIONS_MS);
      await nodes.expectTopicEverywhere();
    },
  );

  it('is allowed to vote again once it has caught up with the leader', async () => {
    const nodes = await Voters.afterLoss(3);
    await nodes.expectTopicEverywhere();
    for (const machine of nodes.machines) machine.losePower();
    nodes.brokers.clear();
    for (const id of [2, 3]) nodes.start(nodes.node(id));
    await nodes.form([2, 3]);
  });

  it('helps elect the only voter with an intact log, provided that all voters are running', async () => {
    const nodes = await Voters.afterLoss(4);
    nodes.loseDisk(nodes.node(3));
    await nodes.expectTopicEverywhere();
  });

  it('is allowed to vote again after the operator deletes the file that is named in the warning message', async () => {
    const nodes = await Voters.afterLoss(5);
    nodes.start(nodes.node(3));
    await nodes.run(ELECTIONS_MS);
    expect(nodes.brokers.size).toBe(0);
    nodes.lostDirectory = /delete (\S+), and start it again/.exec(nodes.lines.join('\n'))![1];
    nodes.restart(2);
    await nodes.form([2, 3]);
  });
});

describe('a voter that was restored from an old copy of its disk', () => {
  it.each([1, 2, 3, 4])('erases no topic if the voter that has it is running (seed %i)', async (seed) => {
    await (await Voters.afterRestore(seed)).expectTopicEverywhere();
  });

  it('otherwise turns health red on the broker that has the records, which names their directory', async () => {
    const nodes = await Voters.afterRestore(5);
    for (const id of [2, 3]) nodes.start(nodes.node(id));
    await nodes.form([2, 3]);
    nodes.calm();
    await nodes.form(IDS);
    await nodes.until('node 1 serves', () => nodes.brokers.has(1), SOON_MS);
    expect(nodes.brokers.get(1)!.problems()).toEqual([expect.stringContaining('lacks the topic of 1 log')]);
    const { findings } = await nodes.time.finish(
      clusterHealth(nodes.brokers.get(1)!.localClient().cluster, 5000),
      SOON_MS,
    );
    const text = expect.stringMatching(/^broker 1 has records .* in \/data\/orders-0\.\w+-stray$/);
    expect(findings).toContainEqual(expect.objectContaining({ status: 'problem', text }));
  });
});

it('a voter whose metadata log has lost committed records refuses to start', async () => {
  const nodes = Voters.bootStatic(8);
  await nodes.form(IDS);
  await nodes.create('orders', 3);
  // Wait for the checkpoint of the metadata offset.
  await nodes.run(ELECTIONS_MS);
  const machine = nodes.node(2);
  machine.kill();
  const path = `${METADATA}/00000000000000000000.log`;
  const bytes = machine.disk.startup.readFile(path)!;
  await offline(machine.disk, path, (disk) => disk.writeFile(path, bytes.subarray(0, batchEnds(bytes)[0])));
  nodes.start(machine);
  await expect(nodes.run(ELECTIONS_MS)).rejects.toThrow('has lost committed records');
});

it('a dynamic voter that has lost the record of its own joining does not elect an outdated candidate', async () => {
  const nodes = new Voters(9);
  const bootstrap = 'controller.quorum.bootstrap.servers=node1:9093,node2:9093,node3:9093';
  nodes.boot(1, ['controller.quorum.bootstrap.servers=node1:9093']);
  await nodes.form([1]);
  const bytesBeforeJoining = nodes.metadataBytes(1);
  for (const id of [2, 3]) nodes.boot(id, [bootstrap, 'controller.quorum.auto.join.enable=true']);
  await nodes.form(IDS);
  await nodes.time.finish(nodes.voters(IDS), SOON_MS);
  await nodes.run(1000);
  nodes.node(3).kill();
  await nodes.run(ELECTIONS_MS);
  await nodes.create('orders', 2);
  // Wait for the checkpoint of the metadata offset.
  await nodes.run(ELECTIONS_MS);
  for (const id of [1, 2]) nodes.node(id).kill();
  nodes.brokers.clear();
  const { disk } = nodes.node(2);
  const path = `${METADATA}/00000000000000000000.log`;
  const bytes = disk.startup.readFile(path)!.subarray(0, bytesBeforeJoining);
  await offline(disk, path, (files) => files.writeFile(path, bytes));
  for (const id of [2, 3]) nodes.start(nodes.node(id));
  await nodes.run(ELECTIONS_MS);
  await nodes.expectTopicEverywhere();
});

it('new static voters bootstrap a cluster even if the first leader crashes before any follower fetches', async () => {
  const nodes = Voters.bootStatic(6);
  await nodes.until('the first record', () => IDS.some((id) => nodes.metadataBytes(id) > 0), SOON_MS);
  nodes.crash(nodes.node(IDS.find((id) => nodes.metadataBytes(id) > 0)!), false);
  await nodes.form(IDS);
});

it('a static voter that is configured with only bootstrap servers refuses to start until the quorum has been upgraded', async () => {
  const switchNode3 = async (isUpgraded: boolean): Promise<void> => {
    const nodes = Voters.bootStatic(7);
    await nodes.form(IDS);
    await nodes.run(ELECTIONS_MS);
    if (isUpgraded) expect(await nodes.time.finish(nodes.upgradeQuorum(), SOON_MS)).toBe(0);
    await nodes.run(1000);
    nodes.node(3).kill();
    nodes.boot(
      3,
      ['controller.quorum.bootstrap.servers=node1:9093,node2:9093,node3:9093'],
      undefined,
      nodes.node(3).disk,
    );
    await nodes.form(IDS);
  };
  await expect(switchNode3(false)).rejects.toThrow(/is a static voter .* controller\.quorum\.voters is not set/);
  await switchNode3(true);
});
