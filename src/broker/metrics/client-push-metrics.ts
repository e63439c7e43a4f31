/** Converts pushed client metrics (KIP-714) to metric families. */

import type { Slices } from '../../common/async/time-budget.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { MetricFamily, Sample } from '../../common/metrics/metric-family.ts';
import type { ClientSample } from './client-metric-totals.ts';
import type { ObservedParts } from './observed-parts.ts';

const PREFIX = 'kafka_client_';
/** The prefix that Kafka clients put on all of their metric names. */
const KAFKA = 'org.apache.kafka.';
const INSTANCE = 'client_instance_id';

export async function clientPushMetrics({ clientMetrics, slices }: ObservedParts) {
  return clientFamilies(await clientMetrics.samples(), slices);
}

/**
 * Converts samples to metric families, labelled with the client instance ID and attributes. For example,
 * `org.apache.kafka.producer.connection.creation.total` becomes `kafka_client_producer_connection_creation_total`.
 * Colliding names are merged and duplicate series dropped, because Prometheus would otherwise reject the whole scrape.
 */
export async function clientFamilies(samples: Iterable<ClientSample>, slices: Slices): Promise<MetricFamily[]> {
  const families = new Map<string, MetricFamily & { readonly samples: Sample[]; readonly seen: Set<string> }>();
  for (const { clientInstanceId, name, kind, attributes, value } of samples) {
    if (slices.isOver) await slices.pause();
    const familyName = PREFIX + sanitized(name.startsWith(KAFKA) ? name.slice(KAFKA.length) : name);
    const family = getOrInsert(families, familyName, () => {
      const help = `${name}, as pushed by clients`;
      return { name: familyName, help, type: kind, samples: [], seen: new Set<string>() };
    });
    const labels: Record<string, string> = {};
    for (const [key, text] of attributes) labels[labelName(key)] = text;
    labels[INSTANCE] = clientInstanceId;
    const series = JSON.stringify(Object.entries(labels).sort());
    if (family.seen.has(series)) continue;
    family.seen.add(series);
    family.samples.push({ value, labels });
  }
  return [...families.values()].map(({ seen: _, ...family }) => family);
}

function sanitized(name: string): string {
  return name.replaceAll(/[^A-Za-z0-9_]/g, '_');
}

/** Label names cannot start with a digit, and Prometheus reserves a leading double underscore. */
function labelName(key: string): string {
  return sanitized(key).replace(/^(?:_+|(?=\d)|$)/, 'a_');
}
