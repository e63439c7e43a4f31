/**
 * Compares each statement about a group with the truth. These are all its excuses:
 *
 * 1. A restarted broker has forgotten where members started, what they skipped, and the history of the lag.
 * 2. For a minute after a change of members, the coordinator may still count those that have gone. While a group has no
 *    members, it may count the topics that the group has left.
 * 3. Rates and outlooks are judged only after `STEADY_MS` without a change, and rates may be off by `TOLERANCE`. With
 *    rare commits, the rate out needs longer.
 * 4. Nobody can tell whether deleted offsets of a transactional partition were records, unless the lag was measured
 *    before. A finding may then say "may have missed up to".
 * 5. The start of a consumer that does not join its group is unknown. So is that of a member that has left. Without
 *    members, a partition in which the group has never committed therefore need not delay the wait.
 * 6. A lag may include deleted offsets, until the group has resumed after them.
 * 7. A count of skipped records may say "up to", and is then the number of offsets.
 * 8. Only the texts about skips and `falling-behind` are read. Other findings are judged by their severity and advice.
 */
import type { ApplicationFinding } from '../../../protocol/samsa/diagnostics.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Application } from './application.ts';
import { ALERT_AGE_MS, type Statements } from './statements.ts';
import type { PartitionTruth } from './truth.ts';

const SETTLED_MS = 60_000;
const STEADY_MS = 150_000;
/** With rare commits, the rate out covers this time before the latest commit, extended back to another commit. */
const RARE_COMMITS_WINDOW_MS = 120_000;
const TOLERANCE = 0.2;
/** The time within which the reference promises `falling-behind`, for a group that is at least a third too slow. */
const REPORTED_WITHIN_MS = 360_000;
/** The reference promises nothing below a lag of 100, and the last sample is up to ten seconds old. */
const REPORTED_LAG = 150;
/** Reading the statements takes some time. */
const AGE_SLACK_MS = 2000;

/** Yields the false statements, and the true ones that are missing. Each begins with the name of the rule. */
export function* judge(app: Application, said: Statements): Generator<string> {
  yield* lags(app, said);
  yield* ages(app, said);
  yield* rates(app, said);
  yield* outlook(app, said);
  yield* wait(app, said);
  yield* alert(app, said);
  for (const finding of said.findings) yield* truthOfFinding(app, finding);
  yield* missingFindings(app, said);
}

const calmMs = (app: Application): number => app.nowMs - app.disturbedMs;
const isNear = (said: number, truth: number): boolean => Math.abs(said - truth) <= TOLERANCE * truth + 0.05;
const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
const truthOf = (app: Application, name: string) => app.partitions.find((each) => each.name === name)!;

function hasLeft(app: Application, topic: string): boolean {
  const isKnown = app.members.length > 0 && app.protocol !== 'manual' && calmMs(app) >= SETTLED_MS;
  return isKnown && !app.subscription.includes(topic);
}

/** Whether the brokers have had the chance to see where the group is. */
function isObservable(app: Application, { resumed, committed, owner }: PartitionTruth): boolean {
  if (resumed === null) return committed !== null;
  return app.protocol !== 'manual' && resumed.by === owner && resumed.atMs > app.forgottenMs;
}

function* lags(app: Application, { progress, exportedLags }: Statements): Generator<string> {
  const stated = new Map(progress.partitions.map((each) => [partitionName(each), each.lag]));
  for (const [name, lag] of [...stated, ...exportedLags]) {
    const truth = truthOf(app, name);
    if (lag === null) continue;
    if (hasLeft(app, truth.topic)) yield `left topic: a lag of ${lag} in ${name}, which the group no longer reads`;

    const positions = isObservable(app, truth) ? [truth.position] : [truth.position, truth.committed];
    const possible = positions.flatMap((position) => {
      if (position === null) return [];
      const isDeleted = position < truth.logStart;
      return isDeleted ? [truth.lagFrom(position), truth.end - position] : [truth.lagFrom(position)];
    });
    if (truth.committed === null && truth.logStart === truth.end) possible.push(0);
    if (!possible.includes(lag)) yield `lag: ${lag} in ${name}, instead of ${possible.join(' or ') || 'unknown'}`;
  }

  for (const truth of app.members.length > 0 ? app.subscribed : []) {
    const isDue = isObservable(app, truth) && (truth.owner !== null || truth.committed !== null);
    if (isDue && stated.get(truth.name) == null) yield `missing lag: none for ${truth.name}`;
  }
  const total = sum([...stated.values()].map((lag) => lag ?? Number.NaN));
  if (progress.lag !== null && progress.lag !== total) yield `lag: the total is ${progress.lag} instead of ${total}`;
}

