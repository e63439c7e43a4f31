import assert from 'node:assert';
import { sameClusterId } from '../../../protocol/cluster-id.ts';
import type { KafkaError } from '../../../protocol/errors.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import type { Leader } from './epoch-state.ts';
import type { Voters } from './logged-batch.ts';
import type {
  AddVoterRequest,
  ApiVersionsResponse,
  ClusterRequest,
  LeaderView,
  RemoveVoterRequest,
  UpdateVoterRequest,
  VoterChangeResponse,
} from './messages.ts';
import type { AppendResult, RaftCore } from './raft-core.ts';
import type { RaftPoller } from './raft-poller.ts';
import { otherClusterMessage } from './raft-requests.ts';
import { describeReplica, NO_DIRECTORY, type ReplicaKey } from './replica-key.ts';
import {
  describeVoters,
  isVoter,
  type Voter,
  voterWithId,
  withEndpoints,
  withoutVoter,
  withUpdatedVoter,
} from './voter-set.ts';

/** Runs `work` while no other Raft task is running. */
type Alone = <T>(work: () => Promise<T> | T) => Promise<T>;

const KRAFT_VERSION = 'kraft.version';

/**
 * Adds, removes and updates voters (KIP-853). Changes are made one at a time, and only by a leader that has committed a
 * record in its epoch. Each change affects one voter, so the old and new majorities always overlap. Error messages
 * match Kafka's.
 */
export class VoterChanges {
  readonly #core: RaftCore;
  readonly #poller: RaftPoller;
  readonly #alone: Alone;
  /** The listener that voters use to reach each other. */
  readonly #listenerName: string;
  /**
   * The `Leader` state object under which the current voter change was started, or undefined if no change is in
   * progress.
   */
  #under: Leader | undefined;

  constructor(core: RaftCore, poller: RaftPoller, alone: Alone, listenerName: string) {
    this.#core = core;
    this.#poller = poller;
    this.#alone = alone;
    this.#listenerName = listenerName;
  }

  async add(request: AddVoterRequest): Promise<VoterChangeResponse> {
    const { voter, endpoints } = request;
    const checked = await this.#alone((): VoterChangeResponse | Leader => {
      const refusal = this.#wrongCluster(request) ?? this.#notLeading();
      if (refusal !== undefined) return refusal;

      if (voter.directoryId === NO_DIRECTORY || voter.id < 0) return incompleteVoter(voter);
      if (!endpoints.some(({ name }) => name === this.#listenerName)) {
        return response(
          'INVALID_REQUEST',
          `Node ${voter.id} has no endpoint for the listener ${this.#listenerName}, ` +
            'which the controllers use to reach each other. Add one to the request.',
        );
      }

      const busy = this.#busy();
      if (busy !== undefined) return busy;

      const { voters } = this.#core;
      if (voterWithId(voters, voter.id) !== undefined) {
        const message =
          `Node ${voter.id} is a voter already: the voters are ${describeVoters(voters)}. ` +
          'To replace its directory, remove the voter first.';
        return response('DUPLICATE_VOTER', message);
      }

      this.#under = this.#leader();
      return this.#under!;
    });
    if ('error' in checked) return checked;

    try {
      return await this.#addChecked(request, checked);
    } finally {
      if (this.#under === checked) this.#under = undefined;
    }
  }

  async #addChecked({ voter, endpoints, ackWhenCommitted }: AddVoterRequest, term: Leader) {
    const core = this.#core;
    let versions: ApiVersionsResponse;
    try {
      versions = await this.#poller.ask({ id: voter.id, endpoints }, 'apiVersions', {});
    } catch (failure) {
      versions = { error: (failure as KafkaError).error, kraftVersions: undefined };
    }
    if (versions.error !== 'NONE') {
      return response(
        'REQUEST_TIMED_OUT',
        `The leader cannot reach node ${voter.id} (${versions.error}). ` +
          'Check that it is running, and that its endpoint is correct.',
      );
    }

    const { kraftVersions } = versions;
    const appended = await this.#alone((): VoterChangeResponse | AppendResult => {
      if (core.state !== term) return response('NOT_LEADER_OR_FOLLOWER', null);

      const level = core.history.kraftVersion;
      if (kraftVersions === undefined || kraftVersions.minVersion > level || kraftVersions.maxVersion < level) {
        const { minVersion, maxVersion } = kraftVersions ?? { minVersion: 0, maxVersion: 0 };
        return response(
          'INVALID_REQUEST',
          `The quorum runs ${KRAFT_VERSION} at level ${level}, ` +
            `but node ${voter.id} supports only levels ${minVersion} to ${maxVersion}. Upgrade the node.`,
        );
      }

