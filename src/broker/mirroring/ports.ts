import type { MirrorDefinition } from '../../admin/mirror/definition.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { BrokerPorts } from '../ports.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';

export interface MirrorPorts extends BrokerPorts {
  readonly metadata: MetadataNode;
  readonly replicas: ReplicaManager;
}

/** A mirror's definition, together with a client for its source cluster. */
export interface MirrorSource {
  readonly definition: MirrorDefinition;
  readonly cluster: Cluster;
}
