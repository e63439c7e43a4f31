import { expect, test } from 'vitest';
import { inParallel } from '../../../src/broker/log/in-parallel.ts';

test('the first failure is reported, but only when the other items have ended', async () => {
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
