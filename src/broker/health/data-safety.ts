/** Reports incidents in which this broker lost, or nearly lost, acknowledged records (ADR 0085). */

import { basename, dirname } from 'node:path';
import type { SuggestedCommand } from '../../../protocol/samsa/advice.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { adviceLine, suggest } from '../../common/text/advice.ts';
import { count, type ShellCommand, shellCommand } from '../../common/text/wording.ts';
import type { LogManager, LostFile } from '../log/directories/log-manager.ts';
import { ownerKey, type SalvageFile } from '../log/directories/salvage-files.ts';
import { clockJumpAdvice, describeJump, type ExpiryClock } from '../log/expiry-clock.ts';
import type { Incidents } from '../log/incidents.ts';
import { DAMAGED_JOURNAL_FILE } from '../log/journal/format.ts';
import type { Log } from '../log/log.ts';

interface DataSafetySources {
  readonly logs: Pick<LogManager, 'all' | 'lostFiles'>;
  readonly expiryClock: Pick<ExpiryClock, 'jump'>;
}

/** The maximum number of partitions that a finding lists by name. */
const MAX_NAMED = 10;

const SALVAGE_FILE = '.log.salvage';

/** What to do about each kind of file that shows a loss. */
const ADVICE: Readonly<Record<string, (files: readonly SalvageFile[]) => string>> = {
  [SALVAGE_FILE]: () =>
    'Records that are no longer in their log are saved in .log.salvage files. Read them, and produce the ones you need again.',
  [DAMAGED_JOURNAL_FILE]: ([example]) =>
    'The journal was corrupt after a crash. Check the disk. If the machine lost power, produce the latest records of ' +
    `unreplicated partitions again. Accepting the loss deletes ${example!.path}.`,
};

/** The partitions that the files belong to, as far as the metadata still has them. */
export function partitionsOf(files: readonly LostFile[]): TopicPartition[] {
  const all = files.flatMap(({ topicPartition }) => topicPartition ?? []);
  return [...new Map(all.map((each) => [partitionName(each), each])).values()];
}

export function dataSafetyFindings(nodeId: number, sources: DataSafetySources): Finding[] {
  const findings = [...lossFindings(nodeId, sources), ...cutBatchFindings(nodeId, sources)];
  const { jump } = sources.expiryClock;
  if (jump !== undefined) {
    const text = `the clock of broker ${nodeId} is ${describeJump(jump)}`;
    findings.push({ status: 'warning', text, ...clockJumpAdvice(jump) });
  }
  return findings;
}

/**
 * Returns the data loss problems to include in the health check. The messages omit topic names and paths, because
 * `/health` is unauthenticated.
 */
export function dataSafetyProblems(sources: DataSafetySources): string[] {
  const problems: string[] = [];
  const files = sources.logs.lostFiles();
  if (files.length > 0) {
    const kinds = kindsOf(files).map(({ name }) => name);
    problems.push(
      `acknowledged records may be lost, as ${kinds.join(' and ')} files show; run samsa cluster for details`,
    );
  }
  const { jump } = sources.expiryClock;
  if (jump !== undefined) {
    problems.push(`the system clock is ${describeJump(jump)}. ${adviceLine(clockJumpAdvice(jump))}`);
  }
  return problems;
}

/** Warns of logs whose oldest segments were deleted by hand (ADR 0161). */
export function missingHeadFindings(nodeId: number, logs: readonly Log[]): Finding[] {
  const affected = logs.filter(({ missingHead }) => missingHead !== undefined);
  if (affected.length === 0) return [];
  const { names, topics } = namesOf(affected);
  const text = `broker ${nodeId} lacks the oldest segments, which other replicas may still have: ${names}`;
  const advice =
    'It copies them back once twice their size is free, all replicas are in sync, and there are more replicas than min.insync.replicas. ' +
    'Until then, a reassignment that would remove their last copy waits. To drop the records instead, delete them.';
  return [{ status: 'warning', text, advice, topics }];
}

