/**
 * Tests a single replica against KIP-595, KIP-630 and KIP-853, to catch bugs that timeouts would mask in the simulation
 * tests. The election timeout is 100 to 200 ms, and the fetch timeout is 200 ms.
 */
import { describe, expect, it, vi } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { emptyFetch, keyOf, ScriptedNode, view } from './scripted-node.ts';
import { checkpoint, config, endpoints, voter } from './simulation/world.ts';

const SNAPSHOT = { endOffset: 5, epoch: 1 };

const start: ScriptedNode['start'] = (options) => new ScriptedNode().start(options);

describe('a newly started replica', () => {
  it('does not read the records that its snapshot covers', async () => {
    const node = new ScriptedNode();
    const read = vi.spyOn(node.log, 'read');
    await node.start({ snapshotId: SNAPSHOT, records: 8 });
    expect(read.mock.calls.map(([offset]) => offset)).toEqual([5]);
  });

  it('closes a log that it cannot read, and reports the read error even if closing fails', async () => {
    const node = new ScriptedNode();
    vi.spyOn(node.log, 'read').mockRejectedValue(new Error('read failed'));
    const close = vi.spyOn(node.log, 'close').mockRejectedValue(new Error('close failed'));
    await expect(node.start({ snapshotId: SNAPSHOT, records: 8 })).rejects.toThrow('read failed');
    expect(close).toHaveBeenCalledOnce();
  });

  it('without voters or bootstrap servers waits for a leader to contact it', async () => {
    const node = await start({ voters: [] });
    await node.advance(300);
    expect([node.raft.state, node.sent]).toEqual(['unattached', []]);
  });

  it('reports the replication progress of the initial voters as unknown until the first election', async () => {
    const { raft } = await start();
    const unknown = { logEndOffset: -1, lastFetchTimestamp: -1, lastCaughtUpTimestamp: -1 };
    expect(raft.describeQuorum()).toMatchObject({
      error: 'NOT_LEADER_OR_FOLLOWER',
      highWatermark: -1,
      voters: [1, 2, 3].map((id) => ({ id, ...unknown })),
    });
  });
});

describe('a replica without a leader', () => {
  it.each([
    ['its own epoch', view(3, 1, 'NOT_LEADER_OR_FOLLOWER')],
    ['a later epoch', view(3, 4, 'FENCED_LEADER_EPOCH')],
  ])('follows the leader named in an error response for %s', async (_, leader) => {
    const node = await start({ snapshotId: SNAPSHOT });
    await node.respond('fetch', emptyFetch(leader));
    expect([node.raft.state, node.raft.leaderId, node.raft.epoch]).toEqual(['follower', 3, leader.leaderEpoch]);
  });

  it('advances to a later epoch in which another node reports it as the leader, but does not start acting as the leader', async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    await node.respond('fetch', emptyFetch(view(1, 4, 'FENCED_LEADER_EPOCH')));
    expect([node.raft.state, node.raft.leaderId, node.raft.epoch]).toEqual(['unattached', -1, 4]);
  });

  it('logs a warning if a controller belongs to another cluster', async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    await node.respond('fetch', emptyFetch(view(-1, -1, 'INCONSISTENT_CLUSTER_ID')));
    expect(node.lines).toContainEqual(expect.stringContaining("it is not in this node's cluster"));
  });

  it('starts an election even if a candidate with a shorter log keeps bumping the epoch', async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    const stale = {
      clusterId: null,
      voter: keyOf(1),
      replica: keyOf(2),
      lastOffset: 1,
      lastOffsetEpoch: 1,
      preVote: false,
    };
    for (let replicaEpoch = 2; replicaEpoch < 7; replicaEpoch++) {
      expect(await node.responseTo(node.raft.vote({ ...stale, replicaEpoch }))).toMatchObject({ voteGranted: false });
      await node.advance(40);
    }
    expect(node.sent.map(({ api }) => api)).toContain('vote');
  });
});

