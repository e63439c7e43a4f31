/** Tests the logic of `npm run bench -- --check` and `--report` without running any benchmark. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { checkGuards } from '../../bench/support/check.ts';
import { chart, checkPublishable, DEFAULT_SCENARIOS, withResults } from '../../bench/support/report.ts';
import type { Results } from '../../bench/support/results.ts';
import type { Figures } from '../../bench/support/table.ts';

function verdicts(name: string, samsa: Figures[], kafka: Figures[] = []): boolean[] {
  return checkGuards({ [name]: { title: name, brokers: { samsa, kafka } } }, [name]).map(({ passed }) => passed);
}

const rates = (...values: number[]) => values.map((requestsPerSecond) => ({ requestsPerSecond }));

test('a benchmark ratio check fails on a regression, but not because of a single outlier or a slow machine', () => {
  expect(verdicts('produce-small-16', rates(20_000, 20_000, 80_000), rates(10_000, 10_000, 10_000))).toEqual([false]);
  expect(verdicts('produce-small-16', rates(20_000, 80_000, 80_000), rates(10_000, 10_000, 10_000))).toEqual([true]);
  expect(verdicts('produce-small-16', rates(8000), rates(1000))).toEqual([true]);
});

test('the throughput check passes only at 100,000 messages per second with a p95 latency below 10 ms', () => {
  expect(verdicts('pace-100k', [{ messagesPerSecond: 100_000, p95Ms: 9 }])).toEqual([true, true]);
  expect(verdicts('pace-100k', [{ messagesPerSecond: 100_000, p95Ms: 10 }])).toEqual([true, false]);
  expect(verdicts('pace-100k', [{ messagesPerSecond: 80_000, p95Ms: 1 }])).toEqual([false, true]);
});

test('a benchmark check fails if there is no result for its scenario or for Apache Kafka', () => {
  expect(verdicts('produce-small-16', rates(80_000))).toEqual([false]);
  expect(checkGuards({}, ['pace-100k']).map(({ passed }) => passed)).toEqual([false, false]);
});

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const published = () => JSON.parse(read('docs/concepts/performance/results.json'));
const withDefaults = () => JSON.parse(read('docs/concepts/performance/defaults.json'));
const ofTestFile = () => JSON.parse(read('docs/concepts/performance/test-file.json'));

test.each(['README.md', 'docs/concepts/performance.md'])('%s shows the published results', (path) => {
  const document = read(path);
  expect(document).toContain('<!-- /bench -->');
  expect(document).toBe(withResults(document, published(), withDefaults(), ofTestFile()));
});

test('the chart shows the published results', () => {
  expect(read('docs/concepts/performance/chart.svg')).toBe(chart(published()));
});

test('the published results are one complete run', () => {
  expect(() => checkPublishable(published())).not.toThrow();
  expect(() => checkPublishable(withDefaults(), DEFAULT_SCENARIOS)).not.toThrow();
  expect(() => checkPublishable(ofTestFile(), ['test-file'])).not.toThrow();
});

test.each<[string, (results: Results) => unknown]>([
  ['start is from another run', ({ scenarios }) => Object.assign(scenarios.start!, { run: '2020-01-01T00:00:00Z' })],
  ['start is missing', ({ scenarios }) => delete scenarios.start],
  ['peak-rate-2x2 is missing', ({ scenarios }) => delete scenarios['peak-rate-2x2']],
  ['start has fewer than 3 rounds', ({ scenarios }) => scenarios.start!.brokers.kafka!.splice(2)],
  ['had uncommitted changes', (results) => Object.assign(results, { commit: 'abc+' })],
])('results cannot be published: %s', (problem, spoil) => {
  const results = published();
  spoil(results);
  expect(() => checkPublishable(results)).toThrow(problem);
});

test('the chart has a lower rate on the left, and a lower latency on the right', () => {
  const results = published();
  results.scenarios['produce-small-16'].brokers = {
    samsa: [{ requestsPerSecond: 50, p99Ms: 50 }],
    kafka: [{ requestsPerSecond: 100, p99Ms: 100 }],
  };
  const image = chart(results);
  const xOfTick = (label: string) => new RegExp(`<text x="(\\d+)"[^>]*>${label}<`).exec(image)![1];
  const row = /Produce in small requests.*?<text/s.exec(image)![0];
  expect(Array.from(row.matchAll(/cx="(\d+)"/g), ([, x]) => x)).toEqual([xOfTick('1/2'), xOfTick('2×')]);
});

test('the report shows every scenario that was measured', () => {
  const report = withResults('<!-- bench:results --><!-- /bench -->', published());
  expect(Object.keys(published().scenarios).filter((name) => !report.includes(name))).toEqual([]);
});

test('the report shows the peak rate with one and with two producers and consumers', () => {
  const results = published();
  const measured = (samsa: number, kafka: number) => ({
    brokers: { samsa: [{ messagesPerSecond: samsa }], kafka: [{ messagesPerSecond: kafka }] },
  });
  results.scenarios['peak-rate'] = measured(1_240_000, 2_000_000);
  results.scenarios['peak-rate-2x2'] = measured(30_060_000, 4_000_000);
  const report = withResults('<!-- bench:peak --><!-- /bench -->', results);
  expect(report).toMatch(/one producer and one consumer.*\| 1\.2 \| 2\.0 \|/);
  expect(report).toMatch(/two producers and two consumers.*\| 30\.1 \| 4\.0 \|/);
});

test.each([
  [80, '| requests/s | 80.0 | 100 |'],
  [120, '| p99 latency, ms | 120 | 100 |'],
])('the report lists a lower rate or a higher latency as a loss: %d against 100', (value, loss) => {
  const results = published();
  results.scenarios['produce-small-16'].brokers = {
    samsa: [{ requestsPerSecond: value, p99Ms: value }],
    kafka: [{ requestsPerSecond: 100, p99Ms: 100 }],
  };
  const report = withResults('<!-- bench:losses --><!-- /bench -->', results);
  expect(report.match(/(?<=3 records per request ).*/g)).toEqual([loss]);
});

