/** Reads the headers in which Spring for Apache Kafka and Kafka Connect record where a dead letter came from. */

interface Header {
  readonly key: string;
  readonly value: Uint8Array | null;
}

export interface Origin {
  readonly topic: string;
  readonly partition: number | undefined;
}

const CONVENTIONS = [
  { topicKey: 'kafka_dlt-original-topic', partitionKey: 'kafka_dlt-original-partition', parse: parseInt32 },
  { topicKey: 'kafka_original-topic', partitionKey: 'kafka_original-partition', parse: parseInt32 },
  { topicKey: '__connect.errors.topic', partitionKey: '__connect.errors.partition', parse: parseDecimal },
];
/** Bounds the work for a record with thousands of origin headers. Real ones have one per retry. */
const MAX_ORIGINS = 100;
const utf8 = new TextDecoder();

export function isOriginHeader({ key }: Pick<Header, 'key'>): boolean {
  return CONVENTIONS.some(({ topicKey, partitionKey }) => key === topicKey || key === partitionKey);
}

/** Returns the origins in header order. Spring appends one for each retry topic, so the first is the original topic. */
export function originsOf(headers: readonly Header[]): Origin[] {
  const origins: Origin[] = [];
  for (const [at, { key, value }] of headers.entries()) {
    const convention = CONVENTIONS.find(({ topicKey }) => key === topicKey);
    if (convention === undefined || value === null) {
      continue;
    }

    const occurrence = headers.slice(0, at).filter((header) => header.key === key).length;
    const bytes = headers.filter((header) => header.key === convention.partitionKey)[occurrence]?.value;
    origins.push({ topic: utf8.decode(value), partition: bytes ? convention.parse(bytes) : undefined });
    if (origins.length === MAX_ORIGINS) {
      break;
    }
  }
  return origins;
}

function parseInt32(bytes: Uint8Array): number | undefined {
  const number = bytes.length === 4 ? new DataView(bytes.buffer, bytes.byteOffset).getInt32(0) : -1;
  return number >= 0 ? number : undefined;
}

function parseDecimal(bytes: Uint8Array): number | undefined {
  const text = utf8.decode(bytes);
  return /^\d{1,9}$/.test(text) ? Number(text) : undefined;
}
