/** The samples of the cluster's metrics that only a partition's leader or a group's coordinator knows. */

import { ErrorCode } from '../../../protocol/errors.ts';
import { READ_METRIC_SHARE } from '../../../protocol/samsa/schema/read-metric-share.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import type { Slices, TimeBudget } from '../../common/async/time-budget.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { textKey } from '../../common/collections/safe-keys.ts';
import { isExporterMetric } from '../../common/metrics/exporter-names.ts';
import { gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import { endOffsetMetric } from './exporter-metrics.ts';
import { lagMetrics } from './lag-metrics.ts';
import type { ObservedParts } from './observed-parts.ts';

/** Longer than a coordinator waits for leaders, and shorter than Prometheus' default scrape timeout of ten seconds. */
const SHARE_TIMEOUT_MS = 6000;

type Share = Decoded<(typeof READ_METRIC_SHARE)[1]>['families'];

export interface ShareSources
  extends Pick<ObservedParts, 'config' | 'clock' | 'metadata' | 'replicas' | 'groups' | 'lag'> {
  readonly timeBudget: TimeBudget;
  readonly brokerClient: Pick<BrokerClient, 'send'>;
}

export async function metricShare(sources: ShareSources): Promise<Share> {
  const families = await ownFamilies(sources);
  const slices = sources.timeBudget.slices().begin();
  const share: Share[number][] = [];
  for (const family of families) share.push(await toWire(family, slices));
  return share;
}

/** Joins the shares of all live brokers. `missing` counts those that did not respond in time, or do not run Samsa. */
export async function joinedShares(sources: ShareSources): Promise<{ families: MetricFamily[]; missing: number }> {
  const { brokerClient, clock, config, metadata, timeBudget } = sources;
  const peers = [...metadata.image().brokers.values()].filter(({ id, fenced }) => id !== config.nodeId && !fenced);
  const responses: Share[] = [];
  const asking = peers.map(async ({ id }) => {
    const { errorCode, families } = await brokerClient.send(id, READ_METRIC_SHARE, {});
    if (errorCode === ErrorCode.NONE) responses.push(families);
  });
  const [own] = await Promise.all([
    ownFamilies(sources),
    waitAtMost(clock, SHARE_TIMEOUT_MS, Promise.allSettled(asking)),
  ]);
  const shares = [...responses];

  const slices = timeBudget.slices().begin();
  const families: MetricFamily[] = [];
  for (const family of own) {
    const others = shares.flat().filter(({ name }) => name === family.name);
    families.push({ ...family, samples: await distinct([family.samples, ...others.map(fromWire)], slices) });
  }
  return { families, missing: peers.length - shares.length };
}

async function ownFamilies(sources: ShareSources): Promise<MetricFamily[]> {
  const led = [...sources.replicas.all()].filter(({ isLeader }) => isLeader);
  const ofGroups = await lagMetrics(sources);
  return [
    endOffsetMetric(sources),
    gauge(
      'kafka_topic_partition_oldest_offset',
      'The log start offset of a partition',
      led.map(({ topicPartition, log }) => ({ labels: { ...topicPartition }, value: log.logStartOffset })),
    ),
    ...ofGroups.filter(({ name }) => isExporterMetric(name)),
  ];
}

/** While a leader or a coordinator moves, two brokers can report the same series. */
async function distinct(parts: readonly Iterable<Sample>[], slices: Slices): Promise<Sample[]> {
  const bySeries = new Map<string, Sample>();
  for (const samples of parts) {
    for (const sample of samples) {
      if (slices.isOver) await slices.pause();
      // Only the first label, the group, can contain a space.
      getOrInsert(bySeries, textKey(Object.values(sample.labels ?? {}).join(' ')), () => sample);
    }
  }
  return [...bySeries.values()];
}

async function toWire({ name, samples }: MetricFamily, slices: Slices): Promise<Share[number]> {
  let labelNames: string[] | undefined;
  const encoded: Share[number]['samples'][number][] = [];
  for (const { labels = {}, value } of samples) {
    if (slices.isOver) await slices.pause();
    labelNames ??= Object.keys(labels);
    encoded.push({ labelValues: Object.values(labels).map(String), value });
  }
  return { name, labelNames: labelNames ?? [], samples: encoded };
}

function* fromWire({ labelNames, samples }: Share[number]): Generator<Sample> {
  for (const { labelValues, value } of samples) {
    yield { labels: Object.fromEntries(labelNames.map((name, at) => [name, labelValues[at] ?? ''])), value };
  }
}
