import { type KafkaError, toKafkaError } from '../../../../../protocol/errors.ts';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import type { Logger } from '../../../../common/platform/logging/logger.ts';
import type { MetadataImage } from '../../../metadata/image/image.ts';
import { rethrowForHeartbeat } from '../../runtime/errors.ts';
import type { Offset } from '../../runtime/timeline.ts';
import type { Persister, StateSummary } from '../../share/persister.ts';
import type { Assignment } from '../assignors/assignor.ts';
import { simpleAssignor } from '../assignors/simple.ts';
import type { HeartbeatResult } from '../consumer/request.ts';
import { deleteGroup } from '../delete-groups.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { partitionsOf } from '../modern/current-assignment.ts';
import { withTopicNames } from '../modern/topic-names.ts';
import { checkShareHeartbeat, type ShareClient, type ShareHeartbeat, shareHeartbeat } from './heartbeat.ts';
import {
  beginAlteration,
  beginDeletion,
  beginInitialization,
  endDeletion,
  endInitialization,
  type Initialization,
  type StartOffsets,
} from './state-changes.ts';

export interface ShareGroupsOptions {
  /**
   * Runs a write operation on the group's coordinator partition, and resolves once the records that it produces are
   * committed.
   */
  write<T>(groupId: string, name: string, operation: (state: GroupState) => GroupWrite<T>): Promise<T>;
  read<T>(groupId: string, operation: (state: GroupState, committed: Offset) => T): Promise<T>;
  readonly persister: Persister;
  readonly image: () => MetadataImage;
  readonly logger: Logger;
}

/** Errors by topic ID and partition. Contains only the partitions that failed. */
export type Failures = Map<string, Map<number, KafkaError>>;

/**
 * Manages the share groups of a group coordinator. A change to share state takes three steps: the group coordinator
 * writes a record of the intended change, the share coordinators apply the change, and a second record confirms it.
 * Methods reject with a `KafkaError` if the whole request fails.
 */
export class ShareGroups {
  readonly #options: ShareGroupsOptions;
  /** Ensures that only one share state change runs at a time for each group. */
  readonly #changes = new Semaphore({ perKey: 1 });

  constructor(options: ShareGroupsOptions) {
    this.#options = options;
  }

  /**
   * Handles a share group heartbeat. New partitions are initialized in the background and assigned in a later
   * heartbeat.
   */
  async heartbeat(request: ShareHeartbeat, client: ShareClient): Promise<HeartbeatResult> {
    checkShareHeartbeat(request);
    const { groupId } = request;
    const beat = (state: GroupState) => shareHeartbeat(state, request, client);
    const outcome = await this.#options.write(groupId, 'share-heartbeat', beat).catch(rethrowForHeartbeat);
    if (outcome.needsState && !this.#changes.isBusy(groupId)) {
      void this.#changes.run(groupId, () => this.#initializeNew(groupId));
    }
    return outcome.response;
  }

  describe(groupId: string): Promise<DescribedShareGroup> {
    return this.#options.read(groupId, (state, committed) => describeShareGroup(state, groupId, committed));
  }

