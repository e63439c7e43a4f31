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
  /** How many partitions each topic claims to have. Default: 1. */
  readonly partitions?: number;
  /** Replaces the partitions of a topic in the response to a Metadata request that names it. */
  readonly named?: (topic: string) => object[] | undefined;
  /** The names in a listing of all topics. Default: those of `topics`. */
  readonly listed?: readonly string[];
  /** How many brokers the source lists. The first `MAX_PORTS` have a port of their own. Default: 1. */
  readonly brokers?: number;
  /** Responses that lack their last byte, by the request's name. */
  readonly unfinished?: Readonly<Record<string, Buffer>>;
  /** Replaces the responses to some requests, by the request's name. */
  readonly responses?: Readonly<Record<string, (request: never) => object>>;
  /** Replaces an encoded response, for example with a corrupted one. */
  readonly tamper?: (frame: Buffer, response: Message) => Buffer;
}

const MIB = 1024 ** 2;
const MAX_PORTS = 20;
const MAX_FETCH_VERSION = 12;
const IDLE_FETCH_MS = 50;
const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const recordOf = (key: string, bytes: number): NewRecord => ({
  timestamp: 1000,
  key: Buffer.from(key),
  value: Buffer.alloc(bytes),
});

/** Inverts V8's `ComputeUnseededHash`, so that the hashes of the first 65,536 results share their low 16 bits. */
function collidingInteger(index: number): number {
  const unshift = (value: number, bits: number) => times(8, () => 0).reduce((x) => value ^ (x >>> bits), value);
  let hash = unshift(index << 16, 16);
  hash = unshift(Math.imul(hash, 0xc8de0639), 4);
  hash = unshift(Math.imul(hash, 0xcccccccd), 12);
  return Math.imul(hash + 1, 0xbfff7fff);
}

