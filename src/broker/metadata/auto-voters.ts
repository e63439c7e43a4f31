import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { ReplicaDescription, VoterEndpoint } from '../raft/messages.ts';
import { voterWithId } from '../raft/voter-set.ts';
import { nextVoterChange, type QuorumSeat, type VoterChange } from './control/voter-choice.ts';
import type { MetadataNode } from './metadata-node.ts';

export interface AutoVotersOptions {
  readonly metadata: MetadataNode;
  /** `samsa.auto.voters.lost.ms` */
  readonly lostMs: number;
  /**
   * `controller.quorum.fetch.timeout.ms`. A replica is considered ready to be a voter if it was caught up with the
   * leader at some point within this period.
   */
  readonly fetchTimeoutMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Seat extends QuorumSeat {
  readonly endpoints: readonly VoterEndpoint[];
}

const CHECK_MS = 1000;
/**
 * A new leader waits for this many fetch timeout periods before changing the voters, so that observers have time to
 * discover it.
 */
const SETTLING_TIMEOUTS = 2;

/**
 * Implements `samsa.auto.voters`: the quorum leader applies the voter changes proposed by `nextVoterChange` (ADR 0061).
 */
export class AutoVoters {
  readonly #options: AutoVotersOptions;
  readonly #tasks: BackgroundTasks;
  readonly #warnings: RepeatedWarnings;
  /**
   * The epoch in which this node became the leader, and the time at which it did. A voter's downtime is measured from
   * that time.
   */
  #term = { epoch: -1, sinceMs: 0 };
  /** The last time in this epoch that each voter was considered ready (see `fetchTimeoutMs`), keyed by directory ID. */
  readonly #readyMs = new Map<string, number>();
  #isClosed = false;

  constructor(options: AutoVotersOptions) {
    this.#options = options;
    this.#warnings = new RepeatedWarnings(options.clock);
    this.#tasks = new BackgroundTasks(options.clock, options.logger);
    this.#tasks.every(CHECK_MS, 'choosing the voters', () => this.#check());
  }

  close(): void {
    this.#isClosed = true;
    this.#tasks.stop();
  }

  /**
   * Applies voter changes one after another without pausing, because the intermediate voter sets tolerate fewer
   * failures than the final one.
   */
  async #check(): Promise<void> {
    const { metadata, clock, fetchTimeoutMs } = this.#options;
    const { quorum } = metadata;
    while (!this.#isClosed && quorum.isLeader && quorum.kraftVersion > 0) {
      if (this.#term.epoch !== quorum.epoch) {
        this.#term = { epoch: quorum.epoch, sinceMs: clock.monotonic() };
        this.#readyMs.clear();
      }
      if (clock.monotonic() - this.#term.sinceMs < SETTLING_TIMEOUTS * fetchTimeoutMs) return;
      const change = nextVoterChange(this.#seats(), metadata.nodeId);
      if (change === undefined || !(await this.#make(change))) return;
    }
  }

  #seats(): Seat[] {
    const { metadata, clock, fetchTimeoutMs, lostMs } = this.#options;
    const { voters, observers } = metadata.quorum.describeQuorum();
    const { controllers, brokers } = metadata.committedImage();
    const seatOf = ({ id, directoryId, lastCaughtUpTimestamp }: ReplicaDescription, isVoter: boolean): Seat[] => {
      const known = controllers.get(id) ?? (isVoter ? voterWithId(metadata.quorum.voters, id) : undefined);
      if (known === undefined) return [];
      const endpoints = known.endpoints.map(({ name, host, port }) => ({ name, host, port }));
      const broker = brokers.get(id);
      // A node that is starting or shutting down is not added as a voter.
      const isSteady = isVoter || broker === undefined || !(broker.fenced || broker.inControlledShutdown);
      const isReady = isSteady && clock.now() - lastCaughtUpTimestamp <= fetchTimeoutMs;
      if (isReady) this.#readyMs.set(directoryId, clock.monotonic());
      const isLost = clock.monotonic() - (this.#readyMs.get(directoryId) ?? this.#term.sinceMs) >= lostMs;
      const state = isReady ? 'ready' : isLost ? 'lost' : 'away';
      const machine = endpoints[0]?.host ?? '';
      return [{ id, directoryId, endpoints, machine, rack: broker?.rack ?? null, isVoter, state }];
    };
    return [...voters.flatMap((each) => seatOf(each, true)), ...observers.flatMap((each) => seatOf(each, false))];
  }

  /** Applies a voter change, and resolves to true once it is committed. */
  async #make({ kind, seat, reason }: VoterChange<Seat>): Promise<boolean> {
    const { metadata, logger, fetchTimeoutMs } = this.#options;
    const { id, directoryId, endpoints, machine } = seat;
    const request = { clusterId: null, voter: { id, directoryId } };
    const { error, message } = await (kind === 'add'
      ? metadata.quorum.addVoter({ ...request, endpoints, ackWhenCommitted: true, timeoutMs: fetchTimeoutMs })
      : metadata.quorum.removeVoter(request));
    const what = `${kind === 'add' ? 'adding' : 'removing'} voter ${id} on ${machine}`;
    if (error === 'NONE') {
      logger.info({ nodeId: id }, `finished ${what}: ${reason}`);
      return true;
    }
    this.#warnings.warn(what, (leftOut) =>
      logger.warn(
        { nodeId: id, error, message, leftOut },
        `${what} failed; will retry. If this persists, check that the controllers can reach each other's listeners`,
      ),
    );
    return false;
  }
}