test.each([
  [[70, 80], '#d55e00'],
  [[80, 90], '#8c8c8c'],
  [[105, 200], '#8c8c8c'],
  [[120, 130], '#0072b2'],
])('the chart shows a winner only if the ranges do not overlap: %j against 90 to 110', (values, colour) => {
  const results = published();
  results.scenarios['produce-small-16'].brokers = { samsa: rates(...values), kafka: rates(90, 110) };
  const row = /Produce in small requests.*?<text/s.exec(chart(results))![0];
  expect(row.match(/(?<=<circle[^>]* fill=")[^"]+/g)).toEqual([colour]);
});

test('the summary shows medians and their ratio with two significant digits', () => {
  const results = published();
  results.scenarios.start.brokers = {
    samsa: [1, 559, 600].map((firstRecordMs) => ({ firstRecordMs, idleMb: 3.96 })),
    kafka: [{ firstRecordMs: 5103, idleMb: 2 }],
  };
  const report = withResults('<!-- bench:summary --><!-- /bench -->', results);
  expect(report.match(/(?<=without HTTP ).*/g)).toEqual(['| 560 ms | 5,100 ms | 0.11 |', '| 4.0 MB | 2.0 MB | 2.0 |']);
});

test('the summary says how much the rounds of its figures vary', () => {
  const results: Results = published();
  for (const { brokers } of Object.values(results.scenarios)) {
    for (const [broker, [first]] of Object.entries(brokers)) {
      const round = (value: number) => Object.fromEntries(Object.keys(first!).map((metric) => [metric, value]));
      brokers[broker] = [95, 100, 105].map(round);
    }
  }
  Object.assign(results.scenarios.start!.brokers.kafka![2]!, { idleMb: 145 });
  // The summary does not show this scenario.
  Object.assign(results.scenarios.failover!.brokers.kafka![2]!, { brokerKilledMs: 900 });
  const report = withResults('<!-- bench:summary --><!-- /bench -->', results);
  expect(report).toContain('typically differ by 10% of its median, and by up to 50%');
});

/** The published run, as if Kafka had also been measured with flushes. */
function withFlushingKafka(): Results {
  const results: Results = withDefaults();
  for (const { brokers } of Object.values(results.scenarios)) brokers['kafka-flushing'] = brokers.kafka!;
  return results;
}

test('the tables of a run with a flushing Kafka have a column for it, which every scenario must fill', () => {
  const results = withFlushingKafka();
  const rounds = (requestsPerSecond: number) => rates(requestsPerSecond, requestsPerSecond, requestsPerSecond);
  const { brokers } = results.scenarios['produce-small-16']!;
  Object.assign(brokers, { samsa: rounds(200), kafka: rounds(100), 'kafka-flushing': rounds(30) });
  const report = withResults('<!-- bench:summary --><!-- /bench --><!-- bench:defaults --><!-- /bench -->', results);
  expect(report.match(/Kafka with the same promise \|$/gm)).toHaveLength(2);
  expect(report).toContain('| 200 requests/s | 100 requests/s | 2.0 | 30 requests/s |');
  expect(report).toMatch(/requests\/s \| \*\*200\*\*.*\*\*100\*\*.*\*\*30\.0\*\*/);

  delete brokers['kafka-flushing'];
  expect(() => checkPublishable(results, DEFAULT_SCENARIOS)).toThrow('produce-small-16 has fewer than 3 rounds');
});

test('the table of test files has the measured figures, beside Kafka and kfake', () => {
  const results = withDefaults();
  const file = (value: number) => [
    { fileSeconds: value, readyMs: 10 * value, disconnectMs: 100 * value, junitFileSeconds: 3 * value },
  ];
  results.scenarios['test-file'] = { brokers: { samsa: file(1), kafka: file(2), kfake: file(3) } };
  const report = withResults('<!-- bench:testFile --><!-- /bench -->', results);
  expect(report).toContain('| Median | Samsa | Apache Kafka | kfake |');
  expect(report).toContain('| The whole file, with default kafkajs | 1.0 s | 2.0 s | 3.0 s |');
  expect(report).toContain('| Starting the broker | 10 ms | 20 ms | 30 ms |');
  expect(report).toContain('in each test | 100 ms | 200 ms | 300 ms |');
  expect(report).toMatch(/With JUnit .* \| 3.0 s \| 6.0 s \| 9.0 s \|/);
  expect(report).not.toContain('pytest');
});
