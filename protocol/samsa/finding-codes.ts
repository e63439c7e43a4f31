/** Each code has a section in docs/guides/developing/findings.md. Codes are stable. */
export const FINDING_CODES = [
  'starts-at-latest',
  'already-consumed',
  'missing-topic',
  'empty-topic',
  'idle-consumers',
  'mixed-subscriptions',
  'open-transaction',
  'stalled-consumer',
  'slow-batch',
  'falling-behind',
  'missing-codec',
  'slow-handler',
  'rebalance-loop',
  'poison-pill',
  'never-commits',
  'wrong-commit',
  'deleted-before-read',
  'expired-timestamp',
  'key-split',
  'producer-fenced',
  'record-rejected',
  'missing-schema-id',
  'unknown-schema-id',
  'producer-per-record',
  'short-lived-producers',
  'commit-per-record',
  'request-failed',
  'wrong-listener',
  'unreachable-address',
  'needs-newer-kafka',
] as const;

export type FindingCode = (typeof FINDING_CODES)[number];

/** Whether a finding explains normal behaviour. It is shown on request, but is never logged and fails no test. */
export function isOrdinary(code: FindingCode): boolean {
  return code === 'already-consumed';
}
