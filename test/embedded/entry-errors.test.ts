import { expect, test } from 'vitest';
import { apis } from '../../protocol/schema/requests.ts';
import type { Fields } from '../../protocol/schema/table.ts';
import { LAYOUTS } from '../../src/embedded/faults/entry-errors.ts';

/** Checks that an array's entries are identified by a value of the given kind, and returns the entries' fields. */
function expectList(fields: Fields, { field, key }: { field: string; key?: string }, kind: string): Fields {
  const { element = {} } = fields[field] ?? {};
  if (typeof element === 'string') {
    expect({ field, key, kind: element }).toEqual({ field, key: undefined, kind });
    return {};
  }
  expect({ field, kind: element[key ?? '']?.kind }).toEqual({ field, kind });
  return element;
}

test.each(Object.keys(LAYOUTS))('the layout of %s names fields of its schemas', (name) => {
  const api = apis.find(({ request }) => request.name === `${name}Request`)!;
  for (const side of ['request', 'response'] as const) {
    const { topics, partitions } = LAYOUTS[name]![side];
    const topic = expectList(api[side].fields, topics, 'string');
    if (partitions !== undefined) expectList(topic, partitions, 'int32');
  }
});
