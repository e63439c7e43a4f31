import type { KafkaError } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Random } from '../../common/platform/random.ts';
import type { Executor } from '../../common/platform/workers/executor.ts';
import type { DiskWrites } from './appends/disk-writes.ts';
import type { DiskSpace } from './directories/disk-space.ts';
import type { LogConfig } from './log-config.ts';
import type { IndexCache } from './segments/index-cache.ts';
import type { OpenFiles } from './segments/open-files.ts';
import type { TailBudget } from './tail-cache.ts';

/** The settings and services of a log. */
export interface LogOptions {
  readonly directory: string;
  readonly topicPartition: TopicPartition;
  readonly topicId: string;
  readonly config: LogConfig;
  readonly fs: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly random?: Random;
  /** Decompresses and compresses large batches. Default: the event loop. */
  readonly executor?: Executor;
  /** All records below it are on disk. 0 checks the whole log, unless it was closed cleanly. */
  readonly recoveryPoint?: number;
  readonly logStartOffset?: number;
  /** The log must reach at least this offset. If a batch below it is damaged, the log is refused instead of cut. */
  readonly committedOffset?: number;
  readonly wasCleanlyClosed?: boolean;
  /** Whether everything that was ever written to the log is there: neither power nor disk failed since. */
  readonly keptWrites?: boolean;
  /** Refuses a log with a damaged batch before valid ones, instead of serving the others. */
  readonly refusesDamage?: boolean;
  /** Whether the log was ever compacted. Its offsets then have gaps, whatever its policy is now. */
  readonly wasCompacted?: boolean;
  /** Called before a truncation. Resolves when the stored cleaner offset, recovery point and log start are at most these. */
  readonly onTruncation?: (lastSegmentOffset: number, recoveryPoint: number, logStartOffset: number) => Promise<void>;
  /** The directory was just created. */
  readonly isNew?: boolean;
  /** `producer.id.expiration.ms` */
  readonly producerIdExpirationMs?: number;
  /** Shared by all logs of a broker. */
  readonly tailBudget?: TailBudget;
  readonly indexCache?: IndexCache;
  readonly openFiles?: OpenFiles;
  readonly writes?: DiskWrites;
  /** Refuses records when the disk is nearly full. Default: the log may fill the disk. */
  readonly room?: DiskSpace | undefined;
  /** Called once when the disk fails. The log refuses everything from then on. */
  readonly onStorageFailure?: (error: KafkaError) => void;
}

/** The default of `producer.id.expiration.ms`. */
export const DEFAULT_PRODUCER_ID_EXPIRATION_MS = 24 * 60 * 60 * 1000;
