/** Executes the balancer's moves as reassignments and leader elections. */

import { KafkaError } from '../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../client/cluster.ts';
import { isNearlyFull, sizesIn } from '../client/resources/log-dirs.ts';
import { sleep } from '../common/async/sleep.ts';
import { count } from '../common/text/wording.ts';
import type { Move } from './balancer/layout.ts';
import { bytesOf } from './balancer/shares.ts';
import type { Run } from './changes/change.ts';
import { queryLogDirs } from './health/log-dir-health.ts';
import { lastCopyCheck } from './last-copies.ts';
import { electLeaders } from './partitions.ts';
import { addedBy, isRefilling, removeReassignmentThrottles, throttleReassignments } from './reassignment-throttles.ts';
import { alterReassignments, listReassignments } from './replicas.ts';
import { tierReports } from './tiers.ts';

/** Maximum number of concurrent reassignments. Bounds the extra disk usage and the work lost on cancellation. */
const BATCH_SIZE = 50;
/**
 * For throttling purposes, each small move is counted as this many bytes. Even the reassignment of an empty partition
 * creates files, writes metadata records and triggers client requests.
 */
const BYTES_PER_SMALL_MOVE = 1e6;
const POLL_MS = 250;
/** How often to check the disks of the destination brokers. */
const INSPECT_MS = 5_000;
/** How long a reassignment waits for an unavailable broker, which may just be restarting. */
const BROKER_TIMEOUT_MS = 60_000;
/** How long to wait for a broker's metadata to catch up with a change that the controller has made. */
const METADATA_LAG_MS = 10_000;

/** A replica move without the `reason` field that the balancer assigns. */
export type Transfer = Omit<Move, 'reason'>;
type Reassignment = Awaited<ReturnType<typeof listReassignments>>[number];

export interface ReassignmentOptions extends Run {
  /** The replication throttle, which limits each broker's send rate and receive rate separately. */
  readonly bytesPerSecond: number;
  /** Whether to preserve throttles set by other tools or operators, even if no reassignment needs them. */
  readonly sparesOthers?: boolean;
  /** Whether a move may change a partition's replication factor. */
  readonly mayResize?: boolean;
}

/** A move that was skipped or cancelled. `why` gives the reason, as a sentence without a trailing period. */
interface Dropped {
  readonly move: Transfer;
  readonly why: string;
}

/**
 * Thrown if some moves were skipped or cancelled while the rest completed. Planning again may find alternatives for the
 * moves that did not complete.
 */
export class DroppedReassignmentsError extends KafkaError {
  constructor([first, ...others]: readonly Dropped[]) {
    const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
    super('INVALID_REPLICA_ASSIGNMENT', `${partitionName(first!.move)}${more} was not moved: ${first!.why}`);
  }
}

/** Receives the moves that have just completed, and the bytes that the ongoing ones have copied. */
type OnProgress = (arrived: readonly Transfer[], copyingBytes?: number) => void;

type PartitionNow = TopicMetadata['partitions'][number];

/**
 * Executes the moves, and resolves when the partitions have their new replicas and leaders. Reassignments that are
 * already in progress are resumed. A move is dropped if its partition has changed since planning, if it would delete
 * the last copy of some records, or if a broker involved is down, has a full disk or cannot reach remote storage. In
 * that case, the function rejects with a `DroppedReassignmentsError` once the other moves have completed. If it is
 * aborted or fails for any other reason, it cancels its reassignments and rejects. It always removes its throttles.
 */
