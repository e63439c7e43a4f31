import { LRUCache } from 'lru-cache';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { MetadataImage, TopicChange } from '../metadata/image/image.ts';

const MAX_NAMES = 10_000;
/**
 * Longer than the gap between the two requests that librdkafka sends for one lookup, and shorter than kafkajs's first
 * backoff, which is at least 240 ms.
 */
const DELAY_MS = 200;

/**
 * Remembers deleted topics, so that a Metadata request auto-creates them as in Kafka: the response reports the topic as
 * unknown, and it appears a little later. Otherwise a client that polls until its topic is gone would wait forever,
 * because its own request creates the topic again (ADR 0016).
 */
export class DeletedTopics {
  readonly #clock: Clock;
  readonly #create: (name: string) => void;
  /** An entry has a timer once a client has asked for the topic. */
  readonly #names = new LRUCache<string, { creation?: Timer }>({
    maxSize: MAX_NAMES,
    sizeCalculation: () => 1,
    dispose: ({ creation }) => creation?.cancel(),
  });
  /** Unlike `#names`, this outlasts a reset and the topic's re-creation, as the topic's producers do. */
  readonly #everDeleted = new LRUCache<string, true>({ maxSize: MAX_NAMES, sizeCalculation: () => 1 });
  #beforeReset: MetadataImage['topicsById'] | undefined;

  constructor(clock: Clock, create: (name: string) => void) {
    this.#clock = clock;
    this.#create = create;
  }

  topicsChanged(changes: Iterable<TopicChange>, { topicsByName }: MetadataImage): void {
    for (const { before, after } of changes) {
      const { name, id } = (after ?? before)!;
      if (after === null) this.#everDeleted.set(name, true);
      if (topicsByName.has(name)) this.#names.delete(name);
      else if (!this.#beforeReset?.has(id)) this.#names.set(name, {});
    }
  }

  /** Whether a topic with this name has been deleted since the broker started, even if it exists again. */
  includes(name: string): boolean {
    return this.#everDeleted.has(name);
  }

  /** If the topic was deleted, schedules its creation and returns true. */
  createLater(name: string): boolean {
    const entry = this.#names.get(name);
    if (entry === undefined) return false;
    entry.creation ??= this.#clock.after(DELAY_MS, () => {
      this.#names.delete(name);
      this.#create(name);
    });
    return true;
  }

  /** After a reset, the broker behaves like a new one, so the removal of the topics in `image` does not count. */
  beforeReset(image: MetadataImage): void {
    this.clear();
    this.#beforeReset = image.topicsById;
  }

  /** Forgets all deletions, and cancels the scheduled creations. */
  clear(): void {
    this.#names.clear();
  }
}
