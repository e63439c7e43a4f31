import type { Committer } from '../client/groups/committed-offsets.ts';
import type { Message } from '../client/messages.ts';
import { type ProducedMessage, produceMessages } from '../client/produce/produced-message.ts';
import type { Transaction as ClientTransaction } from '../client/transactions/transaction.ts';
import { rejectUnknown } from '../common/text/refuse-unknown.ts';
import type { CommittedOffset } from './committed-offsets.ts';
import { integerOf, type Long } from './read-options.ts';

type OffsetToCommit = Omit<CommittedOffset, 'offset'> & { readonly offset: Long };

const OFFSET_FIELDS = ['topic', 'partition', 'offset'];
const MEMBER_FIELDS = ['memberId', 'generationId', 'groupInstanceId'];

/**
 * The API passed to the callback of `broker.transaction`.
 * @example await broker.transaction((tx) => tx.send('invoices', { value: '3 EUR' }));
 */
export interface Transaction {
  /** Like `broker.produce`. Consumers see the messages once the transaction commits. */
  send(topic: string, message: Message): Promise<ProducedMessage>;
  send(topic: string, messages: readonly Message[]): Promise<ProducedMessage[]>;
  /**
   * Commits a group's offsets atomically with the messages. `offset` is the last consumed offset plus one.
   * @param member the consumer that read the messages. If it has lost its partitions, the transaction is aborted.
   */
  commitOffsets(groupId: string, offsets: readonly OffsetToCommit[], member?: Committer): Promise<void>;
}

/** Adapts a client transaction to the embedded API's `Transaction` interface. */
export class EmbeddedTransaction implements Transaction {
  readonly #transaction: ClientTransaction;

  constructor(transaction: ClientTransaction) {
    this.#transaction = transaction;
  }

  send(topic: string, message: Message): Promise<ProducedMessage>;
  send(topic: string, messages: readonly Message[]): Promise<ProducedMessage[]>;
  send(topic: string, given: Message | readonly Message[]): Promise<ProducedMessage | ProducedMessage[]> {
    return markHandled(produceMessages(given, (messages) => this.#transaction.send(topic, messages)));
  }

  commitOffsets(groupId: string, offsets: readonly OffsetToCommit[], member?: Committer): Promise<void> {
    return markHandled(this.#commitOffsets(groupId, offsets, member));
  }

  async #commitOffsets(groupId: string, offsets: readonly OffsetToCommit[], member?: Committer): Promise<void> {
    for (const offset of offsets) rejectUnknown('an offset to commit', offset, OFFSET_FIELDS, 'field');
    if (member !== undefined) rejectUnknown('a member', member, MEMBER_FIELDS, 'field');
    const exact = offsets.map((each) => ({ ...each, offset: integerOf('offset', each.offset) }));
    await this.#transaction.commitOffsets(groupId, exact, member);
  }
}

/**
 * Suppresses unhandled rejections: `broker.transaction` rejects with the first failure, so callers need not await each
 * call.
 */
function markHandled<T>(call: Promise<T>): Promise<T> {
  call.catch(() => {});
  return call;
}
