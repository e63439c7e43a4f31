/** Tests durable combined nodes whose disks stop responding, with the default timeouts. */
import { describe, expect, it } from 'vitest';
import { partitionName } from '../../protocol/topic-partition.ts';
import { clusterHealth } from '../../src/admin/health/cluster-health.ts';
import { PartitionReader } from '../../src/client/consume/partition-reader.ts';
import { throwIfFailed } from '../../src/client/errors.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import type { StalledOperations } from '../../src/common/platform/simulation/simulated-machine.ts';
import { batch } from '../broker/log/fixture.ts';
import * as api from '../support/apis.ts';
import { linesLogger } from '../support/lines-logger.ts';
import { BrokerCluster, imageOf, type Node, SOON_MS } from './broker-cluster.ts';
import { incomplete } from './cluster/run-cluster.ts';

/** The default of `broker.session.timeout.ms`. */
const SESSION_MS = 9000;
const STALLED = 'log directory /data is stalled';
const RESIGNED = 'became resigned in the metadata quorum';

class StallingCluster extends BrokerCluster {
  readonly lines: string[] = [];
  protected override readonly logger = linesLogger(this.lines);
  /** The acknowledged values of each partition of `orders`. */
  readonly #written: string[][] = [];
  readonly #writers: Promise<void>[] = [];
  #isOver = false;

  static async start(ids: readonly number[], settings: Record<string, string> = {}, voters = ids, seed = 1) {
    const world = new StallingCluster(seed);
    await world.boot(ids, voters, { 'log.flush.interval.messages': '1', ...settings });
    return world;
  }

  /** Starts three nodes. Each leads one partition of `orders`, and has a replica of the other two. */
  static async ofThree(seed = 1) {
    const ids = [1, 2, 3];
    const world = await StallingCluster.start(ids, { 'min.insync.replicas': '2' }, ids, seed);
    await world.writeTo([
      [1, 2, 3],
      [2, 3, 1],
      [3, 1, 2],
    ]);
    return world;
  }

  get follower(): Node {
    return this.nodes.find((node) => node !== this.controller)!;
  }

  /** The leader epochs of `orders`, and the epoch of the metadata quorum. */
  get epochs(): number[] {
    const { topicsByName, epoch } = imageOf(this.controller!);
    return [...[...topicsByName.get('orders')!.partitions.values()].map(({ leaderEpoch }) => leaderEpoch), epoch];
  }

  /** Creates `orders`, and starts an idempotent producer with acks=all for each partition. */
  async writeTo(replicas: number[][]): Promise<void> {
    const assignments = replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
    const topics = [{ name: 'orders', numPartitions: -1, replicationFactor: -1, assignments }];
    const link = await this.finish(this.newClient().any());
    throwIfFailed((await this.finish(link.send(api.createTopics, { topics }))).topics[0]!);
    await this.run(100);
    for (const [partition, [leader]] of replicas.entries()) {
      this.#writers.push(this.#write(partition, leader!).catch((failure) => this.fail(failure)));
    }
    await this.writesResume(SOON_MS);
  }

