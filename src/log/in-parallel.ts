/** Calls `run` for every item, at most `width` at the same time. Rejects with the first failure. */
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
  // After a failure too, nothing may still run when the caller goes on.
  await Promise.allSettled(workers);
  await Promise.all(workers);
}
