import type { CopyOutcome } from '../../admin/copy/copy-summary.ts';
import type { Output } from './output.ts';

/** Ends the output of a backup, restore, mirror or promotion with what it does not copy (ADR 0093). */
export function printNotCopied(output: Output, { notCopied }: Pick<CopyOutcome, 'notCopied'>): void {
  output.line('not copied:');
  for (const sentence of notCopied) output.line(`  - ${sentence}`);
}
