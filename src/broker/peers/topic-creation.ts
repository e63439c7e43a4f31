import { type ErrorName, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { invalidTopicName } from '../../../protocol/topic-name.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { Coordinators, CoordinatorTopic } from '../coordinator/coordinators.ts';
import type { AutoCreation, TopicCreation as TopicCreationPort } from '../handlers/context.ts';
import type { CreatableTopic } from '../metadata/controller-requests.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { ControllerChannel } from './controller-channel.ts';
import { DeletedTopics } from './deleted-topics.ts';

export interface TopicCreationOptions {
  readonly controller: Pick<ControllerChannel, 'createTopic'>;
  readonly image: () => MetadataImage;
  /** Resolves when this broker has applied metadata for which `isAwaited` returns true. */
  readonly applied: (isAwaited: (image: MetadataImage) => boolean) => Promise<void>;
  readonly coordinators: Pick<Coordinators, 'ofTopic' | 'loaded'>;
  /** The internal topics that do not belong to a coordinator. */
  readonly otherTopics?: readonly CoordinatorTopic[];
  readonly logger: Logger;
  readonly clock: Clock;
}

const KNOWN_WITHIN_MS = 5_000;
/**
 * How long a client's request waits for its coordinator partition to load. A small partition takes less time than the
 * client's backoff after COORDINATOR_LOAD_IN_PROGRESS, but a large one can take longer than its request timeout.
 */
const LOADED_WITHIN_MS = 500;
/**
 * The maximum number of topics that are created concurrently. It is limited because each creation uses event loop time.
 */
const MAX_CONCURRENT_CREATIONS = 16;

/** Returns advice on how to fix the given topic creation error. */
function adviceFor(error: ErrorName, prefix: string | undefined): string {
  switch (error) {
    case 'INVALID_REPLICATION_FACTOR':
      return `Lower ${prefix ?? 'default'}.replication.factor to the number of brokers, or start more brokers.`;
    case 'POLICY_VIOLATION':
      return `Lower ${prefix === undefined ? '' : `${prefix}.`}num.partitions.`;
    case 'INVALID_CONFIG':
      return prefix === undefined
        ? 'Correct the broker default for that topic config.'
        : `Correct ${prefix}.segment.bytes.`;
    default:
      return '';
  }
}

/** Auto-creates the topics that clients refer to, and internal topics on first use. */
export class TopicCreation implements TopicCreationPort {
  readonly deleted: DeletedTopics;
  readonly #options: TopicCreationOptions;
  /**
   * The topic creations in progress, keyed by topic name. Clients that ask for the same topic concurrently wait for the
   * same creation.
   */
  readonly #inFlight = new Map<string, Promise<AutoCreation>>();

  readonly #warnings: RepeatedWarnings;

  constructor(options: TopicCreationOptions) {
    this.#options = options;
    this.#warnings = new RepeatedWarnings(options.clock);
    // A refusal is logged, so this rejects only if the broker stops or its metadata log fails.
    this.deleted = new DeletedTopics(options.clock, (name) => void this.#create(name).catch(() => {}));
  }

  isValidName(name: string): boolean {
    return invalidTopicName(name) === undefined;
  }

  async createMissing(names: readonly string[]): Promise<AutoCreation[]> {
    const created: AutoCreation[] = [];
    await inParallel([...new Set(names)], MAX_CONCURRENT_CREATIONS, async (name) => {
      created.push(await this.#create(name));
    });
    return created;
  }

  async ensureInternal(name: string, key?: string): Promise<void> {
    const isNew = !this.#options.image().topicsByName.has(name);
    if (isNew) {
      const { error } = await this.#create(name);
      if (error !== null) {
        throw new KafkaError('COORDINATOR_NOT_AVAILABLE', `${name}: ${error.message}`, { cause: error });
      }
    }
    // Wait until this broker has applied the current image. A new topic or leader appears in the image before the
    // broker has opened the logs and started the coordinators for it.
    const { offset, topicsByName } = this.#options.image();
    await this.#applied((image) => image.offset >= offset || image.topicsByName.get(name) === topicsByName.get(name));
    if (key === undefined) return;
    const { clock, coordinators } = this.#options;
    await waitAtMost(clock, isNew ? KNOWN_WITHIN_MS : LOADED_WITHIN_MS, coordinators.loaded(name, key));
  }

  /** Creates a topic with these configs, unless it exists. Rejects with the controller's `KafkaError`. */
  async createWith(name: string, configs: CreatableTopic['configs']): Promise<void> {
    const { error } = await this.#create(name, configs);
    if (error !== null) throw error;
  }

  #create(name: string, configs: CreatableTopic['configs'] = []): Promise<AutoCreation> {
    return getOrInsert(this.#inFlight, name, () =>
      this.#createOne(this.#settings(name, configs)).finally(() => this.#inFlight.delete(name)),
    );
  }

  async #createOne(topic: CreatableTopic): Promise<AutoCreation> {
    const { name } = topic;
    // The controller may reject the whole request, rather than return an error for the topic.
    const error = await this.#options.controller.createTopic(topic).catch(toKafkaError);
    if (error === null) this.#options.logger.info({ topic: name }, `automatically created the topic ${name}`);
    // Another broker or client may have created the topic concurrently, which counts as success.
    if (error === null || error.error === 'TOPIC_ALREADY_EXISTS') {
      // A remote controller may respond before this broker has seen the topic.
      await this.#applied(({ topicsByName }) => topicsByName.has(name));
      return { name, error: null };
    }
    this.#warn(name, error);
    return { name, error };
  }

  /**
   * Waits until matching metadata has been applied. The wait has a timeout, because the topic may be deleted before
   * this broker sees it.
   */
  #applied(isAwaited: (image: MetadataImage) => boolean): Promise<void> {
    const { clock, applied } = this.#options;
    return waitAtMost(clock, KNOWN_WITHIN_MS, applied(isAwaited));
  }

  /**
   * Logs a failed topic creation. Clients retry indefinitely and many of them never show the error, so the broker log
   * may be the only place to find it.
   */
  #warn(name: string, { error, message }: KafkaError): void {
    const internal = this.#internal(name);
    this.#warnings.warn(`${internal?.name} ${error}`, (leftOut) => {
      const consequence = internal === undefined ? '' : `, and ${internal.users} are waiting for it`;
      this.#options.logger.warn(
        { topic: name, error, leftOut },
        `the topic ${name} cannot be created${consequence}: ${message} ${adviceFor(error, internal?.configPrefix)}`.trimEnd(),
      );
    });
  }

  #internal(name: string): CoordinatorTopic | undefined {
    const { coordinators, otherTopics = [] } = this.#options;
    return coordinators.ofTopic(name)?.topic ?? otherTopics.find((topic) => topic.name === name);
  }

  #settings(name: string, wanted: CreatableTopic['configs']): CreatableTopic {
    const internal = this.#internal(name);
    if (internal === undefined) {
      return { name, numPartitions: -1, replicationFactor: -1, assignments: [], configs: wanted };
    }
    const { numPartitions, configs } = internal;
    return { name, numPartitions, replicationFactor: this.#replicationOf(internal), assignments: [], configs };
  }

  #replicationOf({ replicationFactor, isReplicationSet }: CoordinatorTopic): number {
    if (isReplicationSet) return replicationFactor;
    const live = [...this.#options.image().brokers.values()].filter(({ fenced }) => !fenced).length;
    return Math.min(replicationFactor, Math.max(1, live));
  }
}
