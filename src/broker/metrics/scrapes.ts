/** What a node loads, as one file of the package, when its metrics are first scraped. */
export { brokerMetrics, nodeMetrics } from './broker-metrics.ts';
export { metricShare } from './metric-share.ts';
export { wholeClusterMetrics } from './whole-cluster-metrics.ts';
