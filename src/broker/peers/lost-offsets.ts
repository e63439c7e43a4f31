/**
 * A partition can lose the end of its log to damage, a forced election, or a power failure without flushing, while the
 * positions of its groups and share groups survive. New records then take those offsets, and the groups would skip
 * them. So after each election that such a log can win, each coordinator asks the new leader where the log ended, and
 * rewinds its groups.
 */
import { LeaderRecoveryState, NO_LEADER } from '../../../protocol/constants.ts';
import { errorName, KafkaError } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { OFFSET_FOR_LEADER_EPOCH } from '../../../protocol/schema/23-offset-for-leader-epoch.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { exponentialBackoff, retry } from '../../common/async/retry.ts';
import { GROUP_METADATA_TOPIC, SHARE_GROUP_STATE_TOPIC } from '../../common/config/system-topics.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { count } from '../../common/text/wording.ts';
import type { Coordinators } from '../coordinator/coordinators.ts';
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import type { KnownEnd, RewoundOffset } from '../coordinator/group/offsets/rewind-offsets.ts';
import type { ShareCoordinator } from '../coordinator/share/share-coordinator.ts';
import type { LogConfig } from '../log/log-config.ts';
import { isElrEnabled } from '../metadata/control/topic-configs.ts';
import type { MetadataDelta, MetadataImage, PartitionRegistration } from '../metadata/image/image.ts';
import type { BrokerClient } from './broker-client.ts';

interface LostOffsetsPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  readonly logConfig: (topic: string) => LogConfig;
  /** Whether the broker is known to have lost nothing in its last restart. */
  readonly hasKeptRecords: (brokerId: number) => boolean;
  readonly brokerClient: Pick<BrokerClient, 'send'>;
  readonly coordinators: Pick<Coordinators, 'partitionLoaded'>;
  readonly groups: Pick<GroupCoordinator, 'rewindOffsets' | 'awaitsRewind'>;
  readonly shareStates: Pick<ShareCoordinator, 'rewindStates' | 'awaitsRewind'>;
}

interface Election extends TopicPartition {
  readonly leaderEpoch: number;
}

/** After an election, this broker may still become a coordinator, as when the whole cluster restarts. */
const REMEMBERED_MS = 10 * 60_000;
const COORDINATED: ReadonlySet<string | undefined> = new Set([GROUP_METADATA_TOPIC, SHARE_GROUP_STATE_TOPIC]);
/** How long a rewind may hold up the groups. It takes longer if this broker cannot reach a leader, but clients can. */
const MAX_HOLD_MS = 10_000;
const REPORTED_MS = 24 * 60 * 60_000;
const MAX_FINDINGS = 10;
const PARALLELISM = 16;
const FIRST_BACKOFF_MS = 10;
const MAX_BACKOFF_MS = 1000;

export class LostOffsets {
  readonly #ports: LostOffsetsPorts;
  readonly #tasks: BackgroundTasks;
  readonly #stopping = new AbortController();
  /** Keyed by partition name. */
  readonly #ends = new Map<string, KnownEnd>();
  /** For each rewind in progress, the names of the partitions that it covers, and the monotonic time of its start. */
  readonly #pending = new Map<ReadonlySet<string>, number>();
  #rewound: (RewoundOffset & { readonly atMs: number })[] = [];

  constructor(ports: LostOffsetsPorts) {
    this.#ports = ports;
    this.#tasks = new BackgroundTasks(ports.clock, ports.logger);
    ports.groups.awaitsRewind = (partition) => this.#awaitsRewind(partition);
    ports.shareStates.awaitsRewind = ports.groups.awaitsRewind;
  }

  #awaitsRewind(partition: TopicPartition): boolean {
    for (const [names, sinceMs] of this.#pending) {
      if (names.has(partitionName(partition)) && this.#ports.clock.monotonic() - sinceMs < MAX_HOLD_MS) return true;
    }
    return false;
  }

