/** Chooses the faults to try, from the requests that the application sent in the reference runs. */

import type { Delivery } from '../input/input.ts';
import { type ChaosFlags, parseAccept, UntestableError } from '../options.ts';
import { type DistinctCall, nthCall } from '../reference/calls.ts';
import type { DependencyProfile, Profile } from '../reference/profile.ts';
import type { Step, StepCount } from '../run/history.ts';

interface Moment {
  /**
   * The kinds of requests that can trigger the fault, in order of preference. Empty if no Kafka request triggers it.
   */
  readonly steps: readonly Step[];
  /** Whether the fault happens after the broker has applied the request, rather than before. */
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
  'at-call': { steps: [], isAfter: false, text: 'at call #' },
  'after-call': { steps: [], isAfter: true, text: 'after call # is applied' },
  'whole-input': { steps: [], isAfter: false, text: 'using the whole input' },
  'in-waves': { steps: [], isAfter: false, text: 'using the whole input in quick waves' },
  'mid-input': { steps: [], isAfter: false, text: 'in the middle of its input' },
  'at-once': { steps: [], isAfter: false, text: 'as one backlog' },
  'one-by-one': { steps: [], isAfter: false, text: 'one record at a time' },
} as const satisfies Record<string, Moment>;

interface Fault {
  readonly text: string;
  readonly needs: readonly (keyof Profile)[];
  /** Selects the dependencies to which the fault applies. Each gets a separate run. */
  readonly affects?: (dependency: DependencyProfile) => boolean;
}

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
  'dependency-down': { text: 'take its dependency down', needs: [], affects: () => true },
  'terminate-in-outage': { text: 'take its dependency down and send SIGTERM', needs: ['signals'], affects: () => true },
  'hold-dependency': { text: 'stall its dependency and kill it', needs: [], affects: ({ isApi }) => !isApi },
  'hold-call': { text: 'let one call hang and kill it,', needs: ['commits'], affects: () => true },
  'hang-call': { text: 'never respond', needs: [], affects: ({ isApi }) => isApi },
  'fail-call': { text: 'respond with HTTP 500', needs: [], affects: ({ isApi }) => isApi },
  'lose-call-response': { text: 'lose the response', needs: [], affects: ({ hasWrites }) => hasWrites },
  malformed: { text: 'send a malformed record', needs: ['records'] },
  tombstone: { text: 'send a tombstone', needs: ['records', 'lacksTombstones'] },
  'empty-object': { text: 'send a record without fields', needs: ['json'] },
  'repeat-input': { text: 'send a record twice', needs: ['records'] },
  rebatch: { text: 'deliver its input', needs: [] },
  backlog: { text: 'build up a backlog,', needs: ['backlog'] },
  'busy-rebalance': { text: 'rebalance its group while records arrive,', needs: ['backlog', 'group'] },
} as const satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;
export type MomentName = keyof typeof MOMENTS;

const takes = ({ steps }: Profile, wanted: Step): boolean => steps.some(({ step }) => step === wanted);
const ON_REQUEST = () => false;
const WITHOUT_PRODUCE = (profile: Profile) => !takes(profile, 'produce');

/**
 * The combinations of fault and moment, with those that most often find a bug first. Entries with `isDefault` are
 * usually redundant (ADR 0141), so the default plan includes them only if that function returns true.
 */
const KINDS: readonly (readonly [FaultName, MomentName, isDefault?: (profile: Profile) => boolean])[] = [
  ['kill', 'after-commit'],
  ['kill', 'before-commit'],
  ['kill', 'after-call'],
  ['fail-call', 'at-call'],
  ['lose-call-response', 'at-call'],
  ['hold-output', 'before-produce'],
  ['hold-call', 'at-call'],
  ['hold-dependency', 'mid-input'],
  ['dependency-down', 'mid-input'],
  ['terminate-in-outage', 'mid-input'],
  ['refuse-writes', 'before-produce'],
  ['refuse-once', 'before-produce'],
  ['terminate', 'before-produce'],
  ['terminate', 'at-call'],
  ['terminate', 'after-fetch'],
  ['kill', 'in-transaction'],
  ['kill', 'after-transaction'],
  ['pause', 'before-produce'],
  ['kill', 'before-produce', ({ commits }) => !commits],
  ['kill', 'after-produce', ({ commits, requests }) => !commits || requests],
  ['kill', 'after-fetch', WITHOUT_PRODUCE],
  ['lose-response', 'after-produce'],
  ['lose-response', 'after-commit', ON_REQUEST],
  ['lose-response', 'after-transaction', ON_REQUEST],
  ['move-leader', 'after-produce', ({ cluster }) => cluster],
  ['rebalance', 'mid-batch', ON_REQUEST],
  ['kill-in-rebalance', 'mid-batch', ON_REQUEST],
  ['pause', 'before-commit', WITHOUT_PRODUCE],
  ['pause', 'in-transaction', ON_REQUEST],
  ['malformed', 'mid-input'],
  ['tombstone', 'mid-input'],
  ['empty-object', 'mid-input'],
  ['repeat-input', 'mid-input'],
  ['hang-call', 'at-call'],
  ['broker-late', 'at-start'],
  ['broker-down', 'mid-batch'],
  ['backlog', 'whole-input'],
  ['backlog', 'in-waves'],
  ['busy-rebalance', 'whole-input'],
  ['rebatch', 'at-once'],
  ['rebatch', 'one-by-one'],
];

