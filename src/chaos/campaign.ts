import { count } from '../common/text/wording.ts';
import { inShard, plan, replay, type Trial } from './faults/plan.ts';
import { delivered } from './input/input.ts';
import { type Setup, splitIgnore } from './options.ts';
import { countItems, fieldsOf, isRecord, isWithin } from './outputs/item.ts';
import { ignoredPaths } from './outputs/scope.ts';
import { withRebatchedRun } from './reference/batches.ts';
import { runControl, type Suspects } from './reference/control.ts';
import {
  confirmReference,
  establishBacklogReference,
  establishReference,
  findSequences,
  type Reference,
} from './reference/reference.ts';
import { assumingSequences, checkForeignKeys } from './reference/sequences.ts';
import { findingsIn, type Warning, warningsAbout } from './reference/warnings.ts';
import { failureLines, type Report, remarksOn } from './report/format.ts';
import { preventsPass, type RunResult, resultOf, suspectOutputs } from './report/result.ts';
import { favoursOf, gapsOf, summarize } from './report/summary.ts';
import { unreachedBy } from './report/unreached.ts';
import { repeatUnlessPassed } from './run/freezes.ts';
import { type RecordedOutcome, runTrial } from './trial.ts';
import { severityOf } from './verdict/policy.ts';

export interface CampaignHost {
  replayCommand(fault: string): string;
  /** Called when the reference is established, and after each run. */
  onResult(status: RunResult['status'], text: string): void;
}

export type Results = Omit<Report, 'status' | 'error'>;

export const NO_RESULTS: Results = { properties: [], warnings: [], excused: [], notTested: [], runs: [] };

/**
 * Tests an application: establishes the reference, makes one run per fault, and collects the results. Terms used in
 * this folder:
 *
 * - The reference is what the application does and writes in runs without faults.
 * - A trial is one fault at one moment, such as SIGKILL after the first offset commit.
 * - A control is a run that matches a failed one in everything but the fault.
 * - A wave is a part of the input that is released at once. A delivery is another way to divide the records into waves.
 * - A driven request is one execution of the `--drive` command.
 * - An item is one unit of output: a record, a database row or an API call.
 * - A difference from the reference is excused if it does not count as a bug.
 */
export class Campaign {
  readonly #setup: Setup;
  readonly #host: CampaignHost;
  readonly #runs: RunResult[] = [];
  /**
   * The results of the runs without faults. A large input has two: one for its first few records, and one for all of
   * them.
   */
  readonly #references: { ordinary?: Reference; whole?: Reference } = {};
  readonly #warnings: Warning[] = [];
  readonly #writtenTopics = new Set<string>();

  constructor(setup: Setup, host: CampaignHost) {
    this.#setup = setup;
    this.#host = host;
  }

