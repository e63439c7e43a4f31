/**
 * Adds up pushed client metrics: the latest value of gauges, and totals of counters, of which clients push only the
 * increase.
 */
import type { Measured } from './otlp-metrics.ts';

/** The current value of a metric of a client instance. */
export interface ClientSample {
  readonly clientInstanceId: string;
  readonly name: string;
  readonly kind: Measured['kind'];
  readonly attributes: ReadonlyMap<string, string>;
  readonly value: number;
}

/** Further series are ignored, since any client could create any number. */
const MOST_SERIES = 100_000;
const MAX_SERIES_BYTES = 128 * 1024 * 1024;

export class ClientMetricTotals {
  readonly #byInstance = new Map<string, Map<string, ClientSample>>();
  #series = 0;
  #bytes = 0;

  add(clientInstanceId: string, measured: readonly Measured[]): void {
    const ofInstance = this.#byInstance.get(clientInstanceId) ?? new Map<string, ClientSample>();
    this.#byInstance.set(clientInstanceId, ofInstance);
    for (const { name, kind, isDelta, attributes, value } of measured) {
      const key = JSON.stringify([name, ...[...attributes].sort()]);
      const before = ofInstance.get(key);
      if (before === undefined) {
        if (this.#series >= MOST_SERIES || this.#bytes + bytesOf(key) > MAX_SERIES_BYTES) continue;
        this.#series++;
        this.#bytes += bytesOf(key);
      }
      const total = isDelta ? (before?.value ?? 0) + value : value;
      ofInstance.set(key, { clientInstanceId, name, kind, attributes, value: total });
    }
  }

  forget(clientInstanceId: string): void {
    this.#series -= this.#byInstance.get(clientInstanceId)?.size ?? 0;
    for (const key of this.#byInstance.get(clientInstanceId)?.keys() ?? []) this.#bytes -= bytesOf(key);
    this.#byInstance.delete(clientInstanceId);
  }

  *samples(): Generator<ClientSample> {
    for (const ofInstance of this.#byInstance.values()) yield* ofInstance.values();
  }
}

/** A series has its name and attributes twice: in its key and in its sample. */
function bytesOf(key: string): number {
  return 4 * key.length;
}
