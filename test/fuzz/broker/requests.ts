/** Fuzzes every API and version that a broker serves. Each fuzzing round uses its own topics, group and producer. */
import { errorName } from '../../../protocol/errors.ts';
import { decodeResponse, encodeRequest } from '../../../protocol/frames.ts';
import { samsaApis } from '../../../protocol/samsa/schema/requests.ts';
import { apis } from '../../../protocol/schema/requests.ts';
import { type Message, versionRange } from '../../../protocol/schema/table.ts';
import { framed } from '../../broker/network/framed.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { compressedBatch, damagedBatch, validBatch } from '../batches.ts';
import { bodyOf, type KnownValues, type Values } from '../bodies.ts';
import { fitting, fittingOfApi, HARMLESS_BY_API, type Scene, THEMES, WAITS } from '../corpus/requests.ts';
import { HIGHEST_INT64, LOWEST_INT64, STRINGS } from '../corpus/values.ts';
import { type FuzzRandom, inTime } from '../support.ts';
import { FUZZ_SIZES, requestVariants } from '../variants.ts';
import type { BrokerProcess } from './broker-process.ts';

const FRAMES_A_ROUND = 800;
const byKey = new Map<number, { request: Message; response: Message }>(
  [...apis, ...samsaApis].map((each) => [each.request.apiKey!, each]),
);
/** The API keys that brokers serve. Controller APIs are covered by `nodes.fuzz.test.ts`. */
const KEYS = [...byKey].filter(([, { request }]) => request.listeners?.includes('broker')).map(([key]) => key);
/**
 * The API keys of JoinGroup and SyncGroup. These requests wait for other members, so each is sent on its own
 * connection.
 */
const WAITING = [11, 14];
/** Corrupting a request to one of these APIs could stop the broker or create thousands of partitions. */
const DANGEROUS = [19, 33, 37, 44, 49, 57, 64, 80, 81, 88, 94];
const LEARNT = new Set([
  'memberId',
  'memberEpoch',
  'generationId',
  'producerId',
  'producerEpoch',
  'sessionId',
  'baseOffset',
  'firstOffset',
  'lastOffset',
  'hmac',
  'clientInstanceId',
  'subscriptionId',
]);
/**
 * The fuzzer does not reuse values from the responses of these APIs, because they describe the groups and producers of
 * other rounds.
 */
const NOT_LEARNT_FROM = [15, 41, 61, 65, 66, 69, 77, 89];
/**
 * Matches intentional UNKNOWN_SERVER_ERROR responses: there is no dedicated error code for a share partition without
 * state (`share-partition.ts`).
 */
const ON_PURPOSE = /Message":"(share group|failed to persist the state of \S+ in share group) /;
const INT64_ENDS = [
  [int64(BigInt(HIGHEST_INT64)), int64(2n ** 63n - 1n)],
  [int64(BigInt(LOWEST_INT64)), int64(-(2n ** 63n))],
] as const;

function int64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(value);
  return bytes;
}

interface Made {
  readonly key: number;
  readonly version: number;
  readonly body: Record<string, unknown>;
  readonly frame: Buffer;
}

type Damage = (random: FuzzRandom, batch: Buffer) => Buffer;

class Round {
  readonly #broker: BrokerProcess;
  readonly #random: FuzzRandom;
  readonly #scene: Scene;
  readonly #fitting: Values;
  readonly #byApi = new Map<string, Values>();
  #known: KnownValues;

