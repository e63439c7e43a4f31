import {
  AlterConfigOp,
  CONSUMER_REPLICA_ID,
  ConfigResourceType,
  EARLIEST_TIMESTAMP,
} from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { FETCH, type fetchResponse } from '../../../protocol/schema/01-fetch.ts';
import { LIST_OFFSETS } from '../../../protocol/schema/02-list-offsets.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { groupByTopic } from '../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { reasonOf } from '../../admin/mirror/metadata-sync.ts';
import { MAX_GAPS } from '../../admin/mirror/mirror-topics.ts';
import type { Cluster, TopicMetadata } from '../../client/cluster.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { errorOf, throwIfFailed } from '../../client/errors.ts';
import { alterConfigs, describeConfigs } from '../../client/resources/configs.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { exponentialBackoff } from '../../common/async/retry.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import { sleep } from '../../common/async/sleep.ts';
import { integerKey } from '../../common/collections/safe-keys.ts';
import { MIRROR_TOPIC_KEYS } from '../../common/config/mirror-keys.ts';
import type { Partition } from '../replication/partition.ts';
import { PartitionCopy } from './partition-copy.ts';
import type { MirrorPorts, MirrorSource } from './ports.ts';

const MAX_BYTES = 16 * 1024 ** 2;
const MAX_PARTITION_BYTES = 2 * 1024 ** 2;
/**
 * Let the source accumulate data before it responds. Fetch sessions are not used, so each request is expensive, and a
 * slow trickle of records should not cause one request per record.
 */
const MIN_BYTES = 64 * 1024;
const MAX_WAIT_MS = 250;
/** Prevents a busy loop when the source responds immediately without records, for example with an error. */
const MIN_EMPTY_FETCH_MS = 50;
const FIRST_BACKOFF_MS = 100;
const MAX_BACKOFF_MS = 2_000;
/** The last Fetch version that identifies topics by name, for sources without topic IDs. */
const FETCH_BY_NAME_VERSION = 12;
const MAX_ERROR_CHARS = 1_000;
/** Limits how many responses are in memory at once when the source has many brokers. */
const MAX_CONCURRENT_FETCHES = 4;

type PartitionResponse = Decoded<typeof fetchResponse>['responses'][number]['partitions'][number];

/** The mirroring progress of a topic, covering only the partitions that this broker leads. */
export interface TopicProgress {
  readonly topic: string;
  readonly partitions: number;
  readonly lag: number | null;
  readonly problem: string | null;
}

/**
 * Fetches records from a mirror's source cluster for the partitions that this broker leads, with one request in flight
 * per source broker. It acts as an ordinary `read_uncommitted` consumer without a group. It therefore sees transaction
 * markers, but never records above the source's high watermark.
 */
export class MirrorFetcher {
  readonly #ports: MirrorPorts;
  readonly #name: string;
  readonly #source: Cluster;
  /**
   * The client for metadata lookups on the source. It has its own connections, so that lookups do not queue behind
   * fetches.
   */
  readonly #lookups: Cluster;
  readonly #destination: Cluster;
  readonly #bytesPerSecond: number;
  readonly #copies = new Map<Partition, PartitionCopy>();
  /** The IDs of the source brokers for which a fetch loop is running. */
  readonly #fetching = new Set<number>();
  readonly #closing = new AbortController();
  readonly #permits = new Semaphore({ total: MAX_CONCURRENT_FETCHES });
  readonly #gapWrites = new Mutex();
  #isLookingUp = false;
  /** The number of leader lookups since the last fetch that succeeded for all of its partitions. */
  #retries = 0;
  /** The monotonic time at which throttling ends and the next fetch may be sent. */
  #throttledUntilMs = 0;
  #fetchedBytes = 0;

  constructor(ports: MirrorPorts, name: string, { cluster, definition }: MirrorSource, destination: Cluster) {
    this.#ports = ports;
    this.#name = name;
    this.#source = cluster.createChild();
    this.#lookups = this.#source.createChild();
    this.#destination = destination;
    this.#bytesPerSecond = definition.bytesPerSecond ?? Number.POSITIVE_INFINITY;
  }

