/**
 * Keeps a reassignment waiting while it would remove the last copy of a partition's oldest records. A replica can be in
 * sync without them (ADR 0161), so the brokers list such replicas in their heartbeats.
 */
import { isDeepStrictEqual } from 'node:util';
import { partitionKey } from '../../../../protocol/topic-partition.ts';
import type { ControllerConfig } from '../controller-config.ts';
import type { BrokerHeartbeatRequest } from '../controller-requests.ts';
import type { MetadataImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { RecordWriter } from './decision.ts';
import { partitionsWhere } from './leader-and-isr.ts';
import { partitionChange, type RemovalCheck } from './partition-change.ts';
import { partitionSituation } from './partition-situation.ts';

export class LastCopies {
  /** For each broker that has sent a heartbeat, the first offsets of its incomplete replicas, by `partitionKey`. */
  readonly #reports = new Map<number, ReadonlyMap<string, number>>();
  readonly #isEnabled: boolean;

  /** @param isEnabled if false, every replica may be removed, as in Kafka */
  constructor(isEnabled: boolean) {
    this.#isEnabled = isEnabled;
  }

  /** Call this when the controller becomes active, because another one has received the heartbeats meanwhile. */
  clear(): void {
    this.#reports.clear();
  }

  /** A broker that has not reported yet may have the only copy, and is not relied on to have one. */
  readonly mayRemove: RemovalCheck = (place, removed, inSync) => {
    if (!this.#isEnabled) return true;
    const key = partitionKey(place);
    const firstOffsetOn = (id: number): number => this.#reports.get(id)?.get(key) ?? 0;
    const neededOffset = Math.min(...removed.map(firstOffsetOn));
    return inSync.some((id) => this.#reports.has(id) && firstOffsetOn(id) <= neededOffset);
  };

  /** Stores a heartbeat's report, and returns the records that complete the reassignments that have waited for it. */
  heartbeat(state: MetadataImage, config: ControllerConfig, request: BrokerHeartbeatRequest): MetadataRecord[] {
    const { brokerId, missingHeads = [] } = request;
    const report = new Map(missingHeads.map((head) => [partitionKey(head), head.firstOffset]));
    if (isDeepStrictEqual(report, this.#reports.get(brokerId))) return [];
    this.#reports.set(brokerId, report);

    const { mayRemove } = this;
    const writer = new RecordWriter(state);
    const records: MetadataRecord[] = [];
    for (const [topic, partition] of partitionsWhere(state, ({ removingReplicas }) => removingReplicas.length > 0)) {
      const change = partitionChange({ ...partitionSituation(state, config, topic, partition), mayRemove });
      if (change?.replicas !== undefined) records.push(writer.write('PartitionChangeRecord', change));
    }
    return records;
  }
}
