/** Chooses the faults to try, from the requests that the application sent in the reference runs. */

import { UntestableError } from '../options.ts';
import type { Step, StepCount } from '../run/history.ts';

interface Moment {
  /** The request that marks the moment, if any: the first of these steps that the application takes. */
  readonly steps: readonly Step[];
  /** Whether the broker has applied that request. */
  readonly isAfter: boolean;
  /** `#` stands for the number of the request. */
  readonly text: string;
}

export const MOMENTS = {
  'after-fetch': { steps: ['fetch'], isAfter: true, text: 'after fetch #' },
  'before-produce': { steps: ['produce'], isAfter: false, text: 'before produce # is applied' },
  'after-produce': { steps: ['produce'], isAfter: true, text: 'after produce # is applied' },
  'before-commit': { steps: ['commit'], isAfter: false, text: 'before commit # is applied' },
  'after-commit': { steps: ['commit'], isAfter: true, text: 'after commit # is applied' },
  'in-transaction': { steps: ['transaction'], isAfter: false, text: 'inside transaction #' },
  'after-transaction': { steps: ['transaction'], isAfter: true, text: 'after transaction # has ended' },
  'mid-batch': { steps: ['produce', 'fetch'], isAfter: false, text: 'while it processes batch #' },
  'at-start': { steps: [], isAfter: false, text: 'when it starts' },
  'mid-input': { steps: [], isAfter: false, text: 'in the middle of its input' },
} as const satisfies Record<string, Moment>;

/** Each fault needs some properties of the `Profile`. */
const FAULTS = {
  kill: { text: 'kill it', needs: [] },
  terminate: { text: 'stop it with SIGTERM', needs: ['signals'] },
  'hold-output': { text: 'hold its output and kill it, starting', needs: [] },
  'refuse-writes': { text: 'refuse its writes, starting', needs: [] },
  'refuse-once': { text: 'refuse one write', needs: [] },
  'lose-response': { text: 'lose the response', needs: [] },
  rebalance: { text: 'rebalance its group', needs: ['group'] },
  'kill-in-rebalance': { text: 'kill it during a rebalance that begins', needs: ['group'] },
  pause: { text: 'pause it until a second instance has taken over,', needs: ['signals', 'group'] },
  'move-leader': { text: 'move the leader', needs: [] },
  'broker-down': { text: 'take the broker down', needs: [] },
  'broker-late': { text: 'keep the broker down', needs: [] },
  'dependency-down': { text: 'take its dependency down', needs: ['proxy'] },
  'hold-dependency': { text: 'stall its dependency and kill it', needs: ['proxy'] },
  malformed: { text: 'send a malformed record', needs: ['records'] },
  tombstone: { text: 'send a tombstone', needs: ['records'] },
} as const;

export type FaultName = keyof typeof FAULTS;
export type MomentName = keyof typeof MOMENTS;

/** The kinds of runs. Those that most often find a bug come first. */
const KINDS: readonly (readonly [FaultName, MomentName])[] = [
  ['kill', 'after-commit'],
  ['kill', 'before-commit'],
  ['hold-output', 'before-produce'],
  ['hold-dependency', 'mid-input'],
  ['dependency-down', 'mid-input'],
  ['refuse-writes', 'before-produce'],
  ['refuse-once', 'before-produce'],
  ['terminate', 'before-produce'],
  ['kill', 'in-transaction'],
  ['kill', 'after-transaction'],
  ['pause', 'before-produce'],
  ['kill', 'before-produce'],
  ['kill', 'after-produce'],
  ['kill', 'after-fetch'],
  ['terminate', 'after-fetch'],
  ['lose-response', 'after-produce'],
  ['lose-response', 'after-commit'],
  ['lose-response', 'after-transaction'],
  ['move-leader', 'after-produce'],
  ['rebalance', 'mid-batch'],
  ['kill-in-rebalance', 'mid-batch'],
  ['pause', 'before-commit'],
  ['pause', 'in-transaction'],
  ['malformed', 'mid-input'],
  ['tombstone', 'mid-input'],
  ['broker-late', 'at-start'],
  ['broker-down', 'mid-batch'],
];

/** A transaction takes the place of a commit, so a replay still works after an application has adopted them. */
const COUNTERPARTS: readonly (readonly string[])[] = [
  ['before-commit', 'in-transaction'],
  ['after-commit', 'after-transaction'],
];

/** What the application does, and what the platform can do to it. */
export interface Profile {
  readonly steps: readonly StepCount[];
  /** False on Windows. */
  readonly signals: boolean;
  readonly group: boolean;
  readonly commits: boolean;
  /** Whether its input includes records, and driven requests. */
  readonly records: boolean;
  readonly requests: boolean;
  readonly proxy: boolean;
}

