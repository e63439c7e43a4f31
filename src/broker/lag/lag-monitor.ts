import { LRUCache } from 'lru-cache';
import { KafkaError } from '../../../protocol/errors.ts';
import type { DESCRIBE_LAG } from '../../../protocol/samsa/schema/describe-lag.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { type Outlook, outlookFromRates, worstOutlook } from '../../client/groups/outlook.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import type { Timer } from '../../common/platform/clock.ts';
import { toCoordinatorError } from '../coordinator/runtime/errors.ts';
import type { BrokerContext } from '../handlers/context.ts';
import {
  type GroupProgress,
  type LeftTopics,
  leftTopicsOf,
  progressFrom,
  readTopics,
  type TopicProgress,
  totalsOf,
} from './group-progress.ts';
import { LagHistory, type LagSeries, UNKNOWN_RATES } from './lag-history.ts';
import { type MeterPorts, measureLag } from './lag-meter.ts';
import { NextRecords } from './next-records.ts';
import type { LagPorts, PositionObserver } from './ports.ts';
import { type RisingLag, risingLagOf } from './rising-lag.ts';
import { SeenRecords } from './seen-records.ts';
import { SAMPLE_MS, ticksBetween } from './series.ts';
import { TopicTraffic } from './topic-traffic.ts';

/** Together, they take about 25 MB. Beyond them, groups without members are the first to have no history. */
const MAX_HISTORIES = 2000;
const MAX_PARTITIONS = 20_000;
/** Partitions that are behind have an hour of their own, in up to 12 MB. Further ones are judged only with their topic. */
const MAX_PARTITION_SERIES = 2000;
const MAX_LEFT_TOPICS = 20_000;
/** While sampling is held up for longer, the rates are unknown. */
const MAX_MISSED_TICKS = 3;
const LOSS_CHECK_MS = 1000;

type DescribedGroup = Decoded<(typeof DESCRIBE_LAG)[1]>['groups'][number];

type DescribedTopic = DescribedGroup['topics'][number];

type DescribeOptions = Parameters<BrokerContext['lag']['describe']>[1];

interface SampledGroup {
  readonly wasJoined: boolean;
  /** By topic ID. */
  readonly histories: ReadonlyMap<string, LagHistory>;
}

/**
 * Owns the lag of the groups that this broker coordinates (ADR 0391). Lag and age are measured whenever they are read.
 * Rates, history and trends come from the same measurement, repeated every ten seconds.
 */
