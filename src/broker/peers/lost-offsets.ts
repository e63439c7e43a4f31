/**
 * A broker that does not flush can lose the end of a log in a power failure, while the offsets that groups have
 * committed in it survive. New records then take those offsets, and the groups would skip them. Such a broker leads
 * again only through an unclean election, so each coordinator asks the new leader where the log ended, and rewinds
 * its groups.
 */
import { LeaderRecoveryState, NO_LEADER } from '../../../protocol/constants.ts';
import { errorName, KafkaError } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { OFFSET_FOR_LEADER_EPOCH } from '../../../protocol/schema/23-offset-for-leader-epoch.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { exponentialBackoff, retry } from '../../common/async/retry.ts';
import { GROUP_METADATA_TOPIC } from '../../common/config/system-topics.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { count } from '../../common/text/wording.ts';
import type { Coordinators } from '../coordinator/coordinators.ts';
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import type { KnownEnd, RewoundOffset } from '../coordinator/group/offsets/rewind-offsets.ts';
import type { LogConfig } from '../log/log-config.ts';
import type { MetadataDelta, MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from './broker-client.ts';

interface LostOffsetsPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  readonly logConfig: (topic: string) => LogConfig;
  readonly brokerClient: Pick<BrokerClient, 'send'>;
  readonly coordinators: Pick<Coordinators, 'partitionLoaded'>;
  readonly groups: Pick<GroupCoordinator, 'rewindOffsets'>;
}

interface Election extends TopicPartition {
  readonly leaderEpoch: number;
}

/** After an election, this broker may still become a coordinator, as when the whole cluster restarts. */
const REMEMBERED_MS = 10 * 60_000;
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
  #rewound: (RewoundOffset & { readonly atMs: number })[] = [];

  constructor(ports: LostOffsetsPorts) {
    this.#ports = ports;
    this.#tasks = new BackgroundTasks(ports.clock, ports.logger);
  }

  /** Call this once the replicas and coordinators have seen the change. */
  metadataChanged({ topics }: MetadataDelta): void {
    const elections: Election[] = [];
    let hasNewCoordinator = false;
    for (const { before: old, after: topic, partitions } of topics.values()) {
      hasNewCoordinator ||= topic?.name === GROUP_METADATA_TOPIC;
      for (const [partition, { before, after }] of partitions) {
        if (topic === null) this.#ends.delete(partitionName({ topic: old!.name, partition }));
        if (topic === null || after?.leaderRecoveryState !== LeaderRecoveryState.RECOVERING) continue;
        const { leaderEpoch } = after;
        // A mirror's groups may be ahead of its records.
        const { flushMessages, mirror } = this.#ports.logConfig(topic.name);
        if (leaderEpoch === before?.leaderEpoch || flushMessages === 1 || mirror !== null) continue;
        elections.push({ topic: topic.name, partition, leaderEpoch });
      }
    }
    if (elections.length === 0 && !(hasNewCoordinator && this.#ends.size > 0)) return;
    this.#tasks.start('rewinding the offsets of lost records', () => this.#rewind(elections));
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
    const atMs = clock.now();
    for (const [name, end] of this.#ends) if (Math.abs(atMs - end.atMs) > REMEMBERED_MS) this.#ends.delete(name);

    const backoffMs = (_: unknown, retries: number): number =>
      exponentialBackoff(FIRST_BACKOFF_MS, MAX_BACKOFF_MS, retries);
    const { signal } = this.#stopping;
    try {
      await inParallel(elections, PARALLELISM, async (election) => {
        const endOffset = await retry(clock, () => this.#endBefore(election), backoffMs, signal);
        if (endOffset >= 0) this.#ends.set(partitionName(election), { endOffset, atMs });
      });
    } catch (error) {
      if (signal.aborted) return;
      throw error;
    }

    const partitions = image().topicsByName.get(GROUP_METADATA_TOPIC)?.partitions.keys() ?? [];
    await Promise.all(Array.from(partitions, (partition) => this.#rewindGroupsOf(partition)));
  }

  async #rewindGroupsOf(partition: number): Promise<void> {
    const { clock, logger, coordinators, groups } = this.#ports;
    await coordinators.partitionLoaded(GROUP_METADATA_TOPIC, partition);
    for (const rewound of await groups.rewindOffsets(partition, this.#ends)) {
      logger.warn({ groupId: rewound.groupId }, findingOf(rewound).text);
      this.#rewound = [...this.#rewound.slice(1 - MAX_FINDINGS), { ...rewound, atMs: clock.monotonic() }];
    }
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
      `a power failure or an unclean election has lost at least ${records} (offsets ${endOffset} to ${committedOffset - 1}); ` +
      `group ${groupId} had read them, and now continues at offset ${endOffset}`,
    advice:
      'Produce them again if other readers need them. To keep acknowledged records, remove --no-durable or samsa.durable=false.',
    topics: [topic],
  };
}
