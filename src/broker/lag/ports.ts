import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import type { Persister } from '../coordinator/share/persister.ts';
import type { ImagePorts } from '../metadata/image-ports.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import type { BrokerPorts } from '../ports.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';

/** A partition in which a group's committed offset is missing (NaN), or points at deleted records. */
export interface PositionQuery {
  readonly groupId: string;
  readonly partition: TopicPartition & { readonly offset: number };
}

/** Where a member was seen to start or resume instead. */
export interface ObservedPosition {
  readonly offset: number;
  /** Whether it has committed nothing, and no longer fetches further records. */
  readonly isStuck: boolean;
}

/** Returns a result for each query, in the same order. Those that it has not observed are undefined. */
export type PositionObserver = (queries: readonly PositionQuery[]) => Promise<(ObservedPosition | undefined)[]>;

export interface LagPorts extends ImagePorts, Pick<BrokerPorts, 'timeBudget' | 'buffers' | 'limits'> {
  readonly replicas: Pick<ReplicaManager, 'find' | 'all' | 'totalTraffic'>;
  readonly groups: Pick<GroupCoordinator, 'list' | 'positions' | 'fetchOffsets' | 'checkOffsets' | 'usage'>;
  readonly persister: Pick<Persister, 'readSummary'>;
  readonly brokerClient: Pick<BrokerClient, 'send'>;
}
