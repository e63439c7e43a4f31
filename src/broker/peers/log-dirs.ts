import { KafkaError } from '../../../protocol/errors.ts';
import { retry } from '../../common/async/retry.ts';
import { diskAdvice } from '../../common/platform/files/disk-advice.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { BrokerLifecycle } from '../metadata/broker-lifecycle.ts';
import type { AssignedReplica, ReplicaAssignment } from '../metadata/controller-requests.ts';
import { METADATA_VERSION, MetadataVersion } from '../metadata/features.ts';
import type { ImagePorts } from '../metadata/image-ports.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { ControllerChannel } from './controller-channel.ts';

export interface LogDirsOptions extends ImagePorts {
  readonly life: Pick<BrokerLifecycle, 'epoch' | 'reportOfflineDirectories'>;
  readonly controller: Pick<ControllerChannel, 'assignReplicasToDirs'>;
  readonly metadataLogDir: string;
  /**
   * `log.dir.failure.timeout.ms`: the broker shuts down if it cannot report a directory failure to the controller
   * within this time.
   */
  readonly failureTimeoutMs: number;
  readonly onFatal: (failure: Error) => void;
}

/**
 * Thrown when the broker cannot run because of failed log directories. The error message explains how to fix the
 * problem.
 */
export class LogDirsFailedError extends Error {
  readonly code = 'LOG_DIRS_FAILED';
  override readonly name = 'LogDirsFailedError';
}

function whatToDo(cause: unknown, directory: string): string {
  return `${diskAdvice(cause, directory) ?? 'repair the disk'}; then start the broker again`;
}

/**
 * Returns the log directories that are not in `failed`.
 * @throws LogDirsFailedError if all directories have failed, or if the metadata log directory has failed
 */
export function usableLogDirs(
  { logDirs, metadataLogDir }: Pick<BrokerConfig, 'logDirs' | 'metadataLogDir'>,
  failed: ReadonlyMap<string, Error>,
  logger: Logger,
): string[] {
  for (const [directory, err] of failed) {
    if (directory === metadataLogDir || failed.size === logDirs.length) {
      const message = `the log directory ${directory} cannot be used: ${err.message}; ${whatToDo(err, directory)}`;
      throw new LogDirsFailedError(message, { cause: err });
    }
    logger.error(
      { directory, err },
      `a log directory cannot be used, so its partitions are offline; ${whatToDo(err, directory)}`,
    );
  }
  return logDirs.filter((directory) => !failed.has(directory));
}

/**
 * Reports log directory failures and replica-to-directory assignments to the controller. After a failure, the
 * controller moves leadership of the affected partitions. If the metadata log directory or all directories fail, the
 * broker shuts down. Corresponds to Kafka's `LogDirFailureHandler` and `AssignmentsManager`.
 */
export class LogDirs {
  readonly #options: LogDirsOptions;
  /** Replicas whose log directories must be reported to the controller once the broker is registered. */
  readonly #misplaced = new Map<string, ReplicaAssignment>();
  #logs: LogManager | undefined;
  #replicas: ReplicaManager | undefined;
  #isRegistered = false;
  #isReporting = false;

  constructor(options: LogDirsOptions) {
    this.#options = options;
  }

  /**
   * Starts watching the loaded log directories for failures, and returns the usable ones. Throws if the metadata log
   * directory has failed, or if all directories have.
   */
  watch(logs: LogManager, replicas: ReplicaManager): string[] {
    this.#logs = logs;
    this.#replicas = replicas;
    const online = logs.directories().flatMap(({ path, isOffline }) => (isOffline ? [] : [path]));
    const failure = this.#fatal(logs);
    if (failure !== undefined) throw failure;
    return online;
  }

  /** Called once the broker has registered with the controller. */
  registered(): void {
    this.#isRegistered = true;
    this.#reportFailures();
    void this.#reportAssignments();
  }

  failed(cause?: unknown): void {
    if (this.#logs === undefined) return;
    this.#replicas?.onDirectoryFailure();
    const failure = this.#fatal(this.#logs, cause);
    if (failure !== undefined) this.#options.onFatal(failure);
    else this.#reportFailures();
  }

  /** Called when a replica is not in the directory recorded in the metadata. */
  misplaced(replica: ReplicaAssignment): void {
    this.#misplaced.set(`${replica.topicId}-${replica.partition}`, replica);
    void this.#reportAssignments();
  }

  /** Records a replica's directory in the metadata. Rejects on failure, unless the topic has since been deleted. */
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
        `the log directory ${metadataLogDir}, which holds the metadata log, failed; ${whatToDo(cause, metadataLogDir)}`,
        { cause },
      );
    }
    if (failed.length < logs.directories().length) return undefined;
    return new LogDirsFailedError(`all log directories failed; ${whatToDo(cause, failed.at(-1)!.path)}`, { cause });
  }

  #reportFailures(): void {
    const { life, clock, logger, failureTimeoutMs, onFatal } = this.#options;
    const failed = this.#logs?.directories().flatMap(({ path, isOffline }) => (isOffline ? [path] : [])) ?? [];
    if (!this.#isRegistered || failed.length === 0) return;
    const failFatally = (cause?: unknown): void =>
      onFatal(
        new LogDirsFailedError(
          `could not report the failed log directories ${failed.join(', ')} to the controller; the broker must shut down ` +
            'so that other brokers can lead their partitions',
          { cause },
        ),
      );
    const timer = clock.after(failureTimeoutMs, failFatally);
    life
      .reportOfflineDirectories(failed)
      .then(() =>
        logger.warn({ directories: failed }, 'partitions in failed log directories are offline on this broker'),
      )
      .catch(failFatally)
      .finally(() => timer.cancel());
  }

  /**
   * Reports the queued directory assignments to the controller. Only one request is in flight at a time; assignments
   * queued in the meantime are sent together in the next request.
   */
  async #reportAssignments(): Promise<void> {
    const { image, clock, logger } = this.#options;
    if (!this.#isRegistered || this.#isReporting || this.#misplaced.size === 0) return;

    // Before metadata.version 3.7, the metadata cannot store directory assignments. The broker reports them the first
    // time it starts after metadata.version has been upgraded.
    if ((image().features.get(METADATA_VERSION) ?? 0) < MetadataVersion.DIRECTORY_ASSIGNMENT) {
      this.#misplaced.clear();
      return;
    }

    this.#isReporting = true;
    try {
      while (this.#misplaced.size > 0) {
        const assignments = [...this.#misplaced.values()];
        this.#misplaced.clear();

        // Keep retrying for as long as the controller is unavailable, because a replica cannot join the ISR while the
        // metadata assigns it to an offline directory.
        const assigned = await retry(
          clock,
          () => this.#assign(assignments),
          (failure) => {
            if (failure instanceof KafkaError && failure.error === 'REQUEST_TIMED_OUT') return 0;
            throw failure;
          },
        );

        for (const { error, topicId, partition } of assigned) {
          if (error !== null) {
            logger.warn(
              { err: error, topicId, partition },
              'the controller rejected the log directory assignment of a replica',
            );
          }
        }
      }
    } catch (err) {
      logger.error({ err }, 'failed to report replica log directories to the controller; will retry on the next start');
    } finally {
      this.#isReporting = false;
    }
  }
}
