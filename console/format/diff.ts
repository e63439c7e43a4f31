/** A line diff of two schemas. */
import { diffArrays } from 'diff';

export interface DiffLine {
  /** A `skipped` line is a placeholder for several consecutive unchanged lines. */
  readonly kind: 'same' | 'added' | 'removed' | 'skipped';
  readonly text: string;
}

/** Bounds the time of a diff. If more lines have changed, all lines are shown as replaced. */
const MAX_EDITS = 2000;

export function diffLines(before: string, after: string): DiffLine[] {
  const oldLines = before.split('\n');
  const newLines = after.split('\n');
  const changes = diffArrays(oldLines, newLines, { maxEditLength: MAX_EDITS });
  if (changes === undefined) return [...linesOf('removed', oldLines), ...linesOf('added', newLines)];

  return changes.flatMap(({ added, removed, value }) => linesOf(added ? 'added' : removed ? 'removed' : 'same', value));
}

function linesOf(kind: DiffLine['kind'], texts: readonly string[]): DiffLine[] {
  return texts.map((text) => ({ kind, text }));
}

/**
 * Collapses unchanged lines. Consecutive lines that are more than `context` lines away from any change are replaced
 * with a single `skipped` line.
 */
export function folded(lines: readonly DiffLine[], context: number): DiffLine[] {
  const isFar = (at: number): boolean =>
    at < lines.length && lines.slice(Math.max(0, at - context), at + context + 1).every(({ kind }) => kind === 'same');
  const shown: DiffLine[] = [];
  for (let at = 0; at < lines.length;) {
    let run = 0;
    while (isFar(at + run)) run++;
    shown.push(run > 1 ? { kind: 'skipped', text: `${run} unchanged lines` } : lines[at]!);
    at += Math.max(1, run);
  }
  return shown;
}
