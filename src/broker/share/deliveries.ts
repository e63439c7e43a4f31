/**
 * Reports the delivery state of a share partition's records, which only the partition leader knows. It is used to
 * inspect queues (ADR 0053).
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { MAX_COPIED_STATES } from '../../../protocol/samsa/queues.ts';
import { type StateBatch, UNINITIALIZED } from '../coordinator/share/persister.ts';
import { combineBatches } from '../coordinator/share/state-batches.ts';
import type { Partition } from '../replication/partition.ts';
import type { SharePartitions } from './share-partitions.ts';
import { isComplete, isMoving, NEVER, RecordState, type Run, sizeOf, Window } from './window.ts';

const { AVAILABLE, ACQUIRED, ARCHIVING } = RecordState;
const MAX_LISTED = 20;

/**
 * Builds the `startOffset`, `deliveries` and `states` fields of DescribeShareGroupOffsets. Uses the persisted state if the group
 * has no sessions, and resumes the moves to the retry or dead-letter topic that it finds there. Rejects if the share
 * coordinator returns an error.
 * @param partition must be led by this broker
 * @param client the `poolClient` that asks
 */
export async function deliveriesIn(
  shares: SharePartitions,
  groupId: string,
  partition: Partition,
  withStates: boolean,
  client: string,
) {
  const { timeBudget, clock } = shares.ports;
  const share = shares.find(groupId, partition);
  const isLoaded = share !== undefined && share.window.startOffset !== UNINITIALIZED;
  const windowOf = isLoaded ? () => share.window : await readStored(shares, groupId, partition);
  const found = await timeBudget.call(client, () => describe(windowOf(), withStates, clock.monotonic()));
  const isArchiving = found.deliveries.isArchiving || share?.isStoringArchived === true;
  if (isArchiving) shares.resumeMoves(groupId, client, partition);
  // A copy of the queue would deliver these records again, although it also has their retries or letters.
  if (withStates && (isLoaded ? share.isResuming : isArchiving)) {
    throw new KafkaError(
      'COORDINATOR_LOAD_IN_PROGRESS',
      `queue ${groupId} is still moving failed jobs of ${partition.name}`,
    );
  }

  const deadLetterProblem = share?.deadLetterProblem ?? null;
  return {
    ...found,
    deliveries: { ...found.deliveries, isArchiving, deadLetterProblem, hasMarkers: partition.log.producers.hasMarkers },
  };
}

function describe({ runs, startOffset }: Pick<Window, 'runs' | 'startOffset'>, withStates: boolean, nowMs: number) {
  const held = new Map<string, number>();
  for (const run of runs) {
    if (run.memberId !== '') held.set(run.memberId, (held.get(run.memberId) ?? 0) + sizeOf(run));
  }
  const failed = runs.filter(hasFailed).sort((a, b) => b.deliveryCount - a.deliveryCount);
  const mostDelivered = failed.slice(0, MAX_LISTED).flatMap((run) =>
    Array.from({ length: Math.min(sizeOf(run), MAX_LISTED) }, (_, index) => ({
      offset: run.firstOffset + index,
      deliveryCount: run.deliveryCount,
      isAcquired: run.deliveryState === ACQUIRED,
      dueMs: run.dueMs === NEVER ? -1 : Math.max(0, Math.floor(run.dueMs - nowMs)),
    })),
  );
  const deliveries = {
    holders: [...held].map(([memberId, count]) => ({ memberId, count })),
    completed: runs.reduce((sum, run) => sum + (isComplete(run.deliveryState) ? sizeOf(run) : 0), 0),
    isArchiving: runs.some((run) => run.deliveryState === ARCHIVING || isMoving(run)),
    retrying: failed.reduce((sum, run) => sum + sizeOf(run), 0),
    delayed: failed.filter(isDelayed).reduce((sum, run) => sum + sizeOf(run), 0),
    mostDelivered: mostDelivered.slice(0, MAX_LISTED),
  };
  return { startOffset, deliveries, states: withStates ? statesOf(runs, startOffset) : [] };
}

function statesOf(runs: readonly Run[], startOffset: number): StateBatch[] {
  const states = combineBatches(runs.flatMap(stateOf), startOffset).slice(0, MAX_COPIED_STATES);
  return unfinishedCount(states) > MAX_COPIED_STATES
    ? states.filter(({ deliveryState }) => isComplete(deliveryState))
    : states;
}

function unfinishedCount(states: readonly StateBatch[]): number {
  return states.reduce((sum, state) => sum + (isComplete(state.deliveryState) ? 0 : sizeOf(state)), 0);
}

/**
 * The state for a copy of the queue. A delivery counts only once its outcome is final, so a record whose dead letter may
 * not have been written is delivered again.
 */
function stateOf({ firstOffset, lastOffset, deliveryState, deliveryCount }: Run): StateBatch[] {
  const isHeld = deliveryState === ACQUIRED || deliveryState === ARCHIVING;
  const state = isHeld
    ? { deliveryState: AVAILABLE, deliveryCount: deliveryCount - 1 }
    : { deliveryState, deliveryCount };
  return state.deliveryState === AVAILABLE && state.deliveryCount === 0 ? [] : [{ firstOffset, lastOffset, ...state }];
}

function isDelayed({ deliveryState, dueMs }: Run): boolean {
  return deliveryState === AVAILABLE && dueMs !== NEVER;
}

function hasFailed({ deliveryState, deliveryCount }: Run): boolean {
  return deliveryState === ACQUIRED ? deliveryCount > 1 : deliveryState === AVAILABLE && deliveryCount > 0;
}

/** Reads the persisted state, and returns a function that builds its window. */
async function readStored({ ports }: SharePartitions, groupId: string, partition: Partition): Promise<() => Window> {
  const key = { groupId, topicId: partition.topicId, partition: partition.topicPartition.partition };
  const { startOffset, stateBatches } = await ports.persister.read(key, partition.leaderEpoch);
  const { logStartOffset } = partition.log;
  return () => {
    const window = new Window(startOffset, stateBatches);
    window.moveStart(logStartOffset);
    return window;
  };
}

/**
 * Returns an error unless a leader could have produced these record states: few, in order, and none of them acquired.
 */
export function checkStates(startOffset: number, states: readonly StateBatch[]): KafkaError | undefined {
  const isValid = ({ firstOffset, lastOffset, deliveryState, deliveryCount }: StateBatch, at: number): boolean =>
    firstOffset > (states[at - 1]?.lastOffset ?? startOffset - 1) &&
    lastOffset >= firstOffset &&
    Number.isSafeInteger(lastOffset) &&
    lastOffset - startOffset < 2 ** 31 - 1 &&
    deliveryCount >= 0 &&
    // Archiving records are excluded, because each of them would become a dead letter.
    (deliveryState === AVAILABLE || isComplete(deliveryState));
  const isSmall = states.length <= MAX_COPIED_STATES && unfinishedCount(states) <= MAX_COPIED_STATES;
  if (states.length === 0 || (startOffset >= 0 && isSmall && states.every(isValid))) return undefined;
  return new KafkaError(
    'INVALID_REQUEST',
    `expected at most ${MAX_COPIED_STATES} valid record states in ascending order`,
  );
}
