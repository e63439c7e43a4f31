import type { FindingCode } from '../../protocol/samsa/finding-codes.ts';

/** Whether a group has no lag only because it reads the wrong topic, or has skipped all its records. */
export function receivesNothing(
  { lag, outPerSecond }: Readonly<Record<'lag' | 'outPerSecond', number | null>>,
  findings: readonly { readonly code: FindingCode; readonly partition: number | null }[],
): boolean {
  if (lag !== 0 || (outPerSecond ?? 0) > 0) return false;
  return findings.some(({ code, partition }) =>
    // With a partition, the finding is about a restart, and remains while the group receives later records.
    code === 'starts-at-latest' ? partition === null : code === 'missing-topic' || code === 'empty-topic',
  );
}
