/** Summarizes all runs by property, and decides whether they tested enough to count as a pass. */
import { roughly } from '../../common/config/units.ts';
import { count, someOf } from '../../common/text/wording.ts';
import { STILL_WAITING } from '../faults/steps.ts';
import { MAX_SINGLE_RECORDS, startsWithBatch } from '../input/input.ts';
import { BACKLOG_RECORDS } from '../input/records.ts';
import type { Setup } from '../options.ts';
import { orderIn } from '../outputs/compare.ts';
import { type ExpectedOutput, identifier } from '../outputs/expected.ts';
import { isRow, listsIn, nameOf } from '../outputs/item.ts';
import type { Reference } from '../reference/reference.ts';
import type { CHECKERS } from '../verdict/checkers.ts';
import { WITH_NEW_KEY } from '../verdict/idempotency-keys.ts';
import type { Judgement } from '../verdict/judge.ts';
import { ONLY_TOTALS, type RunResult } from './result.ts';

const BAD = ['failed', 'undecided', 'warning', 'accepted'] as const;
/** The default delivery timeout of librdkafka. The Java client's is two minutes. */
const LONGEST_RETRY_MS = 300_000;

/** What has happened if a property is violated. */
const VIOLATIONS: Record<keyof typeof CHECKERS, string> = {
  'nothing is lost': 'output was lost',
  'no value changes': 'output differed from the reference',
  'no record is duplicated': 'a record was duplicated',
  'no row is repeated': 'a row was repeated',
  'no call is repeated': 'a call was repeated',
  'order per key is kept': "a key's updates were out of order",
  'requests are all or nothing': 'a request was half applied',
  'it recovers without help': 'the application did not recover',
  'it gets past a bad record': 'a bad record was mishandled',
  'it does not wait forever for a call': 'a call did not time out',
  'your check passes': 'your check failed',
};

/** The results for each property, with their runs. A property has held only if no run violated it or left it undecided. */
export function summarize(runs: readonly Pick<RunResult, 'fault' | 'properties'>[]): Judgement[] {
  const all = runs.flatMap(({ fault, properties }) => {
    // Count a run once, even if it has the same problem in several forms.
    const distinct = Map.groupBy(properties, ({ property, status, problem }) => `${property} ${status} ${problem}`);
    return Array.from(distinct.values(), ([first]) => ({ ...first!, fault }));
  });

  return Object.entries(VIOLATIONS).flatMap(([property, violation]) => {
    const byStatus = Map.groupBy(
      all.filter((each) => each.property === property),
      ({ status }) => status,
    );
    const bad = BAD.filter((status) => byStatus.has(status));
    return (bad.length > 0 ? bad : ([byStatus.has('held') ? 'held' : 'not-tested'] as const)).flatMap((status) => {
      const alike = byStatus.get(status);
      if (alike === undefined) return [];

      const { problem, summary } = alike[0]!;
      if (status === 'not-tested') return { property, status, problem, summary };
      if (status === 'held') return { property, status, problem, summary: count(alike.length, 'run') };

      const eventOf = (each: Judgement): string =>
        each.summary.endsWith(WITH_NEW_KEY) ? `${violation} ${WITH_NEW_KEY}` : violation;
      const byProblem = Array.from(
        Map.groupBy(alike, (each) => `${each.problem} ${eventOf(each)}`).values(),
        (runs) => `${eventOf(runs[0]!)} in ${describeRuns(runs)} [${runs[0]!.problem}]`,
      );
      if (status !== 'undecided') return { property, status, problem, summary: byProblem.join('; ') };

      const ids = new Set(alike.map(({ fault }) => fault));
      const held = byStatus.get('held')?.length ?? 0;
      return {
        property,
        status,
        problem,
        summary: `${summary} in ${[...ids].join(', ')}; held in ${count(held, 'run')}`,
      };
    });
  });
}

function describeRuns(runs: readonly Pick<RunResult, 'fault'>[]): string {
  return `${count(runs.length, 'run')}: ${someOf(new Set(runs.map(faultName)), 3)}`;
}

