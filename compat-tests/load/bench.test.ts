/** Runs the benchmarks' raw load generators, which fail if an acknowledged record is missing. */
import { test } from 'vitest';
import { outputOf, typescript } from '../harness/commands.ts';
import { folder } from '../harness/install.ts';
import { fullTest, isShort } from '../harness/suite.ts';

async function bench(...args: string[]): Promise<void> {
  console.log(await outputOf(typescript(folder('../bench/bench.ts'), ...args)));
}

test.each(isShort ? ['produce-small-16', 'peak-rate-2x2'] : [])('%s', (scenario) =>
  bench(scenario, '--in-memory', '--against=none', '--rounds=1', '--seconds=1', '--warmup=0'),
);

fullTest('every scenario, beside Apache Kafka', () => bench('--in-memory'));
