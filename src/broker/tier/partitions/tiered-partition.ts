import type { Partition } from '../../replication/partition.ts';
import type { RemoteSegment } from '../metadata/records.ts';
import type { TierPorts } from '../ports.ts';
import { Rounds } from '../rounds.ts';
import { Copier } from './copier.ts';
import { type Failure, RemoteLog } from './remote-log.ts';

/**
 * The maximum number of segments deleted per round, so that uploads are not held up while a large part of a log is
 * being deleted.
 */
const DELETIONS_PER_ROUND = 16;

/** A partition's tiering status, for metrics and diagnostics. As in Kafka, all values are 0 on followers. */
export interface TierStatus {
  readonly remoteBytes: number;
  readonly remoteSegments: number;
  /** The total size and the number of the sealed segments that have not been copied to remote storage yet. */
  readonly copyLagBytes: number;
  readonly copyLagSegments: number;
  /** The total size and the number of the remote segments that are no longer needed but have not been deleted yet. */
  readonly deleteLagBytes: number;
  readonly deleteLagSegments: number;
}

/**
 * The background work for one tiered replica. Each round reads the new remote metadata. A leader then applies retention
 * and copies a segment. Leaders and followers delete local segments that are already in remote storage.
 */
export class TieredPartition {
  readonly remote: RemoteLog;
  /** The ongoing failure of this partition's background work, or undefined if the last round succeeded. */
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
   * Called when the replica or its config may have changed. This must be fast, because it is called for every append.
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

