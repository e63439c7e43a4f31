import { createHook } from 'node:async_hooks';
import { expect, test } from 'vitest';
import { freeMemory } from '../../../src/common/platform/free-memory.ts';
import { discard } from '../../../src/common/platform/network/http-client.ts';
import { nextIteration } from '../../../src/common/platform/real-time.ts';

function freedLength(): number {
  const bytes = Buffer.allocUnsafeSlow(150 * 1024);
  freeMemory(bytes);
  return bytes.length;
}

test('a large buffer is freed, also in a later iteration of the event loop', async () => {
  for (let turn = 0; turn < 5; turn++) {
    expect(freedLength()).toBe(0);
    await nextIteration();
  }
});

test('freeing leaves nothing for the event loop to clean up, which does not run during a compaction', () => {
  freedLength();
  let handles = 0;
  const hook = createHook({ init: () => void handles++ }).enable();
  for (let count = 0; count < 100; count++) freedLength();
  hook.disable();

  expect(handles).toBe(0);
});

test('a chunk of a download is freed', () => {
  const chunk = Buffer.allocUnsafeSlow(64 * 1024);
  discard(chunk);
  expect(chunk.length).toBe(0);
});
