import type { TimeBudget } from '../../../common/async/time-budget.ts';
import { freeMemory } from '../../../common/platform/free-memory.ts';

/** Maps the items one at a time, yielding to the event loop between time slices. */
export async function mapInSlices<T, R>(
  items: readonly T[],
  convert: (item: T, index: number) => R | Promise<R>,
  timeBudget: TimeBudget,
): Promise<R[]> {
  const slices = timeBudget.slices().begin();
  const results: R[] = [];
  for (const item of items) {
    const result = convert(item, results.length);
    results.push(result instanceof Promise ? await result : result);
    if (slices.isOver) await slices.pause();
  }
  return results;
}

/**
 * Serializes a list to JSON, wrapped in `before` and `after`. Works in time slices, because megabytes of text are slow
 * to serialize: each control character expands to six characters. It frees the buffers that `toText` returns.
 */
export async function listAsJson<T>(
  items: readonly T[],
  toText: (item: T) => string | Buffer | Promise<Buffer>,
  timeBudget: TimeBudget,
  { before = '', after = '' } = {},
): Promise<Buffer> {
  const texts = await mapInSlices<T, string | Buffer>(items, toText, timeBudget);
  const parts = [`${before}[`, ...texts.flatMap((text, at) => (at === 0 ? [text] : [',', text])), `]${after}`];
  const sizes = await mapInSlices(parts, (part) => Buffer.byteLength(part), timeBudget);
  const list = Buffer.allocUnsafe(sizes.reduce((sum, size) => sum + size, 0));
  let end = 0;
  await mapInSlices(
    parts,
    (part) => {
      if (typeof part === 'string') end += list.write(part, end);
      else {
        end += part.copy(list, end);
        if (part.length === part.buffer.byteLength) freeMemory(part);
      }
    },
    timeBudget,
  );
  return list;
}
