/** Implements `samsa backup` and `samsa restore`. */

import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Record } from '../../../protocol/records/batch.ts';
import { BackupError, DamagedObject } from '../../admin/backup/archive.ts';
import { takeBackup } from '../../admin/backup/backup.ts';
import { listBackups as list, prune, verify } from '../../admin/backup/maintenance.ts';
import { restore as restoreFrom } from '../../admin/backup/restore.ts';
import type { RestoreOptions } from '../../admin/backup/restore-options.ts';
import { takeSlice } from '../../admin/backup/slice.ts';
import type { SchemaUse } from '../../admin/backup/slice-schemas.ts';
import type { TransferOptions } from '../../admin/backup/transfer.ts';
import { parseTime } from '../../client/consume/offset-spec.ts';
import { formatGuid } from '../../client/schemas/schema-content.ts';
import { roughly } from '../../common/config/units.ts';
import { NodeFileSystem } from '../../common/platform/files/node-file-system.ts';
import { directoryOf, openStore } from '../../common/storage/open-store.ts';
import type { OutageRetries, Store } from '../../common/storage/store.ts';
import { count } from '../../common/text/wording.ts';
import { mayBeInteger, PARTS, schemaMark } from '../../services/schema-registry/wire.ts';
import { ExitCode } from '../exit-code.ts';
import { printAcls } from './acl.ts';
import { parseAssignment, parseConfig, UsageError } from './arguments.ts';
import { printNotCopied } from './not-copied.ts';
import type { Session } from './session.ts';
import { printQuotas } from './user.ts';

const STORE_TIMEOUT_MS = 30_000;
const STORE_RETRY_MINUTES = 2;

interface SharedFlags {
  readonly topics?: readonly string[];
  readonly schemasTopic?: string;
  readonly dryRun?: boolean;
}

interface BackupFlags extends SharedFlags {
  readonly to: string;
  readonly full?: boolean;
  readonly last?: number;
  readonly since?: string;
}

export function backup(session: Session, flags: BackupFlags): Promise<number> {
  const { cluster, output } = session;
  const sinceMs = timeOf('--since', flags.since);
  const isSlice = (flags.last ?? sinceMs) !== undefined;
  const kind = isSlice ? 'slice' : 'backup';
  if (flags.last !== undefined && flags.last < 1) throw new UsageError('--last must be at least 1');

  return withStore(
    session,
    flags.to,
    async (store, transfer) => {
      if (store.name.startsWith('file:')) refuseLogDirectory(directoryOf(store.name));
      const options = { ...flags, ...transfer, topics: patternsOf(flags) };
      const result = isSlice
        ? await takeSlice(cluster, store, { ...options, sinceMs, schemasOf })
        : await takeBackup(cluster, store, options);
      const { id, topics, groups, acls, hasSchemas, copiedBytes, totalBytes, warnings } = result;
      finish(session, result, warnings);
      const rows = topics.map(({ topic, partitions, newOffsets }) => ({
        topic,
        partitions,
        'new-offsets': newOffsets,
      }));
      if (!output.isJson) output.table(rows, ['topic', 'partitions', 'new-offsets']);
      const schemas = hasSchemas ? ', schemas' : '';
      const delayed = result.delayedMessages > 0 ? `, ${count(result.delayedMessages, 'delayed message')}` : '';
      const content = `${count(topics.length, 'topic')}, ${count(groups, 'group')}, ${count(acls, 'ACL')}${delayed}${schemas}`;
      if (id === null) output.line(`would back up ${content}; nothing was changed (--dry-run)`);
      else output.line(`${kind} ${id}: ${content}; copied ${size(copiedBytes)} of ${size(totalBytes ?? 0)}`);
      printNotCopied(output, result);
    },
    isSlice ? 'Empty the location before you take the slice again' : undefined,
  );
}

function schemasOf(record: Record): SchemaUse[] {
  const marks = PARTS.flatMap((part) => schemaMark(record, part) ?? []);
  return marks.map((mark) => ({
    id: typeof mark.id === 'number' ? mark.id : formatGuid(mark.id),
    isCertain: !mayBeInteger(mark),
  }));
}

/** Throws if the path is a broker's log directory, or is inside one. */
function refuseLogDirectory(path: string): void {
  const directory = existsSync(path) ? realpathSync(path) : path;
  if (existsSync(join(directory, 'meta.properties'))) {
    throw new UsageError(
      `${directory} is a log directory, so a backup inside it would be lost with the data. Use --to with a directory on another disk, or a bucket`,
    );
  }
  if (dirname(directory) !== directory) refuseLogDirectory(dirname(directory));
}

