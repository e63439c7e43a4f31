/** The console consumer's `DefaultMessageFormatter`. */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { parseAssignment, UsageError } from '../../../src/cli/commands/arguments.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import type { ConsumedMessage } from '../../../src/client/messages.ts';
import { describeConfigs } from '../../../src/client/resources/configs.ts';
import { getOrInsert } from '../../../src/common/collections/get-or-insert.ts';
import { choice, type Options } from './options.ts';

export type Formatter = (message: ConsumedMessage, cluster: Cluster) => Promise<Buffer>;

const FIELDS = ['timestamp', 'partition', 'offset', 'headers', 'key', 'value'] as const;
const PROPERTIES = [
  ...FIELDS.map((field) => `print.${field}`),
  'key.separator',
  'line.separator',
  'headers.separator',
  'null.literal',
  'key.deserializer',
  'value.deserializer',
];

export function formatterOf(options: Options): Formatter {
  for (const name of options.all('formatter')) choice(withoutPackage(name), ['DefaultMessageFormatter']);
  const properties = new Map([
    ['print.value', 'true'],
    ...options.all('formatter-property', 'property').map(parseAssignment),
  ]);
  for (const key of properties.keys()) choice(key, PROPERTIES);
  const bytesOf = (key: string, otherwise: string) => Buffer.from(properties.get(key) ?? otherwise);
  const separator = bytesOf('key.separator', '\t');
  const lineEnd = bytesOf('line.separator', '\n');
  const nothing = bytesOf('null.literal', 'null');
  const deserialized = (field: 'key' | 'value') => {
    const name =
      options.optional(`${field}-deserializer`) ?? properties.get(`${field}.deserializer`) ?? 'StringDeserializer';
    const isLong = choice(withoutPackage(name), ['StringDeserializer', 'LongDeserializer']) === 'LongDeserializer';
    return ({ [field]: bytes, offset }: ConsumedMessage) => {
      if (!isLong || bytes === null) return bytes ?? nothing;
      if (bytes.length !== 8) throw new UsageError(`the ${field} at offset ${offset} is not a long of 8 bytes`);
      return String(bytes.readBigInt64BE());
    };
  };
  const timestampTypes = new Map<string, Promise<string>>();
  const formats: Record<
    (typeof FIELDS)[number],
    (...args: Parameters<Formatter>) => Buffer | string | Promise<string>
  > = {
    timestamp: async ({ topic, timestamp }, cluster) =>
      `${await getOrInsert(timestampTypes, topic, () => timestampTypeOf(cluster, topic))}:${timestamp}`,
    partition: ({ partition }) => `Partition:${partition}`,
    offset: ({ offset }) => `Offset:${offset}`,
    headers: ({ headers }) =>
      headers.map(({ key, value }) => `${key}:${value ?? nothing}`).join(properties.get('headers.separator')) ||
      'NO_HEADERS',
    key: deserialized('key'),
    value: deserialized('value'),
  };
  const shown = FIELDS.filter((field) => properties.get(`print.${field}`)?.trim().toLowerCase() === 'true');
  return async (message, cluster) => {
    const cells = await Promise.all(shown.map((field) => formats[field](message, cluster)));
    return Buffer.concat(cells.flatMap((cell, at) => [Buffer.from(cell), at < cells.length - 1 ? separator : lineEnd]));
  };
}

function withoutPackage(className: string): string {
  return className.replace(/.*\./, '');
}

/** Samsa's client does not report the type per record. A user who may not read the topic's config sees the default. */
async function timestampTypeOf(cluster: Cluster, topic: string): Promise<string> {
  const configs = await describeConfigs(cluster, { type: ConfigResourceType.TOPIC, name: topic }).catch(() => []);
  return configs.find(({ name }) => name === 'message.timestamp.type')?.value ?? 'CreateTime';
}
