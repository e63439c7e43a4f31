import { LRUCache } from 'lru-cache';
import { textKey } from '../../../common/collections/safe-keys.ts';
import type { Windows } from '../../../common/collections/sampled-rate.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../../common/platform/logging/repeated-warnings.ts';
import { javaAddress } from '../../../common/platform/network/ip-address.ts';
import type { Network } from '../../../common/platform/network/network.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import { Budget, type QuotaUsage } from './budget.ts';
import { type BudgetOwner, type ClientQuotaKind, type QuotaKind, type QuotaRule, QuotaRules } from './quota-rules.ts';
import { type Budgets, type QuotaClient, RequestQuota } from './request-quota.ts';

export interface QuotasOptions {
  /** `quota.window.num`, `quota.window.size.seconds` */
  readonly windows: Windows;
  /** `controller.quota.window.num`, `controller.quota.window.size.seconds` */
  readonly mutationWindows: Windows;
  readonly clock: Clock;
  readonly network: Pick<Network, 'lookup'>;
  readonly logger: Logger;
}

/**
 * The maximum number of budgets. Clients choose their own client IDs and could create any number of budgets, so the
 * least recently used ones are evicted.
 */
const MAX_BUDGETS = 10_000;
/** The maximum memory used by the user names and client IDs stored in all budgets. */
const MAX_NAMES_BYTES = 16 * 1024 * 1024;
/** Client IDs longer than this are truncated. Two IDs that differ only after this length therefore share a budget. */
const MAX_NAME_CHARS = 255;
/** Unused budgets expire after this time, as in Kafka. */
const UNUSED_MS = 3_600_000;

/**
 * Enforces the client quotas from the metadata on one node (KIP-13, KIP-124, KIP-219, KIP-599, KIP-612; ADR 0056).
 * Corresponds to Kafka's `ClientQuotaManager`s.
 */
export class Quotas implements Budgets {
  readonly clock: Clock;
  readonly #options: QuotasOptions;
  readonly #warnings: RepeatedWarnings;
  readonly #budgets = new LRUCache<string, Budget>({ max: MAX_BUDGETS, maxSize: MAX_NAMES_BYTES });
  #quotas: MetadataImage['clientQuotas'] = new Map();
  #rules = new QuotaRules([]);
  #image: (() => Pick<MetadataImage, 'clientQuotas'>) | undefined;

  constructor(options: QuotasOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.#warnings = new RepeatedWarnings(options.clock);
  }

  /** Sets the function that provides the metadata image from which quotas are read. */
  follow(image: () => Pick<MetadataImage, 'clientQuotas'>): void {
    this.#image = image;
  }

  /** Starts tracking a request's quota usage. Returns null if no user or client ID quotas are configured. */
  begin(client: QuotaClient, requestBytes: number): RequestQuota | null {
    return this.#currentRules().hasClientQuotas ? new RequestQuota(this, client, requestBytes) : null;
  }

  budgetOf(kind: ClientQuotaKind, { principal, clientId }: QuotaClient): Budget | undefined {
    const rule = this.#rules.find(kind, principal.name, clientId);
    return rule === undefined ? undefined : this.#budget(kind, rule);
  }

  /**
   * Counts a new connection against its address's `connection_creation_rate`. Returns 0 if the connection is allowed.
   * Otherwise, returns the number of milliseconds to wait before closing the connection.
   * @param ip the address, in the format of `Connection.clientHost`
   */
  connectionThrottleMs(ip: string): number {
    const { connectionRates } = this.#currentRules();
    const limit = connectionRates.get(ip) ?? connectionRates.get(null);
    if (limit === undefined) return 0;
    const budget = this.#budget('connection_creation_rate', { limit, user: '', clientId: '', ip });
    const nowMs = this.clock.monotonic();
    budget.rate.record(1, nowMs);
    const throttleMs = budget.boundedThrottleMs(nowMs);
    if (throttleMs > 0) {
      budget.rate.record(-1, nowMs);
      this.throttled(budget, throttleMs);
    }
    return throttleMs;
  }

