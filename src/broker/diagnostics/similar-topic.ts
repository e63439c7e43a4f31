/** Bounds the time of one search. */
const MAX_COMPARED_CHARS = 2_000_000;
/** Shorter words are never treated as typos, because changing one letter often makes another valid word. */
const MIN_LENGTH = 4;

/**
 * Finds a topic whose name is the same apart from case, separators and one slip of the keyboard. Names that differ by
 * more are often opposites, such as `valid-orders` and `invalid-orders`. Topics of one series, such as `orders-1` and
 * `orders-2`, are not typos of each other either.
 */
export function similarTopic(name: string, topics: Iterable<string>): string | undefined {
  const words = wordsOf(name);
  const letters = words.join('');
  let best: string | undefined;
  let compared = 0;
  for (const topic of topics) {
    if (topic === name || topic.startsWith('_') || Math.abs(topic.length - name.length) > words.length + 1) continue;
    compared += topic.length;
    if (compared > MAX_COMPARED_CHARS) break;
    const others = wordsOf(topic);
    if (others.join('') === letters) return topic;
    const differing = words.flatMap((word, at) => (word === others[at] ? [] : [[word, others[at] ?? ''] as const]));
    if (others.length === words.length && differing.length === 1 && isTypo(...differing[0]!)) best ??= topic;
  }
  return best;
}

function wordsOf(name: string): string[] {
  return name.toLowerCase().match(/[a-z]+|\d+/g) ?? [];
}

/** Whether one letter was added, dropped, replaced or swapped. A new first letter makes another word, such as `async`. */
function isTypo(a: string, b: string): boolean {
  if (Math.max(a.length, b.length) < MIN_LENGTH || /\d/.test(a + b)) return false;
  let at = 0;
  while (a[at] === b[at]) at++;
  const isRestEqual = (inA: number, inB: number): boolean => a.slice(at + inA) === b.slice(at + inB);
  if (a[at] === b[at + 1] && a[at + 1] === b[at] && isRestEqual(2, 2)) return true;
  return at > 0 && (isRestEqual(1, 0) || isRestEqual(0, 1) || isRestEqual(1, 1));
}
