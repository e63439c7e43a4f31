import type { FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import { keptBytes } from '../../../client/messages.ts';
import type { Delivery } from '../../../client/share/lock.ts';
import type { ReceiveOptions } from '../../../client/share/receivers.ts';
import { ShareConsumer } from '../../../client/share/share-consumer.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { textKey } from '../../../common/collections/safe-keys.ts';
import type { Timer } from '../../../common/platform/clock.ts';
import { principalName } from '../../../common/security/principal.ts';
import type { HttpContext } from '../context.ts';
import { type MessageMemory, NoMemory, reserve, sentBytes } from '../messages/message-memory.ts';
import { addressOf } from '../server/authentication.ts';

/**
 * A consumer leaves its group once it has had no requests and no locks for this long. Until then, it keeps its
 * assignment.
 */
const IDLE_MS = 10_000;
/**
 * The maximum number of consumers across all clients. For fairness, a client may create another consumer only if it
 * owns fewer consumers than there are free slots.
 */
const MAX_CONSUMERS = 1000;
/** More than a lock takes. It limits a client to about 10,000, because they can all be lost in one step. */
const LOCK_BYTES = 5000;
/**
 * How many records a fetch may ask for. Each gets a lock before it is charged, so `ofAll` is divided between the
 * clients, and each client's part between its consumers. `min` is `ofAll` divided by a broker's 2,000 share sessions.
 */
const FETCH_RECORDS = { min: 8, max: 4096, ofAll: 16_384 };
const LOCKED_ADVICE = ' by messages that are not acknowledged yet';

export interface Subscription {
  readonly groupId: string;
  readonly topics: readonly string[];
}

interface Received {
  readonly deliveries: readonly Delivery[];
  /** See `ShareConsumer.warnings`. */
  readonly warnings: readonly string[];
}

interface Kept {
  readonly consumer: ShareConsumer;
  readonly client: LocalClient;
  /** The client that the consumer is counted against, for the per-client consumer limit. */
  readonly holder: string;
  readonly memory: MessageMemory;
  /** The number of in-flight requests and held locks. */
  uses: number;
  idle: Timer | undefined;
  /**
   * If the last response was dropped because no memory could be reserved for it, this is the number of bytes that it
   * needed.
   */
  neededBytes: number;
}

/**
 * The share consumers that serve `receive` requests. Requests from the same user and address reuse a consumer, so HTTP
 * clients do not need a session. WebSocket workers get their consumers here too, so that all share one fetch limit.
 */
export class SharedConsumers {
  readonly #context: HttpContext;
  readonly #kept = new Map<string, Kept>();
  /** All running consumers, including those of WebSocket workers. */
  readonly #byHolder = new Map<string, Set<ShareConsumer>>();
  readonly #closing = new Set<Promise<void>>();

  constructor(context: HttpContext) {
    this.#context = context;
  }

  /**
   * Like `ShareConsumer.receive`, but also reserves memory for the response. Rejects with BROKER_NOT_AVAILABLE if
   * memory is exhausted or there are too many consumers, and with CORRUPT_MESSAGE if there are no messages while a
   * corrupt batch stops a partition.
   */
  async receive(request: FastifyRequest, subscription: Subscription, options: ReceiveOptions): Promise<Received> {
    const share = this.#context.admitted(request);
    const user = principalName(this.#context.loginOf(request).principal);
    // ACLs depend on both the user and the address.
    const key = textKey(JSON.stringify([user, addressOf(request.socket), subscription.groupId, subscription.topics]));
    const kept = this.#kept.get(key) ?? this.#open(key, request, subscription);

    const release = (): void => {
      if (--kept.uses > 0 || this.#kept.get(key) !== kept) return;
      kept.idle = this.#context.clock.after(IDLE_MS, () => this.#close(key, kept));
    };
    kept.idle?.cancel();
    kept.uses++;

    try {
      // Do not acquire the same records again until there is enough memory for them.
      if (!kept.memory.hasRoom) throw new NoMemory(LOCKED_ADVICE);
      if (!share.grow(kept.neededBytes)) throw new NoMemory();
      share.shrink(kept.neededBytes);
      kept.neededBytes = 0;

      const received = await kept.consumer.receive(options);
      const { corruption } = kept.consumer;
      if (received.length === 0 && corruption !== undefined) throw corruption;

      const held = holdLocked(received, kept.memory, keptBytes);
      if (held.length === 0 && received.length > 0) throw new NoMemory(LOCKED_ADVICE);

      for (const [at, { message }] of held.entries()) {
        const bytes = sentBytes(message);
        if (share.grow(bytes)) continue;
        for (const { lock } of held.splice(at)) lock.releaseUnused();
        if (at > 0) break;
        kept.neededBytes = bytes;
        throw new NoMemory();
      }

      // Each lock counts as a use, so that the consumer is not closed as idle while its records are locked.
      kept.uses += held.length;
      for (const { lock } of held) lock.onEnd(release);
      return { deliveries: held, warnings: kept.consumer.warnings };
    } finally {
      // If the consumer has stopped, discard it so that the next request creates a new one. The user's permissions may
      // have changed by then.
      if (kept.consumer.hasEnded) this.#close(key, kept);
      release();
    }
  }

  /**
   * Closes all consumers, which releases their locks. Unless `isAbrupt` is set, the consumers also leave their groups.
   */
  async closeAll(isAbrupt = false): Promise<void> {
    for (const [key, kept] of this.#kept) {
      if (isAbrupt) kept.consumer.abandon();
      this.#close(key, kept);
    }
    await Promise.all(this.#closing);
  }

  /** Starts a consumer whose fetches count against `holder`. The caller must pass it to `leave`. */
  join(holder: string, client: LocalClient, subscription: Subscription): ShareConsumer {
    const own = getOrInsert(this.#byHolder, holder, () => new Set<ShareConsumer>());
    const { min, max, ofAll } = FETCH_RECORDS;
    const maxFetchRecords = () => Math.max(min, Math.min(max, Math.floor(ofAll / this.#byHolder.size / own.size)));
    const consumer = new ShareConsumer(client.cluster, { ...subscription, maxFetchRecords });
    own.add(consumer);
    return consumer;
  }

  /** Closes a consumer that `join` has returned. Never rejects. */
  leave(holder: string, consumer: ShareConsumer): Promise<void> {
    const own = this.#byHolder.get(holder);
    own?.delete(consumer);
    if (own?.size === 0) this.#byHolder.delete(holder);
    return consumer.close();
  }

  #open(key: string, request: FastifyRequest, subscription: Subscription): Kept {
    const holder = this.#context.poolClientOf(request);
    const held = [...this.#kept.values()].filter((kept) => kept.holder === holder).length;
    if (held >= MAX_CONSUMERS - this.#kept.size) {
      const sentence = `queue limit reached: ${holder} is already receiving from ${held} different queues`;
      throw new KafkaError('BROKER_NOT_AVAILABLE', sentence);
    }
    const client = this.#context.newClientOf(request);
    const kept = {
      consumer: this.join(holder, client, subscription),
      client,
      holder,
      memory: this.#context.newMemoryOf(request),
      uses: 0,
      idle: undefined,
      neededBytes: 0,
    };
    this.#kept.set(key, kept);
    return kept;
  }

  #close(key: string, kept: Kept): void {
    if (this.#kept.get(key) !== kept) return;
    this.#kept.delete(key);
    kept.idle?.cancel();
    const closing: Promise<void> = this.leave(kept.holder, kept.consumer)
      .then(() => kept.client.close())
      .then(() => void this.#closing.delete(closing));
    this.#closing.add(closing);
  }
}

/**
 * Returns the deliveries that fit in memory, and charges each until its lock has ended and any retry has been prepared.
 * The others are released without counting as an attempt.
 */
export function holdLocked(deliveries: readonly Delivery[], memory: MessageMemory, bytesOf = sentBytes): Delivery[] {
  const reserved = reserve(
    deliveries.map(({ message }) => message),
    memory,
    (message) => LOCK_BYTES + bytesOf(message),
  );
  for (const [at, { lock }] of deliveries.entries()) {
    if (at < reserved.length) lock.onFree(() => memory.shrink(reserved[at]!));
    else lock.releaseUnused();
  }
  return deliveries.slice(0, reserved.length);
}
