import { expect, test } from 'vitest';
import { rowsOf } from '../../src/chaos/outputs/item.ts';
import { limitedIgnoreEntries } from '../../src/chaos/outputs/output-name.ts';
import { StateChanges } from '../../src/chaos/run/state-changes.ts';

const search = (took: number, status: string) => rowsOf(JSON.stringify({ took, hits: { hits: [{ status }] } }));
const READINGS = [search(3, 'created'), search(1, 'paid'), search(2, 'paid'), search(2, 'paid')];

test('a field that keeps changing is named, and one that was updated once is not', () => {
  const changes = new StateChanges();
  expect(READINGS.map((rows) => changes.add(rows))).toEqual([false, true, true, false]);
  expect(changes.varyingFields).toEqual(['state.took']);
  expect(limitedIgnoreEntries('state.took', changes.rowsChangedIn('state.took'), [])).toEqual(['state.took = 0..10']);
});

test('a change in an ignored field is not progress', () => {
  const changes = new StateChanges(['state.took']);
  expect(READINGS.map((rows) => changes.add(rows))).toEqual([false, true, false, false]);
});
