/** Implements `samsa consume` and `samsa tail`, which print messages from topics. */

import { KafkaError } from '../../../protocol/errors.ts';
import { isBeingRestored } from '../../../protocol/samsa/mirror.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { UNFINISHED_RESTORE_ADVICE } from '../../admin/mirror/mirror-status.ts';
import { listMirrorTopics } from '../../admin/mirror/mirror-topics.ts';
import { isTransientFailure } from '../../client/cluster.ts';
import { Fetcher } from '../../client/consume/fetch.ts';
import { type OffsetSpec, parseTime } from '../../client/consume/offset-spec.ts';
import type { Isolation } from '../../client/consume/offsets.ts';
import { PartitionReader, type PartitionReaderOptions, type ReadBatch } from '../../client/consume/partition-reader.ts';
import { MissingPartitionError } from '../../client/consume/start.ts';
import { ignoring } from '../../client/errors.ts';
import { GroupConsumer } from '../../client/groups/group-consumer.ts';
import { count } from '../../common/text/wording.ts';
import { ExitCode } from '../exit-code.ts';
import { parseOffset, UsageError } from './arguments.ts';
import { type ClientFlags, clientProperties } from './client-properties.ts';
import { MessagePrinter, type PrintFlags } from './message-printer.ts';
import { reportingWaits, type Session } from './session.ts';
import { isInterrupted } from './standard-output.ts';

export interface ConsumeFlags extends ClientFlags, PrintFlags {
  /** Where to start, and as in kcat also `e@TIME`, where to stop. */
  readonly offset?: readonly string[];
  readonly partition?: readonly number[];
  readonly exitAtEnd?: boolean;
  readonly group?: string;
  readonly isolation?: Isolation;
}

/** As in kcat and the console, so that a copy does not turn aborted records into ordinary ones. */
const DEFAULT_ISOLATION = 'read_committed';

/** Partitions that are read directly, or as a member of a group. */
interface Source {
  poll(): Promise<readonly ReadBatch[]>;
  /** Called for a batch that was not printed completely, with the first offset that was not. */
  seek?(batch: ReadBatch, offset: number): void;
  /** Called after each batch, with whether its partition has reached the end that the flags set. */
  advance(batch: ReadBatch, hasEnded: boolean): void;
  hasEnded(): boolean;
}

/**
 * Prints messages until it reaches the end of the partitions (`--exit-at-end`) or the time of `-o e@`, has
 * printed `--count` messages, or is interrupted. Resolves to the exit code.
 */
export async function consume(given: Session, topics: readonly string[], flags: ConsumeFlags): Promise<number> {
  const session = reportingWaits(given);
  const printer = await MessagePrinter.open(session, topics, flags, isEndless(flags));
  await reportRestores(session, topics, flags);
  try {
    const { group } = flags;
    if (group !== undefined) return await consumeAsMember(session, topics, { ...flags, group }, printer);
    return await printAll(session, await openPartitions(session, topics, flags), flags, printer);
  } finally {
    printer.report();
  }
}

/** Resolves to the exit code. */
async function printAll(
  session: Session,
  source: Source,
  flags: ConsumeFlags,
  printer: MessagePrinter,
): Promise<number> {
  const { endMs = Number.POSITIVE_INFINITY } = rangeOf(flags);
  const signal = session.printSignal(() => reportInterruption(session, flags, printer));
  const reportTransaction = openTransactionReporter(session, flags);
  const rewind = (batch: ReadBatch, printed: number): void => {
    if (printed < batch.messages.length) source.seek?.(batch, batch.messages[printed]!.offset);
  };

  while (!printer.isDone && !source.hasEnded()) {
    if (signal.aborted) {
      if (isEndless(flags) || !isInterrupted(signal)) break;
      reportInterruption(session, flags, printer);
      return ExitCode.FAILED;
    }

    const batches = await source.poll();
    for (const [at, batch] of batches.entries()) {
      // As in kcat, a partition ends at its first message that is too late, even if earlier timestamps follow it.
      const stop = batch.messages.findIndex(({ timestamp }) => timestamp >= endMs);
      const before = printer.printed;
      await printer.print(stop < 0 ? batch.messages : batch.messages.slice(0, stop)).catch((failure: unknown) => {
        for (const unprinted of batches.slice(at)) rewind(unprinted, 0);
        throw failure;
      });
      rewind(batch, printer.printed - before);

      // Compare the position with the partition's current end offset, so that `--exit-at-end` also reads messages that
      // arrived after the command started, as kcat does.
      const isAtEnd = flags.exitAtEnd === true && batch.nextOffset >= batch.endOffset;
      if (stop < 0) reportTransaction(batch);
      source.advance(batch, stop >= 0 || isAtEnd);
    }
  }
  return ExitCode.OK;
}

