/**
 * The one place where a mirror's source turns bytes into objects, and so the place that limits them (ADR 0137). The rest
 * of the mirror can then treat a source like any large cluster.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { decodeResponseInSteps } from '../../../protocol/frames.ts';
import { saltPasswordAsync } from '../../../protocol/sasl/scram.ts';
import { fetchResponse } from '../../../protocol/schema/01-fetch.ts';
import { metadataResponse } from '../../../protocol/schema/03-metadata.ts';
import type { Decoded, Message } from '../../../protocol/schema/table.ts';
import { MAX_PARTITIONS } from '../../admin/copy/metadata-limits.ts';
import type { ResponseGuard } from '../../client/broker-connection.ts';
import type { TopicMetadata } from '../../client/cluster.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { TurnBudget } from '../../common/async/scheduler.ts';
import type { MirrorPorts } from './ports.ts';

const MIB = 1024 ** 2;
/** For the responses that have not arrived completely, on all connections together. */
const MAX_BUFFERED_BYTES = 80 * MIB;
/** For the TLS handshakes of all open connections. OpenSSL keeps them decoded, which can take 50 times their size. */
const MAX_HANDSHAKE_BYTES = 2 * MIB;
/** How long `hasOverflowed` stays true. */
const OVERFLOW_MS = 60_000;
/** What all connections may read in one event loop turn, apart from one more chunk each. */
const MAX_TURN_BYTES = 2 * MIB;
/** For the responses of one round, except fetched records, which have budgets of their own. */
const MAX_ROUND_BYTES = 64 * MIB;
const MAX_ROUND_ENTRIES = 1_000_000;
/** A sync lists the groups twice. */
const MAX_ROUND_GROUPS = 100_000;
/** A response is processed in one step. */
const MAX_RESPONSE_ENTRIES = 150_000;
/** Each broker and each leader gets a connection and concurrent requests. */
const MAX_BROKERS = 250;
/** A source that keeps advertising new addresses could otherwise queue hashes faster than they are computed. */
const MAX_PENDING_HASHES = 2 * MAX_BROKERS;
/** By field name. These are kept per connection or topic, or quoted in errors. */
const MAX_LENGTHS: Readonly<Record<string, number>> = {
  brokers: MAX_BROKERS,
  apiKeys: 300,
  configs: 1000,
  states: 10_000,
  mechanisms: 32,
};
/** For arrays of strings or numbers. Structs count as entries instead. */
const DEFAULT_MAX_SCALARS = 1000;
/** For all byte fields except records. */
const MAX_FIELD_BYTES = 4096;
/** By field name. Names are repeated in the keys of partitions, offsets and ACLs, but values are not. */
const MAX_CHARS: Readonly<Record<string, number>> = {
  name: 255,
  topic: 255,
  topicName: 255,
  host: 255,
  mechanisms: 255,
  value: Number.POSITIVE_INFINITY,
  metadata: Number.POSITIVE_INFINITY,
  documentation: Number.POSITIVE_INFINITY,
};
/** This broker's limit for the names in requests. */
const DEFAULT_MAX_CHARS = 4096;
const MAX_ERROR_CHARS = 400;
/** One response could otherwise suspend a mirror for 24 days. A broker enforces longer throttles by muting the connection. */
const MAX_THROTTLE_MS = 2000;

export class SourceGuard implements ResponseGuard {
  readonly #ports: Pick<MirrorPorts, 'clock' | 'scheduler'>;
  /** A response is counted only once it is decoded, so they are decoded one at a time. */
  readonly #decoding = new Mutex();
  /** One at a time, because file I/O uses the same thread pool. */
  readonly #hashing = new Mutex();
  readonly #turnBudget: TurnBudget;
  #pendingHashes = 0;
  #overflowedAtMs = Number.NEGATIVE_INFINITY;
  #bufferedBytes = 0;
  #handshakeBytes = 0;
  #turnBytes = 0;
  #roundBytes = 0;
  #roundEntries = 0;
  #roundGroups = 0;
  #roundLeaders = new Set<number>();
  #failure: KafkaError | undefined;

  constructor(ports: Pick<MirrorPorts, 'clock' | 'scheduler'>) {
    this.#ports = ports;
    this.#turnBudget = new TurnBudget(ports.clock);
  }

