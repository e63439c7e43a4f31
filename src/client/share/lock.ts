import type { AcknowledgeType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { ConsumedMessage } from '../messages.ts';

/**
 * The ways to acknowledge a message: Kafka's acknowledge types plus `unused`, which releases a message that was never
 * passed to a handler.
 */
export type Acknowledge = Lowercase<keyof typeof AcknowledgeType> | 'unused';

/** A lock is renewed after a third of its duration has elapsed, so that it does not expire if a renewal is delayed. */
const RENEWALS_PER_LOCK = 3;

/** The outcome of a delivery: processed, released for redelivery, or permanently rejected. */
export type Outcome = 'accept' | 'release' | 'reject';

/** A release that asks the broker to replace the message by a delayed copy in the retry topic. */
export interface Retry {
  readonly batch: Buffer;
  /** Called if the broker has released the message without the copy. */
  readonly onRefused: (cause: KafkaError) => void;
}

export interface SettleOptions {
  /** Why the message failed. Samsa adds it to the dead letter; Apache Kafka ignores it. */
  readonly error?: string | undefined;
  /** When releasing a message, the delay before its next attempt. It overrides the queue's retry delay. */
  readonly delayMs?: number | undefined;
}

/** A delivered message, together with the acquisition lock that prevents other consumers from receiving it. */
export interface Delivery {
  readonly message: ConsumedMessage;
  /** How many times the message has been delivered, including this delivery. */
  readonly deliveryCount: number;
  readonly lock: Lock;
}

export interface LockOptions {
  readonly partition: TopicIdPartition;
  readonly offset: number;
  readonly durationMs: number;
  readonly clock: Clock;
  /** Resolves when the leader has confirmed the acknowledgement. */
  readonly send: (lock: Lock, type: Acknowledge, error?: string, retry?: Retry) => Promise<void>;
}

/**
 * The client's view of a record's acquisition lock. The lock ends either when the broker confirms an outcome or when
 * the lock is lost.
 */
export class Lock {
  readonly partition: TopicIdPartition;
  readonly offset: number;
  /**
   * A hook that runs before the message is released. If it returns a promise, the outcome that the promise resolves
   * with is sent instead of the release. See `Retries`.
   */
  beforeRelease: ((delayMs: number | undefined) => Promise<Outcome | Retry> | undefined) | undefined;
  #releasing: Promise<Outcome | Retry> | undefined;
  #settling: Promise<void> | undefined;
  #renewing: Promise<void> | undefined;
  readonly #clock: Clock;
  readonly #send: LockOptions['send'];
  readonly #listeners: ((lostBecause: KafkaError | null) => void)[] = [];
  #durationMs = 0;
  #expiresMs = 0;
  #timer: Timer | undefined;
  /** An error is the reason why the lock was lost. */
  #state: 'held' | 'confirmed' | KafkaError = 'held';

  constructor({ partition, offset, durationMs, clock, send }: LockOptions) {
    this.partition = partition;
    this.offset = offset;
    this.#clock = clock;
    this.#send = send;
    this.#lastFor(durationMs);
  }

  /** `share.record.lock.duration.ms`, as last reported by the leader. */
  get durationMs(): number {
    return this.#durationMs;
  }

  /** Milliseconds until the lock expires. */
  get leftMs(): number {
    return Math.max(0, Math.floor(this.#expiresMs - this.#clock.monotonic()));
  }

  /** Why the record can no longer be acknowledged; undefined while the lock is held. */
  get refusal(): KafkaError | undefined {
    if (this.#state === 'held') return undefined;
    if (this.#state !== 'confirmed') return this.#state;
    return new KafkaError('INVALID_RECORD_STATE', `${this.#name} is already acknowledged`);
  }

  /**
   * Resolves when the leader has persisted the outcome. Rejects with INVALID_RECORD_STATE if the lock was already lost.
   * After other errors, such as NETWORK_EXCEPTION, the outcome may or may not have been persisted. Only the first call
   * takes effect.
   */
  settle(outcome: Outcome, { error, delayMs }: SettleOptions = {}): Promise<void> {
    const send = (how: Outcome | Retry): Promise<void> =>
      typeof how === 'string' ? this.#send(this, how, error) : this.#send(this, 'release', error, how);
    // The lock has ended by the time the first outcome has settled, so a later one is then refused.
    if (this.#settling !== undefined) return this.#settling.catch(() => {}).then(() => send(outcome));
    if (outcome === 'release' && this.refusal === undefined) this.#releasing = this.beforeRelease?.(delayMs);
    if (this.#releasing === undefined) this.#settling = send(outcome);
    // Creating the retry topic can take longer than the lock lasts.
    else this.#settling = this.#releasing.finally(this.keepRenewing()).then(send);
    return this.#settling;
  }

  /**
   * Releases a message that was never passed to a handler. Apache Kafka still counts this as a delivery attempt; Samsa
   * does not.
   */
  releaseUnused(): void {
    // The hook references the message, which no longer counts toward any memory limit.
    this.beforeRelease = undefined;
    // Ignore a failure to release the message, because its lock will eventually expire anyway.
    this.#send(this, 'unused').catch(() => {});
  }

  /**
   * Extends the lock by a full `durationMs` (KIP-1222). Concurrent calls share one request. Rejects with the same errors
   * as `settle`.
   */
  renew(): Promise<void> {
    this.#renewing ??= this.#send(this, 'renew').finally(() => {
      this.#renewing = undefined;
    });
    return this.#renewing;
  }

  /** Renews the lock periodically, until a renewal is refused. Returns a function that stops the renewals. */
  keepRenewing(onRefused: (failure: unknown) => void = () => {}): () => void {
    let timer: Timer | undefined;
    let isStopped = false;
    const next = (): void => {
      if (isStopped) return;
      const delayMs = Math.min(this.#durationMs / RENEWALS_PER_LOCK, this.leftMs / 2);
      timer = this.#clock.after(delayMs, () => void this.renew().then(next, onRefused));
    };
    next();
    return () => {
      isStopped = true;
      timer?.cancel();
    };
  }

  /** Invokes the listener once the message is no longer needed: the lock has ended, and no retry is being prepared. */
  onFree(listener: () => void): void {
    this.onEnd(() => {
      if (this.#releasing === undefined) listener();
      else void this.#releasing.then(listener, listener);
    });
  }

  /** Invokes the listener once: with null when an outcome is confirmed, or with the reason the lock was lost. */
  onEnd(listener: (lostBecause: KafkaError | null) => void): void {
    if (this.#state === 'held') this.#listeners.push(listener);
    else listener(this.#state === 'confirmed' ? null : this.#state);
  }

  /**
   * Extends the lock. The session calls this when the leader confirms a renewal. It has no effect once the lock has
   * expired, because Apache Kafka confirms a renewal even if another consumer has already completed the message.
   */
  extend(durationMs: number): void {
    if (this.#clock.monotonic() >= this.#expiresMs) this.#expire();
    if (this.#state === 'held') this.#lastFor(durationMs);
  }

  #expire(): void {
    this.lose(`it expired after ${this.#durationMs} ms`);
  }

  #lastFor(durationMs: number): void {
    this.#durationMs = durationMs;
    this.#expiresMs = this.#clock.monotonic() + durationMs;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(durationMs, () => this.#expire());
  }

  /** Called by the session when the leader has persisted an outcome. */
  confirm(): void {
    this.#end(null);
  }

  /** Called by the session to mark the lock as lost. */
  lose(why: string, cause?: unknown): void {
    const sentence = `the lock on ${this.#name} was lost: ${why}. The message can be delivered again`;
    this.#end(new KafkaError('INVALID_RECORD_STATE', sentence, cause === undefined ? {} : { cause }));
  }

  get #name(): string {
    return `offset ${this.offset} of ${partitionName(this.partition)}`;
  }

  #end(lostBecause: KafkaError | null): void {
    if (this.#state !== 'held') return;
    this.#state = lostBecause ?? 'confirmed';
    this.#timer?.cancel();
    this.beforeRelease = undefined;
    for (const listener of this.#listeners.splice(0)) listener(lostBecause);
  }
}
