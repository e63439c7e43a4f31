import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Journal } from '../journal.ts';
import type { ChaosFlags } from '../options.ts';
import { route, type TestBroker } from '../test-broker.ts';
import { byTopic, describeRecord, type InputRecord, inWaves } from './records.ts';
import type { Requests } from './requests.ts';

const DEFAULT_REQUESTS = 8;
/** Each wave takes a moment, and up to a commit interval before a crash. */
export const MAX_SINGLE_RECORDS = 10;

/** The ways in which records arrive, apart from the usual three waves. */
export type Delivery = 'at-once' | 'one-by-one';

export interface Wave {
  readonly records: readonly InputRecord[];
  readonly requests: readonly number[];
}

/**
 * The numbers of the `--drive` requests from 2 on. Request 1 is sent separately, to detect when the application is up.
 */
export function laterRequests({ drive, requests = DEFAULT_REQUESTS }: ChaosFlags): number[] {
  return drive === undefined ? [] : Array.from({ length: requests - 1 }, (_, index) => index + 2);
}

export function wavesOf(records: readonly InputRecord[], requests: readonly number[]): Wave[] {
  const topics = byTopic(records).map(inWaves);
  return inWaves(requests).map((part, index) => ({
    records: topics.flatMap((waves) => waves[index]!),
    requests: part,
  }));
}

/** Splits records into `length` waves, each with an equal share of every topic. */
export function evenWaves(records: readonly InputRecord[], length: number): Wave[] {
  const topics = byTopic(records);
  return Array.from({ length }, (_, index) => ({
    records: topics.flatMap((all) =>
      all.slice(Math.ceil((index * all.length) / length), Math.ceil(((index + 1) * all.length) / length)),
    ),
    requests: [],
  }));
}

/** Puts the same records into other waves. Without a delivery, the waves stay as they are. */
export function delivered(waves: readonly Wave[], delivery: Delivery | undefined): readonly Wave[] {
  if (delivery === undefined) return waves;

  const all = waves.flatMap(({ records }) => records);
  const singles = delivery === 'one-by-one' ? all.slice(0, MAX_SINGLE_RECORDS) : [];
  const parts = [...singles.map((record) => [record]), all.slice(singles.length)];
  return parts.filter(({ length }) => length > 0).map((records) => ({ records, requests: [] }));
}

/** The deliveries that form other batches than these waves do, each with its number of waves. */
export function otherDeliveries(waves: readonly Wave[]): Map<Delivery, number> {
  const sizesOf = (each: readonly Wave[]): number[] => each.map(({ records }) => records.length).filter(Boolean);
  const deliveries = new Map<Delivery, number>();
  for (const delivery of ['at-once', 'one-by-one'] as const) {
    const sizes = sizesOf(delivered(waves, delivery));
    if (sizes.join() !== sizesOf(waves).join()) deliveries.set(delivery, sizes.length);
  }
  return deliveries;
}

/**
 * Adds the records of the second wave to the first if that gives a single record company, so that the application can be
 * amid a batch. Many clients hand over one batch per partition, so each partition counts on its own.
 */
export function withFullFirstBatch(waves: readonly Wave[]): Wave[] {
  const [first, second, ...rest] = waves;
  if (first === undefined || second === undefined) return [...waves];

  const batches = Map.groupBy(first.records, partitionName);
  const joinsSingle = second.records.some((record) => batches.get(partitionName(record))?.length === 1);
  if (first.records.length !== 1 && !joinsSingle) return [...waves];
  return [{ ...first, records: [...first.records, ...second.records] }, { ...second, records: [] }, ...rest];
}

/** Whether SIGTERM can fall between two records of one partition. */
export function startsWithBatch(waves: readonly Wave[]): boolean {
  const records = withFullFirstBatch(waves)[0]?.records ?? [];
  return new Set(records.map(partitionName)).size < records.length;
}

interface InputHost {
  readonly broker: TestBroker;
  readonly clock: Clock;
  readonly requests: Requests;
  readonly journal: Journal;
  onRelease(): void;
}

