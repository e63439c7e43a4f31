/** Tests what brokers keep without any setting, and what those that do not flush still keep. */
import { describe, expect, it } from 'vitest';
import { AlterConfigOp, ConfigResourceType, ConfigSource } from '../../protocol/constants.ts';
import type { Cluster } from '../../src/client/cluster.ts';
import { commitOffsets, committedOffsets } from '../../src/client/groups/committed-offsets.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import { alterConfigs, describeConfigs } from '../../src/client/resources/configs.ts';
import { readReport } from '../../src/client/samsa/reports.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { BrokerCluster, imageOf, LOG_DIR, SOON_MS, UNFLUSHED } from './broker-cluster.ts';
import { intactBatches } from './cluster/replica-watch.ts';

const ORDERS = { topic: 'orders', partition: 0 };
const MIN_ISR = 'min.insync.replicas';

class World extends BrokerCluster {
  client!: Cluster;

  static async start(ids: number[], settings = {}) {
    const world = new World(1);
    await world.boot(ids, ids, { 'offsets.topic.num.partitions': '3', ...settings });
    world.client = world.newClient();
    return world;
  }

  async create(topic: string, replicas: number, configs = {}) {
    const { errorCode } = await this.finish(this.createTopic(this.nodes[0]!, topic, replicas, configs, 1));
    expect(errorCode).toBe(0);
    await this.until('all know it', () => this.nodes.every((node) => imageOf(node).topicsByName.has(topic)), SOON_MS);
  }

  async write(topic: string, count: number) {
    const producer = new Producer(this.client, { acks: -1 });
    for (let at = 0; at < count; at++) {
      const [outcome] = await this.finish(producer.send(topic, [{ partition: 0, key: `${at}`, value: `${at}` }]));
      expect(outcome!.error).toBeNull();
    }
  }

  async config(topic: string, key: string) {
    const resource = { type: ConfigResourceType.TOPIC, name: topic };
    return (await this.finish(describeConfigs(this.client, resource))).find(({ name }) => name === key)!;
  }

  /** Cuts the power of the broker that has `orders`, of which `kept` records had reached the disk. */
  async loseOrders(kept: number) {
    const { machine } = this.nodes.find(({ broker }) => broker.replicas.find('orders', 0) !== undefined)!;
    const ids = this.nodes.map(({ id }) => id);
    machine.kill();
    const copy = new MemoryFileSystem({ now: () => 0 });
    copy.copyFrom(machine.disk);
    const batches = intactBatches(machine.disk, 'orders-0').slice(0, kept);
    await copy.writeFile(
      `${LOG_DIR}/orders-0/${'0'.repeat(20)}.log`,
      Buffer.concat(batches.map((each) => each.bytes())),
    );
    machine.disk.copyFrom(copy);
    machine.losePower();
    this.start(machine);
    await this.until('the broker is back', () => this.nodes.length === ids.length && this.allKnow(ids), 3 * SOON_MS);
  }

  async offsetsOf(groups: string[]) {
    const offsets = groups.map((group) => this.client.retrying(() => committedOffsets(this.client, group, [ORDERS])));
    return (await this.finish(Promise.all(offsets))).map((found) => found.get('orders-0')!.offset);
  }
}

describe('a broker with default settings', () => {
  it('does not present its flushing as a config that tools would copy to another cluster', async () => {
    const world = await World.start([1]);
    await world.create('orders', 1);
    expect(world.nodes[0]!.broker.replicas.get(ORDERS).log.config.flushMessages).toBe(1);
    expect(await world.config('orders', 'flush.messages')).toMatchObject({
      value: '9223372036854775807',
      configSource: ConfigSource.DEFAULT_CONFIG,
    });
  });

  it.each([
    [{}, { 'flush.ms': '0' }],
    [{}, { 'flush.messages': '1000' }],
    [{ 'log.flush.interval.ms': '1000' }, {}],
  ])('keeps acknowledged records in a power failure, with the flush configs %j and %j', async (settings, configs) => {
    const world = await World.start([1], settings);
    await world.create('orders', 1, configs);
    await world.write('orders', 20);
    world.crash(world.machines[0]!, true);
    await world.until('it is back', () => world.nodes[0]?.broker.replicas.find('orders', 0) !== undefined, SOON_MS);
    expect(world.nodes[0]!.broker.replicas.get(ORDERS).log.logEndOffset).toBe(20);
  });

  it('gives a topic with three replicas min.insync.replicas=2, and one with two replicas 1', async () => {
    const world = await World.start([1, 2, 3]);
    await world.create('three', 3);
    await world.create('two', 2);
    await world.create('explicit', 3, { [MIN_ISR]: '1' });
    const values = [];
    for (const topic of ['three', 'two', 'explicit']) values.push((await world.config(topic, MIN_ISR)).value);
    expect(values).toEqual(['2', '1', '1']);
  });

  it('keeps a min.insync.replicas of 1 from the properties', async () => {
    const world = await World.start([1, 2, 3], { [MIN_ISR]: '1' });
    await world.create('orders', 3);
    expect((await world.config('orders', MIN_ISR)).value).toBe('1');
  });

  it.each(['1', '3'])('keeps a min.insync.replicas of %s that was set for the cluster', async (value) => {
    const world = await World.start([1, 2, 3]);
    const change = { name: MIN_ISR, value, configOperation: AlterConfigOp.SET };
    await world.finish(alterConfigs(world.client, { type: ConfigResourceType.BROKER, name: '' }, [change]));
    await world.create('orders', 3);
    expect((await world.config('orders', MIN_ISR)).value).toBe(value);
  });
});

describe('a broker that does not flush', () => {
  it.each([{}, { 'log.flush.interval.messages': '1000' }])('still flushes schemas, with %j', async (settings) => {
    const world = await World.start([1], { ...UNFLUSHED, ...settings });
    await world.create('_schemas', 1);
    await world.write('_schemas', 20);
    world.crash(world.machines[0]!, true);
    await world.until('it is back', () => world.nodes[0]?.broker.replicas.find('_schemas', 0) !== undefined, SOON_MS);
    expect(world.nodes[0]!.broker.replicas.find('_schemas', 0)!.log.logEndOffset).toBe(20);
  });

  it.each([[[1]], [[1, 2, 3]]])('rewinds the groups that had read lost records, with the nodes %j', async (ids) => {
    const world = await World.start(ids, UNFLUSHED);
    await world.create('orders', 1);
    await world.write('orders', 10);
    // These groups have different coordinators.
    const ahead = ['a', 'b', 'c'];
    for (const group of ahead) await world.finish(commitOffsets(world.client, group, [{ ...ORDERS, offset: 10 }]));
    await world.finish(commitOffsets(world.client, 'behind', [{ ...ORDERS, offset: 2 }]));

    await world.loseOrders(4);
    await world.write('orders', 20);
    expect(await world.offsetsOf([...ahead, 'behind'])).toEqual([4, 4, 4, 2]);
    const reports = await world.finish(Promise.all(ids.map((id) => readReport(world.client, id, 'incidents'))));
    expect(reports.flat().map((finding) => finding?.text)).toContainEqual(
      expect.stringMatching(/group a was at offset 10 of orders-0, .* the log ended at offset 4/),
    );

    // A later commit stays, even if its coordinator moves.
    for (const group of ahead) await world.finish(commitOffsets(world.client, group, [{ ...ORDERS, offset: 24 }]));
    world.restart(world.nodes.find(({ broker }) => ids.length === 1 || !broker.replicas.find('orders', 0))!);
    await world.run(SOON_MS);
    expect(await world.offsetsOf(ahead)).toEqual([24, 24, 24]);
  });
});
