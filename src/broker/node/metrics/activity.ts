import type { TimeHistogram } from '../../../common/metrics/time-histogram.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { TotalTraffic } from '../../replication/traffic.ts';
import type { RequestStats } from './request-stats.ts';

/** Counters of all partitions and clients. They take no time to read. */
export interface Activity {
  readonly traffic: TotalTraffic;
  /** Without the time that fetches wait for records. */
  readonly produceTimes: TimeHistogram;
  readonly fetchTimes: TimeHistogram;
}

/** Requests are timed from now on. */
export function watchActivity(stats: RequestStats, { totalTraffic: traffic }: ReplicaManager): Activity {
  stats.beginTiming();
  return {
    traffic,
    produceTimes: stats.find('ProduceRequest')!.workTimes,
    fetchTimes: stats.find('FetchRequest')!.workTimes,
  };
}