  /** The producer's only bootstrap server is its first leader, so that it asks that broker for metadata. */
  async #write(partition: number, leader: number): Promise<void> {
    const timeouts = { 'default.api.timeout.ms': '120000', 'request.timeout.ms': '120000' };
    const client = this.newClient({ 'bootstrap.servers': `node${leader}:9092`, ...timeouts });
    const producer = new Producer(client, { timeoutMs: 120_000 });
    const written: string[] = [];
    this.#written[partition] = written;
    while (!this.#isOver) {
      const value = `${partition}.${written.length}`;
      const [outcome] = await producer.send('orders', [{ partition, value }]);
      if (outcome!.error !== null) throw outcome!.error;
      written.push(value);
      await this.sleep(500);
    }
  }

  /** Waits for two more writes to every partition. The first may have been flushed before a stall. */
  writesResume(withinMs: number): Promise<void> {
    const before = this.#written.map(({ length }) => length);
    const haveResumed = () => this.#written.every(({ length }, partition) => length >= before[partition]! + 2);
    return this.until('writes resume', haveResumed, withinMs);
  }

  /** Checks that all replicas are in sync again, and that each acknowledged record is stored exactly once. */
  async expectRecovery(): Promise<void> {
    const ids = this.nodes.map(({ id }) => id);
    await this.until('all ISRs are full', () => this.allKnow(ids) && incomplete(this).length === 0, SOON_MS);
    this.#isOver = true;
    await this.settled('the producers end', Promise.all(this.#writers), SOON_MS);

    const reader = new PartitionReader(this.newClient());
    const partitions = this.#written.map((_, partition) => ({ topic: 'orders', partition, offset: 0 }));
    const stored = new Map(partitions.map((each) => [partitionName(each), [] as string[]]));
    reader.assign(partitions);
    for (let polls = 0; polls < 10; polls++) {
      for (const read of await this.finish(reader.poll())) {
        stored.get(partitionName(read))!.push(...read.messages.map(({ value }) => String(value)));
      }
    }
    expect([...stored.values()]).toEqual(this.#written);
    expect(this.nodes.flatMap(({ broker }) => broker.problems())).toEqual([]);
    expect(this.nodes.map(({ broker }) => broker.whyNotReady()).filter(Boolean)).toEqual([]);
  }

  logged(text: string): number {
    return this.lines.filter((line) => line.includes(text)).length;
  }

  /** What `samsa cluster` shows when it is given one broker's address. */
  async findingsAt({ machine }: Node) {
    const client = this.newClient({ 'bootstrap.servers': `${machine.name}:9092` });
    return (await this.finish(clusterHealth(client, 5000).finally(() => client.close()))).findings;
  }
}

describe.each<StalledOperations>(['all', 'flushes'])('if a disk holds %s operations', (holds) => {
  it.each(['follower', 'controller'] as const)('the quorum %s hands over, and rejoins afterwards', async (role) => {
    const world = await StallingCluster.ofThree();
    const stalled = world[role]!;
    const epochBefore = world.epochs.at(-1);

    stalled.machine.stallDisk(holds);
    // Waiting for the broker's session to expire as well would take twice the timeout.
    await world.writesResume(SESSION_MS + 4000);
    expect(world.controller).not.toBe(stalled);
    if (role === 'follower') expect(world.epochs.at(-1)).toBe(epochBefore);

    await world.run(2 * SESSION_MS);
    await world.writesResume(2000);
    expect(imageOf(world.controller!).brokers.get(stalled.id)).toMatchObject({ fenced: true });

    stalled.machine.resumeDisk();
    await world.expectRecovery();
    expect(world.logged(STALLED)).toBe(1);
    expect(world.logged('log directory /data responds again')).toBe(1);
  });

  it('all three nodes wait if they stall together, and resume with their disks', async () => {
    // The seed determines which node detects its stall first. Until the controller has detected its own, it appends the
    // fencing that other brokers ask for. Those records may commit when the disks respond, and then move leaders.
    let hasResignedFirst = false;
    for (let seed = 1; !hasResignedFirst && seed <= 20; seed++) {
      const world = await StallingCluster.ofThree(seed);
      const leaderEpochs = world.epochs.slice(0, -1);
      for (const machine of world.machines) machine.stallDisk(holds);
      await world.run(30_000);
      expect(world.logged(STALLED)).toBe(3);
      expect(world.logged('refusing clients')).toBe(0);
      const events = world.lines.filter((line) => line.includes(STALLED) || line.includes(RESIGNED));
      hasResignedFirst = events[1]!.includes(RESIGNED);

      for (const machine of world.machines) machine.resumeDisk();
      await world.writesResume(10_000);
      await world.expectRecovery();
      // No request for fencing outlives the stall.
      if (hasResignedFirst) expect(world.epochs.slice(0, -1)).toEqual(leaderEpochs);
    }
    expect(hasResignedFirst).toBe(true);
  });

  it.each(['follower', 'controller'] as const)('a stall of 5 s on the quorum %s moves nothing', async (role) => {
    const world = await StallingCluster.ofThree();
    const { machine } = world[role]!;
    const before = world.epochs;

    machine.stallDisk(holds);
    await world.run(5000);
    machine.resumeDisk();
    await world.run(SESSION_MS);

    expect(world.epochs).toEqual(before);
    expect(world.logged(STALLED)).toBe(0);
    await world.expectRecovery();
  });
});

it('health, the metric and samsa cluster name the stalled directory', async () => {
  const world = await StallingCluster.ofThree();
  const { follower: stalled, controller } = world;
  expect(await world.metric('samsa_disk_stalled')).toBe(0);

  stalled.machine.stallDisk('all');
  // This scrape begins before the stall is detected, and must not wait for the disk.
  const scrape = stalled.broker.metrics();
  await world.writesResume(SOON_MS);
  await world.finish(scrape);

  const metric = (await world.finish(stalled.broker.metrics())).find(({ name }) => name === 'samsa_disk_stalled')!;
  expect([...metric.samples]).toEqual([{ labels: { logdirectory: '/data' }, value: 1 }]);
  expect(stalled.broker.problems()[0]).toContain(STALLED);
  expect(stalled.broker.whyNotReady()).toContain(STALLED);
  for (const asked of [controller!, stalled]) {
    const findings = await world.findingsAt(asked);
    expect(findings[0]).toMatchObject({
      status: 'problem',
      text: `log directory /data on broker ${stalled.id} is stalled: its disk completes no writes`,
    });
    expect(findings.filter(({ text }) => text.includes('is down') || text.includes('cannot describe'))).toEqual([]);
  }
});

it.each([
  { role: 'a voter', voters: [1, 2, 3] },
  { role: 'an observer', voters: [1] },
])('samsa cluster names $role whose metadata is frozen before its stall is detected', async ({ voters }) => {
  const world = await StallingCluster.start([1, 2, 3], { 'broker.session.timeout.ms': '60000' }, voters);
  const { follower: stalled, controller } = world;
  const frozen = async () => (await world.findingsAt(controller!)).filter(({ text }) => text.includes('metadata'));
  await world.run(SESSION_MS);
  expect(await frozen()).toEqual([]);

  stalled.machine.stallDisk('all');
  await world.finish(world.createTopic(controller!, 'new', 3));
  await world.run(SESSION_MS);
  expect(world.logged(STALLED)).toBe(0);
  expect(await frozen()).toMatchObject([{ text: `the metadata of broker ${stalled.id} has stopped advancing` }]);

  stalled.machine.resumeDisk();
  await world.run(2000);
  expect(await frozen()).toEqual([]);
});

it('samsa cluster names the stalls if several or all brokers have handed over', async () => {
  const world = await StallingCluster.start([1, 2, 3], {}, [3]);
  await world.writeTo([[1, 2, 3]]);
  const [first, second, third] = world.nodes;
  const stallOf = ({ id }: Node) => `log directory /data on broker ${id} is stalled`;

  first!.machine.stallDisk('all');
  second!.machine.stallDisk('all');
  await world.until('both have handed over', () => world.logged('refusing clients') === 2, SOON_MS);
  const texts = (await world.findingsAt(first!)).map(({ text }) => text).join();
  expect(texts).toContain(stallOf(first!));
  expect(texts).toContain(stallOf(second!));

  third!.machine.kill();
  await expect(world.findingsAt(first!)).rejects.toThrow(new RegExp(`${stallOf(first!)}.*\n${stallOf(second!)}`));
});

it('a broker that has handed over fails its waiting requests, and serves no stale metadata', async () => {
  const world = await StallingCluster.ofThree();
  const { id, machine } = world.follower;
  const client = world.newClient();
  const connect = () => world.finish(client.at({ host: machine.name, port: 9092 }));
  const link = await connect();

  machine.stallDisk('all');
  const topicData = [{ name: 'orders', partitionData: [{ index: id - 1, records: batch(['waits']) }] }];
  const waiting = link.send(api.produce, { acks: -1, timeoutMs: 60_000, topicData }, { maxVersion: 12 });
  await expect(world.time.finish(waiting, SESSION_MS + 1000)).rejects.toThrow(/closed/);
  await expect(world.finish((await connect()).send(api.metadata, { topics: null }))).rejects.toThrow(/closed/);
});

it('a broker that has handed over rejects writes from its own process, such as those of HTTP clients', async () => {
  const world = await StallingCluster.ofThree();
  const { id, machine, broker } = world.follower;
  machine.stallDisk('all');
  await world.writesResume(SOON_MS);

  const topicData = [{ name: 'orders', partitionData: [{ index: id - 1, records: batch(['lost']) }] }];
  const sent = broker.localClient().request(api.produce, 12, { acks: 1, timeoutMs: 60_000, topicData });
  await expect(world.time.finish(sent, 1000)).rejects.toMatchObject({
    error: 'NETWORK_EXCEPTION',
    message: expect.stringContaining('stalled'),
  });
});

it('a disk that takes seconds for each flush is not stalled', async () => {
  const world = await StallingCluster.ofThree();
  const { machine } = world.follower;
  const before = world.epochs;

  for (let round = 0; round < 10; round++) {
    machine.stallDisk('flushes');
    await world.run(3000);
    machine.resumeDisk();
  }

  expect(world.epochs).toEqual(before);
  expect(world.logged(STALLED)).toBe(0);
  await world.expectRecovery();
});

describe('a broker keeps its clients waiting if', () => {
  async function expectWaiting(world: StallingCluster, stalled: Node): Promise<void> {
    const before = world.epochs;
    stalled.machine.stallDisk('all');
    await world.run(30_000);
    const findings = await world.findingsAt(stalled);
    expect(findings.map(({ text }) => text)).toContainEqual(expect.stringContaining('/data on broker'));
    expect(findings.filter(({ status, text }) => status === 'ok' && text.includes('partition'))).toEqual([]);

    stalled.machine.resumeDisk();
    await world.writesResume(2000);
    expect(world.epochs).toEqual(before);
    expect(world.logged('refusing clients')).toBe(0);
  }

  it('it is the only node', async () => {
    const world = await StallingCluster.start([1]);
    await world.writeTo([[1]]);
    await expectWaiting(world, world.nodes[0]!);
    await world.expectRecovery();
  });

  it('it has the last replica of all its partitions', async () => {
    const world = await StallingCluster.start([1, 2], {}, [1]);
    await world.writeTo([[2]]);
    await expectWaiting(world, world.nodes[1]!);
    await world.expectRecovery();
  });

  it('a handover would cause an unclean election', async () => {
    const world = await StallingCluster.start([1, 2, 3], { 'unclean.leader.election.enable': 'true' }, [1]);
    await world.writeTo([
      [2, 3],
      [2, 1],
    ]);
    world.machines[2]!.kill();
    await world.writesResume(SOON_MS);
    await expectWaiting(world, world.nodes[1]!);
  });
});

it('staggered stalls cause no unclean election, although the frozen metadata shows a successor', async () => {
  const world = await StallingCluster.start([1, 2, 3, 4], { 'unclean.leader.election.enable': 'true' }, [1]);
  await world.writeTo([[2, 3, 4]]);
  const [, leader, first, follower] = world.machines;

  first!.stallDisk('all');
  await world.writesResume(2 * SOON_MS);
  leader!.stallDisk('all');
  follower!.stallDisk('all');
  await world.run(2 * SESSION_MS);
  first!.resumeDisk();
  await world.run(SESSION_MS);
  leader!.resumeDisk();
  follower!.resumeDisk();

  await world.expectRecovery();
  expect(world.logged('unclean leader election')).toBe(0);
});

it('a healthy second directory goes offline too', async () => {
  const world = await StallingCluster.start([1, 2], { 'log.dirs': '/data,/more' }, [1]);
  await world.writeTo([
    [2, 1],
    [2, 1],
  ]);
  const { machine } = world.nodes[1]!;
  const ordersIn = (path: string) => machine.disk.startup.list(path).filter(({ name }) => name.startsWith('orders'));
  expect([ordersIn('/data').length, ordersIn('/more').length]).toEqual([1, 1]);

  machine.hangingFlushes = /^\/more/;
  await world.writesResume(SOON_MS);

  expect(world.logged('log directory /more is stalled')).toBe(1);
  expect(world.logged(STALLED)).toBe(0);
  const { partitions } = imageOf(world.controller!).topicsByName.get('orders')!;
  expect([...partitions.values()].map(({ isr }) => isr)).toEqual([[1], [1]]);
});

it('a last replica waits for its broker while the other partitions move', async () => {
  const world = await StallingCluster.start([1, 2, 3], {}, [1]);
  await world.writeTo([
    [2, 3],
    [2, 1],
  ]);
  world.machines[2]!.kill();
  await world.writesResume(SOON_MS);
  const leaders = () =>
    [...imageOf(world.nodes[0]!).topicsByName.get('orders')!.partitions.values()].map((each) => each.leader);

  world.machines[1]!.stallDisk('all');
  await world.run(SESSION_MS + 2000);
  expect(leaders()).toEqual([-1, 1]);

  world.machines[1]!.resumeDisk();
  await world.writesResume(10_000);
  world.start(world.machines[2]!);
  await world.until('broker 3 serves', () => world.nodes.length === 3, SOON_MS);
  await world.expectRecovery();
});
