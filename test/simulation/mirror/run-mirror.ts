/**
 * Simulates a mirror between two clusters that both suffer faults while clients use transactions and DeleteRecords. The
 * mirror is then promoted.
 */
// Preload this lazily imported module, because virtual time does not wait for imports.
import '../../../src/broker/mirroring/mirrors.ts';
import { allBatches, records } from '../../../protocol/records/batch.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { MirrorDefinition } from '../../../src/admin/mirror/definition.ts';
import { promoteMirror, startMirror } from '../../../src/admin/mirror/mirrors.ts';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { PartitionCopy } from '../../../src/broker/mirroring/partition-copy.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { commitOffsets, committedOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { TransactionalProducer } from '../../../src/client/transactions/transactional-producer.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { BrokerCluster, durabilityOf, imageOf } from '../broker-cluster.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';

const LONG_MS = 300_000;
const SETTINGS = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' };
const TIMEOUTS = { 'request.timeout.ms': '3000', 'socket.connection.setup.timeout.ms': '1000' };

/** A source cluster and a destination cluster. Node IDs start at 1 in the source, and at 4 in the destination. */
export class TwoClusters extends BrokerCluster {
  static async start(seed: number, size: number, settings: Readonly<Record<string, string>> = {}) {
    const world = new TwoClusters(seed);
    const open = async (first: number) => {
      const ids = Array.from({ length: size }, (_, at) => first + at);
      await world.boot(ids, ids, { ...SETTINGS, ...settings });
      return world.newClient({ ...TIMEOUTS, 'bootstrap.servers': ids.map((id) => `node${id}:9092`).join() });
    };
    const source = await open(1);
    const destination = await open(4);
    const servers = source.config.bootstrapServers.map(({ host, port }) => `${host}:${port}`).join();
    const definition: MirrorDefinition = {
      properties: { ...TIMEOUTS, 'bootstrap.servers': servers, 'sasl.password': 'top secret' },
      topics: [],
      excludedTopics: [],
      acls: 'mirrored' as const,
      schemasTopic: '_schemas',
      bytesPerSecond: null,
    };
    return { world, source, destination, definition };
  }

  override allKnow(ids: readonly number[]): boolean {
    const nodes = this.nodes.filter(({ id }) => ids.includes(id));
    return (
      nodes.length === ids.length &&
      nodes.every((node) => ids.every((id) => imageOf(node).brokers.get(id)?.fenced === false))
    );
  }

  /** Returns the logs of a partition's replicas in either the source or the destination cluster. */
  logs(side: 'source' | 'destination', { topic, partition }: TopicPartition): Log[] {
    const nodes = this.nodes.filter(({ id }) => id < 4 === (side === 'source'));
    return nodes.flatMap(({ broker }) => broker.replicas.find(topic, partition)?.log ?? []);
  }
}

