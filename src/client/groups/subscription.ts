import type { Cluster } from '../cluster.ts';
import { LOOK_MS } from './group-leader.ts';

interface TopicPattern {
  /** Returns the names that match. */
  matching(names: readonly string[]): Promise<readonly string[]>;
}

/** Topic names, or a pattern for them. */
export type WantedTopics = readonly string[] | TopicPattern;

/** The topics that a group member wants. With a pattern, also topics that are created later. */
export class Subscription {
  readonly #cluster: Cluster;
  readonly #wanted: WantedTopics;
  #topics: readonly string[];
  #lookedMs = Number.NEGATIVE_INFINITY;
  #look: Promise<void> | undefined;

  constructor(cluster: Cluster, wanted: WantedTopics) {
    this.#cluster = cluster;
    this.#wanted = wanted;
    this.#topics = 'matching' in wanted ? [] : wanted;
  }

  /**
   * Returns the same list object unless the topics have changed. Checks only from time to time, as a Java consumer does
   * (`metadata.max.age.ms`).
   */
  async topics(): Promise<readonly string[]> {
    const wanted = this.#wanted;
    const nowMs = this.#cluster.ports.clock.monotonic();
    if (!('matching' in wanted) || nowMs - this.#lookedMs < LOOK_MS) return this.#topics;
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
    this.#lookedMs = this.#cluster.ports.clock.monotonic();
  }
}
