/** Counts pending messages by who scheduled them, and decides whether there is room for more (ADR 0126). */
import { createHash } from 'node:crypto';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';

export interface Amount {
  messages: number;
  bytes: number;
}

/** What one owner has scheduled for one topic. */
export interface Account extends Amount {
  /** The number that identifies this account in the `MessageIndex`. */
  readonly number: number;
  readonly topicId: string;
  readonly owner: string;
}

/** The memory of an account, or of one producer's receipts, as a number of messages. */
export const ENTRY_WEIGHT = 10;
const MAX_OWNER_LENGTH = 100;

/**
 * The fractions of a limit that may be in use: in total, by one owner (of what the others have left), and by one owner
 * for one topic.
 */
const SHARES = { total: 1, owner: 0.75, topic: 0.5 };
/**
 * The shares for a batch whose other records have already been appended to the target. Rejecting its scheduled records
 * would fail only part of the batch. A limit is still needed, because a producer could resend an appended batch with
 * additional scheduled records.
 */
const APPENDED_SHARES = { total: 1.5, owner: 0.9, topic: 0.75 };

/** Shortens a client's key (see `poolClient`), because it is stored with each of its messages. */
export function ownerKey(client: string): string {
  return client.length <= MAX_OWNER_LENGTH ? client : createHash('sha256').update(client).digest('base64');
}

const nothing = (): Amount => ({ messages: 0, bytes: 0 });

/** The usage of one scheduler partition. */
export class Usage {
  readonly total = nothing();
  readonly #owners = new Map<string, Amount>();
  readonly #accounts = new Map<string, Account>();
  readonly #numbered = new Map<number, Account>();
  #nextNumber = 0;

  /** Returns an account, which must be charged right away. */
  open(topicId: string, client: string): Account {
    const owner = ownerKey(client);
    return getOrInsert(this.#accounts, topicId + owner, () => {
      do this.#nextNumber = (this.#nextNumber + 1) % 2 ** 31;
      while (this.#numbered.has(this.#nextNumber));
      const account = { number: this.#nextNumber, topicId, owner, ...nothing() };
      this.#numbered.set(account.number, account);
      this.total.messages += ENTRY_WEIGHT;
      return account;
    });
  }

  numbered(number: number): Account {
    return this.#numbered.get(number)!;
  }

  /** Negative amounts are refunds. An account is closed when nothing is charged to it. */
  charge(account: Account, messages: number, bytes: number): void {
    const ofOwner = getOrInsert(this.#owners, account.owner, nothing);
    for (const amount of [this.total, ofOwner, account]) {
      amount.messages += messages;
      amount.bytes += bytes;
    }
    if (ofOwner.messages === 0) this.#owners.delete(account.owner);
    if (account.messages > 0) return;
    this.#accounts.delete(account.topicId + account.owner);
    this.#numbered.delete(account.number);
    this.total.messages -= ENTRY_WEIGHT;
  }

  /** The usage of an owner, for all topics or for one. */
  of(owner: string, topicId?: string): Amount | undefined {
    return topicId === undefined ? this.#owners.get(owner) : this.#accounts.get(topicId + owner);
  }
}

/**
 * Returns the reason to reject an owner's new messages for a topic, or null if there is capacity.
 * @param usages the partitions that this broker leads
 * @param owner empty for copies from another cluster, which only the total limits
 */
export function refusalOf(
  usages: readonly Usage[],
  limits: Readonly<Amount>,
  { topicId, owner }: Pick<Account, 'topicId' | 'owner'>,
  isAppended: boolean,
): string | null {
  const shares = isAppended ? APPENDED_SHARES : SHARES;
  for (const unit of ['messages', 'bytes'] as const) {
    const sum = (amountOf: (usage: Usage) => Amount | undefined): number =>
      usages.reduce((all, usage) => all + (amountOf(usage)?.[unit] ?? 0), 0);
    const limit = limits[unit];
    const total = sum((usage) => usage.total);
    const held = owner === '' ? 0 : sum((usage) => usage.of(owner));
    const isOverShare =
      held > 0 &&
      (held >= shares.owner * (limit - (total - held)) ||
        sum((usage) => usage.of(owner, topicId)) >= shares.topic * limit);
    if (total < shares.total * limit && !isOverShare) continue;
    return (
      `too many scheduled messages: a broker holds at most ${limit} ${unit}. One user may have three quarters of what ` +
      `others leave, and half of the limit for one topic. Cancel some, or raise samsa.scheduler.max.${unit}`
    );
  }
  return null;
}
