/**
 * Tests which data losses after a leader election the simulation accepts as unavoidable, and which it reports as
 * violations.
 */
import { describe, expect, it, onTestFinished } from 'vitest';
import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { Follower } from '../../../src/broker/replication/follower.ts';
import { Leader } from '../../../src/broker/replication/leader.ts';
import { listOffsets } from '../../../src/client/consume/offsets.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import * as api from '../../support/apis.ts';
import { imageOf, LOG_DIR, SOON_MS } from '../broker-cluster.ts';
import { replace } from '../planted-bug.ts';
import { intactBatches } from './replica-watch.ts';
import { bootPrepared, incomplete, WITHOUT_FLUSHES } from './run-cluster.ts';
import { TroubledCluster } from './troubled-cluster.ts';

const IDS = [1, 2, 3];
const TOPIC = 'payments';
const PARTITION = `${TOPIC}-0`;
const RECORDS = 30;

async function clusterWith(seed: number, replicas: number, configs: Record<string, string>): Promise<TroubledCluster> {
  const world = new TroubledCluster(seed);
  await bootPrepared(world, IDS, WITHOUT_FLUSHES);
  await world.finish(world.createTopic(world.nodes[0]!, TOPIC, replicas, configs, 1));
  await recovered(world);
  return world;
}

function recovered(world: TroubledCluster): Promise<void> {
  world.calm();
  return world.until('all replicas are in sync', () => world.allKnow(IDS) && incomplete(world).length === 0, SOON_MS);
}

/** Produces one batch per record with acks=all. Each record's value is its offset. */
async function produce(world: TroubledCluster): Promise<void> {
  const producer = new Producer(world.newClient(), { acks: -1 });
  for (let offset = 0; offset < RECORDS; offset++) {
    const [outcome] = await world.finish(producer.send(TOPIC, [{ partition: 0, value: `${offset}` }]));
    expect(outcome).toMatchObject({ error: null, offset });
  }
}

it('tolerates the loss of exactly those unflushed records that all replicas lost in a power failure', async () => {
  // The seed determines how much unflushed data survives on a disk, which may be all of it.
  let end = RECORDS;
  for (let seed = 1; end === RECORDS && seed <= 10; seed++) {
    const world = await clusterWith(seed, 3, {});
    await produce(world);
    for (const machine of world.machines) world.crash(machine, true);
    await recovered(world);
    end = (await world.finish(listOffsets(world.newClient(), [{ topic: TOPIC, partition: 0 }], LATEST_TIMESTAMP))).get(
      PARTITION,
    )!;
    const gone = Array.from({ length: RECORDS - end }, (_, i) => end + i);
    expect(world.losses.lostRecords).toEqual(
      gone.map((offset) => ({ partition: PARTITION, offset, value: `${offset}` })),
    );
  }
  expect(end).toBeLessThan(RECORDS);
});

it.each([
  ['were only killed', false],
  ['lost power, but had flushed them', true],
])('reports a violation if records are missing from replicas that %s', async (_, losesPower) => {
  const world = await clusterWith(1, 3, { 'flush.messages': '1' });
  await produce(world);
  await world.run(100);
  for (const machine of world.machines) {
    const kept = intactBatches(machine.disk, PARTITION).slice(0, -1);
    world.crash(machine, losesPower);
    const segment = `${LOG_DIR}/${PARTITION}/${'0'.repeat(20)}.log`;
    // Work on a copy, because the disk of a stopped machine does not respond.
    const copy = new MemoryFileSystem({ now: () => 0 });
    copy.copyFrom(machine.disk);
    await copy.writeFile(segment, Buffer.concat(kept.map((batch) => batch.bytes())));
    // Remove the journal, whose replay would restore the record.
    await copy.remove(`${LOG_DIR}/.samsa-journal`);
    machine.disk.copyFrom(copy);
  }
  await expect(recovered(world)).rejects.toThrow('without offsets 29 to 29, and they were not lost in a power failure');
});