      if (!term.progress.isCaughtUp(voter, core.nowMs)) {
        const message = `The metadata log of ${describeReplica(voter)} has not caught up with the leader. Retry when it has.`;
        return response('REQUEST_TIMED_OUT', message);
      }

      return this.#write([...core.voters, voterOf({ voter, endpoints, kraftVersions })]);
    });
    if ('error' in appended) return appended;

    return ackWhenCommitted ? this.#outcome(appended) : response('NONE', null);
  }

  async remove(request: RemoveVoterRequest): Promise<VoterChangeResponse> {
    const core = this.#core;
    const { voter } = request;
    const appended = await this.#alone((): VoterChangeResponse | { appended: AppendResult; term: Leader } => {
      const refusal = this.#wrongCluster(request) ?? this.#notLeading();
      if (refusal !== undefined) return refusal;
      if (voter.directoryId === NO_DIRECTORY || voter.id < 0) return incompleteVoter(voter);

      const busy = this.#busy();
      if (busy !== undefined) return busy;

      const rest = withoutVoter(core.voters, voter);
      if (rest === undefined) {
        const message =
          `The voters are ${describeVoters(core.voters)}, so ${describeReplica(voter)} cannot be removed. ` +
          'Check both IDs; the last voter must stay.';
        return response('VOTER_NOT_FOUND', message);
      }

      const term = this.#leader()!;
      this.#under = term;
      return { appended: this.#write(rest), term };
    });
    if ('error' in appended) return appended;

    const outcome = await this.#outcome(appended.appended);
    if (this.#under === appended.term) this.#under = undefined;

    // A leader that has removed itself resigns only after the change is committed.
    await this.#alone(() => {
      const { state } = core;
      if (state !== appended.term || outcome.error !== 'NONE') return;
      if (!isVoter(core.voters, core.local)) appended.term.mustResign = true;
    });
    return outcome;
  }

  /**
   * Updates a voter's endpoints and supported versions. Responds without waiting for the change to be committed. A new
   * address is stored only if the voter can be reached there, because later elections depend on it.
   */
  async update(request: UpdateVoterRequest): Promise<LeaderView> {
    const core = this.#core;
    const refusal = await this.#alone(() => this.#refusedUpdate(request));
    if (refusal !== undefined) return refusal;

    const isReachable = !this.#hasNewAddress(request) || (await this.#isReachable(request));
    return this.#alone(() => {
      if (!isReachable) return core.leaderView('REQUEST_TIMED_OUT');
      // The quorum may have changed while the voter was being contacted.
      return this.#refusedUpdate(request) ?? this.#applyUpdate(request);
    });
  }

  #refusedUpdate(request: UpdateVoterRequest): LeaderView | undefined {
    const core = this.#core;
    const { voter, endpoints, kraftVersions, currentLeaderEpoch } = request;
    if (this.#wrongCluster(request) !== undefined) return core.leaderView('INCONSISTENT_CLUSTER_ID');
    if (currentLeaderEpoch < core.epoch) return core.leaderView('FENCED_LEADER_EPOCH');
    if (currentLeaderEpoch > core.epoch) return core.leaderView('UNKNOWN_LEADER_EPOCH');
    const notLeading = this.#notLeading();
    if (notLeading !== undefined) return core.leaderView(notLeading.error);

    const { minVersion, maxVersion } = kraftVersions;
    const isRange = minVersion >= 0 && maxVersion >= minVersion;
    const isNamed = voter.id >= 0 && voter.directoryId !== NO_DIRECTORY;
    if (!isRange || !isNamed || !endpoints.some(({ name }) => name === this.#listenerName)) {
      return core.leaderView('INVALID_REQUEST');
    }

    const level = core.history.kraftVersion;
    const busy = this.#busy();
    if (busy !== undefined && busy.error !== 'UNSUPPORTED_VERSION') return core.leaderView(busy.error);
    if (minVersion > level || maxVersion < level) return core.leaderView('INVALID_REQUEST');
    return isVoter(core.voters, voter) ? undefined : core.leaderView('VOTER_NOT_FOUND');
  }

  #hasNewAddress({ voter, endpoints }: UpdateVoterRequest): boolean {
    const { voters } = this.#core;
    const used = endpoints.filter(({ name }) => name === this.#listenerName);
    return withEndpoints(voters, voter.id, used) !== voters;
  }

  /** The voter does not fetch while it waits for the response, so the wait ends well within its fetch timeout. */
  async #isReachable({ voter, endpoints }: UpdateVoterRequest): Promise<boolean> {
    const { clock, config, logger } = this.#core.options;
    let isReachable = false;
    const asking = this.#poller.ask({ id: voter.id, endpoints }, 'apiVersions', {}).then(
      ({ error }) => {
        isReachable = error === 'NONE';
      },
      () => {},
    );
    await waitAtMost(clock, config.fetchTimeoutMs / 2, asking);

    if (!isReachable) {
      logger.warn(
        { voterId: voter.id, endpoints },
        `voter ${voter.id} cannot be reached at its new address, so the quorum keeps the old one; check its advertised.listeners`,
      );
    }
    return isReachable;
  }

  #applyUpdate(request: UpdateVoterRequest): LeaderView {
    const core = this.#core;
    const updated = voterOf(request);

    const leader = this.#leader()!;
    leader.progress.heardFrom(request.voter, core.nowMs, core.voters);
    // With kraft.version 0, the update is kept in memory until the version is upgraded.
    if (core.history.kraftVersion === 0) leader.updates.set(updated.voterId, updated);
    else this.#write(withUpdatedVoter(core.voters, updated)!);
    return core.leaderView();
  }

  #write(voters: Voters): AppendResult {
    assert(Math.abs(voters.length - this.#core.voters.length) <= 1, 'the old and new majorities must overlap');
    return this.#core.appendControls([{ type: 'kraftVoters', value: { version: 0, voters } }]);
  }

  async #outcome({ committed }: AppendResult): Promise<VoterChangeResponse> {
    try {
      await committed;
      return response('NONE', null);
    } catch {
      return response('NOT_LEADER_OR_FOLLOWER', null);
    }
  }

  #leader(): Leader | undefined {
    const { state } = this.#core;
    return state.name === 'leader' ? state : undefined;
  }

  #wrongCluster({ clusterId }: ClusterRequest): VoterChangeResponse | undefined {
    const own = this.#core.options.clusterId;
    if (clusterId === null || sameClusterId(clusterId, own)) return undefined;
    return response('INCONSISTENT_CLUSTER_ID', otherClusterMessage(clusterId, own));
  }

  #notLeading(): VoterChangeResponse | undefined {
    return this.#core.mayAppend ? undefined : response('NOT_LEADER_OR_FOLLOWER', null);
  }

  /** Returns an error if a voter change cannot start now or is unsupported at this kraft.version. */
  #busy(): VoterChangeResponse | undefined {
    const core = this.#core;
    const leader = this.#leader();
    if (this.#under !== undefined && this.#under === leader) {
      const message = 'Another voter is being added or removed. Retry when that has finished.';
      return response('REQUEST_TIMED_OUT', message);
    }
    const highWatermark = leader?.progress.highWatermark;
    if (highWatermark === undefined || highWatermark <= leader!.progress.epochStartOffset) {
      const message = 'The leader was just elected, and has not committed a record yet. Retry in a moment.';
      return response('REQUEST_TIMED_OUT', message);
    }
    const { kraftVersion, votersOffset } = core.history;
    if (kraftVersion === 0) {
      const message =
        'The voters are fixed by controller.quorum.voters. ' +
        `Upgrade ${KRAFT_VERSION} to 1 before you add or remove one.`;
      return response('UNSUPPORTED_VERSION', message);
    }
    if ((votersOffset ?? -1) >= highWatermark) {
      const message =
        `The previous change of voters, at offset ${votersOffset}, is not committed yet. ` +
        'Check that a majority of the voters is running, and retry.';
      return response('REQUEST_TIMED_OUT', message);
    }
    return undefined;
  }
}

function response(error: VoterChangeResponse['error'], message: string | null): VoterChangeResponse {
  return { error, message };
}

function incompleteVoter(voter: ReplicaKey): VoterChangeResponse {
  return response(
    'INVALID_REQUEST',
    `A voter needs a node ID of 0 or more and a directory ID, but the request names ${describeReplica(voter)}.`,
  );
}

type VoterDetails = Pick<UpdateVoterRequest, 'voter' | 'endpoints' | 'kraftVersions'>;

function voterOf({ voter, endpoints, kraftVersions }: VoterDetails): Voter {
  return {
    voterId: voter.id,
    voterDirectoryId: voter.directoryId,
    endpoints: [...endpoints],
    kRaftVersionFeature: {
      minSupportedVersion: kraftVersions.minVersion,
      maxSupportedVersion: kraftVersions.maxVersion,
    },
  };
}
