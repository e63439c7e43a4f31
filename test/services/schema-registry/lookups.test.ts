/** Tests that finding the schemas of messages does not scan the registry for each of them. */
import { expect, test, vi } from 'vitest';
import { inAllContexts, versionsWithId } from '../../../src/services/schema-registry/queries.ts';
import { contextRecord, schemaKey } from '../../../src/services/schema-registry/store/records.ts';
import { RegistryState } from '../../../src/services/schema-registry/store/state.ts';

function registry(): RegistryState {
  const state = new RegistryState();
  for (let at = 0; at < 100; at++) state.apply(contextRecord(`.c${at}`), 0);
  for (const subject of [':.c90:t', ':.c80:t', ':.unlisted:t', 'other']) {
    state.apply({ key: schemaKey({ subject, version: 1 }), value: JSON.stringify({ id: 1, schema: '"int"' }) }, 0);
  }
  return state;
}

test('an ID resolves in the oldest context that has the subject, without visiting the others', () => {
  const state = registry();
  const withId = vi.spyOn(state, 'withId');
  expect(versionsWithId(state, 1, 't').map(({ subject }) => subject)).toEqual([':.c80:t']);
  expect(versionsWithId(state, 1, 'u').map(({ subject }) => subject)).toEqual(['other']);
  expect(withId).toHaveBeenCalledTimes(2);
});

test('a name is not repeated for contexts that lack the subject', () => {
  expect(inAllContexts(registry(), 't')).toEqual(['t', ':.c80:t', ':.c90:t']);
});