/**
 * Lists the differences that were excused or ignored, and the ways in which the test was more lenient than production.
 */
export function favoursOf({ flags }: Setup, references: readonly Reference[], runs: readonly RunResult[]): string[] {
  const outputs = references.flatMap((reference) => reference.outputs);
  const generated = generatedFields(outputs, flags.ignore);
  const tables = new Set(outputs.filter(({ isTable }) => isTable).map(nameOf));
  const uncompared = new Set(
    references.flatMap(({ sample }) => [...sample.history.writtenTopics].filter((topic) => !sample.outputs.has(topic))),
  );
  const excuses = runs.flatMap(({ fault, excuses }) => excuses.map((text) => ({ fault, text })));
  return [
    flags.ignore !== undefined && `${flags.ignore.join(', ')} (--ignore)`,
    generated.length > 0 && `IDs, timestamps and headers that vary without faults: ${generated.join(', ')}`,
    ...Array.from(tables, (name) => `missing updates in ${name}, except each key's last (it is compared as a table)`),
    ...new Set(
      outputs.flatMap(({ batchings }) =>
        batchings.map(
          ({ output }) => `the division into batches in ${output}, and its order (only the content is compared)`,
        ),
      ),
    ),
    uncompared.size > 0 && `${[...uncompared].join(', ')} (written, but not compared)`,
    ...Array.from(
      Map.groupBy(excuses, ({ text }) => text),
      ([text, alike]) => `${text} (${describeRuns(alike)})`,
    ),
    references.some(({ profile }) => profile.group) &&
      'the wait for session and transaction timeouts after a crash (Samsa expires them at once)',
    references.some(({ subscriptions }) => subscriptions.length > 0) &&
      "a group's very first start (runs begin with committed offsets)",
  ].filter((favour) => favour !== false);
}

/** Names the fields that are ignored although the user has not declared them. The path of a column already names its table. */
function generatedFields(outputs: readonly ExpectedOutput[], declared: readonly string[] = []): string[] {
  const names = outputs.flatMap((output) =>
    output.ignored
      .filter((path) => !declared.includes(path))
      .map((path) => (isRow(output) ? path : `${path} in ${nameOf(output)}`)),
  );
  return [...new Set(names)];
}

/** Explains why runs without a failure are not a pass. */
export function whyUndecided(
  runs: readonly Pick<RunResult, 'status' | 'summary' | 'description' | 'question' | 'notes'>[],
): string | undefined {
  const open = runs.find(({ status }) => status === 'undecided');
  if (open !== undefined) return `${open.summary} (${open.description}).\n${open.question}`;
  const skipped = runs.filter(({ status }) => status === 'skipped').length;
  if (2 * skipped < runs.length) return undefined;
  const advice = runs.some(({ notes }) => notes.includes(ONLY_TOTALS))
    ? 'Let state print a row per request, or add a check that compares the totals with $CHAOS_ACKNOWLEDGED.'
    : 'Check that --before resets all of its state, and raise --settle if it is slow.';
  return `${skipped} of ${count(runs.length, 'run')} had to be skipped, so the application was not tested. ${advice}`;
}

