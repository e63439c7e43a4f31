/** Tests that the console's redrive reports success only for a complete copy, whatever goes wrong on the way. */
import * as fc from 'fast-check';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { produce } from '../../console/api/messages.ts';
import { allMatches } from '../../console/topic/all-matches.ts';
import { Copier } from '../../console/topic/copier.ts';
import { startBroker } from '../../src/index.ts';
import { expectImported, importScenarios, prepareImport } from '../support/record-faults.ts';

const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
afterEach(() => void vi.unstubAllGlobals());
afterAll(() => broker.close());

const { fetch: realFetch } = globalThis;
const { signal: neverAborted } = new AbortController();

/** Routes the console's requests, whose paths are relative to its page, through `intercept`. */
function interceptRequests(intercept: (path: string, send: () => Promise<Response>) => Promise<Response>): void {
  vi.stubGlobal('fetch', (path: string, init: RequestInit) =>
    intercept(path, () => realFetch(`${broker.httpUrl}/${path}`, init)),
  );
}

/** Loses the response to the nth request to `/produce`, after running `meanwhile`. */
function loseResponse(nth: number | undefined, meanwhile?: () => Promise<void>): void {
  let requests = 0;
  interceptRequests(async (path, send) => {
    const response = await send();
    if (path !== 'produce' || ++requests !== nth) return response;
    await meanwhile?.();
    throw new TypeError('Failed to fetch');
  });
}

function messagesOf(records: readonly { readonly key: string | null; readonly value: string }[]) {
  return records.map(({ key, value }, offset) => {
    return { topic: 'dead', partition: 0, offset, timestamp: 0, key, value, headers: {} };
  });
}

test('following the advice writes every valid message once and in order, and only then succeeds', async () => {
  let redrives = 0;
  const lostResponses = fc.option(fc.integer({ min: 1, max: 3 }), { nil: undefined, freq: 2 });

  const property = fc.property(importScenarios, fc.boolean(), lostResponses, async (scenario, skips, lost) => {
    const target = `redrive-${redrives++}`;
    const messages = messagesOf(scenario.records);
    let cancellation = new AbortController();
    await prepareImport(broker, target, scenario, () => cancellation.abort());
    loseResponse(lost);

    const copier = new Copier();
    let skipsRejected = skips;
    for (;;) {
      cancellation = new AbortController();
      const { signal } = cancellation;
      const options = { target, placement: 'murmur2_random', skipsRejected, signal } as const;
      const failure = await copier.copy(messages, options).catch((stopped: Error) => stopped);

      await expectImported(broker, target, scenario, { isSuccess: failure === undefined });
      if (failure === undefined) break;

      // Only the user and a rejected message may stop the copier. It retries everything else by itself.
      const advisesSkipping = !skipsRejected && failure.message.includes('Skip rejected records');
      expect(advisesSkipping || signal.aborted, failure.message).toBe(true);
      skipsRejected ||= advisesSkipping;
    }

    const invalid = scenario.records.flatMap(({ isValid }, at) => (isValid ? [] : [`0:${at}`]));
    expect(copier.skipped).toEqual(new Set(invalid));
    expect(copier.sent.size).toBe(messages.length - invalid.length);
  });
  await fc.assert(property, { numRuns: 30 });
});

test.each([
  { forgets: false, duplicates: 0 },
  { forgets: true, duplicates: 1 },
])('after a lost response, $duplicates possible duplicates are reported if forgets=$forgets', async (expected) => {
  await broker.reset();
  await broker.createTopic('t');
  // A reset clears the idempotency keys, as their expiry does.
  loseResponse(1, async () => {
    if (!expected.forgets) return;
    await broker.reset();
    await broker.createTopic('t');
  });
  const copier = new Copier();

  const options = { target: 't', placement: 'same', skipsRejected: false, signal: neverAborted } as const;
  await copier.copy(messagesOf([{ key: 'k', value: 'v' }]), options);

  expect([copier.sent.size, copier.possibleDuplicates.size]).toEqual([1, expected.duplicates]);
});

test("reading the source survives a leader change, and the new leader's lagging high watermark", async () => {
  await broker.produce('source', [{ value: 'a' }, { value: 'b' }]);
  const responses = [
    Response.json({ error: 'NOT_LEADER_OR_FOLLOWER' }, { status: 503 }),
    Response.json({ messages: [], next: { partition: 0, offset: 0 }, more: false }),
  ];
  interceptRequests(async (path, send) => (path.startsWith('consume') && responses.shift()) || send());

  const { read } = await allMatches('source', {});
  const values = [];
  for await (const { messages } of read('raw', { signal: neverAborted })) {
    values.push(...messages.map(({ value }) => value));
  }

  expect(values).toEqual(['a', 'b']);
});

test('a message that is sent again after a lost response is written once, but a deliberate repeat is written', async () => {
  await broker.produce('single', { value: 'first' });
  const send = () => produce('single', { key: null, value: 'second', headers: [] });

  loseResponse(1);
  await expect(send()).rejects.toThrow('may have been written');
  expect(await send()).toMatchObject({ offset: 1, mayBeDuplicate: false });
  expect(await send()).toMatchObject({ offset: 2, mayBeDuplicate: false });
});
