import { FairPool } from '../../common/collections/fair-pool.ts';
import type { MetricPoint } from './otlp-metrics.ts';

/** The current value of one metric for one client instance. */
export interface ClientSample {
  readonly clientInstanceId: string;
  readonly name: string;
  readonly kind: MetricPoint['kind'];
  readonly attributes: ReadonlyMap<string, string>;
  readonly value: number;
}

/**
 * Limits on the stored time series, since any client could otherwise create an unbounded number of them. Once a client
 * has used its fair share of these limits, its additional series are dropped.
 */
const MAX_SERIES = 100_000;
const MAX_SERIES_BYTES = 128 * 1024 * 1024;

/**
 * Aggregates the metrics that clients push. It keeps the latest value of each gauge and a running total of each
 * counter, since clients push only the change in a counter.
 */
export class ClientMetricTotals {
  readonly #byInstance = new Map<string, Map<string, ClientSample>>();
  readonly #memory = new FairPool(MAX_SERIES_BYTES);

  add(clientInstanceId: string, owner: string, measured: readonly MetricPoint[]): void {
    const ofInstance = this.#byInstance.get(clientInstanceId) ?? new Map<string, ClientSample>();
    this.#byInstance.set(clientInstanceId, ofInstance);
    for (const { name, kind, isDelta, attributes, value } of measured) {
      const key = JSON.stringify([name, ...[...attributes].sort()]);
      const before = ofInstance.get(key);
      if (before === undefined && !this.#memory.tryTake(owner, bytesOf(key))) continue;
      const total = isDelta ? (before?.value ?? 0) + value : value;
      ofInstance.set(key, { clientInstanceId, name, kind, attributes, value: total });
    }
  }

  forget(clientInstanceId: string, owner: string): void {
    for (const key of this.#byInstance.get(clientInstanceId)?.keys() ?? []) this.#memory.release(owner, bytesOf(key));
    this.#byInstance.delete(clientInstanceId);
  }

  *samples(): Generator<ClientSample> {
    for (const ofInstance of this.#byInstance.values()) yield* ofInstance.values();
  }
}

/**
 * Estimates the memory used by a time series, whose name and attributes are stored twice. The estimate has a minimum,
 * chosen so that the memory limit also caps the number of series at `MAX_SERIES`.
 */
function bytesOf(key: string): number {
  return Math.max(4 * key.length, Math.ceil(MAX_SERIES_BYTES / MAX_SERIES));
}
