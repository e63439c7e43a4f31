import { ConfigResourceType } from '../../../protocol/constants.ts';
import { mirrorTopicState } from '../../common/config/mirror-keys.ts';
import { counter, gauge, type MetricFamily } from '../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

/**
 * Returns the mirror metrics for the partitions that this broker leads, or an empty list if the cluster has no mirror.
 */
export function mirrorMetrics({ mirrorWatch, metadata }: ObservedParts): MetricFamily[] {
  const mirrors = [...(mirrorWatch.mirrors?.all ?? [])];
  if (mirrors.length === 0) return [];

  const topics = mirrors.flatMap(({ name: mirror, fetcher }) =>
    (fetcher?.topics() ?? []).map((each) => ({ ...each, labels: { mirror, topic: each.topic } })),
  );
  const image = metadata.image();
  const states = Array.from(image.topicsByName.keys(), (topic) =>
    mirrorTopicState(image.configs(ConfigResourceType.TOPIC, topic)),
  );

  const byMirror = (read: (mirror: (typeof mirrors)[number]) => number | undefined) =>
    mirrors.flatMap((mirror) => {
      const value = read(mirror);
      return value === undefined ? [] : [{ labels: { mirror: mirror.name }, value }];
    });

  return [
    gauge(
      'samsa_mirror_lag',
      'Number of offsets by which this cluster is behind the source cluster. Omitted while the lag is unknown',
      topics.flatMap(({ labels, lag }) => (lag === null ? [] : [{ labels, value: lag }])),
    ),
    gauge(
      'samsa_mirror_stalled',
      'Whether mirroring is currently stalled for any partition of the topic',
      topics.map(({ labels, problem }) => ({ labels, value: Number(problem !== null) })),
    ),
    gauge(
      'samsa_mirror_failed_topics',
      'Topics that are no longer copied, because the source truncated or recreated them',
      byMirror(({ name }) => states.filter((state) => state?.mirror === name && state.error !== null).length),
    ),
    counter(
      'samsa_mirror_fetched_bytes_total',
      'Bytes fetched from the source',
      byMirror(({ fetcher }) => fetcher?.fetchedBytes),
    ),
    gauge(
      'samsa_mirror_metadata_age_seconds',
      'Time since the last error-free sync of topics, group offsets, ACLs and schemas from the source cluster',
      byMirror(({ coordinator }) => coordinator && coordinator.syncAgeMs / 1000),
    ),
  ];
}
