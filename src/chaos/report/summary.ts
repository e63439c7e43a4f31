/** Sums up all runs by property, and decides whether they add up to a test. */
import { groupBy } from '../../common/collections/get-or-insert.ts';
import { count, someOf } from '../../common/collections/wording.ts';
import { roughly } from '../../common/config/units.ts';
import { linesToAdd, type Setup } from '../options.ts';
import { identityOf } from '../outputs/item.ts';
import type { Reference } from '../reference/reference.ts';
import { CHECKERS, type Judgement } from '../verdict/checkers.ts';
import type { RunResult } from './result.ts';

const WORST_FIRST = ['failed', 'warning', 'accepted', 'held', 'not-tested'] as const;
/** The default delivery timeout of librdkafka. The Java client's is two minutes. */
const LONGEST_RETRY_MS = 300_000;

/** The worst result for each property, and the runs that had it. */
export function summarize(runs: readonly Pick<RunResult, 'fault' | 'properties'>[]): Judgement[] {
  const all = runs.flatMap(({ fault, properties }) => properties.map((each) => ({ ...each, fault })));
  return Object.keys(CHECKERS).flatMap((property) => {
    const byStatus = groupBy(
      all.filter((each) => each.property === property),
      ({ status }) => status,
    );
    const worst = WORST_FIRST.map((status) => byStatus.get(status)).find(Boolean);
    if (worst === undefined) return [];
    const { status, problem, summary } = worst[0]!;
    if (status === 'not-tested') return { property, status, problem, summary };
    const faults = someOf(new Set(worst.map(faultName)), 3);
    const number = count(worst.length, 'run');
    return { property, status, problem, summary: status === 'held' ? number : `${problem} in ${number}: ${faults}` };
  });
}

/** Explains why runs without a failure are not a pass. */
export function whyUndecided(
  runs: readonly Pick<RunResult, 'status' | 'summary' | 'description'>[],
): string | undefined {
  const pending = runs.find(({ status }) => status === 'pending');
  if (pending !== undefined) {
    return [
      `${pending.summary} (${pending.description}).`,
      'The application is still running on input that Samsa cannot see, so it may send them later, as when a lease expires.',
      `To decide, wait for longer than any lease, and let Samsa supply the input. ${linesToAdd(
        'timeout: 5m   # or shorten the lease',
        'drive: COMMAND   # inserts row number $CHAOS_REQUEST; a row that is never sent then counts as lost',
      )}`,
    ].join('\n');
  }
  const skipped = runs.filter(({ status }) => status === 'skipped').length;
  if (2 * skipped < runs.length) return undefined;
  return `${skipped} of ${count(runs.length, 'run')} had to be skipped, so the application was not tested. Check that --before resets all of its state, and raise --settle if it is slow.`;
}

/** What even a pass says nothing about, and how to change that. */
export function gapsOf({ flags, outageMs }: Setup, reference: Reference, runs: readonly RunResult[]): string[] {
  const { profile, waves, outputs, traits } = reference;
  const tested = new Set(runs.filter(({ status }) => status !== 'skipped').map(faultName));
  const skipped = groupBy(
    runs.filter((run) => !tested.has(faultName(run))),
    faultName,
  );
  const isUnproxied = (flags.state ?? flags.check) !== undefined && !profile.proxy;
  const commitsRarely = profile.steps.some(
    ({ step, count }) =>
      step === 'commit' && count < waves.filter(({ records, requests }) => records.length + requests.length > 0).length,
  );
  const alike = outputs.find(
    ({ items, ignored }) => items.length > 1 && new Set(items.map((item) => identityOf(item, ignored))).size === 1,
  );
  return [
    ...Array.from(skipped, ([fault, [run]]) => `${fault} (${run!.notes.join('; ')})`),
    !profile.signals && 'terminate and pause (Windows has no such signals)',
    isUnproxied && 'a database outage (add --proxy)',
    isUnproxied && commitsRarely && 'whether a background commit can precede the database write (add --proxy)',
    profile.records &&
      !profile.requests &&
      waves.at(-1)?.records.length === 0 &&
      'input after a fault (declare at least 3 records)',
    alike !== undefined && `whether a duplicate hides a loss in ${alike.topic} (make each input different)`,
    tested.has('broker-down') &&
      traits.has('long-retries') &&
      outageMs <= LONGEST_RETRY_MS &&
      `a broker outage of more than ${roughly(outageMs, 'ms')} (its client retries for minutes; try --outage 6m)`,
  ].filter((gap) => gap !== false);
}

function faultName({ fault }: Pick<RunResult, 'fault'>): string {
  return fault.split(':')[0]!;
}
