/** Counters of requests. They cost two additions for each request. Times are measured only if somebody asks for them. */
import type { ErrorName } from '../../../../protocol/errors.ts';
import { TimeHistogram } from '../../../common/metrics/time-histogram.ts';
import type { Clock } from '../../../common/platform/clock.ts';

/** One API's requests. */
export class ApiStats {
  readonly name: string;
  /** By version. */
  readonly requests: number[];
  /** Requests that failed as a whole. Errors of single topics or partitions are in the answers. */
  readonly errors = new Map<ErrorName, number>();
  readonly times = new TimeHistogram();
  /** Without the time that fetches wait for records. */
  readonly workTimes = new TimeHistogram();

  constructor(name: string, lastVersion: number) {
    this.name = name;
    this.requests = new Array<number>(lastVersion + 1).fill(0);
  }

  took(ms: number, workMs: number): void {
    this.times.took(ms);
    this.workTimes.took(workMs);
  }

  failed(error: ErrorName): void {
    this.errors.set(error, (this.errors.get(error) ?? 0) + 1);
  }
}

/** The client that sent a request. */
interface Sender {
  readonly clientId: string;
  readonly clientHost: string;
}

/** A request that took time on the event loop. */
export interface LatestRequest extends Sender {
  /** The API's name as in Kafka's metrics: `Produce`. */
  readonly api: string;
}

/** Requests of all APIs on all listeners. */
export class RequestStats {
  /** How often a request began or continued. */
  starts = 0;
  #latestApi: ApiStats | undefined;
  #latestSender: Sender | undefined;

  readonly #clock: Clock;
  readonly #byName = new Map<string, ApiStats>();
  #isTimed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts measuring times. */
  beginTiming(): void {
    this.#isTimed = true;
  }

  /** A timestamp for `ApiStats.took`; NaN if times are not measured. */
  now(): number {
    return this.#isTimed ? this.#clock.monotonic() : Number.NaN;
  }

  /** A request begins or continues. */
  began(api: ApiStats, sender: Sender): void {
    this.starts++;
    this.#latestApi = api;
    this.#latestSender = sender;
  }

  /** The request that began or continued last. */
  get latest(): LatestRequest | undefined {
    if (this.#latestApi === undefined) return undefined;
    const { clientId, clientHost } = this.#latestSender!;
    return { api: apiName(this.#latestApi.name), clientId, clientHost };
  }

  find(name: string): ApiStats | undefined {
    return this.#byName.get(name);
  }

  of(name: string, lastVersion: number): ApiStats {
    let stats = this.#byName.get(name);
    if (stats === undefined) {
      stats = new ApiStats(name, lastVersion);
      this.#byName.set(name, stats);
    }
    return stats;
  }

  all(): Iterable<ApiStats> {
    return this.#byName.values();
  }
}

/** For example `Produce`, as in Kafka's metrics. */
export function apiName(messageName: string): string {
  return messageName.replace(/Request$/, '');
}