  /** Whether the unfinished responses have recently exceeded their limit. */
  get hasOverflowed(): boolean {
    return this.#ports.clock.monotonic() < this.#overflowedAtMs + OVERFLOW_MS;
  }

  pace<T>(work: () => T | Promise<T>): Promise<T> {
    return this.#turnBudget.call('source', work);
  }

  async saltPassword(...args: Parameters<typeof saltPasswordAsync>): Promise<Buffer> {
    if (this.#pendingHashes >= MAX_PENDING_HASHES)
      this.#refuse(`more than ${MAX_PENDING_HASHES} SCRAM challenges at once`);
    this.#pendingHashes++;
    try {
      return await this.#hashing.run(() => saltPasswordAsync(...args));
    } finally {
      this.#pendingHashes--;
    }
  }

  /**
   * Call it when nothing from earlier responses is kept, except the IDs in `leaders`. Once a round exceeds a limit, all
   * its requests fail.
   */
  startRound(leaders: Iterable<number> = []): void {
    this.#roundLeaders = new Set(leaders);
    [this.#roundBytes, this.#roundEntries, this.#roundGroups, this.#failure] = [0, 0, 0, undefined];
  }

  handshakeBytes(bytes: number): void {
    this.#handshakeBytes += bytes;
    if (bytes > 0 && this.#handshakeBytes > MAX_HANDSHAKE_BYTES) {
      this.#refuse(`more than ${MAX_HANDSHAKE_BYTES / MIB} MiB of TLS handshakes on its open connections`);
    }
  }

  buffered(bytes: number): boolean {
    this.#bufferedBytes += bytes;
    if (bytes <= 0) return true;
    if (this.#bufferedBytes > MAX_BUFFERED_BYTES) {
      this.#overflowedAtMs = this.#ports.clock.monotonic();
      this.#refuse(`more than ${MAX_BUFFERED_BYTES / MIB} MiB of unfinished responses`);
    }
    if (this.#turnBytes === 0) {
      this.#ports.clock.nextTurn(() => {
        this.#turnBytes = 0;
      });
    }
    this.#turnBytes += bytes;
    return this.#turnBytes <= MAX_TURN_BYTES;
  }

