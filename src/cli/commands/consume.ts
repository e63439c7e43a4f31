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
import { GroupConsumer } from '../../client/groups/group-consumer.ts';
import type { ConsumedMessage } from '../../client/messages.ts';
import { count } from '../../common/text/wording.ts';
import type { ValueFormat } from '../../services/records/json/json-values.ts';
import { toExportedLines } from '../../services/records/messages/messages.ts';
import { ExitCode } from '../exit-code.ts';
import { parseOffset, UsageError } from './arguments.ts';
import { type ClientFlags, clientProperties } from './client-properties.ts';
import { messageFormat } from './message-format.ts';
import { type PlainSchemaFlags, Schemas } from './schemas.ts';
import { reportingWaits, type Session } from './session.ts';
import { isInterrupted } from './standard-output.ts';

export interface ConsumeFlags extends ClientFlags, PlainSchemaFlags {
  /** Where to start, and as in kcat also `e@TIME`, where to stop. */
  readonly offset?: readonly string[];
  readonly partition?: readonly number[];
  readonly count?: number;
  readonly exitAtEnd?: boolean;
  readonly format?: string;
  readonly nullKeys?: boolean;
  readonly values?: ValueFormat;
  /**
   * Whether to decode keys and values that were encoded with a schema. Defaults to true, except with `--json`, so that
   * piping the JSON output to `samsa produce` reproduces the original bytes.
   */
  readonly decode?: boolean;
  readonly schemasTopic?: string;
  readonly search?: string;
  readonly group?: string;
  readonly isolation?: Isolation;
}

/** As in kcat and the console, so that a copy does not turn aborted records into ordinary ones. */
const DEFAULT_ISOLATION = 'read_committed';
const DEFAULT_FORMAT = '%s\\n';

/** Prints a batch of messages. Resolves to false if standard output has been closed. */
type Print = (messages: readonly ConsumedMessage[]) => Promise<boolean>;

interface Export {
  readonly print: Print;
  /** A search shares this with `print`, so that they need only one registry and one sandbox thread. */
  readonly schemas: Schemas;
  /** Reports how far the command got before a signal stopped it, unless nothing else would have ended it. */
  readonly reportInterruption: () => void;
}

/**
 * Prints messages until it reaches the end of the partitions (`--exit-at-end`) or the time of `-o e@`, has
 * printed `--count` messages, or is interrupted. Resolves to the exit code.
 */
export async function consume(given: Session, topics: readonly string[], flags: ConsumeFlags): Promise<number> {
  const session = reportingWaits(given);
  const target = startExport(session, flags);
  await target.schemas.setPlain(flags, topics);
  await reportRestores(session, topics, flags);
  if (flags.group !== undefined) return consumeAsMember(session, topics, { ...flags, group: flags.group }, target);
  return consumePartitions(session, topics, flags, target);
}

