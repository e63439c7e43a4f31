/** Reads and writes the raw records of a cluster's `_schemas`. */

import { ORIGIN_HEADER } from '../../protocol/samsa/mirror.ts';
import { RegistrySnapshot } from '../../src/admin/copy/registry-snapshot.ts';
import { offsetRangeOf } from '../../src/admin/copy/schemas.ts';
import type { Cluster } from '../../src/client/cluster.ts';
import { scan } from '../../src/client/consume/scan.ts';
import { appendAt, createSchemasTopic, type SchemaRecord } from '../../src/client/schemas/schemas-topic.ts';

const PLACE = { topic: '_schemas', partition: 0 };

/** Appends one batch, and creates the topic if necessary. */
export async function addSchemas(cluster: Cluster, records: readonly SchemaRecord[]): Promise<void> {
  await cluster.retrying(() => createSchemasTopic(cluster, PLACE.topic));
  await cluster.retrying(async () => {
    const end = (await offsetRangeOf(cluster, PLACE.topic))?.end ?? 0;
    if (!(await appendAt(cluster, PLACE, end, records))) throw new Error('another client has written to _schemas');
  });
}

export function readSchemas(cluster: Cluster): Promise<SchemaRecord[]> {
  return cluster.retrying(async () => {
    const records: SchemaRecord[] = [];
    const { start = 0, end = 0 } = (await offsetRangeOf(cluster, PLACE.topic)) ?? {};
    for await (const { messages } of scan(cluster, { ...PLACE, offset: start }, end)) {
      for (const { key, value } of messages) records.push({ key: String(key), value: value && String(value) });
    }
    return records;
  });
}

type StoredRecord = SchemaRecord & { readonly origin?: string };

/** Marks a record as a mirror or a restore does. */
export function copied(record: SchemaRecord, origin: string): StoredRecord {
  return { ...record, origin };
}

export function snapshotOf(records: readonly StoredRecord[]): RegistrySnapshot {
  const snapshot = new RegistrySnapshot();
  for (const [offset, { key, value, origin }] of records.entries()) {
    const headers = origin === undefined ? [] : [{ key: ORIGIN_HEADER, value: Buffer.from(origin) }];
    snapshot.add({ offset, key: Buffer.from(key), value: value === null ? null : Buffer.from(value), headers });
  }
  return snapshot;
}
