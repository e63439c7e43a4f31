import { expect, onTestFinished, test } from 'vitest';
import { Column, type IndexEntry, MessageIndex } from '../../../src/broker/scheduler/message-index.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';

test.each<[string, (step: number) => number]>([
  ['in order', (step) => step],
  ['with the earliest last', (step) => (step + 1) % 20_000],
  ['in a scattered order', (step) => (step * 7919) % 20_000],
])('no step does work for many messages when they are deleted %s', (_, idAt) => {
  const index = new MessageIndex();
  for (let id = 0; id < 20_000; id++) {
    index.add(id, { offset: id, dueMs: id, target: 0, account: 0, bytes: 0 });
    index.enqueue(id);
  }
  // A spy would record millions of calls.
  const { get } = Column.prototype;
  let reads = 0;
  let maxReads = 0;
  Column.prototype.get = function (slot) {
    reads++;
    return get.call(this, slot);
  };
  onTestFinished(() => {
    Column.prototype.get = get;
  });
  for (let step = 0; step < 20_000; step++) {
    reads = 0;
    index.delete(idAt(step));
    index.nextDueMs(0);
    maxReads = Math.max(maxReads, reads);
  }
  expect(index.size).toBe(0);
  expect(maxReads).toBeGreaterThan(0);
  expect(maxReads).toBeLessThan(200);
});

test.each([1, 2])('the index agrees with a map while it grows and shrinks (seed %i)', (seed) => {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random.float() * limit);
  const index = new MessageIndex();
  const entries = new Map<number, IndexEntry>();
  const queued = new Set<number>();
  const ids: number[] = [];
  const targets = 3;
  const endMs = 1000;
  let offset = 0;

  const add = (): void => {
    const id = below(2 ** 30) * 2 ** 18 + offset;
    const entry = {
      offset: offset++,
      dueMs: below(endMs),
      target: below(targets),
      account: below(99),
      bytes: below(99),
    };
    index.add(id, entry);
    entries.set(id, entry);
    ids.push(id);
    if (below(4) > 0) enqueue(id);
  };
  const enqueue = (id: number): void => {
    index.enqueue(id);
    queued.add(id);
  };
  const postpone = (id: number): void => {
    const dueMs = below(endMs);
    index.postpone(id, dueMs);
    entries.set(id, { ...entries.get(id)!, dueMs });
  };
  const remove = (): void => {
    const id = ids.splice(below(ids.length), 1)[0]!;
    index.delete(id);
    entries.delete(id);
    queued.delete(id);
    expect(index.get(id)).toBeUndefined();
  };
  const compare = (): void => {
    expect(index.size).toBe(entries.size);
    expect(JSON.stringify(ids.map((id) => index.get(id)))).toBe(JSON.stringify(ids.map((id) => entries.get(id))));
    const sorted = [...queued]
      .map((id) => ({ id, ...entries.get(id)! }))
      .sort((one, other) => one.dueMs - other.dueMs || one.offset - other.offset);
    for (let target = 0; target < targets; target++) {
      const own = sorted.filter((entry) => entry.target === target);
      const nowMs = below(2 * endMs);
      const max = below(2 * own.length + 2);
      const due = own.filter(({ dueMs }) => dueMs <= nowMs).slice(0, max);
      expect(index.nextDueMs(target)).toBe(own[0]?.dueMs ?? Number.POSITIVE_INFINITY);
      expect(index.due(target, nowMs, max)).toEqual(due.map(({ id }) => id));
    }
  };

  for (const size of [5000, 1, 300, 0, 3500, 40]) {
    for (let step = 0; ids.length !== size; step++) {
      const addsOfTen = ids.length < size ? 8 : 2;
      if (ids.length === 0 || below(10) < addsOfTen) add();
      else remove();
      const id = ids[below(4 * ids.length)];
      if (id !== undefined) (queued.has(id) && below(2) === 0 ? postpone : enqueue)(id);
      if (step % 1500 === 0 || ids.length < 20) compare();
    }
    compare();
  }
});
