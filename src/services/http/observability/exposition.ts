/** Formats the broker's metrics as Prometheus text (0.0.4). */

import type { Slices } from '../../../common/async/time-budget.ts';
import type { MetricFamily, Sample } from '../../../common/metrics/metric-family.ts';

/**
 * Renders the metrics as Prometheus text. It yields to the event loop periodically, because 10,000 partitions produce
 * 40,000 lines.
 */
export async function exposition(families: readonly MetricFamily[], slices: Slices): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let text = '';
  for (const { name, help, type, samples } of families) {
    text += `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n`;
    for (const sample of samples) {
      text += line(name, sample);
      if (slices.isOver) {
        pieces.push(Buffer.from(text));
        text = '';
        await slices.pause();
      }
    }
  }
  pieces.push(Buffer.from(text));
  return Buffer.concat(pieces);
}

function line(name: string, { suffix = '', labels, value }: Sample): string {
  let inside = '';
  for (const label in labels) {
    inside += `${inside === '' ? '' : ','}${label}="${quoted(String(labels[label]))}"`;
  }
  return `${name}${suffix}${inside === '' ? '' : `{${inside}}`} ${value}\n`;
}

function quoted(value: string): string {
  return /[\\"\n]/.test(value) ? escaped(value).replaceAll('"', '\\"') : value;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}

const RENAMES: readonly (readonly [known: RegExp, also: string])[] = [
  [/^(kafka_server_brokertopicmetrics_.+)_total$/, '$1persec'],
  [/^(kafka_network_requestmetrics_(?:requests|errors))_total$/, '$1persec'],
  [/^(kafka_server_replicamanager_isr(?:shrinks|expands))_total$/, '$1persec'],
  [/^(kafka_controller_controllerstats_uncleanleaderelections)_total$/, '$1persec'],
  [/^kafka_server_socket_server_metrics_(connection_.+)$/, 'kafka_server_socketservermetrics_$1'],
  [/^kafka_server_raft_metrics_(?!current_state)(.+)$/, 'kafka_server_raftmetrics_$1'],
  // Report the same value for Kafka's network threads and for its request handlers, because Samsa's event loop does the
  // work of both.
  [/^samsa_event_loop_idle_ratio$/, 'kafka_network_socketserver_networkprocessoravgidle_percent'],
  [/^samsa_event_loop_idle_ratio$/, 'kafka_network_socketserver_networkprocessoravgidlepercent'],
  [/^samsa_event_loop_idle_ratio$/, 'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent'],
  [/^samsa_event_loop_idle_ratio$/, 'kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_oneminuterate'],
];

/**
 * Adds metric aliases, because each dashboard expects the names that its own JMX exporter rules produce. Samsa's
 * primary names follow the exporter's example config, and the aliases cover Strimzi (`kafka-metrics.yaml`) and
 * Confluent (`kafka_broker.yml`). Per-partition metrics need no aliases, so the scrape grows only slightly.
 */
export function withExporterNames(families: readonly MetricFamily[]): MetricFamily[] {
  return families.flatMap((family) => {
    const { name } = family;
    const others = RENAMES.filter(([known]) => known.test(name)).map(([known, also]) => name.replace(known, also));
    if (others.length === 0) return [family];
    const samples = [...family.samples];
    return [name, ...others].map((each) => ({ ...family, name: each, samples }));
  });
}