describe('a follower', () => {
  it('names the leader when it fails because of corrupt records', async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    await node.follow(2, 2);
    const response = emptyFetch(view(2, 2), { records: [Buffer.alloc(80)] });
    await expect(node.respond('fetch', response)).rejects.toThrow('node 2 sent invalid metadata');
  });

  // The expected delays follow Kafka's `strictExponentialElectionBackoffMs`, with a maximum backoff of 100 ms.
  it.each([
    [[2, 1, 3], 25],
    [[2, 3, 1], 50],
    [[2, 3], 100],
  ])(
    "waits before starting an election, depending on its position in the leader's list of preferred successors (list %j: %i ms)",
    async (successors, backoffMs) => {
      const node = await start({ voters: [1, 2, 3, 4], snapshotId: SNAPSHOT });
      await node.follow(4, 2);
      void node.raft.endQuorumEpoch({ ...view(4, 2), clusterId: null, preferredCandidates: successors.map(keyOf) });
      await node.advance(backoffMs - 1);
      expect(node.raft.state).toBe('follower');
      await node.advance(2);
      expect(node.raft.state).toBe('prospective');
    },
  );

  it.each([{ host: 'other' }, { port: 9 }])(
    'notifies the leader when its endpoint has changed (%j)',
    async (change) => {
      const changed = [{ ...endpoints(1)[0]!, ...change }];
      const node = await start({ snapshotId: SNAPSHOT, endpoints: changed });
      await node.follow(2, 2);
      // The first update is due after one fetch timeout.
      await node.advance(100);
      await node.respond('fetch', emptyFetch(view(2, 2)));
      await node.advance(100);
      await node.respond('fetch', emptyFetch(view(2, 2)));
      expect(node.sent).toMatchObject([
        { to: 2, api: 'updateVoter', request: { voter: keyOf(1), endpoints: changed } },
      ]);
    },
  );
});

describe('a follower that is behind the leader’s log start offset', () => {
  const snapshotId = { endOffset: 20, epoch: 2 };
  const bytes = checkpoint([1, 2, 3].map(voter), 1, []);
  const chunk = (position: number, end: number) => ({
    ...view(2, 2),
    snapshotId,
    size: bytes.length,
    position,
    bytes: bytes.subarray(position, end),
  });

  /** A follower that has downloaded the first 100 bytes of the snapshot. */
  async function downloading() {
    const node = await start({ snapshotId: SNAPSHOT });
    const create = vi.spyOn(node.snapshots, 'create');
    await node.follow(2, 2);
    await node.respond('fetch', emptyFetch(view(2, 2), { snapshotId }));
    await node.respond('fetchSnapshot', chunk(0, 100));
    return { node, abandon: vi.spyOn(await create.mock.results[0]!.value, 'abandon') };
  }

  it('downloads the snapshot in chunks, then resumes fetching at the end offset of the snapshot', async () => {
    const { node } = await downloading();
    expect(node.sent).toMatchObject([{ api: 'fetchSnapshot', request: { snapshotId, position: 100 } }]);
    await node.respond('fetchSnapshot', chunk(100, bytes.length));
    expect(node.disk.snapshots.at(-1)).toEqual({ id: snapshotId, bytes });
    expect(node.sent).toMatchObject([{ api: 'fetch', request: { fetchOffset: 20, lastFetchedEpoch: 2 } }]);
  });

  it.each(['SNAPSHOT_NOT_FOUND', 'POSITION_OUT_OF_RANGE'] as const)(
    'discards the partial snapshot after %s, and fetches again',
    async (error) => {
      const { node, abandon } = await downloading();
      await node.respond('fetchSnapshot', { ...chunk(100, 100), error });
      expect(abandon).toHaveBeenCalledOnce();
      expect(node.sent).toMatchObject([{ api: 'fetch', request: { fetchOffset: 5 } }]);
    },
  );

  it('discards the partial snapshot when the leader changes', async () => {
    const { node, abandon } = await downloading();
    await node.follow(3, 3);
    expect(abandon).toHaveBeenCalledOnce();
  });
});

describe('a restarted voter whose pre-vote a majority grants', () => {
  /** Runs one pre-vote, which node 2 grants. Returns the node's state after node 3 has responded, if it does. */
  async function preVote(node: ScriptedNode, isGrantedByThird?: boolean): Promise<string> {
    for (let asked = 0; asked < 2; await node.advance(1)) {
      for (const { to, api, resolve } of node.sent.splice(0)) {
        const voteGranted = to === 2 || isGrantedByThird;
        if (api === 'fetch') resolve(emptyFetch(view(-1, node.raft.epoch, 'NOT_LEADER_OR_FOLLOWER')));
        else asked++;
        if (api === 'vote' && voteGranted !== undefined) resolve({ ...view(-1, node.raft.epoch), voteGranted });
      }
    }
    await node.advance(10);
    return node.raft.state;
  }

  it('gives way three times to a voter that rejects it, and then stands', async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    for (const _ of [1, 2, 3]) expect(await preVote(node, false)).toBe('prospective');
    expect(await preVote(node, false)).toBe('candidate');
  });

  it('stands after the election timeout if a voter does not respond', async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    expect(await preVote(node)).toBe('prospective');
    await node.next('vote');
    expect(node.raft.state).toBe('candidate');
  });
});

