import { PerformanceObserver } from 'node:perf_hooks';
import { collectDefaultMetrics, Registry } from 'prom-client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ProcessWatch } from '../../../src/common/platform/process-watch.ts';
import { startBroker } from '../../../src/index.ts';
import { processMetrics } from '../../../src/services/http/observability/process-metrics.ts';
import { eventually } from '../../support/eventually.ts';
import { isWine } from '../../support/platform.ts';
import { parsePrometheus } from '../../support/prometheus.ts';
import { startHttp } from './support.ts';

/** These metrics are not exported, because they rely on deprecated Node APIs. */
const LEFT_OUT = /^nodejs_active_(handles|requests)/;

test('process metrics have the same names and types as in prom-client', async ({ skip }) => {
  skip(isWine, "Wine exposes Linux's /proc to a Windows process");
  const registry = new Registry();
  collectDefaultMetrics({ register: registry });
  const theirs = await registry.getMetricsAsJSON();
  const watch = new ProcessWatch();
  onTestFinished(() => watch.close());
  const ours = (await processMetrics(watch)).filter(({ name }) => /^(process|nodejs)_/.test(name));
  const kindOf = ({ name, type }: { name: string; type: unknown }) => `${name} ${type}`;
  const expected = theirs.filter(({ name }) => !LEFT_OUT.test(name)).map(kindOf);
  expect(expected.length).toBeGreaterThan(20);
  expect(ours.map(kindOf).sort()).toEqual(expected.sort());
});

test('garbage collections are counted by kind, in cumulative buckets', { tags: 'long' }, async () => {
  const { url } = await startHttp();
  const scrape = async () => parsePrometheus(await (await fetch(`${url}/metrics`)).text());
  await scrape();
  await eventually(async () => {
    // Allocate short-lived objects to trigger a young-generation collection.
    for (let i = 0; i < 50; i++) Array.from({ length: 20_000 }, (_, at) => ({ at }));
    const families = await scrape();
    const { samples } = families.get('nodejs_gc_duration_seconds')!;
    const count = samples.get('nodejs_gc_duration_seconds_count{kind="minor"}');
    expect(count).toBeGreaterThan(0);
    expect(samples.get('nodejs_gc_duration_seconds_bucket{kind="minor",le="+Inf"}')).toBe(count);
    expect(samples.get('nodejs_gc_duration_seconds_sum{kind="minor"}')).toBeGreaterThan(0);
  });
});

test('a closed broker stops collecting process metrics', async () => {
  const begun = vi.spyOn(PerformanceObserver.prototype, 'observe');
  const ended = vi.spyOn(PerformanceObserver.prototype, 'disconnect');
  onTestFinished(() => void vi.restoreAllMocks());
  for (let i = 1; i <= 3; i++) {
    const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
    onTestFinished(() => broker.close());
    for (let scrapes = 0; scrapes < 2; scrapes++) await (await fetch(`${broker.httpUrl}/metrics`)).text();
    expect(begun).toHaveBeenCalledTimes(i);
    await broker.close();
    expect(ended).toHaveBeenCalledTimes(i);
  }
});
