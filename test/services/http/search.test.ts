import { expect, test, vi } from 'vitest';
import type { MessageReader } from '../../../src/client/consume/message-reader.ts';
import type { ConsumedMessage } from '../../../src/client/messages.ts';
import { type Slices, TimeBudget } from '../../../src/common/async/time-budget.ts';
import { InlineSandbox, SandboxError } from '../../../src/common/platform/workers/sandbox.ts';
import { TimeRangeReader } from '../../../src/services/http/consume/time-range-reader.ts';
import { search } from '../../../src/services/http/messages/search.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const memory = { grow: () => true, shrink() {} };

/** A reader with an endless supply of messages that share one buffer. Each read takes `readMs`. */
class EndlessReader implements MessageReader {
  readonly clock = new SimulatedClock();
  readonly memory = Buffer.from('needle'.repeat(1000));
  readonly offsets = new Map([[0, 0]]);
  readonly leftOut = 0;
  readonly #readMs: number;

  constructor(readMs: number) {
    this.#readMs = readMs;
  }

  async read(): Promise<ConsumedMessage[]> {
    await this.clock.advance(this.#readMs);
    const offset = this.offsets.get(0)!;
    this.offsets.set(0, offset + 10);
    return Array.from({ length: 10 }, (_, at) => ({
      topic: 't',
      partition: 0,
      offset: offset + at,
      timestamp: 0,
      key: null,
      value: this.memory.subarray(0, 6),
      headers: [],
    }));
  }

  unread([first]: readonly ConsumedMessage[]): void {
    if (first !== undefined) this.offsets.set(0, first.offset);
  }

  async hasMore(): Promise<boolean> {
    return true;
  }
}

/**
 * Starts a search whose tasks run inline, with a time limit of `maxMs`. Each task advances the reader's clock by
 * `taskMs`.
 */
function find(
  reader: EndlessReader,
  text: string,
  maxWaitMs = 0,
  { maxMs = Number.POSITIVE_INFINITY, taskMs = 0 } = {},
) {
  const { clock } = reader;
  const sandbox = new InlineSandbox();
  const run = sandbox.run.bind(sandbox);
  sandbox.run = async (task, input, options) => {
    await clock.advance(taskMs);
    return run(task, { ...input, maxMs }, options);
  };
  const limits = { maxMessages: 15, maxBytes: 1_000_000, maxWaitMs, rotation: 0 };
  return search(reader, text, limits, {
    clock,
    slices: new TimeBudget(clock).slices().begin(),
    sandbox,
    owner: 'a',
    memory,
  });
}

test('a search stops after half a second by default, or after the wait time that the request specifies', async () => {
  expect(await find(new EndlessReader(100), 'other')).toEqual({ messages: [], searched: 50, undecoded: { count: 0 } });
  expect(await find(new EndlessReader(100), 'other', 2_000)).toEqual({
    messages: [],
    searched: 200,
    undecoded: { count: 0 },
  });
});

test('a read of a time range stops after half a second, and reports that there may be more', async () => {
  const endless = new EndlessReader(100);
  const { clock } = endless;
  const slices = { isOver: false } as Slices;
  const reader = new TimeRangeReader(endless, { since: 1, until: 2 }, { clock, slices });

  expect(await reader.read({ maxMessages: 15, maxBytes: 1000, maxWaitMs: 0, rotation: 0 })).toEqual([]);
  expect([await reader.hasMore(), reader.offsets.get(0)]).toEqual([true, 50]);
});

test('a search examines all fetched messages, even if fetching them used up its time limit', async () => {
  expect(await find(new EndlessReader(600), 'other')).toEqual({ messages: [], searched: 10, undecoded: { count: 0 } });
});

test('a search with an expensive pattern can stop partway through the fetched messages', async () => {
  const reader = new EndlessReader(1);
  const message = { topic: 't', partition: 0, timestamp: 0, key: null, headers: [], value: Buffer.from('a') };
  reader.read = async () => Array.from({ length: 5000 }, (_, offset) => ({ ...message, offset }));
  const { searched } = await find(reader, '/b+/', 0, { maxMs: 0, taskMs: 100 });
  expect(searched).toBe(5);
  expect(reader.offsets.get(0)).toBe(searched);
});

test("a search's matches do not keep their batch buffers in memory, and any messages that it did not examine are read again later", async () => {
  const reader = new EndlessReader(1);
  const { messages, searched } = await find(reader, 'NEEDLE');
  expect([messages.length, searched, reader.offsets.get(0)]).toEqual([15, 15, 15]);
  expect(messages.every(({ value }) => String(value) === 'needle')).toBe(true);
  expect(messages.every(({ value }) => value!.buffer !== reader.memory.buffer)).toBe(true);
});

test('a search fails with an error if evaluating it against a single message takes too long', async () => {
  const reader = new EndlessReader(1);
  const message = { topic: 't', partition: 0, offset: 7, timestamp: 0, key: null, headers: [] };
  reader.read = async () => [{ ...message, value: Buffer.from('a') }];
  const sandbox = new InlineSandbox();
  vi.spyOn(sandbox, 'run').mockResolvedValueOnce([]).mockRejectedValue(new SandboxError('TIMEOUT', 'too slow'));
  const ports = { clock: reader.clock, slices: new TimeBudget(reader.clock).slices(), sandbox, owner: 'a', memory };
  const limits = { maxMessages: 1, maxBytes: 1, maxWaitMs: 0, rotation: 0 };
  await expect(search(reader, '/b/', limits, ports)).rejects.toThrow('record 0:7');
});
