/** Counts pending messages by who scheduled them, and decides whether there is room for more (ADR 0126). */
import { createHash } from 'node:crypto';
import { SCHEDULER_SHARE } from '../../../protocol/samsa/scheduler-log.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';

export interface Amount {
  messages: number;
  bytes: number;
}

/** What one owner has scheduled for one topic. */
export interface UsageAccount extends Amount {
  /** The number that identifies this account in the `MessageIndex`. */
  readonly number: number;
  readonly topicId: string;
  readonly owner: string;
  /** Whose share the messages use: the owner's, or that of `COPIES`. */
  readonly payer: string;
}

/**
 * The payer for all messages from restores and mirrors. Their owner is only a claim of the source, which must not be able
 * to use up a local user's share, or to gain a share for each name that it invents (ADR 0130). No client has this key.
 */
export const COPIES = '(copies)';

/** The memory of an account, or of one producer's receipts, as a number of messages. */
export const ENTRY_WEIGHT = 10;
const MAX_OWNER_LENGTH = 100;
/** How many accounts copies may have in one scheduler partition before further owners are dropped. */
export const MAX_COPIED_ACCOUNTS = 4000;

/**
 * The fractions of a limit that may be in use: in total, by one owner (of what the others have left), and by one owner
 * for one topic.
 */
const SHARES = { total: 1, owner: SCHEDULER_SHARE, topic: 0.5 };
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

const UNITS = ['messages', 'bytes'] as const;
const nothing = (): Amount => ({ messages: 0, bytes: 0 });

/** The usage of one scheduler partition. */
export class Usage {
  readonly total = nothing();
  /** For each unit, the payer that held the most when it was last charged. */
  readonly largest = { messages: '', bytes: '' };
  readonly #payers = new Map<string, Amount>();
  readonly #accounts = new Map<string, UsageAccount>();
  readonly #numbered = new Map<number, UsageAccount>();
  #nextNumber = 0;
  #copiedAccounts = 0;

  /**
   * Returns a function that chooses the stored owner for each copied message of one request. A source can invent an owner
   * for every message, so those beyond the limit become `COPIES`. Cancelling their messages requires Delete permission.
   */
  ownersOfCopies(topicId: string): (claimed: string) => string {
    const added = new Set<string>();
    return (claimed) => {
      const owner = ownerKey(claimed);
      if (added.has(owner) || this.#accounts.has(keyOf({ topicId, owner, payer: COPIES }))) return owner;
      if (this.#copiedAccounts + added.size >= MAX_COPIED_ACCOUNTS) return COPIES;
      added.add(owner);
      return owner;
    };
  }

  /** Returns an account, which must be charged right away. */
  open(topicId: string, client: string, isCopy = false): UsageAccount {
    const owner = ownerKey(client);
    const names = { topicId, owner, payer: isCopy ? COPIES : owner };
    return getOrInsert(this.#accounts, keyOf(names), () => {
      do this.#nextNumber = (this.#nextNumber + 1) % 2 ** 31;
      while (this.#numbered.has(this.#nextNumber));
      const account = { number: this.#nextNumber, ...names, ...nothing() };
      this.#numbered.set(account.number, account);
      this.#chargeEntry(account, ENTRY_WEIGHT);
      return account;
    });
  }

  numbered(number: number): UsageAccount {
    return this.#numbered.get(number)!;
  }

  /** Negative amounts are refunds. An account is closed when nothing is charged to it. */
  charge(account: UsageAccount, messages: number, bytes: number): void {
    const ofPayer = getOrInsert(this.#payers, account.payer, nothing);
    for (const amount of [this.total, ofPayer, account]) {
      amount.messages += messages;
      amount.bytes += bytes;
    }
    for (const unit of UNITS) {
      if (ofPayer[unit] > (this.#payers.get(this.largest[unit])?.[unit] ?? 0)) this.largest[unit] = account.payer;
    }
    if (account.messages > 0) return;
    this.#accounts.delete(keyOf(account));
    this.#numbered.delete(account.number);
    this.#chargeEntry(account, -ENTRY_WEIGHT);
    if (ofPayer.messages === 0) this.#payers.delete(account.payer);
  }

  /** Copies pay for their accounts, because their source decides how many owners there are. */
  #chargeEntry({ payer }: UsageAccount, weight: number): void {
    this.total.messages += weight;
    if (payer !== COPIES) return;
    getOrInsert(this.#payers, payer, nothing).messages += weight;
    this.#copiedAccounts += Math.sign(weight);
  }

  /** The usage of a payer, for all topics or for one. */
  of(payer: string, topicId?: string): Amount | undefined {
    return topicId === undefined
      ? this.#payers.get(payer)
      : this.#accounts.get(keyOf({ topicId, owner: payer, payer }));
  }
}

function keyOf({ topicId, owner, payer }: Pick<UsageAccount, 'topicId' | 'owner' | 'payer'>): string {
  return `${topicId}${payer === COPIES ? '+' : ' '}${owner}`;
}

/**
 * Returns the reason to reject a payer's new messages for a topic, or null if there is capacity.
 * @param usages the partitions that this broker leads
 * @param payer empty for a request that only counts messages
 */
export function refusalOf(
  usages: readonly Usage[],
  limits: Readonly<Amount>,
  { topicId, payer }: Pick<UsageAccount, 'topicId' | 'payer'>,
  isAppended: boolean,
): string | null {
  const shares = isAppended ? APPENDED_SHARES : SHARES;
  for (const unit of UNITS) {
    const sum = (amountOf: (usage: Usage) => Amount | undefined): number =>
      usages.reduce((all, usage) => all + (amountOf(usage)?.[unit] ?? 0), 0);
    const limit = limits[unit];
    let total = sum((usage) => usage.total);

    // After a failover, a payer holds the shares that it had on several brokers. Others must not pay for that excess.
    const share = SHARES.owner * limit;
    for (const other of new Set(total > share ? usages.map(({ largest }) => largest[unit]) : [])) {
      if (other !== payer) total -= Math.max(0, sum((usage) => usage.of(other)) - share);
    }

    const held = payer === '' ? 0 : sum((usage) => usage.of(payer));
    const isOverShare =
      held > 0 &&
      (held >= shares.owner * (limit - (total - held)) ||
        (payer !== COPIES && sum((usage) => usage.of(payer, topicId)) >= shares.topic * limit));
    if (total < shares.total * limit && !isOverShare) continue;

    const rule =
      payer === COPIES
        ? 'Restores and mirrors together may have three quarters of what others leave'
        : 'One user may have three quarters of what others leave, and half of the limit for one topic';
    const producers =
      unit === 'messages' ? `, and counts ${ENTRY_WEIGHT} for each recent idempotent producer of a partition` : '';
    return `too many scheduled messages: a broker holds at most ${limit} ${unit}${producers}. ${rule}. Cancel some, or raise samsa.scheduler.max.${unit}`;
  }

  return null;
}
