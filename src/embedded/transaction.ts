import type { Committer } from '../client/groups/committed-offsets.ts';
import type { Message } from '../client/messages.ts';
import { type ProducedMessage, produceMessages } from '../client/produced-message.ts';
import type { Transaction as ClientTransaction } from '../client/transactions/transaction.ts';
import { refuseUnknown } from '../common/collections/refuse-unknown.ts';
import type { CommittedOffset } from './committed-offsets.ts';

const OFFSET_FIELDS = ['topic', 'partition', 'offset'];
const MEMBER_FIELDS = ['memberId', 'generationId', 'groupInstanceId'];

/**
 * The calls inside `broker.transaction`.
 * @example await broker.transaction((tx) => tx.send('invoices', { value: '3 EUR' }));
 */
export interface Transaction {
  /** As `broker.produce`. Other consumers see the messages when the transaction is committed. */
  send(topic: string, message: Message): Promise<ProducedMessage>;
  send(topic: string, messages: readonly Message[]): Promise<ProducedMessage[]>;
  /**
   * Commits what a group has read, together with the messages. `offset` is that of the next message to read, so one more
   * than that of the last message.
   * @param member the consumer that has read the messages. If the group has given its partitions to another member
   * meanwhile, this rejects, and the transaction is aborted.
   */
  commitOffsets(groupId: string, offsets: readonly CommittedOffset[], member?: Committer): Promise<void>;
}

export class EmbeddedTransaction implements Transaction {
  readonly #transaction: ClientTransaction;

  constructor(transaction: ClientTransaction) {
    this.#transaction = transaction;
  }

  send(topic: string, message: Message): Promise<ProducedMessage>;
  send(topic: string, messages: readonly Message[]): Promise<ProducedMessage[]>;
  send(topic: string, given: Message | readonly Message[]): Promise<ProducedMessage | ProducedMessage[]> {
    return heard(produceMessages(given, (messages) => this.#transaction.send(topic, messages)));
  }

  commitOffsets(groupId: string, offsets: readonly CommittedOffset[], member?: Committer): Promise<void> {
    return heard(this.#commitOffsets(groupId, offsets, member));
  }

  async #commitOffsets(groupId: string, offsets: readonly CommittedOffset[], member?: Committer): Promise<void> {
    for (const offset of offsets) refuseUnknown('an offset to commit', offset, OFFSET_FIELDS, 'field');
    if (member !== undefined) refuseUnknown('a member', member, MEMBER_FIELDS, 'field');
    await this.#transaction.commitOffsets(groupId, offsets, member);
  }
}

/** `broker.transaction` rejects with the first failure, so callers need not await each call. */
function heard<T>(call: Promise<T>): Promise<T> {
  call.catch(() => {});
  return call;
}
