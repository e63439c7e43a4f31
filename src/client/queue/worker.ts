import { EventEmitter } from 'node:events';
import { KafkaError } from '../../../protocol/errors.ts';
import { rejectUnknown } from '../../common/collections/refuse-unknown.ts';
import type { Timer } from '../../common/platform/clock.ts';
import type { Cluster } from '../cluster.ts';
import type { Delivery, Lock, Outcome } from '../share/lock.ts';
import { ShareConsumer, type ShareConsumerOptions } from '../share/share-consumer.ts';
import { explained, toError } from './explain.ts';
import { type QueueMessage, toQueueMessage } from './queue-message.ts';
import { isReject } from './reject.ts';

/** A lock is renewed after a third of its time, so that a renewal can be late. */
const RENEWALS_A_LOCK = 3;
/** The same warning is repeated after this time at the earliest. */
const REPEAT_MS = 60_000;
const MAX_CONCURRENCY = 10_000;

/**
 * Returning accepts the message. Throwing releases it for another attempt, and throwing `Reject` gives it up.
 * @example const handler: Handler<{ to: string }> = (message) => console.log(message.json().to);
 */
export type Handler<T = unknown> = (message: QueueMessage<T>) => unknown;

/**
 * Options of `Queue.process`.
 * @example emails.process(() => {}, { concurrency: 10, timeoutMs: 30_000 });
 */
export interface WorkerOptions {
  /** How many messages are handled at the same time. The worker locks no more than that. Default: 1. */
  readonly concurrency?: number | undefined;
  /**
   * After this time the attempt has failed: `message.signal` is aborted, and the message is released. Default: none, and the
   * lock is renewed as long as the handler runs.
   */
  readonly timeoutMs?: number | undefined;
}

/**
 * Options of `Queue.close` and `Worker.close`.
 * @example await emails.close({ force: true });
 */
export interface CloseOptions {
  /** Does not wait for running handlers. Their signals are aborted, and their messages go to other workers. */
  readonly force?: boolean | undefined;
}

/**
 * The events of a `Worker`, with their arguments.
 * @example emails.process(() => {}).on('failed', (message, error) => console.error(message.offset, error));
 */
export interface WorkerEvents<T = unknown> {
  /** The handler has returned, and the broker has stored that. The message is never delivered again. */
  completed: [message: QueueMessage<T>, result: unknown];
  /** The handler has thrown or timed out, and the broker has stored that. */
  failed: [message: QueueMessage<T>, error: Error];
  /** The broker may not know how the attempt ended, because the lock was lost. The message can be delivered again. */
  lost: [message: QueueMessage<T>, error: Error];
  /** A problem that the worker outlasts, such as a broker that is down. */
  warning: [warning: Error];
  /** The worker cannot go on, for instance with a wrong password, and closes. Without a listener, the process ends. */
  error: [error: Error];
  closed: [];
}

/** What a worker gets from its queue. */
export interface WorkerParts {
  readonly cluster: Cluster;
  readonly consumer: Omit<ShareConsumerOptions, 'onTrouble'>;
}

/**
 * Runs a handler for the messages of a queue. Created by `Queue.process`.
 * @example
 * const worker = emails.process((message) => console.log(message.text()));
 * await worker.close();
 */
