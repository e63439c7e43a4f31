/** A small request must not cost as much as a client can make its group hold. */
import { expect, it } from 'vitest';
import { ClassicMember } from '../../../../src/broker/coordinator/group/classic/member.ts';
import { subscribedTopics } from '../../../../src/broker/coordinator/group/classic/protocols.ts';
import { ConsumerFixture } from '../support/consumer-fixture.ts';
import { settled } from '../support/counters.ts';
import { GROUP, GroupFixture, subscription } from '../support/group-fixture.ts';

const listOf = (prefix: string, length: number) => subscription(...Array.from({ length }, (_, i) => `${prefix}-${i}`));
const identity = { groupInstanceId: null, clientId: '', clientHost: '', protocolType: 'consumer' };
const timeouts = { sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000 };

it('the topics of a classic group are unknown if its different lists are too large', () => {
  const topicsOf = (prefixes: string) => {
    const members = [...prefixes].map((memberId) => {
      const protocols = [{ name: 'range', metadata: listOf(memberId.repeat(100), 2000) }];
      return new ClassicMember({ ...identity, ...timeouts, memberId, protocols });
    });
    return subscribedTopics(members, 'range')?.size;
  };
  expect([topicsOf('aaaaaaab'), topicsOf('abcdefgh')]).toEqual([4000, undefined]);
});

it('a member cannot offer more than 100 protocols', async () => {
  const fixture = await GroupFixture.elected();
  const join = async (length: number) => {
    const protocols = Object.fromEntries(Array.from({ length }, (_, i) => [`p${i}`, subscription()]));
    return (await fixture.join({ protocols })).error;
  };
  expect([await join(100), await join(101)]).toEqual(['MEMBER_ID_REQUIRED', 'INCONSISTENT_GROUP_PROTOCOL']);
});

it('a join does not visit the protocols of the other members', async () => {
  const fixture = await GroupFixture.elected({ groupInitialRebalanceDelayMs: 3000 });
  let visits = 0;
  const protocol = {
    metadata: subscription('orders'),
    get name() {
      visits++;
      return 'range';
    },
  };
  const request = { ...identity, ...timeouts, groupId: GROUP, memberId: '', protocols: [protocol], reason: '' };
  const visitsOfJoin = () => {
    visits = 0;
    void fixture.coordinator.join({ ...request, requiresKnownMemberId: false, maySkipAssignment: true });
    return visits;
  };
  const counts = Array.from({ length: 100 }, visitsOfJoin);
  expect(counts[9]).toBeGreaterThan(0);
  expect(counts[99]).toBe(counts[9]);
});

it('the protocols that a group accepts follow its members as they join, rejoin and leave', async () => {
  const fixture = await GroupFixture.elected({ groupInitialRebalanceDelayMs: 3000 });
  const offering = (names: string) => Object.fromEntries([...names].map((name) => [name, subscription()]));
  const accepted = async () => {
    let names = '';
    for (const name of 'abc') {
      if ((await fixture.join({ protocols: offering(name) })).error === 'MEMBER_ID_REQUIRED') names += name;
    }
    return names;
  };
  void fixture.join({ protocols: offering('abc'), requiresKnownMemberId: false });
  expect(await accepted()).toBe('abc');
  const { memberId } = await fixture.join({ protocols: offering('ab') });
  void fixture.join({ memberId, protocols: offering('ab') });
  expect(await accepted()).toBe('ab');
  void fixture.join({ memberId, protocols: offering('bc') });
  expect(await accepted()).toBe('bc');
  await fixture.leave({ memberId });
  expect(await accepted()).toBe('abc');
});

it.each([
  ['do not exist', { range: listOf('a', 30_000) }],
  ['too large', { range: subscription('orders'), other: Buffer.alloc(5_000_000) }],
])('a classic group is not upgraded if that would take long: %s', async (reason, protocols) => {
  const fixture = await ConsumerFixture.start({ orders: 1 });
  for (const instanceId of ['a', 'b']) void fixture.join({ instanceId, protocols });
  await settled();
  await expect(fixture.enter('new')).rejects.toThrow(reason);
});