export function reportDeletedHead(incidents: Incidents, nodeId: number, place: TopicPartition): void {
  incidents.add(
    `broker ${nodeId} found the oldest segments missing, and their records now count as deleted: ${partitionName(place)}`,
    'If nobody deleted the files, check the disk. To free space, delete records or shorten the retention instead.',
    place.topic,
  );
}

function lossFindings(nodeId: number, sources: DataSafetySources): Finding[] {
  const files = sources.logs.lostFiles();
  if (files.length === 0) return [];
  const affected = partitionsOf(files);
  const { names, topics } = namesOf(affected.map((topicPartition) => ({ topicPartition })));
  const where = affected.length === 0 ? '' : ` of ${count(affected.length, 'partition')}: ${names}`;
  const kinds = kindsOf(files);
  const advice = kinds.map(({ name, found }) => ADVICE[name]!(found));
  const commands = [
    ...kinds.flatMap(({ name, found }) => (name === SALVAGE_FILE ? readSalvaged(found) : [])),
    suggest('Then accept the loss, which deletes the files', 'samsa cluster accept-loss'),
  ];
  const text = `broker ${nodeId} may have lost acknowledged records${where}`;
  return [{ status: 'problem', text, advice: advice.join(' '), commands, topics }];
}

/** Warns of intact batches that recovery has truncated, unless they are reported as a loss or their files are gone. */
function cutBatchFindings(nodeId: number, { logs }: DataSafetySources): Finding[] {
  const affected = [...logs.all()].filter(
    ({ hasCutIntactBatches, salvageFiles }) => hasCutIntactBatches && salvageFiles.some(({ kind }) => kind === 'spare'),
  );
  if (affected.length === 0) return [];
  const { names, topics } = namesOf(affected);
  const text = `broker ${nodeId} set aside intact records that followed corrupt or unwritten data: ${names}`;
  const advice =
    'No acknowledged record is lost if the topic is durable, or if an in-sync replica kept its power. Otherwise, read the ' +
    'records in the .log.salvage files. Delete these files to clear the warning.';
  const commands = [
    suggest(
      'Read the records',
      shellCommand`samsa dump-log --print-data-log ${salvageGlob(affected[0]!.salvageFiles[0]!)}`,
    ),
  ];
  return [{ status: 'warning', text, advice, commands, topics }];
}

/** The kinds in `ADVICE` that occur among the files, each with its files. */
function kindsOf(files: readonly SalvageFile[]): { readonly name: string; readonly found: SalvageFile[] }[] {
  return Object.keys(ADVICE).flatMap((name) => {
    const found = files.filter(({ path }) => basename(path).includes(name));
    return found.length === 0 ? [] : [{ name, found }];
  });
}

/** The command covers all the files, because the operator deletes them after reading. */
function readSalvaged(files: readonly SalvageFile[]): SuggestedCommand[] {
  const globs = [...new Map(files.map(salvageGlob).map((glob) => [String(glob), glob])).values()];
  const paths = files.length === 1 ? [files[0]!.path] : globs.slice(0, MAX_NAMED);
  const read = suggest('Read the records', shellCommand`samsa dump-log --print-data-log ${paths}`);
  if (globs.length <= MAX_NAMED) return [read];
  return [read, suggest('List the other partitions, and read theirs too', 'samsa cluster accept-loss --dry-run')];
}

/** Matches the files of the same partition. */
function salvageGlob({ path, owner }: SalvageFile): ShellCommand {
  if (owner === undefined) return shellCommand`${path}`;
  return shellCommand`${dirname(path)}/*.${ownerKey(owner)}.*.salvage*`;
}

function namesOf(logs: readonly Pick<Log, 'topicPartition'>[]): { readonly names: string; readonly topics: string[] } {
  const named = logs.slice(0, MAX_NAMED).map(({ topicPartition }) => topicPartition);
  const names = named.map(partitionName).join(', ') + (logs.length > named.length ? ', …' : '');
  return { names, topics: [...new Set(named.map(({ topic }) => topic))] };
}
