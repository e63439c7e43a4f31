import { KafkaError } from '../../../../protocol/errors.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Principal } from '../../../common/security/principal.ts';
import type { Budget } from './budget.ts';
import type { ClientQuotaKind } from './quota-rules.ts';

export interface QuotaClient {
  readonly principal: Principal;
  readonly clientId: string;
  /** As `ResponseTurn.pause`. */
  pause(ms: number): void;
}

export interface Budgets {
  readonly clock: Clock;
  /** Undefined if the client has no such quota. */
  budgetOf(kind: ClientQuotaKind, client: QuotaClient): Budget | undefined;
  /** A client must wait because of this budget. */
  throttled(budget: Budget, throttleMs: number): void;
}

/** `request_percentage` counts in percent of a second. */
const PERCENT_PER_MS = 0.1;
/** `throttle_time_ms` has 32 bits. */
const MAX_THROTTLE_MS = 2 ** 31 - 1;

/**
 * Charges one request to its client's quotas. The longest throttle time of all quotas counts. It is sent in the answer,
 * and the connection is paused for it.
 */
export class RequestQuota {
  readonly #budgets: Budgets;
  readonly #client: QuotaClient;
  /** The bytes of the request that were not charged yet. */
  #requestBytes: number;
  /** Undefined if the request's time is not limited. */
  #time: Budget | undefined;
  /** Since when the request has the event loop; undefined while it waits. */
  #workingSinceMs: number | undefined;
  #throttleMs = 0;

  constructor(budgets: Budgets, client: QuotaClient, requestBytes: number) {
    this.#budgets = budgets;
    this.#client = client;
    this.#requestBytes = requestBytes;
    this.#time = budgets.budgetOf('request_percentage', client);
    this.resume();
  }

  /** The request's time is not charged: it comes from another node, or gets no answer. */
  exempt(): void {
    this.#time = undefined;
  }

  /** Charges the whole request to `producer_byte_rate`, once. */
  produced(): void {
    const budget = this.#budgets.budgetOf('producer_byte_rate', this.#client);
    if (budget === undefined) return;
    const nowMs = this.#now();
    budget.rate.record(this.#requestBytes, nowMs);
    this.#requestBytes = 0;
    this.#throttle(budget, budget.throttleMs(nowMs));
  }

  /** The largest answer that `consumer_byte_rate` can allow. */
  get maxFetchBytes(): number {
    return Math.floor(this.#budgets.budgetOf('consumer_byte_rate', this.#client)?.burst ?? Number.POSITIVE_INFINITY);
  }

  /**
   * Charges an answer to `consumer_byte_rate`, unless the client is throttled. Then it returns false, and the answer must
   * be empty.
   */
  mayFetch(bytes: number): boolean {
    this.#checkTime();
    const budget = this.#budgets.budgetOf('consumer_byte_rate', this.#client);
    if (budget === undefined) return this.#throttleMs === 0;
    const nowMs = this.#now();
    // A batch above the burst never fits. Apache Kafka's consumers are stuck at it; ours get it, and wait afterwards.
    const isOversized = bytes > budget.burst && budget.throttleMs(nowMs) === 0;
    const isAllowed = this.#throttleMs === 0 && isOversized;
    this.fetched(bytes);
    if (isAllowed || this.#throttleMs === 0) return true;
    budget.rate.record(-bytes, nowMs);
    return false;
  }

  /** Charges an answer that is sent in any case to `consumer_byte_rate`. */
  fetched(bytes: number): void {
    const budget = this.#budgets.budgetOf('consumer_byte_rate', this.#client);
    if (budget === undefined) return;
    const nowMs = this.#now();
    budget.rate.record(bytes, nowMs);
    this.#throttle(budget, budget.throttleMs(nowMs));
  }

  /** Charges partitions that are created or deleted to `controller_mutation_rate`, unless earlier changes have used it up. */
  mayMutate(partitions: number): boolean {
    const budget = this.#budgets.budgetOf('controller_mutation_rate', this.#client);
    if (budget === undefined) return true;
    const debtMs = budget.takeTokens(0, this.#now());
    if (debtMs === 0) budget.takeTokens(partitions, this.#now());
    this.#throttle(budget, debtMs);
    return debtMs === 0;
  }

  /**
   * As `mayMutate`.
   * @param isStrict whether the client's version can be refused. Older clients are charged in any case, and delayed.
   * @throws THROTTLING_QUOTA_EXCEEDED
   */
  mutate(partitions: number, isStrict: boolean): void {
    if (isStrict) {
      if (this.mayMutate(partitions)) return;
      throw new KafkaError('THROTTLING_QUOTA_EXCEEDED', 'The throttling quota has been exceeded.');
    }
    const budget = this.#budgets.budgetOf('controller_mutation_rate', this.#client);
    if (budget !== undefined) this.#throttle(budget, budget.takeTokens(partitions, this.#now()));
  }

  /** The request has the event loop. */
  resume(): void {
    if (this.#time !== undefined) this.#workingSinceMs ??= this.#now();
  }

  /** The request gives the event loop back. Charges its time to `request_percentage`. */
  suspend(): void {
    if (this.#workingSinceMs !== undefined) this.worked(this.#now() - this.#workingSinceMs);
    this.#workingSinceMs = undefined;
  }

  /** Charges time that is not between `resume` and `suspend`. */
  worked(ms: number): void {
    this.#time?.rate.record(ms * PERCENT_PER_MS, this.#now());
  }

  /**
   * The answer's `throttle_time_ms`.
   * @param ofControllerMs that of the controller's answer, if the request was forwarded
   */
  finish(ofControllerMs: number): number {
    this.#checkTime();
    this.#pause(ofControllerMs);
    return this.#throttleMs;
  }

  #checkTime(): void {
    if (this.#time === undefined) return;
    if (this.#workingSinceMs !== undefined) {
      this.suspend();
      this.resume();
    }
    this.#throttle(this.#time, this.#time.boundedThrottleMs(this.#now()));
  }

  #throttle(budget: Budget, ms: number): void {
    if (this.#pause(ms)) this.#budgets.throttled(budget, ms);
  }

  /** Returns false if the client must wait that long already. */
  #pause(ms: number): boolean {
    if (ms <= this.#throttleMs) return false;
    this.#throttleMs = Math.min(ms, MAX_THROTTLE_MS);
    this.#client.pause(this.#throttleMs);
    return true;
  }

  #now(): number {
    return this.#budgets.clock.monotonic();
  }
}