export async function executeReassignments(
  cluster: Cluster,
  moves: readonly Transfer[],
  options: ReassignmentOptions,
): Promise<void> {
  const { bytesPerSecond, sparesOthers, mayResize, signal, onEvent } = options;
  const removal = { moves, bytesPerSecond: sparesOthers === true ? bytesPerSecond : undefined, onEvent };
  const unthrottle = () => cluster.retrying(() => removeReassignmentThrottles(cluster, removal));

  let reported: string | undefined;
  const throttle = async (next: readonly Transfer[]): Promise<void> => {
    // A broker has one rate for all its throttled replicas, so a new rate would also apply to a running replacement.
    const keepsRate = sparesOthers === true || (await isRefilling(cluster));
    const notice = await throttleReassignments(cluster, next, bytesPerSecond, keepsRate);
    if (notice !== undefined && notice !== reported) onEvent({ type: 'step', text: notice });
    reported = notice ?? reported;
  };

  const done: Transfer[] = [];
  const onProgress: OnProgress = (arrived, copyingBytes = 0) => {
    done.push(...arrived);
    const copiedBytes = bytesOf(done) + copyingBytes;
    onEvent({ type: 'progress', done: done.length, moves: moves.length, copiedBytes, bytes: bytesOf(moves) });
  };
  if (moves.length > 0) onProgress([]);
  const dropped: Dropped[] = [];
  let batch: readonly Transfer[] = [];
  try {
    const { clock } = cluster.ports;
    let dueMs = 0;
    for (const next of batchesOf(moves, bytesPerSecond)) {
      if (dueMs > clock.monotonic()) await sleep(cluster.ports.clock, dueMs - clock.monotonic(), signal);
      signal.throwIfAborted();
      dueMs = clock.monotonic() + (1000 * next.length) / smallMovesPerSecond(bytesPerSecond);

      const outdated = await cluster.retrying(() => outdatedOf(cluster, next));
      dropped.push(...outdated);
      batch = next.filter((move) => !outdated.some((each) => each.move === move));

      await cluster.retrying(() => throttle(batch));
      const targets = batch.map(({ topic, partition, to }) => ({ topic, partition, replicas: to }));
      await cluster.retrying(() => alterReassignments(cluster, targets, mayResize));

      dropped.push(...(await awaitBatch(cluster, batch, signal, onProgress)));
      await electNewLeaders(cluster, batch);
    }
  } catch (failure) {
    try {
      await cancelOwnReassignments(cluster, batch);
    } finally {
      await unthrottle();
    }
    throw failure;
  }

  await unthrottle();
  if (dropped.length > 0) throw new DroppedReassignmentsError(dropped);
}

function smallMovesPerSecond(bytesPerSecond: number): number {
  return Math.max(2, Math.floor(bytesPerSecond / BYTES_PER_SMALL_MOVE));
}

/**
 * Splits the moves into batches, so that each batch has no more small moves than the throttle rate allows in one
 * second. Larger moves are slowed down by the replication throttle itself.
 */