/**
 * Equivalent moments with and without transactions, so that a `--replay` ID still works after an application adopts
 * them.
 */
const COUNTERPARTS: readonly (readonly string[])[] = [
  ['before-commit', 'in-transaction'],
  ['after-commit', 'after-transaction'],
];

/** One fault at one moment. */
export interface Trial {
  /** For `--replay`, such as `kill:after-commit:1`, `kill:after-commit:1@at-once` or `refuse-once:before-produce:1:invoices`. */
  readonly id: string;
  readonly description: string;
  readonly fault: FaultName;
  readonly moment: MomentName;
  readonly nth: number;
  /** The requests that can trigger the fault. It fires as soon as one of them occurs for the nth time. */
  readonly targets: readonly StepCount[];
  readonly dependency: DependencyProfile | undefined;
  /** The API call that triggers the fault. */
  readonly call?: DistinctCall | undefined;
  /** Undefined if the input arrives as in the reference. */
  readonly delivery?: Delivery | undefined;
}

/**
 * Plans the runs. By default, each fault is injected at the first matching request, which occurs however the client
 * batches its records, or at each distinct API call. Further runs target later topics, and kill the application in the
 * middle of its work, also when its input arrives in other batches. With `runs`, the plan continues with the non-default
 * faults, and then with later requests.
 */
export function plan(profile: Profile, { runs, skip = [] }: Pick<ChaosFlags, 'runs' | 'skip'> = {}): Trial[] {
  const round = (isDefault: boolean): Trial[] =>
    firstRound(
      profile,
      KINDS.filter(([fault, , condition]) => !skip.includes(fault) && (condition?.(profile) ?? true) === isDefault),
    );
  const first = round(true);
  const others = round(false);
  const countOf = ({ targets }: Trial): number => Math.max(1, ...targets.map(({ count }) => count));
  const middle = first.filter((trial) => trial.fault === 'kill' && countOf(trial) > 1);
  const laterTopics = first
    .filter(({ fault }) => fault === 'hold-output' || fault === 'refuse-writes')
    .flatMap((trial) => trial.targets.slice(1).map(({ topic }) => at(trial, 1, topic)));
  const trials = [...first, ...laterTopics, ...middle.map((trial) => at(trial, Math.floor(countOf(trial) / 2) + 1))];
  const crashes = skip.includes('rebatch') ? [] : crashesInOtherBatches(first, profile);
  trials.push(...crashes.map((trial) => at(trial, Math.floor(profile.deliveries.get(trial.delivery!)! / 2) + 1)));
  if (runs === undefined) return trials;
  trials.push(...others);
  for (let index = 1; trials.length > 0 && trials.length < runs; index++) {
    // Multiples of the golden ratio fill an interval evenly.
    const share = (index * 0.618034) % 1;
    trials.push(
      ...[...first, ...others, ...crashes].map((trial) => at(trial, Math.floor(share * countOf(trial)) + trial.nth)),
    );
  }
  return trials.slice(0, runs);
}

/** The batches decide what a commit covers, so the crashes around a commit are repeated with each delivery. */
function crashesInOtherBatches(trials: readonly Trial[], { commits, deliveries }: Profile): Trial[] {
  const steps: readonly Step[] = commits ? ['commit', 'transaction'] : ['produce', 'fetch'];
  const crashes = trials.filter(
    ({ fault, targets }) => fault === 'kill' && targets.some(({ step }) => steps.includes(step)),
  );
  return [...deliveries.keys()].flatMap((delivery) => crashes.map((trial) => ({ ...trial, delivery })));
}

/**
 * The trials of one CI job. They are assigned by kind, because their number depends on how the client has batched its
 * records, which differs between jobs.
 */
export function inShard(trials: readonly Trial[], shard = '1/1'): Trial[] {
  const [index = 1, count = 1] = shard.split('/').map(Number);
  const kindOf = ({ fault, moment }: Trial): string => `${fault}:${moment}`;
  const kinds = [...new Set(trials.map(kindOf))];
  if (count > kinds.length) {
    throw new UntestableError(`--shard ${shard} is invalid. Use at most ${kinds.length} shards`);
  }
  return trials.filter((trial) => kinds.indexOf(kindOf(trial)) % count === index - 1);
}

/** Throws if `--accept`, `--reject` or `--skip` names a fault that does not exist. */
export function checkFaultNames({ accept = [], reject = [], skip = [] }: ChaosFlags): void {
  const unknown = [...[...accept, ...reject].flatMap((each) => parseAccept(each).fault ?? []), ...skip].find(
    (name) => !Object.hasOwn(FAULTS, name),
  );
  if (unknown === undefined) return;
  throw new UntestableError(
    `there is no fault ${unknown} to accept or skip. The faults are ${Object.keys(FAULTS).join(', ')}`,
  );
}

