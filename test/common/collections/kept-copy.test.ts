import { expect, it } from 'vitest';
import { keptCopy } from '../../../src/common/collections/kept-copy.ts';

it("keptCopy() shares no memory with the request buffer or Node's buffer pool", () => {
  const request = Buffer.from('a request with a few bytes to keep');
  const copy = keptCopy(request.subarray(2, 9));
  request.fill(0);
  expect(copy.toString()).toBe('request');
  expect(copy.buffer.byteLength).toBe(7);
});