  constructor(broker: BrokerProcess, random: FuzzRandom, scene: Scene, damage: Damage) {
    this.#broker = broker;
    this.#random = random;
    this.#scene = scene;
    this.#fitting = { ...fitting(scene, () => this.#known), records: [() => damage(random, this.#batch())] };
    this.#known = {
      byName: {},
      oddness: 1,
      numbers: [0, 1, 2],
      strings: [scene.name, `${scene.name}-b`, `${scene.name}-c`],
      uuids: [...scene.topicIds, 'AAAAAAAAAAAAAAAAAAAAAA', 'AAAAAAAAAAAAAAAAAAAAAg'],
    };
  }

  #batch(): Buffer {
    const { producerId, producerEpoch } = this.#scene.learnt;
    const random = this.#random;
    if (random.oneIn(2) || producerId === undefined) return validBatch(random);
    return validBatch(random, {
      producerId: Number(producerId),
      producerEpoch: Math.max(0, Number(producerEpoch ?? 0)),
      baseSequence: random.one([0, 0, 0, 1, 2, 3, 4, 0x7fffffff]),
      isTransactional: !random.oneIn(4),
    });
  }

  /** @param waits the candidate values for the request's timeout and wait time fields */
  make(key: number, waits: Values): Made {
    const random = this.#random;
    const { request } = byKey.get(key)!;
    const { low, high: highest } = versionRange(request.versions);
    const high = request.latestVersionUnstable ? Math.max(low, highest - 1) : highest;
    const version = random.oneIn(2) ? high : low + random.below(high - low + 1);
    const isFirst = random.oneIn(5);
    const byName = this.#byApi.get(`${key} ${isFirst}`) ?? {
      ...this.#fitting,
      ...fittingOfApi(key, this.#scene, isFirst),
    };
    this.#byApi.set(`${key} ${isFirst}`, byName);
    const fixed = { ...waits, ...HARMLESS_BY_API[key] };
    this.#known = { ...this.#known, byName, fixed, oddness: random.one([3, 10, 30, 100]) };
    const body: Record<string, unknown> = { ...bodyOf(random, request.fields, version, this.#known) };
    // Set `validateOnly` on changes to broker configs and default quotas, because applying them would also affect the
    // well-behaved client.
    if ([33, 44, 49].includes(key) && /"resourceType":[48]\b|"entityName":null/.test(JSON.stringify(body))) {
      body.validateOnly = true;
    }
    // UpdateFeatures has `validateOnly` only in version 1 and later.
    if (key === 57 && version === 0) body.featureUpdates = [];
    const clientId = random.oneIn(30) ? random.one(STRINGS) : 'fuzz';
    const frame = encodeRequest(request, { apiVersion: version, correlationId: 1, clientId }, Object(body));
    for (const [mark, end] of INT64_ENDS) {
      for (let at = frame.indexOf(mark); at >= 0; at = frame.indexOf(mark, at)) end.copy(frame, at);
    }
    return { key, version, body, frame };
  }

  /** Throws if the response is missing, malformed or contains UNKNOWN_SERVER_ERROR. */
  async ask(client: RawClient, { key, version, body, frame }: Made): Promise<void> {
    const { request, response } = byKey.get(key)!;
    try {
      const result = decodeResponse(response, version, await inTime('the request', client.sendFrame(frame)));
      const codes = this.#read(result, !NOT_LEARNT_FROM.includes(key), []);
      const code = codes.find((each) => each !== 0) ?? 0;
      this.#broker.count(`${request.name} ${errorName(code)}`);
      const { learnt } = this.#scene;
      for (const epoch of ['sessionEpoch', 'shareSessionEpoch']) {
        if (Object(result).errorCode === 0 && epoch in body) learnt[epoch] = Number(body[epoch]) + 1;
      }
      if (codes.includes(-1) && !ON_PURPOSE.test(shown(result))) {
        throw new Error(`UNKNOWN_SERVER_ERROR ${/Message":(".+?")/.exec(shown(result))?.[1]}`);
      }
    } catch (cause) {
      throw new Error(`${request.name}: ${Object(cause).message}\nversion ${version}: ${shown(body)}`, { cause });
    }
  }

  /** Remembers the IDs and epochs in a response, and collects its error codes. */
  #read(value: object, learns: boolean, codes: number[]): number[] {
    const isGood = learns && [undefined, 0, 79].includes(Object(value).errorCode);
    for (const [name, inner] of Object.entries(value)) {
      if (name.endsWith('rrorCode')) codes.push(inner);
      else if (LEARNT.has(name)) {
        if (isGood && inner !== null && inner !== -1) this.#scene.learnt[name] = inner;
      } else if (typeof inner === 'object' && inner !== null && !Buffer.isBuffer(inner)) {
        this.#read(inner, learns, codes);
      }
    }
    return codes;
  }
}

const shown = (value: object): string =>
  JSON.stringify(value, (_, inner) => {
    if (inner?.type === 'Buffer') return Buffer.from(inner.data).toString('hex').slice(0, 600);
    if (typeof inner === 'bigint') return String(inner);
    return typeof inner === 'string' && inner.length > 200 ? `${inner.slice(0, 80)}… (${inner.length})` : inner;
  });

/** Creates two topics for this fuzzing round, calls `use`, and then deletes the topics. */
export async function withScene(
  broker: BrokerProcess,
  random: FuzzRandom,
  use: (scene: Scene) => Promise<void>,
): Promise<void> {
  const name = `f${random.bytes(6).toString('hex')}`;
  const admin = await broker.connect();
  const topics = [name, `${name}-b`].map((each) => ({ name: each, numPartitions: 2, replicationFactor: 1 }));
  try {
    const created = await inTime('CreateTopics', admin.request(api.createTopics, 7, { topics, timeoutMs: 30_000 }));
    await use({
      name,
      directory: broker.directory,
      topicIds: created.topics.map(({ topicId }) => topicId),
      learnt: {},
    });
  } finally {
    const topicNames = [name, `${name}-b`, `${name}-c`];
    const deleted = admin.request(api.deleteTopics, 5, { topicNames, timeoutMs: 30_000 });
    await inTime('DeleteTopics', deleted).finally(() => admin.close());
  }
}