/** Throws if `id` is not the ID of a trial, whatever the application. */
export function checkTrialId(id: string): void {
  const kinds = KINDS.map(([fault, moment]) => `${fault}:${moment}`);
  const inWaves = id.replace(/^(kill:.*)@(at-once|one-by-one)$/, '$1');
  if (kinds.includes(/^([^:]*:[^:]*):[1-9]\d{0,8}(:[^:@]+)?$/.exec(inWaves)?.[1] ?? '')) return;
  throw new UntestableError(`--replay ${id} is invalid. Use one of ${kinds.map((kind) => `${kind}:N`).join(', ')}`);
}

/**
 * Repeats one trial, because a bug may also depend on a race inside the client. With eight runs, a bug that appears 40%
 * of the time is missed in under 2% of replays.
 */
export function replay(profile: Profile, id: string, runs = 8): Trial[] {
  return Array.from({ length: runs }, () => trialOf(profile, id));
}

export function trialOf(profile: Profile, id: string): Trial {
  const [inWaves = '', deliveryName] = id.split('@');
  const [fault, moment, nth, target] = inWaves.split(':');
  const delivery = deliveryNamed(deliveryName, profile);
  const moments = [moment, ...(COUNTERPARTS.find((pair) => pair.includes(moment!)) ?? [])];
  const found = moments
    .flatMap((each) => firstRound(profile).filter((trial) => trial.fault === fault && trial.moment === each))
    .find(({ targets, dependency }) =>
      [undefined, dependency?.port.toString(), ...targets.map(({ topic }) => topic)].includes(target),
    );
  if (found === undefined || delivery !== deliveryName) {
    throw new UntestableError(`--replay ${id} does not apply to this application or platform`);
  }
  const kind = delivery === undefined ? found : { ...found, delivery };
  return at(kind, Number(nth), found.dependency === undefined ? target : undefined);
}

function deliveryNamed(name: string | undefined, { deliveries }: Profile): Delivery | undefined {
  return deliveries.keys().find((delivery) => delivery === name);
}

function firstRound(profile: Profile, kinds = KINDS): Trial[] {
  return kinds.flatMap(([fault, moment]) => {
    const { steps }: Moment = MOMENTS[moment];
    const { needs }: Fault = FAULTS[fault];
    const step = steps.find((each) => takes(profile, each));
    if ((step === undefined && steps.length > 0) || !needs.every((need) => profile[need])) return [];
    const delivery = deliveryNamed(moment, profile);
    if (fault === 'rebatch' && delivery === undefined) return [];
    const targets = profile.steps.filter((taken) => taken.step === step);
    return dependenciesFor(fault, moment, profile).flatMap((dependency) =>
      firstTrialsOf({ fault, moment, targets, dependency, delivery }),
    );
  });
}

function dependenciesFor(fault: FaultName, moment: MomentName, { dependencies }: Profile): Trial['dependency'][] {
  if (moment === 'after-call') {
    return dependencies.filter(({ isApi }) => isApi);
  }
  if (fault === 'terminate' && moment === 'at-call') {
    return [...dependencies];
  }

  const { affects }: Fault = FAULTS[fault];
  return affects === undefined ? [undefined] : dependencies.filter(affects);
}

type Kind = Pick<Trial, 'fault' | 'moment' | 'targets' | 'dependency' | 'delivery'>;

/** Undefined unless the fault is triggered by an API call. */
function callsFor({ moment, dependency }: Kind): readonly DistinctCall[] | undefined {
  const isAtCall = moment === 'at-call' || moment === 'after-call';
  return isAtCall && dependency?.isApi ? dependency.calls : undefined;
}

function firstTrialsOf(kind: Kind): Trial[] {
  const calls = callsFor(kind);
  if (calls === undefined) {
    return [at(kind, 1)];
  }

  // These faults test what happens after an effect, and a read has none.
  const needsWrite = kind.moment === 'after-call' || kind.fault === 'lose-call-response';
  return calls.flatMap(({ isWrite }, index) => (isWrite || !needsWrite ? at(kind, index + 1) : []));
}

function at(kind: Kind, nth: number, topic?: string): Trial {
  const { fault, moment, targets, dependency, delivery } = kind;
  const call = nthCall(callsFor(kind) ?? [], nth);
  const which = [nth, topic && `to ${topic}`, call && `(${call.route})`].filter(Boolean).join(' ');
  const when = MOMENTS[moment].text.replace('#', () => which);
  const id = [fault, moment, nth, topic ?? dependency?.port].filter(Boolean).join(':');
  const description = `${FAULTS[fault].text} ${when}${dependency ? `, on port ${dependency.port}` : ''}`;
  const addsDelivery = delivery !== undefined && delivery !== moment;

  return {
    ...kind,
    id: addsDelivery ? `${id}@${delivery}` : id,
    description: addsDelivery ? `${description}, with its input ${MOMENTS[delivery].text}` : description,
    nth,
    call,
    targets: targets.filter((target) => topic === undefined || target.topic === topic),
  };
}
