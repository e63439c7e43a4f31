/**
 * Limits what one mirror or restore adds to a cluster's metadata and coordinators (ADR 0137). Brokers keep all of it in
 * memory, even after a restart, so each kind is limited in entries and in characters before any of it is written, and
 * all kinds together in estimated memory. Schemas and delayed messages have limits of their own.
 */
import type { Acl } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { Quota } from '../quotas.ts';
import type { GroupOffset } from './group-offsets.ts';

/** Each partition costs its brokers memory and files. This also limits the topics. */
export const MAX_PARTITIONS = 20_000;

export interface Size {
  readonly entries: number;
  /** A character takes at most two bytes of heap. */
  readonly chars: number;
}

/** `entryBytes` is by how much a broker's RSS grows per entry, without its characters. */
const LIMITS = {
  partitions: { entries: MAX_PARTITIONS, chars: 0, entryBytes: 8000 },
  /** In addition to `partitions`. Only a restore knows in advance which partitions these are. */
  'partitions with records': { entries: MAX_PARTITIONS, chars: 0, entryBytes: 16_000 },
  ACLs: { entries: 100_000, chars: 16_000_000, entryBytes: 2000 },
  quotas: { entries: 50_000, chars: 4_000_000, entryBytes: 1000 },
  'topic configs': { entries: 300_000, chars: 10_000_000, entryBytes: 200 },
  'group configs': { entries: 50_000, chars: 5_000_000, entryBytes: 1000 },
  'group offsets': { entries: 250_000, chars: 20_000_000, entryBytes: 700 },
};
type Kind = keyof typeof LIMITS;

/** Enough for 20,000 empty partitions in 2,000 topics, with 50,000 ACLs and 50,000 offsets. */
const MAX_TOTAL_BYTES = 330_000_000;

/** What one range of a queue's record states counts as. */
const STATE_CHARS = 32;

export const NOTHING: Size = { entries: 0, chars: 0 };

/**
 * The memory of all kinds in one mirror or restore. Each kind counts with the most that it has ever taken, because
 * copies can stay when a source stops listing their originals.
 */
export class CopyTotal {
  #bytes = new Map<Kind, number>();

  /** Takes back the charges of `check` if it rejects. It must not write anything, or run concurrently with other charges. */
  async allOrNothing(check: () => Promise<unknown>): Promise<void> {
    const before = new Map(this.#bytes);
    try {
      await check();
    } catch (failure) {
      this.#bytes = before;
      throw failure;
    }
  }

  /** Returns whether the kind may have this size, and if so, records it. */
  admits(kind: Kind, { entries, chars }: Size): boolean {
    const bytes = entries * LIMITS[kind].entryBytes + 2 * chars;
    const growth = bytes - (this.#bytes.get(kind) ?? 0);
    if (growth <= 0) return true;
    if ([...this.#bytes.values()].reduce((sum, each) => sum + each, growth) > MAX_TOTAL_BYTES) return false;
    this.#bytes.set(kind, bytes);
    return true;
  }
}

/** Adds up the entries of one kind while they are produced, so that an excess is never built in memory. */
export class CopyBudget {
  readonly #total: CopyTotal;
  readonly #kind: Kind;
  readonly #advice: string;
  readonly #limit: Size;
  #used = NOTHING;

  /**
   * @param advice how the operator gets past the limit
   * @param factor the multiple of the kind's limit that is allowed
   */
  constructor(total: CopyTotal, kind: Kind, advice: string, factor = 1) {
    this.#total = total;
    this.#kind = kind;
    this.#advice = advice;
    this.#limit = { entries: factor * LIMITS[kind].entries, chars: factor * LIMITS[kind].chars };
  }

  get used(): Size {
    return this.#used;
  }

  /** Like `charge`, but returns false instead of throwing. */
  tryCharge(size: Size): boolean {
    const used = sumOf(this.#used, size);
    if (!this.#isWithinLimit(used) || !this.#total.admits(this.#kind, used)) return false;
    this.#used = used;
    return true;
  }

  /** @throws POLICY_VIOLATION if there is no room */
  charge(size: Size): void {
    if (this.tryCharge(size)) return;
    const limit = this.#isWithinLimit(sumOf(this.#used, size))
      ? `${MAX_TOTAL_BYTES / 1e6} MB of partitions, ACLs, quotas, configs and offsets together, counted since it was started`
      : `${this.#limit.entries}, with ${this.#limit.chars} characters in all`;
    const problem = `too many ${this.#kind} to copy: one mirror or restore adds at most ${limit}`;
    throw new KafkaError('POLICY_VIOLATION', `${problem}; ${this.#advice}`);
  }

  #isWithinLimit({ entries, chars }: Size): boolean {
    return entries <= this.#limit.entries && chars <= this.#limit.chars;
  }
}

export function sumOf(a: Size, b: Size): Size {
  return { entries: a.entries + b.entries, chars: a.chars + b.chars };
}

/** Counted as JSON, like the key of an ACL. */
export function aclSize({ resourceName, principal, host }: Acl): Size {
  return { entries: 1, chars: JSON.stringify(resourceName + principal + host).length };
}

export function quotaSize({ owner, values }: Quota): Size {
  const entries = Math.max(1, Object.keys(values).length);
  return { entries, chars: entries * JSON.stringify(owner).length + JSON.stringify(values).length };
}

/** @param group the ID of the group that has the configs. A topic's name is already limited with its partitions. */
export function configsSize(configs: Iterable<readonly [name: string, value: string]>, group = ''): Size {
  let size = NOTHING;
  for (const [name, value] of configs)
    size = sumOf(size, { entries: 1, chars: group.length + name.length + value.length });
  return size;
}

/** The key of each offset repeats its group and topic. */
export function offsetSize({ group, topic, metadata, states }: GroupOffset): Size {
  const chars = group.length + topic.length + (metadata?.length ?? 0) + STATE_CHARS * (states?.length ?? 0);
  return { entries: 1, chars };
}
