import { expect, test } from 'vitest';
import { RedriveHistory } from '../../console/topic/redrive-history.ts';

function newStore(maxLength = Infinity) {
  const items = new Map<string, string>();
  return {
    get length() {
      return items.size;
    },
    key: (index: number) => [...items.keys()][index] ?? null,
    getItem: (key: string) => items.get(key) ?? null,
    removeItem: (key: string) => void items.delete(key),
    setItem(key: string, value: string) {
      if (value.length > maxLength) throw new Error('QuotaExceededError');
      items.set(key, value);
    },
  };
}

const at = (partition: number, ...offsets: number[]) => offsets.map((offset) => ({ partition, offset }));

test('a later redrive between the same two topics knows exactly what was sent, and how much may have been', () => {
  const store = newStore();
  const first = new RedriveHistory(store, 'source', 'target');
  first.save([...at(0, 4, 5, 7), ...at(1, 8)], 0);
  first.save(at(1, 9), 3);

  const second = new RedriveHistory(store, 'source', 'target');
  expect([[...second.sent], second.unconfirmed]).toEqual([['0:4', '0:5', '0:7', '1:8', '1:9'], 3]);
  expect(new RedriveHistory(store, 'source', 'recreated').sent.size).toBe(0);
});

test('a full storage does not stop a redrive, and keeps the last record that fitted', () => {
  const store = newStore(80);
  const history = new RedriveHistory(store, 'source', 'target');
  history.save(at(0, 1), 5);
  history.save(at(0, 3, 5, 7, 9, 11), 0);

  const later = new RedriveHistory(store, 'source', 'target');
  expect([[...later.sent], later.unconfirmed]).toEqual([['0:1'], 5]);
});

test('two tabs keep each other’s records, and each notices that its own are outdated', () => {
  const store = newStore();
  const first = new RedriveHistory(store, 'source', 'target');
  const second = new RedriveHistory(store, 'source', 'target');
  first.save(at(0, 1), 2, 'same');
  expect([first.isOutdated, second.isOutdated]).toEqual([false, true]);

  second.save(at(0, 5));
  expect([first.isOutdated, second.isOutdated]).toEqual([true, true]);
  const { sent, unconfirmed, placement } = new RedriveHistory(store, 'source', 'target');
  expect([[...sent], unconfirmed, placement]).toEqual([['0:1', '0:5'], 2, 'same']);
});
