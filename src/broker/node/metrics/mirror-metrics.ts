import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { mirrorTopicState } from '../../../common/config/mirror-keys.ts';
import { counter, gauge, type MetricFamily } from '../../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

/** Empty until the cluster has a mirror. Each broker reports the partitions that it leads. */
export function mirrorMetrics({
  mirrorWatch,
  metadata,
}: Pick<ObservedParts, 'mirrorWatch' | 'metadata'>): MetricFamily[] {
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
      'Offsets that the source has and this cluster has not committed; absent while unknown',
      topics.flatMap(({ labels, lag }) => (lag === null ? [] : [{ labels, value: lag }])),
    ),
    gauge(
      'samsa_mirror_stalled',
      'Whether a partition of the topic cannot be copied at present',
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
      'The time since topics, group offsets, ACLs and schemas were last copied without a problem',
      byMirror(({ coordinator }) => coordinator && coordinator.syncAgeMs / 1000),
    ),
  ];
}
