import { expect, test } from 'vitest';
import { replicasFor } from '../../../src/admin/replicas.ts';

const brokers = (...racks: (string | null)[]) => racks.map((rack, at) => ({ nodeId: at + 1, rack }));

test('existing replicas stay in place, and new replicas are spread across brokers', () => {
  const grown = replicasFor([[1], [1], [1], [1]], brokers(null, null, null), 2);
  expect(grown).toEqual([
    [1, 2],
    [3, 1],
    [2, 1],
    [1, 3],
  ]);
});

test('a new replica is placed in a different rack from the existing replicas if possible', () => {
  expect(replicasFor([[1], [1]], brokers('a', 'a', 'b'), 2)).toEqual([
    [1, 3],
    [3, 1],
  ]);
});

test('lowering the replication factor drops replicas from the end of the list, and a factor above the number of brokers is rejected', () => {
  expect(replicasFor([[3, 1, 2]], brokers(null, null, null), 1)).toEqual([[3]]);
  expect(() => replicasFor([[1]], brokers(null, null), 3)).toThrow('2 are live');
});
