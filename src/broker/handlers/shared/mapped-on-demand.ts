/** Mapping this many entries takes about a millisecond. */
const MAX_EAGER_ENTRIES = 10_000;

/**
 * Like `entries.map(convert)`, but the result for a long array converts each entry whenever it is read.
 *
 * `Handler.failed` cannot yield, and receives the whole of a request that is refused for its size. With this function,
 * the entries of its response are built while they are encoded, which happens in time slices.
 */
export function mappedOnDemand<T, R>(entries: readonly T[], convert: (entry: T) => R): readonly R[] {
  if (entries.length <= MAX_EAGER_ENTRIES) return entries.map(convert);
  const view: readonly unknown[] = new Proxy(entries, {
    get(target, key) {
      const entry = typeof key === 'string' ? target[Number(key)] : undefined;
      return entry === undefined ? Reflect.get(target, key) : convert(entry);
    },
  });
  return view as readonly R[];
}
