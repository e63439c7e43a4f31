/**
 * Checks that elections finish and leadership stays stable on permanently degraded networks. The election timeout is
 * 100 to 200 ms and the fetch timeout is 200 ms, a tenth of Kafka's values.
 */
import { describe, expect, it, onTestFinished } from 'vitest';
import { KRaftNode } from '../../../../src/broker/raft/kraft-node.ts';
import { seeds } from '../../../support/long.ts';
import { type NetworkShape, World } from './world.ts';

const SEEDS = seeds(3, 30);
const DURATION_MS = 6000;
const WITHIN_MS = 2000;
const DAY_MS = 86_400_000;
/**
 * The maximum number of epochs in which a leader may be elected. The limit allows for a second leader after a slow
 * election.
 */
const MOST_EPOCHS = 3;

/** A network on which the round trip of a vote request takes about as long as the election timeout. */
const slow: NetworkShape = { delayMs: [30, 60] };
/**
 * Each of the five voters can reach only two others, which is just enough for a majority. Whichever voter is the
 * leader, two voters cannot reach it.
 */
const ring: NetworkShape = {
  delayMs: [1, 4],
  reaches: (from, to) => [1, 4].includes((from - to + 5) % 5),
};
/** A network on which voter 3 can reach only one of the other two voters, so it cannot always reach the leader. */
const line: NetworkShape = { delayMs: [1, 4], reaches: (from, to) => from + to !== 4 };

function world(seed: number, voters: number, network: NetworkShape): World {
  return new World({ seed, voters, changesVoters: false, troubleMs: 0, network });
}

function leaderOf({ nodes }: World): KRaftNode | undefined {
  return nodes.find(({ raft }) => raft?.isLeader)?.raft;
}

