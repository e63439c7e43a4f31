import { expect, it } from 'vitest';
import { type TraceEntry, TraceLog } from '../../../src/broker/diagnostics/trace.ts';

/** A request of 30,065 bytes in JSON, with characters of one to four bytes. The log needs no other fields. */
const request = (number: number) =>
  ({ api: 'Produce', topics: [`${number}${'aé€😀'.repeat(3000)}`], partitions: [] }) as unknown as TraceEntry;

it('keeps the latest 8 MiB of requests intact while its buffer is reused, and reports the rest as a gap', () => {
  const log = new TraceLog();
  for (let number = 1; number <= 1000; number++) log.add(request(number));
  const { requests, hasGaps } = log.read({ after: 1 });
  expect(hasGaps).toBe(true);
  expect(requests).toHaveLength(279);
  expect(requests).toEqual(requests.map((_, index) => ({ sequence: 722 + index, ...request(722 + index) })));

  log.clear();
  log.add(request(0));
  expect(log.read({ after: 1000 })).toEqual({
    requests: [{ sequence: 1001, ...request(0) }],
    next: 1001,
    hasGaps: false,
  });
});
