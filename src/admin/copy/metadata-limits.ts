/**
 * Limits what one mirror or restore makes brokers keep in memory (ADR 0137). Each kind is limited in entries and in
 * characters before any of it is written, and all kinds together in estimated memory. For a trusted source,
 * `--max-memory` raises all of these limits in proportion.
 */
import type { Acl } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { SchemaRecord } from '../../client/schemas-topic.ts';
import { countValues } from '../../common/collections/untrusted-json.ts';
import { OBJECT_BYTES } from '../../common/records/scan-budget.ts';
import type { Quota } from '../quotas.ts';
import type { GroupOffset } from './group-offsets.ts';

/** Each partition costs its brokers memory and files. This also limits the topics. */
export const MAX_PARTITIONS = 20_000;

export interface Size {
  readonly entries: number;
  /** A character takes at most two bytes of heap. */
  readonly chars: number;
}

const MIB = 1024 ** 2;
const UNLIMITED = Number.POSITIVE_INFINITY;

/** The default of `samsa.mirror.max.producers`. */
export const MAX_PRODUCERS = 300_000;

/** `entryBytes` is by how much a broker's RSS grows per entry, without its characters. */
const LIMITS = {
  partitions: { entries: MAX_PARTITIONS, chars: 0, entryBytes: 8000 },
  /** In addition to `partitions`. A mirror counts all, because its source can write to any at any time. */
  'partitions with records': { entries: MAX_PARTITIONS, chars: 0, entryBytes: 16_000 },
  ACLs: { entries: 100_000, chars: 16_000_000, entryBytes: 2000 },
  quotas: { entries: 50_000, chars: 4_000_000, entryBytes: 1000 },
  'topic configs': { entries: 300_000, chars: 10_000_000, entryBytes: 200 },
  'group configs': { entries: 50_000, chars: 5_000_000, entryBytes: 1000 },
  'group offsets': { entries: 250_000, chars: 20_000_000, entryBytes: 700 },
  'schema records': { entries: UNLIMITED, chars: UNLIMITED, entryBytes: 500 },
  /** A producer counts once for each partition that it has written to. */
  producers: { entries: MAX_PRODUCERS, chars: 0, entryBytes: 600 },
  'aborted transactions': { entries: UNLIMITED, chars: 0, entryBytes: 70 },
  /** What the cleaner holds, in addition to the two kinds above. A producer may be inside a transaction. */
  'producers of compacted topics': { entries: UNLIMITED, chars: 0, entryBytes: 200 },
  'aborted transactions of compacted topics': { entries: UNLIMITED, chars: 0, entryBytes: 40 },
  /** The scheduler's index, and the set in which a promotion collects them. Payloads stay on disk. */
  'delayed messages': { entries: UNLIMITED, chars: 0, entryBytes: 200 },
  /** An entry is a MiB of `CLEANER_MIB`. */
  'compacted topics': { entries: UNLIMITED, chars: 0, entryBytes: MIB },
};
type Kind = keyof typeof LIMITS;

/** Enough to restore 20,000 empty partitions in 2,000 topics, with 50,000 ACLs and 50,000 offsets. */
const DEFAULT_MAX_MEMORY_BYTES = 315 * MIB;

/**
 * What a copy sets aside for the cleaner, which all logs share. The cleaner takes up to about 240 MiB, and the default total
 * leaves room for the rest. A mirror, which also sets memory aside for producers, would have none left with more.
 */
const CLEANER_MIB = { restore: 150, mirror: 80 };

/** What one range of a queue's record states counts as. */
const STATE_CHARS = 32;

export const NOTHING: Size = { entries: 0, chars: 0 };

/**
 * The memory of all kinds in one mirror or restore. Each kind counts with the most that it has ever taken, because
 * copies can stay when a source stops listing their originals.
 */
export class CopyTotal {
  readonly maxBytes: number;
  /** By how much `maxBytes` raises the limits of each kind. */
  readonly scale: number;
  readonly #defers: boolean;
  #bytes = new Map<Kind, number>();
  /** The first limit that was exceeded, and the `maxBytes` with which every kind would be within its own. */
  #excess: { readonly problem: string; neededBytes: number } | undefined;

  /** @param defers whether an excess is thrown only by `check`, which can then name the limit that fits everything */
  constructor(maxBytes = DEFAULT_MAX_MEMORY_BYTES, { defers = false } = {}) {
    this.maxBytes = maxBytes;
    this.scale = Math.max(1, maxBytes / DEFAULT_MAX_MEMORY_BYTES);
    this.#defers = defers;
  }

  get isExceeded(): boolean {
    return this.#excess !== undefined;
  }

