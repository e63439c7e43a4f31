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
  lags: [900, 800, 700, 600],
  forMs: 240_000,
  inPerSecond: 5,
  outPerSecond: 2,
};

test.for<[string, Partial<RisingLag>, RegExp]>([
  ['idle partitions', {}, /receives 5\/s, and the group handles 2\/s.* for 4 min, to 3000\. .*Run at least 3 members/],
  ['too few partitions', { members: 2 }, /Run 4 members, and also/],
  ['a member per partition', { members: 4 }, /more members would be idle/],
  [
    'a hot partition',
    { members: 4, lags: [3, 2000, 0, 9] },
    /2000 of that is in orders-1\. Only one member.*faster\.$/,
  ],
  ['a hot partition among others of its member', { lags: [3, 2000, 0, 9] }, /Only one member.*More members/],
  ['a queue', { isShare: true, members: 9 }, /Add workers/],
])('with %s, more members are advised only if they can help', ([, changes, expected]) => {
  const evidence: Partial<Evidence> = { risingLags: [{ ...RISING, ...changes }] };
  const [finding] = fallingBehind(evidence as Evidence);
  expect(`${finding!.text} ${finding!.advice}`).toMatch(expected);
});
