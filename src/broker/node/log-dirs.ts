/**
 * Keeps the metadata informed about log dirs: which ones failed, and which one contains each replica. After a failure
 * the controller moves the leadership of affected partitions. If the dir of the metadata or all dirs fail, the broker
 * stops. Kafka's `LogDirFailureHandler` and `AssignmentsManager`.
 */

import type { Clock } from '../../common/platform/clock.ts';
import { diskAdvice } from '../../common/platform/files/disk-advice.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { BrokerLifecycle } from '../metadata/broker-lifecycle.ts';
import type { AssignedReplica, ReplicaAssignment } from '../metadata/controller-requests.ts';
import { METADATA_VERSION, MetadataVersion } from '../metadata/features.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { ControllerChannel } from './controller/controller-channel.ts';

export interface LogDirsOptions {
  readonly nodeId: number;
  readonly image: () => MetadataImage;
  readonly life: Pick<BrokerLifecycle, 'epoch' | 'reportOfflineDirectories'>;
  readonly controller: Pick<ControllerChannel, 'assignReplicasToDirs'>;
  readonly metadataLogDir: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** `log.dir.failure.timeout.ms`: how long the controller may be unaware of a failed dir. */
  readonly failureTimeoutMs: number;
  readonly onFatal: (failure: Error) => void;
}

/** No log dir is usable. The message says what to do. */
export class LogDirsFailedError extends Error {
  readonly code = 'LOG_DIRS_FAILED';
  override readonly name = 'LogDirsFailedError';
}

function whatToDo(cause: unknown, directory: string): string {
  return `${diskAdvice(cause, directory) ?? 'repair the disk'}; then start the broker again`;
}

/**
 * The usable dirs if some have `failed`.
 * @throws LogDirsFailedError if none is left, or if the dir of the metadata failed
 */
export function usableLogDirs(
  { logDirs, metadataLogDir }: Pick<BrokerConfig, 'logDirs' | 'metadataLogDir'>,
  failed: ReadonlyMap<string, Error>,
  logger: Logger,
): string[] {
  for (const [directory, err] of failed) {
    if (directory === metadataLogDir || failed.size === logDirs.length) {
      const message = `the log dir ${directory} cannot be used: ${err.message}; ${whatToDo(err, directory)}`;
      throw new LogDirsFailedError(message, { cause: err });
    }
    logger.error(
      { directory, err },
      `a log dir cannot be used, its partitions are offline; ${whatToDo(err, directory)}`,
    );
  }
  return logDirs.filter((directory) => !failed.has(directory));
}

export class LogDirs {
  readonly #options: LogDirsOptions;
  /** Reported after the broker is registered. */
  readonly #misplaced = new Map<string, ReplicaAssignment>();
  #logs: LogManager | undefined;
  #replicas: ReplicaManager | undefined;
  #isRegistered = false;
  #isTelling = false;

  constructor(options: LogDirsOptions) {
    this.#options = options;
  }

  /** Observes the dirs after loading and returns the usable ones. Throws if the broker cannot work with them. */
  watch(logs: LogManager, replicas: ReplicaManager): string[] {
    this.#logs = logs;
    this.#replicas = replicas;
    const online = logs.directories().flatMap(({ path, isOffline }) => (isOffline ? [] : [path]));
    const failure = this.#fatal(logs);
    if (failure !== undefined) throw failure;
    return online;
  }

  /** The broker is registered with the dirs that were usable at that time. */
  registered(): void {
    this.#isRegistered = true;
    this.#tellFailures();
    this.#tellPlaces();
  }

  /** A log dir failed. */
  failed(cause?: unknown): void {
    if (this.#logs === undefined) return;
    this.#replicas?.onDirectoryFailure();
    const failure = this.#fatal(this.#logs, cause);
    if (failure !== undefined) this.#options.onFatal(failure);
    else this.#tellFailures();
  }

  /** A replica is in another dir than the metadata says. */
  misplaced(replica: ReplicaAssignment): void {
    this.#misplaced.set(`${replica.topicId}-${replica.partition}`, replica);
    this.#tellPlaces();
  }

  /** Stores a replica's dir in the metadata. Rejects on failure, unless the topic was deleted meanwhile. */
  async assign(replica: ReplicaAssignment): Promise<void> {
    const [response] = await this.#assign([replica]);
    const error = response?.error ?? null;
    if (error !== null && error.error !== 'UNKNOWN_TOPIC_ID') throw error;
  }

  #assign(assignments: readonly ReplicaAssignment[]): Promise<AssignedReplica[]> {
    const { nodeId, life, controller } = this.#options;
    return controller.assignReplicasToDirs({ brokerId: nodeId, brokerEpoch: life.epoch, assignments });
  }

  #fatal(logs: LogManager, cause?: unknown): Error | undefined {
    const { metadataLogDir } = this.#options;
    const failed = logs.directories().filter(({ isOffline }) => isOffline);
    if (failed.some(({ path }) => path === metadataLogDir)) {
      return new LogDirsFailedError(
        `the log dir ${metadataLogDir} failed, which holds the metadata log; ${whatToDo(cause, metadataLogDir)}`,
        { cause },
      );
    }
    if (failed.length < logs.directories().length) return undefined;
    return new LogDirsFailedError(`all log dirs failed; ${whatToDo(cause, failed.at(-1)!.path)}`, { cause });
  }

  #tellFailures(): void {
    const { life, clock, logger, failureTimeoutMs, onFatal } = this.#options;
    const failed = this.#logs?.directories().flatMap(({ path, isOffline }) => (isOffline ? [path] : [])) ?? [];
    if (!this.#isRegistered || failed.length === 0) return;
    const giveUp = (cause?: unknown): void =>
      onFatal(
        new LogDirsFailedError(
          `the controller could not be told that the log dirs ${failed.join(', ')} failed; the broker has to stop, ` +
            'so that other brokers can lead their partitions',
          { cause },
        ),
      );
    const timer = clock.after(failureTimeoutMs, giveUp);
    life
      .reportOfflineDirectories(failed)
      .then(() => logger.warn({ directories: failed }, 'the partitions of failed log dirs are offline on this broker'))
      .catch(giveUp)
      .finally(() => timer.cancel());
  }

  /** Sends one request at a time, for all replicas that were added meanwhile. */
  async #tellPlaces(): Promise<void> {
    const { image, logger } = this.#options;
    if (!this.#isRegistered || this.#isTelling || this.#misplaced.size === 0) return;
    // Metadata before 3.7 does not contain dirs. They are reported at the first start after the upgrade.
    if ((image().features.get(METADATA_VERSION) ?? 0) < MetadataVersion.DIRECTORY_ASSIGNMENT) {
      this.#misplaced.clear();
      return;
    }
    this.#isTelling = true;
    try {
      while (this.#misplaced.size > 0) {
        const assignments = [...this.#misplaced.values()];
        this.#misplaced.clear();
        for (const { error, topicId, partition } of await this.#assign(assignments)) {
          if (error !== null)
            logger.warn(
              { err: error, topicId, partition },
              'the controller refused to record the log dir of a replica',
            );
        }
      }
    } catch (err) {
      logger.error(
        { err },
        'reporting the log dirs of replicas to the controller failed; the next start reports them again',
      );
    } finally {
      this.#isTelling = false;
    }
  }
}
