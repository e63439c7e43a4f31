import { expect, test } from 'vitest';
import { fallingBehind } from '../../../src/broker/diagnostics/detectors/falling-behind.ts';
import type { Evidence } from '../../../src/broker/diagnostics/evidence.ts';
import type { RisingLag } from '../../../src/broker/lag/rising-lag.ts';

const RISING: RisingLag = {
  groupId: 'billing',
  isShare: false,
  members: 1,
  topic: 'orders',
  topicId: '',
  partitionCount: 4,
  growing: 4,
  total: { lag: 3000, forMs: 240_000, inPerSecond: 5, outPerSecond: 2 },
  worst: { partition: 1, lag: 900, forMs: 240_000, inPerSecond: 1.3, outPerSecond: 0.5 },
};

const hot = { growing: 1, worst: { ...RISING.worst, lag: 2000, inPerSecond: 4, outPerSecond: 1 } };

test.for<[string, Partial<RisingLag>, RegExp]>([
  ['idle partitions', {}, /receives 5\/s, and the group handles 2\/s.* for 4 min, to 3000\. .*Run at least 3 members/],
  ['too few partitions', { members: 2 }, /Run 4 members, and also/],
  ['a member per partition', { members: 4 }, /more members would be idle/],
  [
    'a hot partition',
    { ...hot, members: 4 },
    /orders-1 receives 4\/s.* to 2000\..* 4 times as fast\. Spread the keys.*faster\.$/,
  ],
  ['a hot partition among others of its member', hot, /Only one member.*More members/],
  [
    'one slow member',
    { members: 4, growing: 1 },
    /orders-1 receives 1.3\/s.* 2.6 times as fast\. Make the handler.*faster\.$/,
  ],
  ['a queue', { isShare: true, members: 9 }, /Add workers/],
])('with %s, more members are advised only if they can help', ([, changes, expected]) => {
  const evidence: Partial<Evidence> = { groups: [], risingLags: [{ ...RISING, ...changes }] };
  const [finding] = fallingBehind(evidence as Evidence);
  expect(`${finding!.text} ${finding!.advice}`).toMatch(expected);
});