export function listBackups(session: Session, url: string): Promise<number> {
  return withStore(session, url, async (store) => {
    const rows = (await list(store)).map(({ missedOffsets: missed, ...each }) => ({ ...each, missed }));
    session.output.table(rows, ['id', 'time', 'topics', 'groups', 'bytes', 'missed']);
  });
}

export function verifyBackups(session: Session, url: string, flags: { backup?: string }): Promise<number> {
  const { output } = session;
  return withStore(session, url, async (store, transfer) => {
    const result = await verify(store, { ...transfer, backupId: flags.backup });
    const { backups, segments, bytes, damaged, warnings } = result;
    finish(session, result, warnings);
    for (const { key, fault, backups: affected } of damaged) {
      output.finding({ status: 'problem', text: `${key} ${fault}` });
      if (affected.length > 0) output.line(`  affects backup ${affected.join(', ')}`);
    }
    if (damaged.length > 0) {
      const advice = 'Recover them from an earlier version in the bucket, or run samsa backup --full';
      throw new BackupError(
        `${store.name} has ${count(damaged.length, 'damaged object')}, such as ${damaged[0]!.key}. ${advice}`,
      );
    }
    const what = backups.length === 0 ? 'tiered storage' : count(backups.length, 'backup');
    output.finding({ status: 'ok', text: `verified ${what}: ${count(segments, 'segment')}, ${size(bytes)}` });
  });
}

export function pruneBackups(
  session: Session,
  url: string,
  { keep, keepSince, dryRun = false }: { keep?: number; keepSince?: string; dryRun?: boolean },
): Promise<number> {
  if (keep === undefined && keepSince === undefined) throw new UsageError('specify --keep, --keep-since, or both');
  if (keep === 0) throw new UsageError('--keep must be at least 1');
  const keepSinceMs = timeOf('--keep-since', keepSince);
  return withStore(session, url, async (store, transfer) => {
    const result = await prune(store, { ...transfer, keep: keep ?? 1, keepSinceMs, dryRun });
    finish(session, { ...result, changed: !dryRun }, result.warnings);
    const verb = dryRun ? 'would delete' : 'deleted';
    for (const id of result.deleted) session.output.line(`${verb} backup ${id}`);
    const segments = `${count(result.deletedSegments, 'segment')} (${size(result.freedBytes)})`;
    session.output.line(`${verb} ${segments}; keeping ${count(result.kept.length, 'backup')}`);
  });
}

/** The options whose flags have the same name and type. */
type SameOptions =
  'replicationFactor' | 'history' | 'allAcls' | 'partialTransactions' | 'skipActiveGroups' | 'allowExpired';

interface RestoreFlags extends SharedFlags, Pick<RestoreOptions, SameOptions> {
  readonly from: string;
  readonly at?: string;
  readonly backup?: string;
  readonly rename?: readonly string[];
  readonly config?: readonly string[];
  readonly schemas: boolean;
  readonly partitions?: readonly string[];
  readonly endOffset?: readonly string[];
}

export function restore(session: Session, flags: RestoreFlags): Promise<number> {
  const { cluster, output } = session;
  const { dryRun = false } = flags;
  const options = {
    ...flags,
    atMs: timeOf('--at', flags.at),
    backupId: flags.backup,
    topics: patternsOf(flags),
    renames: new Map(flags.rename?.map(parseAssignment)),
    configs: new Map(flags.config?.map(parseConfig)),
    schemasTopic: flags.schemas ? flags.schemasTopic : null,
    partitionCounts: new Map(flags.partitions?.map(partitionCountOf)),
    endOffsets: new Map(flags.endOffset?.map(endOffsetOf)),
    dryRun,
  };

  return withStore(session, flags.from, async (store, transfer) => {
    const result = await restoreFrom(cluster, store, { ...options, ...transfer }).catch((failure: unknown) => {
      if (!(failure instanceof DamagedObject)) throw failure;
      const advice =
        'Run samsa backup verify to list all damaged objects. To restore without them, use --topics or --backup, ' +
        'or --no-history if they belong to __consumer_offsets, __transaction_state or __scheduled_messages';
      throw new BackupError(`${failure.message}. ${advice}`, { cause: failure });
    });

    const { backupId, topics, groups, acls, schemaRecords, warnings } = result;
    finish(session, { ...result, changed: !dryRun }, warnings);
    const rows = topics.flatMap(({ topic, from, partitions }) => partitions.map((each) => ({ topic, from, ...each })));
    if (!output.isJson) output.table(rows, ['topic', 'from', 'partition', 'start', 'end']);
    if (!output.isJson && acls > 0) printAcls(output, result.aclRules);
    if (!output.isJson && result.quotas.length > 0) printQuotas(output, result.quotas);

    const content = [
      count(topics.length, 'topic'),
      count(groups.length, 'group'),
      count(acls, 'ACL'),
      ...(result.delayedMessages > 0 ? [count(result.delayedMessages, 'delayed message')] : []),
      count(schemaRecords, 'schema record'),
    ];
    const origin = backupId === null ? 'tiered storage' : `backup ${backupId}`;
    output.line(`${dryRun ? 'would restore' : 'restored'} ${content.join(', ')} from ${origin}`);
    printNotCopied(output, result);
  });
}