describe('a leader', () => {
  async function leading(): Promise<ScriptedNode> {
    const node = await start({ snapshotId: SNAPSHOT });
    await node.lead();
    return node;
  }

  it('responds to a fetch immediately if records are available, and delays the response otherwise', async () => {
    const node = await leading();
    const behind = await node.fetch(3, { fetchOffset: 5, lastFetchedEpoch: 1, maxWaitMs: 50 });
    expect(behind?.records).toHaveLength(1);
    expect(await node.fetch(2, { maxWaitMs: 50 })).toBeUndefined();
  });

  it("reports its snapshot's epoch as the diverging epoch if a replica's log diverges at the log start offset", async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    await node.follow(2, 3);
    await node.lead();
    const response = await node.fetch(3, { fetchOffset: 7, lastFetchedEpoch: 2 });
    expect(response?.divergingEpoch).toEqual(SNAPSHOT);
  });

  it('resigns if a majority of the voters has not fetched within 1.5 times the fetch timeout', async () => {
    const node = await leading();
    // The last fetch was 10 ms ago.
    await node.advance(280);
    expect(node.raft.state).toBe('leader');
    await node.advance(20);
    expect(node.raft.state).toBe('resigned');
  });

  it('commits nothing when a flush completes after it has lost leadership', async () => {
    const node = await leading();
    const { highWatermark } = node.raft;
    vi.spyOn(node.log, 'flush').mockImplementationOnce(
      () => new Promise((resolve) => node.simulation.time.after(20, resolve)),
    );
    const lost = expect(node.raft.append([Buffer.from('record')]).committed).rejects.toThrow();
    await node.advance(1);
    await node.follow(2, 3);
    await node.advance(20);
    await lost;
    expect([node.raft.state, node.raft.highWatermark]).toEqual(['follower', highWatermark]);
  });

  it('rejects a new voter that has no endpoint for the default listener', async () => {
    const node = await leading();
    const adding = node.raft.addVoter({
      clusterId: null,
      voter: keyOf(4),
      endpoints: [{ name: 'OTHER', host: 'four', port: 9093 }],
      ackWhenCommitted: true,
      timeoutMs: 100,
    });
    expect(await node.responseTo(adding)).toEqual({
      error: 'INVALID_REQUEST',
      message: expect.stringContaining('Node 4 has no endpoint for the listener CONTROLLER'),
    });
  });

  describe('that a voter asks to store a new address', () => {
    const moved = [{ ...endpoints(2)[0]!, host: 'elsewhere' }];
    const update = (node: ScriptedNode, at = moved) =>
      node.raft.updateVoter({
        clusterId: null,
        currentLeaderEpoch: node.raft.epoch,
        voter: keyOf(2),
        endpoints: at,
        kraftVersions: { minVersion: 0, maxVersion: 1 },
      });
    const stored = (node: ScriptedNode) => node.raft.voters.find(({ voterId }) => voterId === 2)!.endpoints;

    it('stores it once the voter has responded there', async () => {
      const node = await leading();
      const updating = update(node);
      await node.next('apiVersions');
      expect(stored(node)).toEqual(endpoints(2));
      await node.respond('apiVersions', { error: 'NONE', kraftVersions: { minVersion: 0, maxVersion: 1 } });
      expect((await updating).error).toBe('NONE');
      expect(stored(node)).toEqual(moved);
    });

    it('keeps the old one if nobody responds there, and says so before the voter misses a fetch', async () => {
      const node = await leading();
      const updating = update(node);
      await node.advance(config.fetchTimeoutMs * 0.6);
      expect((await node.responseTo(updating))?.error).toBe('REQUEST_TIMED_OUT');
      expect(stored(node)).toEqual(endpoints(2));
      expect(node.lines).toContainEqual(expect.stringContaining('check its advertised.listeners'));
    });

    it('does not contact a voter whose address is unchanged', async () => {
      const node = await leading();
      expect((await node.responseTo(update(node, endpoints(2))))?.error).toBe('NONE');
    });
  });

  it('rejects a voter change while another one is in progress', async () => {
    const node = await leading();
    const add = (id: number) =>
      node.raft.addVoter({
        clusterId: null,
        voter: keyOf(id),
        endpoints: endpoints(id),
        ackWhenCommitted: true,
        timeoutMs: 100,
      });
    void add(4);
    await node.next('apiVersions');
    const busy = {
      error: 'REQUEST_TIMED_OUT',
      message: expect.stringMatching(/Another voter is being added or removed/),
    };
    expect(await node.responseTo(add(5))).toEqual(busy);
    expect(await node.responseTo(node.raft.removeVoter({ clusterId: null, voter: keyOf(3) }))).toEqual(busy);
  });
});