  get fetchedBytes(): number {
    return this.#fetchedBytes;
  }

  /** Called after the replicas have applied a metadata change. */
  assignPartitions(): void {
    const previous = new Map(this.#copies);
    this.#copies.clear();
    for (const partition of this.#ports.replicas.all()) {
      const { mirror } = partition.log.config;
      if (!partition.isLeader || mirror?.mirror !== this.#name || mirror.isStopping || mirror.error !== null) continue;
      const known = previous.get(partition);
      const losses = {
        storeGap: (from: number, to: number) => this.#gapWrites.run(() => this.#storeGap(partition, from, to)),
        storeOvertaken: () => this.#gapWrites.run(() => this.#storeOvertaken(partition)),
      };
      this.#copies.set(
        partition,
        known?.isCurrent
          ? known
          : new PartitionCopy(partition, mirror.source, this.#ports, losses, this.#closing.signal),
      );
    }
    void this.#lookUpLeaders();
  }

  topics(): TopicProgress[] {
    return byTopicName(this.#copies.values()).map(([topic, copies]) => ({
      topic,
      partitions: copies.length,
      lag: copies.some(({ lag }) => lag === null) ? null : copies.reduce((sum, { lag }) => sum + (lag ?? 0), 0),
      problem: copies.flatMap(({ failure, problem }) => failure ?? problem ?? [])[0]?.slice(0, MAX_ERROR_CHARS) ?? null,
    }));
  }

  close(): void {
    this.#closing.abort();
    this.#copies.clear();
  }

  #pause(ms: number): Promise<void> {
    return sleep(this.#ports.clock, ms, this.#closing.signal).catch(() => {});
  }