/** Returns `count` copies of a batch at consecutive offsets. */
function repeated(batch: Buffer, count: number): Buffer[] {
  const [first, length] = [batch.readBigInt64BE(0), allBatches(batch)[0]!.count];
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

/** The responses for a group with offsets in a topic's first `partitions`. */
function groupWith(groupId: string, name: string, partitions: number) {
  const topics = [
    { name, partitions: times(partitions, (partitionIndex) => ({ partitionIndex, committedOffset: 0 })) },
  ];
  return {
    ListGroupsRequest: () => ({ groups: [{ groupId }] }),
    OffsetFetchRequest: ({ groups }: { groups: object[] }) =>
      groups.length === 0 ? { topics } : { groups: groups.map((group) => ({ ...group, topics })) },
  };
}

interface Attack extends SourceContent {
  /** The problem that the mirror must report, or null if it must copy everything. */
  readonly problem: RegExp | null;
  /** The mirror's client properties. */
  readonly properties?: string;
}

/** A source that responds to each SASL message with `challenge`. */
function saslSource(mechanism: string, challenge: (message: string) => string, offered?: string[]) {
  const options = mechanism === 'OAUTHBEARER' ? 'unsecuredLoginStringClaim_sub="m"' : 'username="m" password="secret"';
  return {
    topics: { data: [] },
    properties: `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=${mechanism}\nsasl.jaas.config=Login required ${options};\n`,
    responses: {
      SaslHandshakeRequest: () =>
        offered ? { errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms: offered } : {},
      SaslAuthenticateRequest: ({ authBytes }: { authBytes: Buffer }) => ({
        authBytes: Buffer.from(challenge(authBytes.toString())),
      }),
    },
  };
}

/** Asks for the most iterations that a client accepts, and responds to the proof with `final`. */
export function scramSource(final: string) {
  return saslSource('SCRAM-SHA-512', (message) =>
    message.startsWith('n,,') ? `r=${message.split(',r=')[1]}x,s=c2FsdA==,i=65536` : final,
  );
}

export const SOURCES: Readonly<Record<string, () => Attack>> = {
  'an enormous SCRAM challenge': () => ({
    ...saslSource('SCRAM-SHA-256', () => ','.repeat(MIB)),
    problem: /authBytes with 1048576 bytes/,
  }),
  'an enormous SCRAM error': () => ({ ...scramSource('e='.padEnd(MIB, 'x')), problem: /authBytes with 1048576 bytes/ }),
  'an enormous OAUTHBEARER error': () => ({
    ...saslSource('OAUTHBEARER', () => 'x'.repeat(MIB)),
    problem: /authBytes with 1048576 bytes/,
  }),
  'too many SASL mechanisms': () => ({
    ...saslSource('PLAIN', () => '', Array(100_000).fill('X')),
    problem: /100000 mechanisms/,
  }),
  'an enormous SASL mechanism': () => ({
    ...saslSource('PLAIN', () => '', ['X'.repeat(32_000)]),
    problem: /mechanisms with 32000 characters/,
  }),
  'too many replicas': () => ({
    topics: { data: [] },
    named: () => [{ replicaNodes: times(100_000, (id) => id) }],
    problem: /100000 replicaNodes/,
  }),
  'expanding schemas': () => ({
    topics: { _schemas: repeated(expandingBatch(), 300) },
    problem: /_schemas has more than 40 MiB of records after parsing/,
  }),
  'schemas that are slow to compare': () => {
    const schema = '\n€'.repeat(180_000);
    // As many as fit in a mirror's limit of text.
    const batches = times(5, (at) => {
      const version = { subject: `s${at}`, version: 1 };
      const [key, value] = [
        { keytype: 'SCHEMA', ...version },
        { ...version, id: at + 1, schema },
      ].map((each) => Buffer.from(JSON.stringify(each)));
      return buildBatch([{ timestamp: 1000, key: key!, value: value! }], { compression: 'zstd', baseOffset: at });
    });
    return { topics: { _schemas: batches, data: [buildBatch([recordOf('k', 1)])] }, problem: null };
  },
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
  'too many partitions': () => ({
    topics: { a: [], b: [], data: [] },
    partitions: 9000,
    problem: /at most 20000 partitions, not 27000/,
  }),
  'endless configs': () => ({
    topics: Object.fromEntries(times(2000, (i) => [`t${i}`, []])),
    responses: {
      DescribeConfigsRequest: ({ resources }: { resources: object[] }) => {
        const configs = times(4, (i) => ({ name: `c${i}`, value: 'x'.repeat(30_000), configSource: 1 }));
        return { results: resources.map((resource) => ({ ...resource, configs })) };
      },
    },
    problem: /more than 64 MiB of metadata/,
  }),
  'wildcard ACLs for many topics': () => ({
    topics: { a: [], b: [], data: [] },
    responses: {
      DescribeAclsRequest: () => {
        const acls = times(40_000, (i) => ({ principal: `User:${i}`, host: '*', operation: 3, permissionType: 3 }));
        return { resources: [{ resourceType: 2, resourceName: '*', patternType: 3, acls }] };
      },
    },
    problem: /too many ACLs/,
  }),
  'long principals for many topics': () => ({
    topics: Object.fromEntries(times(100, (i) => [i === 0 ? 'data' : `t${i}`, []])),
    responses: {
      DescribeAclsRequest: () => {
        const principals = times(900, (i) => `User:${i}`.padEnd(4000, 'x'));
        const acls = principals.map((principal) => ({ principal, host: '*', operation: 3, permissionType: 3 }));
        return { resources: [{ resourceType: 2, resourceName: '*', patternType: 3, acls }] };
      },
    },
    problem: /too many ACLs/,
  }),
  'an enormous group ID': () => ({
    topics: { data: [] },
    responses: { ListGroupsRequest: () => ({ groups: [{ groupId: 'g'.repeat(32_000) }] }) },
    problem: /groupId with 32000 characters/,
  }),
  'offsets of partitions that do not exist': () => ({
    topics: { data: [buildBatch([recordOf('k', 1)])] },
    responses: groupWith('g'.repeat(4000), 'data', 100_000),
    problem: null,
  }),
  'many offsets for a long group ID': () => ({
    topics: { data: [] },
    partitions: 50,
    responses: {
      ...groupWith('', 'data', 50),
      ListGroupsRequest: () => ({ groups: times(100, (i) => ({ groupId: `${i}`.padEnd(4000, 'g') })) }),
    },
    problem: /too many group offsets/,
  }),
  'a repeated topic': () => ({
    topics: { data: [] },
    listed: Array(10_000).fill('data'),
    problem: /twice in a MetadataResponse/,
  }),
  'a repeated partition of a queue': () => ({
    topics: { data: [] },
    responses: {
      ListGroupsRequest: () => ({ groups: [{ groupId: 'queue', groupType: 'share' }] }),
      DescribeShareGroupOffsetsRequest: ({ asksLeader }: { asksLeader: boolean }) => {
        const states = times(10_000, () => ({ firstOffset: -1 }));
        const partitions = asksLeader ? [{ deliveries: {}, states }] : Array(4000).fill({});
        return { groups: [{ groupId: 'queue', topics: [{ topicName: 'data', partitions }] }] };
      },
    },
    problem: /data-0 twice/,
  }),
  'unrequested partitions': () => ({
    topics: { _schemas: [] },
    responses: {
      ListOffsetsRequest: () => ({
        topics: [{ name: 'data', partitions: times(20_000, (partitionIndex) => ({ partitionIndex, errorCode: 6 })) }],
      }),
    },
    problem: /unrequested partitions/,
  }),
  'too many brokers': () => ({
    topics: { data: [] },
    brokers: 10_000,
    problem: /10000 brokers/,
  }),
  'too many leaders': () => ({
    topics: { data: [], __scheduled_messages: [] },
    named: () => times(5000, (index) => ({ partitionIndex: index, leaderId: index })),
    problem: /more than 250 partition leaders/,
  }),
  'partitions that the listing of all topics lacks': () => ({
    topics: { data: [], __scheduled_messages: [] },
    named: () => times(20_001, (partitionIndex) => ({ partitionIndex })),
    problem: /more than 20000 partitions of the requested topics/,
  }),
  'gaps between partition indexes': () => ({
    topics: { data: [] },
    named: () => times(5, (index) => ({ partitionIndex: 1000 * index })),
    problem: /partition 1000 of a topic with 5 partitions/,
  }),
  'too many groups': () => ({
    topics: { data: [] },
    responses: { ListGroupsRequest: () => ({ groups: times(100_001, (i) => ({ groupId: `${i}` })) }) },
    problem: /more than 50000 groups/,
  }),
  'colliding partitions in the coverage of its groups': () => {
    let next = 0;
    const coverage = () => ({ numPartitions: 0, partitions: times(1000, () => collidingInteger(next++ % 2 ** 16)) });
    return {
      topics: { data: [buildBatch([recordOf('k', 1)])] },
      brokers: 40,
      responses: { ListGroupsRequest: () => ({ coverage: coverage() }) },
      problem: null,
    };
  },
  'many tagged fields': () => {
    const unknownTaggedFields = times(10_000, (tag) => ({ tag, data: Buffer.alloc(0) }));
    return {
      topics: { data: [] },
      responses: {
        ListGroupsRequest: () => ({ groups: times(11, (i) => ({ groupId: `${i}`, unknownTaggedFields })) }),
      },
      problem: /too many tagged fields/,
    };
  },
  'unfinished responses from many brokers': () => ({
    topics: { data: [] },
    brokers: 20,
    unfinished: { ListGroupsRequest: Buffer.alloc(60 * MIB) },
    problem: /unfinished responses/,
  }),
  'an enormous response': () => ({
    topics: { data: [buildBatch([recordOf('k', 1)])] },
    tamper: (frame, { name }) => (name === 'FetchResponse' ? Buffer.concat([frame, Buffer.alloc(65 * MIB)]) : frame),
    problem: /67108864/,
  }),
};

/** Starts a server on loopback that acts as a cluster without groups or ACLs. */
export async function startSource({
  topics,
  partitions: partitionCount = 1,
  named,
  listed = Object.keys(topics),
  brokers = 1,
  unfinished,
  responses,
  tamper = (frame) => frame,
}: SourceContent) {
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
      brokers: times(brokers, (nodeId) => ({ nodeId, host: '127.0.0.1', port: ports[nodeId % ports.length] })),
      topics: (request.topics?.map(({ name }) => name) ?? listed).map((name) =>
        logs.has(name)
          ? {
              name,
              partitions:
                (request.topics && named?.(name)) ??
                times(partitionCount, (partitionIndex) => ({ partitionIndex, leaderId: 0 })),
            }
          : { name, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
      ),
    }),
    FindCoordinatorRequest: () => ({ host: '127.0.0.1', port: ports[0] }),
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
    const start = unfinished?.[request.name];
    if (start !== undefined) {
      start.writeInt32BE(start.length - 3);
      socket.write(start);
      return;
    }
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
  const servers = times(Math.min(brokers, MAX_PORTS), () => createServer(accept).listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports: number[] = servers.map((server) => Object(server.address()).port);
  const close = (): void => {
    for (const server of servers) server.close();
    for (const socket of sockets) socket.destroy();
  };
  return { address: `127.0.0.1:${ports[0]}`, endOf, close };
}