function roundOf(keysOf: (random: FuzzRandom) => () => number, damage: Damage) {
  return (broker: BrokerProcess, random: FuzzRandom): Promise<void> =>
    withScene(broker, random, async (scene) => {
      const round = new Round(broker, random, scene, damage);
      const nextKey = keysOf(random);
      // Only authenticated users can get delegation tokens.
      const client = await broker.connect('SASL_PLAINTEXT');
      const apart: Promise<unknown>[] = [];
      const failures: unknown[] = [];
      const failed = (failure: unknown) => failures.push(failure);
      // The window is the number of requests in flight. With a window of 1, each request can use values from earlier
      // responses; a larger window tests pipelining.
      const window = random.one([1, 1, 4, 16]);
      const sent: Promise<unknown>[] = [];
      const alone = async (use: (other: RawClient) => unknown) => {
        const other = await broker.connect();
        const using = Promise.resolve(use(other)).catch(failed);
        apart.push(using.finally(() => other.socket.end()));
      };
      try {
        await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
        await client.request(api.saslAuthenticate, 2, { authBytes: Buffer.from('\0alice\0secret') });
        for (let count = 0; count < FRAMES_A_ROUND && failures.length === 0; count++) {
          const isAbandoned = random.oneIn(200);
          const made = round.make(nextKey(), isAbandoned ? {} : WAITS);
          broker.count('frames');
          // The broker does not respond to a Produce request with acks=0.
          if (isAbandoned || made.body.acks === 0) {
            await alone((other) => other.sendBytes(framed(made.frame)));
          } else if (WAITING.includes(made.key) || [17, 36].includes(made.key)) {
            await alone((other) => round.ask(other, made));
          } else if (sent.push(round.ask(client, made).catch(failed)) >= window) {
            await Promise.all(sent.splice(0));
          }
        }
      } finally {
        await Promise.all([...sent, ...apart]);
        client.close();
      }
      if (failures.length > 0) throw failures[0];
    });
}

function ofTheme(random: FuzzRandom): () => number {
  const theme = random.one(Object.values(THEMES));
  return () => random.one(random.oneIn(5) ? KEYS : theme);
}

/** Picks Produce, or one of the APIs that read or convert the produced records. */
const ofLogs = (random: FuzzRandom) => () => random.one([0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 22, 44]);

export const requests = roundOf(ofTheme, (random, batch) => (random.oneIn(10) ? damagedBatch(random, batch) : batch));
export const batches = roundOf(ofLogs, damagedBatch);
export const compressed = roundOf(ofLogs, compressedBatch);

/**
 * Sends one request per API. In each request, one field is very long, is repeated many times, or is expensive to
 * process (see `variants.ts`).
 */
export const hostileFields = (broker: BrokerProcess, random: FuzzRandom): Promise<void> =>
  withScene(broker, random, async (scene) => {
    for (const key of KEYS) {
      const { request } = byKey.get(key)!;
      const { version, variants } = requestVariants(request, scene, FUZZ_SIZES);
      if (variants.length === 0) continue;
      const { name, bodies } = random.one(variants);
      const header = { apiVersion: version, correlationId: 1, clientId: 'fuzz' };
      const client = await broker.connect();
      for (const body of bodies()) {
        broker.count('frames');
        // The broker may reject a hostile request by closing the connection.
        const response = client.sendFrame(encodeRequest(request, header, Object(body))).catch(() => {});
        await inTime(`${request.name} with ${name}`, Promise.race([response, client.closed]));
      }
      client.close();
    }
  });

/** Unstructured fuzzing of all listeners: random bytes and randomly corrupted frames. */
export const blind = (broker: BrokerProcess, random: FuzzRandom): Promise<void> =>
  withScene(broker, random, async (scene) => {
    const round = new Round(broker, random, scene, compressedBatch);
    const keys = KEYS.filter((key) => !DANGEROUS.includes(key));
    for (let count = 0; count < 50; count++) {
      const frame = random.mutated(round.make(random.one(keys), WAITS).frame);
      if (frame.length >= 2 && DANGEROUS.includes(frame.readInt16BE(0))) continue;
      const size = random.oneIn(5) ? random.mutated(framed(frame).subarray(0, 4)) : framed(frame).subarray(0, 4);
      const listener = random.oneIn(3) ? random.one(Object.keys(broker.ports)) : 'PLAINTEXT';
      const bytes = random.oneIn(5) ? random.bytes(random.one([3, 100, 70_000])) : Buffer.concat([size, frame]);
      broker.count('blind inputs');
      await broker.exchange(listener, bytes);
    }
  });
