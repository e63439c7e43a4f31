import { unusableQuotaReason } from '../../metadata/control/client-quota-control.ts';
import { type ClientQuotas, QuotaEntityType } from '../../metadata/image/client-quotas.ts';

/** The kinds of quota that can be set for a user or client ID. The names are the keys used in AlterClientQuotas. */
export type ClientQuotaKind =
  'producer_byte_rate' | 'consumer_byte_rate' | 'request_percentage' | 'controller_mutation_rate';
export type QuotaKind = ClientQuotaKind | 'connection_creation_rate';

/**
 * Identifies the clients that share a quota budget. A field that is an empty string matches any user, client ID or
 * address.
 */
export interface BudgetOwner {
  readonly user: string;
  readonly clientId: string;
  readonly ip: string;
}

export interface QuotaRule extends BudgetOwner {
  /**
   * The quota's limit. Depending on the kind of quota, it is in bytes, partitions or connections per second, or is a
   * percentage of event loop time.
   */
  readonly limit: number;
}

/** A user name or client ID; null for the default entity, or undefined if the quota entity omits it. */
type Name = string | null | undefined;
/** Quota limits, keyed first by user name and then by client ID. */
type Limits = Map<Name, Map<Name, number>>;

/** Finds the quota that applies to a client, in the order of Kafka's `DefaultQuotaCallback`. */
export class QuotaRules {
  readonly #byKind = new Map<string, Limits>();
  /** The `connection_creation_rate` quotas, keyed by host name or IP address. The default quota has the key null. */
  readonly connectionRates = new Map<string | null, number>();

  constructor(quotas: Iterable<ClientQuotas>) {
    for (const { entity, values } of quotas) {
      const ip = entity.get(QuotaEntityType.IP);
      for (const [kind, limit] of values) {
        if (unusableQuotaReason(entity, kind, limit) !== undefined) continue;
        if (ip === undefined) {
          this.#add(kind, entity.get(QuotaEntityType.USER), entity.get(QuotaEntityType.CLIENT_ID), limit);
        } else {
          this.connectionRates.set(ip, limit);
        }
      }
    }
  }

  /** Whether any user or client ID has a quota. */
  get hasClientQuotas(): boolean {
    return this.#byKind.size > 0;
  }

  /**
   * Finds the most specific quota. A named user takes precedence over the default user, which takes precedence over
   * quotas without a user. Within each level, client IDs are ranked the same way.
   */
  find(kind: ClientQuotaKind, user: string, clientId: string): QuotaRule | undefined {
    const limits = this.#byKind.get(kind);
    if (limits === undefined) return undefined;
    for (const userPart of [user, null, undefined]) {
      const ofUser = limits.get(userPart);
      if (ofUser === undefined) continue;
      for (const clientPart of [clientId, null, undefined]) {
        const limit = ofUser.get(clientPart);
        if (limit === undefined) continue;
        return {
          limit,
          user: userPart === undefined ? '' : user,
          clientId: clientPart === undefined ? '' : clientId,
          ip: '',
        };
      }
    }
    return undefined;
  }

  #add(kind: string, user: Name, clientId: Name, limit: number): void {
    const limits: Limits = this.#byKind.get(kind) ?? new Map();
    this.#byKind.set(kind, limits.set(user, (limits.get(user) ?? new Map()).set(clientId, limit)));
  }
}