  throttled(budget: Budget, throttleMs: number): void {
    budget.throttled(throttleMs, this.clock.monotonic());
    const { kind, owner, limit } = budget;
    this.#warnings.warn(keyOf(kind, owner), (leftOut) => {
      const message = `${described(owner)} is throttled because it exceeds ${kind}=${limit}`;
      this.#options.logger.info({ ...owner, quota: kind, throttleMs, leftOut }, message);
    });
  }

  /** Returns the current usage of every budget that was active in the last hour and whose quota still applies. */
  usage(): QuotaUsage[] {
    const rules = this.#currentRules();
    const nowMs = this.clock.monotonic();
    this.#forgetUnused(nowMs);
    return [...this.#budgets.values()].reverse().flatMap((budget) => {
      const { kind, owner } = budget;
      const rule = kind === 'connection_creation_rate' ? undefined : rules.find(kind, owner.user, owner.clientId);
      const ofAddress =
        owner.ip === '' ? undefined : (rules.connectionRates.get(owner.ip) ?? rules.connectionRates.get(null));
      const limit = rule?.limit ?? ofAddress;
      return limit === undefined ? [] : [{ ...budget.usage(nowMs), limit }];
    });
  }

  /** Clears all recorded usage. */
  reset(): void {
    this.#budgets.clear();
  }

  #currentRules(): QuotaRules {
    const quotas = this.#image?.().clientQuotas ?? this.#quotas;
    if (quotas !== this.#quotas) {
      this.#quotas = quotas;
      this.#rules = new QuotaRules(quotas.values());
      this.#addAddresses(this.#rules.connectionRates);
    }
    return this.#rules;
  }

  /**
   * A connection quota may be configured for a host name or for an IP address in any notation, so resolve each entry to
   * its canonical IP addresses.
   */
  #addAddresses(rates: QuotaRules['connectionRates']): void {
    for (const [host, limit] of [...rates]) {
      if (host === null) continue;
      this.#options.network.lookup(host).then(
        (addresses) => {
          for (const address of addresses.map(javaAddress)) if (!rates.has(address)) rates.set(address, limit);
        },
        (err) =>
          this.#options.logger.warn(
            { err },
            `the connection quota of ${host} has no effect: the host name cannot be resolved`,
          ),
      );
    }
  }

  #budget(kind: QuotaKind, { limit, user, clientId, ip }: QuotaRule): Budget {
    const owner = { user, clientId: clientId.slice(0, MAX_NAME_CHARS), ip };
    const key = keyOf(kind, owner);
    const nowMs = this.clock.monotonic();
    let budget = this.#budgets.get(key);
    if (budget === undefined) {
      this.#forgetUnused(nowMs);
      const { windows, mutationWindows } = this.#options;
      budget = new Budget(kind, owner, limit, kind === 'controller_mutation_rate' ? mutationWindows : windows, nowMs);
      // Charge for the full client ID rather than the truncated one, because in V8 a substring keeps the whole original
      // string in memory.
      this.#budgets.set(key, budget, { size: 2 * (key.length + user.length + clientId.length) });
    }
    budget.limit = limit;
    budget.usedMs = nowMs;
    return budget;
  }

  #forgetUnused(nowMs: number): void {
    const oldest = () => this.#budgets.rvalues().next().value;
    while (nowMs - (oldest()?.usedMs ?? nowMs) >= UNUSED_MS) this.#budgets.pop();
  }
}

function keyOf(kind: QuotaKind, { user, clientId, ip }: BudgetOwner): string {
  return textKey(`${kind} ${ip} ${user.length} ${user} ${clientId}`);
}

function described({ user, clientId, ip }: BudgetOwner): string {
  if (ip !== '') return `address ${ip}`;
  const client = `client id ${JSON.stringify(clientId)}`;
  if (user === '') return client;
  return clientId === '' ? `user ${user}` : `user ${user} with ${client}`;
}
