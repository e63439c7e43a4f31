/** What is well or wrong, in the same words for `samsa doctor`, `samsa cluster` and the console. */
export interface Finding {
  readonly status: 'ok' | 'warning' | 'problem';
  readonly text: string;
  /** What to change. */
  readonly advice?: string;
  /** The topics that it is about, for programs. */
  readonly topics?: readonly string[];
}

export function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? '' : 's'}`;
}