export async function runMirror(seed: number): Promise<void> {
  const { world, source, destination, definition } = await TwoClusters.start(seed, 3, durabilityOf(seed));
  const finish = <T>(work: Promise<T>) => world.time.finish(work, LONG_MS);
  const partitions = [0, 1].map((partition) => ({ topic: 'orders', partition }));
  // Flush every message. Otherwise a power failure could truncate the source log, and the mirror would correctly stop.
  await finish(world.createTopic(world.nodes[0]!, 'orders', 3, { 'flush.messages': '1' }, 2));
  await finish(startMirror(destination, 'old', definition, { source }));
  let isRunning = true;
  const load = Promise.all(['a', 'b'].map((id) => transact(world, source, id, () => isRunning)));
  let deletion: Promise<number | undefined> | undefined;
  for (let round = 0; round < 12; round++) {
    await world.run(world.between([200, 2000]));
    world.trouble();
    const offset = Math.floor((world.logs('source', partitions[1]!)[0]?.highWatermark ?? 0) / 2);
    if (round === 6) {
      deletion = deleteRecords(source, [partitions[1]!], offset).then(
        () => undefined,
        () => offset,
      );
    }
  }
  isRunning = false;
  world.calm();
  await finish(load);
  const deleteUpTo = (partition: TopicPartition, offset: number) =>
    finish(source.retrying(() => deleteRecords(source, [partition], offset).catch(retriable(source, partition))));
  // A request that failed may have reached only a former leader, and the mirror. Repeat it, so that all replicas agree.
  const unconfirmed = await finish(deletion!);
  if (unconfirmed !== undefined) await deleteUpTo(partitions[1]!, unconfirmed);
  await deleteUpTo(partitions[0]!, 2);
  await finish(commitOffsets(source, 'readers', [{ ...partitions[0]!, offset: 3 }]));
  const promotion = promoteMirror(destination, 'old');
  promotion.catch(() => {});
  await world.run(world.between([0, 4000]));
  world.trouble();
  await finish(promotion);
  world.calm();
  await world.run(20_000);
  for (const partition of partitions) {
    const [original] = world.logs('source', partition);
    const expected = await finish(contentOf(original!));
    for (const log of world.logs('destination', partition)) {
      if (log.logStartOffset !== original!.logStartOffset) {
        throw new Violation(`the mirror starts at ${log.logStartOffset}, the source at ${original!.logStartOffset}`);
      }
      const found = await finish(contentOf(log));
      const at = expected.findIndex((line, index) => line !== found[index]);
      if (at >= 0) throw new Violation(`the mirror has ${found[at]} where the source has ${expected[at]}`);
      if (found.slice(expected.length).some((line) => !line.endsWith('marker 00000000'))) {
        throw new Violation('the mirror has extra records');
      }
      if (log.config.mirror !== null || log.lastStableOffset !== log.logEndOffset) {
        throw new Violation('the promotion is incomplete');
      }
    }
  }
  const offset = (await finish(committedOffsets(destination, 'readers', null))).get('orders-0')?.offset;
  if (offset !== 3) throw new Violation(`the group has offset ${offset} instead of 3`);
}

function retriable(cluster: Cluster, { topic, partition }: TopicPartition) {
  return (failure: unknown): never => {
    cluster.forgetLeader(topic, partition);
    throw failure;
  };
}

async function transact(world: TwoClusters, source: Cluster, id: string, isRunning: () => boolean): Promise<void> {
  const producer = new TransactionalProducer(id);
  for (let n = 0; isRunning(); n++) {
    const messages = [0, 0, 1].map((partition) => ({ partition, value: `${id}${n}` }));
    await producer
      .run(source, async (transaction) => {
        await transaction.send('orders', messages);
        await world.sleep(world.between([0, 400]));
        if (world.chance(0.3)) throw new Error('abort');
      })
      .catch(() => world.sleep(100));
  }
}

export async function contentOf(log: Log): Promise<string[]> {
  const lines: string[] = [];
  for (let offset = log.logStartOffset; offset < log.logEndOffset;) {
    const read = await log.read(offset, { maxBytes: 2 ** 20, minOneMessage: true, isolation: 'logEnd' });
    for (const batch of allBatches(Buffer.concat(read.records))) {
      for (const { offset: at, timestamp, key, value } of records(batch)) {
        if (at >= offset) {
          lines.push(`${at} ${timestamp} ${batch.isControl ? `marker ${key!.toString('hex')}` : value}`);
        }
      }
    }
    offset = read.nextOffset;
  }
  return lines;
}

export const plantedMirrorBugs: PlantedBugs = {
  'a mirror deletes one record more than its source': {
    plant: () =>
      replace(
        PartitionCopy.prototype,
        'take',
        (take) =>
          function (this: PartitionCopy, fetchOffset, fetched) {
            const logStartOffset = fetched.logStartOffset && fetched.logStartOffset + 1;
            return take.call(this, fetchOffset, { ...fetched, logStartOffset });
          },
      ),
    run: runMirror,
    violation: /the mirror starts at/,
  },
};