/** Reports how far the command got before a signal stopped it, unless nothing else would have ended it. */
function reportInterruption({ stderr }: Session, flags: ConsumeFlags, { printed }: MessagePrinter): void {
  if (isEndless(flags)) return;
  const effect = flags.group === undefined ? 'start over' : "continue from the group's last commit";
  stderr.write(
    'samsa: interrupted, so the output is incomplete\n' +
      `This run printed ${count(printed, 'record')}. Repeat the command to ${effect}.\n`,
  );
}

function isolationOf({ env }: Session, flags: ConsumeFlags): Isolation {
  const level = flags.isolation ?? clientProperties(flags, env).get('isolation.level') ?? DEFAULT_ISOLATION;
  const isolation = level.trim().toLowerCase();
  if (isolation === 'read_committed' || isolation === 'read_uncommitted') return isolation;
  throw new UsageError(`isolation.level=${level} is invalid: expected read_committed or read_uncommitted`);
}

/** Whether only a signal or a closed pipe ends the command, so that neither leaves its output incomplete. */
function isEndless(flags: ConsumeFlags): boolean {
  return flags.exitAtEnd !== true && flags.count === undefined && rangeOf(flags).endMs === undefined;
}

/** A topic returns no records until its restore is complete, so `--exit-at-end` would never reach its end. */
async function reportRestores({ cluster, stderr }: Session, topics: readonly string[], flags: ConsumeFlags) {
  // A consumer need not have the permission to describe configs.
  const mirrors = await listMirrorTopics(cluster, topics).catch(ignoring('TOPIC_AUTHORIZATION_FAILED'));
  for (const { name } of mirrors?.filter(isBeingRestored) ?? []) {
    const message = `${name} cannot be read yet, because its restore is running or was interrupted. ${UNFINISHED_RESTORE_ADVICE}`;
    if (flags.exitAtEnd === true) throw new KafkaError('OFFSET_NOT_AVAILABLE', message);
    stderr.write(`samsa: waiting: ${message}\n`);
  }
}

export interface TailFlags extends Omit<ConsumeFlags, 'offset' | 'group' | 'count'> {
  readonly lines: number;
  readonly follow: boolean;
}

/** Prints the last messages of each partition, then follows new messages. */
export function tail(session: Session, topics: readonly string[], flags: TailFlags): Promise<number> {
  const options = { ...flags, offset: [`-${flags.lines}`], exitAtEnd: !flags.follow };
  return consume(session, topics, options);
}

function rangeOf({ offset = [] }: ConsumeFlags): { readonly start: OffsetSpec; readonly endMs: number | undefined } {
  const start = parseOffset(offset.findLast((each) => !each.startsWith('e@')) ?? 'earliest');
  const time = offset.findLast((each) => each.startsWith('e@'))?.slice('e@'.length);
  if (time === undefined) return { start, endMs: undefined };

  const endMs = /^\d{1,15}$/.test(time) ? Number(time) : parseTime(time, Date.now());
  if (endMs !== undefined) return { start, endMs };
  throw new UsageError(
    `'e@${time}' is not a valid end: after e@, use milliseconds, a date such as 2026-01-31T12:00:00Z, or 5m for five minutes ago`,
  );
}

function readerOptions(session: Session, flags: ConsumeFlags): PartitionReaderOptions {
  const onRecreated = (topic: string): void =>
    void session.stderr.write(`samsa: ${topic} was deleted and created again; reading it from the beginning\n`);
  return { isolation: isolationOf(session, flags), onRecreated, ...timeoutOf(session, flags) };
}

async function openPartitions(session: Session, topics: readonly string[], flags: ConsumeFlags): Promise<Source> {
  const { cluster } = session;
  const { start } = rangeOf(flags);
  const options = readerOptions(session, flags);

  // Fetches get their own connections, so that lookups do not queue behind a long poll.
  const fetcher = new Fetcher(cluster.createChild());
  const reader = new PartitionReader(cluster, { ...options, offsetReset: 'earliest' }, fetcher);
  try {
    for (const topic of topics) await reader.open(topic, start, { partitions: flags.partition });
  } catch (failure) {
    throw failure instanceof MissingPartitionError ? new UsageError(failure.message) : failure;
  }

  const offsets = new Map(reader.positions().map((each) => [partitionName(each), each.offset]));
  return {
    poll: () => reader.poll(),
    advance(batch, hasEnded) {
      reportDeleted(session, batch, offsets.get(partitionName(batch)) ?? -1);
      offsets.set(partitionName(batch), batch.nextOffset);
      if (hasEnded) reader.drop(batch);
    },
    hasEnded: () => reader.positions().length === 0,
  };
}

