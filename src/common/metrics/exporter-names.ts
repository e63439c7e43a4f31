const EXPORTER_METRIC =
  /^kafka_(brokers|topic_partition.+|consumergroup_(members|current_offset|lag)(_sum)?|cluster_partition_(at|under)minisr)$/;

/** Whether `/metrics/cluster` serves a metric. Dashboards add up all targets, so `/metrics/node` omits it. */
export function isExporterMetric(name: string): boolean {
  return EXPORTER_METRIC.test(name);
}
