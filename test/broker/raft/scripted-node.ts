/**
 * A single replica of the metadata log that runs on a simulated disk in virtual time. The test plays the role of the
 * other replicas.
 */
import { buildBatch } from '../../../protocol/records/builder.ts';
import { KRaftNode, type KRaftNodeOptions } from '../../../src/broker/raft/kraft-node.ts';
import type {
  FetchRequest,
  FetchResponse,
  LeaderView,
  OffsetAndEpoch,
  RaftApi,
  ResponseOf,
} from '../../../src/broker/raft/messages.ts';
import type { ReplicaKey } from '../../../src/broker/raft/replica-key.ts';
import { World as Simulation } from '../../simulation/world.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { SimulatedDisk, SimulatedLog, SimulatedSnapshots } from './simulation/disk.ts';
import { checkpoint, config, directoryOf, endpoints, LISTENER, voter } from './simulation/world.ts';

interface SentRequest {
  readonly to: number;
  readonly api: RaftApi;
  readonly request: unknown;
  resolve(response: unknown): void;
}

interface ScriptedOptions {
  /** The voters listed in the initial snapshot. If the list is empty, the node starts without a snapshot. */
  readonly voters?: readonly number[];
  readonly snapshotId?: OffsetAndEpoch;
  /** The number of records that the log initially contains. All of them have the same epoch as the snapshot. */
  readonly records?: number;
  readonly endpoints?: ReturnType<typeof endpoints>;
}

/** A delay that is longer than any simulated disk operation takes. */
const DISK_MS = 10;

export const keyOf = (id: number): ReplicaKey => ({ id, directoryId: directoryOf(id) });

export function view(leaderId: number, leaderEpoch: number, error: LeaderView['error'] = 'NONE'): LeaderView {
  return { error, leaderId, leaderEpoch, leaderEndpoints: leaderId < 0 ? [] : endpoints(leaderId) };
}

export function emptyFetch(leader: LeaderView, more: Partial<FetchResponse> = {}): FetchResponse {
  return {
    ...leader,
    highWatermark: -1,
    logStartOffset: 0,
    divergingEpoch: undefined,
    snapshotId: undefined,
    records: [],
    ...more,
  };
}

/** The node under test, with ID 1. */
export class ScriptedNode {
  readonly simulation = new Simulation(1);
  readonly disk = new SimulatedDisk(this.simulation);
  readonly log = new SimulatedLog(this.disk);
  readonly snapshots = new SimulatedSnapshots(this.disk);
  readonly lines: string[] = [];
  /** The pending requests, oldest first. */
  readonly sent: SentRequest[] = [];
  raft!: KRaftNode;
  #failure: Error | undefined;

  async start(options: ScriptedOptions = {}): Promise<this> {
    const { voters = [1, 2, 3], snapshotId = { endOffset: 0, epoch: 0 }, records = 0 } = options;
    const { simulation, disk, log, snapshots } = this;
    if (voters.length > 0) disk.snapshots = [{ id: snapshotId, bytes: checkpoint(voters.map(voter), 1, []) }];
    for (let baseOffset = 0; baseOffset < records; baseOffset++) {
      const record = { timestamp: 0, key: null, value: Buffer.from('record') };
      await log.appendAsFollower(buildBatch([record], { baseOffset, partitionLeaderEpoch: snapshotId.epoch }));
    }
    const ignore = (): void => {};
    const network: KRaftNodeOptions['network'] = {
      send: ({ id }, api, request) => new Promise((resolve) => this.sent.push({ to: id, api, request, resolve })),
    };
    this.raft = await KRaftNode.open({
      local: keyOf(1),
      clusterId: 'scripted',
      config,
      log,
      snapshots,
      store: disk.store(),
      staticVoters: [],
      bootstrap: [],
      clock: simulation.time,
      random: simulation.random,
      logger: linesLogger(this.lines),
      network,
      listenerName: LISTENER,
      listener: {
        onCommitted: ignore,
        onSnapshot: ignore,
        onLeader: ignore,
        onLeaderLost: ignore,
        onCaughtUp: ignore,
        onLeaderChange: ignore,
      },
      onFailure: (failure) => {
        this.#failure = failure;
      },
    });
    this.raft.start(options.endpoints);
    await this.advance(DISK_MS);
    return this;
  }

  /** Advances virtual time. Throws if the node fails. */
  async advance(durationMs: number): Promise<void> {
    await this.simulation.run(durationMs);
    if (this.#failure !== undefined) throw this.#failure;
  }

  /**
   * Returns the node's response to a request, or undefined if the node has not responded within the time that a disk
   * operation takes.
   */
  async responseTo<T>(call: Promise<T>): Promise<T | undefined> {
    const advanced = this.advance(DISK_MS).then(() => undefined);
    const [response] = await Promise.all([Promise.race([call, advanced]), advanced]);
    return response;
  }

  /** Advances time until the node has a pending request for this API, and returns the most recent such request. */
  async next(api: RaftApi): Promise<SentRequest> {
    for (let passedMs = 0; passedMs < 5 * config.fetchTimeoutMs; passedMs++) {
      const found = this.sent.findLast((each) => each.api === api);
      if (found !== undefined) return found;
      await this.advance(1);
    }
    throw new Error(`the node sent no ${api} request`);
  }

  /** Responds to the latest request of this kind, and drops all other pending requests. */
  async respond<A extends RaftApi>(api: A, response: ResponseOf<A>): Promise<void> {
    const { resolve } = await this.next(api);
    this.sent.length = 0;
    resolve(response);
    await this.advance(DISK_MS);
  }

  /** Makes the node a follower. */
  async follow(leaderId: number, leaderEpoch: number): Promise<void> {
    this.sent.length = 0;
    await this.responseTo(
      this.raft.beginQuorumEpoch({ ...view(leaderId, leaderEpoch), clusterId: null, voter: keyOf(1) }),
    );
  }

  /** Makes the node the leader, and advances its high watermark past the first record of the new epoch. */
  async lead(): Promise<void> {
    const { raft } = this;
    // Grant the pre-vote first, and then the actual vote.
    while (raft.state !== 'leader') await this.respond('vote', { ...view(-1, raft.epoch), voteGranted: true });
    await this.fetch(2);
  }

  /**
   * Sends a fetch from replica `id`. By default, the fetch starts at the log end offset and does not wait for new
   * records.
   */
  fetch(id: number, more: Partial<FetchRequest> = {}): Promise<FetchResponse | undefined> {
    const { epoch, nextOffset } = this.raft;
    return this.responseTo(
      this.raft.fetch({
        clusterId: null,
        replica: keyOf(id),
        currentLeaderEpoch: epoch,
        fetchOffset: nextOffset,
        lastFetchedEpoch: epoch,
        maxWaitMs: 0,
        maxBytes: 1000,
        highWatermark: undefined,
        ...more,
      }),
    );
  }
}
