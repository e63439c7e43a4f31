/**
 * The share coordinator (KIP-932). For each share group, it stores which records have been fully processed and how many
 * times each record has been delivered. This state is kept in the __share_group_state partitions that this broker
 * leads.
 */

import { KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import { compressionType } from '../../../../protocol/records/compression.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { BackgroundTasks } from '../../../common/async/background-tasks.ts';
import { SHARE_GROUP_STATE_TOPIC } from '../../../common/config/system-topics.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Change, MetadataImage, PartitionRegistration, TopicImage } from '../../metadata/image/image.ts';
import type { LostOffsets } from '../lost-offsets.ts';
import { canBeChecked, checkEach } from '../position-checks.ts';
import { Coordinator, type CoordinatorOptions } from '../runtime/coordinator.ts';
import { asCoordinatorError, fulfilled, toCoordinatorError } from '../runtime/errors.ts';
import type { PartitionWriter } from '../runtime/partition-writer.ts';
import type { ShardPorts } from '../runtime/shard.ts';
import type { Offset } from '../runtime/timeline.ts';
import { coordinatorKey } from './coordinator-key.ts';
import {
  checkNotNegative,
  deleteState,
  initializeState,
  readState,
  type ShareDecision,
  type Situation,
  summarizeState,
  writeState,
} from './decisions.ts';
import type { Persister, ReadState, SharePartitionKey, StateSummary, StateWrite } from './persister.ts';
import { endOf, rewindState } from './rewind-states.ts';
import { type ShareRecord, shareRecordSerde } from './share-records.ts';
import { ShareShard, type StoredState } from './share-shard.ts';

export interface ShareCoordinatorOptions extends CoordinatorOptions {
  readonly writer: PartitionWriter & {
    /**
     * Advances the log start offset to `offset`, which must be committed. Throws a `KafkaError` if this broker is not
     * the leader.
     */
    deleteRecordsBefore(partition: TopicPartition, offset: number): void;
  };
  readonly config: Pick<
    BrokerConfig,
    | 'shareCoordinatorSnapshotUpdateRecordsPerSnapshot'
    | 'shareCoordinatorColdPartitionSnapshotIntervalMs'
    | 'shareCoordinatorStateTopicPruneIntervalMs'
    | 'shareCoordinatorAppendLingerMs'
    | 'shareCoordinatorWriteTimeoutMs'
    | 'shareCoordinatorLoadBufferSize'
    | 'shareCoordinatorStateTopicCompressionCodec'
  >;
  readonly lostOffsets: Pick<LostOffsets, 'needsCheck' | 'check'>;
  /** Called with the duration of each successful `write`. */
  readonly onWritten: (durationMs: number) => void;
}

/** A loaded partition of __share_group_state. */
export interface ShardSummary {
  readonly partition: number;
  readonly states: readonly StoredState[];
  readonly logStartOffset: number;
}

/**
 * The share coordinator of this broker. Its methods do not retry, so in addition to the errors listed for `Persister`,
 * they can reject with NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS.
 */
export class ShareCoordinator extends Coordinator<ShareShard, ShareRecord> implements Persister {
  readonly #options: ShareCoordinatorOptions;

  constructor(options: ShareCoordinatorOptions) {
    const { config } = options;
    super(options, {
      topic: SHARE_GROUP_STATE_TOPIC,
      serde: shareRecordSerde,
      appendLingerMs: config.shareCoordinatorAppendLingerMs,
      writeTimeoutMs: config.shareCoordinatorWriteTimeoutMs,
      compression: compressionType(config.shareCoordinatorStateTopicCompressionCodec),
      loadBufferBytes: config.shareCoordinatorLoadBufferSize,
    });
    this.#options = options;
  }

  protected buildShard(ports: ShardPorts<ShareRecord>): ShareShard {
    return new ShareShard(ports);
  }

  override async topicsChanged(changes: readonly Change<TopicImage>[]): Promise<void> {
    if (changes.some(({ after }) => after === null)) await this.#deleteOrphans();
  }

  initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): Promise<void> {
    return this.#decide('initialize-state', key, (situation) => initializeState(situation, stateEpoch, startOffset));
  }

  /** @param awaitedEpoch a leader epoch of the partition that this broker's metadata must have reached */
  async read(key: SharePartitionKey, leaderEpoch: number, awaitedEpoch = -1): Promise<ReadState> {
    // A read stores the leader's epoch, which would hide a loss that this broker has yet to learn of.
    if ((this.#partitionOf(key)?.leaderEpoch ?? -1) < awaitedEpoch) {
      throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', "the share coordinator's metadata is behind the leader's");
    }
    await this.#checkForLoss(key);
    return this.#decide('read-state', key, (situation) => readState(situation, leaderEpoch));
  }

  /** See `PositionChecks`. */
  async checkPositions(): Promise<void> {
    const states = (await this.summary()).flatMap((shard) => shard.states);
    const doubtful = states.filter(({ key, seenEpoch }) => {
      const partition = this.#partitionOf(key);
      return canBeChecked(partition) && seenEpoch < partition!.lossEpoch;
    });
    await checkEach(doubtful, ({ key }) => this.#checkForLoss(key));
  }

  #partitionOf({ topicId, partition }: SharePartitionKey): PartitionRegistration | undefined {
    return this.#options.image().topicsById.get(topicId)?.partitions.get(partition);
  }

  /** Rewinds a state that is beyond the end of a log that has lost records (see `LostOffsets`). */
  async #checkForLoss(key: SharePartitionKey): Promise<void> {
    const { image, lostOffsets } = this.#options;
    const topic = image().topicsById.get(key.topicId);
    if (topic === undefined || (this.#partitionOf(key)?.lossEpoch ?? -1) < 0) return;

    const stored = await this.#decide('find-state', key, (situation) => ({ records: [], response: situation.stored }));
    if (stored === undefined) return;
    const position = { ...key, topic: topic.name, offset: endOf(stored.state), seenEpoch: stored.seenEpoch };
    if (!lostOffsets.needsCheck(position)) return;
    const rewind = await lostOffsets.check(position);
    await this.#decide('rewind-state', key, (situation) => rewindState(situation, rewind));
  }

  async write(key: SharePartitionKey, write: StateWrite): Promise<void> {
    const { clock, onWritten } = this.#options;
    const startMs = clock.monotonic();
    await this.#decide('write-state', key, (situation) => writeState(situation, write));
    onWritten(clock.monotonic() - startMs);
  }

  delete(key: SharePartitionKey): Promise<void> {
    return this.#decide('delete-state', key, deleteState);
  }

  async readSummary(key: SharePartitionKey): Promise<StateSummary> {
    await this.#checkForLoss(key);
    return this.#decide('read-summary', key, summarizeState);
  }

  summary(): Promise<ShardSummary[]> {
    return fulfilled(
      this.runtime.peekAll(({ partition, states }, committed) => ({
        partition,
        states: [...states.values(committed)],
        logStartOffset: this.#options.writer.logStartOffset({ topic: SHARE_GROUP_STATE_TOPIC, partition }),
      })),
    );
  }

  /** Runs an operation as a write. Reads also take this path, so that they respond only with committed state. */
  async #decide<T>(
    name: string,
    key: SharePartitionKey,
    decide: (situation: Situation) => ShareDecision<T>,
  ): Promise<T> {
    const { image, clock, config } = this.#options;
    const text = coordinatorKey(key);
    const operation = ({ states }: ShareShard): ShareDecision<T | KafkaError> => {
      const updatesPerSnapshot = config.shareCoordinatorSnapshotUpdateRecordsPerSnapshot;
      try {
        checkNotNegative('partition id', key.partition);
        return decide({ key, stored: states.get(text), image: image(), nowMs: clock.now(), updatesPerSnapshot });
      } catch (rejection) {
        // Return the error as the response instead of throwing it. That way, it is delivered only after pending records
        // are committed, and it is not translated as if the log append had failed.
        return { records: [], response: toKafkaError(rejection) };
      }
    };
    const result = await this.runtime.write(name, this.partitionFor(text), operation).catch(asCoordinatorError);
    if (result instanceof KafkaError) throw result;
    return result;
  }

  protected override beginUpkeep(tasks: BackgroundTasks): void {
    const { clock, config } = this.#options;
    const coldSnapshotIntervalMs = config.shareCoordinatorColdPartitionSnapshotIntervalMs;
    tasks.every(coldSnapshotIntervalMs, 'cold share partition snapshots', async () => {
      await this.#writeAll('cold-snapshots', (shard) => snapshotColdStates(shard, clock.now(), coldSnapshotIntervalMs));
    });
    tasks.every(config.shareCoordinatorStateTopicPruneIntervalMs, 'share state pruning', () => this.#prune());
  }

  async #deleteOrphans(): Promise<void> {
    await this.#writeAll('delete-orphans', (shard) => deleteOrphans(shard, this.#options.image()));
  }

  async #prune(): Promise<void> {
    const { writer } = this.#options;
    // Delete the share state of topics that no longer exist. A topic may have been deleted while no coordinator had its
    // state loaded.
    await this.#deleteOrphans();
    await this.#writeAll('prune', (shard) => {
      const partition = { topic: SHARE_GROUP_STATE_TOPIC, partition: shard.partition };
      const offset = firstNeededOffset(shard, writer.logEndOffset(partition));
      // Delete old records only once the snapshots that replace them are committed.
      const onCompleted = (error: Error | null): void => {
        if (error === null && offset > writer.logStartOffset(partition)) writer.deleteRecordsBefore(partition, offset);
      };
      return { records: [], response: undefined, onCompleted };
    });
  }

  /**
   * Runs a maintenance operation on every loaded partition. Never rejects. Work that fails is retried in the next
   * maintenance run, by whichever broker is then the coordinator.
   */
  async #writeAll(name: string, decide: (shard: ShareShard) => ShareDecision<void>): Promise<void> {
    for (const outcome of await Promise.allSettled(this.runtime.writeAll(name, decide))) {
      if (outcome.status === 'fulfilled' || toCoordinatorError(outcome.reason) !== 'UNKNOWN_SERVER_ERROR') continue;
      this.#options.logger.error({ err: outcome.reason, operation: name }, 'share state maintenance failed');
    }
  }
}

