/** Compares two dumps of a broker's data, one leaf value at a time. */

interface Difference {
  readonly path: string;
  readonly wanted: unknown;
  readonly found: unknown;
}

export interface KnownDifference {
  readonly path: RegExp;
  readonly reason: string;
  /** If set, one side must have this value. */
  readonly value?: unknown;
  readonly mayBeAbsent?: boolean;
}

/** Flattens a dump into a map from path to number or string. An empty object is also a leaf. */
function leaves(value: unknown, path: string[] = [], found = new Map<string, unknown>()) {
  const isObject = value !== null && typeof value === 'object';
  if (!isObject || Object.keys(value).length === 0) found.set(path.join('/'), isObject ? '{}' : value);
  else for (const [key, inner] of Object.entries(value)) leaves(inner, [...path, key], found);
  return found;
}

/**
 * Returns the number of compared values, and the differences. Values only in `found` are
 * differences too, unless `wantedOnly` is set.
 */
export function compare(wanted: unknown, found: unknown, { wantedOnly = false } = {}) {
  const left = leaves(wanted);
  const right = leaves(found);
  const differences: Difference[] = [];
  for (const [path, value] of left) {
    if (right.get(path) !== value) differences.push({ path, wanted: value, found: right.get(path) });
  }
  if (!wantedOnly) {
    for (const [path, value] of right) {
      if (!left.has(path)) differences.push({ path, wanted: undefined, found: value });
    }
  }
  return { compared: left.size, differences };
}

/**
 * Filters out known differences. Returns the remaining differences, and the known ones that were expected but not
 * found.
 */
export function settle(differences: Difference[], known: KnownDifference[]) {
  const unused = new Set(known.filter(({ mayBeAbsent }) => mayBeAbsent !== true));
  const left = differences.filter((difference) => {
    const { path, wanted, found } = difference;
    const reason = known.find(
      (each) => each.path.test(path) && (each.value === undefined || [wanted, found].includes(each.value)),
    );
    if (reason !== undefined) unused.delete(reason);
    return reason === undefined;
  });
  return { left, unused: [...unused] };
}