/** Lists the situations that were not tested, and how to enable them. */
export function gapsOf({ flags, outageMs }: Setup, reference: Reference, runs: readonly RunResult[]): string[] {
  const { profile, waves, outputs, traits } = reference;
  const tested = new Set(runs.filter(({ status }) => status !== 'skipped').map(situationOf));
  const skipped = Map.groupBy(
    runs.filter((run) => !tested.has(situationOf(run))),
    situationOf,
  );

  const isUnproxied = (flags.state ?? flags.check) !== undefined && flags.proxy === undefined;
  const commitsRarely = profile.steps.some(
    ({ step, count }) =>
      step === 'commit' && count < waves.filter(({ records, requests }) => records.length + requests.length > 0).length,
  );

  const failures = runs.filter(({ status }) => status === 'failed');
  const failedOutputs = new Set(failures.flatMap(({ missing }) => missing.map(({ topic }) => topic)));
  const intact = outputs.filter(({ topic }) => !failedOutputs.has(topic));
  const updated = intact.find(({ isTable, superseded }) => isTable || superseded.length > 0);
  const alike = intact.find((each) => each.items.length > 1 && new Set(each.items.map(identifier(each))).size === 1);
  const [before = [], during = [], after = []] = waves.map(({ records }) =>
    records.flatMap(({ key }) => key?.base64 ?? []),
  );
  const isOverwritten = [before, during].some((keys) => keys.length > 0 && keys.every((key) => after.includes(key)));
  const recordCount = waves.flatMap(({ records }) => records).length;
  const opaque = intact
    .flatMap(({ batchings }) => batchings)
    .filter((each) => each.contents.length + each.totals.length === 0);
  const longerOutageMinutes = Math.max(6, Math.ceil((2 * outageMs) / 60_000));

  return [
    ...Array.from(skipped, ([fault, [run]]) => `${fault} (${run!.notes.join('; ')})`),
    !profile.signals && 'terminate and pause (Windows has no such signals)',
    flags.skip !== undefined && `${flags.skip.join(', ')} (--skip)`,
    profile.records &&
      !profile.backlog &&
      `a large backlog, and rebalances under load (declare ${BACKLOG_RECORDS} records or more, as with recordsFile)`,
    recordCount > 1 &&
      profile.deliveries.size === 0 &&
      `other batches of the same records (${profile.requests ? 'they arrive between requests' : 'it gets all of them before it starts'})`,
    profile.deliveries.size > 0 &&
      recordCount > MAX_SINGLE_RECORDS + 1 &&
      `one record at a time, after the first ${MAX_SINGLE_RECORDS} (move each kind of record to the front)`,
    ...opaque.map(({ output }) => `a loss in ${output}, where no field stays the same across batches (add a check)`),
    isUnproxied && 'a database outage (add --proxy)',
    isUnproxied && profile.signals && 'SIGTERM during a database write (add --proxy)',
    isUnproxied && commitsRarely && 'whether a background commit can precede the database write (add --proxy)',
    profile.records &&
      !profile.requests &&
      waves.at(-1)?.records.length === 0 &&
      'input after a fault (declare at least 3 records)',
    profile.records &&
      profile.signals &&
      !profile.requests &&
      !startsWithBatch(waves) &&
      "SIGTERM amid one partition's batch (declare more records, or fewer partitions)",
    alike !== undefined && `whether a duplicate hides a loss in ${nameOf(alike)} (make each input different)`,
    ...outputs.filter(variesInOrder).map((each) => `the order in ${nameOf(each)}, where it varies even without faults`),
    updated !== undefined &&
      isOverwritten &&
      `lost or stale updates in ${nameOf(updated)}, which later input may overwrite (give the last quarter of the records other keys)`,
    runs.some(({ status, notes }) => status !== 'failed' && notes.includes(STILL_WAITING)) &&
      `a longer outage of a dependency (${STILL_WAITING}; try --outage ${longerOutageMinutes}m)`,
    tested.has('broker-down') &&
      !failures.map(faultName).includes('broker-down') &&
      traits.has('long-retries') &&
      outageMs <= LONGEST_RETRY_MS &&
      `a broker outage of more than ${roughly(outageMs, 'ms')} (its client retries for minutes; try --outage 6m)`,
  ].filter((gap) => gap !== false);
}

export function variesInOrder(expected: ExpectedOutput): boolean {
  if (!isRow(expected)) return !expected.isOrdered;
  const lists = listsIn(expected.items);
  return expected.otherRuns.some((rows) => lists.some(orderIn(rows, expected)));
}

/** A run at one call does not make up for a skipped run at another, because different code makes them. */
function situationOf(run: Pick<RunResult, 'fault'>): string {
  return /:(at|after)-call:/.test(run.fault) ? run.fault : faultName(run);
}

function faultName({ fault }: Pick<RunResult, 'fault'>): string {
  return fault.split(':')[0]!;
}