/**
 * Rewrites the snapshots of idle share partitions. __share_group_state is not compacted; it is cleaned up by deleting
 * everything before the oldest snapshot still in use. An idle share partition's old snapshot would therefore block the
 * cleanup.
 */
function snapshotColdStates({ states }: ShareShard, nowMs: number, intervalMs: number): ShareDecision<void> {
  const all = [...states.values()];
  // As in Kafka, skip rewriting the snapshots if every share partition has been idle since its snapshot was last
  // rewritten.
  const isIdle = all.every(
    ({ state, numUpdates }) => numUpdates === 0 && state.writeTimestamp !== state.createTimestamp,
  );
  const cold = isIdle ? [] : all.filter(({ state }) => nowMs - state.writeTimestamp >= intervalMs);
  const records = cold.map(({ key, state }): ShareRecord => {
    return {
      kind: 'snapshot',
      key,
      value: { ...state, snapshotEpoch: state.snapshotEpoch + 1, writeTimestamp: nowMs },
    };
  });
  return { records, response: undefined, isDivisible: true };
}

function deleteOrphans({ states }: ShareShard, { topicsById }: MetadataImage): ShareDecision<void> {
  const records: ShareRecord[] = [];
  for (const { key } of states.values()) {
    if (!topicsById.has(key.topicId)) records.push({ kind: 'snapshot', key, value: null });
  }
  return { records, response: undefined, isDivisible: true };
}

/** The offset of the oldest record that the current state depends on. */
function firstNeededOffset({ states }: ShareShard, logEndOffset: Offset): Offset {
  let first = logEndOffset;
  for (const { snapshotOffset } of states.values()) first = Math.min(first, snapshotOffset);
  return first;
}
