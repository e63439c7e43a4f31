/** Reads the outputs of a run: its committed records, the rows of `--state`, and its calls to APIs. */
import type { Json } from '../../../protocol/json.ts';
import { memoize } from '../../common/collections/get-or-insert.ts';
import { stateCommands } from '../options.ts';
import { type Item, isRecord, type Outputs, rowsOf } from '../outputs/item.ts';
import type { ProcessTree } from '../processes/process-tree.ts';
import { route } from '../test-broker.ts';
import type { Run } from './run.ts';

export interface OutputSnapshot {
  /** Every topic that the application has read or written, and the state. */
  readonly outputs: Outputs;
  /** A `--state` command that failed. */
  readonly stateFailure: ProcessTree | undefined;
}

/**
 * Reads all outputs. A change in the `--state` rows counts as progress, because the broker cannot see database writes.
 */
export async function readOutputs(run: Run): Promise<OutputSnapshot> {
  const texts = new Map<string, string>();
  let stateFailure: ProcessTree | undefined;
  for (const [name, command] of stateCommands(run.setup.flags)) {
    const printed = await run.shell(command);
    if (printed.exit === 0) texts.set(name, printed.stdout);
    else stateFailure = printed;
  }

  const writes = await readWrites(run);
  const records = [...writes.values()].flat().filter(isRecord);
  const states = new Map(
    Array.from(texts, ([name, text]) => [name, reusingItems(run, name, rowsOf(text, name, records))]),
  );
  const rows = [...states.values()].flat();
  if (stateFailure === undefined) run.observeState(rows);
  return { outputs: new Map([...writes, ...states]), stateFailure };
}

const latestItems = memoize((_: Run) => new Map<string, readonly Item[]>());

/** Keeps the objects of unchanged items, so that a large output is not parsed and stored again at each reading. */
function reusingItems(run: Run, name: string, items: readonly Item[]): readonly Item[] {
  const known = Map.groupBy(latestItems(run).get(name) ?? [], (item) => JSON.stringify(item));
  const reused = items.map((item) => known.get(JSON.stringify(item))?.pop() ?? item);
  latestItems(run).set(name, reused);
  return reused;
}

/** The outputs that can still be read after the application has shut down. */
export async function readWrites(run: Run): Promise<Outputs> {
  const outputs = await readTopics(run);
  for (const { api } of run.network.dependencies) if (api !== undefined) outputs.set(api.name, [...api.items]);
  return outputs;
}

/** The broker writes a share group's dead letters, so the application's requests do not reveal these topics. */
export async function queueLetterTopicsOf({ broker, history }: Run): Promise<string[]> {
  if (!history.traits.has('share-group')) return [];
  const { topics } = await broker.call<{ topics: string[] }>('GET', '/topics');
  return topics.filter((topic) => topic.startsWith('dlq.') && !history.readTopics.has(topic));
}

/** Keys and values in a format of the schema registry are returned as JSON text, so that their fields can be compared. */
async function readTopics(run: Run): Promise<Map<string, readonly Item[]>> {
  const { broker, history } = run;
  const found = new Map<string, readonly Item[]>();
  const topics = new Set([...history.writtenTopics, ...history.readTopics, ...(await queueLetterTopicsOf(run))]);
  for (const topic of topics) {
    const stored = await broker.call<{ records: Required<Item>[] }>('GET', route`/topics/${topic}/records`);
    const isEncoded = broker.ready.httpUrl !== null && stored.records.some(mayHaveSchema);
    const records = isEncoded ? await run.unobserved(() => readDecoded(run, topic)) : stored.records;
    const items = records.map(({ key, value, headers, partition, offset }) => ({
      topic,
      key,
      value,
      headers,
      partition,
      offset,
    }));
    found.set(topic, reusingItems(run, topic, items));
  }
  return found;
}

/**
 * Whether a record may use the schema registry: it has a schema ID header, or its key or value starts with the magic
 * byte 0.
 */
function mayHaveSchema({ key, value, headers }: Item): boolean {
  const startsWithZero = (part: Json): boolean => /^"\\u0000|^{"base64":"A[A-P]/.test(JSON.stringify(part));
  return [key, value].some(startsWithZero) || Object.keys(headers).some((name) => name.endsWith('_schema_id'));
}

async function readDecoded({ broker }: Run, topic: string): Promise<Required<Item>[]> {
  type Page = { messages: Required<Item>[]; next: { offset: string }; more: boolean };
  const records: Required<Item>[] = [];
  for (let offset = 'earliest'; ;) {
    const query = new URLSearchParams({ topic, offset, decode: 'true', isolation: 'read_committed', wait: '0' });
    const { messages, next, more } = await broker.call<Page>('GET', `${broker.ready.httpUrl}/consume?${query}`);
    records.push(...messages);
    if (!more || next.offset === offset) return records;
    offset = next.offset;
  }
}