/** The input of one run, released in three waves: before, during and after the fault. */
export class Input {
  /** False if the application finds its own input, as in a table or a file. */
  readonly isVisible: boolean;
  /** Whether all input is there when the application starts. */
  readonly isUpfront: boolean;
  readonly isDriven: boolean;
  /** The number of input records, excluding any that a fault adds. */
  readonly recordCount: number;
  readonly topics: ReadonlySet<string>;
  readonly partitions: ReadonlySet<string>;
  /** The offset after the last released record, by partition name. */
  readonly endOffsets = new Map<string, number>();
  /** The monotonic time at which each wave was released. */
  readonly releasesMs: number[] = [];
  readonly #host: InputHost;
  #waves: Wave[];
  #timestamp: number | undefined;
  #hasReleasedDuringFault = false;

  /** @param isBatch whether the application exits when it finds no more input */
  constructor(waves: readonly Wave[], isBatch: boolean, host: InputHost) {
    this.#waves = waves.filter(({ records, requests }) => records.length + requests.length > 0);
    this.#host = host;
    this.isVisible = this.#waves.length > 0;
    this.isUpfront = isBatch || !this.isVisible;
    this.isDriven = waves.some(({ requests }) => requests.length > 0);
    this.recordCount = this.#records.length;
    this.topics = new Set(this.#records.map(({ topic }) => topic));
    this.partitions = new Set(waves.flatMap(({ records }) => records.map(partitionName)));
  }

  get wavesLeft(): number {
    return this.#waves.length;
  }

  get hasMore(): boolean {
    return this.#waves.length > 0;
  }

  get #records(): InputRecord[] {
    return this.#waves.flatMap(({ records }) => records);
  }

  regroup(waves: number): void {
    this.#waves = evenWaves(this.#records, waves);
  }

  fillFirstBatch(): void {
    this.#waves = withFullFirstBatch(this.#waves);
  }

  /** @param choose returns a map from an existing record to the extra record to insert before it */
  insert(choose: (records: readonly InputRecord[]) => ReadonlyMap<InputRecord, InputRecord>): void {
    const extra = choose(this.#records);
    this.#waves = this.#waves.map(({ records, requests }) => ({
      records: records.flatMap((record) => (extra.has(record) ? [extra.get(record)!, record] : record)),
      requests,
    }));
  }

  sendFirstRequest(): void {
    if (this.isDriven) this.#host.requests.send([1]);
  }

  /** Writes the records of the next wave, and starts its requests. */
  async release(): Promise<void> {
    const { broker, clock, requests, journal, onRelease } = this.#host;
    const wave = this.#waves.shift();
    if (wave === undefined) return;
    this.releasesMs.push(clock.monotonic());
    // Use one timestamp for all waves, so that a delay cannot move a record into another time window of the
    // application.
    this.#timestamp ??= clock.now();
    for (const [topic, ofTopic] of Map.groupBy(wave.records, ({ topic }) => topic)) {
      const records = ofTopic.map(({ topic: _, timestamp = this.#timestamp, ...rest }) => ({ ...rest, timestamp }));
      type Written = { records: { partition: number; offset: number }[] };
      const sentMs = clock.now();
      const written = await broker.call<Written>('POST', route`/topics/${topic}/records`, { records });
      for (const [index, { partition, offset }] of written.records.entries()) {
        const name = partitionName({ topic, partition });
        this.endOffsets.set(name, offset + 1);
        journal.add('input', `${name} offset ${offset}: ${describeRecord(ofTopic[index]!)}`, sentMs);
      }
    }
    requests.send(wave.requests);
    onRelease();
  }

  /** Only the first call releases a wave, so that a fault with several stages leaves one for afterwards. */
  async releaseDuringFault(): Promise<void> {
    if (!this.#hasReleasedDuringFault) await this.release();
    this.#hasReleasedDuringFault = true;
  }
}
