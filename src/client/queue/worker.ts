import { EventEmitter } from 'node:events';
import { KafkaError } from '../../../protocol/errors.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import { rejectUnknown } from '../../common/text/refuse-unknown.ts';
import type { Cluster } from '../cluster.ts';
import type { Delivery, Outcome } from '../share/lock.ts';
import { ShareConsumer, type ShareConsumerOptions } from '../share/share-consumer.ts';
import { errorText, explained, toError } from './explain.ts';
import { Prefetch } from './prefetch.ts';
import { type QueueMessage, toQueueMessage } from './queue-message.ts';
import { isReject } from './reject.ts';
import { requestedDelayMs } from './retry.ts';

/** The minimum interval between identical warnings. */
const REPEAT_MS = 60_000;
const MAX_CONCURRENCY = 10_000;

/**
 * Processes a message. Return to accept it, throw to have it retried, or throw `Reject` to reject it permanently.
 * @example const handler: Handler<{ to: string }> = (message) => console.log(message.json().to);
 */
export type Handler<T = unknown> = (message: QueueMessage<T>) => unknown;

/**
 * Options of `Queue.process`.
 * @example emails.process(() => {}, { concurrency: 10, timeoutMs: 30_000 });
 */
export interface WorkerOptions {
  /** The maximum number of messages that the worker processes concurrently. Default: 1. */
  readonly concurrency?: number | undefined;
  /**
   * Whether to fetch and lock up to 32 messages in advance, as long as the handler takes less than 1 ms per message.
   * Default: true.
   */
  readonly prefetch?: boolean | undefined;
  /**
   * The time limit for one attempt. When it expires, `message.signal` is aborted and the message is released. Default:
   * no limit; the lock is renewed for as long as the handler runs.
   */
  readonly timeoutMs?: number | undefined;
}

/**
 * Options of `Queue.close` and `Worker.close`.
 * @example await emails.close({ force: true });
 */
export interface CloseOptions {
  /**
   * Closes without waiting for running handlers. Their signals are aborted, and their messages are redelivered to other
   * workers.
   */
  readonly force?: boolean | undefined;
}

/**
 * The events of a `Worker`, with their arguments.
 * @example emails.process(() => {}).on('failed', (message, error) => console.error(message.offset, error));
 */
export interface WorkerEvents<T = unknown> {
  /** The handler returned and the broker persisted the acknowledgement. The message is never redelivered. */
  completed: [message: QueueMessage<T>, result: unknown];
  /** The handler threw or timed out, and the broker persisted the outcome. */
  failed: [message: QueueMessage<T>, error: Error];
  /** The lock was lost, so the broker may not have recorded the outcome. The message may be redelivered. */
  lost: [message: QueueMessage<T>, error: Error];
  /** A recoverable problem, such as an unavailable broker. */
  warning: [warning: Error];
  /**
   * Emitted on a fatal error, such as a wrong password. The worker then closes. If this event has no listener, the
   * process exits.
   */
  error: [error: Error];
  closed: [];
}

