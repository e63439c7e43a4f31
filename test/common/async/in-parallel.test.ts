import { expect, test } from 'vitest';
import { inParallel } from '../../../src/common/async/in-parallel.ts';

test('inParallel() rejects with the first error, but only after the work on the other items has finished', async () => {
  const ended: string[] = [];
  const run = async (item: string): Promise<void> => {
    if (item === 'bad') throw new Error('the disk failed');
    await new Promise((resolve) => setImmediate(resolve));
    ended.push(item);
    throw new Error('the dir is offline');
  };
  await expect(inParallel(['slow', 'bad'], 2, run)).rejects.toThrow('the disk failed');
  expect(ended).toEqual(['slow']);
});
