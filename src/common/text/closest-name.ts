/** The name most similar to `given`, allowing for a few typos; undefined if there is none. */
export function closestName(given: string, names: Iterable<string>): string | undefined {
  let best: string | undefined;
  let bestDistance = Math.max(2, Math.floor(given.length / 6)) + 1;
  for (const name of names) {
    const distance = Math.abs(name.length - given.length) < bestDistance ? editDistance(given, name) : bestDistance;
    if (distance < bestDistance) {
      best = name;
      bestDistance = distance;
    }
  }
  return best;
}

/** A "Did you mean …?" suffix for an error message; empty if no name is similar. */
export function didYouMean(given: string, known: readonly string[]): string {
  const isPart = (name: string): boolean => name.toLowerCase().includes(given.toLowerCase());
  const meant = closestName(given, known) ?? known.find(isPart);
  return meant === undefined ? '' : ` Did you mean ${meant}?`;
}

/** Levenshtein distance, computed row by row. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const substituted = row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(row[j]! + 1, next[j - 1]! + 1, substituted));
    }
    row = next;
  }
  return row[b.length]!;
}