/**
 * Opens the backup store at `location` (an `s3://` URL, a `file://` URL or a path) and runs `work` on it. If a signal
 * interrupts the work, the command exits with a non-zero code.
 */
async function withStore(
  session: Session,
  location: string,
  work: (store: Store, transfer: TransferOptions) => Promise<void>,
  afterStop = 'Run the same command again to resume',
): Promise<number> {
  const isUrl = /^[a-z][a-z\d+]+:/i.test(location);
  if (isUrl && !/^(?:s3:\/\/[\w.-]+(?:\/[^?#]*)?|file:\/\/\/.*)$/.test(location)) {
    throw new UsageError('the location must have the form s3://bucket/prefix or file:///directory');
  }
  const url = isUrl ? location : pathToFileURL(resolve(location)).href;
  const signal = session.signal();
  const retries = outageRetries(session, signal);
  const settings = { samsaRemoteStorage: url, samsaRemoteStorageTimeoutMs: STORE_TIMEOUT_MS, retries };
  const store = await openStore(settings, { fs: new NodeFileSystem(), clock: session.cluster.ports.clock });
  try {
    await work(store, { signal, onProgress: session.progress.update });
    return ExitCode.OK;
  } catch (failure) {
    if (!signal.aborted) throw failure;
    session.stderr.write(`samsa: stopped. ${afterStop}.\n`);
    return ExitCode.FAILED;
  } finally {
    store.close();
  }
}

/** Reports only the first failure, because parallel transfers fail together and a throttled run has many. */
function outageRetries({ progress, stderr }: Session, signal: AbortSignal): OutageRetries {
  let isReported = false;
  const onRetrying = ({ message }: Error): void => {
    if (isReported) return;
    isReported = true;
    progress.clear();
    stderr.write(`samsa: warning: ${message}. Retrying for up to ${STORE_RETRY_MINUTES} minutes.\n`);
  };
  return { forMs: STORE_RETRY_MINUTES * 60_000, signal, onRetrying };
}

/**
 * Prints the result and any warnings. Warnings go to standard error, so that they are still visible with --json and are
 * included in cron's email output.
 */
function finish({ output, progress, stderr }: Session, result: object, warnings: readonly string[]): void {
  progress.clear();
  for (const warning of warnings) stderr.write(`samsa: warning: ${warning}\n`);
  output.json(result);
}

function patternsOf({ topics }: SharedFlags): string[] | undefined {
  return topics?.flatMap((each) => each.split(','));
}

function partitionCountOf(text: string): [topic: string, count: number] {
  const [topic, digits] = parseAssignment(text);
  if (/^[1-9]\d{0,4}$/.test(digits)) return [topic, Number(digits)];
  throw new UsageError(`--partitions must be a topic and a count, such as orders=6, not '${text}'`);
}

function endOffsetOf(text: string): [partition: string, offset: number] {
  const [partition, digits] = parseAssignment(text);
  if (/-\d+$/.test(partition) && /^\d{1,15}$/.test(digits)) return [partition, Number(digits)];
  throw new UsageError(`--end-offset must be a partition and an offset, such as orders-0=100, not '${text}'`);
}

function timeOf(flag: string, text: string | undefined): number | undefined {
  const timeMs = text === undefined ? undefined : parseTime(text, Date.now());
  if (text === undefined || timeMs !== undefined) return timeMs;
  throw new UsageError(`${flag} must be a date such as 2026-01-31T12:00Z, or 5m for five minutes ago, not '${text}'`);
}

function size(bytes: number): string {
  return roughly(bytes, 'bytes');
}
