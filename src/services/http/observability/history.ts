/** Broker activity over the last hour, for charts. */
import type { Activity } from '../../../broker/node/facade.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import type { history as historySchema } from '../open-api/broker.ts';

const INTERVAL_MS = 10_000;
const MAX_SAMPLES = 360;
/** The latency quantile recorded in each sample. */
const QUANTILE = 0.99;

type Columns = FromSchema<typeof historySchema>;
/** The metrics for one interval. */
type Sample = { readonly [Name in Exclude<keyof Columns, 'intervalMs'>]: Columns[Name][number] };

/** Takes a sample every ten seconds until it is closed. */
export class History {
  readonly #activity: Activity;
  readonly #clock: Clock;
  readonly #samples: Sample[] = [];
  #last: Reading;
  #timer: Timer;

  constructor(activity: Activity, clock: Clock) {
    this.#activity = activity;
    this.#clock = clock;
    this.#last = readingOf(activity, clock);
    this.#timer = this.#next();
  }

  columns(): Columns {
    const column = <Name extends keyof Sample>(name: Name) => this.#samples.map((sample) => sample[name]);
    return {
      intervalMs: INTERVAL_MS,
      seconds: column('seconds'),
      messagesIn: column('messagesIn'),
      bytesIn: column('bytesIn'),
      bytesOut: column('bytesOut'),
      produceMs: column('produceMs'),
      fetchMs: column('fetchMs'),
      residentBytes: column('residentBytes'),
      cpu: column('cpu'),
    };
  }

  close(): void {
    this.#timer.cancel();
  }

  #next(): Timer {
    const sample = (): void => {
      this.#timer = this.#next();
      const now = readingOf(this.#activity, this.#clock);
      this.#samples.push(sampleBetween(this.#last, now, this.#activity));
      if (this.#samples.length > MAX_SAMPLES) this.#samples.shift();
      this.#last = now;
    };
    return this.#clock.after(INTERVAL_MS, sample, 'upkeep');
  }
}

/** A snapshot of the counters. */
type Reading = ReturnType<typeof readingOf>;

function readingOf({ traffic, produceTimes, fetchTimes }: Activity, clock: Clock) {
  const { user, system } = process.cpuUsage();
  return {
    nowMs: clock.now(),
    monotonicMs: clock.monotonic(),
    traffic: { ...traffic },
    produces: produceTimes.snapshot(),
    fetches: fetchTimes.snapshot(),
    cpuSeconds: (user + system) / 1e6,
  };
}

function sampleBetween(before: Reading, after: Reading, { produceTimes, fetchTimes }: Activity): Sample {
  // Timers can fire late, so measure the actual interval.
  const elapsedSeconds = (after.monotonicMs - before.monotonicMs) / 1000;
  const rate = (name: keyof Reading['traffic']): number =>
    rounded((after.traffic[name] - before.traffic[name]) / elapsedSeconds);
  return {
    seconds: Math.round(after.nowMs / 1000),
    messagesIn: rate('messagesIn'),
    bytesIn: rate('bytesIn'),
    bytesOut: rate('bytesOut'),
    produceMs: rounded(produceTimes.quantileSince(before.produces, QUANTILE)),
    fetchMs: rounded(fetchTimes.quantileSince(before.fetches, QUANTILE)),
    residentBytes: residentBytes(),
    cpu: rounded((after.cpuSeconds - before.cpuSeconds) / elapsedSeconds),
  };
}

/**
 * Returns the resident set size (RSS). Returns 0 if the process has run out of file descriptors, because on Linux the
 * RSS has to be read from a file.
 */
function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return 0;
  }
}

function rounded<T extends number | null>(value: T): T | number {
  return value === null ? value : Math.round(value * 100) / 100;
}
