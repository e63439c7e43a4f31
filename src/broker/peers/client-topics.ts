import { LRUCache } from 'lru-cache';
import { ErrorCode, errorName, toKafkaError } from '../../../protocol/errors.ts';
import { CREATE_TOPICS } from '../../../protocol/schema/19-create-topics.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { ClientTopicCreation, FailedCreation } from '../handlers/context.ts';
import { contextWithin, poolClientOf, type RequestContext } from '../handlers/request-context.ts';
import type { CreatableTopic } from '../metadata/controller-requests.ts';
import type { ControllerChannel } from './controller-channel.ts';

/** The CreateTopics version to send. Every KRaft controller supports it. */
const VERSION = 7;
const TIMEOUT_MS = 30_000;
/** How many requests of one client may be in flight. Its further topics are left to later heartbeats. */
const MAX_REQUESTS = 8;
const MAX_FAILURES_BYTES = 8 * 1024 * 1024;
/** The estimated size of a cached failure, excluding its strings. */
const FAILURE_BYTES = 200;

/**
 * Creates the internal topics of streams groups in the background, using the client's principal. Every member heartbeat
 * can trigger a creation, so at most one request per topic is in flight at a time, and recent failures are cached
 * instead of retried.
 */
export class ClientTopics implements ClientTopicCreation {
  readonly #controller: Pick<ControllerChannel, 'forward'>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #warnings: RepeatedWarnings;
  readonly #inFlight = new Set<string>();
  /** The number of requests in flight, by client. */
  readonly #requests = new Map<string, number>();
  /** Recent creation failures, by topic name. */
  readonly #failures = new LRUCache<string, FailedCreation & { readonly untilMs: number }>({
    maxSize: MAX_FAILURES_BYTES,
    sizeCalculation: ({ name, message }) => FAILURE_BYTES + 2 * (name.length + message.length),
  });

  constructor(controller: Pick<ControllerChannel, 'forward'>, clock: Clock, logger: Logger) {
    this.#controller = controller;
    this.#clock = clock;
    this.#logger = logger;
    this.#warnings = new RepeatedWarnings(clock);
  }

  create(topics: readonly CreatableTopic[], context: RequestContext, retryAfterMs: number): FailedCreation[] {
    const nowMs = this.#clock.monotonic();
    const failureOf = ({ name }: CreatableTopic) => {
      const failure = this.#failures.get(name);
      return failure !== undefined && nowMs < failure.untilMs ? failure : undefined;
    };
    const due = topics.filter((topic) => failureOf(topic) === undefined && !this.#inFlight.has(topic.name));
    if (due.length > 0) void this.#createAll(due, context, retryAfterMs);
    return topics.flatMap((topic) => failureOf(topic) ?? []);
  }

  async #createAll(topics: readonly CreatableTopic[], context: RequestContext, retryAfterMs: number): Promise<void> {
    const client = poolClientOf(context);
    const earlier = this.#requests.get(client) ?? 0;
    if (earlier >= MAX_REQUESTS) return;
    this.#requests.set(client, earlier + 1);
    for (const { name } of topics) this.#inFlight.add(name);
    const failures = await this.#send(topics, context);
    const others = this.#requests.get(client)! - 1;
    if (others === 0) this.#requests.delete(client);
    else this.#requests.set(client, others);
    for (const { name } of topics) {
      this.#inFlight.delete(name);
      this.#failures.delete(name);
    }
    const untilMs = this.#clock.monotonic() + retryAfterMs;
    for (const { name, message } of failures) {
      this.#failures.set(name, { name, message, untilMs });
      this.#warnings.warn('failed', (leftOut) =>
        this.#logger.warn(
          { topic: name, leftOut },
          `a streams group is waiting for a topic that cannot be created: ${message}`,
        ),
      );
    }
  }

  async #send(topics: readonly CreatableTopic[], context: RequestContext): Promise<FailedCreation[]> {
    try {
      const asClient = contextWithin(context, { apiVersion: VERSION });
      const response = await this.#controller.forward(CREATE_TOPICS, { topics, timeoutMs: TIMEOUT_MS }, asClient);
      return response.topics
        .filter(({ errorCode }) => errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS)
        .map(({ name, errorCode, errorMessage }) => ({ name, message: errorMessage || errorName(errorCode) }));
    } catch (failure) {
      return topics.map(({ name }) => ({ name, message: toKafkaError(failure).message }));
    }
  }
}