function* batchesOf(moves: readonly Transfer[], bytesPerSecond: number): Generator<Transfer[]> {
  let batch: Transfer[] = [];
  for (const move of moves) {
    batch.push(move);
    const small = batch.filter(({ bytes }) => bytes < Math.min(BYTES_PER_SMALL_MOVE, bytesPerSecond)).length;
    if (batch.length < BATCH_SIZE && small < smallMovesPerSecond(bytesPerSecond)) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}

/**
 * Cancels the selected reassignments and returns them. Skips a reassignment if a new replica is in sync but an original
 * one is not, because dropping the new replica could take the partition below `min.insync.replicas` or lose
 * acknowledged records.
 */
export function cancelReassignments(
  cluster: Cluster,
  isChosen: (each: Reassignment) => boolean,
  dryRun = false,
): Promise<Reassignment[]> {
  return cluster.retrying(async () => {
    const chosen = (await listReassignments(cluster)).filter(isChosen);
    const { partitionOf } = await stateOf(cluster, chosen);
    const harmless = chosen.filter((each) => {
      const isr = partitionOf(each)?.isrNodes ?? [];
      return each.origin.every((id) => isr.includes(id)) || isr.every((id) => each.origin.includes(id));
    });
    if (dryRun) return harmless;
    await alterReassignments(
      cluster,
      harmless.map(({ topic, partition }) => ({ topic, partition, replicas: null })),
    );
    return harmless;
  });
}

/** Waits until none of the selected partitions is being reassigned. Returns whether it had to wait. */
export async function awaitEarlierReassignments(
  cluster: Cluster,
  { signal, onEvent }: Run,
  isChosen: (each: TopicPartition) => boolean = () => true,
): Promise<boolean> {
  for (let reportedCount = 0; ; await sleep(cluster.ports.clock, POLL_MS, signal)) {
    const { length } = (await cluster.retrying(() => listReassignments(cluster))).filter(isChosen);
    if (length === 0) return reportedCount > 0;
    const text = `waiting for ${count(length, 'earlier move')}; \`samsa cluster moves cancel\` cancels them`;
    if (length !== reportedCount) onEvent({ type: 'step', text });
    reportedCount = length;
  }
}

/**
 * Cancels these moves with `cancelReassignments`, except for partitions that another client has since given a different
 * target.
 */
export function cancelOwnReassignments(cluster: Cluster, moves: readonly Transfer[]): Promise<unknown> {
  const targets = new Map(moves.map((move) => [partitionName(move), move.to.join()]));
  return cancelReassignments(cluster, (each) => targets.get(partitionName(each)) === each.target.join());
}

/** Finds moves that are no longer valid. A plan may be hours old by the time its last moves start. */
async function outdatedOf(cluster: Cluster, moves: readonly Transfer[]): Promise<Dropped[]> {
  const targets = new Map((await listReassignments(cluster)).map((each) => [partitionName(each), each.target.join()]));
  const { partitionOf, isLive } = await stateOf(cluster, moves);
  const lossBy = await lastCopyCheck(cluster, moves, isLive);
  const objection = (move: Transfer): string | undefined => {
    const now = partitionOf(move);
    const target = targets.get(partitionName(move));
    // A move of a deleted partition needs no special handling, because the controller skips it.
    if (now === undefined) return undefined;
    if (target !== undefined) return target === move.to.join() ? undefined : 'another reassignment is in progress';
    if (![move.from.join(), move.to.join()].includes(now.replicaNodes.join())) {
      return 'its replicas have changed since planning';
    }
    const down = addedBy(move).find((id) => !isLive(id));
    if (down !== undefined) return `broker ${down} is down`;
    return now.leaderId < 0 ? 'it has no leader' : lossBy(move, now.leaderId, now.isrNodes);
  };
  return moves.flatMap((move) => {
    const why = objection(move);
    return why === undefined ? [] : [{ move, why }];
  });
}

/** Waits for a batch of moves to finish, and returns those that were skipped or cancelled. */
async function awaitBatch(
  cluster: Cluster,
  batch: readonly Transfer[],
  signal: AbortSignal,
  onProgress: OnProgress,
): Promise<Dropped[]> {
  const { clock } = cluster.ports;
  const dropped: Dropped[] = [];
  const left = new Set(batch);
  /** For each move, the time of the most recent check at which nothing was blocking it. */
  const lastUnblockedMs = new Map(batch.map((move) => [move, clock.monotonic()]));

  for (let inspectedMs = clock.monotonic(); ; await sleep(cluster.ports.clock, POLL_MS, signal)) {
    const ongoing = new Set((await cluster.retrying(() => listReassignments(cluster))).map(partitionName));
    const ended = [...left].filter((move) => !ongoing.has(partitionName(move)));
    if (ended.length > 0) {
      await expectArrived(cluster, ended, signal);
      for (const move of ended) left.delete(move);
      onProgress(ended);
    }
    if (left.size === 0) return dropped;

    if (clock.monotonic() - inspectedMs < INSPECT_MS) continue;
    const { copiedBytes, hindered } = await cluster.retrying(() => inspect(cluster, [...left]));
    inspectedMs = clock.monotonic();
    onProgress([], copiedBytes);

    for (const move of left) if (!hindered.some((each) => each.move === move)) lastUnblockedMs.set(move, inspectedMs);
    const hopeless = hindered.filter(
      ({ move, isFinal }) => isFinal || inspectedMs - lastUnblockedMs.get(move)! > BROKER_TIMEOUT_MS,
    );
    if (hopeless.length === 0) continue;

    await cancelOwnReassignments(
      cluster,
      hopeless.map(({ move }) => move),
    );
    for (const { move, why } of hopeless) {
      left.delete(move);
      dropped.push({ move, why });
    }
  }
}

/** Measures reassignment progress and finds the moves that are currently blocked. */
async function inspect(cluster: Cluster, moves: readonly Transfer[]) {
  const { partitionOf, isLive } = await stateOf(cluster, moves);
  const receivers = new Set(moves.flatMap(addedBy).filter(isLive));
  // Query the brokers over separate connections. On a shared connection, a request to an unresponsive broker would
  // block all later requests.
  const child = cluster.createChild();
  const asked = queryLogDirs(child, receivers, { timeoutMs: INSPECT_MS, withSizes: true });
  const [{ logDirs }, tiers] = await Promise.all([asked, tierReports(child, receivers)]).finally(() => child.close());
  const sizes = new Map([...logDirs].map(([id, dirs]) => [id, sizesIn(dirs)]));
  const full = new Map([...logDirs].map(([id, dirs]) => [id, sizesIn(dirs.filter(isNearlyFull))]));

  let copiedBytes = 0;
  const hindered = moves.flatMap((move) => {
    const name = partitionName(move);
    const now = partitionOf(move);
    const added = addedBy(move);
    copiedBytes += Math.min(
      move.bytes,
      added.reduce((sum, id) => sum + (sizes.get(id)?.get(name) ?? 0), 0),
    );

    const filled = added.find((id) => full.get(id)?.has(name));
    if (filled !== undefined) return [{ move, why: `the disk of broker ${filled} is full`, isFinal: true }];
    const down = added.find((id) => !isLive(id) || now?.offlineReplicas.includes(id));
    if (down !== undefined) return [{ move, why: `broker ${down} is down`, isFinal: false }];

    for (const { id, report } of tiers) {
      // A new replica of a tiered partition stays empty until it has loaded its state from remote storage.
      const isEmpty = added.includes(id) && (sizes.get(id)?.get(name) ?? 0) === 0;
      if (!isEmpty || report?.failure?.topics.includes(move.topic) !== true) continue;
      return [{ move, why: `remote storage is failing on broker ${id}: ${report.failure.reason}`, isFinal: false }];
    }
    return now?.leaderId === -1 ? [{ move, why: 'it has no leader', isFinal: false }] : [];
  });

  return { copiedBytes, hindered };
}

/**
 * Verifies that the partitions have their target replicas. It is not enough that a reassignment is no longer listed as
 * ongoing, because it may have been cancelled.
 */
async function expectArrived(cluster: Cluster, moves: readonly Transfer[], signal: AbortSignal): Promise<void> {
  const { clock } = cluster.ports;
  for (const endMs = clock.monotonic() + METADATA_LAG_MS; ; await sleep(cluster.ports.clock, POLL_MS, signal)) {
    const [astray] = await cluster.retrying(() =>
      movesWhere(cluster, moves, ({ to }, { replicaNodes }) => to.join() !== replicaNodes.join()),
    );
    if (astray === undefined) return;
    if (clock.monotonic() < endMs) continue;
    const message = `the reassignment of ${partitionName(astray)} was cancelled or changed`;
    throw new KafkaError('NO_REASSIGNMENT_IN_PROGRESS', message);
  }
}

/**
 * Makes each partition's preferred replica the leader if it is in sync. For the other partitions, the controller does
 * this later (`auto.leader.rebalance.enable`).
 */
function electNewLeaders(cluster: Cluster, moves: readonly Transfer[]): Promise<void> {
  return cluster.retrying(async () => {
    const wanted = await movesWhere(
      cluster,
      moves,
      ({ to: [first] }, { leaderId, replicaNodes, isrNodes }) =>
        leaderId !== first && replicaNodes[0] === first && isrNodes.includes(first!),
    );
    if (wanted.length === 0) return;
    for (const { error } of await electLeaders(cluster, 'preferred', wanted)) if (error !== null) throw error;
  });
}

/** The moves whose partitions still exist and currently satisfy `condition`. */
async function movesWhere(
  cluster: Cluster,
  moves: readonly Transfer[],
  condition: (move: Transfer, now: PartitionNow) => boolean,
): Promise<Transfer[]> {
  const { partitionOf } = await stateOf(cluster, moves);
  return moves.filter((move) => {
    const now = partitionOf(move);
    return now !== undefined && condition(move, now);
  });
}

async function stateOf(cluster: Cluster, partitions: readonly TopicPartition[]) {
  const { brokers, topics } = await cluster.metadata([...new Set(partitions.map(({ topic }) => topic))]);
  return {
    isLive: (id: number): boolean => brokers.some(({ nodeId }) => nodeId === id),
    partitionOf: ({ topic, partition }: TopicPartition): PartitionNow | undefined =>
      topics.find(({ name }) => name === topic)?.partitions.find(({ partitionIndex }) => partitionIndex === partition),
  };
}
