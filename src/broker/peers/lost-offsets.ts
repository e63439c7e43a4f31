/**
 * A partition can lose the end of its log to damage, a forced election, or a power failure without flushing, while the
 * positions of its groups and share groups survive. New records then take those offsets, and the groups would skip
 * them. So after each election that such a log can win, each coordinator asks the new leader where the log ended, and
 * rewinds its groups. If a coordinator's own partition was offline, its next leader does that for the elections in between.
 */
import { LeaderRecoveryState, NO_LEADER } from '../../../protocol/constants.ts';
import { errorName, KafkaError } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { OFFSET_FOR_LEADER_EPOCH } from '../../../protocol/schema/23-offset-for-leader-epoch.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { exponentialBackoff, retry } from '../../common/async/retry.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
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
import type { PastElection, PastElections } from '../metadata/unclean-elections.ts';
import type { BrokerClient } from './broker-client.ts';

interface LostOffsetsPorts {
  readonly nodeId: number;
  readonly pastElections: PastElections;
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
  readonly atMs: number;
}

/** The elections that one partition of a coordinator's topic has missed, oldest first for each partition. */
interface Missed {
  readonly coordinator: TopicPartition;
  readonly elections: readonly PastElection[];
}

/** Keyed by partition name. */
type Ends = ReadonlyMap<string, KnownEnd>;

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
  /** The missed elections whose partitions have no leader to ask yet. */
  readonly #missed: Missed[] = [];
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
    const { nodeId, pastElections } = this.#ports;
    const elections: Election[] = [];
    let hasNewCoordinator = false;
    for (const { before: old, after: topic, partitions } of topics.values()) {
      hasNewCoordinator ||= COORDINATED.has(topic?.name);
      for (const [partition, { before, after }] of partitions) {
        if (topic === null) this.#ends.delete(partitionName({ topic: old!.name, partition }));
        if (topic === null || after === null || after.leaderEpoch === before?.leaderEpoch) continue;
        elections.push(...this.#named(this.#electionIn(topic.id, before, after)));

        if (before === null || after.leader !== nodeId || !COORDINATED.has(topic.name)) continue;
        const coordinator = { topic: topic.name, partition };
        this.#missed.push({
          coordinator,
          elections: pastElections.duringOutage(topic.id, partition, before.leaderEpoch),
        });
      }
    }

    if (elections.length > 0 || (hasNewCoordinator && this.#ends.size > 0)) {
      this.#start([...elections.map(partitionName), ...this.#ends.keys()], applied, () => this.#rewind(elections));
    }
    if (topics.size > 0) this.#catchUp(applied);
  }

  /** Runs a rewind, and holds up the groups of the named partitions meanwhile. */
  #start(partitions: readonly string[], applied: Promise<unknown>, rewind: () => Promise<unknown>): void {
    const names = new Set(partitions);
    this.#pending.set(names, this.#ports.clock.monotonic());
    this.#tasks.start('rewinding the offsets of lost records', async () => {
      try {
        await applied.then(rewind);
      } catch (error) {
        if (!this.#stopping.signal.aborted) throw error;
      } finally {
        this.#pending.delete(names);
      }
    });
  }

  /** Leaves out deleted topics, and mirrors, whose groups may be ahead of their records. */
  #named(elections: readonly PastElection[]): Election[] {
    const { image, logConfig } = this.#ports;
    return elections.flatMap(({ topicId, ...election }) => {
      const topic = image().topicsById.get(topicId)?.name;
      return topic === undefined || logConfig(topic).mirror !== null ? [] : { ...election, topic };
    });
  }

  /**
   * Rewinds for the missed elections whose partitions have a leader. Only the coordinator that has missed them does so:
   * the others have later commits, which a controller's wrong clock could make look earlier.
   */
  #catchUp(applied: Promise<unknown>): void {
    const { topicsById } = this.#ports.image();
    const isOffline = ({ topicId, partition }: PastElection): boolean =>
      topicsById.get(topicId)?.partitions.get(partition)?.leader === NO_LEADER;
    const queries = new Map<string, Promise<number>>();
    for (const { coordinator, elections } of this.#missed.splice(0)) {
      const waiting = elections.filter(isOffline);
      if (waiting.length > 0) this.#missed.push({ coordinator, elections: waiting });
      const due = this.#named(elections.filter((election) => !isOffline(election)));
      if (due.length === 0) continue;

      this.#start(due.map(partitionName), applied, async () => {
        for (let left = due; left.length > 0;) {
          const byPartition = [...Map.groupBy(left, partitionName).values()];
          const oldest = byPartition.map(([first]) => first!);
          await this.#rewindIn(coordinator, await this.#endsBefore(oldest, queries));
          left = byPartition.flatMap((ofPartition) => ofPartition.slice(1));
        }
      });
    }
  }

  /** The last election in a change, if it may have lost records. */
  #electionIn(topicId: string, before: PartitionRegistration | null, after: PartitionRegistration): PastElection[] {
    const { clock, image, nodeId, pastElections } = this.#ports;
    const { partition, leaderEpoch } = after;
    const replayed = pastElections.after(topicId, partition, before?.leaderEpoch ?? -1).slice(-1);
    if (before === null) return after.leaderRecoveryState === LeaderRecoveryState.RECOVERING ? replayed : [];
    // If this broker is behind, a change can span both an election and the leader's recovery.
    if (!this.#mayLackRecords(before, after)) return replayed;

    // A fenced broker may see an election long after it, when its groups have committed offsets of new records.
    const isLate = replayed.length > 0 && image().brokers.get(nodeId)?.fenced === true;
    return isLate ? replayed : [{ topicId, partition, leaderEpoch, atMs: clock.now() }];
  }

  /** Whether the change has elected a leader whose log may be shorter than that of its predecessor. */
  #mayLackRecords(before: PartitionRegistration, after: PartitionRegistration): boolean {
    const { leader, leaderEpoch, leaderRecoveryState, isr } = after;
    if (leaderRecoveryState === LeaderRecoveryState.RECOVERING) return true;
    if (leader === NO_LEADER || isr.length > 1 || isElrEnabled(this.#ports.image())) return false;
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

  async #rewind(elections: readonly Election[]): Promise<void> {
    const { clock, image } = this.#ports;
    const nowMs = clock.now();
    for (const [name, end] of this.#ends) if (Math.abs(nowMs - end.atMs) > REMEMBERED_MS) this.#ends.delete(name);
    for (const [name, end] of await this.#endsBefore(elections)) this.#ends.set(name, end);

    const coordinators = [GROUP_METADATA_TOPIC, SHARE_GROUP_STATE_TOPIC].flatMap((topic) =>
      Array.from(image().topicsByName.get(topic)?.partitions.keys() ?? [], (partition) => ({ topic, partition })),
    );
    await Promise.all(coordinators.map((coordinator) => this.#rewindIn(coordinator, this.#ends)));
  }

  /** Rewinds the groups in one partition of a coordinator's topic, and reports the result. */
  async #rewindIn({ topic, partition }: TopicPartition, ends: Ends): Promise<void> {
    const { clock, logger, coordinators, groups, shareStates } = this.#ports;
    await coordinators.partitionLoaded(topic, partition);
    const rewinding =
      topic === GROUP_METADATA_TOPIC
        ? groups.rewindOffsets(partition, ends)
        : shareStates.rewindStates(partition, ends);
    for (const rewound of await rewinding) {
      logger.warn({ groupId: rewound.groupId }, findingOf(rewound).text);
      this.#rewound = [...this.#rewound.slice(1 - MAX_FINDINGS), { ...rewound, atMs: clock.monotonic() }];
    }
  }

  /** @param queries lets several calls share their requests */
  async #endsBefore(elections: readonly Election[], queries = new Map<string, Promise<number>>()): Promise<Ends> {
    const backoffMs = (_: unknown, retries: number): number =>
      exponentialBackoff(FIRST_BACKOFF_MS, MAX_BACKOFF_MS, retries);
    const ends = new Map<string, KnownEnd>();
    await inParallel(elections, PARALLELISM, async (election) => {
      const { leaderEpoch, atMs } = election;
      const name = partitionName(election);
      const query = () => retry(this.#ports.clock, () => this.#endBefore(election), backoffMs, this.#stopping.signal);
      const endOffset = await getOrInsert(queries, `${name} ${leaderEpoch}`, query);
      if (endOffset >= 0) ends.set(name, { endOffset, atMs, leaderEpoch });
    });
    return ends;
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
