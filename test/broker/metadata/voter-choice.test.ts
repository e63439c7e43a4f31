import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { AutoVoters } from '../../../src/broker/metadata/auto-voters.ts';
import { nextVoterChange, type QuorumSeat } from '../../../src/broker/metadata/control/voter-choice.ts';
import { metadataRecord } from '../../../src/broker/metadata/image/records.ts';
import type { ReplicaKey } from '../../../src/broker/raft/replica-key.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { uuid } from './control/test-cluster.ts';
import { TestNode } from './test-node.ts';

/**
 * Parses a compact description of a quorum. `A1` is voter 1 on machine a, and lowercase `a1` is an observer. The suffix
 * `?` marks a replica as away, `!` marks it as lost, and `@x` puts it in rack x. The first replica is the leader.
 */
function seatsOf(text: string): QuorumSeat[] {
  return text.split(' ').map((word, at) => {
    const [, machine, id, mark, rack] = /^(\w)(\d+)([?!])?(?:@(\w))?$/.exec(word)!;
    return {
      id: Number(id),
      directoryId: `directory${at}`,
      machine: machine!.toLowerCase(),
      rack: rack ?? null,
      isVoter: machine !== machine!.toLowerCase(),
      state: mark === '?' ? 'away' : mark === '!' ? 'lost' : 'ready',
    };
  });
}

/** Applies voter changes until no more are needed. Returns each change along with the resulting voters. */
function follow(first: readonly QuorumSeat[]) {
  const steps: { name: string; voters: QuorumSeat[] }[] = [];
  for (let seats = first; ;) {
    const change = nextVoterChange(seats, first[0]!.id);
    if (change === undefined) return steps;
    if (steps.length > 2 * seats.length) throw new Error('the changes do not end');
    const isVoter = change.kind === 'add';
    seats = seats.map((seat) => (seat === change.seat ? { ...seat, isVoter } : seat));
    steps.push({ name: `${isVoter ? '+' : '-'}${change.seat.id}`, voters: seats.filter((seat) => seat.isVoter) });
  }
}

test.each([
  ['three voters on a single machine are kept', 'A1 A2 A3', ''],
  ['three nodes on a single machine all become voters', 'A1 a2 a3', '+2 +3'],
  ['a single voter is not expanded to two', 'A1 a2', ''],
  ['a node on a second machine does not become a voter', 'A1 b2', ''],
  ['adding a second machine leaves three existing voters unchanged', 'A1 A2 A3 b4 b5 b6', ''],
  ['adding a third machine expands the quorum from one voter to three', 'A1 b2 c3', '+2 +3'],
  ['adding a third machine spreads the voters and keeps the leader', 'A2 A1 A3 b4 b5 c6', '+4 +6 -1 -3'],
  ['the quorum does not expand until the third machine is ready', 'A1 b2 c3?', ''],
  ['a fourth machine remains a spare', 'B2 C3 D4 a1', ''],
  ['a temporarily offline voter is not replaced', 'A1 B2 C3? d4', ''],
  ['a lost voter is removed before its replacement is added', 'A1 B2 C3! d4', '-3 +4'],
  ['a lost voter is kept if there is no spare machine', 'A1 a4 a5 B2 C3!', ''],
  ['a voter with a new directory is replaced immediately', 'A1 B2 C3? c3', '-3 +3'],
  ['the quorum shrinks to one voter when only two machines remain', 'B2 A1', '-1'],
  ['nothing changes without a majority', 'A1 B2! C3! d4 e5', ''],
  ['voters are spread across racks if there are enough racks', 'A1@x B2@x C3@y d4@z', '+4 -2'],
  ['voters are spread across machines if there are too few racks', 'A1@x b2@x c3@x', '+2 +3'],
])('%s', (_, seats, changes) => {
  expect(
    follow(seatsOf(seats))
      .map(({ name }) => name)
      .join(' '),
  ).toBe(changes);
});

test('voter changes always terminate, never remove the leader, keep a majority of the voters ready, and place voters on different machines if possible', async () => {
  const seat = fc.tuple(
    fc.constantFrom(...'abcdABCD'),
    fc.constantFrom('', '', '', '?', '!'),
    fc.constantFrom('', '@x', '@y', '@z'),
  );
  await fc.assert(
    fc.property(fc.array(seat, { maxLength: 8 }), (others) => {
      const seats = seatsOf(['A1', ...others.map(([at, mark, rack], id) => `${at}${id + 2}${mark}${rack}`)].join(' '));
      const steps = follow(seats);
      for (const { voters } of steps) {
        expect(voters[0]!.id).toBe(1);
        expect(2 * voters.filter(({ state }) => state === 'ready').length).toBeGreaterThan(voters.length);
      }
      const last = steps.at(-1)?.voters ?? seats.filter(({ isVoter }) => isVoter);
      if (last.some(({ state }) => state !== 'ready')) return;
      const machines = new Set(seats.flatMap(({ state, machine }) => (state === 'ready' ? [machine] : [])));
      expect([1, 3]).toContain(last.length);
      expect(new Set(last.map(({ machine }) => machine)).size).toBe(machines.size >= 3 ? 3 : 1);
    }),
    { numRuns: 2000 },
  );
});

test('AutoVoters warns about a voter that it cannot add, and retries until it is closed', async () => {
  const leader = new TestNode();
  const metadata = await leader.start();
  onTestFinished(async () => {
    await metadata.close();
    leader.remove();
  });
  const { quorum } = metadata;
  const observers = [2, 3].map((id) => ({ id, directoryId: uuid('D', id) }));
  const records = observers.map(({ id }) =>
    metadataRecord('RegisterControllerRecord', 0, {
      controllerId: id,
      incarnationId: uuid('I', id),
      zkMigrationReady: false,
      endPoints: [{ name: 'CONTROLLER', host: `unreachable${id}`, port: 9093, securityProtocol: 0 }],
      features: [],
    }),
  );
  await metadata.controller.write(() => ({ records, response: null }));

  // The observers are always caught up, but the leader has no network on which to reach them.
  const { clock } = leader;
  const description = quorum.describeQuorum();
  const caughtUp = (replica: ReplicaKey) => ({
    ...replica,
    logEndOffset: quorum.nextOffset,
    lastFetchTimestamp: clock.now(),
    lastCaughtUpTimestamp: clock.now(),
  });
  vi.spyOn(quorum, 'describeQuorum').mockImplementation(() => ({
    ...description,
    voters: description.voters.map(caughtUp),
    observers: observers.map(caughtUp),
  }));
  const addVoter = vi.spyOn(quorum, 'addVoter');

  const lines: string[] = [];
  const voters = new AutoVoters({ metadata, clock, lostMs: 60_000, fetchTimeoutMs: 100, logger: linesLogger(lines) });
  await clock.advance(5000);
  expect(addVoter.mock.calls.length).toBeGreaterThan(1);
  expect(lines).toEqual([expect.stringContaining('adding voter 2 on unreachable2 failed; will retry')]);

  voters.close();
  addVoter.mockClear();
  await clock.advance(5000);
  expect(addVoter).not.toHaveBeenCalled();
});
