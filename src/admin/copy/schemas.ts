/** Copies a schema registry's records between clusters. Schemas keep their IDs, which messages refer to. */

import { KafkaError } from '../../../protocol/errors.ts';
import { ORIGIN_HEADER } from '../../../protocol/samsa/mirror.ts';
import type { Cluster } from '../../client/cluster.ts';
import { boundsOf, existing } from '../../client/consume/offsets.ts';
import { scan } from '../../client/consume/scan.ts';
import { appendAt, createSchemasTopic, REGISTRY_READ, type SchemaRecord } from '../../client/schemas/schemas-topic.ts';
import { brokerLimits, mapInSlices } from './limits.ts';
import { type CopiedTopicIds, settingsForCopies } from './plain-schemas.ts';
import { RegistrySnapshot } from './registry-snapshot.ts';
import { type SchemaScope, type SchemaSelection, selectSchemas } from './schema-selection.ts';

const MIB = 1024 ** 2;
/** Keeps a batch of several records well below the default `max.message.bytes`. */
const BATCH_BYTES = MIB / 2;
/** The default of `http.consume.max.record.bytes`. */
const DEFAULT_READ_BYTES = 4 * MIB;
/** An upper bound for what a copied record takes in addition to its key and value. */
const RECORD_OVERHEAD_BYTES = 256;

/** Identifies a registry across mirrors and backups. The topic ID changes if its topic is recreated. */
export function originOf(clusterId: string | null, topicId: string): string {
  return `${clusterId}/${topicId}`;
}

/**
 * Appends what this cluster's registry lacks of `source`. If another client writes to it meanwhile, starts again. A
 * restore that would skip schemas appends nothing, because it fails.
 */
export async function copySchemas(
  cluster: Cluster,
  topic: string,
  source: RegistrySnapshot,
  { dryRun = false, ...scope }: Omit<SchemaScope, 'maxRecordBytes'> & { readonly dryRun?: boolean | undefined },
): Promise<SchemaSelection> {
  const maxRecordBytes = await readableRecordBytes(cluster);
  return cluster.retrying(async () => {
    const { snapshot, endOffset } = await readRegistry(cluster, topic);
    const selection = selectSchemas(source, snapshot, { ...scope, maxRecordBytes });
    const { records } = selection;
    const isRefused = scope.mode === 'restore' && selection.skipped !== undefined;
    if (records.length === 0 || dryRun || isRefused) return selection;
    if (endOffset === undefined) await createSchemasTopic(cluster, topic, configsFor(records));
    let offset = endOffset ?? 0;
    for (const batch of inBatches(records)) {
      await append(cluster, topic, offset, batch, scope.origin);
      offset += batch.length;
    }
    return selection;
  });
}

/** Gives copied topics the plain schemas that this cluster has saved for their originals. */
export function restorePlainSchemas(cluster: Cluster, topic: string, topicIds: CopiedTopicIds): Promise<void> {
  return cluster.retrying(async () => {
    const { snapshot, endOffset = 0 } = await readRegistry(cluster, topic);
    let offset = endOffset;
    for (const { key, value, origin } of settingsForCopies(snapshot, topicIds)) {
      await append(cluster, topic, offset++, [{ key, value }], origin);
    }
  });
}

/** If the topic does not exist, or the user may not describe it, the snapshot is empty and has no end offset. */
export async function readRegistry(cluster: Cluster, topic: string) {
  const snapshot = new RegistrySnapshot();
  const range = await offsetRangeOf(cluster, topic);
  if (range === undefined) return { snapshot, endOffset: undefined };
  let offset = range.start;
  for await (const { messages, nextOffset } of scan(
    cluster,
    { topic, partition: 0, offset },
    range.end,
    REGISTRY_READ,
  )) {
    await mapInSlices(cluster, messages, (message) => snapshot.add(message));
    offset = nextOffset;
  }
  return { snapshot, endOffset: offset };
}

/** Undefined if the topic does not exist. */
export async function offsetRangeOf(cluster: Cluster, topic: string) {
  const place = { topic, partition: 0 };
  if ((await existing(cluster, [place])).length === 0) return undefined;
  const [start, end] = (await cluster.retrying(() => boundsOf(cluster, [place])))[0]!;
  return { start, end };
}

/** Rejects with a retriable error if the topic no longer ends at the offset. */
async function append(
  cluster: Cluster,
  topic: string,
  offset: number,
  batch: readonly SchemaRecord[],
  origin?: string,
) {
  const headers = origin === undefined ? {} : { [ORIGIN_HEADER]: origin };
  const isAppended = await appendAt(cluster, { topic, partition: 0 }, offset, batch, headers).catch(
    (failure: unknown) => {
      if (!(failure instanceof KafkaError && failure.error === 'MESSAGE_TOO_LARGE')) throw failure;
      throw new KafkaError(failure.error, `${failure.message}. Raise max.message.bytes of this cluster's ${topic}`);
    },
  );
  if (!isAppended) throw new KafkaError('REQUEST_TIMED_OUT', `another client keeps writing to ${topic}; try again`);
}

/** The largest key and value that this cluster's registry reads. One larger record would fail all its requests. */
async function readableRecordBytes(cluster: Cluster): Promise<number> {
  const limit = Math.min(...(await brokerLimits(cluster, 'http.consume.max.record.bytes')));
  return (Number.isFinite(limit) ? limit : DEFAULT_READ_BYTES) - RECORD_OVERHEAD_BYTES;
}

/** The configs that a new topic needs if a record exceeds the default batch limit. */
function configsFor(records: readonly SchemaRecord[]) {
  const largest = records.reduce((most, record) => Math.max(most, sizeOf(record)), 0);
  return largest > MIB ? { 'max.message.bytes': String(largest) } : {};
}

function sizeOf({ key, value }: SchemaRecord): number {
  return RECORD_OVERHEAD_BYTES + Buffer.byteLength(key) + Buffer.byteLength(value ?? '');
}

function* inBatches(records: readonly SchemaRecord[]): Generator<SchemaRecord[]> {
  let batch: SchemaRecord[] = [];
  let bytes = 0;
  for (const record of records) {
    if (batch.length > 0 && bytes + sizeOf(record) > BATCH_BYTES) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(record);
    bytes += sizeOf(record);
  }
  yield batch;
}