function ageOf(app: Application, truth: PartitionTruth): number {
  const oldest = truth.position === null ? undefined : truth.oldestFrom(truth.position);
  return oldest === undefined ? 0 : app.nowMs - oldest;
}

function* ages(app: Application, { progress }: Statements): Generator<string> {
  const counted = progress.partitions
    .filter(({ lag }) => lag !== null)
    .map((each) => truthOf(app, partitionName(each)));
  if (!counted.every((truth) => isObservable(app, truth))) return;
  const ageMs = Math.max(0, ...counted.map((truth) => ageOf(app, truth)));
  if (progress.ageMs === null) {
    if (progress.lag !== null && ageMs > 0) yield `missing age: the oldest unread record is ${ageMs} ms old`;
  } else if (Math.abs(progress.ageMs - ageMs) > AGE_SLACK_MS) {
    yield `age: ${progress.ageMs} ms instead of ${ageMs} ms`;
  }
}

function* rates(app: Application, { progress }: Statements): Generator<string> {
  if (calmMs(app) < STEADY_MS || app.members.length === 0) return;
  const truths = progress.partitions.map((each) => truthOf(app, partitionName(each)).ratesSince(app.nowMs - STEADY_MS));
  const written = sum(truths.map((each) => each.written));
  const handled = app.commitEveryMs === Number.POSITIVE_INFINITY ? 0 : sum(truths.map((each) => each.handled));
  const { inPerSecond, outPerSecond } = progress;
  if (inPerSecond !== null && !isNear(inPerSecond, written)) yield `rate: ${inPerSecond} in instead of ${written}`;
  if (handled > 0 && calmMs(app) < RARE_COMMITS_WINDOW_MS + 2 * app.commitEveryMs) return;
  if (outPerSecond !== null && !isNear(outPerSecond, handled)) yield `rate: ${outPerSecond} out instead of ${handled}`;
}

/** The partitions whose backlog has grown steadily, and is more than a minute of traffic. */
function falling(app: Application): PartitionTruth[] {
  if (calmMs(app) < STEADY_MS) return [];
  return app.subscribed.filter((truth) => {
    const { written, handled } = truth.ratesSince(app.nowMs - STEADY_MS);
    return truth.owner !== null && handled < 0.7 * written && truth.end - truth.handled > 60 * written;
  });
}

function* outlook(app: Application, said: Statements): Generator<string> {
  const growing = falling(app).filter((truth) => app.protocol !== 'manual' || truth.committed !== null);
  const [worst] = growing;
  if (worst !== undefined && /keeping up|catches up|caught up/.test(said.outlook ?? '')) {
    yield `outlook: "${said.outlook}", but the lag of ${worst.name} grows without end`;
  }
  const large = growing.find((truth) => isObservable(app, truth) && truth.end - truth.handled >= REPORTED_LAG);
  if (large !== undefined && !/falling behind|no recent commits/.test(said.outlook ?? '')) {
    yield `missing outlook: "${said.outlook}", but the lag of ${large.name} grows without end`;
  }

  const keepsUp =
    calmMs(app) >= STEADY_MS && app.subscribed.every((each) => each.hasKeptUpSince(app.nowMs - STEADY_MS));
  const commitsOften = app.commitEveryMs <= 60_000;
  if (keepsUp && commitsOften && app.members.length > 0 && /falling|not catching|no recent/.test(said.outlook ?? '')) {
    yield `outlook: "${said.outlook}", but the group keeps up`;
  }
}

