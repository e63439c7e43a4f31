import type { ErrorName } from '../../../protocol/errors.ts';
import { TimeHistogram } from '../../common/metrics/time-histogram.ts';
import type { Clock } from '../../common/platform/clock.ts';

/** Request counters for one API. Request durations are not measured until timing has been enabled. */
export class ApiStats {
  readonly name: string;
  /** The number of requests received, indexed by API version. */
  readonly requests: number[];
  /** The number of requests that failed entirely, by error. Per-topic and per-partition errors are not counted. */
  readonly errors = new Map<ErrorName, number>();
  readonly times = new TimeHistogram();
  /** Processing times, excluding the time that fetches wait for records. */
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

interface Sender {
  readonly clientId: string;
  readonly clientHost: string;
}

/** Describes the request that most recently ran on the event loop. */
export interface LatestRequest extends Sender {
  /** The API name as it appears in Kafka's metrics, such as `Produce`. */
  readonly api: string;
}

/** Request statistics for all APIs on all listeners. */
export class RequestStats {
  /** The total number of times that any request has started or resumed running on the event loop. */
  starts = 0;
  #latestApi: ApiStats | undefined;
  #latestSender: Sender | undefined;

  readonly #clock: Clock;
  readonly #byName = new Map<string, ApiStats>();
  #isTimed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  beginTiming(): void {
    this.#isTimed = true;
  }

  /** Returns a start timestamp to pass to `ApiStats.took`, or NaN if request timing is disabled. */
  now(): number {
    return this.#isTimed ? this.#clock.monotonic() : Number.NaN;
  }

  /** Records that a request has started or resumed. */
  began(api: ApiStats, sender: Sender): void {
    this.starts++;
    this.#latestApi = api;
    this.#latestSender = sender;
  }

  /** The request that most recently started or resumed. */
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

/** Converts a message name such as `ProduceRequest` to the API name used in Kafka's metrics, such as `Produce`. */
export function apiName(messageName: string): string {
  return messageName.replace(/Request$/, '');
}
