import { KafkaError } from '../../../../protocol/errors.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Principal } from '../../../common/security/principal.ts';
import type { Budget } from './budget.ts';
import type { ClientQuotaKind } from './quota-rules.ts';

export interface QuotaClient {
  readonly principal: Principal;
  readonly clientId: string;
  /** See `ResponseSlot.pause`. */
  pause(ms: number): void;
}

export interface Budgets {
  readonly clock: Clock;
  /** Returns the client's budget for this kind of quota, or undefined if no such quota applies to the client. */
  budgetOf(kind: ClientQuotaKind, client: QuotaClient): Budget | undefined;
  /** Records that a client was throttled by this budget. */
  throttled(budget: Budget, throttleMs: number): void;
}

/** Converts milliseconds of work to the unit of `request_percentage`, which is percent of one second. */
const PERCENT_PER_MS = 0.1;
/** The largest throttle time that a response can report, because `throttle_time_ms` is an INT32. */
const MAX_THROTTLE_MS = 2 ** 31 - 1;

/**
 * Charges one request to its client's quotas. The longest throttle time across all quotas applies: it is sent in the
 * response, and the connection is paused for that long.
 */
export class RequestQuota {
  readonly #budgets: Budgets;
  readonly #client: QuotaClient;
  /** Request bytes that have not been charged yet. */
  #requestBytes: number;
  /** The `request_percentage` budget to which processing time is charged. Undefined if no such quota applies. */
  #time: Budget | undefined;
  /**
   * The time at which the request last started running on the event loop, or undefined while the request is suspended.
   */
  #workingSinceMs: number | undefined;
  #throttleMs = 0;

  constructor(budgets: Budgets, client: QuotaClient, requestBytes: number) {
    this.#budgets = budgets;
    this.#client = client;
    this.#requestBytes = requestBytes;
    this.#time = budgets.budgetOf('request_percentage', client);
    this.resume();
  }

  /**
   * Exempts the request from `request_percentage`. Used for requests that come from another node and for requests that
   * get no response.
   */
  exempt(): void {
    this.#time = undefined;
  }

  /**
   * Charges the size of the whole request to `producer_byte_rate`. Repeated calls do not charge it again.
   * @param extraBytes what the request makes the broker store beyond its size
   */
  produced(extraBytes = 0): void {
    const budget = this.#budgets.budgetOf('producer_byte_rate', this.#client);
    if (budget === undefined) return;
    const nowMs = this.#now();
    budget.rate.record(this.#requestBytes + extraBytes, nowMs);
    this.#requestBytes = 0;
    this.#throttle(budget, budget.throttleMs(nowMs));
  }

  /** The largest fetch response, in bytes, that fits within the client's `consumer_byte_rate` quota. */
  get maxFetchBytes(): number {
    return Math.floor(this.#budgets.budgetOf('consumer_byte_rate', this.#client)?.burst ?? Number.POSITIVE_INFINITY);
  }

  /**
   * Charges a response to `consumer_byte_rate`. Returns false without charging if the client is throttled, in which
   * case the response must be empty.
   */
  mayFetch(bytes: number): boolean {
    this.#checkTime();
    const budget = this.#budgets.budgetOf('consumer_byte_rate', this.#client);
    if (budget === undefined) return this.#throttleMs === 0;
    const nowMs = this.#now();
    // A batch that is larger than the burst size can never be within the quota. Apache Kafka blocks such a consumer
    // indefinitely; Samsa delivers the batch and throttles the consumer afterwards.
    const isOversized = bytes > budget.burst && budget.throttleMs(nowMs) === 0;
    const isAllowed = this.#throttleMs === 0 && isOversized;
    this.fetched(bytes);
    if (isAllowed || this.#throttleMs === 0) return true;
    budget.rate.record(-bytes, nowMs);
    return false;
  }

  /** Charges `consumer_byte_rate` for a response that is sent regardless of throttling. */
  fetched(bytes: number): void {
    const budget = this.#budgets.budgetOf('consumer_byte_rate', this.#client);
    if (budget === undefined) return;
    const nowMs = this.#now();
    budget.rate.record(bytes, nowMs);
    this.#throttle(budget, budget.throttleMs(nowMs));
  }

  /**
   * Charges created or deleted partitions to `controller_mutation_rate`. Returns false without charging if earlier
   * mutations have already exhausted the quota.
   */
  mayMutate(partitions: number): boolean {
    const budget = this.#budgets.budgetOf('controller_mutation_rate', this.#client);
    if (budget === undefined) return true;
    const debtMs = budget.takeTokens(0, this.#now());
    if (debtMs === 0) budget.takeTokens(partitions, this.#now());
    this.#throttle(budget, debtMs);
    return debtMs === 0;
  }

  /**
   * Like `mayMutate`, but throws if the quota is exhausted.
   * @param isStrict whether this request version supports rejection; if not, the client is charged and throttled
   * instead
   * @throws THROTTLING_QUOTA_EXCEEDED
   */
  mutate(partitions: number, isStrict: boolean): void {
    if (isStrict) {
      if (this.mayMutate(partitions)) return;
      throw new KafkaError(
        'THROTTLING_QUOTA_EXCEEDED',
        'This client has used up its controller_mutation_rate quota. Retry after the throttle time.',
      );
    }
    const budget = this.#budgets.budgetOf('controller_mutation_rate', this.#client);
    if (budget !== undefined) this.#throttle(budget, budget.takeTokens(partitions, this.#now()));
  }

  /** Called when the request starts or resumes running on the event loop. */
  resume(): void {
    if (this.#time !== undefined) this.#workingSinceMs ??= this.#now();
  }

  /** Called when the request yields the event loop. Charges the elapsed time to `request_percentage`. */
  suspend(): void {
    if (this.#workingSinceMs !== undefined) this.worked(this.#now() - this.#workingSinceMs);
    this.#workingSinceMs = undefined;
  }

  /** Charges event loop time that was not measured by `resume` and `suspend`. */
  worked(ms: number): void {
    this.#time?.rate.record(ms * PERCENT_PER_MS, this.#now());
  }

  /**
   * Returns the response's `throttle_time_ms`.
   * @param ofControllerMs the throttle time in the controller's response, if the request was forwarded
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

  /**
   * Pauses the client's connection for `ms`. Returns false if the client is already throttled for at least that long.
   */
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
