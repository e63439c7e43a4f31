import type { LocalClient } from '../../client/local/local-client.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import type { LagMonitor } from '../lag/lag-monitor.ts';
import type { MetadataImage, TopicImage } from '../metadata/image/image.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import type { QueueRetention } from '../peers/queues/queue-retention.ts';
import type { TransactionWatch } from '../peers/transaction-watch.ts';
import type { BrokerPorts } from '../ports.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { SharePartitions } from '../share/share-partitions.ts';

/** The parts of the broker that diagnostics depend on. All are read-only, except for `groups.leave` and `lag.observeWith`. */
export interface DiagnosticsPorts extends Pick<BrokerPorts, 'config' | 'timeBudget' | 'loggers' | 'buffers'> {
  /** Real time, even in tests that advance the broker's clock: clients do not experience that jump. */
  readonly clock: Clock;
  readonly authorizer: Authorizer | null;
  readonly image: () => MetadataImage;
  readonly replicas: Pick<ReplicaManager, 'find' | 'all'>;
  readonly groups: Pick<GroupCoordinator, 'list' | 'describe' | 'describeConsumerGroup' | 'fetchOffsets' | 'leave'>;
  readonly shares: Pick<SharePartitions, 'groups' | 'ports'>;
  readonly queueRetention: Pick<QueueRetention, 'losses'>;
  readonly brokerClient: Pick<BrokerClient, 'send'>;
  readonly transactionWatch: Pick<TransactionWatch, 'hangsAt'>;
  readonly lag: Pick<LagMonitor, 'rising' | 'isLeftOver' | 'seenRecords' | 'observeWith'>;
  /** Opens an anonymous in-process client, which the caller closes. */
  readonly localClient: () => LocalClient;
}

/** Finds a topic that a request names either by name or by ID, depending on its version. */
export function topicOf(image: MetadataImage, name: string | undefined, topicId?: string): TopicImage | undefined {
  return name ? image.topicsByName.get(name) : image.topicsById.get(topicId ?? '');
}
