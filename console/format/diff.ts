/** A line diff, based on the longest common subsequence. */

export interface DiffLine {
  /** A `skipped` line is a placeholder for several consecutive unchanged lines. */
  readonly kind: 'same' | 'added' | 'removed' | 'skipped';
  readonly text: string;
}

/**
 * The maximum size of the table used to compute a diff, which bounds its time and memory. For larger inputs, all lines
 * between the first and the last change are shown as replaced.
 */
const MAX_CELLS = 4_000_000;

export function diffLines(before: string, after: string): DiffLine[] {
  const a = before.split('\n');
  const b = after.split('\n');
  const shorter = Math.min(a.length, b.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && a[head] === b[head]) head++;
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const changed = diffChanged(a.slice(head, a.length - tail), b.slice(head, b.length - tail));
  return [...linesOf('same', a.slice(0, head)), ...changed, ...linesOf('same', a.slice(a.length - tail))];
}

function diffChanged(a: readonly string[], b: readonly string[]): DiffLine[] {
  const lines: DiffLine[] = [];
  let i = 0;
  let j = 0;
  if (a.length * b.length <= MAX_CELLS) {
    const common = commonLengths(a, b);
    while (i < a.length && j < b.length) {
      if (a[i] === b[j]) {
        lines.push({ kind: 'same', text: a[i++]! });
        j++;
      } else if (common(i + 1, j) >= common(i, j + 1)) lines.push({ kind: 'removed', text: a[i++]! });
      else lines.push({ kind: 'added', text: b[j++]! });
    }
  }
  return [...lines, ...linesOf('removed', a.slice(i)), ...linesOf('added', b.slice(j))];
}

/** Returns a function that gives the length of the longest common subsequence of `a.slice(i)` and `b.slice(j)`. */
function commonLengths(a: readonly string[], b: readonly string[]): (i: number, j: number) => number {
  const width = b.length + 1;
  const table = new Uint16Array((a.length + 1) * width);
  const at = (i: number, j: number): number => table[i * width + j]!;
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      table[i * width + j] = a[i] === b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
    }
  }
  return at;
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
