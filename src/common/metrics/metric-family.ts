/** One value of a metric, as plain data that is independent of the output format. */

export interface Sample {
  readonly value: number;
  readonly labels?: Readonly<Record<string, string | number>>;
  /**
   * The suffix that is appended to the metric name for samples of histograms and summaries: `_bucket`, `_sum` or
   * `_count`.
   */
  readonly suffix?: string;
}

export interface MetricFamily {
  /**
   * The metric name. If Kafka has the same metric, this is the name that the JMX exporter gives it, such as
   * `kafka_server_replicamanager_leadercount`.
   */
  readonly name: string;
  readonly help: string;
  /** `untyped` is for series that the JMX exporter publishes in a shape that no other type allows. */
  readonly type: 'counter' | 'gauge' | 'histogram' | 'summary' | 'untyped';
  /** The samples. They are iterated only once, and the iteration may span several event loop iterations. */
  readonly samples: Iterable<Sample>;
}

export function gauge(name: string, help: string, samples: number | Iterable<Sample>): MetricFamily {
  return { name, help, type: 'gauge', samples: typeof samples === 'number' ? [{ value: samples }] : samples };
}

export function counter(name: string, help: string, samples: number | Iterable<Sample>): MetricFamily {
  return { name, help, type: 'counter', samples: typeof samples === 'number' ? [{ value: samples }] : samples };
}
