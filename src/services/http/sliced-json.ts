import type { Scheduler } from '../../common/async/scheduler.ts';

/** Converts the items one after the other, in slices. */
export async function mapInSlices<T, R>(
  items: readonly T[],
  convert: (item: T, index: number) => R | Promise<R>,
  scheduler: Scheduler,
): Promise<R[]> {
  const slices = scheduler.slices().begin();
  const results: R[] = [];
  for (const item of items) {
    const result = convert(item, results.length);
    results.push(result instanceof Promise ? await result : result);
    if (slices.isOver) await slices.pause();
  }
  return results;
}

/**
 * A list as JSON, between the texts `before` and `after`. It is converted in slices, because megabytes of text take long: a
 * control character becomes six letters.
 */
export async function listAsJson<T>(
  items: readonly T[],
  toText: (item: T) => string | Promise<string>,
  scheduler: Scheduler,
  { before = '', after = '' } = {},
): Promise<Buffer> {
  const texts = await mapInSlices(items, toText, scheduler);
  const parts = [`${before}[`, ...texts.flatMap((text, at) => (at === 0 ? [text] : [',', text])), `]${after}`];
  const sizes = await mapInSlices(parts, (part) => Buffer.byteLength(part), scheduler);
  const list = Buffer.allocUnsafe(sizes.reduce((sum, size) => sum + size, 0));
  let end = 0;
  await mapInSlices(
    parts,
    (part) => {
      end += list.write(part, end);
    },
    scheduler,
  );
  return list;
}
