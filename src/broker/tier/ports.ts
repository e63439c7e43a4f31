import type { Semaphore } from '../../common/async/semaphore.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Random } from '../../common/platform/random.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { SegmentRepair } from '../replication/segment-repair.ts';
import type { MetadataTopic } from './metadata-topic.ts';
import type { SegmentStorage } from './objects/segment-storage.ts';
import type { RemoteReads } from './remote-reads.ts';
import type { SegmentDeletion } from './segment-deletion.ts';
import type { StorePresence } from './store-presence.ts';

/** The dependencies shared by a broker's tiered partitions. */
export interface TierPorts {
  readonly nodeId: number;
  readonly clock: Clock;
  /** The clock used to decide which segments have expired. */
  readonly expiryClock: Pick<Clock, 'now'>;
  readonly random: Random;
  readonly logger: Logger;
  /** The effective configuration. */
  readonly config: () => BrokerConfig;
  readonly storage: SegmentStorage;
  readonly metadata: MetadataTopic;
  readonly presence: StorePresence;
  readonly reads: RemoteReads;
  readonly deletion: SegmentDeletion;
  readonly repair: SegmentRepair;
  readonly uploads: Semaphore;
  /** Waits until the upload rate limit allows `bytes` more bytes to be sent. */
  readonly paceUpload: (bytes: number, signal: AbortSignal) => Promise<void>;
  /** Logs a failure, suppressing repeats of the same kind. */
  readonly warn: (kind: string, details: object, message: string) => void;
}

/** Counts a partition's remote operations since it became tiered on this broker. */
export class TierCounts {
  copyRequests = 0;
  copyErrors = 0;
  copyBytes = 0;
  fetchRequests = 0;
  fetchErrors = 0;
  fetchBytes = 0;
  deleteRequests = 0;
  deleteErrors = 0;
  buildStateRequests = 0;
  buildStateErrors = 0;
}
