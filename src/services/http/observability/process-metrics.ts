/**
 * Process metrics with the same names as in prom-client. The prom-client collectors are not used, because they cannot
 * be stopped and would leak in tests that start many brokers.
 */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { counter, gauge, type MetricFamily, type Sample } from '../../../common/metrics/metric-family.ts';
import {
  GC_BUCKETS_SECONDS,
  loopDelayMs,
  type ProcessWatch,
  processStartMs,
  procFigures,
} from '../../../common/platform/process-watch.ts';

export async function processMetrics(watch: ProcessWatch): Promise<MetricFamily[]> {
  return [
    ...ofSystem(),
    ...ofProc(),
    ...(await ofLoop(watch)),
    ...ofHeap(),
    ofCollector(watch),
    ...ofJava(watch),
    ofNode(),
  ];
}

function ofSystem(): MetricFamily[] {
  const { user, system } = process.cpuUsage();
  return [
    counter('process_cpu_user_seconds_total', 'User CPU time in seconds', user / 1e6),
    counter('process_cpu_system_seconds_total', 'System CPU time in seconds', system / 1e6),
    counter('process_cpu_seconds_total', 'Total CPU time in seconds', (user + system) / 1e6),
    gauge(
      'process_start_time_seconds',
      'Process start time in seconds since the epoch',
      Math.round(processStartMs() / 1000),
    ),
    gauge('process_resident_memory_bytes', 'Resident memory of the process', process.memoryUsage.rss()),
  ];
}

function ofProc(): MetricFamily[] {
  const known = procFigures();
  if (known === null) return [];
  return [
    gauge('process_virtual_memory_bytes', 'Virtual memory of the process', known.virtualBytes),
    gauge('process_heap_bytes', 'Size of the data segment', known.dataBytes),
    gauge('process_open_fds', 'Open file descriptors', known.openFiles),
    gauge('process_max_fds', 'The maximum number of open file descriptors', known.maxFiles),
    gauge('jvm_threads_current', 'Number of threads', known.threads),
    ...(known.disk === undefined
      ? []
      : [
          gauge('kafka_server_kafkaserver_linux_disk_read_bytes', 'Bytes read from disks', known.disk.readBytes),
          gauge('kafka_server_kafkaserver_linux_disk_write_bytes', 'Bytes written to disks', known.disk.writtenBytes),
        ]),
  ];
}

async function ofLoop(watch: ProcessWatch): Promise<MetricFamily[]> {
  const resources = new Map<string, number>();
  const active = process.getActiveResourcesInfo();
  for (const type of active) resources.set(type, (resources.get(type) ?? 0) + 1);
  return [
    gauge('nodejs_eventloop_lag_seconds', 'Current event loop lag', (await loopDelayMs()) / 1000),
    ...Object.entries(watch.takeLoopDelays()).map(([name, seconds]) =>
      gauge(`nodejs_eventloop_lag_${name}_seconds`, `Event loop lag since the last scrape: ${name}`, seconds),
    ),
    gauge(
      'samsa_event_loop_idle_ratio',
      'Fraction of time the event loop was idle since the last scrape',
      watch.takeIdleShare(),
    ),
    gauge(
      'nodejs_active_resources',
      'Active resources keeping the event loop alive, by type',
      [...resources].map(([type, value]) => ({ labels: { type }, value })),
    ),
    gauge('nodejs_active_resources_total', 'Active resources keeping the event loop alive', active.length),
  ];
}

function ofHeap(): MetricFamily[] {
  const { heapTotal, heapUsed, external } = process.memoryUsage();
  const spaces = getHeapSpaceStatistics();
  const ofSpaces = (what: string, read: (space: (typeof spaces)[number]) => number): MetricFamily =>
    gauge(
      `nodejs_heap_space_size_${what}_bytes`,
      `Heap space size in bytes: ${what}`,
      spaces.map((space) => ({ labels: { space: space.space_name.replace(/_space$/, '') }, value: read(space) })),
    );
  return [
    gauge('nodejs_heap_size_total_bytes', 'Heap size in bytes', heapTotal),
    gauge('nodejs_heap_size_used_bytes', 'Used heap in bytes', heapUsed),
    gauge('nodejs_external_memory_bytes', 'Off-heap bytes held by JavaScript objects', external),
    ofSpaces('total', ({ space_size }) => space_size),
    ofSpaces('used', ({ space_used_size }) => space_used_size),
    ofSpaces('available', ({ space_available_size }) => space_available_size),
  ];
}

function ofCollector({ gc }: ProcessWatch): MetricFamily {
  const samples: Sample[] = [];
  for (const [kind, { counts, seconds }] of gc) {
    let count = 0;
    for (const [at, inBucket] of counts.entries()) {
      count += inBucket;
      samples.push({ suffix: '_bucket', labels: { kind, le: GC_BUCKETS_SECONDS[at] ?? '+Inf' }, value: count });
    }
    samples.push({ suffix: '_sum', labels: { kind }, value: seconds });
    samples.push({ suffix: '_count', labels: { kind }, value: count });
  }
  return {
    name: 'nodejs_gc_duration_seconds',
    help: 'Garbage collections, by kind',
    type: 'histogram',
    samples,
  };
}

/** Node's heap and GC metrics under the JVM names that Kafka dashboards expect. */
function ofJava({ gc }: ProcessWatch): MetricFamily[] {
  const { heapUsed, external } = process.memoryUsage();
  const limit = getHeapStatistics().heap_size_limit;
  return [
    gauge('jvm_memory_used_bytes', 'Used heap and off-heap memory', [
      { labels: { area: 'heap' }, value: heapUsed },
      { labels: { area: 'nonheap' }, value: external },
    ]),
    ...['jvm_memory_max_bytes', 'jvm_memory_bytes_max'].map((name) =>
      gauge(name, 'Maximum heap size', [{ labels: { area: 'heap' }, value: limit }]),
    ),
    {
      name: 'jvm_gc_collection_seconds',
      help: 'Garbage collections, by kind',
      type: 'summary',
      samples: [...gc].flatMap(([kind, { counts, seconds }]): Sample[] => [
        { suffix: '_sum', labels: { gc: kind }, value: seconds },
        { suffix: '_count', labels: { gc: kind }, value: counts.reduce((sum, count) => sum + count, 0) },
      ]),
    },
  ];
}

function ofNode(): MetricFamily {
  const { version } = process;
  const [major = '', minor = '', patch = ''] = version.slice(1).split('.');
  return gauge('nodejs_version_info', 'Node.js version', [{ labels: { version, major, minor, patch }, value: 1 }]);
}
