import type { produceRequest } from '../../../../protocol/schema/00-produce.ts';
import type { Decoded } from '../../../../protocol/schema/table.ts';
import type { AppendListener } from '../../log/log.ts';
import type { Partition } from '../../replication/partition.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';

export type ProduceRequest = Decoded<typeof produceRequest>;

export interface Sender {
  /**
   * Whether a broker, even this one, writes scheduled messages or dead letters. They have already been authorized and
   * counted against a client's quota.
   */
  readonly isBroker: boolean;
  /** Whether the batches may overtake waiting ones, because they have no order. */
  readonly isUrgent: boolean;
}

export interface ProduceCall {
  readonly request: ProduceRequest;
  readonly context: RequestContext;
  readonly broker: BrokerContext;
  readonly sender: Sender;
}

/**
 * One partition of a Produce request, with the steps of the handler that extensions reuse. A step that fails throws the
 * error for the partition's response.
 */
export interface PartitionWrite extends AppendListener {
  readonly produce: ProduceCall;
  readonly index: number;
  /** Checks that the client may write to the topic, and returns the partition. */
  authorize(topic: string): Partition;
  /** Checks that the records are one batch that the request's version allows, and returns it. */
  checkBatch(partition: Partition, records: Buffer | null): Buffer;
  /** Applies the request's `acks` to the append that follows, which must use this object as its listener. */
  beginAppend(partition: Partition): void;
  /** Responds with success, for a request that appends nothing. */
  respond(baseOffset: number, errorMessage: string | null): void;
}
