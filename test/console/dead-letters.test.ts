import { expect, onTestFinished, test, vi } from 'vitest';
import { readDeadLetters } from '../../console/api/queues.ts';
import { startHttp } from '../services/http/support.ts';

test("finds a queue's dead letters among those of other queues", async () => {
  const { url, call } = await startHttp();
  const { fetch } = globalThis;
  const letters = (queue: string, length: number) =>
    Array.from({ length }, (_, at) => ({ value: `${at}`, headers: { '__dlq.errors.group': queue } }));
  const odd = '"a\\b" -c:';
  const records = [...letters('emails', 2), ...letters(odd, 1), ...letters('emails-urgent', 70), ...letters('sms', 70)];
  await call('POST', '/produce', { topic: 'dlq', records });
  vi.stubGlobal('fetch', (path: string, init: RequestInit) => fetch(`${url}/${path}`, init));
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(await readDeadLetters('emails', 'dlq')).toMatchObject({
    letters: [{ value: '1' }, { value: '0' }],
    hasMore: false,
  });
  expect(await readDeadLetters(odd, 'dlq')).toMatchObject({ letters: [{ value: '0' }], hasMore: false });
  const newest = await readDeadLetters('sms', 'dlq');
  expect([newest.letters.length, newest.letters[0]!.value, newest.hasMore]).toEqual([50, '69', true]);
});
