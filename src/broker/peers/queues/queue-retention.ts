/**
 * Keeps the default retention from deleting the unfinished jobs and dead letters of queues, and reports those that a
 * topic's own retention deletes (ADR 0335).
 */
import { isRetriable, toKafkaError } from '../../../../protocol/errors.ts';
import type { Finding } from '../../../../protocol/samsa/broker-reports.ts';
import { isBeingRestored } from '../../../../protocol/samsa/mirror.ts';
import { retryTopicOf } from '../../../../protocol/samsa/scheduling.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import { inParallel } from '../../../common/async/in-parallel.ts';
import { waitAtMost } from '../../../common/async/sleep.ts';
import { getOrInsert, memoize } from '../../../common/collections/get-or-insert.ts';
import { holdsBrokerState } from '../../../common/config/system-topics.ts';
import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import type { DueRecords, RetentionGuard } from '../../log/segments/retention.ts';
import type { ImagePorts } from '../../metadata/image-ports.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import {
  isFormerDeadLetterTopic,
  type JobSources,
  type QueueConfig,
  queuesIn,
  type Unfinished,
  unfinishedIn,
} from './unfinished-jobs.ts';

/** How long an explicit limit waits to learn what it deletes. It may be what frees a full disk. */
const EXPLICIT_WAIT_MS = 1000;
/** After a failed lookup, nothing is looked up for this long, so that one outage does not delay each log in turn. */
const PAUSE_MS = 30_000;
const PARALLEL_LOOKUPS = 32;
const REPORTED_MS = 7 * 24 * 3_600_000;
const MAX_FINDINGS = 50;
/** Health warns once the partitions that a queue keeps beyond their retention take this share of a disk. */
const MUCH_OF_DISK = 0.1;

interface Hold extends Unfinished {
  readonly queue: string;
  /** Whether these are dead letters in a topic that the queue no longer names. */
  readonly isLeftBehind: boolean;
}

interface Loss extends Pick<Hold, 'kind' | 'count'> {
  readonly atMs: number;
}

export type JobLoss = TopicPartition & Pick<Hold, 'kind' | 'count'> & { readonly groupId: string };

interface Serving extends JobSources {
  readonly replicas: Pick<ReplicaManager, 'find' | 'all'>;
}

export class QueueRetention implements RetentionGuard {
  readonly #ports: ImagePorts;
  readonly #queuesIn = memoize(queuesIn);
  /** The queue that keeps each partition from shrinking. */
  readonly #holds = new WeakMap<Partition, Hold>();
  /** By partition and queue. */
  readonly #losses = new WeakMap<Partition, Map<string, Loss>>();
  #serving: Serving | undefined;
  #pausedUntilMs = 0;

  constructor(ports: ImagePorts) {
    this.#ports = ports;
  }

  /** Until this is called, the metadata may lack queues, so the default retention deletes nothing. */
  start(serving: Serving): void {
    this.#serving = serving;
  }

