/** A mirror source that serves whatever it is given, and the attacks that the `hostile-input` suite also uses. */
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { codec } from '../../../protocol/codec.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { decodeRequestHeader, encodeResponseHeader, peekRequest } from '../../../protocol/headers.ts';
import { allBatches, BatchView, type NewRecord } from '../../../protocol/records/batch.ts';
import { buildBatch, withCodec } from '../../../protocol/records/builder.ts';
import { compress } from '../../../protocol/records/compression.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import { BATCH_HEADER_BYTES } from '../../../protocol/records/layout.ts';
import { apis } from '../../../protocol/schema/requests.ts';
import { type Message, versionRange } from '../../../protocol/schema/table.ts';
import { Writer } from '../../../protocol/wire/writer.ts';
import { buildLegacy } from '../../support/legacy-messages.ts';

export interface SourceContent {
  /** The batches of each topic's only partition. */
  readonly topics: Readonly<Record<string, readonly Buffer[]>>;
  /** Replaces the responses to some requests, by the request's name. */
  readonly responses?: Readonly<Record<string, (request: never) => object>>;
  /** Replaces an encoded response, for example with a corrupted one. */
  readonly tamper?: (frame: Buffer, response: Message) => Buffer;
}

const MIB = 1024 ** 2;
const MAX_FETCH_VERSION = 12;
const IDLE_FETCH_MS = 50;
const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const recordOf = (key: string, bytes: number): NewRecord => ({
  timestamp: 1000,
  key: Buffer.from(key),
  value: Buffer.alloc(bytes),
});

/** Returns `count` copies of a batch at consecutive offsets. */
function repeated(batch: Buffer, count: number): Buffer[] {
  const first = batch.readBigInt64BE(0);
  const length = allBatches(batch)[0]!.count;
  return times(count, (index) => {
    const copy = Buffer.from(batch);
    copy.writeBigInt64BE(first + BigInt(index * length));
    return copy;
  });
}

/** A zstd batch of a few hundred bytes that expands to `count` records of 1 MB. */
export function expandingBatch(change: Partial<NewRecord> = {}, count = 16): Buffer {
  return buildBatch(
    times(count, (i) => ({ ...recordOf(`k${i}`, 1_000_000), ...change })),
    { compression: 'zstd' },
  );
}

function expandingMarker(): Buffer {
  const marker = buildEndTxnMarker({
    type: 'abort',
    producerId: 1,
    producerEpoch: 0,
    coordinatorEpoch: 0,
    timestamp: 1,
  });
  const body = Buffer.concat([marker.subarray(BATCH_HEADER_BYTES), Buffer.alloc(16 * MIB)]);
  return withCodec(allBatches(marker)[0]!, 'zstd', compress('zstd', body));
}

const legacy = (bytes: number) => buildLegacy([recordOf('k', bytes)], { magic: 1, compression: 'gzip' });

interface Attack extends SourceContent {
  /** The problem that the mirror must report, or null if it must copy everything. */
  readonly problem: RegExp | null;
}

export const SOURCES: Readonly<Record<string, () => Attack>> = {
  'an enormous offset': () => ({
    topics: { data: [buildBatch([recordOf('k', 1)], { baseOffset: 2 ** 52 })] },
    problem: /refusing to copy offset 4503599627370496/,
  }),
  'expanding markers': () => ({
    topics: { data: repeated(expandingMarker(), 300) },
    problem: /refusing to copy the marker at offset 0/,
  }),
  'expanding legacy messages': () => ({
    topics: { data: repeated(legacy(16 * MIB), 100) },
    problem: /refusing to copy the legacy message at offset 0/,
  }),
  'many legacy messages': () => ({ topics: { data: repeated(legacy(MIB), 20) }, problem: null }),
  'many batches': () => ({ topics: { data: repeated(buildBatch([recordOf('', 0)]), 25_000) }, problem: null }),
};

