/**
 * Unclean recovery (KIP-966). When no replica is known to have all committed records, the controller waits until every
 * replica has reported where its log ends, and then elects the replica with the most complete log (ADR 0089).
 */
import { NO_LEADER } from '../../../../protocol/constants.ts';
import { partitionKey, partitionName } from '../../../../protocol/topic-partition.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { ControllerConfig } from '../controller-config.ts';
import type { BrokerHeartbeatRequest } from '../controller-requests.ts';
import type { MetadataImage, PartitionRegistration } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import type { LogEnd } from '../log-ends.ts';
import { RecordWriter } from './decision.ts';
import { partitionsWhere } from './leader-and-isr.ts';
import { partitionChange } from './partition-change.ts';
import { hasDirectory, isActive, partitionSituation } from './partition-situation.ts';

interface Report {
  readonly brokerEpoch: number;
  /**
   * Where each of the broker's logs ends, keyed by `partitionKey`. Undefined for a broker that never reports this, such
   * as an Apache Kafka broker.
   */
  readonly ends: ReadonlyMap<string, LogEnd> | undefined;
}

interface Candidate extends LogEnd {
  readonly brokerId: number;
}

/**
 * Collects the brokers' reports of where their logs end. The reports need not be persisted, because each broker repeats
 * its report in every heartbeat.
 */
export class UncleanRecovery {
  readonly #reports = new Map<number, Report>();
  /** The names of the partitions for which `takeHarmless` is true. */
  readonly #harmless = new Set<string>();
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Stores the log end offsets that a heartbeat reports. */
  note({ brokerId, brokerEpoch, logEnds }: BrokerHeartbeatRequest): void {
    const ends = logEnds && new Map(logEnds.map((end) => [partitionKey(end), end]));
    this.#reports.set(brokerId, { brokerEpoch, ends });
  }

  /** Returns the records for the leader elections that can take place after a heartbeat. */
  heartbeat(state: MetadataImage, config: ControllerConfig, request: BrokerHeartbeatRequest): MetadataRecord[] {
    const { brokerId, logEnds } = request;
    if (logEnds?.length === 0) return [];
    const writer = new RecordWriter(state);
    const records: MetadataRecord[] = [];
    const needsRecovery = ({ isr, elr, replicas }: PartitionRegistration): boolean =>
      isr.length === 0 && elr.length === 0 && replicas.includes(brokerId);
    for (const [topic, partition] of partitionsWhere(state, needsRecovery)) {
      const candidates = this.#candidates(state, topic.id, partition);
      const uncleanLeader = this.#choose(state, partition, candidates);
      if (uncleanLeader === undefined || !canLead(state, uncleanLeader, partition)) continue;
      const change = partitionChange({ ...partitionSituation(state, config, topic, partition), uncleanLeader });
      if (change === undefined) continue;
      records.push(writer.write('PartitionChangeRecord', change));
      const name = partitionName({ topic: topic.name, partition: partition.partition });
      const isIntact = candidates.some((each) => each.brokerId === uncleanLeader && !each.isDamaged);
      if (isIntact && candidates.length === partition.replicas.length) this.#harmless.add(name);
      if (this.#harmless.has(name) || uncleanLeader === partition.lastKnownElr[0]) continue;
      this.#logger.warn(
        { partition: name, leader: uncleanLeader, logs: candidates },
        'no replica is known to be complete; electing the one with the most complete log',
      );
    }
    return this.markLossless(state, records);
  }

  /**
   * Marks the elections that lose nothing: the last leader is durable and undamaged, and the new one has all of its
   * records. They leave the partition's loss epoch alone (ADR 0345).
   */
  markLossless(state: MetadataImage, records: readonly MetadataRecord[]): MetadataRecord[] {
    return records.map((record) => {
      if (record.type !== 'PartitionChangeRecord') return record;
      const { topicId, partitionId, leader } = record.value;
      const partition = state.topicsById.get(topicId)?.partitions.get(partitionId);
      if (partition?.leader !== NO_LEADER || partition.elr.includes(leader)) return record;

      const candidates = this.#candidates(state, topicId, partition);
      const last = candidates.find(({ brokerId }) => brokerId === (partition.isr[0] ?? partition.lastKnownElr[0]));
      const next = candidates.find(({ brokerId }) => brokerId === leader);
      if (!last?.isDurable || next?.lastEpoch !== last.lastEpoch || next.endOffset < last.endOffset) return record;
      return new RecordWriter(state).write('PartitionChangeRecord', { ...record.value, isLossless: true });
    });
  }

