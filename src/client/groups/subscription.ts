import type { Cluster } from '../cluster.ts';
import { TOPIC_REFRESH_MS } from './group-leader.ts';

interface TopicPattern {
  matching(names: readonly string[]): Promise<readonly string[]>;
}

export type WantedTopics = readonly string[] | TopicPattern;

/** A group member's subscription. A pattern also matches topics that are created later. */
export class Subscription {
  readonly #cluster: Cluster;
  readonly #wanted: WantedTopics;
  #topics: readonly string[];
  #refreshedMs = Number.NEGATIVE_INFINITY;
  #look: Promise<void> | undefined;

  constructor(cluster: Cluster, wanted: WantedTopics) {
    this.#cluster = cluster;
    this.#wanted = wanted;
    this.#topics = 'matching' in wanted ? [] : wanted;
  }

  /**
   * Returns the subscribed topics. The same array instance is returned until they change. The list is refreshed
   * periodically rather than on every call, as in the Java consumer (`metadata.max.age.ms`).
   */
  async topics(): Promise<readonly string[]> {
    const wanted = this.#wanted;
    const nowMs = this.#cluster.ports.clock.monotonic();
    if (!('matching' in wanted) || nowMs - this.#refreshedMs < TOPIC_REFRESH_MS) return this.#topics;
    this.#look ??= this.#lookFor(wanted).finally(() => {
      this.#look = undefined;
    });
    await this.#look;
    return this.#topics;
  }

  async #lookFor(wanted: TopicPattern): Promise<void> {
    const { topics } = await this.#cluster.retrying(() => this.#cluster.metadata(null));
    const names = topics.flatMap(({ name, isInternal }) => (isInternal || name === null ? [] : [name]));
    const found = await wanted.matching(names);
    const before = new Set(this.#topics);
    if (found.length !== before.size || found.some((topic) => !before.has(topic))) this.#topics = found;
    this.#refreshedMs = this.#cluster.ports.clock.monotonic();
  }
}
