/** The attacks on each Kafka API, derived from its request schema. */

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { apis, buildBatch, EncodeError, encodeWhole, errorName, messageNamed } from 'samsa-kafka/protocol';
import { decodeResponse } from '../../../protocol/frames.ts';
import { longName, PATTERNS } from '../../../test/fuzz/corpus/hostile.ts';
import { FUZZ_SIZES, requestVariants, type Variant } from '../../../test/fuzz/variants.ts';
import type { ApiName, RequestOf } from '../../harness/raw/connection.ts';
import { framed } from '../fairness/load.ts';
import { type Attack, type Row, times } from './row.ts';
import { password } from './target.ts';

export type WhileUnread = (socket: Socket) => Promise<unknown>;

const sizes = { ...FUZZ_SIZES, longNames: 600, requests: 200, entries: 20_000 };
/** How many connections send a request without reading its response, and how long they stay open. */
const unread = { connections: 40, ms: 2000 };
const responseTimeoutMs = 60_000;

export function kafkaRows(): Row[] {
  return apis.map(({ request, response }) => {
    const api = request.name.replace(/Request$/, '') as ApiName;
    const listener = request.listeners?.includes('broker') ? 'broker' : 'controller';
    return {
      name: api,
      async *attacks(target) {
        const scene = await target.newScene();
        const { version, valid, variants } = requestVariants(request, scene, sizes);
        const attack = (name: string, frames: Buffer[]): Attack => ({
          name,
          async send(user) {
            const responses = await exchange(target.ports[listener], user, frames, api);
            // Decode only the first and the last response, because decoding all of them would take most of the run
            // time.
            const ends = responses.length > 2 ? [responses[0]!, responses.at(-1)!] : responses;
            const codes = ends.map((frame) => errorName(firstError(decodeResponse(response, version, frame))));
            return responses.length < frames.length ? [...codes, 'closed'] : codes;
          },
        });
        const clientIds = times(sizes.longNames / 20, (i) => framed(api, version, valid, longName(i)));
        yield attack('colliding client IDs', clientIds);
        for (const { name, bodies } of [...variants, ...(special[api]?.(valid) ?? [])]) {
          try {
            const frames = bodies().map((body) => framed(api, version, body as RequestOf<ApiName>));
            yield attack(name, frames);
            if (name.startsWith('many entries') && !/of (249|4096) /.test(name) && !api.startsWith('Sasl')) {
              yield { name: `unread: ${name}`, send: (user) => neverRead(target.ports[listener], user, frames) };
            }
          } catch (error) {
            // An int8 array cannot hold many distinct values, so it is filled with duplicates instead.
            if (!(error instanceof EncodeError && name.startsWith('many entries'))) throw error;
          }
        }
        yield attack('a valid request', [framed(api, version, valid)]);
      },
    };
  });
}

/**
 * Handwritten attacks that cannot be derived from a request schema: malicious values nested in byte fields or configs,
 * and small requests that make the broker store a lot of state.
 */
const special: { [Api in ApiName]?: (valid: RequestOf<Api>) => Variant<RequestOf<Api>>[] } = {
  Metadata: (valid) => [
    {
      name: '1,900 colliding names',
      bodies: () => [{ ...valid, topics: times(1900, (i) => ({ name: longName(i) })) }],
    },
  ],
  Produce: (valid) => {
    const headers = times(55, (i) => ({ key: longName(i), value: null }));
    const partitionData = [{ index: 0, records: buildBatch([{ timestamp: 1, key: null, value: null, headers }]) }];
    const body = { ...valid, topicData: [{ ...valid.topicData?.[0], partitionData }] };
    return [{ name: 'colliding header names', bodies: () => times(10, () => body) }];
  },
  JoinGroup: (valid) => {
    const topics = times(sizes.longNames, longName);
    const subscription = encodeWhole(messageNamed('ConsumerProtocolSubscription')!, 0, { topics, userData: null });
    const protocols = [{ name: 'range', metadata: Buffer.concat([Buffer.alloc(2), subscription]) }];
    // A static member joins in a single request, without the MEMBER_ID_REQUIRED round trip.
    const body = { ...valid, groupId: `${valid.groupId}-static`, groupInstanceId: 'static', protocols };
    return [{ name: 'colliding names in the subscription', bodies: () => [body] }];
  },
  IncrementalAlterConfigs: () =>
    Object.entries(PATTERNS).map(([name, pattern]) => {
      const configs = [{ name: 'match', configOperation: 0, value: `client_id=${pattern}` }];
      const resources = [{ resourceType: 16, resourceName: 'metrics', configs }];
      return { name: `${name} in a client metrics subscription`, bodies: () => [{ resources }] };
    }),
  ConsumerGroupHeartbeat: largeSubscriptions,
  ShareGroupHeartbeat: largeSubscriptions,
  StreamsGroupHeartbeat: (valid) => {
    const taskOffsets = times(45_000, (i) => ({ subtopologyId: i.toString(36), partition: 0, offset: 1 }));
    // Join first, because task offsets are stored only for existing groups.
    const joins = times(45, (i) => ({ ...valid, groupId: `offsets-${i}` }));
    const reports = joins.map((join) => ({ ...join, taskOffsets, taskEndOffsets: taskOffsets }));
    return [{ name: '70 MB of task offsets', bodies: () => [...joins, ...reports] }];
  },
};

