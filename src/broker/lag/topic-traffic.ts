import type { DESCRIBE_TRAFFIC } from '../../../protocol/samsa/schema/describe-traffic.ts';
import type { Encodable } from '../../../protocol/schema/table.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { TotalTraffic, Traffic } from '../replication/traffic.ts';
import type { LagPorts } from './ports.ts';
import { SAMPLE_MS, SAMPLES_PER_HOUR, SAMPLES_PER_MINUTE, Series, ticksBetween } from './series.ts';

const MAX_TOPICS = 2000;
const FIGURES = ['messagesIn', 'bytesIn', 'bytesOut'] as const;
const NONE: TotalTraffic = { messagesIn: 0, bytesIn: 0, bytesOut: 0 };

interface History {
  readonly series: Series<keyof TotalTraffic>;
  activeTick: number;
}

/** The last hour of this broker's traffic in each topic. A topic without traffic takes no memory. */
export class TopicTraffic {
  readonly #ports: LagPorts;
  /** By topic ID. */
  readonly #histories = new Map<string, History>();
  /** The counters of each partition at the previous sample, unless they were zero. */
  readonly #counted = new WeakMap<Traffic, TotalTraffic>();
  /** The IDs of the topics that had traffic in the last sample, but exceed the limit. */
  readonly #untracked = new Set<string>();
  #countedBytes = 0;
  #sampledMs: number;
  #firstTick = Number.POSITIVE_INFINITY;
  #lastTick = 0;

  constructor(ports: LagPorts) {
    this.#ports = ports;
    this.#sampledMs = ports.clock.monotonic();
    ports.limits.watch('topic-histories', () => ({ used: this.#histories.size, max: MAX_TOPICS }));
  }

  async sample(tick: number): Promise<void> {
    const nowMs = this.#ports.clock.monotonic();
    const seconds = Math.max(nowMs - this.#sampledMs, 1) / 1000;
    this.#sampledMs = nowMs;
    const added = await this.#countAdded();

    this.#untracked.clear();
    for (const topicId of added.keys()) {
      const history = this.#histories.get(topicId);
      if (history !== undefined) history.activeTick = tick;
      else if (this.#histories.size >= MAX_TOPICS) this.#untracked.add(topicId);
      else this.#histories.set(topicId, { series: new Series(FIGURES), activeTick: tick });
    }

    for (const [topicId, { series, activeTick }] of this.#histories) {
      const { messagesIn, bytesIn, bytesOut } = added.get(topicId) ?? NONE;
      series.add(tick, { messagesIn: messagesIn / seconds, bytesIn: bytesIn / seconds, bytesOut: bytesOut / seconds });
      const isOver = tick - activeTick >= SAMPLES_PER_HOUR || !this.#ports.image().topicsById.has(topicId);
      if (isOver) this.#histories.delete(topicId);
    }
    this.#firstTick = Math.min(this.#firstTick, tick);
    this.#lastTick = tick;
  }

  /** The traffic since the previous sample, by topic ID. */
  async #countAdded(): Promise<Map<string, TotalTraffic>> {
    const { replicas, timeBudget } = this.#ports;
    const added = new Map<string, TotalTraffic>();
    const totalBytes = replicas.totalTraffic.bytesIn + replicas.totalTraffic.bytesOut;
    if (totalBytes === this.#countedBytes) return added;
    this.#countedBytes = totalBytes;

    const slices = timeBudget.slices().begin();
    for (const { topicId, traffic } of replicas.all()) {
      const before = this.#counted.get(traffic) ?? NONE;
      const { messagesIn, bytesIn, bytesOut } = traffic;
      if (bytesIn === before.bytesIn && bytesOut === before.bytesOut) continue;
      const sum = getOrInsert(added, topicId, () => ({ ...NONE }));
      for (const name of FIGURES) sum[name] += traffic[name] - before[name];
      this.#counted.set(traffic, { messagesIn, bytesIn, bytesOut });
      if (slices.isOver) await slices.pause();
    }
    return added;
  }

  /** @param topic null for the current rates of all visible topics */
  describe(topic: string | null, isVisible: (topic: string) => boolean): Encodable<(typeof DESCRIBE_TRAFFIC)[1]> {
    const { topicsById, topicsByName } = this.#ports.image();
    if (topic !== null) {
      const topicId = topicsByName.get(topic)?.id ?? '';
      const history = ticksBetween(this.#firstTick, this.#lastTick).map((tick) => {
        const [messagesIn, bytesIn, bytesOut] = FIGURES.map((name) => this.#valueAt(topicId, name, tick));
        return { timeMs: tick * SAMPLE_MS, messagesIn, bytesIn, bytesOut };
      });
      return { history };
    }

    const minute = ticksBetween(Math.max(this.#firstTick, this.#lastTick - SAMPLES_PER_MINUTE + 1), this.#lastTick);
    const topics = [...this.#histories.keys(), ...this.#untracked].flatMap((topicId) => {
      const name = topicsById.get(topicId)?.name;
      if (name === undefined || !isVisible(name)) return [];
      const sum = minute.reduce((total, tick) => total + this.#valueAt(topicId, 'messagesIn', tick), 0);
      return { topic: name, messagesIn: sum / minute.length };
    });
    return { topics };
  }

  #valueAt(topicId: string, name: keyof TotalTraffic, tick: number): number {
    const series = this.#histories.get(topicId)?.series;
    if (this.#untracked.has(topicId)) return Number.NaN;
    return series === undefined || tick < series.firstTick ? 0 : series.get(name, tick);
  }
}