  /** @param applied resolves once the replicas and coordinators have seen the change */
  metadataChanged({ topics }: MetadataDelta, applied: Promise<unknown>): void {
    const elections: Election[] = [];
    let hasNewCoordinator = false;
    for (const { before: old, after: topic, partitions } of topics.values()) {
      hasNewCoordinator ||= COORDINATED.has(topic?.name);
      for (const [partition, { before, after }] of partitions) {
        if (topic === null) this.#ends.delete(partitionName({ topic: old!.name, partition }));
        if (topic === null || after === null || !this.#mayLackRecords(before, after)) continue;
        // A mirror's groups may be ahead of its records.
        if (this.#ports.logConfig(topic.name).mirror !== null) continue;
        elections.push({ topic: topic.name, partition, leaderEpoch: after.leaderEpoch });
      }
    }
    if (elections.length === 0 && !(hasNewCoordinator && this.#ends.size > 0)) return;

    const names = new Set([...elections.map(partitionName), ...this.#ends.keys()]);
    const atMs = this.#ports.clock.now();
    this.#pending.set(names, this.#ports.clock.monotonic());
    this.#tasks.start('rewinding the offsets of lost records', () =>
      applied.then(() => this.#rewind(elections, atMs)).finally(() => this.#pending.delete(names)),
    );
  }

  /** Whether the change has elected a leader whose log may be shorter than that of its predecessor. */
  #mayLackRecords(before: PartitionRegistration | null, after: PartitionRegistration): boolean {
    const { leader, leaderEpoch, leaderRecoveryState, isr } = after;
    if (leaderEpoch === before?.leaderEpoch) return false;
    if (leaderRecoveryState === LeaderRecoveryState.RECOVERING) return true;
    if (before === null || leader === NO_LEADER || isr.length > 1 || isElrEnabled(this.#ports.image())) return false;
    // Without eligible leader replicas, the last member of the ISR is elected cleanly, whatever it has lost.
    const hasReturned = before.leader === NO_LEADER || leaderEpoch > before.leaderEpoch + 1;
    return hasReturned && !this.#ports.hasKeptRecords(leader);
  }

  findings(): Finding[] {
    const nowMs = this.#ports.clock.monotonic();
    return this.#rewound.filter(({ atMs }) => nowMs - atMs < REPORTED_MS).map(findingOf);
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #rewind(elections: readonly Election[], atMs: number): Promise<void> {
    const { clock, groups, shareStates } = this.#ports;
    for (const [name, end] of this.#ends) if (Math.abs(atMs - end.atMs) > REMEMBERED_MS) this.#ends.delete(name);

    const backoffMs = (_: unknown, retries: number): number =>
      exponentialBackoff(FIRST_BACKOFF_MS, MAX_BACKOFF_MS, retries);
    const { signal } = this.#stopping;
    try {
      await inParallel(elections, PARALLELISM, async (election) => {
        const endOffset = await retry(clock, () => this.#endBefore(election), backoffMs, signal);
        if (endOffset >= 0) {
          this.#ends.set(partitionName(election), { endOffset, atMs, leaderEpoch: election.leaderEpoch });
        }
      });
    } catch (error) {
      if (signal.aborted) return;
      throw error;
    }

    await Promise.all([
      this.#rewindIn(GROUP_METADATA_TOPIC, (partition) => groups.rewindOffsets(partition, this.#ends)),
      this.#rewindIn(SHARE_GROUP_STATE_TOPIC, (partition) => shareStates.rewindStates(partition, this.#ends)),
    ]);
  }

  /** Calls `rewind` for each partition of a coordinator's topic, and reports the result. */
  async #rewindIn(topic: string, rewind: (partition: number) => Promise<RewoundOffset[]>): Promise<void> {
    const { clock, logger, image, coordinators } = this.#ports;
    const rewinds = Array.from(image().topicsByName.get(topic)?.partitions.keys() ?? [], async (partition) => {
      await coordinators.partitionLoaded(topic, partition);
      for (const rewound of await rewind(partition)) {
        logger.warn({ groupId: rewound.groupId }, findingOf(rewound).text);
        this.#rewound = [...this.#rewound.slice(1 - MAX_FINDINGS), { ...rewound, atMs: clock.monotonic() }];
      }
    });
    await Promise.all(rewinds);
  }

  /** Where the log ended at the election, or −1 if the partition has no leader that knows. */
  async #endBefore({ topic, partition, leaderEpoch }: Election): Promise<number> {
    const { image, brokerClient } = this.#ports;
    const current = image().topicsByName.get(topic)?.partitions.get(partition);
    if (current === undefined || current.leader === NO_LEADER) return -1;

    const wanted = { partition, currentLeaderEpoch: current.leaderEpoch, leaderEpoch: leaderEpoch - 1 };
    const request = { replicaId: -1, topics: [{ topic, partitions: [wanted] }] };
    const { topics } = await brokerClient.send(current.leader, OFFSET_FOR_LEADER_EPOCH, request);
    const { errorCode, endOffset } = topics[0]!.partitions[0]!;
    if (errorCode !== 0) throw new KafkaError(errorName(errorCode), 'OffsetForLeaderEpoch failed on the leader');
    return endOffset;
  }
}

function findingOf({ groupId, topic, partition, committedOffset, endOffset }: RewoundOffset): Finding {
  const records = `${count(committedOffset - endOffset, 'record')} of ${partitionName({ topic, partition })}`;
  return {
    status: 'warning',
    text:
      `damage, a power failure or an unclean election has lost at least ${records} (offsets ${endOffset} to ${committedOffset - 1}); ` +
      `group ${groupId} had read them, and now continues at offset ${endOffset}`,
    advice:
      'Produce them again if other readers need them. If you have set --no-durable or samsa.durable=false, remove it.',
    topics: [topic],
  };
}
