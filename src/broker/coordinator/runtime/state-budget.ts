/**
 * Limits the memory that coordinators retain per client (ADR 0078). Each operation checks the budget before it adds
 * state. The runtime then charges the client for what was actually added, without ever rejecting a record itself.
 */
import { hash } from 'node:crypto';
import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import { NO_PRODUCER_ID } from '../../../../protocol/records/record.ts';
import { FairPool } from '../../../common/collections/fair-pool.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../../common/collections/safe-keys.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../../common/platform/logging/repeated-warnings.ts';
import { type SnapshotRegistry, TimelineMap } from './timeline.ts';

/**
 * The placeholder owner of state loaded from the log. Records do not identify the client that caused them, so the real
 * owner is unknown.
 */
export const LOADED = 'state loaded from the log';
const UNKNOWN_CLIENT = 'an unknown client';
/**
 * The memory overhead of each record in the timeline structures of the shard and the ledger, in bytes. See ADR 0078 for
 * measurements.
 */
const RECORD_BYTES = 600;
/** What a record takes in addition while its transaction is open: a map of its key's writers in each of the two. */
const PENDING_BYTES = 700;
/**
 * A client may grow its existing state until that state is this many times the size of the remaining free space. A
 * single client can therefore use up to 89% of the budget by growing existing state, but only 80% by adding new state.
 */
const GROWTH_SHARE_OF_FREE = 8;
const MAX_PLAIN_KEY = 128;
/**
 * How many bytes of a client's records may wait to be committed. A request of a few bytes can cause a whole group,
 * subscription or transaction to be written again.
 */
const MAX_UNCOMMITTED_BYTES = 64 * 1024 * 1024;

export const ADVICE = 'delete unused groups, or raise samsa.coordinator.max.state.bytes';

/**
 * The kind of memory that a request needs: `new` for new state, or `growth` for enlarging an existing member or
 * transaction. As the budget fills up, new state is rejected first, so that existing state can still grow.
 */
export type Demand = 'new' | 'growth';

/** The memory budget shared by all of a broker's coordinators. */
export class StateBudget {
  readonly pool: FairPool;
  readonly #uncommitted = new FairPool(Number.POSITIVE_INFINITY);
  readonly #limitBytes: number;
  readonly #logger: Logger;
  readonly #warnings: RepeatedWarnings;

  /** @param limitBytes `samsa.coordinator.max.state.bytes` */
  constructor(limitBytes: number, clock: Clock, logger: Logger) {
    this.pool = new FairPool(limitBytes);
    this.#limitBytes = limitBytes;
    this.#logger = logger;
    this.#warnings = new RepeatedWarnings(clock);
  }

  /**
   * Returns whether the client's share of the budget has room for `bytes` more bytes. Logs a warning if it does not.
   */
  admits(client: string, bytes: number, demand: Demand): boolean {
    if (bytes <= 0) return true;
    const { pool } = this;
    // Count state loaded from the log as using at most half of the budget. Otherwise, the state loaded after a failover
    // could fill the whole budget and prevent any new member from joining.
    pool.capacity = this.#limitBytes + Math.max(0, pool.heldBy(LOADED) - this.#limitBytes / 2);
    const forGrowth = pool.capacity - pool.used - pool.heldBy(client) / GROWTH_SHARE_OF_FREE;
    if (bytes <= (demand === 'new' ? pool.available(client) : forGrowth)) return true;
    this.#warnings.warn(client, (leftOut) => {
      const fields = { client, heldBytes: pool.heldBy(client), totalBytes: pool.used, requestedBytes: bytes, leftOut };
      this.#logger.warn(fields, `${client} has used up its share of the memory for groups and transactions; ${ADVICE}`);
    });
    return false;
  }

  /** @throws COORDINATOR_LOAD_IN_PROGRESS, which clients retry, if too many of the client's records are waiting */
  checkUncommitted(client: string): void {
    if (this.#uncommitted.heldBy(client) < MAX_UNCOMMITTED_BYTES) return;
    throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', "this client's earlier changes are still being written");
  }

  /** Counts records that wait to be committed. Returns the function that releases them. */
  holdUncommitted(client: string, bytes: number): () => void {
    this.#uncommitted.take(client, bytes);
    return () => this.#uncommitted.release(client, bytes);
  }
}

interface Cost {
  readonly client: string;
  readonly bytes: number;
}

/** A charge against the memory budget for state that exists only in memory and has no record in the log. */
export interface Charge extends Cost {
  /** Releases the charge. Safe to call more than once. */
  release(): void;
}

type Costs = TimelineMap<string, Cost>;

/** Tracks the memory cost of one partition's state, per client. */
export class StateLedger {
  /** The client that requested the operation that is currently running. */
  client: string | undefined;
  /**
   * The shared memory budget. Undefined if the coordinator has no budget or `close` has been called, in which case
   * nothing is tracked.
   */
  #budget: StateBudget | undefined;
  readonly #registry: SnapshotRegistry;
  /** The memory cost of the latest record for each key. */
  readonly #records: Costs;
  /** The memory costs of the records in open transactions, keyed by producer ID. */
  readonly #pending: TimelineMap<IntegerKey, Costs>;
  /** The values of `#pending` that have each key, so that a tombstone need not visit all open transactions. */
  readonly #writers: TimelineMap<string, TimelineMap<Costs, true>>;
  /** The number of bytes that this partition has charged to each client in the shared pool. */
  readonly #held = new Map<string, number>();
  #isLoading = true;