function* wait(app: Application, { waitFailure, state }: Statements): Generator<string> {
  const hasUnread = (truth: PartitionTruth) => truth.records(Math.max(truth.committed ?? 0, truth.logStart)) > 0;
  const isMember = app.protocol !== 'manual' && app.members.length > 0;
  const unread = app.subscribed.find((truth) => (isMember || truth.committed !== null) && hasUnread(truth));
  if (waitFailure === null && unread !== undefined && (!isMember || state === 'Stable')) {
    yield `wait: it succeeds, but ${unread.name} has an unread record`;
  }

  const isDone = isMember && calmMs(app) >= SETTLED_MS && unread === undefined;
  if (waitFailure !== null && isDone) yield `endless wait: the group has read everything, but: ${waitFailure}`;
}

function* alert(app: Application, { alerting }: Statements): Generator<string> {
  for (const topic of alerting) {
    const isKnown = app.topics.get(topic)!.every((truth) => isObservable(app, truth));
    const isBehind = app.topics.get(topic)!.some((truth) => ageOf(app, truth) > ALERT_AGE_MS);
    if (hasLeft(app, topic) || (isKnown && !isBehind)) yield `false alert: the group is not behind in ${topic}`;
    else if (app.commitEveryMs === Number.POSITIVE_INFINITY && app.subscribed.every((each) => each.stuckAt === null)) {
      if (calmMs(app) >= SETTLED_MS) yield 'false alert: the group keeps up, and stores its offsets elsewhere';
    }
  }

  if (app.members.length === 0 || calmMs(app) < STEADY_MS || app.commitEveryMs === Number.POSITIVE_INFINITY) return;
  for (const truth of app.subscribed) {
    const isBehind = isObservable(app, truth) && ageOf(app, truth) > ALERT_AGE_MS + AGE_SLACK_MS;
    if (isBehind && !alerting.includes(truth.topic)) yield `missing alert: ${truth.name} is far behind`;
  }
}

function* truthOfFinding(app: Application, finding: ApplicationFinding): Generator<string> {
  const { code, status, text, action, commands } = finding;
  const isAboutSkip = /\(offsets \d+ to \d+\)/.test(text);
  const hasSkipped = app.partitions.some((truth) => truth.skips.some(({ from, to }) => truth.records(from, to) > 0));
  if (status === 'warning' && app.isCorrect && !(isAboutSkip && hasSkipped)) yield `false warning: ${text}`;
  if (code === 'falling-behind') yield* truthOfFallingBehind(app, finding);
  if (isAboutSkip) yield* truthOfSkip(app, finding);

  if (action !== null) {
    const stops = app.topics.get(action.topic)![action.partition]!.stops.filter((offset) => offset === action.offset);
    if (stops.length < 2) yield `harmful advice: skip a record at which the group has stopped only once: ${text}`;
  }
  for (const { command } of action === null ? commands : []) {
    const [, topic, partition, offset] = /group reset .* --topic (\S+):(\d+) --to (\d+)/.exec(command) ?? [];
    const truth = offset === undefined ? undefined : truthOf(app, `${topic}-${partition}`);
    if (truth !== undefined && Number(offset) > Math.max(truth.position ?? 0, truth.logStart)) {
      yield `harmful advice: ${command} skips records`;
    }
  }
}

