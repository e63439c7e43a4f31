import type { Follower } from './epoch-state.ts';
import type { ResponseOf, Send } from './messages.ts';
import type { RaftCore } from './raft-core.ts';
import { describeReplica } from './replica-key.ts';
import { voterKey, voterWithId, withEndpoints } from './voter-set.ts';

/** The levels of kraft.version that this implementation supports. */
export const KRAFT_VERSIONS = { minVersion: 0, maxVersion: 1 } as const;

/**
 * Requests that a replica sends to the leader about its own membership. A voter updates its endpoints and supported
 * versions (KIP-853). A controller that is not yet a voter requests to be added (`controller.quorum.auto.join.enable`,
 * KIP-1186).
 */
export class OwnMembership {
  readonly #core: RaftCore;
  readonly #send: Send;

  constructor(core: RaftCore, send: Send) {
    this.#core = core;
    this.#send = send;
  }

  /** Sends a membership request if one is needed. Returns when to poll next, or undefined if nothing was sent. */
  report(state: Follower): number | undefined {
    const core = this.#core;
    // Do nothing if this replica has no endpoints, because other voters would be unable to reach it.
    if (core.endpoints.length === 0) return undefined;
    if (core.isVoter) return this.#update(state);
    const mayJoin = core.options.joinsQuorum === true && core.history.kraftVersion > 0;
    return mayJoin ? this.#join(state) : undefined;
  }

  #update(state: Follower): number | undefined {
    const core = this.#core;
    const { voters, kraftVersion } = core.history;
    const self = voterWithId(withEndpoints(voters, core.local.id, core.endpoints), core.local.id)!;
    const { minSupportedVersion, maxSupportedVersion } = self.kRaftVersionFeature;
    const isKnown =
      self === voterWithId(voters, core.local.id) &&
      minSupportedVersion === KRAFT_VERSIONS.minVersion &&
      maxSupportedVersion === KRAFT_VERSIONS.maxVersion;
    // With kraft.version 0, the leader keeps voter updates only in memory, so they must be resent in every epoch.
    if (kraftVersion > 0 ? isKnown : state.hasUpdated) return undefined;
    const request = {
      clusterId: core.options.clusterId,
      currentLeaderEpoch: core.epoch,
      voter: core.local,
      endpoints: self.endpoints,
      kraftVersions: KRAFT_VERSIONS,
    };
    return this.#send(state.leader, 'updateVoter', request, ({ error }) => {
      if (error === 'NONE') state.hasUpdated = true;
      else core.options.logger.info({ error }, 'UpdateRaftVoter failed; retrying');
    });
  }

  #join(state: Follower): number {
    const core = this.#core;
    const { clusterId, logger, config } = core.options;
    const namesake = voterWithId(core.voters, core.local.id);
    const report =
      (doing: string) =>
      ({ error, message }: ResponseOf<'addVoter'>): void => {
        const isDone = error === 'NONE';
        logger.info(
          { error, message },
          `${doing} the voters of the metadata log ${isDone ? 'succeeded' : 'failed; retrying'}`,
        );
      };
    if (namesake !== undefined) {
      // This node's disk was replaced. The voter set still lists the node with its old directory ID, and that replica
      // will never respond again.
      const voter = voterKey(namesake);
      const what = `removing this node's earlier directory, ${describeReplica(voter)}, from`;
      return this.#send(state.leader, 'removeVoter', { clusterId, voter }, report(what));
    }
    const request = {
      clusterId,
      voter: core.local,
      endpoints: core.endpoints,
      ackWhenCommitted: false,
      timeoutMs: config.requestTimeoutMs,
    };
    return this.#send(state.leader, 'addVoter', request, report('adding this node to'));
  }
}
