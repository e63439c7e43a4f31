import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import type { Persister } from '../coordinator/share/persister.ts';
import type { ImagePorts } from '../metadata/image-ports.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import type { BrokerPorts } from '../ports.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';

export interface LagPorts extends ImagePorts, Pick<BrokerPorts, 'timeBudget' | 'buffers' | 'limits'> {
  readonly replicas: Pick<ReplicaManager, 'find' | 'all' | 'totalTraffic'>;
  readonly groups: Pick<GroupCoordinator, 'list' | 'positions' | 'fetchOffsets' | 'checkOffsets' | 'usage'>;
  readonly persister: Pick<Persister, 'readSummary'>;
  readonly brokerClient: Pick<BrokerClient, 'send'>;
}