export class LagMonitor {
  readonly nextRecords: NextRecords;
  readonly traffic: TopicTraffic;
  readonly seenRecords: SeenRecords;
  readonly #ports: MeterPorts;
  #observer: PositionObserver | undefined;
  /** By group ID. A group that loses its members has not returned to these topics. */
  readonly #leftTopics = new LRUCache<string, LeftTopics>({
    maxSize: MAX_LEFT_TOPICS,
    sizeCalculation: ({ size }) => size,
  });
  #groups = new Map<string, SampledGroup>();
  /** The groups whose offsets were reset since the current or last sample began. */
  readonly #altered = new Set<string>();
  #rising: readonly RisingLag[] = [];
  #usage = { histories: 0, partitions: 0 };
  #sampledTick = 0;
  #isSampling = false;
  #timer: Timer | undefined;

  constructor(ports: LagPorts) {
    this.nextRecords = new NextRecords(ports);
    this.traffic = new TopicTraffic(ports);
    this.seenRecords = new SeenRecords(ports.image);
    const observe: PositionObserver = async (queries) => (await this.#observer?.(queries)) ?? [];
    this.#ports = { ...ports, nextRecords: this.nextRecords, seenRecords: this.seenRecords, observe };
    ports.limits.watch('lag-histories', () => ({ used: this.#usage.histories, max: MAX_HISTORIES }));
    ports.limits.watch('lag-partitions', () => ({ used: this.#usage.partitions, max: MAX_PARTITIONS }));
  }

  /** Without an observer, a group's position is unknown until it commits. */
  observeWith(observer: PositionObserver): void {
    this.#observer = observer;
  }

  start(): void {
    const { clock, logger } = this.#ports;
    const sample = (): void => {
      this.start();
      const tick = this.#tick();
      Promise.all([this.traffic.sample(tick), this.#sampleGroups(tick)]).catch((err) => {
        // A coordinator that is loading or stopping misses a sample.
        if (!(err instanceof KafkaError)) logger.error({ err }, 'failed to sample consumer lag');
      });
    };
    this.#timer = clock.after((this.#tick() + 1) * SAMPLE_MS - clock.now(), sample, 'upkeep');
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** The nearest tick, because timers can fire early or late. */
  #tick(): number {
    return Math.round(this.#ports.clock.now() / SAMPLE_MS);
  }

  /** Measures the current lag. Omits the groups that do not exist, or that another broker coordinates. */
  async measure(groupIds: readonly string[]): Promise<GroupProgress[]> {
    return this.#measure(await Array.fromAsync(this.#positionsOf(groupIds)));
  }

  async #measure(groups: GroupProgress[]): Promise<GroupProgress[]> {
    await measureLag(this.#ports, groups);
    for (const group of groups) {
      if (group.topics.some(({ isLeftOver }) => isLeftOver)) this.#leftTopics.set(group.groupId, leftTopicsOf(group));
      else this.#leftTopics.delete(group.groupId);
    }
    return groups;
  }

  /** Whether a group's offsets in a topic were left over when it was last measured. */
  isLeftOver(groupId: string, topic: string): boolean {
    return this.#leftTopics.peek(groupId)?.has(this.#ports.image().topicsByName.get(topic)?.id ?? '') ?? false;
  }

  async *#positionsOf(groupIds: readonly string[]): AsyncGenerator<GroupProgress> {
    const slices = this.#ports.timeBudget.slices().begin();
    const { groups, clock } = this.#ports;
    const deadlineMs = clock.monotonic() + LOSS_CHECK_MS;
    for (const groupId of groupIds) {
      if (slices.isOver) await slices.pause();
      let positions = await groups.positions(groupId).catch(unlessMoved);
      if (positions?.mayBeLost) {
        // After a loss of records, the group will continue from a lower offset. A check fails while a leader is down.
        const checking = groups.fetchOffsets(groupId, null).then((offsets) => groups.checkOffsets(groupId, offsets));
        await waitAtMost(clock, deadlineMs - clock.monotonic(), Promise.allSettled([checking]));
        positions = await groups.positions(groupId).catch(unlessMoved);
      }
      if (positions !== undefined) yield progressFrom(positions, this.#leftTopics.peek(groupId), clock.now());
    }
  }

  /** Like `measure`, but adds the rates. */
  async describe(groupIds: readonly string[], options: DescribeOptions): Promise<DescribedGroup[]> {
    const measured = await this.measure(groupIds);
    const slices = this.#ports.timeBudget.slices().begin();
    const described: DescribedGroup[] = [];
    for (const group of measured) {
      if (slices.isOver) await slices.pause();
      described.push(this.#describe(group, options));
    }
    return described;
  }

  #describe({ groupId, topics: all }: GroupProgress, options: DescribeOptions): DescribedGroup {
    const { isVisible, withPartitions, withHistory } = options;
    const topics = all.filter(({ topic }) => isVisible(topic));
    const histories = this.#isCurrent(groupId) ? this.#groups.get(groupId)?.histories : undefined;
    const described = topics.map((each) => describeTopic(each, histories?.get(each.topicId), withPartitions));
    const series = withHistory ? topics.flatMap(({ topicId }) => histories?.get(topicId)?.series ?? []) : [];
    return { groupId, topics: described, history: summed(series) };
  }

  /** Omits the topics that have been deleted since the last sample, as by the reset of a test broker. */
  rising(): RisingLag[] {
    const { topicsById } = this.#ports.image();
    return this.#rising.filter(({ groupId, topicId }) => this.#isCurrent(groupId) && topicsById.has(topicId));
  }

  /**
   * Restarts a group's history, because someone other than its members has changed its offsets. Consumers that assign
   * their own partitions commit in the same way, but they never join their group.
   */
  offsetsAltered(groupId: string): void {
    if (this.#groups.get(groupId)?.wasJoined) this.#altered.add(groupId);
  }

  #isCurrent(groupId: string): boolean {
    return !this.#altered.has(groupId) && this.#tick() - this.#sampledTick <= MAX_MISSED_TICKS;
  }

  async #sampleGroups(tick: number): Promise<void> {
    const isIdle = this.#groups.size === 0 && this.#ports.groups.usage('groups').used === 0;
    if (isIdle || this.#isSampling) return;
    this.#isSampling = true;
    try {
      for (const groupId of this.#altered) this.#groups.delete(groupId);
      this.#rising = this.#rising.filter(({ groupId }) => !this.#altered.has(groupId));
      this.#altered.clear();
      const monotonicMs = this.#ports.clock.monotonic();
      await this.#record(tick, monotonicMs, await this.#measure(await this.#positionsWithinLimits()));
    } finally {
      this.#isSampling = false;
    }
  }

  async #positionsWithinLimits(): Promise<GroupProgress[]> {
    const listed = await this.#ports.groups.list();
    const { active = [], empty = [] } = Object.groupBy(listed, (each) =>
      each.groupState === 'Empty' ? 'empty' : 'active',
    );
    // Groups without topics take no history, so read some more than can have one.
    const groupIds = [...active, ...empty].slice(0, 2 * MAX_HISTORIES).map(({ groupId }) => groupId);

    const selected: GroupProgress[] = [];
    let usage = { histories: 0, partitions: 0 };
    for await (const group of this.#positionsOf(groupIds)) {
      const histories = usage.histories + group.topics.length;
      const partitions = group.topics.reduce((sum, topic) => sum + topic.partitions.length, usage.partitions);
      if (histories > MAX_HISTORIES || partitions > MAX_PARTITIONS) continue;
      usage = { histories, partitions };
      selected.push(group);
    }
    this.#usage = usage;
    return selected;
  }

  async #record(tick: number, monotonicMs: number, measured: readonly GroupProgress[]): Promise<void> {
    const slices = this.#ports.timeBudget.slices().begin();
    const groups = new Map<string, SampledGroup>();
    const rising: RisingLag[] = [];
    const budget = { left: MAX_PARTITION_SERIES };
    for (const { histories } of this.#groups.values()) {
      for (const { behind } of histories.values()) budget.left -= behind.size;
    }

    for (const group of measured) {
      if (slices.isOver) await slices.pause();
      const { groupId, wasJoined } = group;
      const histories = new Map<string, LagHistory>();
      for (const topic of readTopics(group)) {
        const earlier = this.#groups.get(groupId)?.histories.get(topic.topicId);
        const history = earlier === undefined || earlier.isRewoundBy(topic) ? new LagHistory() : earlier;
        history.add(tick, monotonicMs, topic, budget);
        histories.set(topic.topicId, history);

        const rise = risingLagOf(group, topic, history);
        if (rise !== undefined) rising.push(rise);
      }
      groups.set(groupId, { wasJoined, histories });
    }
    this.#groups = groups;
    this.#rising = rising;
    this.#sampledTick = tick;
  }
}

function describeTopic(
  progress: TopicProgress,
  sampled: LagHistory | undefined,
  withPartitions: boolean,
): DescribedTopic {
  const { topic, isLeftOver } = progress;
  const history = isLeftOver ? undefined : sampled;
  const outlooks: Outlook[] =
    history?.outlooks(progress) ?? progress.partitions.map(({ lag }) => outlookFromRates({ lag, ...UNKNOWN_RATES }));
  const partitions = (withPartitions ? progress.partitions : []).map((each) => {
    const rates = history?.ratesOf(each.partition) ?? UNKNOWN_RATES;
    return { ...each, ...rates, ...outlooks[each.partition]! };
  });

  const outlook = worstOutlook(outlooks.filter((_, at) => progress.partitions[at]!.isRead));
  return { topic, isLeftOver, ...totalsOf(progress), ...(history?.rates() ?? UNKNOWN_RATES), ...outlook, partitions };
}

function unlessMoved(failure: unknown): undefined {
  if (toCoordinatorError(failure) !== 'NOT_COORDINATOR') throw failure;
}

/** Combines the histories of a group's topics. A topic counts from its first sample. */
function summed(all: readonly LagSeries[]): DescribedGroup['history'] {
  const firstTick = Math.min(...all.map((each) => each.firstTick));
  const lastTick = Math.min(...all.map((each) => each.lastTick));
  return (all.length === 0 ? [] : ticksBetween(firstTick, lastTick)).map((tick) => {
    const sample = { timeMs: tick * SAMPLE_MS, lag: 0, ageMs: 0, inPerSecond: 0, outPerSecond: 0 };
    for (const series of all) {
      if (tick < series.firstTick) continue;
      sample.lag += Math.max(0, series.get('lag', tick));
      sample.ageMs = Math.max(sample.ageMs, series.get('ageMs', tick));
      sample.inPerSecond += series.get('inPerSecond', tick);
      sample.outPerSecond += series.get('outPerSecond', tick);
    }
    return sample;
  });
}