function* truthOfFallingBehind(app: Application, { text, topic }: ApplicationFinding): Generator<string> {
  const partitions = app.topics.get(topic!)!;
  if (hasLeft(app, topic!) || partitions.every((each) => each.hasKeptUpSince(app.nowMs - STEADY_MS))) {
    yield `false finding: ${text}`;
  }
  if (calmMs(app) < REPORTED_WITHIN_MS) return;

  for (const [, name, written, reader, handled] of text.matchAll(
    /(\S+) receives (\S+)\/s, and (.*?) handles (\S+)\/s/g,
  )) {
    const meant = partitions.filter((each) => each.name === name || each.topic === name);
    const truths = meant.map((each) => each.ratesSince(app.nowMs - STEADY_MS));
    const areRight =
      isNear(Number(written), sum(truths.map((each) => each.written))) &&
      isNear(Number(handled), sum(truths.map((each) => each.handled)));
    const isReader = reader === 'the group' || reader!.split(' ')[0] === meant[0]!.owner;
    if (!areRight || !isReader) yield `wrong number: ${text} (${JSON.stringify(truths)}, ${meant[0]!.owner})`;
  }
}

function rangeOf({ text }: ApplicationFinding): { readonly from: number; readonly to: number } {
  const [, first, last] = /\(offsets (\d+) to (\d+)\)/.exec(text) ?? [];
  return { from: Number(first), to: Number(last) + 1 };
}

function* truthOfSkip(app: Application, finding: ApplicationFinding): Generator<string> {
  const { text, topic, partition } = finding;
  const truth = app.topics.get(topic!)![partition!]!;
  const { from, to } = rangeOf(finding);
  const [, upTo, count] = /(up to )?(\d+) records? of/.exec(text) ?? [];
  const records = truth.records(from, to);
  const isCounted = Number(count) === (upTo === undefined ? records : to - from);
  if (!isCounted || (records === 0 && !text.includes('may have'))) {
    yield `wrong number: ${records} records, but: ${text}`;
  }

  const isPending = from === truth.committed && to === truth.logStart && truth.owner === null;
  const isSkipped = truth.skips.some((skip) => skip.from <= from && to <= skip.to);
  if (!isPending && !isSkipped) yield `false finding: ${text}`;
}

function* missingFindings(app: Application, { findings }: Statements): Generator<string> {
  const { nowMs } = app;
  for (const truth of app.protocol === 'manual' ? [] : app.subscribed) {
    const skip = truth.skips.at(-1);
    // The finding about a later start of the same partition takes its place.
    const isFresh = skip !== undefined && nowMs - skip.atMs < SETTLED_MS && app.disturbedMs <= skip.atMs + 1000;
    if (!isFresh || app.forgottenMs > 0 || truth.resetMs > skip.atMs || truth.records(skip.from, skip.to) < 2) continue;

    const finding = findings.find(
      (each) => each.topic === truth.topic && rangeOf(each).to === skip.to && each.partition === truth.partition,
    );
    if (finding === undefined) {
      yield `missing finding: offsets ${skip.from} to ${skip.to - 1} of ${truth.name} were skipped (${skip.cause})`;
    } else if (skip.to > truth.logStart && !finding.commands.some(({ command }) => command.includes('group reset'))) {
      yield `missing advice: skipped records can still be read: ${finding.text}`;
    }
  }

  const slow = falling(app).filter((truth) => truth.stuckAt === null && truth.end - truth.handled >= REPORTED_LAG);
  const [finding] = findings.filter(({ code }) => code === 'falling-behind');
  if (slow.length > 0 && calmMs(app) >= REPORTED_WITHIN_MS) {
    const isNamed = slow.some(
      ({ name, owner }) =>
        finding?.text.includes(name) && (app.protocol === 'manual' || finding.text.includes(`${owner} `)),
    );
    if (finding === undefined) {
      yield `missing finding: the lag of ${slow[0]!.name} grows without end`;
    } else if (!isNamed) {
      yield `missing culprit: ${slow[0]!.owner} is too slow for ${slow[0]!.name}, but: ${finding.text}`;
    }
  }

  const timeouts = app.pollTimeoutsMs.filter((atMs) => nowMs - atMs < 120_000 && atMs > app.forgottenMs);
  const isRecent = timeouts.some((atMs) => nowMs - atMs < 30_000);
  if (timeouts.length >= 5 && isRecent && !findings.some(({ status }) => status === 'warning')) {
    yield `missing warning: a member has exceeded its poll interval ${timeouts.length} times in two minutes`;
  }
}
