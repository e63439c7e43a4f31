/**
 * Calls `run` for every item, with at most `width` calls in progress at a time. If a call fails, this function waits
 * for the calls in progress and then rejects with the first error.
 */
export async function inParallel<T>(
  items: readonly T[],
  width: number,
  run: (item: T) => Promise<void>,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < items.length) await run(items[next++]!);
  };
  const workers = Array.from({ length: Math.min(width, items.length) }, worker);
  await Promise.all(workers).finally(() => Promise.allSettled(workers));
}
