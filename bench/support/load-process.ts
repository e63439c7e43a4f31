/** The side of a load generator's child process. The parent signals when to start, measure, report and stop. */

import { inspect } from 'node:util';
import type { Buckets } from '../../compat-tests/harness/histogram.ts';
import type { Figures } from './table.ts';

interface Counts {
  readonly requests: number;
  readonly messages: number;
  readonly bytes: number;
  readonly latencies: Buckets;
  readonly batchBytes?: number;
}

/** The result of each step. */
export interface Steps {
  prepare: undefined;
  /** A generator that measures by itself resolves with its figures. */
  go: Figures | undefined;
  measure: undefined;
  report: Counts & { seconds: number; cpuSeconds: number };
  /** The number of records that the broker has acknowledged, for `verifyAll`. */
  stop: { messages: number };
}

interface Generator {
  go(): unknown;
  reset?(): void;
  report?(): Counts;
  stop(): Promise<Steps['stop']>;
}

export function serveLoad<Options>(make: (options: Options) => Promise<Generator>): void {
  let load: Generator;
  let countedFrom: number;
  let cpuBefore: NodeJS.CpuUsage;
  const steps: Record<keyof Steps, (options: Options) => unknown> = {
    async prepare(options) {
      load = await make(options);
    },
    go: () => load.go(),
    measure() {
      load.reset?.();
      countedFrom = performance.now();
      cpuBefore = process.cpuUsage();
    },
    report() {
      const { user, system } = process.cpuUsage(cpuBefore);
      const seconds = (performance.now() - countedFrom) / 1000;
      return { ...load.report?.(), seconds, cpuSeconds: (user + system) / 1e6 };
    },
    stop: () => load.stop(),
  };
  // Exit if the parent process is killed.
  process.on('disconnect', () => process.exit());
  process.on('message', async ({ step, options }: { step: keyof Steps; options: Options }) => {
    try {
      process.send!({ step, result: await steps[step](options) });
      if (step === 'stop') process.disconnect!();
    } catch (error) {
      process.send!({ step, error: inspect(error) });
    }
  });
  process.on('uncaughtException', (error) => {
    process.send!({ step: 'crash', error: String(error.stack) }, () => process.exit(1));
  });
}
