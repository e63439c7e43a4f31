import { PassThrough, Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { joinedChunks } from '../../../src/common/async/joined-chunks.ts';

test('buffered chunks are joined, without waiting for more', async () => {
  const stream = new PassThrough();
  for (const text of ['a', 'b', 'c']) stream.write(text);
  const chunks = joinedChunks(stream);
  expect(String((await chunks.next()).value)).toBe('abc');

  stream.end('d');
  expect(String((await chunks.next()).value)).toBe('d');
  expect((await chunks.next()).done).toBe(true);
});

test('a backlog arrives whole and in order, and does not raise the high-water mark', async () => {
  const stream = new Readable({ highWaterMark: 16, read() {} });
  const texts = Array.from({ length: 100 }, (_, at) => `${at},`);
  for (const text of [...texts, null]) stream.push(text);

  let received = '';
  for await (const chunk of joinedChunks(stream)) received += chunk;
  expect([received, stream.readableHighWaterMark]).toEqual([texts.join(''), 16]);
});
