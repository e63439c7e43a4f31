/** An operator frees disk space by deleting the oldest segments by hand (docs/maintainers/storage.md). */
import { describe, expect, it } from 'vitest';
import { EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { planManualReassignments } from '../../../src/admin/manual-reassignments.ts';
import { executeReassignments } from '../../../src/admin/reassignments.ts';
import { Fetcher } from '../../../src/client/consume/fetch.ts';
import { listOffsets } from '../../../src/client/consume/offsets.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { readReport } from '../../../src/client/samsa/reports.ts';
import { type Logger, silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { reassign } from '../../support/reassign.ts';
import { BrokerCluster, imageOf, LOG_DIR, type Node, SOON_MS } from '../broker-cluster.ts';
import { differentEnds, incomplete, SETTINGS } from '../cluster/run-cluster.ts';
import { deleteBelow, deleteOfflineBelow } from './damage.ts';

const PLACE = { topic: 'orders', partition: 0 };
const DIRECTORY = `${LOG_DIR}/orders-0`;
/** Each record fills a segment. */
const RECORD_BYTES = 100_000;
const RECORDS = 12;
/** Long enough to notice a deletion under a running broker, and to hand a partition over. */
const SETTLE_MS = 20_000;

class Drill extends BrokerCluster {
  readonly warnings: string[] = [];
  protected override readonly logger: Logger = {
    ...silentLogger,
    warn: (_, message) => void this.warnings.push(message),
    child: () => this.logger,
  };
  ids: number[] = [];

  static async start(ids: number[], more: Record<string, string> = {}, replicas = ids.length): Promise<Drill> {
    const world = new Drill(1);
    world.ids = ids;
    await world.boot(ids, ids, { ...SETTINGS, 'log.roll.ms': '3600000', 'samsa.log.max.open.files': '2', ...more });
    const configs = { 'internal.segment.bytes': String(1.5 * RECORD_BYTES), 'min.insync.replicas': '2' };
    await world.finish(world.createTopic(world.nodes[0]!, PLACE.topic, replicas, configs, 1));
    for (let left = RECORDS; left > 0; left--) await world.produce();
    await world.run(1000);
    return world;
  }

  get replicas(): readonly number[] {
    return imageOf(this.nodes[0]!).topicsByName.get(PLACE.topic)!.partitions.get(0)!.replicas;
  }

  node(id: number): Node {
    return this.nodes.find((node) => node.id === id)!;
  }

  async produce(bytes = RECORD_BYTES): Promise<void> {
    await this.finish(new Producer(this.newClient()).send(PLACE.topic, [{ value: 'x'.repeat(bytes), partition: 0 }]));
  }

  async stopAndDelete(id: number, segments: number): Promise<void> {
    const { broker, machine } = this.node(id);
    await this.finish(broker.stop());
    machine.kill();
    await deleteOfflineBelow(machine.disk, DIRECTORY, segments);
  }

  deleteWhileRunning(id: number, segments: number): Promise<void> {
    return this.finish(deleteBelow(this.node(id).machine.disk, DIRECTORY, segments));
  }

  /** Reassigns the partition in the way that all commands and the balancer do. */
  async moveTo(to: number[]): Promise<void> {
    const options = { bytesPerSecond: 1e8, mayResize: true, signal: new AbortController().signal, onEvent() {} };
    await this.finish(
      executeReassignments(this.newClient(), [{ ...PLACE, from: this.replicas, to, bytes: 0 }], options),
    );
    await this.run(1000);
  }

  async untilInSync(): Promise<void> {
    this.calm();
    const isWhole = () => this.allKnow(this.ids) && incomplete(this).length + differentEnds(this).length === 0;
    await this.until('all replicas are in sync', isWhole, SOON_MS);
  }

  /** The offsets that a consumer gets from the earliest one on. */
  async readable(): Promise<number[]> {
    const client = this.newClient();
    const offset = (await this.finish(listOffsets(client, [PLACE], EARLIEST_TIMESTAMP))).get('orders-0')!;
    const offsets: number[] = [];
    for (let next = offset; next < RECORDS; next = offsets.at(-1)! + 1) {
      const [fetched] = await this.finish(new Fetcher(client).fetch({ partitions: [{ ...PLACE, offset: next }] }));
      if (fetched!.error !== null) throw fetched!.error;
      offsets.push(...fetched!.messages.map((message) => message.offset));
    }
    return offsets.filter((each) => each < RECORDS);
  }

  /** The number of records that each node has room for in the files of the partition. */
  get stored(): number[] {
    return this.machines.map(({ disk: { startup } }) => {
      const sizes = startup.list(DIRECTORY).map(({ name }) => startup.stat(`${DIRECTORY}/${name}`).size);
      return Math.floor(sizes.reduce((sum, size) => sum + size, 0) / RECORD_BYTES);
    });
  }

  get problems(): string[] {
    return this.nodes.flatMap(({ broker }) => broker.problems());
  }

  async expectDeletedBelow(offset: number): Promise<void> {
    await this.untilInSync();
    await this.run(SETTLE_MS);
    expect(await this.readable()).toEqual(from(offset));
    await this.produce(1);
    expect(this.problems).toEqual([]);
    expect(this.warnings.filter((message) => /unclean/.test(message))).toEqual([]);
    expect(this.warnings.join('\n')).toContain(`offsets 0 to ${offset - 1} of orders-0 count as deleted`);
    const reports = this.nodes.map(({ id, broker }) => readReport(broker.localClient().cluster, id, 'incidents'));
    const texts = (await this.finish(Promise.all(reports))).flat().map((finding) => finding?.text);
    expect(texts).toContainEqual(expect.stringContaining('count as deleted: orders-0'));
  }
}

const from = (offset: number): number[] => Array.from({ length: RECORDS - offset }, (_, at) => offset + at);

describe('the oldest records count as deleted if their segments are removed', () => {
  it('from the only replica', async () => {
    const world = await Drill.start([1]);
    await world.stopAndDelete(1, 8);
    await world.expectDeletedBelow(8);
  });

  it('from three replicas at once', async () => {
    const world = await Drill.start([1, 2, 3]);
    for (const id of world.ids) await world.stopAndDelete(id, 8);
    await world.expectDeletedBelow(8);
    expect(world.stored).toEqual([4, 4, 4]);
  });

  it('from three nearly full disks in turn', async () => {
    const world = await Drill.start([1, 2, 3]);
    for (const { disk } of world.machines) disk.capacityBytes = (RECORDS + 3) * RECORD_BYTES;
    for (const id of world.ids) {
      await world.stopAndDelete(id, 8);
      await world.produce(1);
      await world.untilInSync();
    }
    await world.expectDeletedBelow(8);
    expect(world.stored).toEqual([4, 4, 4]);
  });

  it.each([[[1]], [[1, 2, 3]]])('under the running brokers %j', async (ids) => {
    const world = await Drill.start(ids, { 'log.retention.check.interval.ms': '100' });
    // The first retention check is 30 seconds after startup.
    await world.run(30_000);
    for (const id of ids) await world.deleteWhileRunning(id, 8);
    await world.expectDeletedBelow(8);
    expect(world.stored).toEqual(ids.map(() => 4));
  });
});

describe('a replica that has the oldest records keeps them', () => {
  it('and another one refetches them without keeping a copy of its log', async () => {
    const world = await Drill.start([1, 2, 3]);
    await world.stopAndDelete(world.replicas[0]!, 8);
    await world.untilInSync();
    expect([world.stored, await world.readable(), world.problems]).toEqual([[12, 12, 12], from(0), []]);
  });

  it('and takes over from a running leader that has lost them', async () => {
    const world = await Drill.start([1, 2, 3]);
    await world.deleteWhileRunning(world.replicas[0]!, 8);
    await world.run(SETTLE_MS);
    await world.untilInSync();
    expect([world.stored, await world.readable(), world.problems]).toEqual([[12, 12, 12], from(0), []]);
  });

  it('and a running follower refetches them, so that it can become the only replica', async () => {
    const world = await Drill.start([1, 2, 3]);
    const follower = world.replicas[1]!;
    await world.deleteWhileRunning(follower, 8);
    await world.run(SETTLE_MS);
    expect(world.stored).toEqual([12, 12, 12]);
    await world.finish(reassign(world.newClient(), PLACE.topic, [{ partitionIndex: 0, replicas: [follower] }]));
    await world.run(SETTLE_MS);
    expect([world.replicas, await world.readable(), world.problems]).toEqual([[follower], from(0), []]);
  });

  it('and both running followers refetch them', async () => {
    const world = await Drill.start([1, 2, 3]);
    for (const id of world.replicas.slice(1)) await world.deleteWhileRunning(id, 8);
    await world.run(5 * SETTLE_MS);
    expect([world.stored, await world.readable(), world.problems]).toEqual([[12, 12, 12], from(0), []]);
  });

  it.each([
    ['its disk is nearly full', [1, 2, 3], (RECORDS + 3) * RECORD_BYTES],
    ['writes depend on it', [1, 2], Number.MAX_SAFE_INTEGER],
  ])('and a running follower stays in sync without them if %s', async (_, ids, capacityBytes) => {
    const world = await Drill.start(ids);
    const { id, machine } = world.node(world.replicas[1]!);
    machine.disk.capacityBytes = capacityBytes;
    // A broker watches only a disk that had a size limit at startup.
    await world.stopAndDelete(id, 0);
    await world.untilInSync();
    await world.deleteWhileRunning(id, 8);
    await world.run(SETTLE_MS);
    const { leaderEpoch, log } = world.node(id).broker.replicas.get(PLACE);
    expect([leaderEpoch, log.localStartOffset]).toEqual([0, 8]);
  });

  it('and leads in the end if the others lack more', async () => {
    const world = await Drill.start([1, 2, 3]);
    for (const { disk } of world.machines) disk.capacityBytes = (RECORDS + 3) * RECORD_BYTES;
    const [first, second, third] = world.replicas;
    for (const [id, segments] of [
      [third, 2],
      [second, 9],
      [first, 10],
    ]) {
      await world.stopAndDelete(id!, segments!);
    }
    await world.expectDeletedBelow(2);
  });

  it('while it is down, which turns health red', async () => {
    const world = await Drill.start([1, 2, 3]);
    for (const id of world.ids) await world.stopAndDelete(id, id === 1 ? 0 : 8);
    for (const id of [2, 3]) world.start(world.machines[id - 1]!);
    await world.run(SETTLE_MS);
    await world.produce(1);
    await expect(world.readable()).rejects.toMatchObject({ error: 'REPLICA_NOT_AVAILABLE' });
    expect(world.problems).toHaveLength(1);
    await world.untilInSync();
    await world.run(SETTLE_MS);
    expect([await world.readable(), world.problems]).toEqual([from(0), []]);
  });
});

describe('a reassignment of two replicas', () => {
  async function twoReplicas(settings: Record<string, string> = {}) {
    const world = await Drill.start([1, 2, 3], settings, 2);
    const spare = world.ids.find((id) => !world.replicas.includes(id))!;
    return { world, leader: world.replicas[0]!, follower: world.replicas[1]!, spare };
  }

  it('does not remove the only one that has the oldest records', async () => {
    const { world, leader, follower } = await twoReplicas();
    await world.deleteWhileRunning(follower, 1);
    await world.run(SETTLE_MS);
    const refusal = `broker ${follower} lacks the records below offset 1, and broker ${leader} may have the only copy`;
    await expect(world.moveTo([follower])).rejects.toThrow(refusal);
    const plan = planManualReassignments(world.newClient(), [{ ...PLACE, replicas: [follower] }]);
    await expect(world.finish(plan)).rejects.toThrow(refusal);
    expect([world.replicas, await world.readable()]).toEqual([[leader, follower], from(0)]);
  });

  it("waits if Kafka's API asks for that, until the other one has refetched them", async () => {
    const { world, leader, follower, spare } = await twoReplicas();
    const request = async (replicas: number[]) => {
      await world.finish(reassign(world.newClient(), PLACE.topic, [{ partitionIndex: 0, replicas }]));
      await world.run(SETTLE_MS);
    };
    await world.deleteWhileRunning(follower, 1);
    await world.run(SETTLE_MS);

    await request([follower]);
    expect([world.replicas, await world.readable()]).toEqual([[follower, leader], from(0)]);

    // One of these restarts replaces the controller, and each changes the ISR.
    for (const id of world.ids) {
      await world.finish(world.node(id).broker.stop());
      world.machines[id - 1]!.kill();
      world.calm();
      await world.run(SETTLE_MS);
    }
    expect([world.replicas, await world.readable()]).toEqual([[follower, leader], from(0)]);

    await request([follower, leader, spare]);
    await world.run(SETTLE_MS);
    await request([follower]);
    expect([world.replicas, await world.readable()]).toEqual([[follower], from(0)]);
  });

  it('does not wait without the safeguard last-copies', async () => {
    const { world, follower } = await twoReplicas({ 'samsa.disabled.safeguards': 'last-copies' });
    await world.deleteWhileRunning(follower, 1);
    await world.run(SETTLE_MS);

    await world.finish(reassign(world.newClient(), PLACE.topic, [{ partitionIndex: 0, replicas: [follower] }]));
    await world.run(SETTLE_MS);

    expect([world.replicas, await world.readable()]).toEqual([[follower], from(1)]);
  });

  it('stops waiting once the oldest records are deleted', async () => {
    const { world, follower } = await twoReplicas();
    await world.deleteWhileRunning(follower, 1);
    await world.run(SETTLE_MS);
    await world.finish(reassign(world.newClient(), PLACE.topic, [{ partitionIndex: 0, replicas: [follower] }]));

    for (const { broker } of world.nodes) {
      const partition = broker.replicas.find(PLACE.topic, 0);
      if (partition?.isLeader) partition.deleteRecordsBefore(1);
    }
    await world.run(SETTLE_MS);

    expect([world.replicas, await world.readable()]).toEqual([[follower], from(1)]);
  });

  it('does not replace that one while it is down', async () => {
    const { world, leader, follower, spare } = await twoReplicas();
    await world.deleteWhileRunning(follower, 1);
    await world.stopAndDelete(leader, 0);
    await world.run(SETTLE_MS);
    await expect(world.moveTo([follower, spare])).rejects.toThrow(`broker ${leader} may have the only copy`);
  });

  it.each([
    ['removes the leader if both are complete', 0, ['follower']],
    ['removes the one that lacks the oldest records', 1, ['leader']],
    ['replaces the complete one with a copy of it', 1, ['spare', 'follower']],
  ] as const)('%s', async (_, deleted, roles) => {
    const { world, ...ids } = await twoReplicas();
    await world.deleteWhileRunning(ids.follower, deleted);
    await world.run(SETTLE_MS);
    const to = roles.map((role) => ids[role]);
    await world.moveTo(to);
    expect([world.replicas, await world.readable()]).toEqual([to, from(0)]);
  });
});
