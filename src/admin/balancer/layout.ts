/** The balancer's input and output types. Either a client or a controller can supply the layout (ADR 0057). */
import type { TopicPartition } from '../../../protocol/topic-partition.ts';

export interface BrokerLayout {
  readonly id: number;
  /** The broker's rack. A broker without a rack is treated as if it were alone in a rack of its own. */
  readonly rack: string | null;
  /** Only `up` brokers receive replicas. A `down` broker keeps its replicas; a `leaving` broker is drained. */
  readonly state: 'up' | 'down' | 'leaving';
  /**
   * Whether the broker is barred from new replicas, e.g. because it is cordoned. Its replicas stay in place unless
   * their partition must be reassigned for another reason.
   */
  readonly isClosed?: boolean;
  /** Disk space available for new replicas. Default: unlimited. */
  readonly availableBytes?: number;
}

export interface PartitionLayout extends TopicPartition {
  /** The first replica is the preferred leader. */
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  /** The broker ID of the leader, or −1 if the partition has no leader. */
  readonly leader: number;
  /** The size of one replica of the partition, in bytes. */
  readonly bytes: number;
  /** Write rate of a single replica, in bytes per second. */
  readonly traffic: number;
  /** Whether the partition is being reassigned. If so, `replicas` is the target assignment. */
  readonly isMoving: boolean;
  /**
   * Whether the partition was reassigned recently. If so, the balancer moves it again only if that is necessary to
   * drain a broker that is leaving the cluster.
   */
  readonly isResting?: boolean;
}

export interface Layout {
  /** A broker that hosts replicas but is not listed here is treated as down. */
  readonly brokers: readonly BrokerLayout[];
  readonly partitions: readonly PartitionLayout[];
}

export type Reason = 'leaving' | 'racks' | 'replicas' | 'bytes' | 'traffic' | 'leaders';

export const REASONS: Readonly<Record<Reason, string>> = {
  leaving: 'its broker is leaving',
  racks: 'replicas share a rack',
  replicas: 'uneven replicas',
  bytes: 'uneven bytes',
  traffic: 'uneven traffic',
  leaders: 'uneven leaders',
};

export interface Move extends TopicPartition {
  readonly from: readonly number[];
  /**
   * The target replicas, with the preferred leader first. The list has the same length as `from`, and is identical to
   * it if the move needs only a leader election.
   */
  readonly to: readonly number[];
  /** Total bytes that the new replicas must copy. */
  readonly bytes: number;
  /** The reason for the move. If several balancing goals required it, this is the first of them. */
  readonly reason: Reason;
}

/**
 * The computation of a plan, written as a generator. It yields after each step, so that the broker running it can keep
 * serving clients.
 */
export type Search<T = Plan> = Generator<void, T>;

export interface Plan {
  /** The planned moves. A plan contains at most one move per partition. */
  readonly moves: readonly Move[];
  /** The partitions whose replicas cannot all be moved off the brokers that are leaving the cluster. */
  readonly stuck: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly why: 'no leader' | 'moving' | 'too few brokers' | 'no room';
  }[];
}
