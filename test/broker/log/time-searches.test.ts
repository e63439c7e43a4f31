import { expect, test, vi } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { MAX_SEARCHES, TimeSearches } from '../../../src/broker/log/time-searches.ts';
import { type Executor, type RunOptions, runToEnd } from '../../../src/common/platform/workers/executor.ts';
import { append, NOW, openLog } from './fixture.ts';

const never = new AbortController().signal;

test('a client has only a few searches at the executor, which end when its signal is aborted', async () => {
  const jobs: RunOptions[] = [];
  const executor: Executor = {
    run: (_job, _input, options = {}) =>
      new Promise((_, reject) => {
        jobs.push(options);
        options.signal?.addEventListener('abort', () => reject(options.signal?.reason));
      }),
    close: async () => {},
  };
  const { log } = await openLog({ checkCompressedRecords: false }, { executor });
  await append(log, buildBatch([{ timestamp: NOW, key: null, value: Buffer.alloc(1e6) }], { compression: 'gzip' }));
  const searches = new TimeSearches();
  const closed = new AbortController();
  const search = (client: string, at: number) => {
    const searcher = searches.searcher({ client, signal: closed.signal });
    return at % 2 === 0 ? log.offsetForTimestamp(NOW, searcher) : log.offsetOfMaxTimestamp(searcher);
  };
  const all = Promise.allSettled([...Array.from({ length: 50 }, (_, at) => search('a', at)), search('b', 0)]);
  await vi.waitUntil(() => jobs.length > MAX_SEARCHES.local);
  closed.abort('closed');
  expect(await all).toEqual(Array(51).fill({ status: 'rejected', reason: 'closed' }));
  expect(jobs.map(({ client }) => client).sort()).toEqual([...Array(MAX_SEARCHES.local).fill('a'), 'b']);
});

test('remote searches that hang do not hold up local ones', async () => {
  const searcher = new TimeSearches().searcher({ client: 'a', signal: never });
  for (let at = 0; at < 2 * MAX_SEARCHES.remote; at++) void searcher.inTurn('remote', () => new Promise(() => {}));
  expect(await searcher.inTurn('local', async () => 'found')).toBe('found');
});

test('only one search at a time reads a large batch, and it walks the records in a worker thread', async () => {
  const finishers: (() => void)[] = [];
  const executor: Executor = {
    run: (job, input) => new Promise((resolve) => finishers.push(() => resolve(runToEnd(job.run(input))))),
    close: async () => {},
  };
  const { log } = await openLog({ maxMessageBytes: 2 ** 22, segmentBytes: 2 ** 24 }, { executor });
  await append(log, buildBatch([{ timestamp: NOW, key: null, value: Buffer.alloc(3e6) }]));
  const searches = new TimeSearches();
  const searcherOf = (client: string) => searches.searcher({ client, signal: never });
  const found = Promise.all([log.offsetForTimestamp(NOW, searcherOf('a')), log.offsetOfMaxTimestamp(searcherOf('b'))]);
  await vi.waitUntil(() => finishers.length > 0);
  // A search that needs no large batch passes both.
  expect(await log.offsetForTimestamp(NOW + 1, searcherOf('c'))).toBeNull();
  expect(finishers).toHaveLength(1);
  finishers[0]!();
  await vi.waitUntil(() => finishers.length > 1);
  finishers[1]!();
  expect(await found).toMatchObject([{ offset: 0 }, { offset: 0 }]);
});