  async decode<Res extends Message>(
    response: Res,
    version: number,
    frame: Buffer,
    request: object,
  ): Promise<Decoded<Res>> {
    const isMetadata = response.name !== fetchResponse.name;
    if (isMetadata) this.#roundBytes += frame.length;
    if (this.#roundBytes > MAX_ROUND_BYTES)
      this.#refuse(`more than ${MAX_ROUND_BYTES / MIB} MiB of metadata in one sync; mirror fewer topics`);
    return this.#decoding.run(async () => {
      if (this.#failure !== undefined) throw this.#failure;
      const slices = this.#ports.scheduler.slices().begin();
      // Callers process metadata in one step, so responses that arrive together each get a turn of their own.
      if (isMetadata) await slices.pause();
      const checkEntries = (count: number): void => {
        if (count > MAX_RESPONSE_ENTRIES)
          this.#refuse(`more than ${MAX_RESPONSE_ENTRIES} entries in a ${response.name}`);
      };
      // The million elements that the decoder itself allows can take 400 MB.
      let announced = 0;
      const onStructs = (count: number): void => {
        announced += count;
        checkEntries(announced);
      };
      const body = await slices.run(decodeResponseInSteps(response, version, frame, onStructs));
      // A request that names no partitions asks for all of them.
      const maxPartitions = partitionsIn(request) || MAX_RESPONSE_ENTRIES;
      const seen = new Set<string>();
      let [entries, partitions] = [0, 0];
      for (const [field, path] of this.#check(body, '', '')) {
        checkEntries(++entries);
        if (field === 'partitions' && ++partitions > maxPartitions)
          this.#refuse(`unrequested partitions in a ${response.name}`);
        if (field === 'groups' && response.name === 'ListGroupsResponse' && ++this.#roundGroups > MAX_ROUND_GROUPS)
          this.#refuse(`more than ${MAX_ROUND_GROUPS / 2} groups`);
        // Each repetition would get its own copy of what another response has for that name.
        const isUnique = field === 'partitions' || (field === 'topics' && response.name === 'MetadataResponse');
        if (isUnique && seen.size === seen.add(path).size) this.#refuse(`${path} twice in a ${response.name}`);
        if (entries % 256 === 0 && slices.isOver) await slices.pause();
      }
      if (response.name === metadataResponse.name)
        this.#checkTopics(Object(body).topics, Object(request).topics !== null);
      if (isMetadata) this.#roundEntries += entries;
      if (this.#roundEntries > MAX_ROUND_ENTRIES)
        this.#refuse(`more than ${MAX_ROUND_ENTRIES} entries in one sync; mirror fewer topics`);
      return body;
    });
  }

  /**
   * Checks the lengths in a decoded struct, and shortens its error message and throttle time. Yields the field of each
   * struct, and the topic and partition that it is about.
   */
  *#check(struct: object, inField: string, parent: string): Generator<readonly [field: string, path: string], void> {
    const { name, topic, topicName, topicId, partitionIndex } = Object(struct);
    const path = inField === 'partitions' ? `${parent}-${partitionIndex}` : name || topic || topicName || topicId || '';
    for (const [field, value] of Object.entries(struct)) {
      if (typeof value === 'string') {
        if (field === 'errorMessage') Object.assign(struct, { errorMessage: value.slice(0, MAX_ERROR_CHARS) });
        else this.#checkScalar(field, value);
      } else if (field === 'throttleTimeMs') {
        Object.assign(struct, { throttleTimeMs: Math.min(value, MAX_THROTTLE_MS) });
      } else if (inField === 'coverage' && Array.isArray(value)) {
        // One broker may coordinate all partitions of the offsets topic, so they count as entries.
        for (const _ of value) yield [inField, path];
      } else if (Array.isArray(value)) {
        const hasStructs = isStruct(value[0]);
        if (value.length > (MAX_LENGTHS[field] ?? (hasStructs ? value.length : DEFAULT_MAX_SCALARS)))
          this.#refuse(`${value.length} ${field}`);
        for (const each of value) {
          if (hasStructs) yield* this.#check(each, field, path);
          else this.#checkScalar(field, each);
        }
      } else if (isStruct(value)) {
        yield* this.#check(value, field, path);
      } else {
        this.#checkScalar(field, value);
      }
    }
    yield [inField, path];
  }

  #checkScalar(field: string, value: unknown): void {
    if (typeof value === 'string' && value.length > (MAX_CHARS[field] ?? DEFAULT_MAX_CHARS))
      this.#refuse(`a ${field} with ${value.length} characters`);
    if (ArrayBuffer.isView(value) && field !== 'records' && value.byteLength > MAX_FIELD_BYTES)
      this.#refuse(`a field ${field} with ${value.byteLength} bytes`);
  }

  /** The client caches leaders across responses, in arrays by partition index. */
  #checkTopics(topics: readonly TopicMetadata[], areRequested: boolean): void {
    let count = 0;
    for (const { partitions } of topics) {
      count += partitions.length;
      if (areRequested && count > MAX_PARTITIONS)
        this.#refuse(`more than ${MAX_PARTITIONS} partitions of the requested topics`);
      for (const { partitionIndex, leaderId } of partitions) {
        if (partitionIndex < 0 || partitionIndex >= partitions.length)
          this.#refuse(`partition ${partitionIndex} of a topic with ${partitions.length} partitions`);
        if (leaderId >= 0 && this.#roundLeaders.add(leaderId).size > MAX_BROKERS)
          this.#refuse(`more than ${MAX_BROKERS} partition leaders`);
      }
    }
  }

  #refuse(what: string): never {
    this.#failure ??= new KafkaError('POLICY_VIOLATION', `the source has sent ${what}`);
    throw this.#failure;
  }
}

function isStruct(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !ArrayBuffer.isView(value);
}

/** The number of partitions that a request names. */
function partitionsIn(struct: object): number {
  let count = 0;
  for (const [field, value] of Object.entries(struct)) {
    if (!Array.isArray(value)) continue;
    if (field === 'partitions') count += value.length;
    else for (const each of value) if (typeof each === 'object') count += partitionsIn(each);
  }
  return count;
}
