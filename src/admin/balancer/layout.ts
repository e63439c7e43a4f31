/** What the balancer knows about a cluster, and what it answers. Both a client and a controller can supply it (ADR 0057). */
import type { TopicPartition } from '../../../protocol/topic-partition.ts';

export interface BrokerLayout {
  readonly id: number;
  /** A broker without a rack is a rack of its own. */
  readonly rack: string | null;
  /** Only a broker that is `up` gets replicas. One that is `down` keeps its replicas, one that is `leaving` loses all. */
  readonly state: 'up' | 'down' | 'leaving';
  /**
   * Whether no new list of replicas may name it, as for a cordoned broker. Its partitions stay as they are. A partition that
   * has to move leaves this broker, too.
   */
  readonly isClosed?: boolean;
  /** What it may still receive. Default: any amount. */
  readonly roomBytes?: number;
}

export interface PartitionLayout extends TopicPartition {
  /** The first is the preferred leader. */
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  /** −1 if there is none. */
  readonly leader: number;
  /** The size of one replica. */
  readonly bytes: number;
  /** The bytes that are written to one replica in a second. */
  readonly traffic: number;
  /** Whether a reassignment is in progress. `replicas` is its target then. */
  readonly isMoving: boolean;
  /** Whether it has moved lately. It then moves only away from a leaving broker. */
  readonly isResting?: boolean;
}

export interface Layout {
  /** Brokers that have replicas and are missing here count as down. */
  readonly brokers: readonly BrokerLayout[];
  readonly partitions: readonly PartitionLayout[];
}

export type Reason = 'leaving' | 'racks' | 'replicas' | 'bytes' | 'traffic' | 'leaders';

export const REASONS: Readonly<Record<Reason, string>> = {
  leaving: 'its broker leaves',
  racks: 'replicas share a rack',
  replicas: 'uneven replicas',
  bytes: 'uneven bytes',
  traffic: 'uneven traffic',
  leaders: 'uneven leaders',
};

export interface Move extends TopicPartition {
  readonly from: readonly number[];
  /** As many as `from`. The first is to lead. Equal to `from` if only an election is needed. */
  readonly to: readonly number[];
  /** What the new replicas have to copy together. */
  readonly bytes: number;
  /** The first goal that needed the move. */
  readonly reason: Reason;
}

/** The search for a plan. It yields after each step, so that a broker can serve its clients in between. */
export type Search<T = Plan> = Generator<void, T>;

export interface Plan {
  /** At most one for each partition. */
  readonly moves: readonly Move[];
  /** Partitions that keep a replica on a leaving broker. */
  readonly stuck: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly why: 'no leader' | 'moving' | 'too few brokers' | 'no room';
  }[];
}
