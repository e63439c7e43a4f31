/**
 * Simulates a cluster with tiered topics. Segments are tiny and are deleted from the local disk right after they are
 * uploaded. Faults are also injected into the remote store.
 */
import { batches, records } from '../../../protocol/records/batch.ts';
import { decodeRemoteRecord, type SegmentState } from '../../../src/broker/tier/metadata/records.ts';
import { RemoteLog } from '../../../src/broker/tier/partitions/remote-log.ts';
import { REMOTE_METADATA_TOPIC } from '../../../src/common/config/system-topics.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import type { StoreFaults } from '../../support/simulated-store.ts';
import { type BrokerCluster, durabilityOf, imageOf, type Node } from '../broker-cluster.ts';
import { bytesOf } from '../cluster/replica-watch.ts';
import { type ClusterRun, runCluster, SETTINGS, type Variant } from '../cluster/run-cluster.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';
import { TIER_SETTINGS } from './tiered-cluster.ts';

const CALM_MS = 30_000;

const tiered: Variant = {
  settings: {
    ...SETTINGS,
    ...TIER_SETTINGS,
    'log.roll.ms': '300',
    'log.local.retention.bytes': '1',
    'log.segment.delete.delay.ms': '100',
    'remote.log.manager.task.interval.ms': '1000',
    'remote.log.manager.task.retry.backoff.ms': '50',
    'remote.log.manager.task.retry.backoff.max.ms': '500',
  },

  prepare: (world) =>
    world.until(
      'the topic for remote metadata exists',
      () => world.nodes.every((node) => imageOf(node).topicsByName.has(REMOTE_METADATA_TOPIC)),
      CALM_MS,
    ),

  trouble(world) {
    const faults: Partial<StoreFaults>[] = [
      {},
      {},
      { latencyMs: world.between([20, 500]) },
      { capacityBytes: 0 },
      { unreachable: true },
      { lostBefore: 0.2, lostAfter: 0.2 },
    ];
    const fault = world.pick(faults)!;
    world.tell(`the store has ${JSON.stringify(fault)}`);
    world.store.heal();
    Object.assign(world.store.faults, fault);
  },

  watch(world, node) {
    const checked = new Map<string, number>();
    node.broker.replicas.onPartitionChange(({ name, topicPartition, log }) => {
      if (log.localStartOffset === (checked.get(name) ?? 0) || log.config.tiering === null) return;
      checked.set(name, log.localStartOffset);
      const { nextOffset } = storedBefore(world, topicPartition, log.localStartOffset);
      if (nextOffset >= log.localStartOffset) return;
      const lost = `the store lacks offset ${nextOffset}`;
      world.fail(new Violation(`broker ${node.id} has ${name} only from ${log.localStartOffset} on, and ${lost}`));
    });
  },

  /** Returns both the remote and the local records. */
  bytesOf(world, { broker, machine }, name) {
    const local = bytesOf(machine.disk, name);
    const log = [...broker.replicas.all()].find((partition) => partition.name === name)?.log;
    if (local === undefined || log === undefined || log.config.tiering === null) return local;
    if (log.logStartOffset > 0) throw new Violation(`${name} begins at ${log.logStartOffset}, though nothing expires`);
    const [first] = batches(local);
    const { bytes } = storedBefore(world, log.topicPartition, first?.baseOffset ?? log.logEndOffset);
    return Buffer.concat([...bytes, local]);
  },

  async settle(world, mayHang) {
    let open: string[] = [];
    const isSettled = (): boolean => {
      open = unfinished(world, mayHang);
      return open.length === 0;
    };
    for (let waitedMs = 0; !isSettled(); waitedMs += 500) {
      if (waitedMs > CALM_MS) throw new Violation(`tiering does not finish: ${open.join('; ')}`);
      await world.run(500);
    }
  },
};

export async function runTieredCluster(seed: number, troubleMs?: number): Promise<ClusterRun> {
  return runCluster(seed, troubleMs, { ...tiered, settings: { ...tiered.settings, ...durabilityOf(seed) } });
}

/**
 * Returns the contiguous batches, starting at offset 0, that are in fully uploaded segments. Reads the store directly,
 * ignoring the remote log metadata.
 */