function startExport(session: Session, flags: ConsumeFlags): Export {
  const schemas = new Schemas(session.cluster, flags.schemasTopic);
  const print = printer(session, schemas, flags);
  let printed = 0;
  return {
    schemas,
    async print(messages) {
      const isRead = await print(messages);
      if (isRead) printed += messages.length;
      return isRead;
    },
    reportInterruption() {
      if (isEndless(flags)) return;
      const effect = flags.group === undefined ? 'start over' : "continue from the group's last commit";
      session.stderr.write(
        'samsa: interrupted, so the output is incomplete\n' +
          `This run printed ${count(printed, 'message')}. Repeat the command to ${effect}.\n`,
      );
    },
  };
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

/** Returns the exit code of a command that was stopped before it reached its end or its count. */
function reportStop({ reportInterruption }: Export, flags: ConsumeFlags, signal: AbortSignal): number {
  if (isEndless(flags) || !isInterrupted(signal)) return ExitCode.OK;
  reportInterruption();
  return ExitCode.FAILED;
}

/** A topic returns no records until its restore is complete, so `--exit-at-end` would never reach its end. */
async function reportRestores({ cluster, stderr }: Session, topics: readonly string[], flags: ConsumeFlags) {
  const mirrors = await listMirrorTopics(cluster, topics).catch((failure: unknown) => {
    // A consumer need not have the permission to describe configs.
    if (failure instanceof KafkaError && failure.error === 'TOPIC_AUTHORIZATION_FAILED') return [];
    throw failure;
  });
  for (const { name } of mirrors.filter(isBeingRestored)) {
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

async function openReader(session: Session, topics: readonly string[], flags: ConsumeFlags): Promise<PartitionReader> {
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
  return reader;
}

async function consumePartitions(
  session: Session,
  topics: readonly string[],
  flags: ConsumeFlags,
  target: Export,
): Promise<number> {
  const { endMs = Number.POSITIVE_INFINITY } = rangeOf(flags);
  const reader = await openReader(session, topics, flags);
  const offsets = new Map(reader.positions().map((each) => [partitionName(each), each.offset]));
  const search =
    flags.search === undefined
      ? undefined
      : (await import('./search.ts')).startSearch(session, target.schemas, flags.search, flags);

  const signal = session.printSignal(target.reportInterruption);
  const reportWait = transactionWaitReporter(session, flags);
  let left = flags.count ?? Number.POSITIVE_INFINITY;
  const hasMore = () => left > 0 && reader.positions().length > 0;
  while (!signal.aborted && hasMore()) {
    for (const batch of await reader.poll()) {
      reportDeleted(session, batch, offsets.get(partitionName(batch)) ?? -1);
      offsets.set(partitionName(batch), batch.nextOffset);
      // As in kcat, a partition ends at its first message that is too late, even if earlier timestamps follow it.
      const stop = batch.messages.findIndex(({ timestamp }) => timestamp >= endMs);
      const inRange = stop < 0 ? batch.messages : batch.messages.slice(0, stop);
      const messages = (await search?.select(inRange)) ?? inRange;
      left = await printBatch({ ...batch, messages }, left, target.print);
      if (stop >= 0) {
        reader.drop(batch);
        continue;
      }
      reportWait(batch);

      // Compare the position with the partition's current end offset, so that `--exit-at-end` also reads messages that
      // arrived after the command started, as kcat does.
      if (flags.exitAtEnd === true && batch.nextOffset >= batch.endOffset) {
        reportOpenTransaction(session, batch);
        reader.drop(batch);
      }
    }
  }
  search?.report();
  return hasMore() ? reportStop(target, flags, signal) : ExitCode.OK;
}

/** The reader skips to the log start offset if retention overtakes it. */
function reportDeleted({ stderr }: Session, batch: ReadBatch, expectedOffset: number): void {
  if (expectedOffset >= 0 && batch.fetchOffset > expectedOffset) {
    const range = `offsets ${expectedOffset} to ${batch.fetchOffset - 1} of ${partitionName(batch)}`;
    stderr.write(`samsa: ${range} were deleted before they could be read\n`);
  }
}

function reportOpenTransaction({ stderr }: Session, batch: ReadBatch): void {
  if (batch.endOffset < batch.highWatermark) {
    stderr.write(
      `samsa: ${partitionName(batch)} ends at offset ${batch.endOffset}, where a transaction is still open. ` +
        'Later messages can be read once it commits or aborts.\n',
    );
  }
}

/** Explains only the first wait, because a topic with transactional producers nearly always has an open transaction. */
function transactionWaitReporter({ stderr }: Session, { exitAtEnd }: ConsumeFlags): (batch: ReadBatch) => void {
  let hasReported = false;
  return (batch) => {
    const isWaiting =
      exitAtEnd !== true && batch.nextOffset >= batch.endOffset && batch.endOffset < batch.highWatermark;
    if (!isWaiting || hasReported) return;

    hasReported = true;
    stderr.write(
      `samsa: waiting for an open transaction in ${partitionName(batch)}. ` +
        'To see messages before it ends, use --isolation read_uncommitted.\n',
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
  target: Export,
): Promise<number> {
  const { cluster } = session;
  if (flags.partition !== undefined) {
    throw new UsageError('--partition cannot be used with --group: the group assigns the partitions');
  }
  if (flags.search !== undefined) {
    throw new UsageError('--search cannot be used with --group: the group would lose the messages that do not match');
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

  const code = await printAssigned(session, consumer, flags, target).catch(async (failure: unknown) => {
    await consumer.close();
    throw failure;
  });

  const { isCommitRefused } = await consumer.close();
  if (!isCommitRefused) return code;

  session.stderr.write(
    `samsa: the last commit was refused, because group ${flags.group} has rebalanced without this consumer. ` +
      'The group will read the messages since the previous commit again.\n',
  );
  return isEndless(flags) ? code : ExitCode.FAILED;
}

/** Prints the messages of the partitions that the group assigns. Resolves to the exit code. */
async function printAssigned(
  session: Session,
  consumer: GroupConsumer,
  flags: ConsumeFlags,
  target: Export,
): Promise<number> {
  const signal = session.printSignal(target.reportInterruption);
  const reportWait = transactionWaitReporter(session, flags);
  const atEnd = new Map<string, ReadBatch>();
  let left = flags.count ?? Number.POSITIVE_INFINITY;
  while (left > 0) {
    if (signal.aborted) return reportStop(target, flags, signal);

    const batches = await consumer.poll().catch((failure: unknown) => {
      // Without `--exit-at-end`, keep retrying until the cluster recovers. The error has already been printed.
      if (flags.exitAtEnd === true || !isTransientFailure(failure)) throw failure;
      return [];
    });

    for (const batch of batches) {
      left = await printBatch(batch, left, target.print, (offset) => consumer.seek(batch, offset));
      reportWait(batch);
      if (batch.nextOffset >= batch.endOffset) atEnd.set(partitionName(batch), batch);
      else atEnd.delete(partitionName(batch));
    }

    const mine = consumer.assignment();
    if (flags.exitAtEnd === true && mine.length > 0 && mine.every((each) => atEnd.has(partitionName(each)))) {
      for (const batch of atEnd.values()) {
        reportOpenTransaction(session, batch);
      }
      break;
    }
  }
  return ExitCode.OK;
}

/**
 * Prints at most `left` messages. Returns how many more may be printed, or 0 if standard output has been closed. Only
 * the messages that were printed count as consumed.
 */
async function printBatch(
  { messages }: ReadBatch,
  left: number,
  print: Print,
  seek?: (offset: number) => void,
): Promise<number> {
  const wanted = messages.slice(0, left);
  const isRead = wanted.length === 0 || (await print(wanted));
  const printed = isRead ? wanted.length : 0;
  if (printed < messages.length) seek?.(messages[printed]!.offset);
  return isRead ? left - printed : 0;
}

function printer(session: Session, schemas: Schemas, flags: ConsumeFlags): Print {
  const print = plainPrinter(session, flags);
  if (!(flags.decode ?? !session.output.isJson)) return print;
  return async (messages) => {
    for await (const decoded of schemas.decode(messages)) if (!(await print(decoded))) return false;
    return true;
  };
}

function plainPrinter({ output }: Session, flags: ConsumeFlags): Print {
  if (output.isJson) {
    const values = flags.values ?? 'text';
    return (messages) => output.raw(toExportedLines(messages, values));
  }
  const format = messageFormat(flags.format ?? DEFAULT_FORMAT, flags);
  return (messages) => output.raw(format(messages));
}
