/** Tests running `samsa cluster recover` after two of three machines have failed permanently (ADR 0100). */
import { Readable } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { readMetaProperties } from '../../src/broker/metadata/directories/meta-properties.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { ControllerNode } from '../../src/broker/node/controller-node.ts';
import { type RecoverFlags, recover } from '../../src/cli/commands/cluster/recover.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../src/common/platform/logging/logger.ts';
import { InlineExecutor } from '../../src/common/platform/workers/executor.ts';
import * as api from '../support/apis.ts';
import { Machines } from './machines.ts';

const WHILE_MS = 12_000;
const DATA = ['log.dirs=/data'];
const VOTERS = 'controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093';
const SERVERS = 'controller.quorum.bootstrap.servers=a:9093,b:9093,c:9093';

class Disaster extends Machines {
  readonly settings = new Map<string, string[]>();

  /** Starts a single node with a Kafka-style configuration. */
  node(name: string, id: number, more: readonly string[], roles = 'broker,controller'): void {
    const listeners = roles
      .replace('broker', `PLAINTEXT://${name}:9092`)
      .replace('controller', `CONTROLLER://${name}:9093`);
    const set = [...DATA, `node.id=${id}`, `process.roles=${roles}`, `listeners=${listeners}`, ...more];
    set.push('controller.listener.names=CONTROLLER');
    this.settings.set(name, set);
    this.add(name, async (ports) => {
      const { config } = loadBrokerConfig({ set });
      const onFatal = (failure: Error): void => this.fail(failure);
      await (config.roles.broker ? Broker : ControllerNode).start({
        ...ports,
        config,
        executor: new InlineExecutor(ports),
        onFatal,
        logger: silentLogger,
      });
    });
  }

  /** Returns a copy of a stopped machine's disk. Operations on the copy take no simulated time. */
  diskOf(name: string): MemoryFileSystem {
    const fs = new MemoryFileSystem({ now: () => 0, random: this.random, tracksDurability: true });
    fs.copyFrom(this.machine(name).disk);
    return fs;
  }

  /** Runs `samsa cluster recover --json` on the `given` file system, or by default on the machine's own disk. */
  async recover(name: string, flags: RecoverFlags, given?: MemoryFileSystem) {
    const fs = given ?? this.diskOf(name);
    let stdout = '';
    let stderr = '';
    const environment = {
      env: {},
      stdin: Readable.from([]),
      stdout: { write: (text: string | Uint8Array) => (stdout += text) },
      stderr: { write: (text: string) => (stderr += text) },
    };
    const set = this.settings.get(name) ?? DATA;
    const ports = { fs, clock: this.time, network: this.network.host('client') };
    const code = await this.time.finish(
      recover(undefined, { set, json: true, ...flags }, environment, ports),
      WHILE_MS,
    );
    if (given === undefined) this.machine(name).disk.copyFrom(fs);
    return { code, stderr, report: stdout === '' ? undefined : JSON.parse(stdout) };
  }

  async topic(at: string, name: string, brokerIds: number[], minIsr = 1): Promise<void> {
    const assignments = [{ partitionIndex: 0, brokerIds }];
    const configs = [{ name: 'min.insync.replicas', value: String(minIsr) }];
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
    const response = await this.ask(at, async (cluster) =>
      (await cluster.any()).send(api.createTopics, { topics, timeoutMs: 30_000 }),
    );
    expect(response.topics[0]).toMatchObject({ errorCode: 0 });
  }

  /** Produces one record with `acks=all`, and returns its offset. */
  async produce(at: string, topic: string) {
    const [outcome] = await this.ask(at, (cluster) =>
      new Producer(cluster, { acks: -1 }).send(topic, [{ partition: 0, value: 'x' }]),
    );
    expect(outcome).toMatchObject({ error: null });
    return outcome!.offset;
  }

  lose(...names: string[]): void {
    for (const name of names) this.machine(name).losePower();
  }

  async restart(...names: string[]): Promise<void> {
    for (const name of names) this.start(this.machine(name));
    await this.run(WHILE_MS);
  }
}

async function threeNodes(quorum: string, more: readonly string[] = []): Promise<Disaster> {
  const world = new Disaster(1);
  for (const [index, name] of ['a', 'b', 'c'].entries()) world.node(name, index + 1, [quorum, ...more]);
  await world.run(WHILE_MS);
  await world.topic('a', 'orders', [2, 3, 1], 2);
  await world.produce('a', 'orders');
  await world.run(1000);
  return world;
}