it('reports a violation if only one replica lost the records in a power failure, and something else destroyed the rest', async () => {
  // The seed determines how much unflushed data survives on a disk, which may be all of it.
  for (let seed = 1; ; seed++) {
    const world = await clusterWith(seed, 3, {});
    await produce(world);
    const [first, ...others] = world.machines;
    for (const machine of world.machines) world.crash(machine, machine === first);
    const kept = intactBatches(first!.disk, PARTITION);
    if (kept.length === RECORDS) continue;
    for (const { disk } of others) {
      const copy = new MemoryFileSystem({ now: () => 0 });
      copy.copyFrom(disk);
      const bytes = Buffer.concat(kept.map((batch) => batch.bytes()));
      await copy.writeFile(`${LOG_DIR}/${PARTITION}/${'0'.repeat(20)}.log`, bytes);
      disk.copyFrom(copy);
    }
    await expect(recovered(world)).rejects.toThrow('did not lose its copy in a power failure');
    return;
  }
});

it('reports a violation if lost records still exist on the disk of another replica', async () => {
  // The seed determines how much of the segment survives. The rest is only in the journal.
  for (let seed = 1; ; seed++) {
    const world = await clusterWith(seed, 2, {
      'min.insync.replicas': '1',
      'flush.messages': '1',
      'unclean.leader.election.enable': 'true',
    });
    const { leader, replicas } = imageOf(world.nodes[0]!).topicsByName.get(TOPIC)!.partitions.get(0)!;
    const first = world.nodes.find(({ id }) => id === leader)!.machine;
    const second = world.nodes.find(({ id }) => id !== leader && replicas.includes(id))!.machine;
    second.kill();
    await produce(world);
    world.losses.losePower(first, () => first.losePower());
    if (intactBatches(first.disk, PARTITION).length === 0) continue;
    world.start(second);
    await expect(world.run(SOON_MS)).rejects.toThrow(
      `without offsets 0 to 29, although the disk of broker ${leader} has`,
    );
    return;
  }
});

describe('a leader whose next epoch waits for a flush', () => {
  /** Removes all but `kept` followers during the flush of a record that no follower has. */
  async function betweenEpochs(kept: number) {
    const world = new TroubledCluster(1);
    await bootPrepared(world, IDS);
    await world.finish(world.createTopic(world.nodes[0]!, TOPIC, 3, { 'min.insync.replicas': '1' }, 1));
    await recovered(world);
    const { leader, replicas } = imageOf(world.nodes[0]!).topicsByName.get(TOPIC)!.partitions.get(0)!;
    const { machine, broker } = world.nodes.find(({ id }) => id === leader)!;
    const partition = broker.replicas.find(TOPIC, 0)!;
    onTestFinished(replace(Follower.prototype, 'take', () => () => new Promise(() => {})));

    const client = world.newClient();
    const producer = new Producer(client);
    const delivery = await world.finish(producer.prepare(TOPIC, [{ partition: 0, value: '0' }]));
    machine.flushMs = 300;
    const sent = producer.deliver(delivery, { acks: -1 });
    await world.until('the record is being flushed', () => partition.log.logEndOffset === 1, SOON_MS);
    await world.run(10);
    machine.flushMs = 1;

    const partitions = [{ partitionIndex: 0, replicas: replicas.slice(0, 1 + kept) }];
    const any = await world.finish(client.any());
    await world.finish(any.send(api.alterPartitionReassignments, { topics: [{ name: TOPIC, partitions }] }));
    await world.until('the leader is between two epochs', () => !partition.leader.hasBegun, SOON_MS);
    return { world, partition, sent };
  }

  it('may acknowledge a record once that flush has committed it, and no earlier', async () => {
    const { world, sent } = await betweenEpochs(0);
    expect(() => world.losses.checkAcknowledged(PARTITION, 0)).toThrow('early acknowledgement');

    await world.settled('the send ends', sent, SOON_MS);
    expect(await sent).toMatchObject([{ error: null, offset: 0 }]);
    expect(() => world.losses.checkAcknowledged(PARTITION, 0)).not.toThrow();
  });

  it('is reported if it commits a record that an in-sync follower lacks', async () => {
    const { world, partition, sent } = await betweenEpochs(1);
    const { log } = partition;
    onTestFinished(
      replace(
        Leader.prototype,
        'advanceHighWatermark',
        (advance) =>
          function (this: Leader) {
            if (this.hasBegun || this !== partition.leader) return advance.call(this);
            log.updateHighWatermark(log.durableOffset);
            return true;
          },
      ),
    );
    await expect(world.settled('the send ends', sent, SOON_MS)).rejects.toThrow('of the in-sync replicas ends at 0');
  });
});
