import type { MirrorDefinition } from '../../../admin/mirror/definition.ts';
import type { Cluster } from '../../../client/cluster.ts';
import type { MetadataNode } from '../../metadata/metadata-node.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { BrokerPorts } from '../ports.ts';

export interface MirrorPorts extends BrokerPorts {
  readonly metadata: MetadataNode;
  readonly replicas: ReplicaManager;
}

/** The source of a mirror, with a client for it. */
export interface MirrorSource {
  readonly definition: MirrorDefinition;
  readonly cluster: Cluster;
}
