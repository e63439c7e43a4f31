/**
 * Keeps a request that the network has delayed out of its producer's next transaction (ADR 0112). Before version 2 of the
 * transaction protocol, all transactions of a producer have the same epoch, so only the connection shows that a request
 * is old: a client that gives up on a request continues on a new connection.
 */
import { type ClientSoftware, familyOf, libraryOfClientId } from '../../../../protocol/client-software.ts';
import { textKey } from '../../../common/collections/safe-keys.ts';
import type { TransactionalProducer } from './transaction-verifier.ts';

/** What a producer uses a connection for. Some clients keep one connection to the same broker for each purpose. */
export type Purpose = 'coordinator' | 'offsets' | 'records';

export interface ConnectionUse {
  /** The start time of the transaction that the producer has added to on this connection, until it sends EndTxn there. */
  transactionStartMs?: number | undefined;
}

interface LatestUse extends ConnectionUse {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly connectionNumber: number;
}

/** The size of each of the two generations of entries. An entry lasts until at least this many others have been used. */
const GENERATION_ENTRIES = 25_000;

const WITH_ONE_CONNECTION: ReadonlySet<string> = new Set([
  'java',
  'librdkafka',
  'kafkajs',
  'python',
  'sarama',
  'samsa',
]);
const FRANZ_GO = 'kgo';

/**
 * Whether a client is known to keep one connection per broker and purpose. A client with a pool, such as kafka-go, sends
 * the same sequence of requests as one whose request was delayed, so no other client can be checked.
 */
export function keepsOneConnection(software: ClientSoftware, clientId: string): boolean {
  const { softwareName } = software;
  if (softwareName === FRANZ_GO) return true;
  const family = softwareName === 'unknown' ? libraryOfClientId(clientId).family : familyOf(software);
  return WITH_ONE_CONNECTION.has(family);
}

export class ProducerConnections {
  #recent = new Map<string, LatestUse>();
  #older = new Map<string, LatestUse>();

  /**
   * Notes that a producer uses this connection. The client must have been authorized for the transactional ID.
   * @returns `undefined` if the producer has already used a newer connection for this purpose
   */
  use(purpose: Purpose, producer: TransactionalProducer, connectionNumber: number): ConnectionUse | undefined {
    const { transactionalId, producerId, producerEpoch } = producer;
    const key = `${purpose} ${textKey(transactionalId)}`;
    const latest = this.#recent.get(key) ?? this.#older.get(key);
    // A fenced producer gets its usual error.
    if (latest?.producerId === producerId && producerEpoch < latest.producerEpoch) return {};

    const isKnown = latest?.producerId === producerId && latest.producerEpoch === producerEpoch;
    if (isKnown && connectionNumber < latest.connectionNumber) return undefined;

    const isSame = isKnown && connectionNumber === latest.connectionNumber;
    const use = isSame ? latest : { producerId, producerEpoch, connectionNumber };
    this.#recent.set(key, use);
    if (this.#recent.size >= GENERATION_ENTRIES) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    return use;
  }
}
