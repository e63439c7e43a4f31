/** Every task through every interface, on a small and a large input. The paths are in `../interfaces/`. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Samsa from 'samsa-kafka';
import { startBroker } from '../../compat-tests/harness/broker.ts';
import { launchChromium } from '../../compat-tests/harness/chromium.ts';
import { samsaScript } from '../../compat-tests/harness/commands.ts';
import { aptInstall } from '../../compat-tests/harness/install.ts';
import { root } from '../../scripts/common/project.mjs';
import { cliPaths } from '../interfaces/cli-paths.ts';
import { httpPaths } from '../interfaces/http-paths.ts';
import { type Shape, writeInput } from '../interfaces/inputs.ts';
import { libraryPaths } from '../interfaces/library-paths.ts';
import type { Job, Path } from '../interfaces/path.ts';
import { isCheckout, isKafka, nodeOf } from '../support/brokers.ts';
import { cpuSeconds, treeCpuSeconds } from '../support/proc.ts';
import type { ColdScenario } from '../support/scenarios.ts';
import type { Figures } from '../support/table.ts';

const SMALL_RECORDS = 10;
/** Each of `--seconds` adds this many records to the large input. */
const RECORDS_PER_SECOND: Record<Shape, number> = { nested: 50_000, wide: 20_000 };

export default {
  title: 'Each interface: milliseconds for 10 records, and CPU seconds per million',
  isCold: true,
  maxRounds: 3,
  async run(name, { seconds, paths = '' }, { folder, isDurable, profile }) {
    // Apache Kafka has none of these interfaces.
    if (isKafka(name)) return {};
    aptInstall('kcat');
    const checkout = isCheckout(name) ? name : root;
    const node = nodeOf(name);
    const nodeArgs = profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${resolve(profile)}`];
    const settings = [`samsa.durable=${isDurable}`];
    const library: typeof Samsa = await import(pathToFileURL(resolve(checkout, 'dist', 'index.js')).href);

    const browser = await launchChromium();
    const embedded = await library.startBroker();
    const broker = await startBroker({ http: true, under: folder, settings, checkout, node, nodeArgs });
    const samsa = `"${node}" ${nodeArgs.join(' ')} "${samsaScript(checkout)}"`;
    const jobOf = (label: string, shape: Shape, count: number): Job => {
      const directory = join(broker.home, `${label}-${shape}`);
      mkdirSync(directory);
      const topic = (topicName: string): string => `${label}-${shape}-${topicName}`;
      return { ...writeInput(directory, shape, count), broker, embedded, browser, samsa, topic };
    };
    const jobsOf = (shape: Shape): Jobs => ({
      first: jobOf('first', shape, SMALL_RECORDS),
      small: jobOf('small', shape, SMALL_RECORDS),
      large: jobOf('large', shape, seconds * RECORDS_PER_SECOND[shape]),
    });
    try {
      return await measureAll(selected(new RegExp(paths)), { nested: jobsOf('nested'), wide: jobsOf('wide') });
    } finally {
      await Promise.all([browser.close(), embedded.close(), broker.close()]);
    }
  },
} satisfies ColdScenario;

/** `first` is not measured. It makes the broker load the code of a path. */
type Jobs = Record<'first' | 'small' | 'large', Job>;

/** Returns the matching paths and their baselines. A path that reads needs the one that has written its topic. */
function selected(pattern: RegExp): Path[] {
  const all = [...cliPaths, ...httpPaths, ...libraryPaths];
  const chosen = new Set(all.filter(({ name }) => pattern.test(name)));
  // The loop also visits the paths that it adds.
  for (const { baseline } of chosen) {
    for (const path of all) if (path.name === baseline) chosen.add(path);
  }
  return all.filter((path) => chosen.has(path));
}

async function measureAll(paths: readonly Path[], jobs: Record<Shape, Jobs>): Promise<Figures> {
  const figures: Figures = {};
  for (const path of paths) {
    const { name, baseline, shape = 'nested' } = path;
    await measure(path, jobs[shape].first);
    const small = await measure(path, jobs[shape].small);
    const large = await measure(path, jobs[shape].large);

    // The difference leaves out the cost of starting a command.
    const millions = (jobs[shape].large.records.length - SMALL_RECORDS) / 1e6;
    const cpu = (large.all - small.all) / millions;
    figures[`${name}: ms`] = small.ms;
    figures[`${name}: CPU s`] = cpu;
    figures[`${name}: broker CPU s`] = (large.broker - small.broker) / millions;
    if (baseline !== undefined) figures[`${name}: times ${baseline}`] = cpu / figures[`${baseline}: CPU s`]!;
  }
  return figures;
}

async function measure(path: Path, job: Job): Promise<{ ms: number; all: number; broker: number }> {
  await path.prepare?.(job);
  const before = { all: treeCpuSeconds(process.pid), broker: cpuSeconds(job.broker.pid), ms: performance.now() };
  const result = await path.run(job);
  const ms = performance.now() - before.ms;
  const all = treeCpuSeconds(process.pid) - before.all;
  const broker = cpuSeconds(job.broker.pid) - before.broker;

  const count = path.count === undefined ? result : await path.count(job);
  assert.equal(count, path.isSearch ? 1 : job.records.length, `${path.name} has handled ${count} records`);
  return { ms, all, broker };
}