function filesOf(fs: MemoryFileSystem, path = '/data'): Record<string, string> {
  return Object.fromEntries(
    fs.startup.list(path).flatMap(({ name, isDirectory }) => {
      const file = `${path}/${name}`;
      if (name === '.lock') return [];
      return isDirectory ? Object.entries(filesOf(fs, file)) : [[file, fs.startup.readFile(file)!.toString('hex')]];
    }),
  );
}

test.each([VOTERS, SERVERS])(
  'the surviving node serves every partition, and ignores lost nodes that come back: %s',
  async (quorum) => {
    const world = await threeNodes(quorum);
    await world.topic('a', 'elsewhere', [2, 3]);
    await world.topic('a', 'lagging', [2, 1]);
    for (const topic of ['elsewhere', 'lagging']) await world.produce('a', topic);
    // Node 1 misses a record, and learns that it has left the ISR, but cannot catch up before node 2 is lost.
    world.machine('a').kill();
    await world.run(WHILE_MS);
    await world.produce('b', 'lagging');
    world.lose('b');
    await world.run(WHILE_MS);
    await world.restart('a');
    world.lose('c');
    world.machine('a').kill();

    const { code, report } = await world.recover('a', { yes: true });
    expect({ code, ...report }).toMatchObject({ code: 0, changed: true, voter: 1, survivors: [1], lostNodes: [2, 3] });
    expect(report.partitions).toMatchObject([
      { topic: 'orders', state: 'in-sync', replicasBefore: [2, 3, 1], replicas: [1] },
      { topic: 'elsewhere', state: 'empty', replicas: [1] },
      { topic: 'lagging', state: 'behind', replicas: [1] },
    ]);
    await world.restart('a');
    const produceAll = async () => [
      await world.produce('a', 'orders'),
      await world.produce('a', 'elsewhere'),
      await world.produce('a', 'lagging'),
    ];
    expect(await produceAll()).toEqual([1, 0, 1]);

    await world.restart('b', 'c');
    world.machine('a').kill();
    await world.restart('a');
    expect(await world.voters('a')).toEqual(['a']);
    expect(await world.voters('b')).toEqual(['a', 'b', 'c']);
    expect(await produceAll()).toEqual([2, 1, 2]);
    expect(filesOf(world.diskOf('a'), report.copies[0])).toHaveProperty([`${report.copies[0]}/quorum-state`]);
  },
);

test('recovering a cluster created with --join keeps all the nodes of the surviving machine, and the cluster can then grow to three machines again', async () => {
  const world = new Disaster(1);
  await world.up('a', { brokers: 1, host: 'a' });
  await world.up('b', { brokers: 2, join: 'a' });
  await world.up('c', { brokers: 1, join: 'a' });
  await world.run(WHILE_MS);
  await world.topic('b', 'orders', [1, 202, 301], 2);
  await world.produce('b', 'orders');
  await world.run(1000);
  world.lose('a', 'c');
  world.machine('b').kill();
  const { report } = await world.recover('b', { yes: true });
  expect(report).toMatchObject({ voter: 201, survivors: [201, 202], lostNodes: [1, 301] });
  expect(await world.up('b')).toEqual([201, 202]);
  expect(await world.produce('b', 'orders')).toBe(1);
  for (const name of ['d', 'e']) await world.up(name, { brokers: 1, join: 'b' });
  await world.run(WHILE_MS);
  expect(await world.voters('d')).toEqual(['b', 'd', 'e']);
  expect(await world.create('d', 'later')).toEqual(['bde', 'bde', 'bde', 'bde']);
});

test('a broker on another machine keeps its partitions with --keep and --rejoin', async () => {
  const world = new Disaster(1);
  for (const [index, name] of ['a', 'b', 'c'].entries()) world.node(name, index + 1, [VOTERS], 'controller');
  world.node('d', 4, [VOTERS], 'broker');
  world.node('e', 6, [VOTERS], 'broker');
  await world.run(WHILE_MS);
  await world.topic('d', 'orders', [4]);
  await world.topic('d', 'elsewhere', [6]);
  await world.produce('d', 'orders');
  await world.run(1000);
  world.lose('b', 'c', 'e');
  for (const name of ['a', 'd']) world.machine(name).kill();
  expect((await world.recover('a', { yes: true })).stderr).toContain('no broker would be left');
  expect((await world.recover('a', { yes: true, keep: [5] })).stderr).toContain('--keep 5 is not a node');
  const { report } = await world.recover('a', { yes: true, keep: [4] });
  expect(await world.recover('d', { yes: true, rejoin: report.clusterId })).toMatchObject({ code: 0 });
  await world.restart('a', 'd');
  expect(await world.produce('d', 'orders')).toBe(1);
  expect(await world.produce('d', 'elsewhere')).toBe(0);
});

