import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Copier } from '../../console/topic/copier.ts';
import { startBroker } from '../../src/index.ts';
import { cli } from '../cli/commands/support.ts';

test('after rejections, skipping or retrying sends every other message once, in the order of its key', async () => {
  const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  onTestFinished(() => broker.close());
  const samsa = (line: string) => cli(broker.port, line.split(' '));

  // The console requests paths that are relative to its page.
  const { fetch } = globalThis;
  vi.stubGlobal('fetch', (path: string, init: RequestInit) => fetch(`${broker.httpUrl}/${path}`, init));
  onTestFinished(() => void vi.unstubAllGlobals());

  const record = fc.record({ key: fc.constantFrom(...'abcd'), size: fc.constantFrom(0, 0, 0, 0, 1500, 2500) });
  const records = fc.array(record, { maxLength: 25, size: 'max' });
  let runs = 0;

  const property = fc.property(records, fc.nat(2), async (input, retries) => {
    const target = `target-${runs++}`;
    const messages = input.map(({ key, size }, offset) => {
      return { topic: 'dead', partition: 0, offset, timestamp: 0, key, value: `${offset}`.padEnd(size), headers: {} };
    });
    const copier = new Copier();
    const { signal } = new AbortController();
    const copy = (skipsRejected: boolean) =>
      copier.copy(messages, { target, placement: 'murmur2_random', skipsRejected, signal });
    let limit = 1000;
    await samsa(`topic create ${target} --partitions 3 --config max.message.bytes=${limit}`);

    for (let retry = 0; retry < retries; retry++) {
      const stoppedAt = await copy(false).catch((failure) => failure.stoppedAt);
      expect(stoppedAt).toBe(messages.find(({ value }) => value.length > limit));
      limit += 1000;
      await samsa(`config set topic ${target} max.message.bytes=${limit}`);
    }
    await copy(true);

    const written = await broker.records(target);
    for (const key of 'abcd') {
      const expected = messages.filter((each) => each.key === key && each.value.length < limit);
      const actual = written.filter((each) => String(each.key) === key);
      expect(actual.map(({ value }) => Number(String(value)))).toEqual(expected.map(({ offset }) => offset));
    }
  });
  await fc.assert(property, { numRuns: 15 });
});