async function mostEpochs(voters: number, network: NetworkShape): Promise<number> {
  let most = 0;
  for (const seed of SEEDS) {
    try {
      most = Math.max(most, await world(seed, voters, network).progresses(DURATION_MS, WITHIN_MS));
    } catch (cause) {
      throw new Error(`seed ${seed}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
    }
  }
  return most;
}

describe(`a record is committed at least every ${WITHIN_MS} ms for each of ${SEEDS.length} seeds`, {
  tags: 'both',
}, () => {
  it.each([3, 5])('when a round of voting among %i voters takes as long as the election timeout', async (voters) => {
    expect(await mostEpochs(voters, slow)).toBeLessThanOrEqual(MOST_EPOCHS);
  });

  it('when no voter can reach all the other voters (the leader does not change)', async () => {
    expect(await mostEpochs(5, ring)).toBeLessThanOrEqual(MOST_EPOCHS);
  });

  it('when one voter cannot reach the leader (the leader does not change)', async () => {
    expect(await mostEpochs(3, line)).toBeLessThanOrEqual(MOST_EPOCHS);
  });
});

describe('when disk writes take longer than the election timeout', () => {
  it.each([
    { slow: [1, 2, 3], writeMs: 120 },
    { slow: [1, 2, 3], writeMs: 250 },
    { slow: [2, 3], writeMs: 250 },
  ])('a leader is still elected if each write takes $writeMs ms on voters $slow', async ({ slow, writeMs }) => {
    for (const seed of SEEDS) {
      const quorum = world(seed, 3, { delayMs: [1, 4] });
      for (const { key, disk } of quorum.nodes) if (slow.includes(key.id)) disk.extraLatencyMs = writeMs;
      await quorum.progresses(20_000, 10_000);
    }
  });

  it('a failover takes no longer than usual once the disks have recovered', async () => {
    const quorum = world(1, 3, { delayMs: [1, 4] });
    for (const { disk } of quorum.nodes) disk.extraLatencyMs = 250;
    await quorum.progresses(10_000, 10_000);
    for (const { disk } of quorum.nodes) disk.extraLatencyMs = 0;
    await quorum.simulation.run(4000);
    const leader = leaderOf(quorum)!;
    leader.kill();
    await quorum.simulation.run(600);
    expect(leaderOf(quorum)?.epoch).toBeGreaterThan(leader.epoch);
  });
});

describe.each([DAY_MS, -DAY_MS])('after the wall clock jumps by %i ms', (skewMs) => {
  async function jumped(): Promise<{ quorum: World; leader: KRaftNode; epoch: number }> {
    const quorum = world(1, 3, { delayMs: [1, 4] });
    await quorum.progresses(WITHIN_MS, WITHIN_MS);
    const leader = leaderOf(quorum)!;
    quorum.clockSkewMs = skewMs;
    return { quorum, leader, epoch: leader.epoch };
  }

  it('the leader stays leader, and reports quorum timestamps according to the new wall clock time', async () => {
    const { quorum, leader, epoch } = await jumped();
    await quorum.simulation.run(WITHIN_MS);
    expect([leader.state, leader.epoch]).toEqual(['leader', epoch]);
    for (const { lastFetchTimestamp } of leader.describeQuorum().voters) {
      expect(Math.abs(quorum.clock.now() - lastFetchTimestamp)).toBeLessThan(200);
    }
  });

  it('a leader that stops responding is replaced', async () => {
    const { quorum, leader, epoch } = await jumped();
    leader.fetch = () => new Promise(() => {});
    leader.kill();
    await quorum.simulation.run(WITHIN_MS);
    expect(leaderOf(quorum)?.epoch).toBeGreaterThan(epoch);
  });
});

it('a leader that removes itself from the quorum responds to the removal request before the remaining voter takes over', async () => {
  const quorum = world(1, 2, { delayMs: [1, 4] });
  await quorum.progresses(WITHIN_MS, WITHIN_MS);
  const leader = quorum.nodes.find(({ raft }) => raft?.state === 'leader')!;
  const response = leader.raft!.removeVoter({ clusterId: null, voter: leader.key });
  await quorum.simulation.run(1000);
  expect(await response).toEqual({ error: 'NONE', message: null });
  expect(quorum.nodes.find(({ raft }) => raft?.state === 'leader')).not.toBe(leader);
});

it('a voter that is shutting down does not busy-poll when it cannot find a leader', async () => {
  const quorum = world(1, 3, { delayMs: [1, 4] });
  await quorum.progresses(WITHIN_MS, WITHIN_MS);
  const { nodes, simulation } = quorum;
  const leader = nodes.find(({ raft }) => raft?.state === 'leader')!;
  for (const { raft } of nodes) if (raft !== leader.raft) raft!.kill();
  void leader.raft!.resign();
  const { events } = simulation.time;
  simulation.always(() => {
    if (simulation.time.events - events > 1000) throw new Error('it polls all the time');
  });
  await simulation.run(WITHIN_MS);
  expect(leader.raft!.state).toBe('unattached');
});

it('a voter that lost its disk still appears in DescribeQuorum, and receives BeginQuorumEpoch at the usual rate', async () => {
  const quorum = world(1, 3, { delayMs: [1, 4] });
  await quorum.progresses(WITHIN_MS, WITHIN_MS);
  const lost = quorum.nodes.find(({ raft }) => raft?.state === 'follower')!;
  const next = await quorum.replaceDisk(lost);
  let told = 0;
  const { beginQuorumEpoch } = next.raft!;
  next.raft!.beginQuorumEpoch = (request) => {
    told++;
    return beginQuorumEpoch.call(next.raft, request);
  };
  await quorum.simulation.run(WITHIN_MS);
  const leader = quorum.nodes.find(({ raft }) => raft?.state === 'leader')!.raft!;
  const { voters, observers } = leader.describeQuorum();
  const [voter, observer] = [voters, observers].map((all) => all.find(({ id }) => id === lost.key.id));
  expect(observer).toMatchObject(next.key);
  expect(voter).toMatchObject(lost.key);
  expect(voter!.lastFetchTimestamp).toBeLessThan(observer!.lastFetchTimestamp - WITHIN_MS / 2);
  expect(voter!.logEndOffset).toBeLessThan(observer!.logEndOffset);
  // BeginQuorumEpoch is sent twice per fetch timeout.
  expect(told).toBeGreaterThan(0);
  expect(told).toBeLessThanOrEqual(WITHIN_MS / 100 + 1);
});

describe('the simulation detects a faulty quorum', () => {
  it('whose followers grant every pre-vote', async () => {
    const { vote } = KRaftNode.prototype;
    KRaftNode.prototype.vote = async function (request) {
      const response = await vote.call(this, request);
      return request.preVote ? { ...response, voteGranted: true } : response;
    };
    onTestFinished(() => {
      KRaftNode.prototype.vote = vote;
    });
    expect(await mostEpochs(5, ring)).toBeGreaterThan(MOST_EPOCHS);
  });

  it('whose voters cannot reach each other', async () => {
    const quorum = world(1, 3, { delayMs: [1, 4], reaches: () => false });
    await expect(quorum.progresses(DURATION_MS, WITHIN_MS)).rejects.toThrow('nothing was committed');
  });
});
