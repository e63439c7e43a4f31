import { expect, test } from 'vitest';
import { checkTrialId, inShard, plan, replay, trialOf } from '../../src/chaos/faults/plan.ts';
import type { Profile } from '../../src/chaos/reference/profile.ts';

const fetch = { step: 'fetch', api: 'Fetch', topic: 'in', count: 1 } as const;
const produce = { step: 'produce', api: 'Produce', topic: 'out', count: 10 } as const;
const commit = { step: 'commit', api: 'OffsetCommit', topic: undefined, count: 4 } as const;
const pipeline: Profile = {
  steps: [fetch, produce, commit],
  signals: true,
  group: true,
  commits: true,
  records: true,
  requests: false,
  json: false,
  backlog: false,
  deliveries: new Map(),
  lacksTombstones: true,
  cluster: false,
  dependencies: [],
};
const NO_CALLS = { calls: [], routeNames: [], unreachedCalls: [] };
const calls = [
  { route: 'GET /customers/*', occurrence: 1, isWrite: false },
  { route: 'POST /reservations', occurrence: 1, isWrite: true },
  { route: 'POST /charges', occurrence: 1, isWrite: true },
];
const service: Profile = {
  ...pipeline,
  json: true,
  backlog: true,
  dependencies: [
    { port: 15432, isApi: false, hasWrites: true, ...NO_CALLS },
    { port: 18080, isApi: true, hasWrites: true, ...NO_CALLS, calls },
  ],
};
const idsOf = (profile: Profile, flags = {}): string[] => plan(profile, flags).map(({ id }) => id);

test('a plan has only the moments that the application has', () => {
  expect(idsOf(pipeline).join()).not.toContain('transaction');
  const producer = idsOf({ ...pipeline, steps: [produce], group: false, commits: false, records: false });
  expect(producer).toContain('lose-response:after-produce:1');
  expect(producer.join()).not.toMatch(/fetch|commit|rebalance|pause|malformed|tombstone|dependency/);
  expect(idsOf(pipeline).join()).not.toMatch(/call|outage|empty-object|backlog|whole-input/);
});

test.each([
  ['dependency-down:mid-input:', ['1:15432', '1:18080']],
  ['terminate-in-outage:mid-input:', ['1:15432', '1:18080']],
  ['terminate:at-call:', ['1:15432', '1:18080', '2:18080', '3:18080']],
  ['fail-call:at-call:', ['1:18080', '2:18080', '3:18080']],
  ['hang-call:at-call:', ['1:18080', '2:18080', '3:18080']],
  ['hold-call:at-call:', ['1:15432', '1:18080', '2:18080', '3:18080']],
  ['lose-call-response:at-call:', ['1:15432', '2:18080', '3:18080']],
  ['kill:after-call:', ['2:18080', '3:18080']],
])('%s reaches each dependency and call to which it applies', (kind, targets) => {
  const ids = targets.map((target) => kind + target);
  const isOfKind = (id: string): boolean => id.startsWith(kind);

  expect(idsOf(service).filter(isOfKind)).toEqual(ids);
  expect([...new Set(idsOf(service, { runs: 200 }).filter(isOfKind))]).toEqual(ids);
});

test('SIGTERM also comes at the start of a batch, because its work may precede every write', () => {
  expect(idsOf(pipeline).filter((id) => id.startsWith('terminate'))).toEqual([
    'terminate:before-produce:1',
    'terminate:after-fetch:1',
  ]);
});

test('a call number beyond the first input refers to a later one', () => {
  expect(trialOf(service, 'kill:after-call:6')).toMatchObject({
    description: 'kill it after call 6 (POST /charges) is applied, on port 18080',
    call: { route: 'POST /charges', occurrence: 2 },
  });
});

test('redundant kinds run only with --runs, and skipped faults never do', () => {
  expect(idsOf(pipeline)).not.toContain('kill-in-rebalance:mid-batch:1');
  expect(idsOf(pipeline, { runs: 40 })).toContain('kill-in-rebalance:mid-batch:1');
  expect(idsOf(pipeline, { runs: 80, skip: ['pause'] }).join()).not.toContain('pause');
});