function storedBefore(
  { store }: BrokerCluster,
  { topic, partition }: { topic: string; partition: number },
  end: number,
) {
  const byOffset = new Map<number, { readonly bytes: Buffer; readonly nextOffset: number }>();
  for (const [key, object] of store.objects) {
    if (!key.startsWith(`${topic}-`) || !key.includes(`/${partition}/`) || !key.endsWith('.log')) continue;
    if (!store.objects.has(key.replace(/log$/, 'rsm-manifest'))) continue;
    for (const batch of batches(object)) {
      byOffset.set(batch.baseOffset, { bytes: batch.bytes(), nextOffset: batch.nextOffset });
    }
  }
  const bytes: Buffer[] = [];
  let nextOffset = 0;
  for (let batch = byOffset.get(0); batch !== undefined && nextOffset < end; batch = byOffset.get(nextOffset)) {
    bytes.push(batch.bytes);
    ({ nextOffset } = batch);
  }
  return { bytes, nextOffset };
}

/**
 * Lists the unfinished tiering work: sealed segments that are still on leaders' disks, copies that are neither finished
 * nor abandoned, and orphaned objects.
 */
function unfinished(world: BrokerCluster, mayHang: readonly string[]): string[] {
  const found: string[] = [];
  const states = new Map<string, SegmentState>();
  for (const node of world.nodes) {
    for (const { name, log, isLeader, topicPartition } of node.broker.replicas.all()) {
      if (!isLeader) continue;
      if (topicPartition.topic === REMOTE_METADATA_TOPIC) readStates(node, name, states);
      if (log.config.tiering === null) continue;
      // As in Kafka, records at or above the last stable offset must not be uploaded.
      const limit = mayHang.includes(name) ? log.lastStableOffset : Number.POSITIVE_INFINITY;
      const sealed = log.tiered.sealedFrom(0).filter(({ nextOffset }) => nextOffset <= limit);
      // Size-based retention does not delete the most recent records, even if they are in a sealed segment.
      const end = log.logEndOffset;
      const isKept = sealed[0]?.nextOffset === end && storedBefore(world, topicPartition, end).nextOffset >= end;
      if (sealed.length > 0 && !isKept) found.push(`${name} has ${log.segmentCount} segments`);
    }
  }
  for (const [id, state] of states) if (state === 'copyStarted') found.push(`the copy of ${id} has not ended`);
  for (const key of world.store.objects.keys()) {
    const state = states.get(/\/\d{20}-(.+)\.[\w-]+$/.exec(key)![1]!);
    if (state !== 'copyFinished' && state !== 'deleteStarted') found.push(`${key} is an orphan`);
  }
  return found;
}

const ORDER: readonly SegmentState[] = ['copyStarted', 'copyFinished', 'deleteStarted', 'deleteFinished'];

function readStates({ machine }: Node, partition: string, states: Map<string, SegmentState>): void {
  for (const batch of batches(bytesOf(machine.disk, partition)!)) {
    for (const { value: bytes } of records(batch)) {
      const { type, value } = decodeRemoteRecord(bytes!);
      if (type === 'partitionDeletion') continue;
      const before = states.get(value.id) ?? 'copyStarted';
      if (ORDER.indexOf(value.state) >= ORDER.indexOf(before)) states.set(value.id, value.state);
    }
  }
}

export const plantedTierBugs = {
  /** This bug affects only followers, so leaders still copy their segments. */
  'local segments are deleted when their copy has only started': {
    run: runTieredCluster,
    violation: /the store lacks offset/,
    plant: () =>
      replace(
        RemoteLog.prototype,
        'copiedUntil',
        (copiedUntil) =>
          function (this: RemoteLog, from) {
            const until = copiedUntil.call(this, from);
            const started = this.all.find(({ startOffset, endOffset }) => startOffset <= until && until <= endOffset);
            return started === undefined || this.partition.isLeader ? until : started.endOffset + 1;
          },
      ),
  },

  'reads from the store forget aborted transactions': {
    run: runTieredCluster,
    violation: /aborted read/,
    plant: () =>
      replace(
        RemoteLog.prototype,
        'read',
        (read) =>
          async function (this: RemoteLog, from, limits) {
            const data = await read.call(this, from, limits);
            return { ...data, abortedTransactions: data.abortedTransactions && [] };
          },
      ),
  },
} satisfies PlantedBugs;