  get #queues(): readonly QueueConfig[] {
    return this.#queuesIn(this.#ports.image().configsByResource);
  }

  covers(topic: string): boolean {
    return !holdsBrokerState(topic) && (this.#serving === undefined || this.#queues.length > 0);
  }

  async allowedEnd({ topic, partition: index }: TopicPartition, due: DueRecords): Promise<number> {
    const { clock, logger } = this.#ports;
    const { dueEnd, explicitEnd } = due;
    const partition = this.#serving?.replicas.find(topic, index);
    // A restore writes the offsets of a queue after its records, so until then any record may be a job.
    if (partition === undefined || isBeingRestored(partition.log.config.mirror)) return explicitEnd;

    // A follower deletes what its leader has deleted.
    const { logStartOffset } = partition.log;
    let allowedEnd = Math.min(Math.max(explicitEnd, logStartOffset), dueEnd);
    if (!partition.isLeader || dueEnd <= logStartOffset || clock.monotonic() < this.#pausedUntilMs) return allowedEnd;

    const lookUp = this.#holdsOn(partition, due).then(
      (holds) => {
        for (const hold of holds) if (hold.count > 0) this.#lost(partition, hold);
        const [first] = holds.sort((a, b) => a.firstOffset - b.firstOffset);
        if (first === undefined || explicitEnd >= dueEnd) this.#holds.delete(partition);
        else this.#holds.set(partition, first);
        allowedEnd = Math.max(allowedEnd, first?.firstOffset ?? dueEnd);
      },
      (failure: unknown) => {
        const { message, error } = toKafkaError(failure);
        if (!partition.isLeader || partition.log.isClosed) return;
        // A lasting error, such as a damaged `.resolved` topic, concerns this partition alone.
        if (isRetriable(error)) this.#pausedUntilMs = clock.monotonic() + PAUSE_MS;
        logger.warn(
          { partition: partition.name },
          `keeping old records of ${partition.name}, which a queue may need: ${message}`,
        );
      },
    );
    await (explicitEnd > logStartOffset ? waitAtMost(clock, EXPLICIT_WAIT_MS, lookUp) : lookUp);
    return allowedEnd;
  }

  async #holdsOn(partition: Partition, { dueEnd, explicitEnd }: DueRecords): Promise<Hold[]> {
    const holds: Hold[] = [];
    const limits = { end: dueEnd, countedEnd: explicitEnd };
    const isFormer = isFormerDeadLetterTopic(this.#ports.image(), partition.topicPartition.topic);
    const ask = async (queue: QueueConfig): Promise<void> => {
      const found = await unfinishedIn(queue, partition, limits, this.#serving!, isFormer);
      if (found === undefined) return;
      holds.push({ ...found, queue: queue.name, isLeftBehind: isFormer && found.kind === 'dead letter' });
    };

    // An abandoned queue keeps its partitions for months. While it has not moved, no other queue needs to be asked.
    const last = this.#holds.get(partition);
    const holder = this.#queues.find(({ name }) => name === last?.queue);
    if (holder !== undefined) await ask(holder);
    if (holds[0] !== undefined && holds[0].firstOffset === last?.firstOffset && explicitEnd <= last.firstOffset) {
      return holds;
    }

    await inParallel(
      this.#queues.filter((queue) => queue !== holder),
      PARALLEL_LOOKUPS,
      ask,
    );
    return holds;
  }

  #lost(partition: Partition, hold: Hold): void {
    const { queue, kind } = hold;
    const total = this.deletedJobs(queue, partition) + hold.count;
    const loss = { kind, count: total, atMs: this.#ports.clock.monotonic() };
    getOrInsert(this.#losses, partition, () => new Map<string, Loss>()).set(queue, loss);
    const { text } = lossFinding({ groupId: queue, ...partition.topicPartition, kind, count: hold.count });
    this.#ports.logger.warn({ groupId: queue, partition: partition.name }, text);
  }

  /** How many of the queue's jobs or dead letters this broker has lately deleted from the partition. */
  deletedJobs(queue: string, partition: Partition): number {
    const loss = this.#losses.get(partition)?.get(queue);
    return loss !== undefined && this.#ports.clock.monotonic() - loss.atMs < REPORTED_MS ? loss.count : 0;
  }

  /** What this broker has lately deleted of the queues that still exist. */
  losses(): JobLoss[] {
    const queues = new Set(this.#queues.map(({ name }) => name));
    const losses: JobLoss[] = [];
    for (const partition of queues.size === 0 ? [] : (this.#serving?.replicas.all() ?? [])) {
      for (const [groupId, { kind }] of this.#losses.get(partition) ?? []) {
        const loss = { groupId, ...partition.topicPartition, kind, count: this.deletedJobs(groupId, partition) };
        if (loss.count > 0 && queues.has(groupId)) losses.push(loss);
      }
    }
    return losses.slice(0, MAX_FINDINGS);
  }

  findings(): Finding[] {
    const queues = new Set(this.#queues.map(({ name }) => name));
    if (queues.size === 0) return [];

    const findings = this.losses().map(lossFinding);
    const kept = new Map<string, { readonly hold: Hold; readonly topics: Set<string>; share: number }>();
    for (const partition of this.#serving?.replicas.all() ?? []) {
      const hold = this.#holds.get(partition);
      const { diskSpace, sizeInBytes } = partition.log;
      if (hold === undefined || !partition.isLeader || diskSpace === undefined || !queues.has(hold.queue)) continue;
      const key = JSON.stringify([hold.queue, hold.kind, hold.isLeftBehind, diskSpace.directory]);
      const total = getOrInsert(kept, key, () => ({ hold, topics: new Set<string>(), share: 0 }));
      total.topics.add(partition.topicPartition.topic);
      total.share += sizeInBytes / diskSpace.totalBytes;
    }

    for (const { hold, topics, share } of kept.values()) {
      if (share >= MUCH_OF_DISK) findings.push(diskFinding(this.#ports.nodeId, hold, [...topics], share));
    }
    return findings.slice(0, MAX_FINDINGS);
  }
}

function lossFinding(loss: JobLoss): Finding {
  const { groupId, topic } = loss;
  return {
    status: 'warning',
    text: `retention has deleted ${count(loss.count, loss.kind)} of queue ${groupId} from ${partitionName(loss)}`,
    advice: 'A retention limit that is set on the topic also applies to jobs. Raise or remove it.',
    commands: [suggest("See the topic's configs", shellCommand`samsa config get topic ${topic} --all`)],
    topics: [topic],
  };
}

function diskFinding(nodeId: number, hold: Hold, topics: readonly string[], share: number): Finding {
  const size = `${Math.round(100 * share)}% of a disk of node ${nodeId}`;
  return {
    status: 'warning',
    text: `queue ${hold.queue} has ${hold.kind}s older than the retention of ${topics.join(', ')}, which therefore takes ${size}`,
    ...adviceOn(hold, topics),
    topics,
  };
}

function adviceOn(
  { queue, kind, isLeftBehind }: Hold,
  topics: readonly string[],
): Pick<Finding, 'advice' | 'commands'> {
  if (isLeftBehind) {
    return {
      advice: 'The queue no longer uses that topic. To retry or discard them, make it the deadLetterTopic again.',
      commands: topics.map((topic) =>
        suggest('If they are obsolete, delete it', shellCommand`samsa topic delete ${topic}`),
      ),
    };
  }
  if (kind === 'dead letter') {
    return {
      advice: 'Retry or discard them.',
      commands: [suggest('See them', shellCommand`samsa queue dead-letters ${queue}`)],
    };
  }

  const release = (topic: string) =>
    suggest(
      `If the queue no longer reads ${topic}, stop its workers and give up those jobs`,
      shellCommand`samsa group delete-offsets ${queue} --topic ${topic}`,
    );
  return {
    advice: 'Start a worker that reads them. The space is freed once they are finished.',
    commands: [
      ...topics.filter((topic) => topic !== retryTopicOf(queue)).map(release),
      suggest('If the queue is obsolete, delete it', shellCommand`samsa group delete ${queue}`),
    ],
  };
}