describe('a second leader in the current epoch', () => {
  const WARNING = expect.stringContaining('as the leader of epoch');

  it('does not stop a follower, which ignores the response that names it', async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    await node.follow(2, 2);
    const record = { timestamp: 0, key: null, value: Buffer.from('record') };
    const records = [buildBatch([record], { baseOffset: 5, partitionLeaderEpoch: 2 })];
    await node.respond('fetch', emptyFetch(view(3, 2), { records }));
    expect([node.raft.state, node.raft.leaderId, node.raft.nextOffset]).toEqual(['follower', 2, 5]);
    expect(node.lines).toContainEqual(WARNING);
    await node.respond('fetch', emptyFetch(view(2, 2), { records }));
    expect(node.raft.nextOffset).toBe(6);
  });

  it('does not stop the leader if a third node names it', async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    await node.lead();
    await node.respond('beginQuorumEpoch', view(16, node.raft.epoch));
    expect(node.raft.state).toBe('leader');
    expect(node.lines).toContainEqual(WARNING);
  });

  it('stops the leader if the second leader itself responds', async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    await node.lead();
    const { to } = await node.next('beginQuorumEpoch');
    const response = view(to, node.raft.epoch, 'INVALID_REQUEST');
    await expect(node.respond('beginQuorumEpoch', response)).rejects.toThrow('both claim to be the leader of epoch');
  });

  it('has its requests rejected', async () => {
    const node = await start({ snapshotId: SNAPSHOT });
    await node.follow(2, 2);
    const request = { ...view(3, 2), clusterId: null, voter: keyOf(1), preferredCandidates: [] };
    const refusal = { error: 'INVALID_REQUEST', leaderId: 2 };
    expect(await node.responseTo(node.raft.beginQuorumEpoch(request))).toMatchObject(refusal);
    expect(await node.responseTo(node.raft.endQuorumEpoch(request))).toMatchObject(refusal);
  });
});

it('a leader that restarts does not lead the same epoch again', async () => {
  const node = new ScriptedNode();
  const stored = { leaderEpoch: 3, leaderId: 1, votedId: 1, votedDirectoryId: keyOf(1).directoryId };
  await node.responseTo(node.disk.store().write(stored, { kraftVersion: 1 }));
  await node.start({ snapshotId: SNAPSHOT });
  expect([node.raft.state, node.raft.epoch]).toEqual(['resigned', 3]);
  expect(() => node.raft.append([Buffer.from('record')])).toThrow('does not lead');
});

it('a follower stops instead of truncating committed records', async () => {
  const node = await start({ snapshotId: SNAPSHOT, records: 8 });
  await node.follow(2, 3);
  await node.respond('fetch', emptyFetch(view(2, 3), { highWatermark: 7 }));
  const divergeAt = (endOffset: number) =>
    node.respond('fetch', emptyFetch(view(2, 3), { divergingEpoch: { epoch: 1, endOffset } }));
  await divergeAt(7);
  await expect(divergeAt(6)).rejects.toThrow('which is committed');
  expect(node.log.logEndOffset).toBe(7);
});

it('a vote is on disk before the candidate receives it', async () => {
  const node = await start({ snapshotId: SNAPSHOT });
  const candidate = { replica: keyOf(2), replicaEpoch: 2, lastOffset: 5, lastOffsetEpoch: 1 };
  const voted = node.raft
    .vote({ ...candidate, clusterId: null, voter: keyOf(1), preVote: false })
    .then(({ voteGranted }) => ({ voteGranted, ...node.disk.store().read() }));
  expect(await node.responseTo(voted)).toMatchObject({ voteGranted: true, leaderEpoch: 2, votedId: 2 });
});