export class Worker<T = unknown> extends EventEmitter<WorkerEvents<T>> implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #name: string;
  readonly #handler: Handler<T>;
  readonly #concurrency: number;
  readonly #timeoutMs: number | undefined;
  readonly #consumer: ShareConsumer;
  /** Each receives one message at a time, and handles it. */
  readonly #slots = new Set<Promise<void>>();
  /** Ends the attempt of each running handler. */
  readonly #attempts = new Set<(reason: Error) => void>();
  /** When each warning was last given. */
  readonly #warnedMs = new Map<string, number>();
  #slotCount = 0;
  #isPaused = false;
  #isForced = false;
  #awaitsReady = false;
  #closed: Promise<void> | undefined;
  /** A field, because the symbol may not exist yet when the class is defined. */
  readonly [Symbol.asyncDispose] = (): Promise<void> => this.close();

  /** @internal */
  constructor({ cluster, consumer }: WorkerParts, handler: Handler<T>, options: WorkerOptions) {
    super();
    rejectUnknown('process', options, ['concurrency', 'timeoutMs']);
    const { concurrency = 1, timeoutMs } = options;
    if (typeof handler !== 'function')
      throw new TypeError('process needs a function: process(async (message) => { … })');
    if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > MAX_CONCURRENCY) {
      throw new RangeError(`concurrency is a whole number from 1 to ${MAX_CONCURRENCY}, not ${concurrency}`);
    }
    if (timeoutMs !== undefined && !(timeoutMs > 0)) throw new RangeError(`timeoutMs is above 0, not ${timeoutMs}`);
    this.#cluster = cluster;
    this.#name = consumer.groupId;
    this.#handler = handler;
    this.#concurrency = concurrency;
    this.#timeoutMs = timeoutMs;
    this.#consumer = new ShareConsumer(cluster, {
      ...consumer,
      onTrouble: (failure) => this.#warn(explained(failure, cluster.config)),
    });
    this.resume();
  }

  /** The number of handlers that run now. */
  get running(): number {
    return this.#attempts.size;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /**
   * Resolves when the worker has joined the queue. It waits for brokers that are down and topics that are missing. Rejects
   * instead of an `error` event that has no listener. Calling it is optional.
   */
  async ready(): Promise<void> {
    this.#awaitsReady = true;
    try {
      await this.#consumer.started();
      this.#awaitsReady = false;
    } catch (failure) {
      throw explained(failure, this.#cluster.config);
    }
  }

  /** Takes no more messages until `resume`. Resolves when the running handlers have ended. */
  async pause(): Promise<void> {
    this.#isPaused = true;
    this.#consumer.stopWaiting();
    while (this.#isPaused && this.#slots.size > 0) await Promise.race(this.#slots);
  }

  resume(): void {
    if (this.#closed !== undefined) return;
    this.#isPaused = false;
    while (this.#slotCount < this.#concurrency) {
      const slot: Promise<void> = this.#serve().then(() => void this.#slots.delete(slot));
      this.#slots.add(slot);
    }
  }

  /**
   * Takes no more messages, waits for the running handlers and their acknowledgements, and leaves the queue. A later call with
   * `force` ends that wait. Do not await it inside a handler, which would wait for itself.
   */
  close({ force = false }: CloseOptions = {}): Promise<void> {
    this.#closed ??= this.#close();
    if (force) {
      this.#isForced = true;
      for (const end of [...this.#attempts]) end(new Error('the worker was closed by force'));
      this.#consumer.abandon();
    }
    return this.#closed;
  }

  async #close(): Promise<void> {
    await this.pause();
    await this.#consumer.close();
    this.#tell(() => this.emit('closed'));
  }

  async #serve(): Promise<void> {
    this.#slotCount++;
    try {
      while (!this.#isPaused) {
        for (const delivery of await this.#consumer.receive({ max: 1 })) await this.#handle(delivery);
      }
    } catch (failure) {
      this.#fail(explained(failure, this.#cluster.config));
    } finally {
      this.#slotCount--;
    }
  }

  async #handle(delivery: Delivery): Promise<void> {
    if (this.#isForced) return;
    const { lock } = delivery;
    const stop = new AbortController();
    const message = toQueueMessage<T>(delivery, stop.signal);
    lock.onEnd((lostBecause) => lostBecause !== null && stop.abort(lostBecause));
    const stopRenewing = this.#keepRenewing(lock);
    const ending = await this.#attempt(message, stop);
    stopRenewing();
    const outcome: Outcome = 'result' in ending ? 'accept' : isReject(ending.failure) ? 'reject' : 'release';
    try {
      await lock.settle(outcome);
    } catch (failure) {
      const error = explained(failure, this.#cluster.config);
      if (!this.#tell(() => this.emit('lost', message, error)) && !this.#isForced) this.#warn(error, 'lost');
      return;
    }
    if ('result' in ending) {
      this.#tell(() => this.emit('completed', message, ending.result));
      return;
    }
    const error = toError(ending.failure);
    if (this.#tell(() => this.emit('failed', message, error))) return;
    const sentence = `a handler failed; worker.on('failed', …) gets all such errors: ${error.stack ?? error.message}`;
    this.#warn(new Error(sentence, { cause: error }), 'failed');
  }

  /** Never rejects. */
  #attempt(message: QueueMessage<T>, stop: AbortController): Promise<{ result: unknown } | { failure: unknown }> {
    return new Promise((resolve) => {
      const finish = (ending: { result: unknown } | { failure: unknown }): void => {
        timer?.cancel();
        this.#attempts.delete(end);
        resolve(ending);
      };
      const end = (failure: Error): void => {
        finish({ failure });
        stop.abort(failure);
      };
      const timeoutMs = this.#timeoutMs;
      const late = (): void =>
        end(new KafkaError('REQUEST_TIMED_OUT', `the handler did not end within ${timeoutMs} ms`));
      const timer = timeoutMs === undefined ? undefined : this.#cluster.ports.clock.after(timeoutMs, late);
      this.#attempts.add(end);
      (async () => this.#handler(message))().then(
        (result) => finish({ result }),
        (failure: unknown) => finish({ failure }),
      );
    });
  }

  /** Returns a function that stops it. */
  #keepRenewing(lock: Lock): () => void {
    let timer: Timer | undefined;
    let isStopped = false;
    const refused = (failure: unknown): void => {
      // A lost lock is reported when its handler ends.
      if (lock.refusal === undefined) this.#warn(toError(failure));
    };
    const next = (): void => {
      if (isStopped) return;
      timer = this.#cluster.ports.clock.after(
        lock.durationMs / RENEWALS_A_LOCK,
        () => void lock.renew().then(next, refused),
      );
    };
    next();
    return () => {
      isStopped = true;
      timer?.cancel();
    };
  }

  #fail(error: Error): void {
    if (this.#closed !== undefined) return;
    void this.close();
    if (!this.#awaitsReady || this.listenerCount('error') > 0) this.#tell(() => this.emit('error', error));
  }

  /** Without a listener, the process prints it. Warnings of one `kind` are given once a minute. */
  #warn(warning: Error, kind = warning.message): void {
    const nowMs = this.#cluster.ports.clock.monotonic();
    for (const [earlier, atMs] of this.#warnedMs) if (nowMs - atMs >= REPEAT_MS) this.#warnedMs.delete(earlier);
    if (this.#warnedMs.has(kind)) return;
    this.#warnedMs.set(kind, nowMs);
    if (this.#tell(() => this.emit('warning', warning))) return;
    const code = warning instanceof KafkaError ? ` (${warning.error})` : '';
    process.emitWarning(`queue ${this.#name}: ${warning.message}${code}`, 'SamsaQueueWarning');
  }

  /** Whether the event had a listener. What a listener throws is an uncaught exception, as with Node's own emitters. */
  #tell(emit: () => boolean): boolean {
    try {
      return emit();
    } catch (failure) {
      this.#cluster.ports.clock.nextTurn(() => {
        throw failure;
      });
      return true;
    }
  }
}