function largeSubscriptions(valid: RequestOf<'ShareGroupHeartbeat'>) {
  const join = (member: number) => {
    const subscribedTopicNames = times(sizes.entries, (i) => `${member}-${i}`);
    return { ...valid, groupId: `${valid.groupId}-large`, memberId: `m${member}`, subscribedTopicNames };
  };
  return [{ name: '20 members with large subscriptions', bodies: () => times(20, join) }];
}

async function neverRead(port: number, user: string, frames: Buffer[]) {
  const until = sleep(unread.ms);
  await Promise.all(times(unread.connections, () => exchange(port, user, frames, undefined, () => until)));
  // A request on another connection waits behind the abandoned ones, which would otherwise affect the next attack.
  await exchange(port, user, frames);
  return [];
}

function firstError(value: unknown): number {
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return 0;
  for (const [name, inner] of Object.entries(value)) {
    const code = name.endsWith('rrorCode') ? inner : firstError(inner);
    if (code !== 0) return code;
  }
  return 0;
}

/**
 * Authenticates, pipelines the frames, and resolves with the responses that arrive before the broker closes the
 * connection.
 * @param stopBefore if this is a SASL API, authentication stops before this step and the frames are sent in its place
 * @param unreadUntil if set, no response is read, and the connection is reset when this function's promise resolves
 */
export async function exchange(
  port: number,
  user: string,
  frames: Buffer[],
  stopBefore?: ApiName,
  unreadUntil?: WhileUnread,
): Promise<Buffer[]> {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  let isLate = false;
  socket.setNoDelay().setTimeout(responseTimeoutMs, () => {
    isLate = true;
    socket.destroy();
  });
  await once(socket, 'connect');
  const responses = framesOf(socket);
  try {
    for (const [api, version, body] of [
      ['SaslHandshake', 1, { mechanism: 'PLAIN' }],
      ['SaslAuthenticate', 2, { authBytes: Buffer.from(`\0${user}\0${password}`) }],
    ] as const) {
      if (api === stopBefore) break;
      socket.write(framed(api, version, body));
      const { value } = await responses.next();
      // In both SASL responses, the error code directly follows the header. The SaslAuthenticate header is one byte
      // longer than the SaslHandshake header.
      if (value?.readInt16BE(3 + version) !== 0) throw new Error(`${api} failed for ${user}`);
    }
    const received: Buffer[] = [];
    for (const frame of frames) socket.write(frame);
    if (unreadUntil !== undefined) {
      return await unreadUntil(socket)
        .then(() => socket.resetAndDestroy())
        .then(() => []);
    }
    for await (const frame of responses) if (received.push(frame) === frames.length) break;
    if (isLate) throw new Error(`no response within ${responseTimeoutMs} ms`);
    return received;
  } finally {
    socket.destroy();
  }
}

async function* framesOf(socket: Socket): AsyncGenerator<Buffer, undefined> {
  let chunks: Buffer[] = [];
  let length = 0;
  let needed = 4;
  try {
    for await (const chunk of socket) {
      chunks.push(chunk);
      length += chunk.length;
      if (length < needed) continue;
      let bytes = Buffer.concat(chunks);
      for (;;) {
        needed = bytes.length < 4 ? 4 : 4 + bytes.readInt32BE(0);
        if (bytes.length < needed) break;
        yield bytes.subarray(4, needed);
        bytes = bytes.subarray(needed);
      }
      chunks = [bytes];
      length = bytes.length;
    }
  } catch (error) {
    if (!['ECONNRESET', 'EPIPE', 'ERR_STREAM_PREMATURE_CLOSE'].includes((error as NodeJS.ErrnoException).code ?? '')) {
      throw error;
    }
  }
}