test('a topic that is written after another gets faults of its own', () => {
  const second = { ...produce, topic: 'audit' };
  const saga = { ...pipeline, steps: [fetch, produce, second, commit] };
  const id = 'refuse-writes:before-produce:1:audit';
  expect(idsOf(saga)).toContain(id);
  checkTrialId(id);
  expect(trialOf(saga, id).targets).toEqual([second]);
  expect(() => trialOf(pipeline, id)).toThrow('does not apply');
});

test('a platform without signals gets no SIGTERM and no pause', () => {
  expect(idsOf(pipeline).join()).toMatch(/terminate.*pause/);
  expect(idsOf({ ...service, signals: false }).join()).not.toMatch(/terminate|pause/);
});

test('further runs spread over the moments that the reference runs had', () => {
  const ids = idsOf(pipeline, { runs: 200 });
  expect(ids).toHaveLength(200);
  const numbers = ids.filter((id) => id.startsWith('kill:after-commit:')).map((id) => id.split(':')[2]);
  expect([...new Set(numbers)].sort()).toEqual(['1', '2', '3', '4']);
});

test('the ID of each trial replays it', () => {
  for (const trial of plan(service, { runs: 80 })) {
    checkTrialId(trial.id);
    expect(replay(service, trial.id)).toEqual(Array(8).fill(trial));
    expect(replay(service, trial.id, 1)).toEqual([trial]);
  }
  expect(() => checkTrialId('kill:after-commit')).toThrow('Use one of kill:after-commit:N');
  expect(() => trialOf({ ...pipeline, steps: [produce] }, 'kill:in-transaction:1')).toThrow('does not apply');
});

test('a replay finds the corresponding moment after the application has adopted transactions', () => {
  const transactional: Profile = {
    ...pipeline,
    steps: [fetch, produce, { ...commit, step: 'transaction', api: 'EndTxn' }],
  };
  expect(trialOf(transactional, 'kill:before-commit:1').id).toBe('kill:in-transaction:1');
  expect(trialOf(transactional, 'kill:after-commit:2').id).toBe('kill:after-transaction:2');
});

test('shards split the plan, even if their reference runs were batched differently', () => {
  const batched = { ...pipeline, steps: [fetch, { ...produce, count: 1 }, commit] };
  const idsIn = (...profiles: Profile[]) =>
    profiles.flatMap((profile, index) => inShard(plan(profile), `${index + 1}/3`).map(({ id }) => id));
  expect(idsIn(pipeline, pipeline, pipeline).sort()).toEqual(idsOf(pipeline).sort());
  expect(idsIn(pipeline, batched, pipeline)).toEqual(expect.arrayContaining(idsOf(batched)));
});

test('no tombstone is sent if every input topic has one among its declared records', () => {
  const faultsOf = (profile: Profile) => plan(profile).map(({ fault }) => fault);
  expect(faultsOf(pipeline)).toContain('tombstone');
  expect(faultsOf({ ...pipeline, lacksTombstones: false })).not.toContain('tombstone');
});

const rebatched: Profile = {
  ...pipeline,
  deliveries: new Map([
    ['at-once', 1],
    ['one-by-one', 8],
  ]),
};

test('each other delivery runs without a crash, and then with one around a commit in its middle', () => {
  expect(idsOf(rebatched).filter((id) => !idsOf(pipeline).includes(id))).toEqual([
    'rebatch:at-once:1',
    'rebatch:one-by-one:1',
    'kill:after-commit:1@at-once',
    'kill:before-commit:1@at-once',
    'kill:after-commit:5@one-by-one',
    'kill:before-commit:5@one-by-one',
  ]);
  expect(idsOf(rebatched, { skip: ['rebatch'] })).toEqual(idsOf(pipeline));
});

test('the ID of a trial replays its delivery', () => {
  for (const trial of plan(rebatched, { runs: 80 })) {
    checkTrialId(trial.id);
    expect(trialOf(rebatched, trial.id)).toEqual(trial);
  }
  expect(() => checkTrialId('kill:after-commit:1@sideways')).toThrow('is invalid');
  expect(() => trialOf(pipeline, 'kill:after-commit:1@at-once')).toThrow('does not apply');
});
