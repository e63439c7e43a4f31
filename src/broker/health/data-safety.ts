/** Reports incidents in which this broker lost, or nearly lost, acknowledged records (ADR 0085). */
import type { Finding } from '../../../protocol/broker-reports.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { count } from '../../admin/health/finding.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import { clockJumpAdvice, type ExpiryClock, hoursOf } from '../log/expiry-clock.ts';
import type { Log } from '../log/log.ts';

interface DataSafetySources {
  readonly logs: Pick<LogManager, 'all' | 'replayLeftovers'>;
  readonly expiryClock: Pick<ExpiryClock, 'jump' | 'deliveryLagMs'>;
}

/**
 * The maximum number of partitions that are listed by name in a reported problem. This keeps the report within its size
 * limit.
 */
const MAX_NAMED = 10;

/** Returns the logs that have `.lost` files, which hold truncated records that may have been acknowledged. */
export function logsWithLostRecords({ logs }: { readonly logs: Pick<LogManager, 'all'> }): Log[] {
  return [...logs.all()].filter(({ discarded }) => !discarded.isEmpty && discarded.lostFiles.length > 0);
}

function logsWithHoles({ logs }: DataSafetySources): Log[] {
  return [...logs.all()].filter(({ damagedFrom }) => damagedFrom !== undefined);
}

export function dataSafetyFindings(nodeId: number, sources: DataSafetySources): Finding[] {
  const findings = [
    ...holeFindings(nodeId, logsWithHoles(sources)),
    ...lostRecordFindings(nodeId, logsWithLostRecords(sources)),
    ...replayFindings(nodeId, sources),
  ];
  const { jump, deliveryLagMs } = sources.expiryClock;
  if (jump !== undefined) {
    const text = `the clock of broker ${nodeId} is ${hoursOf(jump)} ahead of the expected time`;
    findings.push({ status: 'warning', text, advice: clockJumpAdvice(jump, deliveryLagMs) });
  }
  return findings;
}

/**
 * Returns the data loss problems to include in the health check. The messages omit topic names and paths, because
 * `/health` is unauthenticated.
 */
export function dataSafetyProblems(sources: DataSafetySources): string[] {
  const problems: string[] = [];
  const damaged = logsWithHoles(sources).length;
  if (damaged > 0) {
    problems.push(`records of ${count(damaged, 'partition')} were lost to disk damage; run samsa cluster for details`);
  }
  const { length } = logsWithLostRecords(sources);
  if (length > 0) {
    problems.push(
      `records that may have been acknowledged were truncated from ${count(length, 'partition')} and saved to ` +
        '.log.lost files; run samsa cluster for details',
    );
  }
  const { damagedJournals, lostFiles } = sources.logs.replayLeftovers();
  if (damagedJournals.length > 0) {
    problems.push(
      'a journal was corrupt after a crash, so acknowledged records may be missing; run samsa cluster for details',
    );
  }
  if (lostFiles.length > 0) {
    problems.push(
      `records of missing partitions were saved to ${count(lostFiles.length, '.log.lost file')} after a crash; run samsa cluster for details`,
    );
  }
  const { jump, deliveryLagMs } = sources.expiryClock;
  if (jump !== undefined) {
    problems.push(
      `the system clock is ${hoursOf(jump)} ahead of the expected time. ${clockJumpAdvice(jump, deliveryLagMs)}`,
    );
  }
  return problems;
}

function replayFindings(nodeId: number, { logs }: DataSafetySources): Finding[] {
  const { damagedJournals, lostFiles } = logs.replayLeftovers();
  const findings: Finding[] = [];
  if (damagedJournals.length > 0) {
    findings.push({
      status: 'problem',
      text: `the journal of broker ${nodeId} was corrupt after a crash, so acknowledged records may be missing`,
      advice:
        'Its intact records were restored, or saved in .log.lost files. Check the disk. If the machine lost power, produce ' +
        `the latest records of unreplicated partitions again. Then delete ${damagedJournals[0]}.`,
    });
  }
  if (lostFiles.length > 0) {
    findings.push({
      status: 'problem',
      text: `broker ${nodeId} could not restore acknowledged records after a crash, because their partitions were missing`,
      advice:
        `They are saved in ${count(lostFiles.length, '.log.lost file')} on that broker. Read them with samsa dump-log ` +
        `--print-data-log ${lostFiles[0]}, produce the ones you need again, and then delete the files.`,
    });
  }
  return findings;
}

function lostRecordFindings(nodeId: number, logs: readonly Log[]): Finding[] {
  const [example] = logs[0]?.discarded.lostFiles ?? [];
  if (example === undefined) return [];
  const { names, topics } = namesOf(logs);
  return [
    {
      status: 'problem',
      text: `broker ${nodeId} truncated records that may have been acknowledged from ${count(logs.length, 'partition')}: ${names}`,
      advice:
        `They are saved in .log.lost files on that broker. Read them with samsa dump-log --print-data-log ${example}, ` +
        'produce the ones you need again, and then delete the files.',
      topics,
    },
  ];
}

function holeFindings(nodeId: number, logs: readonly Log[]): Finding[] {
  const [log] = logs;
  if (log === undefined) return [];
  const { names, topics } = namesOf(logs);
  const example = `${log.directory}/${log.holes.from(log.localStartOffset)[0]!.file}`;
  return [
    {
      status: 'problem',
      text: `broker ${nodeId} lost records of ${count(logs.length, 'partition')} to disk damage: ${names}`,
      advice:
        'Start the brokers of the other replicas, from which the records are copied. If there is no other copy, consumers ' +
        `fail at the lost offsets until you accept the loss by deleting the .log.damaged files, such as ${example}.`,
      topics,
    },
  ];
}

function namesOf(logs: readonly Log[]): { readonly names: string; readonly topics: string[] } {
  const named = logs.slice(0, MAX_NAMED).map(({ topicPartition }) => topicPartition);
  const names = named.map(partitionName).join(', ') + (logs.length > named.length ? ', …' : '');
  return { names, topics: [...new Set(named.map(({ topic }) => topic))] };
}
