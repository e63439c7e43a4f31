/**
 * The background work for one tiered replica. Each round reads the new remote metadata. A leader then applies retention
 * and copies a segment. Leaders and followers delete local segments that are already in remote storage.
 */
import type { Partition } from '../../replication/partition.ts';
import type { TierPorts } from '../ports.ts';
import { Rounds } from '../rounds.ts';
import { Copier } from './copier.ts';
import { type Failure, RemoteLog } from './remote-log.ts';
import { retainedFrom, unneededSegments } from './remote-retention.ts';

/** Limits deletions per round, so that copying continues while a large part of a log is deleted. */
const DELETIONS_PER_ROUND = 16;

/** For metrics and diagnostics. Sizes and lags are 0 on followers, as in Kafka. */
export interface TierStatus {
  readonly remoteBytes: number;
  readonly remoteSegments: number;
  /** Sealed segments that are not in remote storage yet. */
  readonly copyLagBytes: number;
  readonly copyLagSegments: number;
  /** Remote segments that are no longer needed. */
  readonly deleteLagBytes: number;
  readonly deleteLagSegments: number;
}

export class TieredPartition {
  readonly remote: RemoteLog;
  /** Set while rounds are failing. */
  failure: Failure | undefined;
  readonly #partition: Partition;
  readonly #ports: TierPorts;
  readonly #copier: Copier;
  readonly #rounds: Rounds;
  /** Aborted when this broker loses leadership, or remote copying is enabled or disabled for the topic. */
  #term = new AbortController();
  #duty: 'copy' | 'lead' | 'follow' | undefined;
  #copyableEnd = -1;
  #logStartOffset = -1;

  constructor(partition: Partition, ports: TierPorts, readEnded: () => void) {
    this.#partition = partition;
    this.#ports = ports;
    this.remote = new RemoteLog(partition, ports, readEnded);
    this.#copier = new Copier(this.remote, ports);
    this.#rounds = new Rounds(ports, () => this.#round());
    partition.log.tiered.remote = this.remote;
  }

  /**
   * Reacts to possible changes in the replica or its config. Called for every append, so it only compares a few
   * numbers.
   */
  changed(): void {
    const { log, isLeader } = this.#partition;
    const ofLeader = log.config.tiering?.isCopying === true ? 'copy' : 'lead';
    const duty = isLeader ? ofLeader : 'follow';
    if (duty !== this.#duty) {
      this.#duty = duty;
      this.#term.abort();
      this.#term = new AbortController();
      this.#rounds.restart();
    }
    const { copyableEnd } = log.tiered;
    if (copyableEnd === this.#copyableEnd && log.logStartOffset === this.#logStartOffset) return;
    this.#copyableEnd = copyableEnd;
    this.#logStartOffset = log.logStartOffset;
    this.#rounds.wake();
  }

  close(): void {
    this.#term.abort();
    this.#rounds.stop();
    this.#partition.log.tiered.remote = undefined;
  }

  status(): TierStatus {
    const isLeading = this.#partition.isLeader && this.#ports.metadata.isLoaded(this.remote.id);
    const stored = isLeading ? this.remote.all.filter(({ state }) => state === 'copyFinished') : [];
    const uncopied = isLeading && this.#duty === 'copy' ? this.#copier.uncopied : [];
    const unneeded = isLeading ? this.#deletable() : [];
    return {
      remoteBytes: stored.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      remoteSegments: stored.length,
      copyLagBytes: uncopied.reduce((sum, { segment }) => sum + segment.sizeInBytes, 0),
      copyLagSegments: uncopied.length,
      deleteLagBytes: unneeded.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      deleteLagSegments: unneeded.length,
    };
  }

  /** Each step runs even if the previous one failed, so that retention can still free space in a full store. */
  async #round(): Promise<void> {
    const { signal } = this.#term;
    const { metadata, clock, warn } = this.#ports;
    const failures: unknown[] = [];
    const step = async (what: string, run: () => Promise<unknown>): Promise<void> => {
      if (signal.aborted || this.#partition.log.isClosed) return;
      await run().catch((err) => {
        if (signal.aborted) return;
        failures.push(err);
        const details = { err, partition: this.#partition.name };
        // The first failure is usually caused by an election or by startup.
        if (this.failure === undefined) this.#ports.logger.debug(details, `${what} failed; retrying`);
        else warn(what, details, `${what} failed; retrying. Local segments stay until they are copied`);
      });
    };
    await step('reading the remote metadata', () => metadata.catchUp(this.remote.id));
    if (failures.length === 0 && this.#duty !== 'follow') {
      await step('deleting remote segments', () => this.#applyRetention(signal));
      await step('copying a segment to remote storage', async () => {
        if (await this.#copier.copyNext(signal)) this.#rounds.wake();
      });
    }
    await step('deleting local segments', () => this.#partition.log.tiered.deleteOldSegments(false));
    const [error] = failures;
    this.failure = failures.length === 0 ? undefined : { error, sinceMs: this.failure?.sinceMs ?? clock.monotonic() };
    if (failures.length > 0) throw error;
  }

  async #applyRetention(signal: AbortSignal): Promise<void> {
    const partition = this.#partition;
    // Wait for any truncation in progress; until then the leader epochs are not final.
    await partition.log.settled();
    signal.throwIfAborted();
    const start = retainedFrom(this.remote, this.#ports.clock.now());
    if (start > partition.log.logStartOffset) partition.moveLogStart(start);
    const { counts } = this.remote;
    const segments = this.#deletable();
    for (const segment of segments.slice(0, DELETIONS_PER_ROUND)) {
      counts.deleteRequests++;
      await this.#ports.deletion.delete(segment, signal).catch((error) => {
        if (!signal.aborted) counts.deleteErrors++;
        throw error;
      });
    }
    if (segments.length > DELETIONS_PER_ROUND) this.#rounds.wake();
  }

  #deletable() {
    const { clock, deletion } = this.#ports;
    return unneededSegments(this.remote, clock.now()).filter((segment) => !deletion.isWaiting(segment));
  }
}