  constructor(budget: StateBudget | undefined, registry: SnapshotRegistry) {
    this.#budget = budget;
    this.#registry = registry;
    this.#records = this.#newCosts();
    this.#pending = new TimelineMap(registry);
    this.#writers = new TimelineMap(registry);
  }

  /** Whether the memory budget allows the current operation to add an estimated `bytes` of state. */
  admits(bytes: number, demand: Demand): boolean {
    return this.#budget?.admits(this.client ?? UNKNOWN_CLIENT, bytes, demand) ?? true;
  }

  /**
   * Charges the current operation to the owner of a record.
   * @throws COORDINATOR_LOAD_IN_PROGRESS, see `StateBudget.checkUncommitted`
   */
  chargeOwnerOf(key: Buffer): void {
    this.client = this.ownerOf(key) ?? UNKNOWN_CLIENT;
    this.#budget?.checkUncommitted(this.client);
  }

  /** Like `admits`, but throws `error` instead of returning false. */
  check(bytes: number, demand: Demand, error: ErrorName): void {
    if (this.admits(bytes, demand)) return;
    throw new KafkaError(error, `this client has used up its share of the coordinator's memory; ${ADVICE}`);
  }

  /**
   * Returns the client whose memory budget is charged for the record with this key, or undefined if the client is not
   * known.
   */
  ownerOf(key: Buffer): string | undefined {
    const owner = this.#records.get(keyText(key))?.client;
    return owner === LOADED ? undefined : owner;
  }

  /**
   * Charges `bytes` to the client of the current operation, for state that exists only in memory and has no record in
   * the log.
   */
  charge(bytes: number): Charge {
    const client = this.client ?? UNKNOWN_CLIENT;
    let heldBytes = bytes;
    this.#add(client, bytes);
    const release = (): void => {
      this.#add(client, -heldBytes);
      heldBytes = 0;
    };
    return { client, bytes, release };
  }

  /**
   * Charges the memory budget for a replayed record. The record's key stays charged to the same client unless another
   * client writes a larger value for it.
   * @param valueBytes the heap usage of the record's state, or null for a tombstone
   */
  recorded(key: Buffer, valueBytes: number | null, producerId: number): void {
    if (this.#budget === undefined) return;
    const text = keyText(key);
    if (valueBytes === null) {
      for (const costs of [this.#records, ...(this.#writers.get(text)?.keys() ?? [])]) costs.delete(text);
      this.#writers.delete(text);
      return;
    }
    const client = this.#isLoading ? LOADED : this.client;
    const bytes = RECORD_BYTES + text.length + valueBytes;
    if (producerId === NO_PRODUCER_ID) {
      this.#set(this.#records, text, bytes, client);
      return;
    }
    const pending = getOrInsert(this.#pending, integerKey(producerId), () => this.#newCosts());
    this.#set(pending, text, bytes + PENDING_BYTES, client);
    getOrInsert(this.#writers, text, () => new TimelineMap(this.#registry)).set(pending, true);
  }

  transactionEnded(producerId: number, committed: boolean): void {
    const pending = this.#pending.get(integerKey(producerId));
    if (pending === undefined) return;
    this.#pending.delete(integerKey(producerId));
    for (const [text, { bytes, client }] of pending.entries()) {
      pending.delete(text);
      const writers = this.#writers.get(text)!;
      writers.delete(pending);
      if (writers.isEmpty()) this.#writers.delete(text);
      if (committed) this.#set(this.#records, text, bytes - PENDING_BYTES, client);
    }
  }

  onLoaded(): void {
    this.#isLoading = false;
  }

  /** Releases all charges when the partition is unloaded. */
  close(): void {
    for (const [client, bytes] of this.#held) this.#budget?.pool.release(client, bytes);
    this.#budget = undefined;
  }

  #set(costs: Costs, text: string, bytes: number, client: string | undefined): void {
    const before = costs.get(text);
    if (before?.bytes === bytes) return;
    const keepsOwner = before !== undefined && (bytes < before.bytes || (!client && before.client !== LOADED));
    costs.set(text, { client: keepsOwner ? before.client : (client ?? UNKNOWN_CLIENT), bytes });
  }

  #newCosts(): Costs {
    return new TimelineMap(this.#registry, (before, after) => {
      if (before !== undefined) this.#add(before.client, -before.bytes);
      if (after !== undefined) this.#add(after.client, after.bytes);
    });
  }

  #add(client: string, bytes: number): void {
    if (this.#budget === undefined) return;
    this.#budget.pool.take(client, bytes);
    const held = (this.#held.get(client) ?? 0) + bytes;
    if (held > 0) this.#held.set(client, held);
    else this.#held.delete(client);
  }
}

/**
 * Converts a record key to a string for use in a `Map`. Long keys are hashed with SHA-256, because they contain
 * client-chosen IDs, and very long strings cause hash collisions in a `Map`.
 */
function keyText(key: Buffer): string {
  return key.length <= MAX_PLAIN_KEY ? key.toString('latin1') : hash('sha256', key, 'base64');
}
