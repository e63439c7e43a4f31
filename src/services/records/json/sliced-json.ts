import { copyString } from '../../../../protocol/wire/copy.ts';
import type { TimeBudget } from '../../../common/async/time-budget.ts';
import { Token } from '../../../common/json/json-scanner.ts';
import { freeMemory } from '../../../common/platform/free-memory.ts';

/** Reading the clock takes longer than copying a small text, so it is read once for this many bytes. */
const UNCHECKED_BYTES = 64 * 1024;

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
  const start = `${before}[`;
  const end = `]${after}`;
  const texts = await mapInSlices(items, (item) => encoded(toText(item)), timeBudget);
  const commas = Math.max(0, texts.length - 1);
  const list = Buffer.allocUnsafe(
    texts.reduce((sum, text) => sum + text.length, Buffer.byteLength(start + end) + commas),
  );

  const slices = timeBudget.slices().begin();
  let at = copyString(list, start);
  let checkedAt = at;
  for (const [index, text] of texts.entries()) {
    if (index > 0) list[at++] = Token.COMMA;
    list.set(text, at);
    at += text.length;
    if (at - checkedAt < UNCHECKED_BYTES) continue;

    checkedAt = at;
    if (text.length === text.buffer.byteLength) freeMemory(text);
    if (slices.isOver) await slices.pause();
  }
  copyString(list, end, at);
  return list;
}

function encoded(text: string | Buffer | Promise<Buffer>): Buffer | Promise<Buffer> {
  return typeof text === 'string' ? Buffer.from(text) : text;
}