/** The dependencies that a queue passes to its workers. */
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
  readonly #prefetch: Prefetch;
  /** The worker's processing loops. Each one, called a slot, receives and processes one message at a time. */
  readonly #slots = new Set<Promise<void>>();
  /** One abort callback per running handler. */
  readonly #attempts = new Set<(reason: Error) => void>();
  /** When each warning was last emitted. */
  readonly #warnedMs = new Map<string, number>();
  #slotCount = 0;
  #isPaused = false;
  #isForced = false;
  #awaitsReady = false;
  #closed: Promise<void> | undefined;
  readonly [Symbol.asyncDispose] = (): Promise<void> => this.close();

  /** @internal */
  constructor({ cluster, consumer }: WorkerParts, handler: Handler<T>, options: WorkerOptions) {
    super();
    rejectUnknown('process', options, ['concurrency', 'prefetch', 'timeoutMs']);
    const { concurrency = 1, prefetch = true, timeoutMs } = options;
    if (typeof handler !== 'function') {
      throw codedError('INVALID_ARGUMENT', 'process needs a function: process(async (message) => { … })');
    }
    if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > MAX_CONCURRENCY) {
      throw codedError(
        'OUT_OF_RANGE',
        `concurrency must be an integer from 1 to ${MAX_CONCURRENCY}, not ${concurrency}`,
      );
    }
    if (timeoutMs !== undefined && !(timeoutMs > 0)) {
      throw codedError('OUT_OF_RANGE', `timeoutMs must be greater than 0, not ${timeoutMs}`);
    }
    this.#cluster = cluster;
    this.#name = consumer.groupId;
    this.#handler = handler;
    this.#concurrency = concurrency;
    this.#timeoutMs = timeoutMs;
    this.#prefetch = new Prefetch(prefetch);
    this.#consumer = new ShareConsumer(cluster, {
      ...consumer,
      prefetch: () => this.#prefetch.count,
      onTrouble: (failure) => this.#warn(explained(failure, cluster.config)),
    });
    this.resume();
  }

  // Node's own signature would accept a misspelled event.
  override on<E extends keyof WorkerEvents<T>>(event: E, listener: (...args: WorkerEvents<T>[E]) => void): this;
  override on(event: symbol, listener: () => void): this;
  override on(event: string | symbol, listener: Parameters<EventEmitter['on']>[1]): this {
    return super.on(event, listener);
  }

  /** The number of handlers currently running. */
  get running(): number {
    return this.#attempts.size;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /**
   * Resolves when the worker has joined the queue, retrying while brokers or topics are unavailable. Without an `error`
   * listener, a fatal error rejects this promise instead of being emitted. Calling it is optional.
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

  /** Stops receiving messages until `resume`. Resolves when the running handlers have finished. */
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
   * Shuts down gracefully: stops receiving, waits for running handlers and their acknowledgements, and leaves the
   * queue. A later call with `force` cuts the wait short. Do not await it inside a handler, which would deadlock.
   */
  close({ force = false }: CloseOptions = {}): Promise<void> {
    this.#closed ??= this.#close();
    if (force) {
      this.#isForced = true;
      for (const end of [...this.#attempts]) end(codedError('CLOSED', 'the worker was force-closed'));
      this.#consumer.abandon();
    }
    return this.#closed;
  }

  async #close(): Promise<void> {
    await this.pause();
    await this.#consumer.close();
    this.#safeEmit(() => this.emit('closed'));
  }

  async #serve(): Promise<void> {
    this.#slotCount++;
    const unconfirmed: Promise<void>[] = [];
    try {
      while (!this.#isPaused) {
        for (const delivery of await this.#consumer.receive({ max: 1 })) {
          await new Promise<void>((proceed, reject) => {
            unconfirmed.push(this.#handle(delivery, proceed).then(proceed, reject));
          });
          // Stop taking new messages while too many earlier acknowledgements are unconfirmed. Normally the broker
          // confirms them in the same response that delivers the current message.
          while (unconfirmed.length > 1 + this.#prefetch.count) await unconfirmed.shift();
        }
      }
    } catch (failure) {
      this.#fail(explained(failure, this.#cluster.config));
    } finally {
      this.#slotCount--;
    }
    await Promise.all(unconfirmed);
  }

  /**
   * Runs the handler for one message and reports the outcome.
   * @param receiveNext starts receiving the next message; it is called early if that message has been prefetched, or if
   * its fetch request can also carry this message's acknowledgement
   */
  async #handle(delivery: Delivery, receiveNext: () => void): Promise<void> {
    if (this.#isForced) return;

    const { lock } = delivery;
    const stop = new AbortController();
    const message = toQueueMessage<T>(delivery, stop.signal);
    lock.onEnd((lostBecause) => lostBecause !== null && stop.abort(lostBecause));
    const stopRenewing = lock.keepRenewing((failure) => {
      // Do not warn about a lost lock here; that is reported when the handler finishes.
      if (lock.refusal === undefined) this.#warn(toError(failure));
    });

    const { clock } = this.#cluster.ports;
    const startedMs = clock.monotonic();
    const ending = await this.#attempt(message, stop);
    this.#prefetch.handled(clock.monotonic() - startedMs);
    stopRenewing();

    const outcome: Outcome = 'result' in ending ? 'accept' : isReject(ending.failure) ? 'reject' : 'release';
    if (outcome === 'accept' && (this.#consumer.hasPrefetched || this.#consumer.piggybacks)) receiveNext();
    try {
      await lock.settle(
        outcome,
        'failure' in ending ? { error: errorText(ending.failure), delayMs: requestedDelayMs(ending.failure) } : {},
      );
    } catch (failure) {
      const error = explained(failure, this.#cluster.config);
      if (!this.#safeEmit(() => this.emit('lost', message, error)) && !this.#isForced) this.#warn(error, 'lost');
      return;
    }

    if ('result' in ending) {
      this.#safeEmit(() => this.emit('completed', message, ending.result));
      return;
    }

    const error = toError(ending.failure);
    if (this.#safeEmit(() => this.emit('failed', message, error))) return;
    const sentence = `a handler failed; worker.on('failed', …) gets all such errors: ${error.stack ?? errorText(error)}`;
    this.#warn(codedError('HANDLER_FAILED', sentence, { cause: error }), 'failed');
  }

  /** Runs the handler once. Never rejects. */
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
        end(new KafkaError('REQUEST_TIMED_OUT', `the handler did not finish within ${timeoutMs} ms`));
      const timer = timeoutMs === undefined ? undefined : this.#cluster.ports.clock.after(timeoutMs, late);
      this.#attempts.add(end);
      (async () => this.#handler(message))().then(
        (result) => finish({ result }),
        (failure: unknown) => finish({ failure }),
      );
    });
  }

  #fail(error: Error): void {
    if (this.#closed !== undefined) return;
    void this.close();
    if (!this.#awaitsReady || this.listenerCount('error') > 0) this.#safeEmit(() => this.emit('error', error));
  }

  /** Emits `warning`, or a process warning if there is no listener. Each `kind` is emitted at most once per minute. */
  #warn(warning: Error, kind = warning.message): void {
    const nowMs = this.#cluster.ports.clock.monotonic();
    for (const [earlier, atMs] of this.#warnedMs) if (nowMs - atMs >= REPEAT_MS) this.#warnedMs.delete(earlier);
    if (this.#warnedMs.has(kind)) return;
    this.#warnedMs.set(kind, nowMs);
    if (this.#safeEmit(() => this.emit('warning', warning))) return;
    const code = warning instanceof KafkaError ? ` (${warning.error})` : '';
    process.emitWarning(`queue ${this.#name}: ${warning.message}${code}`, 'SamsaQueueWarning');
  }

  /**
   * Emits an event and returns whether it had a listener. As with Node's own emitters, an error thrown by a listener
   * becomes an uncaught exception.
   */
  #safeEmit(emit: () => boolean): boolean {
    try {
      return emit();
    } catch (failure) {
      this.#cluster.ports.clock.nextIteration(() => {
        throw failure;
      });
      return true;
    }
  }
}
