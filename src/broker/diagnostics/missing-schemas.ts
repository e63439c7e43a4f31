import { ErrorCode } from '../../../protocol/errors.ts';
import { batches } from '../../../protocol/records/batch.ts';
import { READ_EVIDENCE } from '../../../protocol/samsa/schema/read-evidence.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import { inlineRecords } from '../../common/records/inline.ts';
import { recent } from './collectors/recent.ts';
import { schemaIdIn } from './collectors/samples.ts';
import { RECENT_MS, type SchemaEvidence } from './evidence.ts';
import { PEER_TIMEOUT_MS } from './examination-limits.ts';
import type { DiagnosticsPorts } from './ports.ts';

const MAX_IDS = 1000;
/** As long as the finding about a consumer that has exited lasts. */
const NOT_FOUND_MS = 10 * RECENT_MS;
const MAX_POSITIONS = 100;
/** A consumer that commits per poll can fail on any record of that poll. This is the default `max.poll.records`. */
const MAX_RECORDS = 500;
const MAX_BYTES = 256 * 1024;
const MAX_IDS_PER_POSITION = 10;

export type StuckAt = TopicPartition & { readonly offset: number };

/**
 * Finds out whether stuck consumers lack a schema. Any broker may have served the failed lookup, and only the partition's
 * leader has the record, so the coordinator asks both.
 */
export class MissingSchemas {
  readonly #ports: DiagnosticsPorts;
  /** When this broker's registry last returned 404, by schema ID. */
  readonly #notFound = recent<IntegerKey, number>(MAX_IDS);

  constructor(ports: DiagnosticsPorts) {
    this.#ports = ports;
  }

  lookedUp(schemaId: number, isFound: boolean): void {
    if (isFound) this.#notFound.delete(integerKey(schemaId));
    else if (schemaId === (schemaId | 0)) this.#notFound.set(integerKey(schemaId), this.#ports.clock.monotonic());
  }

  /** The evidence of all brokers that respond in time. No record is read unless a lookup has failed. */
  async gather(stuckAt: readonly StuckAt[]): Promise<SchemaEvidence> {
    const schemaIdsNotFound = (await this.#askAll([])).flatMap((each) => each.schemaIdsNotFound);
    const responses = schemaIdsNotFound.length === 0 ? [] : await this.#askAll(stuckAt);
    return { schemaUses: responses.flatMap(({ schemaUses }) => schemaUses), schemaIdsNotFound };
  }

  async #askAll(stuckAt: readonly StuckAt[]): Promise<SchemaEvidence[]> {
    const { brokerClient, clock, config, image } = this.#ports;
    const responses: SchemaEvidence[] = [];
    const ask = async (id: number): Promise<void> => {
      if (id === config.nodeId) return void responses.push(await this.own(stuckAt));
      const response = await brokerClient.send(id, READ_EVIDENCE, { stuckAt });
      if (response.errorCode === ErrorCode.NONE) responses.push(response);
    };
    const live = [...image().brokers.values()].filter(({ fenced }) => !fenced);
    await waitAtMost(clock, PEER_TIMEOUT_MS, Promise.allSettled(live.map(({ id }) => ask(id))));
    return [...responses];
  }

  /** This broker's failed lookups, and the schema IDs in the partitions that it leads. */
  async own(stuckAt: readonly StuckAt[]): Promise<SchemaEvidence> {
    const schemaUses: SchemaEvidence['schemaUses'][number][] = [];
    const slices = this.#ports.timeBudget.slices().begin();
    for (const { topic, partition, offset } of stuckAt.slice(0, MAX_POSITIONS)) {
      if (slices.isOver) await slices.pause();
      const firstUses = await this.#schemaIdsFrom({ topic, partition, offset });
      for (const [schemaId, recordOffset] of firstUses) {
        schemaUses.push({ topic, partition, offset, recordOffset, schemaId });
      }
    }

    const nowMs = this.#ports.clock.monotonic();
    const failed = [...this.#notFound].filter(([, atMs]) => nowMs - atMs < NOT_FOUND_MS);
    return { schemaUses, schemaIdsNotFound: failed.map(([schemaId]) => Number(schemaId)) };
  }

  /** Returns the offset of the first record with each schema ID. */
  async #schemaIdsFrom({ topic, partition, offset }: StuckAt): Promise<Map<number, number>> {
    const firstUses = new Map<number, number>();
    const replica = this.#ports.replicas.find(topic, partition);
    if (!replica?.isLeader) return firstUses;

    const options = { maxBytes: MAX_BYTES, minOneMessage: true, isolation: 'highWatermark' } as const;
    // The log reports its own failures, and the offset may have been deleted.
    const buffers = (await replica.log.read(offset, options).catch(() => undefined))?.records ?? [];
    try {
      for (const batch of buffers.flatMap((buffer) => [...batches(buffer)])) {
        if (batch.baseOffset >= offset + MAX_RECORDS) break;
        for (const record of batch.isControl ? [] : inlineRecords(batch)) {
          if (record.offset < offset || record.offset >= offset + MAX_RECORDS) continue;
          for (const id of [schemaIdIn(record.key), schemaIdIn(record.value)]) {
            const isNew = typeof id === 'number' && !firstUses.has(id);
            if (isNew && firstUses.size < MAX_IDS_PER_POSITION) firstUses.set(id, record.offset);
          }
        }
      }
    } catch {
      // The batch expands to more than may be decompressed on the event loop, so the search ends there.
    } finally {
      for (const buffer of buffers) this.#ports.buffers.release(buffer);
    }
    return firstUses;
  }

  reset(): void {
    this.#notFound.clear();
  }
}