/** Starts a server on loopback that acts as a cluster without groups or ACLs. */
export async function startSource({ topics, responses, tamper = (frame) => frame }: SourceContent) {
  const logs = new Map(
    Object.entries(topics).map(([name, stored]) => [name, stored.map((bytes) => new BatchView(bytes))]),
  );
  const endOf = (topic: string): number =>
    (logs.get(topic) ?? []).reduce(
      (end, { nextOffset }) => (Number.isSafeInteger(nextOffset) ? Math.max(end, nextOffset) : end),
      0,
    );
  const read = (topic: string, offset: number, maxBytes: number): Buffer => {
    const parts: Buffer[] = [];
    for (const batch of logs.get(topic) ?? []) {
      if (batch.lastOffset < offset) continue;
      parts.push(batch.bytes());
      maxBytes -= batch.sizeInBytes;
      if (maxBytes <= 0) break;
    }
    return Buffer.concat(parts);
  };
  type Named = { readonly name: string };
  const responders: Record<string, (request: never) => object> = {
    ApiVersionsRequest: () => ({
      apiKeys: apis.map(({ request: { apiKey, versions, name } }) => ({
        apiKey,
        minVersion: versionRange(versions).low,
        maxVersion: name === 'FetchRequest' ? MAX_FETCH_VERSION : versionRange(versions).high,
      })),
    }),
    MetadataRequest: (request: { topics: Named[] | null }) => ({
      clusterId: 'hostile',
      brokers: [{ nodeId: 0, host: '127.0.0.1', port }],
      topics: (request.topics?.map(({ name }) => name) ?? Object.keys(topics)).map((name) =>
        logs.has(name)
          ? { name, partitions: [{ partitionIndex: 0, leaderId: 0 }] }
          : { name, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
      ),
    }),
    FindCoordinatorRequest: () => ({ host: '127.0.0.1', port }),
    DescribeConfigsRequest: ({ resources }: { resources: object[] }) => ({ results: resources }),
    DescribeAclsRequest: () => ({ errorCode: ErrorCode.SECURITY_DISABLED }),
    ListOffsetsRequest: (request: {
      topics: (Named & { partitions: { partitionIndex: number; timestamp: bigint }[] })[];
    }) => ({
      topics: request.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, timestamp }) => ({
          partitionIndex,
          offset: timestamp === -1n ? endOf(name) : 0,
        })),
      })),
    }),
    FetchRequest: (request: {
      topics: { topic: string; partitions: { partition: number; fetchOffset: number; partitionMaxBytes: number }[] }[];
    }) => ({
      responses: request.topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(({ partition, fetchOffset, partitionMaxBytes }) => ({
          partitionIndex: partition,
          highWatermark: endOf(topic),
          logStartOffset: 0,
          records: read(topic, fetchOffset, partitionMaxBytes),
        })),
      })),
    }),
    ...responses,
  };
  const serve = (socket: Socket, frame: Buffer): void => {
    const { apiKey, apiVersion } = peekRequest(frame);
    const { request, response } = apis.find((api) => api.request.apiKey === apiKey)!;
    const { header, body } = decodeRequestHeader(frame, request);
    const decoded = codec(request, apiVersion).decode(body);
    const writer = new Writer();
    encodeResponseHeader(response, apiVersion, header.correlationId, writer);
    codec(response, apiVersion).encode(responders[request.name]?.(decoded as never) ?? {}, writer);
    const bytes = tamper(writer.toBuffer(), response);
    const size = Buffer.alloc(4);
    size.writeInt32BE(bytes.length);
    // Delay a fetch that has no records, as a broker does, so that the mirror does not spin.
    const isIdle = request.name === 'FetchRequest' && bytes.length < 100;
    socket.pause();
    setTimeout(() => socket.resume().write(Buffer.concat([size, bytes])), isIdle ? IDLE_FETCH_MS : 0);
  };
  const sockets = new Set<Socket>();
  const accept = (socket: Socket): void => {
    let pending = Buffer.alloc(0);
    sockets.add(socket.on('error', () => {}).on('close', () => sockets.delete(socket)));
    socket.on('data', (chunk: Buffer) => {
      pending = Buffer.concat([pending, chunk]);
      while (pending.length >= 4 && pending.length >= 4 + pending.readInt32BE(0)) {
        const end = 4 + pending.readInt32BE(0);
        serve(socket, pending.subarray(4, end));
        pending = pending.subarray(end);
      }
    });
  };
  const server = createServer(accept).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const port: number = Object(server.address()).port;
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return { address: `127.0.0.1:${port}`, endOf, close };
}
