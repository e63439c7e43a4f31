/** Formats counts and lists for messages. */

/** Formats a number with its noun: `1 record`, `2 records`. */
export function count(number: number, one: string, many = `${one}s`): string {
  return `${number} ${number === 1 ? one : many}`;
}

/** Lists the first `max` names, such as `a, b, c and 2 more`. */
export function someOf(names: Iterable<string>, max = 5): string {
  const all = [...names];
  return all.slice(0, max).join(', ') + (all.length > max ? ` and ${all.length - max} more` : '');
}
