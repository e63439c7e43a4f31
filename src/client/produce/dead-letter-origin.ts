/** Reads the headers in which Spring for Apache Kafka and Kafka Connect record where a dead letter came from. */

interface Header {
  readonly key: string;
  readonly value: Uint8Array | null;
}

export interface Origin {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly offset: number | undefined;
}

const CONVENTIONS = [
  { prefix: 'kafka_dlt-original-', parsePartition: parseInt32, parseOffset: parseInt64 },
  { prefix: 'kafka_original-', parsePartition: parseInt32, parseOffset: parseInt64 },
  { prefix: '__connect.errors.', parsePartition: decimalParser(9), parseOffset: decimalParser(15) },
];
const ORIGIN_KEYS = new Set(
  CONVENTIONS.flatMap(({ prefix }) => [`${prefix}topic`, `${prefix}partition`, `${prefix}offset`]),
);
/** Bounds the work for a record with thousands of origin headers. Real ones have one per retry. */
const MAX_ORIGINS = 100;
const utf8 = new TextDecoder();

export function isOriginHeader({ key }: Pick<Header, 'key'>): boolean {
  return ORIGIN_KEYS.has(key);
}

/** Returns the origins in header order. Spring appends one for each retry topic, so the first is the original topic. */
export function originsOf(headers: readonly Header[]): Origin[] {
  const origins: Origin[] = [];
  for (const [at, { key, value }] of headers.entries()) {
    const convention = CONVENTIONS.find(({ prefix }) => key === `${prefix}topic`);
    if (convention === undefined || value === null) {
      continue;
    }

    const occurrence = headers.slice(0, at).filter((header) => header.key === key).length;
    const partition = headers.filter((header) => header.key === `${convention.prefix}partition`)[occurrence]?.value;
    const offset = headers.filter((header) => header.key === `${convention.prefix}offset`)[occurrence]?.value;
    origins.push({
      topic: utf8.decode(value),
      partition: partition ? convention.parsePartition(partition) : undefined,
      offset: offset ? convention.parseOffset(offset) : undefined,
    });
    if (origins.length === MAX_ORIGINS) {
      break;
    }
  }
  return origins;
}

export function parseInt32(bytes: Uint8Array): number | undefined {
  const number = bytes.length === 4 ? new DataView(bytes.buffer, bytes.byteOffset).getInt32(0) : -1;
  return number >= 0 ? number : undefined;
}

export function parseInt64(bytes: Uint8Array): number | undefined {
  const number = bytes.length === 8 ? Number(new DataView(bytes.buffer, bytes.byteOffset).getBigInt64(0)) : -1;
  return number >= 0 && Number.isSafeInteger(number) ? number : undefined;
}

function decimalParser(maxDigits: number): (bytes: Uint8Array) => number | undefined {
  return (bytes) => {
    const text = utf8.decode(bytes);
    return text.length <= maxDigits && /^\d+$/.test(text) ? Number(text) : undefined;
  };
}
