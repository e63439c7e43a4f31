/**
 * The share coordinator's operations on a single share partition. Checks run in the same order as in Kafka's
 * `ShareCoordinatorShard`.
 */
import assert from 'node:assert';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import type { Decision } from '../runtime/decision.ts';
import {
  type ReadState,
  type SharePartitionKey,
  type StateBatch,
  type StateSummary,
  type StateWrite,
  UNINITIALIZED,
} from './persister.ts';
import type { ShareRecord, ShareUpdate } from './share-records.ts';
import { type StoredState, updated } from './share-shard.ts';
import { combineBatches, furthest } from './state-batches.ts';

export type ShareDecision<T> = Decision<ShareRecord, T>;

export interface Situation {
  readonly key: SharePartitionKey;
  readonly stored: StoredState | undefined;
  readonly image: MetadataImage;
  readonly nowMs: number;
  readonly updatesPerSnapshot: number;
}

/** See `StateBatch.deliveryState`. */
const LAST_DELIVERY_STATE = 4;

const NO_STATE: StateSummary = {
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: UNINITIALIZED,
  deliveryCompleteCount: UNINITIALIZED,
};

export function initializeState(situation: Situation, stateEpoch: number, startOffset: number): ShareDecision<void> {
  const { key, stored, image, nowMs } = situation;
  checkNotNegative('state epoch', stateEpoch);
  if (stored !== undefined) checkStateEpoch(stored, stateEpoch);
  checkExists(situation);
  // A repeated request must not undo what the group has consumed since. Without such progress the request is applied,
  // because the group coordinator of Kafka 4.4.0 alters the offsets of an empty group without bumping its epoch.
  if (stored?.state.stateEpoch === stateEpoch && stored.hasProgress) return { records: [], response: undefined };

  const value = {
    snapshotEpoch: stored === undefined ? 0 : stored.state.snapshotEpoch + 1,
    stateEpoch,
    leaderEpoch: 0,
    seenEpoch: image.topicsById.get(key.topicId)!.partitions.get(key.partition)!.leaderEpoch,
    startOffset,
    deliveryCompleteCount: startOffset === UNINITIALIZED ? UNINITIALIZED : 0,
    createTimestamp: nowMs,
    writeTimestamp: nowMs,
    stateBatches: [],
  };
  return { records: [{ kind: 'snapshot', key, value }], response: undefined };
}

/**
 * Reads a share partition's state. If the leader epoch is new, it is persisted so that previous leaders cannot change
 * the state after this read.
 */
export function readState(situation: Situation, leaderEpoch: number): ShareDecision<ReadState> {
  checkNotNegative('leader epoch', leaderEpoch);
  const stored = stateForLeader(situation, leaderEpoch);
  checkExists(situation);
  const { stateEpoch, snapshotEpoch, startOffset, deliveryCompleteCount, stateBatches } = stored.state;
  const response = { stateEpoch, startOffset, stateBatches };
  if (leaderEpoch === stored.highestLeaderEpoch) return { records: [], response };
  const update = { snapshotEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches: [] };
  return { records: [recordOf(situation, stored, update)], response };
}

export function writeState(situation: Situation, write: StateWrite): ShareDecision<void> {
  checkNotNegative('leader epoch', write.leaderEpoch);
  checkNotNegative('state epoch', write.stateEpoch);
  for (const batch of write.stateBatches) checkBatch(batch);
  const stored = stateForLeader(situation, write.leaderEpoch);
  checkStateEpoch(stored, write.stateEpoch);
  checkExists(situation);
  const { snapshotEpoch, leaderEpoch } = stored.state;
  const { startOffset, deliveryCompleteCount } = furthest(write, stored.state);
  const stateBatches = combineBatches(write.stateBatches, startOffset);
  // A leader whose epoch was bumped writes without reading again.
  const seenEpoch = write.leaderEpoch > stored.seenEpoch ? write.leaderEpoch : -1;
  const update = { snapshotEpoch, leaderEpoch, seenEpoch, startOffset, deliveryCompleteCount, stateBatches };
  return { records: [recordOf(situation, stored, update)], response: undefined };
}

export function deleteState(situation: Situation): ShareDecision<void> {
  checkExists(situation);
  const { key, stored } = situation;
  return { records: stored === undefined ? [] : [{ kind: 'snapshot', key, value: null }], response: undefined };
}

export function summarizeState(situation: Situation): ShareDecision<StateSummary> {
  checkExists(situation);
  const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } = situation.stored?.state ?? NO_STATE;
  return { records: [], response: { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } };
}

/** Returns an update record or, after `updatesPerSnapshot` updates, a snapshot that includes the update. */
function recordOf(
  { key, nowMs, updatesPerSnapshot }: Situation,
  stored: StoredState,
  update: ShareUpdate,
): ShareRecord {
  assert(update.startOffset >= stored.state.startOffset, 'only an initialization moves the start offset back');
  if (stored.numUpdates < updatesPerSnapshot) return { kind: 'update', key, value: update };
  const times = { createTimestamp: nowMs, writeTimestamp: nowMs };
  const value = { ...updated(stored.state, update), snapshotEpoch: update.snapshotEpoch + 1, ...times };
  return { kind: 'snapshot', key, value };
}

function stateForLeader({ key, stored }: Situation, leaderEpoch: number): StoredState {
  if (stored === undefined) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `partition ${key.partition} of topic ${key.topicId} has no share state for this group yet; retry once the group's coordinator has assigned the partition`,
    );
  }
  if (leaderEpoch >= stored.highestLeaderEpoch) return stored;
  const message = `The leader epoch ${leaderEpoch} is older than ${stored.highestLeaderEpoch}.`;
  throw new KafkaError('FENCED_LEADER_EPOCH', message);
}

function checkStateEpoch({ state }: StoredState, stateEpoch: number): void {
  if (stateEpoch >= state.stateEpoch) return;
  throw new KafkaError('FENCED_STATE_EPOCH', `The state epoch ${stateEpoch} is older than ${state.stateEpoch}.`);
}

function checkBatch({ firstOffset, lastOffset, deliveryState, deliveryCount }: StateBatch): void {
  const isKnownState = deliveryState >= 0 && deliveryState <= LAST_DELIVERY_STATE;
  if (firstOffset >= 0 && firstOffset <= lastOffset && deliveryCount >= 0 && isKnownState) return;
  throw new KafkaError(
    'INVALID_REQUEST',
    `invalid state batch: offsets ${firstOffset} to ${lastOffset}, state ${deliveryState}, delivery count ${deliveryCount}`,
  );
}

function checkExists({ key: { topicId, partition }, image }: Situation): void {
  if (image.topicsById.get(topicId)?.partitions.has(partition)) return;
  throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `There is no partition ${partition} of topic ${topicId}.`);
}

/** @throws INVALID_REQUEST */
export function checkNotNegative(name: string, value: number): void {
  if (value < 0) throw new KafkaError('INVALID_REQUEST', `the ${name} is ${value}, but must be 0 or more`);
}
