/** Checks the replication invariants on running brokers, and checks the brokers' files at the end of a run. */
import { basename } from 'node:path';
import { KafkaError } from '../../../protocol/errors.ts';
import { type BatchView, batches } from '../../../protocol/records/batch.ts';
import type { Partition } from '../../../src/broker/replication/partition.ts';
import type { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { imageOf, LOG_DIR, type Node } from '../broker-cluster.ts';
import type { DurabilityWatch } from './durability-watch.ts';

export class ReplicaWatch {
  readonly #nodes: () => readonly Node[];
  readonly #durability: DurabilityWatch;
  /** The ID of the broker that led each partition in each leader epoch. */
  readonly #leaders = new Map<string, number>();

  /** @param nodes returns the nodes that are currently serving */
  constructor(nodes: () => readonly Node[], durability: DurabilityWatch) {
    this.#nodes = nodes;
    this.#durability = durability;
  }

  get elections(): number {
    return this.#leaders.size;
  }

  /**
   * Call this whenever the state of a partition changes on its leader. Throws a `Violation` if an invariant is broken.
   */
  check(leader: Node, partition: Partition): void {
    const { id } = leader;
    const { name, topicId, leaderEpoch, log } = partition;
    const key = `${topicId} ${name} ${leaderEpoch}`;
    const known = this.#leaders.get(key) ?? id;
    if (known !== id) throw new Violation(`brokers ${known} and ${id} both lead epoch ${leaderEpoch} of ${name}`);
    this.#leaders.set(key, id);
    const nodes = this.#nodes();
    const [newest] = nodes.map(imageOf).sort((a, b) => b.offset - a.offset);
    const registration = newest?.topicsById.get(topicId)?.partitions.get(partition.topicPartition.partition);
    // Skip the check while the metadata is stale: the leader learns of ISR changes before they are published.
    if (registration?.leaderEpoch !== leaderEpoch || registration.partitionEpoch < partition.partitionEpoch) return;
    for (const other of nodes) {
      const isEligible = registration.elr.includes(other.id);
      if (!isEligible && !registration.isr.includes(other.id)) continue;
      const replica = other.broker.replicas.find(partition.topicPartition.topic, partition.topicPartition.partition);
      if (replica === undefined || replica.topicId !== topicId) continue;
      if (replica.log.logEndOffset < log.highWatermark) {
        throw new Violation(
          `broker ${id} has committed ${name} up to ${log.highWatermark}, and broker ${other.id} of the ` +
            `${isEligible ? 'eligible' : 'in-sync'} replicas ends at ${replica.log.logEndOffset}`,
        );
      }
      this.#durability.checkCommitted(other, replica, log.highWatermark, leader);
    }
  }
}

/**
 * Returns the bytes of a partition's records as stored on the disk, or undefined if the disk does not contain the
 * partition.
 */
export function bytesOf({ startup }: MemoryFileSystem, partition: string): Buffer | undefined {
  const directory = `${LOG_DIR}/${partition}`;
  if (!startup.list(LOG_DIR).some(({ name }) => name === partition)) return undefined;
  const segments = startup.list(directory).filter(({ name }) => name.endsWith('.log'));
  return Buffer.concat(
    segments
      .map(({ name }) => name)
      .sort()
      .map((name) => startup.readFile(`${directory}/${name}`)!),
  );
}

/**
 * Returns the batches that precede the first corrupt one. If a log has not been recovered since a power failure, it may
 * end with a partially written batch.
 */
export function intactBatches(disk: MemoryFileSystem, partition: string): BatchView[] {
  const found: BatchView[] = [];
  try {
    for (const batch of batches(bytesOf(disk, partition) ?? Buffer.alloc(0))) {
      if (!batch.isValid()) break;
      found.push(batch);
    }
  } catch (failure) {
    if (!(failure instanceof KafkaError)) throw failure;
  }
  return found;
}

/**
 * Checks that each follower's log is a prefix of the leader's log, even if the follower is out of sync. Call this only
 * after the followers have had time to truncate.
 */
export function checkFollowers(nodes: readonly Node[]): void {
  for (const leader of nodes) {
    for (const { name, isLeader, log } of leader.broker.replicas.all()) {
      if (!isLeader) continue;
      const expected = intactBatches(leader.machine.disk, name);
      for (const follower of nodes) {
        const stray = intactBatches(follower.machine.disk, name).find(
          (batch) =>
            batch.baseOffset >= log.localStartOffset && !expected.some((each) => each.bytes().equals(batch.bytes())),
        );
        if (stray === undefined) continue;
        throw new Violation(
          `${name} differs: broker ${follower.id} has offset ${stray.baseOffset} of epoch ${stray.partitionLeaderEpoch}, ` +
            `and leader ${leader.id} does not`,
        );
      }
    }
  }
}

/** Checks that each broker has exactly its assigned partitions, and that in-sync replicas have identical records. */
export function checkDisks(
  nodes: readonly Node[],
  recordsOf = ({ machine }: Node, partition: string) => bytesOf(machine.disk, partition),
): void {
  const image = imageOf(nodes[0]!);
  const assigned = new Map<string, readonly number[]>();
  for (const { name, partitions } of image.topicsByName.values()) {
    for (const { partition, replicas } of partitions.values()) assigned.set(`${name}-${partition}`, replicas);
  }
  for (const { id, machine } of nodes) {
    for (const { name, isDirectory } of machine.disk.startup.list(LOG_DIR)) {
      const isPartition = isDirectory && /-\d+$/.test(name) && !name.startsWith('__cluster_metadata');
      // Ignore empty directories. A power failure can leave a new log's directory empty, in which case nothing proves
      // that the broker owns it (ADR 0068).
      if (
        isPartition &&
        !assigned.get(name)?.includes(id) &&
        machine.disk.startup.list(`${LOG_DIR}/${name}`).length > 0
      ) {
        throw new Violation(
          `broker ${id} still has ${basename(name)}, which belongs to ${assigned.get(name) ?? 'nobody'}`,
        );
      }
    }
  }
  for (const [partition, replicas] of assigned) {
    const [first, ...others] = nodes.filter(({ id }) => replicas.includes(id));
    const expected = recordsOf(first!, partition);
    for (const other of others) {
      const bytes = recordsOf(other, partition);
      if (bytes !== undefined && expected?.equals(bytes) === true) continue;
      throw new Violation(`${partition} differs: ${difference([first!.id, expected], [other.id, bytes])}`);
    }
  }
}

type Replica = readonly [brokerId: number, bytes: Buffer | undefined];

/** Describes the first batch at which two replicas differ. */
function difference(...replicas: readonly [Replica, Replica]): string {
  const [one, other] = replicas.map(([, bytes = Buffer.alloc(0)]) =>
    [...batches(bytes)].map(({ baseOffset, lastOffset, partitionLeaderEpoch, checksum }) =>
      JSON.stringify({ baseOffset, lastOffset, partitionLeaderEpoch, checksum }),
    ),
  );
  const at = one!.findIndex((batch, i) => batch !== other![i]);
  const place = at < 0 ? one!.length : at;
  return `broker ${replicas[0][0]} has ${one![place]}, and broker ${replicas[1][0]} has ${other![place]}`;
}
