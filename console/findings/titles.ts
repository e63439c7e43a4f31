import type { ApplicationFinding } from '../api/diagnostics.ts';

/** In order of harm: lost records, then applications that have stopped, then repeated and wasted work. */
export const TITLES: Readonly<Record<ApplicationFinding['code'], string>> = {
  'expired-timestamp': 'Records expire as they arrive',
  'deleted-before-read': 'Records were deleted unread',
  'record-rejected': 'Records are rejected',
  'poison-pill': 'A consumer is stuck on one record',
  'missing-codec': 'A consumer cannot decompress records',
  'stalled-consumer': 'A consumer has stopped committing',
  'open-transaction': 'An open transaction hides records',
  'wrong-listener': 'A client uses the wrong security protocol',
  'unreachable-address': 'A client cannot reach the advertised address',
  'request-failed': 'Requests are failing',
  'producer-fenced': 'A producer was fenced',
  'missing-topic': 'A topic does not exist',
  'empty-topic': 'A topic name may be misspelled',
  'starts-at-latest': 'A consumer skipped existing records',
  'mixed-subscriptions': 'A group has different subscriptions',
  'wrong-commit': 'A group commits the wrong offset',
  'missing-schema-id': 'Records have no schema ID',
  'unknown-schema-id': 'Records have an unknown schema ID',
  'key-split': 'One key goes to two partitions',
  'slow-handler': 'A handler is too slow',
  'rebalance-loop': 'A group keeps rebalancing',
  'never-commits': 'A group never commits',
  'slow-batch': 'A consumer is slow, and commits per batch',
  'needs-newer-kafka': 'A client needs a newer Kafka release',
  'idle-consumers': 'Some consumers are idle',
  'producer-per-record': 'A new producer for every record',
  'short-lived-producers': 'Many short-lived producers',
  'falling-behind': 'Falling behind',
  'commit-per-record': 'A commit for every record',
  'already-consumed': 'The group has already consumed all records',
};

const CODES = Object.keys(TITLES);

export function worstFirst(findings: readonly ApplicationFinding[]): ApplicationFinding[] {
  const rank = ({ status, code }: ApplicationFinding) => CODES.indexOf(code) + (status === 'note' ? CODES.length : 0);
  return [...findings].sort((a, b) => rank(a) - rank(b));
}
