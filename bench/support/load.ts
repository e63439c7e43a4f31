/**
 * Controls the load generators from the parent process. All generators start, measure and report at the same time,
 * while the parent monitors the broker's resource usage.
 */
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { TYPESCRIPT } from '../../compat-tests/harness/commands.ts';
import { Histogram } from '../../compat-tests/harness/histogram.ts';
import type { FetchLoad } from './fetch-load.ts';
import type { GroupsLoad } from './groups-load.ts';
import type { Steps } from './load-process.ts';
import { cpuSeconds, residentMb } from './proc.ts';
import type { ProduceLoad } from './produce-load.ts';
import type { Timing } from './scenarios.ts';
import { sleep } from './sleep.ts';
import type { Figures } from './table.ts';
import type { TailLoad } from './tail-load.ts';

/** A generator, named after its file, and its options. */
export type LoadSpec = ['fetch', FetchLoad] | ['groups', GroupsLoad] | ['produce', ProduceLoad] | ['tail', TailLoad];

export class Load {
  #child;
  #options;
  #waiting: { resolve(result: unknown): void; reject(error: Error): void } | undefined;
  #failure: Error | undefined;

  constructor(...[kind, options]: LoadSpec) {
    this.#options = options;
    this.#child = fork(join(import.meta.dirname, `${kind}-load.ts`), {
      execArgv: TYPESCRIPT,
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    this.#child.on('message', ({ step, result, error }: { step: string; result?: unknown; error?: string }) => {
      if (error !== undefined) this.#fail(new Error(`${kind} load, ${step}: ${error}`));
      else this.#waiting?.resolve(result);
    });
    this.#child.on('exit', (code, signal) => {
      if (code !== 0) this.#fail(new Error(`${kind} load ended with ${signal ?? `exit code ${code}`}`));
    });
  }

  /** Runs one of the steps that load-process.ts implements. */
  step<Step extends keyof Steps>(step: Step): Promise<Steps[Step]> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#child.send({ step, options: this.#options });
    });
  }

  kill() {
    this.#child.kill('SIGKILL');
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#waiting?.reject(error);
  }
}

/**
 * Runs loads against a broker and returns the measurements taken after the warm-up.
 * @param broker the broker whose process is monitored
 */
export async function runLoads(
  broker: { pid: number | number[] },
  specs: LoadSpec[],
  { warmupSeconds, seconds }: Timing,
) {
  const loads = specs.map((spec) => new Load(...spec));
  const all = <Step extends keyof Steps>(step: Step) => Promise.all(loads.map((load) => load.step(step)));
  try {
    await all('prepare');
    await all('go');
    await sleep(warmupSeconds);
    await all('measure');
    const cpuBefore = cpuSeconds(broker.pid);
    const startedAt = performance.now();
    await sleep(seconds);
    const reports = await all('report');
    const brokerCpuSeconds = cpuSeconds(broker.pid) - cpuBefore;
    const elapsed = (performance.now() - startedAt) / 1000;
    const memory = residentMb(broker.pid);
    const stopped = await all('stop');
    return { reports, stopped, seconds: elapsed, brokerCpuSeconds, residentMb: memory };
  } catch (error) {
    for (const load of loads) load.kill();
    throw error;
  }
}

/** Aggregates the metrics of loads of the same kind. */
export function figuresOf({
  reports,
  seconds,
  brokerCpuSeconds,
  residentMb: memory,
}: Awaited<ReturnType<typeof runLoads>>) {
  const sum = (key: 'bytes' | 'cpuSeconds') => reports.reduce((total, report) => total + report[key], 0);
  const perSecond = (key: 'bytes' | 'requests' | 'messages') =>
    reports.reduce((total, report) => total + report[key] / report.seconds, 0);
  const latencies = new Histogram();
  for (const report of reports) latencies.add(report.latencies);
  return {
    mbPerSecond: perSecond('bytes') / 1e6,
    requestsPerSecond: perSecond('requests'),
    messagesPerSecond: perSecond('messages'),
    brokerCpuSeconds,
    brokerCpuPerGb: brokerCpuSeconds / (sum('bytes') / 1e9),
    brokerCores: brokerCpuSeconds / seconds,
    loaderCores: sum('cpuSeconds') / seconds,
    residentMb: memory,
    p50Ms: latencies.percentile(0.5),
    p95Ms: latencies.percentile(0.95),
    p99Ms: latencies.percentile(0.99),
    p999Ms: latencies.percentile(0.999),
  } satisfies Figures;
}
