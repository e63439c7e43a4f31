import type { Follower } from './epoch-state.ts';
import type { ResponseOf, Send } from './messages.ts';
import type { RaftCore } from './raft-core.ts';
import { describeReplica } from './replica-key.ts';
import { voterKey, voterWithId, withEndpoints } from './voter-set.ts';

/** The levels of kraft.version that this implementation supports. */
export const KRAFT_VERSIONS = { minVersion: 0, maxVersion: 1 } as const;

/**
 * Sends the leader a request about this replica's own membership. A voter updates its endpoints and supported
 * versions (KIP-853). A controller that is not yet a voter requests to be added (`controller.quorum.auto.join.enable`,
 * KIP-1186). Returns when to poll next, or undefined if no request was needed.
 */
export function reportMembership(core: RaftCore, state: Follower, send: Send): number | undefined {
  // Do nothing if this replica has no endpoints, because other voters would be unable to reach it.
  if (core.endpoints.length === 0) return undefined;
  if (core.isVoter) return update(core, state, send);
  const mayJoin = core.options.joinsQuorum === true && core.history.kraftVersion > 0;
  return mayJoin ? join(core, state, send) : undefined;
}

function update(core: RaftCore, state: Follower, send: Send): number | undefined {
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
  return send(state.leader, 'updateVoter', request, ({ error }) => {
    if (error === 'NONE') state.hasUpdated = true;
    else core.options.logger.info({ error }, 'UpdateRaftVoter failed; retrying');
  });
}

function join(core: RaftCore, state: Follower, send: Send): number {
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
    return send(state.leader, 'removeVoter', { clusterId, voter }, report(what));
  }
  const request = {
    clusterId,
    voter: core.local,
    endpoints: core.endpoints,
    ackWhenCommitted: false,
    timeoutMs: config.requestTimeoutMs,
  };
  return send(state.leader, 'addVoter', request, report('adding this node to'));
}
