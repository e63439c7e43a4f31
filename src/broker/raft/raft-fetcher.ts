import { KafkaError } from '../../../protocol/errors.ts';
import { isFileSystemError } from '../../common/platform/files/file-system.ts';
import type { Follower } from './epoch-state.ts';
import type { FetchResponse, FetchSnapshotResponse, LeaderView, Peer, RequestOf, Send } from './messages.ts';
import type { RaftCore } from './raft-core.ts';
import { sameSnapshot } from './snapshot-store.ts';

/** Fetches the metadata log and its snapshots from the leader and stores them in the local replica. */
export class RaftFetcher {
  readonly #core: RaftCore;
  readonly #send: Send;
  readonly #learn: (response: LeaderView) => void;

  /** @param learn a callback that updates the local quorum state from the leader ID and epoch in a response */
  constructor(core: RaftCore, send: Send, learn: (response: LeaderView) => void) {
    this.#core = core;
    this.#send = send;
    this.#learn = learn;
  }

  /**
   * Sends a fetch request that starts at the local log end offset. Returns the time at which the caller should poll
   * again.
   */
  fetch(peer: Peer): number {
    const core = this.#core;
    const { endOffset, epoch } = core.endOffset;
    const request = {
      clusterId: core.options.clusterId,
      replica: core.local,
      currentLeaderEpoch: core.epoch,
      fetchOffset: endOffset,
      lastFetchedEpoch: epoch,
      maxWaitMs: core.options.config.fetchMaxWaitMs,
      maxBytes: core.options.config.fetchMaxBytes,
      highWatermark: core.highWatermark ?? -1,
    };
    return this.#send(peer, 'fetch', request, (response) => this.#fetched(request, response));
  }

  async #fetched(request: RequestOf<'fetch'>, response: FetchResponse): Promise<void> {
    this.#learn(response);
    const core = this.#core;
    const { state } = core;
    if (response.error !== 'NONE' || state.name !== 'follower') return;

    const { endOffset, epoch } = core.endOffset;
    const isCurrent =
      request.currentLeaderEpoch === core.epoch &&
      request.fetchOffset === endOffset &&
      request.lastFetchedEpoch === epoch;
    if (!isCurrent) return;

    if (response.divergingEpoch !== undefined) {
      await core.truncate(response.divergingEpoch);
    } else if (response.snapshotId !== undefined) {
      const id = response.snapshotId;
      if (core.options.snapshots.ids.some((known) => sameSnapshot(known, id))) {
        await core.installSnapshot(id);
      } else state.snapshot ??= await core.options.snapshots.create(id);
    } else {
      if (response.records.length > 0) await core.appendAsFollower(response.records).catch(blame(state.leader));
      core.commitTo(response.highWatermark);
      await core.deliver();

      const isCaughtUp = response.highWatermark >= 0 && (core.highWatermark ?? -1) >= response.highWatermark;
      if (isCaughtUp) {
        const { catchUp, listener } = core.options;
        if (catchUp?.isPending) await catchUp.complete();
        listener.onCaughtUp();
      }
    }

    core.keepFollowing(state);
  }

  /** Fetches the next chunk of the snapshot being downloaded. */
  fetchSnapshot(state: Follower): number {
    const core = this.#core;
    const { snapshot } = state;
    const request = {
      clusterId: core.options.clusterId,
      replica: core.local,
      currentLeaderEpoch: core.epoch,
      snapshotId: snapshot!.id,
      position: snapshot!.size,
      maxBytes: core.options.config.fetchSnapshotMaxBytes,
    };
    return this.#send(state.leader, 'fetchSnapshot', request, (response) => this.#fetchedSnapshot(request, response));
  }

  async #fetchedSnapshot(request: RequestOf<'fetchSnapshot'>, response: FetchSnapshotResponse): Promise<void> {
    this.#learn(response);
    const core = this.#core;
    const { state } = core;
    if (state.name !== 'follower' || state.snapshot === null || state.epoch !== request.currentLeaderEpoch) return;
    const { snapshot } = state;
    if (!sameSnapshot(snapshot.id, request.snapshotId) || snapshot.size !== request.position) return;
    if (response.error === 'SNAPSHOT_NOT_FOUND' || response.error === 'POSITION_OUT_OF_RANGE') {
      state.snapshot = null;
      await snapshot.abandon();
      core.keepFollowing(state);
      return;
    }
    if (response.error !== 'NONE' || response.position !== request.position) return;
    await snapshot.append(response.bytes);
    if (snapshot.size >= response.size) {
      state.snapshot = null;
      // The snapshot replaces the local log, so it must be intact.
      await snapshot.freeze(true).catch(blame(state.leader));
      await core.installSnapshot(snapshot.id);
    }
    core.keepFollowing(state);
  }
}

/** Returns a handler that rethrows a failure to store the leader's data, naming the leader unless this disk failed. */
function blame({ id }: Peer): (cause: unknown) => never {
  return (cause) => {
    if (isFileSystemError(cause) || (cause instanceof KafkaError && cause.error === 'KAFKA_STORAGE_ERROR')) throw cause;
    throw new Error(
      `node ${id} sent invalid metadata (${String(cause)}). Its files are probably damaged, not this node's: restart ` +
        `node ${id}, which checks them, and then start this node again`,
      { cause },
    );
  };
}
