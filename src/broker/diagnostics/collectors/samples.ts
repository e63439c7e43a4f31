import type { BatchView, Record } from '../../../../protocol/records/batch.ts';
import { crc32 } from '../../../../protocol/records/crc32c.ts';
import { murmur2 } from '../../../common/collections/java-hash.ts';
import { inlineRecords } from '../../../common/records/inline.ts';
import type { Partition } from '../../replication/partition.ts';
import { type KeySample, RECENT_MS } from '../evidence.ts';
import { applicationOf } from '../libraries.ts';
import type { DiagnosticsPorts } from '../ports.ts';
import type { Link } from './clients.ts';
import { recent } from './recent.ts';
import type { Incidents } from './writes.ts';

const BATCHES_PER_SECOND = 100;
const RECORDS_PER_BATCH = 20;
/** Larger batches are skipped. This also bounds the time that decoding their headers takes. */
const MAX_BATCH_BYTES = 64 * 1024;
const MAX_SAMPLES = 200;
const MAX_KEYS = 200;
/** Serializers that do not prefix the value put the schema ID in a header. */
const SCHEMA_HEADER = /schema|apicurio/i;

interface Sample extends Omit<KeySample, 'partitioners' | 'isSpreading' | 'keys' | 'atMs'> {
  partitioners: KeySample['partitioners'];
  isSpreading: boolean;
  readonly keys: Map<number, KeySample['keys'][number]>;
  atMs: number;
}

/**
 * Reads a sample of the produced records, for their keys' partitions and their values' schema IDs. It keeps hashes and
 * IDs, never contents, and runs only with `samsa.diagnostics=full`.
 */
export class SampleCollector {
  readonly #ports: Pick<DiagnosticsPorts, 'image' | 'config'>;
  readonly #incidents: Incidents;
  readonly #samples = recent<string, Sample>(MAX_SAMPLES);
  #second = { startMs: Number.NEGATIVE_INFINITY, batches: 0 };

  constructor(ports: Pick<DiagnosticsPorts, 'image' | 'config'>, incidents: Incidents) {
    this.#ports = ports;
    this.#incidents = incidents;
  }

  /** A `BatchListener`. */
  appended(batch: BatchView, partition: Partition, baseOffset: number, link: Link, nowMs: number): void {
    if (nowMs - this.#second.startMs >= 1000) this.#second = { startMs: nowMs, batches: 0 };
    if (baseOffset < 0 || batch.sizeInBytes > MAX_BATCH_BYTES) return;
    this.#second.batches++;
    if (this.#second.batches > BATCHES_PER_SECOND) return;

    const hasRegistry = this.#ports.image().topicsByName.has(this.#ports.config.schemaRegistryTopic);
    for (const [index, record] of firstRecords(batch).entries()) {
      if (record.key !== null) this.#addKey(record.key, partition, baseOffset + index, link, nowMs);

      const schemaId = hasRegistry ? schemaIdOf(record) : undefined;
      if (schemaId === undefined) continue;

      const { topicPartition } = partition;
      const { sender: client } = link.client;
      this.#incidents.add(`${schemaId} ${topicPartition.topic} ${applicationOf(client)}`, {
        kind: 'value',
        client,
        ...topicPartition,
        offset: baseOffset + index,
        schemaId,
        atMs: nowMs,
      });
    }
  }

  #addKey(key: Buffer, { topicPartition, topicId }: Partition, offset: number, { client }: Link, atMs: number): void {
    const { topic, partition } = topicPartition;
    const partitionCount = this.#ports.image().topicsById.get(topicId)?.partitions.size ?? 1;
    if (partitionCount === 1) return;

    const subject = `${topicId} ${partitionCount} ${client.key}`;
    let sample = this.#samples.get(subject);
    // A producer that has restarted may have a new partitioner.
    if (sample === undefined || sample.atMs < client.connectedMs) {
      sample = {
        client: client.sender,
        topic,
        partitionCount,
        partitioners: ['murmur2', 'crc32'],
        isSpreading: false,
        keys: new Map(),
        atMs,
      };
    }
    this.#samples.set(subject, sample);

    const hashes = { murmur2: murmur2(key) & 0x7fffffff, crc32: crc32(key) };
    sample.partitioners = sample.partitioners.filter((name) => hashes[name] % partitionCount === partition);
    const previousPartition = sample.keys.get(hashes.murmur2)?.[1] ?? partition;
    sample.isSpreading ||= previousPartition !== partition;
    sample.atMs = atMs;

    sample.keys.set(hashes.murmur2, [hashes.murmur2, partition, offset]);
    // Keep the lowest hashes, so that the samples of different producers contain the same keys.
    if (sample.keys.size > MAX_KEYS) sample.keys.delete(Math.max(...sample.keys.keys()));
  }

  keys(nowMs: number): KeySample[] {
    return [...this.#samples.values()]
      .filter(({ atMs }) => nowMs - atMs < 5 * RECENT_MS)
      .map((sample) => ({ ...sample, keys: [...sample.keys.values()] }));
  }

  reset(): void {
    this.#samples.clear();
  }
}

function firstRecords(batch: BatchView): Record[] {
  const found: Record[] = [];
  try {
    for (const record of inlineRecords(batch)) {
      if (found.push(record) === RECORDS_PER_BATCH) break;
    }
  } catch {
    // The batch expands to more than may be decompressed on the event loop, so it is not sampled.
  }
  return found;
}

/** The ID in Confluent's wire format, null if the value has none, or undefined if that cannot be known. */
function schemaIdOf({ value, headers }: Record): number | null | undefined {
  return headers.some(({ key }) => SCHEMA_HEADER.test(key)) ? undefined : schemaIdIn(value);
}

/** Like `schemaIdOf`, for a key or a value by itself. */
export function schemaIdIn(value: Buffer | null): number | null | undefined {
  if (value === null || value.length === 0) return undefined;

  const magic = value[0];
  const hasGuid = magic === 1 && value.length >= 17;
  if (hasGuid) return undefined;

  const hasId = magic === 0 && value.length >= 5;
  if (!hasId) return null;

  // Apicurio's IDs have eight bytes, so they begin with zeros.
  const id = value.readInt32BE(1);
  return id === 0 ? undefined : id;
}
