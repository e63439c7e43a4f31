/** Implements `samsa cluster moves` and `samsa cluster throttle`. */
import { partitionName } from '../../../../protocol/topic-partition.ts';
import {
  type Assignment,
  describeReassignments,
  prepareCancellation,
  prepareReassignments,
} from '../../../admin/manual-reassignments.ts';
import { listThrottles, prepareThrottle, prepareThrottleRemoval } from '../../../admin/replication-throttles.ts';
import { parseAssignment, readTextArgument, UsageError } from '../arguments.ts';
import { type ChangeFlags, runChange } from '../change-command.ts';
import type { Session } from '../session.ts';
import { type MoveFlags, rateOf } from './balance.ts';

export interface ChoiceFlags extends ChangeFlags {
  readonly partition?: number;
}

interface ThrottleFlags extends ChangeFlags {
  readonly topic?: readonly string[];
}

export async function listMoves({ cluster, output }: Session): Promise<void> {
  const moves = await describeReassignments(cluster);
  output.json(moves);
  if (output.isJson) return;
  if (moves.length === 0) return output.line('no reassignments in progress');
  const rows = moves.map((move) => ({
    partition: partitionName(move),
    from: move.from.join(),
    to: move.to.join(),
    bytes: move.bytes,
    copied: move.copied,
    done: move.bytes === null || move.bytes === 0 ? null : `${Math.floor((100 * move.copied) / move.bytes)} %`,
  }));
  output.table(rows, ['partition', 'from', 'to', 'bytes', 'copied', 'done']);
}

export async function startMoves(
  session: Session,
  pairs: readonly string[],
  flags: MoveFlags & { readonly file?: string },
): Promise<number> {
  const { cluster, output, stdin } = session;
  const { file } = flags;
  const bytesPerSecond = rateOf(flags);
  if (pairs.length === 0 && file === undefined) {
    throw new UsageError('no reassignments specified: pass one such as orders-0=2,3, or use --file');
  }
  const ofFile = file === undefined ? [] : parsePlan(await readTextArgument(file, stdin), file);
  const assignments = [...ofFile, ...pairs.map(parseMove)];
  return runChange(session, flags, {
    prepare: () => prepareReassignments(cluster, assignments, bytesPerSecond),
    isLong: true,
    report: ({ moves, logDirs }) => output.json({ moves, logDirs }),
  });
}

export function cancelMoves(session: Session, topics: readonly string[], flags: ChoiceFlags): Promise<number> {
  const choice = { topics, partition: flags.partition };
  return runChange(session, flags, { prepare: () => prepareCancellation(session.cluster, choice) });
}

export async function showThrottles({ cluster, output }: Session): Promise<void> {
  const { brokers, topics } = await listThrottles(cluster);
  if (output.isJson) return output.json({ brokers, topics });
  const rates = brokers.map((each) => ({ ...each, broker: `${each.broker ?? 'default'}` }));
  if (rates.length > 0) output.table(rates, ['broker', 'leader', 'follower']);
  if (topics.length > 0) output.table(topics, ['topic', 'leader', 'follower']);
  if (rates.length + topics.length === 0) output.line('nothing is throttled');
}

export async function throttle(session: Session, size: string, flags: ThrottleFlags): Promise<void> {
  const rate = rateOf({ throttle: size });
  await runChange(session, flags, { prepare: () => prepareThrottle(session.cluster, rate, flags.topic ?? []) });
  if (!flags.dryRun) session.output.line('run `samsa cluster throttle remove` to lift the throttle');
}

export function unthrottle(session: Session, flags: ThrottleFlags): Promise<number> {
  return runChange(session, flags, { prepare: () => prepareThrottleRemoval(session.cluster, flags.topic ?? []) });
}

function parseMove(text: string): Assignment {
  const [name, brokers] = parseAssignment(text);
  const [, topic, partition] = /^(.+)-(\d{1,9})$/.exec(name) ?? [];
  if (topic === undefined || !/^\d{1,9}(,\d{1,9})*$/.test(brokers)) {
    throw new UsageError(
      `'${text}' is not a valid reassignment: expected TOPIC-PARTITION=BROKERS, such as orders-0=2,3`,
    );
  }
  return { topic, partition: Number(partition), replicas: brokers.split(',').map(Number) };
}

function parsePlan(text: string, file: string): Assignment[] {
  const form = '{"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": [2, 3]}]}';
  let plan: { version?: unknown; partitions?: unknown } | null;
  try {
    plan = JSON.parse(text);
  } catch (cause) {
    throw new UsageError(`${file} is not JSON: expected ${form}. ${cause instanceof Error ? cause.message : cause}`, {
      cause,
    });
  }
  const { version = 1, partitions } = plan ?? {};
  if (version === 1 && Array.isArray(partitions) && partitions.every(isAssignment)) return partitions;
  throw new UsageError(`${file} is not a kafka-reassign-partitions plan: expected ${form}`);
}

function isAssignment(entry: Partial<Record<keyof Assignment, unknown>> | null): entry is Assignment {
  const { topic, partition, replicas, log_dirs: paths = [] } = entry ?? {};
  const hasReplicas = Array.isArray(replicas) && replicas.every(Number.isInteger);
  const hasPaths = Array.isArray(paths) && paths.every((path) => typeof path === 'string');
  return typeof topic === 'string' && Number.isInteger(partition) && hasReplicas && hasPaths;
}