/** The reader skips to the log start offset if retention overtakes it. */
function reportDeleted({ stderr }: Session, batch: ReadBatch, expectedOffset: number): void {
  if (expectedOffset >= 0 && batch.fetchOffset > expectedOffset) {
    const range = `offsets ${expectedOffset} to ${batch.fetchOffset - 1} of ${partitionName(batch)}`;
    stderr.write(`samsa: ${range} were deleted before they could be read\n`);
  }
}

/**
 * Explains an open transaction once for each partition that `--exit-at-end` ends at one. Otherwise it explains only the
 * first wait, because a topic with transactional producers nearly always has an open transaction.
 */
function openTransactionReporter({ stderr }: Session, { exitAtEnd }: ConsumeFlags): (batch: ReadBatch) => void {
  const reported = new Set<string>();
  return (batch) => {
    if (batch.nextOffset < batch.endOffset || batch.endOffset >= batch.highWatermark) return;
    const name = partitionName(batch);
    if (exitAtEnd === true ? reported.has(name) : reported.size > 0) return;

    reported.add(name);
    stderr.write(
      exitAtEnd === true
        ? `samsa: ${name} ends at offset ${batch.endOffset}, where a transaction is still open. ` +
            'Later records can be read once it commits or aborts.\n'
        : `samsa: waiting for an open transaction in ${name}. ` +
            'To see records before it ends, use --isolation read_uncommitted.\n',
    );
  };
}

/** With `--exit-at-end`, time out instead of waiting forever for an unavailable broker. */
function timeoutOf({ cluster }: Session, { exitAtEnd }: ConsumeFlags): { readonly retryTimeoutMs?: number } {
  return exitAtEnd === true ? { retryTimeoutMs: cluster.config.apiTimeoutMs } : {};
}

async function consumeAsMember(
  session: Session,
  topics: readonly string[],
  flags: ConsumeFlags & { readonly group: string },
  printer: MessagePrinter,
): Promise<number> {
  const { cluster } = session;
  if (flags.partition !== undefined) {
    throw new UsageError('--partition cannot be used with --group: the group assigns the partitions');
  }
  if (flags.search !== undefined) {
    throw new UsageError('--search cannot be used with --group: the group would lose the records that do not match');
  }

  const { start, endMs } = rangeOf(flags);
  if (endMs !== undefined) {
    throw new UsageError('-o e@TIME cannot be used with --group: a member has to read all of its partitions');
  }
  if (start.kind !== 'earliest' && start.kind !== 'latest') {
    throw new UsageError(
      'a group starts from its committed offsets; --offset can only be earliest or latest, for partitions without one. ' +
        'To change the offsets of a group, use samsa group reset.',
    );
  }

  // Fail fast if the topic does not exist; a group member would wait for it indefinitely.
  for (const topic of topics) await cluster.topic(topic);

  const consumer = new GroupConsumer(cluster, {
    ...readerOptions(session, flags),
    groupId: flags.group,
    topics,
    offsetReset: start.kind,
  });

  const code = await printAll(session, assignedTo(consumer, flags), flags, printer).catch(async (failure: unknown) => {
    await consumer.close();
    throw failure;
  });

  const { isCommitRefused } = await consumer.close();
  if (!isCommitRefused) return code;

  session.stderr.write(
    `samsa: the last commit was refused, because group ${flags.group} has rebalanced without this consumer. ` +
      'The group will read the records since the previous commit again.\n',
  );
  return isEndless(flags) ? code : ExitCode.FAILED;
}

/** The partitions that the group assigns. Only the messages that were printed count as consumed. */
function assignedTo(consumer: GroupConsumer, { exitAtEnd }: ConsumeFlags): Source {
  const ended = new Map<string, boolean>();
  return {
    poll: () =>
      consumer.poll().catch((failure: unknown) => {
        // Without `--exit-at-end`, keep retrying until the cluster recovers. The error has already been printed.
        if (exitAtEnd === true || !isTransientFailure(failure)) throw failure;
        return [];
      }),
    seek: (batch, offset) => consumer.seek(batch, offset),
    advance: (batch, hasEnded) => void ended.set(partitionName(batch), hasEnded),
    hasEnded() {
      const mine = consumer.assignment();
      return mine.length > 0 && mine.every((each) => ended.get(partitionName(each)));
    },
  };
}