  /** The option with which the charges so far would fit, with a tenth to spare. */
  get remedy(): string {
    return maxMemoryOption(1.1 * Math.max(this.#sum(), this.#excess?.neededBytes ?? 0));
  }

  /** @throws POLICY_VIOLATION if a refusal was deferred */
  check(): void {
    if (this.#excess !== undefined) throw refusal(this.#excess.problem, this.remedy);
  }

  /** How many entries of a kind fit beside the other kinds. */
  roomFor(kind: Kind): number {
    return Math.floor((this.maxBytes - this.#sum() + (this.#bytes.get(kind) ?? 0)) / LIMITS[kind].entryBytes);
  }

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
  admits(kind: Kind, size: Size): boolean {
    const growth = this.#growth(kind, size);
    if (growth === 0) return true;
    if (this.#sum() + growth > this.maxBytes) return false;
    this.#bytes.set(kind, bytesOf(kind, size));
    return true;
  }

  /**
   * Throws for a size that does not fit, or records it for `check`.
   * @param share the size as a multiple of the kind's default limit
   */
  refuse(kind: Kind, size: Size, share: number, problem: () => string): void {
    const neededBytes = share > 1 ? share * DEFAULT_MAX_MEMORY_BYTES : 0;
    const growth = this.#growth(kind, size);
    if (!this.#defers) {
      // The rest has not been counted yet, so leave room for it.
      throw refusal(problem(), `${maxMemoryOption(1.5 * Math.max(neededBytes, this.#sum() + growth))} or more`);
    }
    if (growth > 0) this.#bytes.set(kind, bytesOf(kind, size));
    this.#excess ??= { problem: problem(), neededBytes };
    this.#excess.neededBytes = Math.max(this.#excess.neededBytes, neededBytes);
  }

  #growth(kind: Kind, size: Size): number {
    return Math.max(0, bytesOf(kind, size) - (this.#bytes.get(kind) ?? 0));
  }

  #sum(): number {
    let sum = 0;
    for (const bytes of this.#bytes.values()) sum += bytes;
    return sum;
  }
}

function bytesOf(kind: Kind, { entries, chars }: Size): number {
  return entries * LIMITS[kind].entryBytes + 2 * chars;
}

function maxMemoryOption(bytes: number): string {
  return `--max-memory ${10 * Math.ceil(bytes / MIB / 10)}MB`;
}

function refusal(problem: string, option: string): KafkaError {
  const remedy = `If you trust the source and the brokers have the memory, raise the limit with ${option}`;
  return new KafkaError('POLICY_VIOLATION', `${problem}. ${remedy}`);
}

/** Adds up the entries of one kind while they are produced, so that an excess is never built in memory. */
export class CopyBudget {
  readonly #total: CopyTotal;
  readonly #kind: Kind;
  readonly #advice: string;
  readonly #factor: number;
  #used = NOTHING;

  /**
   * @param advice how the operator gets past the limit
   * @param factor the multiple of the kind's limit that is allowed
   */
  constructor(total: CopyTotal, kind: Kind, advice: string, factor = 1) {
    this.#total = total;
    this.#kind = kind;
    this.#advice = advice;
    this.#factor = factor;
  }

  get used(): Size {
    return this.#used;
  }

  /** The entries so far, as a multiple of the kind's limit. It exceeds 1 only if the total defers refusals. */
  get load(): number {
    return this.#shareOf(this.#used) / this.#total.scale;
  }

  /** Like `charge`, but returns false instead of throwing. */
  tryCharge(size: Size): boolean {
    const used = sumOf(this.#used, size);
    if (this.#shareOf(used) > this.#total.scale || !this.#total.admits(this.#kind, used)) return false;
    this.#used = used;
    return true;
  }

  /** @throws POLICY_VIOLATION if there is no room, unless the total defers that */
  charge(size: Size): void {
    if (this.tryCharge(size)) return;
    const used = sumOf(this.#used, size);
    this.#total.refuse(this.#kind, used, this.#shareOf(used), () => this.#problemWith(used));
    this.#used = used;
  }

  #problemWith(used: Size): string {
    const { scale, maxBytes } = this.#total;
    const { entries, chars } = LIMITS[this.#kind];
    const scaled = (limit: number) => Math.floor(this.#factor * scale * limit);
    const limit =
      this.#shareOf(used) <= scale
        ? `${Math.floor(maxBytes / MIB)} MB to a broker's memory, counted since it was started`
        : `${scaled(entries)} ${this.#kind}${chars > 0 ? `, with ${scaled(chars)} characters in all` : ''}`;
    return `too many ${this.#kind} to copy: one mirror or restore adds at most ${limit}; ${this.#advice}`;
  }

  #shareOf({ entries, chars }: Size): number {
    const limit = LIMITS[this.#kind];
    return Math.max(entries / limit.entries, chars && chars / limit.chars) / this.#factor;
  }
}

/** Charges a kind that has no characters. */
export function chargeCount(total: CopyTotal, kind: Kind, entries: number, advice: string): void {
  new CopyBudget(total, kind, advice).charge({ entries, chars: 0 });
}

/**
 * Sets memory aside for the cleaner's offset map and large batches, if any topic is compacted.
 * @param policies the `cleanup.policy` of each copied topic
 */
export function chargeCompaction(
  total: CopyTotal,
  copy: keyof typeof CLEANER_MIB,
  policies: readonly (string | undefined)[],
): void {
  if (!policies.some((policy) => policy?.includes('compact'))) return;
  const mib = CLEANER_MIB[copy];
  chargeCount(
    total,
    'compacted topics',
    mib,
    `any number of them takes ${mib} MB, so copy them separately with --topics`,
  );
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

/** The registry keeps the text, and an object for each reference, rule and other JSON value. */
export function schemaSize({ key, value }: SchemaRecord): Size {
  const values = countValues(key) + countValues(value ?? '');
  return { entries: 1, chars: key.length + (value?.length ?? 0) + OBJECT_BYTES * values };
}
