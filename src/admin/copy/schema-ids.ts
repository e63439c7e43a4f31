/**
 * Reserves a source's schema IDs when its schemas are not copied, so that no copied message is decoded with a schema
 * that is registered here later. Only the highest ID of each context is kept in memory, so a registry can be far larger
 * than a copy allows.
 */
import { KafkaError } from '../../../protocol/errors.ts';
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
/** Leaves a quarter of what a registry can load for this cluster's own schemas. */
const MAX_LOADED_BYTES = 96 * 1024 ** 2;
/** Every reservation and permanent deletion writes all contexts, so a source may add some only while there are few. */
const MAX_RESERVED_CONTEXTS = 100;
const MAX_RESERVED_CONTEXTS_BYTES = 64 * 1024;

/**
 * If the source can only be read in part, or only some of its contexts fit, this reserves those IDs before it rejects.
 * Rejects with MESSAGE_TOO_LARGE at any limit.
 * @param readSource visits the records of the source's registry
 */
export async function reserveSchemaIds(
  cluster: Cluster,
  topic: string,
  readSource: (visit: RecordVisitor) => Promise<unknown>,
): Promise<void> {
  const wanted = new Map<string, number>();
  const want = raiser(wanted, Number.POSITIVE_INFINITY, MAX_CONTEXTS_BYTES);
  let isComplete = true;
  try {
    await readSource(
      idVisitor("the source's registry", (context, id) => {
        // A source that is not trusted with schemas must not use up this cluster's IDs either.
        if (id >= MAX_ID / 2 || context.length > MAX_NAME_CHARS) return;
        if (want(context, id) === 'refused') isComplete = false;
      }),
    );
  } finally {
    if (wanted.size > 0 && !(await cluster.retrying(() => reserve(cluster, topic, wanted)))) isComplete = false;
  }
  if (isComplete) return;
  const limits = `${MAX_RESERVED_CONTEXTS}, or ${MAX_RESERVED_CONTEXTS_BYTES / 1024} KiB of names`;
  const excess = `this cluster's ${topic} would have too many contexts (more than ${limits})`;
  throw new KafkaError('MESSAGE_TOO_LARGE', `${excess}, so the IDs of some new contexts are not reserved`);
}

/** Resolves with whether all contexts fit. */
async function reserve(cluster: Cluster, topic: string, wanted: ReadonlyMap<string, number>): Promise<boolean> {
  const ids = new Map<string, number>();
  const visit = idVisitor(topic, (context, id) => ids.set(context, Math.max(id, ids.get(context) ?? 0)));
  // Unlike the registry, this also counts repeated highest IDs, so that a source cannot add them without limit.
  const budget = new ScanBudget(topic, MAX_LOADED_BYTES, '');
  let isFull = false;
  const charge: typeof budget.spendOnJson = (record) => {
    try {
      if (!isFull) budget.spendOnJson(record);
    } catch {
      isFull = true;
    }
  };
  const endOffset = await scanSchemas(cluster, topic, (record) => {
    visit(record);
    charge(record);
  });
  const raise = raiser(ids, MAX_RESERVED_CONTEXTS, MAX_RESERVED_CONTEXTS_BYTES);
  const outcomes = new Set([...wanted].map(([context, id]) => raise(context, id)));
  if (outcomes.has('raised')) {
    const record = highestIdsRecord(ids);
    charge({ key: Buffer.from(record.key), value: Buffer.from(record.value!), headers: [] });
    if (isFull) {
      const excess = `this cluster's ${topic} would have more than ${MAX_LOADED_BYTES / 1024 ** 2} MiB of records after parsing`;
      throw new KafkaError('MESSAGE_TOO_LARGE', `${excess}. Compact that topic`);
    }
    if (endOffset === undefined) await createSchemasTopic(cluster, topic);
    await appendSchemas(cluster, topic, endOffset ?? 0, [record]);
  }
  return !outcomes.has('refused');
}

/** Returns a function that raises a context's ID. It adds contexts other than the default one only while they fit. */
function raiser(ids: Map<string, number>, maxContexts: number, maxBytes: number) {
  const contexts = [...ids.keys()].filter((context) => context !== '.');
  let count = contexts.length;
  let bytes = contexts.reduce((sum, context) => sum + bytesOfContext(context), 0);
  return (context: string, id: number): 'raised' | 'unchanged' | 'refused' => {
    if (id <= (ids.get(context) ?? 0)) return 'unchanged';
    if (!ids.has(context) && context !== '.') {
      bytes += bytesOfContext(context);
      if (++count > maxContexts || bytes > maxBytes) return 'refused';
    }
    ids.set(context, id);
    return 'raised';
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
