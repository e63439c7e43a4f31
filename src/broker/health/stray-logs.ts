/** Reports the logs that were set aside as `-stray` although they have records. */

import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { suggest } from '../../common/text/advice.ts';
import { count, shellCommand, someOf } from '../../common/text/wording.ts';
import type { LogManager } from '../log/directories/log-manager.ts';

type Logs = Pick<LogManager, 'strayLogs'>;

/** The directories of the logs whose topic has vanished from the metadata without a known deletion. */
export function logsOfLostTopics(logs: Logs): string[] {
  return logs.strayLogs().flatMap(({ directory, isTopicLost }) => (isTopicLost ? directory : []));
}

/** The message omits topic names and paths, because `/health` is unauthenticated. */
export function strayProblems(logs: Logs): string[] {
  const { length } = logsOfLostTopics(logs);
  if (length === 0) return [];
  return [`the metadata lacks the topic of ${count(length, 'log')} with records; run samsa cluster for details`];
}

export function strayFindings(nodeId: number, logs: Logs): Finding[] {
  const findings: Finding[] = [];
  const lost = logsOfLostTopics(logs);
  if (lost.length > 0) {
    findings.push({
      status: 'problem',
      text: `broker ${nodeId} has records of topics that are missing from the metadata, in ${someOf(lost)}`,
      advice:
        'Unless you deleted these topics, the metadata has lost them, for example because a controller was restored from an old ' +
        'copy. This may be the only copy of the records. Produce the ones you need again, and check recent ACLs and configs.',
      commands: [
        readRecords(lost[0]!),
        suggest('Then accept the loss, which deletes the logs', 'samsa cluster accept-loss'),
      ],
      topics: [],
    });
  }

  const others = logs.strayLogs().flatMap(({ directory, isTopicLost }) => (isTopicLost ? [] : directory));
  if (others.length > 0) {
    findings.push({
      status: 'warning',
      text: `broker ${nodeId} does not serve the records in ${someOf(others)}`,
      advice:
        'These logs were set aside. Delete them, or move them out of the log directory, once you no longer need them.',
      commands: [readRecords(others[0]!)],
    });
  }
  return findings;
}

function readRecords(directory: string) {
  return suggest('Read the records of a log', shellCommand`samsa dump-log --print-data-log ${directory}`);
}
