import type { TimeHistogram } from '../../common/metrics/time-histogram.ts';
import type { RequestStats } from '../dispatch/request-stats.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { TotalTraffic } from '../replication/traffic.ts';

/** Traffic and latency totals across all partitions and clients. These values are cheap to read. */
export interface Activity {
  readonly traffic: TotalTraffic;
  /** Request processing times, excluding the time that fetches wait for records. */
  readonly produceTimes: TimeHistogram;
  readonly fetchTimes: TimeHistogram;
}

/** Turns on request timing and returns the broker's activity counters. */
export function watchActivity(stats: RequestStats, { totalTraffic: traffic }: ReplicaManager): Activity {
  stats.beginTiming();
  return {
    traffic,
    produceTimes: stats.find('ProduceRequest')!.workTimes,
    fetchTimes: stats.find('FetchRequest')!.workTimes,
  };
}
