import { isDeepStrictEqual } from 'node:util';
import { describe, expect, test } from 'vitest';
import { rangeAssignor } from '../../../../../src/broker/coordinator/group/assignors/range.ts';
import { uniformAssignor } from '../../../../../src/broker/coordinator/group/assignors/uniform.ts';
import { runToEnd } from '../../../../../src/common/platform/workers/executor.ts';
import { goldenGroups } from './golden-groups.ts';

describe.each([rangeAssignor, uniformAssignor])('assignor $name', (assignor) => {
  const golden = goldenGroups(assignor.name as 'range' | 'uniform');

  test('produces the same assignments as Apache Kafka', () => {
    expect(golden.length).toBeGreaterThan(400);
    // Vitest is slow at comparing maps, so call `expect` only to report a mismatch.
    const different = golden.find(({ group, expected }) => !isDeepStrictEqual(runToEnd(assignor.run(group)), expected));
    if (different !== undefined) expect(runToEnd(assignor.run(different.group))).toEqual(different.expected);
  });

  test('returns an empty assignment for a group without members', () => {
    expect(runToEnd(assignor.run({ members: new Map(), isHomogeneous: true, partitionCounts: new Map() }))).toEqual(
      new Map(),
    );
  });

  test('assigns nothing to members whose topics do not exist', () => {
    const member = { instanceId: null, topicIds: new Set(['deleted']), assignment: new Map() };
    for (const isHomogeneous of [true, false]) {
      const group = { members: new Map([['m', member]]), isHomogeneous, partitionCounts: new Map() };
      expect(runToEnd(assignor.run(group))).toEqual(new Map([['m', new Map()]]));
    }
  });
});
