/**
 * Reserves a source's schema IDs when its schemas are not copied, so that no copied message is decoded with a schema
 * that is registered here later. Only the highest ID of each context is kept in memory, so a registry can be far larger
 * than a copy allows.
 */
import type { Cluster } from '../../client/cluster.ts';
import { createSchemasTopic, HIGHEST_IDS_KEY, highestIdsRecord, MAX_ID } from '../../client/schemas-topic.ts';
import { ScanBudget } from '../../common/records/scan-budget.ts';
import { bytesOfContext, contextOf, isId, MAX_CONTEXTS_BYTES, MAX_NAME_CHARS } from './schema-selection.ts';
import { appendSchemas, fieldsOf, type RecordVisitor, scanSchemas } from './schemas.ts';

/** Limits the time that a scan takes. */
const MAX_SCANNED_BYTES = 512 * 1024 ** 2;
/** A record is parsed in one step. */
const MAX_PARSED_BYTES = 8 * 1024 ** 2;
const MAX_KEY_BYTES = 16 * 1024;

/**
 * If the source can only be read in part, this reserves the IDs in that part before it rejects.
 * @param readSource visits the records of the source's registry
 */
export async function reserveSchemaIds(
  cluster: Cluster,
  topic: string,
  readSource: (visit: RecordVisitor) => Promise<unknown>,
): Promise<void> {
  const wanted = new Map<string, number>();
  const want = raiser(wanted);
  try {
    await readSource(
      idVisitor("the source's registry", (context, id) => {
        // A source that is not trusted with schemas must not use up this cluster's IDs either.
        if (id < MAX_ID / 2 && context.length <= MAX_NAME_CHARS) want(context, id);
      }),
    );
  } finally {
    if (wanted.size > 0) await cluster.retrying(() => reserve(cluster, topic, wanted));
  }
}

async function reserve(cluster: Cluster, topic: string, wanted: ReadonlyMap<string, number>): Promise<void> {
  const ids = new Map<string, number>();
  const endOffset = await scanSchemas(
    cluster,
    topic,
    idVisitor(topic, (context, id) => ids.set(context, Math.max(id, ids.get(context) ?? 0))),
  );
  const raise = raiser(ids);
  if ([...wanted].filter(([context, id]) => raise(context, id)).length === 0) return;
  if (endOffset === undefined) await createSchemasTopic(cluster, topic);
  await appendSchemas(cluster, topic, endOffset ?? 0, [highestIdsRecord(ids)]);
}

/** Returns a function that raises a context's ID, and tells whether it did. It adds contexts only while they fit. */
function raiser(ids: Map<string, number>): (context: string, id: number) => boolean {
  let bytes = [...ids.keys()].reduce((sum, context) => sum + bytesOfContext(context), 0);
  return (context, id) => {
    if (id <= (ids.get(context) ?? 0)) return false;
    if (!ids.has(context) && context !== '.') {
      bytes += bytesOfContext(context);
      if (bytes > MAX_CONTEXTS_BYTES) return false;
    }
    ids.set(context, id);
    return true;
  };
}

function idVisitor(name: string, found: (context: string, id: number) => void): RecordVisitor {
  const budget = new ScanBudget(name, MAX_SCANNED_BYTES, 'Compact its topic');
  return (record) => {
    const { key, value } = record;
    const text = key && key.length <= MAX_KEY_BYTES ? key.toString() : '';
    const hasIds = text === HIGHEST_IDS_KEY || text.includes('"SCHEMA"');
    if (!hasIds || !value || value.length > MAX_PARSED_BYTES) return budget.spend([record]);
    budget.spendOnJson(record);
    if (text === HIGHEST_IDS_KEY) {
      const { highestIds } = fieldsOf(value.toString());
      const entries = typeof highestIds === 'object' ? Object.entries(highestIds ?? {}) : [];
      for (const [context, id] of entries) if (isId(id)) found(context, id);
    } else {
      const [{ keytype, subject }, { id }] = [fieldsOf(text), fieldsOf(value.toString())];
      if (keytype === 'SCHEMA' && isId(id)) found(contextOf(typeof subject === 'string' ? subject : ''), id);
    }
  };
}
