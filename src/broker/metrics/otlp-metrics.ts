/**
 * Decodes the gauges and sums in the OTLP `MetricsData` messages (opentelemetry-proto, metrics/v1) that Kafka clients
 * push. Histograms and summaries are ignored, because no Kafka client sends them. This module is not loaded until
 * metrics are first scraped.
 */
import { PbfReader } from 'pbf';

export interface MetricPoint {
  /** The metric name, for example `org.apache.kafka.producer.connection.creation.total`. */
  readonly name: string;
  readonly kind: 'gauge' | 'counter';
  /** Whether the value is the increase since the previous push, rather than a cumulative total. */
  readonly isDelta: boolean;
  /** The attributes of the resource merged with those of the data point, which take precedence. */
  readonly attributes: ReadonlyMap<string, string>;
  readonly value: number;
}

/** The maximum number of data points per push. Even a small compressed push could otherwise contain millions. */
const MAX_POINTS = 20_000;
/**
 * Limits on the number of attributes per data point, and on the combined length of its metric name and attributes. They
 * are needed because resource attributes are copied into every data point.
 */
const MAX_ATTRIBUTES = 32;
const MAX_TEXT = 2048;
const DELTA = 1;
/** The protobuf field numbers of `gauge` and `sum` in the OTLP `Metric` message. */
const GAUGE = 5;
const SUM = 7;

type Attributes = Map<string, string>;
type Metric = Pick<Mutable<MetricPoint>, 'name' | 'kind' | 'isDelta'> & { readonly points: Point[] };
type Mutable<T> = { -readonly [K in keyof T]: T[K] };

interface Point {
  readonly attributes: Attributes;
  value: number | undefined;
}

/** Decodes pushed metrics. Throws if the data is malformed or contains too many metrics or data points. */
export function decodeMetrics(bytes: Buffer): MetricPoint[] {
  const decoder = new MetricsDecoder();
  new PbfReader(bytes).readFields((tag, into, reader) => {
    if (tag === 1) into.resource(reader);
  }, decoder);
  return decoder.measured;
}

/** Collects the data points of one `MetricsData` message, and enforces `MAX_POINTS` across all of its resources. */
class MetricsDecoder {
  readonly measured: MetricPoint[] = [];
  #left = MAX_POINTS;

  /** Reads a `ResourceMetrics` message. */
  resource(reader: PbfReader): void {
    const ofResource: Attributes = new Map();
    const metrics: Metric[] = [];
    reader.readMessage((tag, _, inner) => {
      if (tag === 1) attributesOf(inner, 1, ofResource);
      else if (tag === 2) this.#scope(inner, metrics);
    }, null);
    for (const { points, ...rest } of metrics) {
      for (const { attributes, value } of points) {
        if (value === undefined) continue;
        const all = new Map([...ofResource, ...attributes]);
        checkLength(rest.name, all);
        this.measured.push({ ...rest, attributes: all, value });
      }
    }
  }

  #scope(reader: PbfReader, metrics: Metric[]): void {
    reader.readMessage((tag, into, inner) => {
      if (tag === 2) into.push(this.#metric(inner));
    }, metrics);
  }

  #metric(reader: PbfReader): Metric {
    this.#count();
    const metric: Metric = { name: '', kind: 'gauge', isDelta: false, points: [] };
    return reader.readMessage((tag, into, inner) => {
      if (tag === 1) into.name = inner.readString();
      else if (tag === GAUGE || tag === SUM) this.#data(inner, into);
    }, metric);
  }

  /** Reads a `Gauge` or `Sum` message. The two have the same layout, except that `Sum` has two additional fields. */
  #data(reader: PbfReader, metric: Metric): void {
    reader.readMessage((tag, into, inner) => {
      if (tag === 1) into.points.push(this.#point(inner));
      else if (tag === 2) into.isDelta = inner.readVarint() === DELTA;
      else if (tag === 3 && inner.readBoolean()) into.kind = 'counter';
    }, metric);
  }

  #point(reader: PbfReader): Point {
    this.#count();
    const point: Point = { attributes: new Map(), value: undefined };
    return reader.readMessage((tag, into, inner) => {
      if (tag === 4) into.value = inner.readDouble();
      else if (tag === 6) into.value = inner.readSFixed64();
      else if (tag === 7) attribute(inner, into.attributes);
    }, point);
  }

  #count(): void {
    this.#left--;
    if (this.#left < 0) throw new Error(`a telemetry push contains more than ${MAX_POINTS} metrics and data points`);
  }
}

/** Reads the attributes in the given field of a message. */
function attributesOf(reader: PbfReader, field: number, attributes: Attributes): void {
  reader.readMessage((tag, into, inner) => {
    if (tag === field) attribute(inner, into);
  }, attributes);
}

function attribute(reader: PbfReader, attributes: Attributes): void {
  const read = reader.readMessage(
    (tag, into, inner) => {
      if (tag === 1) into.key = inner.readString();
      else if (tag === 2) into.value = anyValue(inner);
    },
    { key: '', value: '' },
  );
  attributes.set(read.key, read.value);
  if (attributes.size > MAX_ATTRIBUTES) {
    throw new Error(`a resource or data point in a telemetry push has more than ${MAX_ATTRIBUTES} attributes`);
  }
}

function checkLength(name: string, attributes: Attributes): void {
  let length = name.length;
  for (const [key, value] of attributes) length += key.length + value.length;
  if (length > MAX_TEXT) {
    throw new Error(
      `name and attributes of a pushed metric have ${length} characters; at most ${MAX_TEXT} are allowed`,
    );
  }
}

/**
 * Converts an OTLP `AnyValue` to a string. Lists and maps, which no Kafka client sends, are converted to the empty
 * string.
 */
function anyValue(reader: PbfReader): string {
  const read = reader.readMessage(
    (tag, into, inner) => {
      if (tag === 1) into.text = inner.readString();
      else if (tag === 2) into.text = String(inner.readBoolean());
      else if (tag === 3) into.text = String(inner.readVarint(true));
      else if (tag === 4) into.text = String(inner.readDouble());
    },
    { text: '' },
  );
  return read.text;
}
