/**
 * Collects the final summary of a backup, restore, mirror or promotion: its warnings, and what it did not copy and why
 * (ADR 0093).
 */
export class CopySummary {
  readonly #warnings = new Set<string>();
  readonly #notCopied = new Set<string>();

  /** Adds something that needs the operator's attention, although nothing is missing from the copy. */
  readonly warn = (warning: string): void => void this.#warnings.add(warning);

  /** Adds something that is unexpectedly missing from the copy. The sentence names it, and gives the reason. */
  readonly omit = (sentence: string): void => {
    this.#warnings.add(sentence);
    this.#notCopied.add(sentence);
  };

  /** Like `omit`, for something that is left out by design or on request. It causes no warning. */
  readonly note = (sentence: string): void => void this.#notCopied.add(sentence);

  get result(): CopyOutcome {
    return { warnings: [...this.#warnings], notCopied: [...this.#notCopied] };
  }
}

export interface CopyOutcome {
  readonly warnings: readonly string[];
  /** One sentence for each thing that was not copied, with the reason. */
  readonly notCopied: readonly string[];
}

/** The sentence for offsets that retention or DeleteRecords removed first. `endOffset` is exclusive. */
export function deletedBefore(
  how: 'backed up' | 'mirrored',
  partition: string,
  startOffset: number,
  endOffset: number,
) {
  return `offsets ${startOffset} to ${endOffset - 1} of ${partition} were deleted before they were ${how}`;
}