/** One fault at one moment. */
export interface Trial {
  /** For `--replay`, such as `kill:after-commit:1` or `refuse-once:before-produce:1:invoices`. */
  readonly id: string;
  readonly description: string;
  readonly fault: FaultName;
  readonly moment: MomentName;
  readonly nth: number;
  /** The requests that mark the moment. Whichever of them first occurs for the nth time triggers the fault. */
  readonly targets: readonly StepCount[];
}

/**
 * By default, tries each kind at its first moment, which every run reaches however its records are batched. Then it
 * aims at the topics that are written later, and kills the application in the middle of its work.
 * With `runs`, further rounds spread over the remaining moments.
 */
export function plan(profile: Profile, runs?: number): Trial[] {
  const first = firstRound(profile);
  const countOf = ({ targets }: Trial): number => Math.max(1, ...targets.map(({ count }) => count));
  const middle = first.filter((trial) => trial.fault === 'kill' && countOf(trial) > 1);
  const laterTopics = first
    .filter(({ fault }) => fault === 'hold-output' || fault === 'refuse-writes')
    .flatMap((trial) => trial.targets.slice(1).map(({ topic }) => at(trial, 1, topic)));
  const trials = [...first, ...laterTopics, ...middle.map((trial) => at(trial, Math.floor(countOf(trial) / 2) + 1))];
  for (let round = 1; first.length > 0 && trials.length < (runs ?? 0); round++) {
    // Multiples of the golden ratio fill an interval evenly.
    const share = (round * 0.618034) % 1;
    trials.push(...first.map((trial) => at(trial, Math.floor(share * countOf(trial)) + 1)));
  }
  return trials.slice(0, runs);
}

/**
 * The trials of one CI job. They are assigned by kind, because their number depends on how the client has batched its
 * records, which differs between jobs.
 */
export function inShard(trials: readonly Trial[], shard = '1/1'): Trial[] {
  const [index = 1, count = 1] = shard.split('/').map(Number);
  const kindOf = ({ fault, moment }: Trial): string => `${fault}:${moment}`;
  const kinds = [...new Set(trials.map(kindOf))];
  if (count > kinds.length)
    throw new UntestableError(`--shard ${shard} is invalid. Use at most ${kinds.length} shards`);
  return trials.filter((trial) => kinds.indexOf(kindOf(trial)) % count === index - 1);
}

/** Throws if an `--accept` flag names a fault that does not exist. */
export function checkAccepted(accepted: string): void {
  const [, fault] = accepted.split(':');
  if (fault === undefined || Object.hasOwn(FAULTS, fault)) return;
  throw new UntestableError(`--accept ${accepted} is invalid. The faults are ${Object.keys(FAULTS).join(', ')}`);
}

/** Throws if `id` is not the ID of a trial, whatever the application. */
export function checkTrialId(id: string): void {
  const kinds = KINDS.map((kind) => kind.join(':'));
  if (kinds.includes(/^([^:]*:[^:]*):[1-9]\d{0,8}(:[^:]+)?$/.exec(id)?.[1] ?? '')) return;
  throw new UntestableError(`--replay ${id} is invalid. Use one of ${kinds.map((kind) => `${kind}:N`).join(', ')}`);
}

/**
 * Repeats one trial, because a bug may also depend on a race inside the client. By default, one that shows in 4 of 10
 * runs is missed in 1 of 60 replays.
 */
export function replay(profile: Profile, id: string, runs = 8): Trial[] {
  return Array.from({ length: runs }, () => trialOf(profile, id));
}

export function trialOf(profile: Profile, id: string): Trial {
  const [fault, moment, nth, topic] = id.split(':');
  const moments = [moment, ...(COUNTERPARTS.find((pair) => pair.includes(moment!)) ?? [])];
  const [found] = moments.flatMap((each) =>
    firstRound(profile).filter((trial) => trial.fault === fault && trial.moment === each),
  );
  const hasTopic = topic === undefined || found?.targets.some((target) => target.topic === topic);
  if (found === undefined || !hasTopic)
    throw new UntestableError(`--replay ${id} does not apply to this application or platform`);
  return at(found, Number(nth), topic);
}

function firstRound(profile: Profile): Trial[] {
  return KINDS.flatMap(([fault, moment]) => {
    const steps: readonly Step[] = MOMENTS[moment].steps;
    const step = steps.find((each) => profile.steps.some((taken) => taken.step === each));
    if ((step === undefined && steps.length > 0) || !FAULTS[fault].needs.every((need) => profile[need])) return [];
    return [at({ fault, moment, targets: profile.steps.filter((taken) => taken.step === step) }, 1)];
  });
}

function at(
  { fault, moment, targets }: Pick<Trial, 'fault' | 'moment' | 'targets'>,
  nth: number,
  topic?: string,
): Trial {
  return {
    id: [fault, moment, nth, topic].filter(Boolean).join(':'),
    description: `${FAULTS[fault].text} ${MOMENTS[moment].text.replace('#', topic ? `${nth} to ${topic}` : `${nth}`)}`,
    fault,
    moment,
    nth,
    targets: targets.filter((target) => topic === undefined || target.topic === topic),
  };
}
