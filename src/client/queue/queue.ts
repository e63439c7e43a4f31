import { KafkaError } from '../../../protocol/errors.ts';
import { nextIteration, waitAtMost } from '../../common/async/sleep.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import { rejectUnknown } from '../../common/text/refuse-unknown.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import type { Message } from '../messages.ts';
import { type Delayed, type ProducedMessage, produceMessages } from '../produce/produced-message.ts';
import { Sender } from '../produce/sender.ts';
import { cancelScheduled } from '../samsa/scheduling.ts';
import { type DeadLetterOptions, listDeadLetters, resolveDeadLetters } from '../share/dead-letters.ts';
import { type JobCounts, jobCounts } from '../share/job-counts.ts';
import { CONFIG_OF, declareQueue, type QueueSettings } from '../share/queue-settings.ts';
import { explained } from './explain.ts';
import { type DeadLetter, toDeadLetter } from './queue-message.ts';
import { type CloseOptions, type Handler, Worker, type WorkerOptions } from './worker.ts';

/** How long `close` waits for the brokers to store that a new queue exists. */
const DECLARATION_MS = 5000;

/**
 * The topics and settings of a queue.
 * @example queue('emails', { topics: ['orders', 'refunds'], startAt: 'latest' });
 */
export interface QueueOptions extends QueueSettings {
  /** The topics that the queue consumes. Default: the topic with the same name as the queue. */
  readonly topics?: readonly string[] | undefined;
}

/**
 * Options of `Queue.send`.
 * @example await emails.send({ value: 'tea' }, { topic: 'orders' });
 */
export interface SendOptions {
  /** The topic to send to. Required if the queue has more than one topic. */
  readonly topic?: string | undefined;
}

/**
 * Options of `Queue.add`.
 * @example await emails.add({ to: 'ada@example.com' }, { key: 'ada' });
 */
export type AddOptions = SendOptions & Pick<Message, 'key' | 'headers' | 'delayMs' | 'at'>;

export interface QueueParts {
  /**
   * A cluster client that has not connected yet. The queue takes ownership of it, and closes it when the queue is
   * closed.
   */
  readonly cluster: Cluster;
  /** Names of additional options that the caller has already handled. */
  readonly ownOptions: readonly string[];
  readonly onClosed?: () => void;
}

/**
 * A share group and its topics. It connects when it is first used. `T` is the type of the values for `add` and
 * `message.json()`.
 * @example await emails.add({ to: 'ada@example.com' });
 */
export class Queue<T = unknown> implements AsyncDisposable {
  /** The share group ID. */
  readonly name: string;
  readonly topics: readonly string[];
  readonly #parts: QueueParts;
  readonly #settings: QueueSettings;
  readonly #workers = new Set<Worker<T>>();
  #sender: Sender | undefined;
  #declared: Promise<void> | undefined;
  #closed: Promise<void> | undefined;
  #isEnded = false;
  readonly [Symbol.asyncDispose] = (): Promise<void> => this.close();

  /** @internal Use `queue()` or `broker.queue()`. Throws a `TypeError` for invalid options. */
  constructor(name: string, options: QueueOptions, parts: QueueParts) {
    if (typeof name !== 'string' || name.trim() === '') {
      throw codedError('INVALID_ARGUMENT', "a queue needs a name: queue('emails')");
    }
    rejectUnknown('a queue', options, ['topics', ...Object.keys(CONFIG_OF), ...parts.ownOptions]);
    const { topics = [name], ...settings } = options;
    if (!Array.isArray(topics) || topics.length === 0 || topics.some((topic) => typeof topic !== 'string')) {
      throw codedError('INVALID_ARGUMENT', "topics must be a non-empty array of names: topics: ['orders']");
    }
    this.name = name;
    this.topics = [...new Set(topics)];
    this.#settings = settings;
    this.#parts = parts;
  }