  /**
   * Runs one round of background work. Each step runs even if the previous one failed, so that retention can still free
   * up space when remote storage is full.
   */
  async #round(): Promise<void> {
    const { signal } = this.#term;
    const { metadata, presence, clock, warn } = this.#ports;
    const failures: unknown[] = [];
    const step = async (what: string, run: () => Promise<unknown>): Promise<void> => {
      if (signal.aborted || this.#partition.log.isClosed) return;
      await run().catch((err) => {
        if (signal.aborted) return;
        failures.push(err);
        const details = { err, partition: this.#partition.name };
        // Log the first failure only at debug level, because it is usually caused by a leader election or by startup.
        if (this.failure === undefined) this.#ports.logger.debug(details, `${what} failed; retrying`);
        else warn(what, details, `${what} failed; retrying. Local segments stay until they are copied`);
      });
    };
    await step('reading the remote metadata', () => metadata.catchUp(this.remote.id));
    await step('looking for lost local segments', () => this.#partition.log.tiered.closeCopiedHoles());
    if (failures.length === 0 && this.#duty !== 'follow') {
      await step('deleting remote segments', () => this.#applyRetention(signal));
      await step('copying a segment to remote storage', async () => {
        if (await this.#copier.copyNext(signal)) this.#rounds.wake();
      });
    }
    if (failures.length === 0 && presence.state !== 'present' && this.remote.highestOffset >= 0) {
      await step('looking for the remote segments', () => presence.check(this.remote.id));
    }
    await step('deleting local segments', () => this.#partition.log.tiered.deleteOldSegments(false));
    const [error] = failures;
    this.failure = failures.length === 0 ? undefined : { error, sinceMs: this.failure?.sinceMs ?? clock.monotonic() };
    if (failures.length > 0) throw error;
  }

  async #applyRetention(signal: AbortSignal): Promise<void> {
    const partition = this.#partition;
    // Wait for any truncation in progress to finish, because a truncation can change the log's leader epochs.
    await partition.log.settled();
    await this.remote.gaps.search(partition.log.logStartOffset);
    signal.throwIfAborted();
    const nowMs = this.#ports.expiryClock.now();
    const { retentionBytes, ownRetention } = partition.log.config;
    const dueEnd = retainedFrom(this.remote, nowMs, retentionBytes);
    let start = dueEnd;
    if (dueEnd > partition.log.logStartOffset) {
      // At the beginning of time, only the size limit applies.
      const ownNowMs = ownRetention.retentionMs < 0 ? -Infinity : nowMs;
      const explicitEnd = retainedFrom(this.remote, ownNowMs, ownRetention.retentionBytes);
      start = await partition.log.tiered.allowedEnd({ dueEnd, explicitEnd });
      signal.throwIfAborted();
    }
    if (start > partition.log.logStartOffset) partition.moveLogStart(start, 'remote retention');
    const { counts } = this.remote;
    const segments = this.#deletable();
    // In the wrong store, a deletion would succeed, and the real objects would stay forever.
    if (segments.length > 0) await this.#ports.presence.check(this.remote.id);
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
    const { expiryClock, deletion } = this.#ports;
    return unneededSegments(this.remote, expiryClock.now()).filter((segment) => !deletion.isWaiting(segment));
  }
}

// The following functions compute a tiered log's start offset and find its obsolete remote segments. Only the leader
// uses them.

/**
 * The log start offset after applying `retention.ms` and `retention.bytes`, which count local and remote records
 * together.
 */
function retainedFrom(remote: RemoteLog, nowMs: number, retentionBytes: number): number {
  const { log } = remote.partition;
  const { lineage } = remote;
  const spans = lineage.spans.slice(lineage.indexOf(log.logStartOffset));
  // The earliest remote segment may start after the log start offset. This happens if a previous leader deleted
  // records, or if the broker crashed before it checkpointed the log start offset. A hole must not be mistaken for that.
  // Nor must a segment that does not match the log, because the leader epoch checkpoint may be corrupt.
  // `GapSearch` has ruled out that only a segment's metadata is missing.
  const first = remote.all.find(({ state, endOffset }) => state === 'copyFinished' && endOffset >= log.logStartOffset);
  const available = Math.min(first?.startOffset ?? log.localStartOffset, log.localStartOffset);
  let start = Math.max(log.logStartOffset, Math.min(available, log.damagedFrom ?? available));
  if (!log.config.cleanupPolicy.has('delete')) return start;
  // Where segments overlap, count the shared records once.
  const sizes = spans.map(({ segment: { startOffset, endOffset, sizeBytes }, end }, at) => {
    const from = Math.max(startOffset, spans[at - 1]?.end ?? 0);
    return (sizeBytes * (end - from)) / (endOffset + 1 - startOffset);
  });
  const totalBytes = sizes.reduce((sum, size) => sum + size, log.tiered.bytesFrom(spans.at(-1)?.end ?? 0));
  let excessBytes = retentionBytes < 0 ? 0 : totalBytes - retentionBytes;
  for (const [at, { segment, end }] of spans.entries()) {
    if (end > log.highWatermark || (excessBytes < sizes[at]! && !isExpired(remote, segment, nowMs))) break;
    excessBytes -= sizes[at]!;
    start = end;
  }
  return start;
}

/**
 * Returns the remote segments to delete, oldest first. An unfinished upload is included only once finished uploads
 * cover all of its records. This prevents a deposed leader from deleting a segment that the current leader is still
 * uploading (ADR 0059).
 */
function unneededSegments(remote: RemoteLog, nowMs: number): RemoteSegment[] {
  const { log, leaderEpoch } = remote.partition;
  const { lineage } = remote;
  return remote.all.filter((segment) => {
    const { state, startOffset, endOffset, leaderEpochs } = segment;
    if (state === 'deleteStarted' || endOffset < log.logStartOffset) return true;
    if (leaderEpochs.some((each) => each.leaderEpoch > leaderEpoch)) return false;
    const from = Math.max(startOffset, log.logStartOffset);
    const end = lineage.endOf(segment);
    // Keep a segment that does not match the log at all until it expires, because another unclean election could make
    // its records part of the log again.
    if (state === 'copyFinished') return end <= from && isExpired(remote, segment, nowMs);
    return log.config.tiering?.isCopying === false || remote.copiedUntil(from) >= end;
  });
}

function isExpired({ partition }: RemoteLog, { maxTimestampMs }: RemoteSegment, nowMs: number): boolean {
  const { cleanupPolicy, retentionMs } = partition.log.config;
  return cleanupPolicy.has('delete') && retentionMs >= 0 && nowMs - maxTimestampMs > retentionMs;
}
