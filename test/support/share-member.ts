/**
 * A share group member that sends ShareFetch and ShareAcknowledge requests only when a test tells it to. It sends no
 * heartbeats.
 */
import { errorName } from '../../protocol/errors.ts';
import { allBatches, records } from '../../protocol/records/batch.ts';
import { shareFetchRequest, shareFetchResponse } from '../../protocol/schema/78-share-fetch.ts';
import { shareAcknowledgeRequest, shareAcknowledgeResponse } from '../../protocol/schema/79-share-acknowledge.ts';
import {
  initializeShareGroupStateRequest,
  initializeShareGroupStateResponse,
} from '../../protocol/schema/83-initialize-share-group-state.ts';
import {
  readShareGroupStateSummaryRequest,
  readShareGroupStateSummaryResponse,
} from '../../protocol/schema/87-read-share-group-state-summary.ts';
import type { Decoded, Encodable } from '../../protocol/schema/table.ts';
import type { BrokerLink } from '../../src/client/connection/connection-pool.ts';

const SHARE_FETCH = [shareFetchRequest, shareFetchResponse] as const;
const SHARE_ACKNOWLEDGE = [shareAcknowledgeRequest, shareAcknowledgeResponse] as const;
export const INITIALIZE_STATE = [initializeShareGroupStateRequest, initializeShareGroupStateResponse] as const;
export const READ_SUMMARY = [readShareGroupStateSummaryRequest, readShareGroupStateSummaryResponse] as const;

/** Acknowledgement types from KIP-932 and KIP-1222. */
export const GAP = 0;
export const ACCEPT = 1;
export const RELEASE = 2;
export const REJECT = 3;
export const RENEW = 4;

/**
 * An acknowledgement for a range of offsets: the first offset, the last offset, and then either one acknowledgement
 * type for the whole range or one type per offset.
 */
export type Ack = readonly [first: number, last: number, ...types: number[]];
/** Acknowledgements by partition. */
export type Acks = Readonly<Record<number, readonly Ack[]>>;

export interface DeliveredRecord {
  readonly partition: number;
  readonly offset: number;
  readonly deliveryCount: number;
  /** The record value, or undefined if the offset is a gap or holds a transaction marker. */
  readonly value: string | undefined;
}

export class RawShareMember {
  readonly link: BrokerLink;
  readonly #identity: { readonly groupId: string; readonly memberId: string };
  readonly #topicId: string;
  readonly #partitions: readonly number[];
  #epoch = 0;

  constructor(link: BrokerLink, groupId: string, memberId: string, topicId: string, partitions: readonly number[]) {
    this.link = link;
    this.#identity = { groupId, memberId };
    this.#topicId = topicId;
    this.#partitions = partitions;
  }

  fetch(fields: Encodable<typeof shareFetchRequest> = {}, acks: Acks = {}) {
    const named = this.#epoch === 0 ? Object.fromEntries(this.#partitions.map((each) => [each, []])) : {};
    const limits = { maxWaitMs: 0, minBytes: 1, maxBytes: 1 << 20, maxRecords: 500, batchSize: 500 };
    const topics = this.#topics({ ...named, ...acks });
    const shareSessionEpoch = fields.shareSessionEpoch ?? this.#epoch++;
    return this.link.send(SHARE_FETCH, { ...this.#identity, ...limits, topics, shareSessionEpoch, ...fields });
  }

  acknowledge(acks: Acks, fields: Encodable<typeof shareAcknowledgeRequest> = {}) {
    const isRenewAck = Object.values(acks).some((list) => list.some(([, , ...types]) => types.includes(RENEW)));
    const shareSessionEpoch = fields.shareSessionEpoch ?? this.#epoch++;
    const request = { ...this.#identity, topics: this.#topics(acks), shareSessionEpoch, isRenewAck, ...fields };
    return this.link.send(SHARE_ACKNOWLEDGE, request);
  }

  /** Sends a ShareFetch request, and returns the acquired offset ranges formatted as `first-last#deliveryCount`. */
  async take(fields: Encodable<typeof shareFetchRequest> = {}, acks: Acks = {}): Promise<string> {
    const ranges = partitionsOf(await this.fetch(fields, acks)).flatMap(({ acquiredRecords }) => acquiredRecords);
    return ranges.map((each) => `${each.firstOffset}-${each.lastOffset}#${each.deliveryCount}`).join(' ');
  }

  /** Acknowledges records in the first partition, and returns the error name. */
  async say(...acks: Ack[]): Promise<string> {
    const { errorCode, responses } = await this.acknowledge({ [this.#partitions[0]!]: acks });
    return errorName(errorCode || responses[0]!.partitions[0]!.errorCode);
  }

  #topics(acks: Acks) {
    const partitions = Object.entries(acks).map(([partition, list]) => ({
      partitionIndex: Number(partition),
      acknowledgementBatches: list.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
        firstOffset,
        lastOffset,
        acknowledgeTypes,
      })),
    }));
    return partitions.length === 0 ? [] : [{ topicId: this.#topicId, partitions }];
  }
}

export function partitionsOf({ responses }: Decoded<typeof shareFetchResponse>) {
  return responses.flatMap(({ partitions }) => partitions);
}

/** Returns each offset that a ShareFetch response acquired, together with its record value. */
export function deliveredBy(response: Decoded<typeof shareFetchResponse>): DeliveredRecord[] {
  return partitionsOf(response).flatMap(({ partitionIndex: partition, acquiredRecords, records: bytes }) => {
    const data = allBatches(bytes ?? Buffer.alloc(0)).filter(({ isControl }) => !isControl);
    const values = new Map(
      data.flatMap((batch) => [...records(batch)]).map(({ offset, value }) => [offset, `${value}`]),
    );
    return acquiredRecords.flatMap(({ firstOffset, lastOffset, deliveryCount }) =>
      Array.from({ length: lastOffset - firstOffset + 1 }, (_, i) => firstOffset + i).map((offset) => ({
        partition,
        offset,
        deliveryCount,
        value: values.get(offset),
      })),
    );
  });
}
