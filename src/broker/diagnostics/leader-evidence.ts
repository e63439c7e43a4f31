/** Converts the evidence that brokers exchange to and from ReadEvidence responses. */
import { nanToNull, nullToNaN } from '../../../protocol/samsa/schema/define.ts';
import type { READ_EVIDENCE } from '../../../protocol/samsa/schema/read-evidence.ts';
import type { Decoded, Encodable } from '../../../protocol/schema/table.ts';
import type { KeySample, PartitionView } from './evidence.ts';

/** What one broker knows about some topics and clients. */
export interface LeaderEvidence {
  readonly nowMs: number;
  readonly partitions: readonly PartitionView[];
  readonly keys: readonly KeySample[];
  /** Those of the requested client IDs that have connected to it. */
  readonly clientIds: readonly string[];
  /** Those of the requested client IDs that have joined one of its groups. */
  readonly groupClientIds: readonly string[];
}

type Response = (typeof READ_EVIDENCE)[1];

export function evidenceToWire(evidence: LeaderEvidence): Encodable<Response> {
  return {
    ...evidence,
    partitions: evidence.partitions.map((partition) => ({
      ...partition,
      reads: partition.reads.map((read) => ({
        ...read,
        firstDeliveryMs: nullToNaN(read.firstDeliveryMs),
        closedMs: nullToNaN(read.closedMs),
      })),
    })),
    keys: evidence.keys.map((sample) => ({
      ...sample,
      partitioners: sample.partitioners.map((name) => ({ name })),
      keys: sample.keys.map(([hash, partition, offset]) => ({ hash, partition, offset })),
    })),
  };
}

/** Also converts the other broker's times to this broker's monotonic clock, which now shows `nowMs`. */
export function evidenceFromWire(response: Decoded<Response>, nowMs: number): LeaderEvidence {
  const shiftMs = nowMs - response.nowMs;
  const shifted = <T extends { readonly atMs: number }>(event: T): T => ({ ...event, atMs: event.atMs + shiftMs });
  return {
    ...response,
    nowMs,
    partitions: response.partitions.map(({ transaction, reads, ...partition }) => ({
      ...partition,
      transaction: transaction && { ...transaction, sinceMs: transaction.sinceMs + shiftMs },
      reads: reads.map((read) => ({
        ...read,
        firstMs: read.firstMs + shiftMs,
        firstDeliveryMs: nanToNull(read.firstDeliveryMs + shiftMs),
        fetchedMs: read.fetchedMs + shiftMs,
        offers: read.offers.map(shifted),
        resets: read.resets.map(shifted),
        rewind: read.rewind && shifted(read.rewind),
        outOfRange: read.outOfRange && shifted(read.outOfRange),
        closedMs: nanToNull(read.closedMs + shiftMs),
      })),
    })),
    keys: response.keys.map((sample) => ({
      ...shifted(sample),
      partitioners: sample.partitioners.map(({ name }) => name),
      keys: sample.keys.map(({ hash, partition, offset }) => [hash, partition, offset]),
    })),
  };
}
