/**
 * Calls `run` for every item, at most `width` concurrently. Rejects with the first error once all in-flight calls have
 * settled.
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