test('recovery changes nothing if a peer node is reachable, if it is a dry run, if it is not confirmed, or if the log is damaged', async () => {
  const world = await threeNodes(VOTERS);
  world.machine('a').kill();
  const before = filesOf(world.diskOf('a'));
  world.lose('b');
  const refused = await world.recover('a', { yes: true });
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('reachable: node 3 at c:9093') });
  world.lose('c');
  expect(await world.recover('a', { dryRun: true })).toMatchObject({ code: 0, report: { changed: false } });
  expect(await world.recover('a', {})).toMatchObject({ code: 2, stderr: expect.stringContaining('add --yes') });
  expect((await world.recover('a', { yes: true, keep: [2] })).report).toEqual({ changed: false });
  expect(filesOf(world.diskOf('a'))).toEqual(before);

  const fs = world.diskOf('a');
  const segment = `/data/__cluster_metadata-0/${'0'.repeat(20)}.log`;
  await fs.writeFile(segment, Buffer.concat([fs.startup.readFile(segment)!, Buffer.alloc(100)]));
  expect(await world.recover('a', { dryRun: true }, fs)).toMatchObject({ code: 0 });
  await fs.writeFile(segment, Buffer.from(fs.startup.readFile(segment)!).fill(0xff, 62, 66));
  expect((await world.recover('a', { yes: true }, fs)).stderr).toContain('is damaged');
});

test('recovery reports its progress, and does not touch files in the metadata log directory that Samsa did not create', async () => {
  const world = await threeNodes(VOTERS);
  for (const name of ['a', 'b', 'c']) world.machine(name).kill();
  const fs = world.diskOf('a');
  const directory = '/data/__cluster_metadata-0';
  const foreign = ['notes.txt', `${'0'.repeat(20)}.log.bak`, 'quorum-state.orig'];
  for (const name of foreign) await fs.writeFile(`${directory}/${name}`, 'mine');
  let nowMs = 0;
  vi.spyOn(world.time, 'monotonic').mockImplementation(() => (nowMs += 10_000));
  const { report, stderr } = await world.recover('a', { yes: true }, fs);
  const namesIn = (path: string) => fs.startup.list(path).map(({ name }) => name);
  expect(namesIn(directory).filter((name) => !/^before-|\.checkpoint$|^quorum-state$/.test(name))).toEqual(
    expect.arrayContaining(foreign),
  );
  expect(namesIn(directory)).toHaveLength(foreign.length + 3);
  expect(namesIn(report.copies[0]).filter((name) => foreign.includes(name))).toEqual([]);
  expect(stderr).toMatch(/reading metadata \[#+-*\] \d+%.*copying metadata \[#+\] 100%/s);
});

test('after a power failure at any step of the recovery, the node is either unchanged or refuses to start, and rerunning the recovery completes it', async () => {
  const world = await threeNodes(SERVERS, ['log.dirs=/data/one,/data/two']);
  await world.topic('a', 'elsewhere', [2]);
  await world.run(1000);
  for (const name of ['a', 'b', 'c']) world.machine(name).kill();
  // Some of the new files contain the current time, so their contents differ between runs.
  const resultOf = (fs: MemoryFileSystem) =>
    Object.entries(filesOf(fs))
      .map(([path, hex]) => (/(properties|\.checkpoint)$/.test(path) ? `${path} ${hex.length}` : `${path} ${hex}`))
      .sort();
  const idsOf = (fs: MemoryFileSystem) => {
    try {
      return ['/data/one', '/data/two'].map((path) => readMetaProperties(fs, path)?.clusterId).join();
    } catch (failure) {
      expect(String(failure)).toContain('run samsa cluster recover again');
      return 'refused';
    }
  };
  const original = world.diskOf('a');
  const complete = world.diskOf('a');
  await world.recover('a', { yes: true }, complete);
  const seen = new Set<string>();
  for (let steps = 1, code = -1; code !== 0; steps++) {
    const fs = world.diskOf('a');
    fs.powerOffAfter(steps);
    ({ code } = await world.recover('a', { yes: true }, fs));
    fs.crash();
    const ids = idsOf(fs);
    seen.add(ids);
    if (ids === idsOf(original)) expect(filesOf(fs)).toMatchObject(filesOf(original));
    expect(await world.recover('a', { yes: true }, fs)).toMatchObject({ code: 0 });
    expect([idsOf(fs), ...resultOf(fs)]).toEqual([idsOf(complete), ...resultOf(complete)]);
  }
  expect([...seen]).toEqual([idsOf(original), 'refused', idsOf(complete)]);
});
