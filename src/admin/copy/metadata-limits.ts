/**
 * Limits what one mirror or restore adds to a cluster's metadata and coordinators (ADR 0137). Brokers keep all of it in
 * memory, even after a restart, so each kind is limited in entries and in characters before any of it is written.
 * Schemas and delayed messages have limits of their own.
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

const LIMITS = {
  ACLs: { entries: 100_000, chars: 16_000_000 },
  quotas: { entries: 50_000, chars: 4_000_000 },
  'topic configs': { entries: 300_000, chars: 10_000_000 },
  'group configs': { entries: 50_000, chars: 5_000_000 },
  'group offsets': { entries: 250_000, chars: 20_000_000 },
} satisfies Record<string, Size>;

/** What one range of a queue's record states counts as. */
const STATE_CHARS = 32;

export const NOTHING: Size = { entries: 0, chars: 0 };

/** Adds up the entries of one kind while they are produced, so that an excess is never built in memory. */
export class CopyBudget {
  readonly kind: keyof typeof LIMITS;
  readonly #advice: string;
  readonly #limit: Size;
  #used = NOTHING;

  /**
   * @param advice how the operator gets past the limit
   * @param factor the multiple of the limit that is allowed
   */
  constructor(kind: keyof typeof LIMITS, advice: string, factor = 1) {
    this.kind = kind;
    this.#advice = advice;
    this.#limit = { entries: factor * LIMITS[kind].entries, chars: factor * LIMITS[kind].chars };
  }

  get used(): Size {
    return this.#used;
  }

  hasRoomFor(size: Size): boolean {
    const { entries, chars } = sumOf(this.#used, size);
    return entries <= this.#limit.entries && chars <= this.#limit.chars;
  }

  /** @throws POLICY_VIOLATION if there is no room */
  charge(size: Size): void {
    if (!this.hasRoomFor(size)) {
      const limit = `one mirror or restore adds at most ${this.#limit.entries}, with ${this.#limit.chars} characters in all`;
      throw new KafkaError('POLICY_VIOLATION', `too many ${this.kind} to copy: ${limit}; ${this.#advice}`);
    }
    this.#used = sumOf(this.#used, size);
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
