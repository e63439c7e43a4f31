import { describe, expect, test } from 'vitest';
import { DescriptorWait, lastDescriptors } from '../../../src/common/platform/files/descriptors.ts';

const emfile = Object.assign(new Error('too many open files'), { code: 'EMFILE' });

describe('when file descriptors run out, a file operation', () => {
  test('closes idle files and waits for a free descriptor', async () => {
    const wait = new DescriptorWait();
    let free = -3;
    const idle = ['a', 'b'];
    wait.onShortage(async () => {
      free++;
      return idle.pop() !== undefined;
    });
    const opened = await wait.run(async () => {
      if (free < 0) throw emfile;
      return 'open';
    });
    expect([opened, idle]).toEqual(['open', []]);
  });

  test('fails without waiting if no handler for descriptor shortages is registered, or if the error is unrelated to descriptors', async () => {
    const wait = new DescriptorWait();
    await expect(wait.run(() => Promise.reject(emfile))).rejects.toBe(emfile);
    wait.onShortage(async () => false);
    const full = Object.assign(new Error('no space'), { code: 'ENOSPC' });
    await expect(wait.run(() => Promise.reject(full))).rejects.toBe(full);
  });
});

test.each([
  [1024, 767, 768],
  [256, 191, 192],
  [65_536, 65_279, 65_280],
])('with a limit of %d descriptors, a connection may use descriptor %d but not %d', (limit, allowed, refused) => {
  const isLast = lastDescriptors(limit);
  expect([isLast({ _handle: { fd: allowed } }), isLast({ _handle: { fd: refused } }), isLast({})]).toEqual([
    false,
    true,
    false,
  ]);
});
