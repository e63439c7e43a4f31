import type { Cluster } from '../../client/cluster.ts';
import { PartitionReader } from '../../client/consume/partition-reader.ts';
import { pack } from './packed.ts';
import type { SchemaParser } from './parser.ts';
import type { TopicPart } from './saved-choice.ts';
import { decodeValues, type SchemaSource } from './tasks.ts';
import type { Framing } from './wire.ts';

/** Limits both the records that are read and their JSON text. */
const SAMPLE_BYTES = 8 * 1024 * 1024;

/** The framing of a topic's latest keys or values, if all that fit the schema have the same. */
export async function sharedFraming(
  parser: SchemaParser,
  cluster: Cluster,
  { topic, part }: TopicPart,
  { source, message }: { readonly source: SchemaSource; readonly message: string | undefined },
): Promise<Framing | undefined> {
  const reader = new PartitionReader(cluster, { onOversized: () => {} });
  await reader.open(topic, { kind: 'fromEnd', count: 10 });
  const messages = await reader.read({ maxMessages: 100, maxBytes: SAMPLE_BYTES });
  const values = messages.flatMap((each) => each[part] ?? []);

  const { uses, failures } = await parser.run(decodeValues, {
    source,
    plain: { message },
    values: pack(values),
    prefixBytes: new Uint8Array(values.length),
    maxTextBytes: SAMPLE_BYTES,
    budgetBytes: SAMPLE_BYTES,
    isSearch: false,
  });
  const firstDecoded = values.findIndex((_, index) => !failures.has(index));
  return uses.size === 1 ? uses.get(firstDecoded)?.framing : undefined;
}