  /**
   * Looks up partition leaders in the source cluster. It keeps trying until every partition's leader is known and every
   * permanent failure has been saved in the metadata. Never rejects.
   */
  async #lookUpLeaders(): Promise<void> {
    if (this.#isLookingUp) return;
    this.#isLookingUp = true;
    const unassigned = () => [...this.#copies.values()].filter((copy) => !copy.isBusy && !isFetchable(copy));
    while (unassigned().length > 0) {
      await this.#pause(exponentialBackoff(FIRST_BACKOFF_MS, MAX_BACKOFF_MS, this.#retries++));
      const topics = byTopicName(unassigned());
      try {
        const metadata = await this.#lookups.metadata(topics.map(([topic]) => topic));
        const found = new Map(metadata.topics.map((topic) => [topic.name, topic]));
        for (const [name, copies] of topics) {
          const topic = found.get(name)!;
          const partitions = new Map(topic.partitions.map((each) => [integerKey(each.partitionIndex), each]));
          for (const copy of copies) assignLeader(copy, topic, partitions.get(copy.partition.topicPartition.partition));
        }
      } catch (failure) {
        for (const copy of topics.flatMap(([, copies]) => copies)) copy.interrupt(reasonOf(failure));
      }
      for (const copy of this.#copies.values()) if (isFetchable(copy)) void this.#fetchFrom(copy.leader!.id);
      for (const [topic, copies] of topics) await this.#storeFailure(topic, copies);
    }
    this.#isLookingUp = false;
  }

  /**
   * Saves a topic's failure in the metadata, which makes all brokers stop mirroring the topic. The failure must be
   * persisted because it may no longer be detectable after a restart.
   */
  async #storeFailure(topic: string, copies: readonly PartitionCopy[]): Promise<void> {
    const value = copies.find((copy) => copy.failure !== null && copy.isCurrent)?.failure;
    if (value == null || this.#closing.signal.aborted) return;
    const logger = this.#ports.loggers.named('samsa.replication');
    logger.error({ mirror: this.#name, topic }, `mirror ${this.#name} has stopped copying ${topic}: ${value}`);
    const change = { name: MIRROR_TOPIC_KEYS.error, value, configOperation: AlterConfigOp.SET };
    await alterConfigs(this.#destination, { type: ConfigResourceType.TOPIC, name: topic }, [change]).catch((err) =>
      logger.warn({ err, topic }, `failed to store the error of mirror topic ${topic}; retrying`),
    );
  }

  /**
   * Adds a gap to the topic's config, so that the status and the promotion report it. If two brokers do so at once, one
   * of the gaps may be only in its broker's log.
   */
  async #storeGap({ topicPartition: { topic, partition } }: Partition, from: number, to: number): Promise<void> {
    const resource = { type: ConfigResourceType.TOPIC, name: topic };
    const [stored] = await describeConfigs(this.#destination, resource, { keys: [MIRROR_TOPIC_KEYS.gaps] });
    const others = (stored?.value?.split(',') ?? []).filter((gap) => !gap.startsWith(`${partition}:${from}-`));
    if (others.length >= MAX_GAPS) return;
    const value = [...others, `${partition}:${from}-${to}`].join();
    await alterConfigs(this.#destination, resource, [
      { name: MIRROR_TOPIC_KEYS.gaps, value, configOperation: AlterConfigOp.SET },
    ]);
  }

  async #storeOvertaken({ log, topicPartition: { topic } }: Partition): Promise<void> {
    if (log.config.mirror?.overtaken !== undefined) return;
    const change = { name: MIRROR_TOPIC_KEYS.overtaken, value: 'true', configOperation: AlterConfigOp.SET };
    await alterConfigs(this.#destination, { type: ConfigResourceType.TOPIC, name: topic }, [change]);
  }

  /**
   * The fetch loop for one source broker. It runs for as long as that broker leads any of the mirrored partitions, and
   * never rejects.
   */
  async #fetchFrom(leaderId: number): Promise<void> {
    if (this.#fetching.has(leaderId)) return;
    this.#fetching.add(leaderId);

    for (let round = 0; ; round++) {
      const { clock } = this.#ports;
      while (this.#throttledUntilMs > clock.monotonic() && this.#copies.size > 0) {
        await this.#pause(Math.ceil(this.#throttledUntilMs - clock.monotonic()));
      }

      const led = [...this.#copies.values()].filter((copy) => isFetchable(copy) && copy.leader!.id === leaderId);
      if (led.length === 0) break;

      // Rotate the partition order. The source fills its response in request order, so partitions that were always last
      // could be starved.
      const copies = [...led.splice(round % led.length), ...led];
      for (const copy of copies) copy.isBusy = true;

      const startMs = clock.monotonic();
      const fetchedBytes = this.#fetchedBytes;
      try {
        const link = await this.#source.broker(leaderId);
        await this.#permits.run('', () => this.#fetch(link, copies), { signal: this.#closing.signal });
      } catch (failure) {
        for (const copy of copies) copy.interrupt(reasonOf(failure));
      }
      for (const copy of copies) copy.isBusy = false;

      if (copies.every(isFetchable)) this.#retries = 0;
      else void this.#lookUpLeaders();

      const earlyMs = Math.ceil(startMs + MIN_EMPTY_FETCH_MS - clock.monotonic());
      if (earlyMs > 0 && this.#fetchedBytes === fetchedBytes) await this.#pause(earlyMs);
    }

    this.#fetching.delete(leaderId);
  }

  async #fetch(link: BrokerLink, copies: readonly PartitionCopy[]): Promise<void> {
    const maxBytes = Math.ceil(Math.min(MAX_BYTES, this.#bytesPerSecond / 2));
    const requested = new Map(
      copies.map((copy) => [copy, { fetchOffset: copy.fetchOffset, currentLeaderEpoch: copy.leader!.epoch }]),
    );
    const grouped = byTopicName(copies);
    const topics = grouped.map(([topic, ofTopic]) => ({
      topic,
      topicId: ofTopic[0]!.sourceTopicId,
      partitions: ofTopic.map((copy) => ({
        partition: copy.partition.topicPartition.partition,
        partitionMaxBytes: MAX_PARTITION_BYTES,
        ...requested.get(copy)!,
      })),
    }));

    const isByName = topics.some(({ topicId }) => topicId === ZERO_UUID);
    const request = { maxWaitMs: MAX_WAIT_MS, minBytes: Math.min(MIN_BYTES, maxBytes), maxBytes, topics };
    const response = await link.send(FETCH, request, isByName ? { maxVersion: FETCH_BY_NAME_VERSION } : {});
    throwIfFailed(response, 'Fetch from the source');

    const responses = new Map<string, PartitionResponse>();
    for (const { topic, topicId, partitions } of response.responses) {
      for (const each of partitions) responses.set(`${topic || topicId} ${each.partitionIndex}`, each);
    }
    this.#count([...responses.values()].reduce((sum, { records }) => sum + (records?.length ?? 0), 0));

    const slices = this.#ports.timeBudget.slices().begin();
    for (const [copy, { fetchOffset }] of requested) {
      const { topic, partition } = copy.partition.topicPartition;
      const found = responses.get(`${topic} ${partition}`) ?? responses.get(`${copy.sourceTopicId} ${partition}`);
      if (found === undefined || this.#copies.get(copy.partition) !== copy) continue;

      try {
        if (found.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
          copy.outOfRange(fetchOffset, await startOffsetOf(link, copy));
          continue;
        }
        throwIfFailed(found, `Fetch for ${copy.partition.name} from the source`);
        if (slices.isOver) await slices.pause();
        await copy.take(fetchOffset, found);
      } catch (failure) {
        copy.interrupt(reasonOf(failure));
      }
    }
  }

  #count(bytes: number): void {
    this.#fetchedBytes += bytes;
    const fromMs = Math.max(this.#throttledUntilMs, this.#ports.clock.monotonic());
    this.#throttledUntilMs = fromMs + (1000 * bytes) / this.#bytesPerSecond;
  }
}

function isFetchable(copy: PartitionCopy): boolean {
  return copy.leader !== undefined && copy.failure === null;
}

function byTopicName(copies: Iterable<PartitionCopy>) {
  return groupByTopic(Array.from(copies, (copy) => [copy.partition.topicPartition.topic, copy] as const));
}

function assignLeader(
  copy: PartitionCopy,
  topic: TopicMetadata,
  found: TopicMetadata['partitions'][number] | undefined,
): void {
  const { name } = copy.partition;
  const error = errorOf(topic, `topic ${topic.name} of the source`);
  if (error?.error === 'UNKNOWN_TOPIC_OR_PARTITION') {
    copy.missing(error.message);
  } else if (error !== null) {
    copy.interrupt(error.message);
  } else if (topic.topicId !== copy.sourceTopicId) {
    copy.reportMismatch(
      `the source has recreated topic ${topic.name}: its ID is ${topic.topicId}, not ${copy.sourceTopicId}`,
    );
  } else if (found === undefined || found.leaderId < 0) {
    copy.interrupt(`${name} has no leader in the source`);
  } else {
    copy.follow({ id: found.leaderId, epoch: found.leaderEpoch });
  }
}

/**
 * Gets a partition's log start offset from the source. It must ask the same leader that rejected the fetch, in the same
 * leader epoch, because each replica has its own log start offset.
 */
async function startOffsetOf(link: BrokerLink, { partition, leader }: PartitionCopy): Promise<number> {
  const { topic: name, partition: partitionIndex } = partition.topicPartition;
  const partitions = [{ partitionIndex, currentLeaderEpoch: leader!.epoch, timestamp: BigInt(EARLIEST_TIMESTAMP) }];
  const { topics } = await link.send(LIST_OFFSETS, { replicaId: CONSUMER_REPLICA_ID, topics: [{ name, partitions }] });
  const found = topics[0]!.partitions[0]!;
  throwIfFailed(found, `ListOffsets for ${partition.name} in the source`);
  return found.offset;
}
