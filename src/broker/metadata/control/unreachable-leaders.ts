/**
 * Transfers partition leadership away from brokers that still send heartbeats to the controller but cannot be reached
 * by their followers (ADR 0034).
 */
import type { ControllerConfig } from '../controller-config.ts';
import type { MetadataImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { RecordWriter } from './decision.ts';
import { partitionsWhere } from './leader-and-isr.ts';
import { partitionChange } from './partition-change.ts';
import { partitionSituation } from './partition-situation.ts';

/** Maps the ID of each broker that was reported as unreachable to the IDs of the brokers that reported it. */
export type UnreachableReports = ReadonlyMap<number, readonly number[]>;

/**
 * At least two brokers must report a leader as unreachable. With only one report, the network problem could just as
 * well be on the reporting broker's side.
 */
const MIN_REPORTERS = 2;

/**
 * Returns the brokers that are considered unreachable. A broker is unreachable if the brokers that report it outnumber
 * its in-sync followers that report no problem.
 */
export function unreachableBrokers(state: MetadataImage, reports: UnreachableReports): Set<number> {
  const unreachable = new Set<number>();
  for (const [brokerId, reporters] of reports) {
    if (reporters.length < MIN_REPORTERS) continue;
    const others = new Set<number>();
    for (const [, { isr }] of partitionsWhere(state, ({ leader }) => leader === brokerId)) {
      for (const id of isr) if (id !== brokerId && !reporters.includes(id)) others.add(id);
    }
    if (reporters.length > others.size) unreachable.add(brokerId);
  }
  return unreachable;
}

/**
 * Returns the records that move leadership off each unreachable broker, keyed by broker ID. The broker is also removed
 * from the ISR, and rejoins it if it is able to fetch. A partition keeps its leader unless another in-sync replica is
 * reachable.
 */
export function replaceUnreachableLeaders(
  state: MetadataImage,
  config: ControllerConfig,
  reports: UnreachableReports,
): Map<number, MetadataRecord[]> {
  const unreachable = unreachableBrokers(state, reports);
  // An isolated broker reports all other brokers as unreachable, so ignore its reports when choosing a new leader.
  const isReachable = (id: number): boolean =>
    !unreachable.has(id) && (reports.get(id) ?? []).every((reporter) => unreachable.has(reporter));
  const writer = new RecordWriter(state);
  const replaced = new Map<number, MetadataRecord[]>();
  for (const brokerId of unreachable) {
    const records: MetadataRecord[] = [];
    for (const [topic, partition] of partitionsWhere(state, ({ leader }) => leader === brokerId)) {
      const situation = partitionSituation(state, config, topic, partition);
      const isAcceptableLeader = (id: number): boolean => isReachable(id) && situation.isAcceptableLeader(id);
      if (!partition.isr.some(isAcceptableLeader)) continue;
      const targetIsr = partition.isr.filter((id) => id !== brokerId);
      const change = partitionChange({ ...situation, targetIsr, isAcceptableLeader, election: 'online' });
      // Check that the partition would still have a leader. The change may complete a reassignment that removes the
      // only replica that could become the leader.
      if (change?.leader !== undefined && change.leader >= 0) {
        records.push(writer.write('PartitionChangeRecord', change));
      }
    }
    if (records.length > 0) replaced.set(brokerId, records);
  }
  return replaced;
}