  /** The partitions that have share state. Empty if there is no such share group. */
  initializedPartitions(groupId: string): Promise<Assignment> {
    return this.#options.read(
      groupId,
      (state, committed) =>
        state.find('share', groupId, committed)?.statePartitions.get(committed).initialized ?? new Map(),
    );
  }

  /**
   * Sets the start offsets of existing partitions for an empty or new group, and discards their in-flight record state.
   * @param signal drops the change if it is still waiting for the group's earlier ones
   */
  alterOffsets(groupId: string, startOffsets: StartOffsets, signal?: AbortSignal): Promise<Failures> {
    const alter = async () => {
      const begin = (state: GroupState) => beginAlteration(state, groupId, startOffsets);
      return this.#initialize(groupId, await this.#options.write(groupId, 'alter-share-offsets', begin), 'partition');
    };
    return this.#changes.run(groupId, alter, { signal });
  }

  /**
   * Deletes an empty group's share state for the given topics. Resolves with one entry for each topic that had state:
   * null on success, or the error on failure.
   * @param signal see `alterOffsets`
   */
  deleteOffsets(
    groupId: string,
    topicIds: readonly string[],
    signal?: AbortSignal,
  ): Promise<Map<string, KafkaError | null>> {
    return this.#changes.run(
      groupId,
      async () => {
        const errors = await this.#deleteState(groupId, topicIds);
        const done = new Set([...errors.keys()].filter((topicId) => errors.get(topicId) === null));
        await this.#options.write(groupId, 'share-state-deleted', (state) => endDeletion(state, groupId, done));
        return errors;
      },
      { signal },
    );
  }

  /**
   * Deletes an empty group. If some of its state cannot be deleted, the group is kept so that the request can be
   * retried.
   */
  delete(groupId: string): Promise<void> {
    return this.#changes.run(groupId, async () => {
      for (const error of (await this.#deleteState(groupId, null)).values()) if (error !== null) throw error;
      await this.#options.write(groupId, 'delete-group', (state) => deleteGroup(state, groupId));
    });
  }

  /**
   * Initializes new share partitions. Never rejects. If initialization fails, a later heartbeat triggers another
   * attempt.
   */
  async #initializeNew(groupId: string): Promise<void> {
    const { write, logger } = this.#options;
    try {
      const begin = (state: GroupState) => beginInitialization(state, groupId);
      const initialization = await write(groupId, 'initialize-share-state', begin);
      const [errors] = (await this.#initialize(groupId, initialization, 'topic')).values();
      const [err] = errors?.values() ?? [];
      if (err !== undefined) {
        logger.warn({ err, groupId }, 'failed to persist share state; the partitions remain unassigned');
      }
    } catch (err) {
      // Expected errors, such as the group having been deleted or moved to another coordinator, are logged only at
      // debug level.
      const level = toKafkaError(err).error === 'UNKNOWN_SERVER_ERROR' ? 'error' : 'debug';
      logger[level]({ err, groupId }, 'abandoned share partition initialization');
    }
  }

  /**
   * Initializes the share state of the given partitions.
   * @param unit whether success is recorded per topic or per partition. A new topic is recorded only if all of its
   * partitions succeed. Otherwise, the failed partitions would later be mistaken for newly added partitions.
   */
  async #initialize(
    groupId: string,
    { stateEpoch, startOffsets, attempted }: Initialization,
    unit: 'topic' | 'partition',
  ): Promise<Failures> {
    const { persister, write } = this.#options;
    const failures: Failures = new Map();
    const done = new Map<string, number[]>();
    const topics = Array.from(startOffsets, async ([topicId, offsets]) => {
      const errors = await errorsOf(offsets.keys(), async (partition) => {
        const key = { groupId, topicId, partition };
        const startOffset = offsets.get(partition)!;
        // If consumption has advanced since an earlier initialization attempt, keep that state. This can happen because
        // a partition leader serves share fetches even before the partition is assigned (ADR 0053).
        if (attempted?.has(topicId) && isBeyond(await persister.readSummary(key), startOffset)) return;
        await persister.initialize(key, stateEpoch, startOffset);
      });
      const succeeded = [...offsets.keys()].filter((partition) => !errors.has(partition));
      if (errors.size > 0) failures.set(topicId, errors);
      if (succeeded.length > 0 && (unit === 'partition' || errors.size === 0)) done.set(topicId, succeeded);
    });
    await Promise.all(topics);
    await write(groupId, 'share-state-initialized', (state) =>
      endInitialization(state, groupId, done, failures.size > 0),
    );
    return failures;
  }

  async #deleteState(groupId: string, topicIds: readonly string[] | null): Promise<Map<string, KafkaError | null>> {
    const { persister, write, image } = this.#options;
    const known = await write(groupId, 'delete-share-state', (state) => beginDeletion(state, groupId, topicIds));
    const topics = Array.from(known, async (topicId): Promise<[string, KafkaError | null]> => {
      const partitions = image().topicsById.get(topicId)?.partitions.keys() ?? [];
      const [error = null] = (
        await errorsOf(partitions, (partition) => persister.delete({ groupId, topicId, partition }))
      ).values();
      // Ignore the error if the topic has been deleted, because its share state is deleted along with it.
      return [topicId, image().topicsById.has(topicId) ? error : null];
    });
    return new Map(await Promise.all(topics));
  }
}

function isBeyond({ startOffset, deliveryCompleteCount }: StateSummary, firstOffset: number): boolean {
  return startOffset > firstOffset || deliveryCompleteCount > 0;
}

async function errorsOf(
  partitions: Iterable<number>,
  call: (partition: number) => Promise<void>,
): Promise<Map<number, KafkaError>> {
  const errors = new Map<number, KafkaError>();
  await Promise.all(
    Array.from(partitions, (partition) =>
      call(partition).catch((failure: unknown) => errors.set(partition, toKafkaError(failure))),
    ),
  );
  return errors;
}

type DescribedShareGroup = ReturnType<typeof describeShareGroup>;

/**
 * Describes the group from committed state.
 * @throws GROUP_ID_NOT_FOUND unless the ID belongs to a share group
 */
function describeShareGroup(state: GroupState, groupId: string, committed: Offset) {
  const group = state.existing('share', groupId, committed);
  const { epoch, assignmentEpoch } = group.epochs(committed);
  const members = Array.from(group.members.values(committed), ({ memberId, subscription, current }) => ({
    ...subscription,
    memberId,
    memberEpoch: current.epoch,
    assignment: withTopicNames(state.image(), partitionsOf(current.assigned)),
  }));
  const groupState = group.stateName(committed);
  return { groupId, groupState, groupEpoch: epoch, assignmentEpoch, assignorName: simpleAssignor.name, members };
}