  /**
   * Starts a worker, which keeps the process alive until it is closed. A queue can have any number of workers across
   * processes.
   */
  process(handler: Handler<T>, options: WorkerOptions = {}): Worker<T> {
    if (this.#closed !== undefined) throw this.#closedError();
    const consumer = { groupId: this.name, topics: this.topics, settings: this.#settings, createsTopics: true };
    const worker = new Worker({ cluster: this.#parts.cluster, consumer }, handler, options);
    this.#workers.add(worker);
    worker.once('closed', () => this.#workers.delete(worker));
    return worker;
  }

  /** Sends a value as JSON. See `send`. */
  add(value: T, options: AddOptions & Delayed): Promise<Required<ProducedMessage>>;
  add(value: T, options?: AddOptions): Promise<ProducedMessage>;
  async add(value: T, options: AddOptions = {}): Promise<ProducedMessage> {
    rejectUnknown('add', options, ['topic', 'key', 'headers', 'delayMs', 'at']);
    const { topic, ...message } = options;
    const json: string | undefined = JSON.stringify(value, throwOnDataLoss);
    if (json === undefined) {
      throw codedError('INVALID_MESSAGE', `add needs a value that JSON can represent, not ${typeof value}`);
    }
    return this.send({ ...message, value: json }, { topic });
  }

  /**
   * Writes one or more messages to the queue's topic, and resolves when all in-sync replicas have them. Retries are
   * idempotent. Rejects with a `KafkaError` if any message fails; the rest may still be written. The connection stays
   * open until `close`.
   */
  send(message: Message & Delayed, options?: SendOptions): Promise<Required<ProducedMessage>>;
  send(message: Message, options?: SendOptions): Promise<ProducedMessage>;
  send(messages: readonly Message[], options?: SendOptions): Promise<ProducedMessage[]>;
  async send(
    given: Message | readonly Message[],
    options: SendOptions = {},
  ): Promise<ProducedMessage | ProducedMessage[]> {
    rejectUnknown('send', options, ['topic']);
    if (this.#isEnded) throw this.#closedError();
    const { topic = this.topics.length === 1 ? this.topics[0] : undefined } = options;
    if (topic === undefined || !this.topics.includes(topic)) {
      throw codedError(
        'INVALID_ARGUMENT',
        `set the topic option to a topic of queue ${this.name}: ${this.topics.join(' or ')}`,
      );
    }
    const produced = await this.#using(() => produceMessages(given, (messages) => this.#send(topic, messages)));
    this.#declared ??= this.#declare();
    return produced;
  }

  readonly #send: Sender['send'] = (topic, messages) => {
    this.#sender ??= new Sender(this.#parts.cluster);
    return this.#sender.send(topic, messages);
  };

  /**
   * Tells the brokers that the topic holds jobs, in case no worker has ever started. They take a queue without offsets
   * for a reader of the topic with its name. A producer needs no permission on the group, so failures are not reported.
   */
  async #declare(): Promise<void> {
    if (this.#workers.size > 0 || !this.topics.includes(this.name)) return;
    await declareQueue(this.#parts.cluster, this.name, this.#settings).catch((failure: unknown) => {
      if (isTransientFailure(failure)) this.#declared = undefined;
    });
  }

  /**
   * Cancels a delayed message by the `id` that `add` or `send` returned. Resolves with true if it will never be
   * delivered, and with false if it was already delivered or cancelled.
   */
  cancel(id: string): Promise<boolean> {
    return this.#using((cluster) => cancelScheduled(cluster, id, this.#send));
  }

  /** Counts the waiting, active, delayed and dead messages. */
  counts(): Promise<JobCounts> {
    return this.#using((cluster) => jobCounts(cluster, this.name, this.topics, this.#settings.startAt));
  }

  /** Lists the dead letters that have not been retried or discarded. Within each partition, the oldest comes first. */
  async deadLetters(options: DeadLetterOptions = {}): Promise<DeadLetter<T>[]> {
    rejectUnknown('deadLetters', options, ['limit', 'after']);
    const { limit = 1 } = options;
    if (!Number.isInteger(limit) || limit < 1) {
      throw codedError('OUT_OF_RANGE', `limit must be a positive integer, not ${limit}`);
    }
    return (await this.#using((cluster) => listDeadLetters(cluster, this.name, options))).map(toDeadLetter<T>);
  }

  /**
   * Redelivers dead letters to this queue only, and resolves with how many it retried. Safe to repeat. Rejects with
   * RESOURCE_NOT_FOUND, after retrying the rest, if a letter was refused or lacked the original's headers.
   * @param ids one ID, an array of IDs, or `'all'`
   */
  retryDeadLetters(ids: string | readonly string[]): Promise<number> {
    return this.#resolve('retry', ids);
  }

  /** Discards dead letters without redelivering them. Otherwise it behaves like `retryDeadLetters`. */
  discardDeadLetters(ids: string | readonly string[]): Promise<number> {
    return this.#resolve('discard', ids);
  }

  async #resolve(action: 'retry' | 'discard', ids: string | readonly string[]): Promise<number> {
    const selection = ids === 'all' ? ids : [ids].flat();
    const { count, warning } = await this.#using((cluster) =>
      resolveDeadLetters(cluster, this.name, action, selection),
    );
    // The result is only a number, so it cannot carry the warning.
    if (warning !== undefined) throw new KafkaError('RESOURCE_NOT_FOUND', `${warning}; ${count} retried`);
    return count;
  }

  async #using<R>(work: (cluster: Cluster) => Promise<R>): Promise<R> {
    if (this.#isEnded) throw this.#closedError();
    const { cluster } = this.#parts;
    try {
      return await work(cluster);
    } catch (failure) {
      throw explained(failure, cluster.config);
    }
  }

  /** Closes all workers with `Worker.close`, waits for in-flight sends, and disconnects. */
  close(options: CloseOptions = {}): Promise<void> {
    const workers = Promise.all([...this.#workers].map((worker) => worker.close(options)));
    this.#closed ??= this.#close(workers);
    if (options.force === true) this.#disconnect();
    return this.#closed;
  }

  async #close(workers: Promise<unknown>): Promise<void> {
    // Wait for the workers before refusing new sends, because running handlers may still send messages.
    await workers;
    this.#isEnded = true;
    await this.#sender?.idle();
    // The last send may have yet to start its declaration.
    await nextIteration(this.#parts.cluster.ports.clock);
    await waitAtMost(this.#parts.cluster.ports.clock, DECLARATION_MS, this.#declared);
    this.#disconnect();
    this.#parts.onClosed?.();
  }

  #disconnect(): void {
    this.#isEnded = true;
    this.#parts.cluster.close();
  }

  #closedError(): Error {
    return codedError('CLOSED', `queue ${this.name} is closed`);
  }
}

/**
 * A replacer function for `JSON.stringify`. It throws for values that would otherwise be silently serialized as null or
 * `{}`, which would lose data.
 */
function throwOnDataLoss(this: Readonly<Record<string, unknown>>, key: string, value: unknown): unknown {
  // Check the original property too, because `value` is the result of `toJSON`, which returns null for an invalid date.
  const isInvalidDate = value === null && this[key] instanceof Date;
  const isCollection = value instanceof Map || value instanceof Set;
  if (!isInvalidDate && !isCollection && (typeof value !== 'number' || Number.isFinite(value))) return value;
  const what = isCollection ? `a ${value.constructor.name}` : String(this[key]);
  throw codedError(
    'INVALID_MESSAGE',
    `add needs a value that JSON can represent, not ${what}${key === '' ? '' : ` in ${key}`}`,
  );
}
