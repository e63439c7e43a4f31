import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { Voters } from '../../../src/broker/raft/logged-batch.ts';
import { defaultRaftConfig } from '../../../src/broker/raft/raft-config.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { nodeNetwork } from '../../../src/common/platform/network/node-network.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { QuorumNode, quorumNetwork, voter } from '../../support/quorum-node.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

/**
 * This clock advances only while a test waits for an election, so a slow disk or CPU cannot trigger an unexpected
 * election.
 */
const clock = new SimulatedClock();
const config = { ...defaultRaftConfig, fetchSnapshotMaxBytes: 1000 };
const ports = {
  clock,
  random: systemRandom,
  fs: new NodeFileSystem(),
  network: nodeNetwork,
};

/** A quorum node that collects the committed records as strings. */
class Controller extends QuorumNode {
  committed: string[];
  loadedSnapshots: number;

  constructor(id: number, directory: string, news: () => void) {
    super({
      id,
      directory,
      ports,
      config,
      host: '127.0.0.1',
      port: 0,
      listener: {
        onCommitted: ({ frames }) => {
          this.committed.push(...frames.map(String));
          news();
        },
        onSnapshot: (content) => {
          this.loadedSnapshots++;
          this.committed = content.flatMap(({ frames }) => frames.map(String));
          news();
        },
        onLeader: news,
        onLeaderLost: news,
        onLeaderChange: news,
        onCaughtUp: news,
      },
      onFailure: (failure) => {
        throw failure;
      },
    });
    this.committed = [];
    this.loadedSnapshots = 0;
  }
}

describe('a quorum of three controllers over TCP', () => {
  let directory: string;
  let controllers: Controller[];
  let voters: Voters;
  let waiting: { readonly isTrue: () => boolean; readonly resolve: () => void }[];

  const news = (): void => {
    for (const each of waiting.filter(({ isTrue }) => isTrue())) each.resolve();
    waiting = waiting.filter(({ isTrue }) => !isTrue());
  };
  const until = (isTrue: () => boolean) =>
    new Promise<void>((resolve) => {
      waiting.push({ isTrue, resolve });
      news();
    });
  /**
   * Advances the clock until all running controllers follow one leader and have fetched from it. Returns the leader.
   */
  const elect = async (): Promise<Controller> => {
    for (;;) {
      const running = controllers.filter(({ isRunning }) => isRunning);
      // Wait for pending disk writes, so that the clock does not advance while a controller is persisting its vote.
      await Promise.all(running.map(({ raft }) => raft.alone(() => {})));
      const leader = running.find(({ isLeader }) => isLeader);
      const follows = ({ raft }: Controller): boolean =>
        raft.state === 'follower' && raft.epoch === leader?.raft.epoch && raft.highWatermark === leader.raft.nextOffset;
      if (leader !== undefined && running.every((each) => each === leader || follows(each))) return leader;
      await clock.advance(2);
    }
  };

  beforeEach(async () => {
    waiting = [];
    directory = await mkdtemp(join(tmpdir(), 'samsa-quorum-'));
    controllers = [1, 2, 3].map((id) => new Controller(id, join(directory, String(id)), news));
    for (const controller of controllers) await controller.listen();
    voters = controllers.map(({ id, port }) => voter(id, '127.0.0.1', port));
    for (const controller of controllers) await controller.start(voters);
  });
  afterEach(async () => {
    // Keep advancing the clock: a leader whose followers have shut down waits for the election timeout.
    let isClosed = false;
    const closed = Promise.all(controllers.map((controller) => controller.close())).finally(() => (isClosed = true));
    while (!isClosed) await clock.advance(10);
    await closed;
    await rm(directory, { recursive: true, force: true });
  });

  it('elects a leader, replicates, and stays available when the leader is killed', async () => {
    const first = await elect();
    await first.raft.append([Buffer.from('a'), Buffer.from('b')]).committed;
    await until(() => controllers.every(({ committed }) => committed.join() === 'a,b'));
    first.kill();
    const others = controllers.filter((controller) => controller !== first);
    const second = await elect();
    expect(second.raft.epoch).toBeGreaterThan(first.raft.epoch);
    await second.raft.append([Buffer.from('c')]).committed;
    await until(() => others.every(({ committed }) => committed.join() === 'a,b,c'));
    expect(second.raft.describeQuorum().voters.map(({ id }) => id)).toEqual([1, 2, 3]);
  });

  it('sends a snapshot in chunks, then the later records, to a controller that joins late', async () => {
    const leading = await elect();
    const late = controllers.find((controller) => controller !== leading)!;
    late.kill();
    const records = Array.from({ length: 300 }, (_, i) => `record ${i}`);
    await leading.raft.append(records.map((record) => Buffer.from(record))).committed;
    await leading.snapshot(leading.committed);
    await leading.raft.append([Buffer.from('behind it')]).committed;
    await rm(join(directory, String(late.id)), { recursive: true });
    late.committed = [];
    await late.start(voters);
    await elect();
    await until(() => late.committed.at(-1) === 'behind it');
    expect(late.committed).toEqual([...records, 'behind it']);
    expect(late.loadedSnapshots).toBe(1);
    expect(late.snapshots.ids.at(-1)).toEqual(leading.snapshots.ids.at(-1));
  });

  it('transfers leadership immediately when its leader shuts down', async () => {
    const first = await elect();
    const others = controllers.filter((controller) => controller !== first);
    await first.close();
    controllers = others;
    // The clock is stopped, so this election cannot be caused by a fetch timeout.
    await until(() => others.some(({ raft }) => raft.state !== 'follower' || raft.epoch > first.raft.epoch));
    expect((await elect()).raft.epoch).toBeGreaterThan(first.raft.epoch);
  });

  it('rejects a request from another cluster with INCONSISTENT_CLUSTER_ID', async () => {
    await elect();
    const network = quorumNetwork('unknown', ports);
    const peer = { id: 1, endpoints: voters[0]!.endpoints };
    const request = { clusterId: 'another', leaderId: 9, leaderEpoch: 1, leaderEndpoints: [], preferredCandidates: [] };
    await expect(network.send(peer, 'endQuorumEpoch', request)).resolves.toMatchObject({
      error: 'INCONSISTENT_CLUSTER_ID',
    });
    await expect(network.send({ id: 1, endpoints: [] }, 'endQuorumEpoch', request)).rejects.toMatchObject({
      errorCode: ErrorCode.NETWORK_EXCEPTION,
    });
    network.close();
    await expect(network.send(peer, 'endQuorumEpoch', request)).rejects.toThrow('closed');
  });
});