  /**
   * Whether the partition's latest unclean election has compared all replicas, and chosen an intact log. Such an election
   * loses nothing itself, and a replica that has lost records reports that. Call this once per election.
   */
  takeHarmless(name: string): boolean {
    return this.#harmless.delete(name);
  }

  /**
   * For a forced election, returns the replica with the most complete log among those that can become the leader now.
   * Returns undefined if the logs cannot be compared.
   */
  bestAvailable(state: MetadataImage, topicId: string, partition: PartitionRegistration): number | undefined {
    if (!this.#canCompare(partition)) return undefined;
    const available = this.#candidates(state, topicId, partition).filter(({ brokerId }) =>
      canLead(state, brokerId, partition),
    );
    return mostComplete(available, partition)[0];
  }

  #choose(
    state: MetadataImage,
    partition: PartitionRegistration,
    candidates: readonly Candidate[],
  ): number | undefined {
    if (!this.#canCompare(partition)) return partition.lastKnownElr[0];
    // Wait for a report from every replica, since any of them may hold the only copy of a record. Replicas on
    // unregistered brokers are considered lost and are not waited for.
    if (candidates.length < partition.replicas.filter((id) => state.brokers.has(id)).length) return undefined;
    return mostComplete(candidates, partition).find((id) => canLead(state, id, partition));
  }

  #canCompare({ replicas }: PartitionRegistration): boolean {
    return replicas.every((id) => !this.#reports.has(id) || this.#reports.get(id)?.ends !== undefined);
  }

  /**
   * Returns the replicas whose reports match the current broker epoch and leader epoch. The last known leader is listed
   * first.
   */
  #candidates(state: MetadataImage, topicId: string, partition: PartitionRegistration): Candidate[] {
    const { replicas, lastKnownElr, leaderEpoch } = partition;
    const ordered = new Set([...lastKnownElr.filter((id) => replicas.includes(id)), ...replicas]);
    return [...ordered].flatMap((brokerId) => {
      const report = this.#reports.get(brokerId);
      const end = report?.ends?.get(partitionKey({ topicId, partition: partition.partition }));
      if (end?.leaderEpoch !== leaderEpoch || report?.brokerEpoch !== state.brokers.get(brokerId)?.epoch) return [];
      return [{ brokerId, ...end }];
    });
  }
}

function canLead(state: MetadataImage, brokerId: number, partition: PartitionRegistration): boolean {
  return isActive(state, brokerId) && hasDirectory(state, brokerId, partition);
}

/**
 * Whether a replica's log has diverged from the last leader's: at some offset, the replica has a later leader epoch
 * than that leader does. The last leader had all committed records, so the replica's records from that offset onward
 * were never committed.
 */
function hasDiverged({ epochs }: Candidate, { lastEpoch, endOffset }: Candidate): boolean {
  return lastEpoch >= 0 && epochs.some(({ epoch, startOffset }) => epoch > lastEpoch && startOffset < endOffset);
}

/**
 * Returns the brokers with the most complete logs: those that end in the latest leader epoch, and at the highest offset
 * within that epoch. Among those, intact logs are preferred.
 */
function mostComplete(all: readonly Candidate[], { lastKnownElr }: PartitionRegistration): number[] {
  const lastLeader = all.find(({ brokerId }) => brokerId === lastKnownElr[0]);
  const candidates = all.filter((each) => lastLeader === undefined || !hasDiverged(each, lastLeader));
  // If retention has deleted all of a log's records, the log has no leader epoch. It still proves that all offsets
  // below its end offset were committed.
  const committed = Math.max(0, ...candidates.map(({ lastEpoch, endOffset }) => (lastEpoch < 0 ? endOffset : 0)));
  const compare = (a: Candidate, b: Candidate): number =>
    b.lastEpoch - a.lastEpoch || b.endOffset - a.endOffset || Number(a.isDamaged) - Number(b.isDamaged);
  const sorted = candidates.filter(({ endOffset }) => endOffset >= committed).sort(compare);
  return sorted.filter((each) => compare(each, sorted[0]!) === 0).map(({ brokerId }) => brokerId);
}
