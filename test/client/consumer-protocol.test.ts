import { describe, expect, test } from 'vitest';
import { subscriptionsOf, writeSubscription } from '../../src/client/groups/consumer-protocol.ts';

describe('member subscriptions', () => {
  test.each([
    ['an empty buffer', ''],
    ['a truncated version', '00'],
    ['a negative version', 'ffff 00000000'],
    ['a topic count that exceeds the buffer', '0001 7fffffff'],
    ['a truncated topic name', '0001 00000001 0005 74'],
  ])('a member with invalid metadata (%s) gets no topics and does not affect other members', (_what, bytes) => {
    const metadata = Buffer.from(bytes.replaceAll(' ', ''), 'hex');
    const members = [
      { memberId: 'broken', metadata },
      { memberId: 'whole', metadata: writeSubscription(['t']) },
    ];
    expect(subscriptionsOf(members)).toEqual(
      new Map([
        ['broken', []],
        ['whole', ['t']],
      ]),
    );
  });

  test('a subscription with an unknown, newer version is parsed by ignoring its trailing fields', () => {
    // Version 9, one topic "t", no user data, and two unknown trailing bytes.
    const metadata = Buffer.from(
      '0009 00000001 0001 74 ffffffff 00000000 ffffffff ffff beef'.replaceAll(' ', ''),
      'hex',
    );
    expect(subscriptionsOf([{ memberId: 'newer', metadata }])).toEqual(new Map([['newer', ['t']]]));
  });
});