  /** Rejects with an `UntestableError` if a run cannot be made. `results` still has the earlier ones. */
  async run(): Promise<void> {
    const { flags, onProgress } = this.#setup;
    onProgress(`Running the application ${flags.drive === undefined ? 'twice' : 'three times'} without faults`);
    const reference = await establishReference(this.#setup);
    this.#host.onResult('passed', describeReference(reference));
    for (const part of unusedIgnores(reference, flags.ignore)) {
      onProgress(`--ignore ${part} matches nothing in the output`);
    }
    this.#adopt(reference);
    const { profile } = reference;
    const trials =
      flags.replay === undefined
        ? inShard(plan(profile, flags), flags.shard)
        : replay(profile, flags.replay, flags.runs);
    if (flags.replay === undefined) {
      this.#warnings.push(...(await warningsAbout(this.#setup, reference)));
    } else if (trials.length > 1) {
      onProgress(`Repeating the fault up to ${trials.length} times, because a run can miss a race`);
    }
    for (const [index, trial] of trials.entries()) {
      const run = await this.#try(trial);
      this.#runs.push(run);
      const text = [run.description, remarksOn(run)].filter(Boolean).join(': ');
      this.#host.onResult(run.status, `${index + 1}/${trials.length} ${text}`);
      if (preventsPass(run) && flags.keepGoing !== true) break;
    }
  }

  get results(): Results {
    const setup = this.#setup;
    const reference = this.#references.ordinary;
    const runs = this.#runs;
    if (reference === undefined) return NO_RESULTS;
    const { replay, keepGoing, shard, skip = [] } = setup.flags;
    const untried = plan(reference.profile, { skip }).filter(
      ({ id }) => !runs.some(({ fault }) => fault === id),
    ).length;
    const hasStopped = runs.some(preventsPass) && replay === undefined && keepGoing !== true;
    const why = hasStopped ? ' (add --keep-going)' : shard === undefined ? '' : ' (in other shards)';
    return {
      properties: summarize(runs),
      warnings: this.#warnings.map((each) => ({ ...each, status: severityOf(each.problem, setup.flags) })),
      excused: favoursOf(setup, Object.values(this.#references), runs),
      notTested: [
        ...gapsOf(setup, reference, runs),
        ...unreachedBy(reference, setup.flags, this.#writtenTopics),
        ...(untried > 0 ? [count(untried, 'other fault') + why] : []),
      ],
      runs,
    };
  }

  async #try(trial: Trial): Promise<RunResult> {
    const { clock, saveJournal } = this.#setup;
    const startedMs = clock.now();
    const reference = await this.#referenceFor(trial);
    const { outcome, excuses } = await repeatUnlessPassed(
      this.#setup,
      () => runTrial(this.#setup, reference, trial),
      (each) => resultOf(each, reference.outputs, this.#setup.flags),
    );
    for (const topic of outcome.evidence?.writtenTopics ?? []) {
      this.#writtenTopics.add(topic);
    }

    const result = await this.#judge(outcome, reference);
    const durationMs = Math.round(clock.now() - startedMs);
    const run = {
      ...result,
      excuses: [...result.excuses, ...excuses],
      replay: this.#host.replayCommand(trial.id),
      logFile: null,
      durationMs,
    };
    if (run.status === 'passed' || run.status === 'skipped') return run;
    const heading = [`${run.summary} (${run.description})`, run.question ?? [], failureLines(run)].flat();
    return { ...run, logFile: await saveJournal(trial.id, [...heading, '', ...outcome.journal.finish()]) };
  }

  async #referenceFor({ moment }: Trial): Promise<Reference> {
    const { ordinary, whole } = this.#references;
    if (moment !== 'whole-input' && moment !== 'in-waves') return ordinary!;
    if (whole !== undefined) return whole;
    this.#setup.onProgress(`Running the application without faults on all ${ordinary!.backlog.length} records`);
    const reference = this.#adopt(await establishBacklogReference(this.#setup, ordinary!));
    this.#warnings.push(
      ...findingsIn(reference).filter(({ advice }) => this.#warnings.every((known) => known.advice !== advice)),
    );
    return reference;
  }

  /** Judges a run. Before a failure or a question counts, runs without faults must show that it does not occur anyway. */
  async #judge(outcome: RecordedOutcome, initial: Reference) {
    const { trial, evidence, conditions } = outcome;
    let reference = initial;
    const setup = this.#setup;
    const against = (outputs: Reference['outputs']) => resultOf(outcome, outputs, setup.flags);
    let result = against(reference.outputs);
    const differences = ({ missing, unexpected, properties }: typeof result): number =>
      missing.length + unexpected.length + properties.flatMap(({ questions }) => questions ?? []).length;
    if (differences(against(reference.outputs.map(assumingSequences))) < differences(result)) {
      setup.onProgress('Running without faults again, to find out which IDs come from a sequence');
      reference = this.#adopt(await findSequences(setup, reference));
      result = against(reference.outputs);
    }

    // The output of an application that did not finish is not judged, so its control only has to finish.
    const suspects = (): Suspects => (evidence?.isUnfinished ? new Map() : suspectOutputs(result));
    const isRebatched = trial.fault === 'rebatch';
    if (isRebatched && evidence !== undefined && suspects().size > 0) {
      reference = this.#adopt(withRebatchedRun(reference, evidence.outputs));
      result = against(reference.outputs);
    } else if ([...suspects().values()].some((kinds) => kinds.length === 0 || kinds.includes('unexpected'))) {
      // A value or an order may have agreed so far by chance.
      setup.onProgress('Running without faults again, to find out whether values change by themselves');
      reference = this.#adopt(await confirmReference(setup, reference));
      result = against(reference.outputs);
    }
    if (preventsPass(result)) {
      // If the delivery is the fault, the control gets the waves of the reference, and otherwise those of the run.
      const waves = isRebatched ? reference.waves : delivered(reference.waves, trial.delivery);
      const schedule = isRebatched ? { ...conditions.schedule, releasesMs: [] } : conditions.schedule;
      const { outputs } = await runControl(setup, { ...reference, waves }, { ...conditions, schedule }, suspects());
      reference = this.#adopt({ ...reference, outputs });
      result = against(reference.outputs);
    }
    return result;
  }

  #adopt(reference: Reference): Reference {
    checkForeignKeys(reference.outputs);

    const known =
      this.#references.ordinary?.outputs.flatMap(({ ignored }) => ignored) ?? this.#setup.flags.ignore ?? [];
    const added = reference.outputs.flatMap(({ ignored, masked }) =>
      ignored
        .filter((path) => !known.includes(path))
        .map((path) => (masked.includes(path) ? `IDs and timestamps in ${path}` : path)),
    );
    const paths = [...new Set(added)].join(', ');
    if (paths !== '') this.#setup.onProgress(`Ignoring what differs between runs without faults: ${paths}`);
    this.#references[reference.isPaced ? 'whole' : 'ordinary'] = reference;
    return reference;
  }
}

function unusedIgnores({ outputs }: Reference, ignore: readonly string[] = []): string[] {
  const items = outputs.flatMap((expected) => expected.items);
  const isUsed = (entry: string): boolean =>
    items.some((item) => fieldsOf(item).some(([path]) => isWithin(path, ignoredPaths(item, [entry]))));
  const namesField = (entry: string): boolean => /^\w+\./.test(splitIgnore(entry).subject);
  return ignore.filter((entry) => namesField(entry) && !isUsed(entry));
}

function describeReference({ outputs }: Reference): string {
  const topics = outputs.filter(isRecord).map(({ topic, items }) => `${count(items.length, 'record')} in ${topic}`);
  const parts = [...topics, countItems(outputs.flatMap((each) => (isRecord(each) ? [] : each.items)))].filter(Boolean);
  return parts.length === 0 ? 'the check passes' : `the reference has ${parts.join(', ')}`;
}
