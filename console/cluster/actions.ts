/**
 * Defines the actions on the Operations tab: the input fields of each action, the request that it sends, and the text
 * of its preview.
 */
import { partitionName } from '../../protocol/topic-partition.ts';
import { adviceLine } from '../../src/common/text/advice.ts';
import type { Json, Operation } from '../api/operations.ts';
import { patch, post, put } from '../api/request.ts';
import { parseConfigs } from '../format/configs.ts';
import { bytes, counted } from '../format/numbers.ts';

export interface Field {
  readonly name: string;
  readonly label: string;
  readonly initial?: string;
  readonly placeholder?: string;
  readonly isRequired?: boolean;
  readonly kind?: 'number' | 'lines';
}

/** The values entered in the dialog, by field name. Empty fields are omitted. */
export type Values = Readonly<Partial<Record<string, string>>>;

export interface Preview {
  /** Describes the changes that the action would make. The list is empty if nothing would change. */
  readonly lines: readonly string[];
  /** Warnings about the parts of the action that cannot be carried out or that call for caution. */
  readonly warnings?: readonly string[];
  readonly moves?: Json<'plan'>['moves'];
  /** What must still be the same when the action is confirmed, if `lines` have sizes that keep changing. */
  readonly scope?: unknown;
}

export interface Action {
  /** The button label and dialog title. */
  readonly title: string;
  readonly verb: string;
  readonly fields: readonly Field[];
  /** A warning about an irreversible effect. If set, the user must type "yes" to confirm. */
  readonly danger?: string;
  /** Whether the plan depends on the current traffic, so that no two previews need be the same. */
  readonly isEstimate?: boolean;
  readonly preview: (values: Values) => Promise<Preview>;
  readonly confirm: (values: Values) => Promise<unknown>;
}

/**
 * Defines an action that sends the same request for previewing and for executing, with only the `preview` flag changed.
 */
function action<Result>(
  look: Omit<Action, 'preview' | 'confirm'>,
  send: (values: Values, preview: boolean) => Promise<Result>,
  describe: (response: Result) => Preview,
): Action {
  return {
    ...look,
    preview: async (values) => describe(await send(values, true)),
    confirm: (values) => send(values, false),
  };
}

const THROTTLE: Field = { name: 'throttle', label: 'Throttle (per broker, per second)', initial: '50 MB' };
const NODE: Field = { name: 'id', label: 'Node', kind: 'number', isRequired: true };
const ADDRESS: Field = {
  name: 'address',
  label: 'Controller listener (for controller-only nodes)',
  placeholder: 'host:9093',
};
const TOPICS: Field = { name: 'topics', label: 'Topics', placeholder: 'orders*' };

const REMOVAL_DANGER = 'All replicas move off the node, and it leaves the cluster.';
const REPLACEMENT_DANGER = 'The node starts with an empty disk. Messages that no other broker has are lost.';

const numberOf = (text: string | undefined) => (text === undefined ? undefined : Number(text));
const wordsOf = (text: string | undefined) => text?.split(/[\s,]+/).filter(Boolean);

function ofPlan({ moves, brokers = [], topics = [], logDirs = [], steps = [], findings = [] }: Json<'plan'>): Preview {
  const total = moves.reduce((sum, move) => sum + move.bytes, 0);
  const ofTopics = topics.flatMap(({ topic, partitions, replicationFactor, configs }) =>
    [
      partitions && { name: 'partitions', ...partitions },
      replicationFactor && { name: 'replicas', ...replicationFactor },
      ...configs,
    ]
      .filter((change) => change !== null)
      .map(({ name, from, to }) => `${topic}: ${name} ${from ?? 'default'} → ${to ?? 'default'}`),
  );
  const ofBrokers = brokers.map(
    ({ broker, before, after }) =>
      `Broker ${broker}: ${before.replicas} → ${after.replicas} replicas, ${before.leads} → ${after.leads} leaders`,
  );
  return {
    lines: [
      ...(moves.length === 0
        ? []
        : [`${counted(moves.length, 'reassignment')}, ${bytes(total)} to copy`, ...ofBrokers]),
      ...ofTopics,
      ...logDirs.map((move) => `${partitionName(move)} moves to ${move.path} on broker ${move.broker}`),
      ...steps,
    ],
    warnings: findings.map(({ text, advice = '', commands = [] }) => `${text}. ${adviceLine({ advice, commands })}`),
    moves,
    scope: { topics, logDirs, moved: moves.map(partitionName).sort() },
  };
}

function ofElections({ partitions }: Json<'elected'>): Preview {
  return {
    lines: partitions.flatMap((each) =>
      each.error === null ? [`Broker ${each.to} will become the leader of ${partitionName(each)}`] : [],
    ),
    warnings: partitions.flatMap(({ error }) => error ?? []),
  };
}

/** Parses lines such as `orders-0=2,3`, or kafka-reassign-partitions JSON. */
function assignmentsOf(text = ''): object {
  if (text.startsWith('{')) return JSON.parse(text);
  const partitions = text.split(/\s*\n\s*/).map((line) => {
    const [, topic, partition, brokers] = /^(\S+)-(\d+) *=([\d, ]+)$/.exec(line) ?? [];
    if (topic === undefined) throw new Error(`Expected a line like orders-0=2,3, found ${line}`);
    return { topic, partition: Number(partition), replicas: wordsOf(brokers)!.map(Number) };
  });
  return { partitions };
}

export const dataActions: readonly Action[] = [
  action<Json<'plan'>>(
    { title: 'Balance', verb: 'Start', fields: [THROTTLE], isEstimate: true },
    (values, preview) => post('cluster/balance', { ...values, sampleMs: 2000, preview }),
    ofPlan,
  ),
  action<Json<'plan'>>(
    {
      title: 'Change topics',
      verb: 'Change',
      fields: [
        { ...TOPICS, isRequired: true },
        { name: 'replicas', label: 'Replicas', kind: 'number', placeholder: 'unchanged' },
        { name: 'partitions', label: 'Partitions', kind: 'number', placeholder: 'unchanged' },
        { name: 'configs', label: 'Configs', kind: 'lines', placeholder: 'retention.ms=7 days' },
        THROTTLE,
      ],
    },
    ({ topics, replicas, partitions, configs, throttle }, preview) =>
      patch('topics', {
        topics: wordsOf(topics),
        replicationFactor: numberOf(replicas),
        partitions: numberOf(partitions),
        configs: configs && parseConfigs(configs),
        throttle,
        preview,
      }),
    ofPlan,
  ),
  action<Json<'plan'>>(
    {
      title: 'Reassign partitions',
      verb: 'Start',
      fields: [
        {
          name: 'moves',
          label: 'One partition and its brokers per line, or kafka-reassign-partitions JSON',
          kind: 'lines',
          placeholder: 'orders-0=2,3',
          isRequired: true,
        },
        THROTTLE,
      ],
    },
    ({ moves, throttle }, preview) => post('cluster/moves', { ...assignmentsOf(moves), throttle, preview }),
    ofPlan,
  ),
  action<Json<'elected'>>(
    { title: 'Elect leaders', verb: 'Elect', fields: [{ ...TOPICS, placeholder: 'all' }] },
    ({ topics: topic }, preview) => post('cluster/elections', { topic, preview }),
    ofElections,
  ),
  action<Json<'plan'>>(
    {
      title: 'Remove a node',
      verb: 'Remove',
      fields: [NODE, THROTTLE],
      danger: REMOVAL_DANGER,
    },
    ({ id, throttle }, preview) => post(`cluster/nodes/${id}/removal`, { throttle, preview }),
    ofPlan,
  ),
  action<Json<'plan'>>(
    {
      title: 'Replace a disk',
      verb: 'Start',
      fields: [NODE, ADDRESS, THROTTLE],
      danger: REPLACEMENT_DANGER,
    },
    ({ id, ...values }, preview) => post(`cluster/nodes/${id}/replacement`, { ...values, preview }),
    ofPlan,
  ),
  action<Json<'elected'>>(
    {
      title: 'Unclean election',
      verb: 'Elect',
      fields: [{ ...TOPICS, isRequired: true }],
      danger:
        'Any acknowledged messages that the new leader does not have will be lost, even if the old leader comes back.',
    },
    ({ topics: topic }, preview) => post('cluster/elections', { topic, unclean: true, preview }),
    ofElections,
  ),
];

/** Repeats the request of an interrupted operation. The broker plans from the current state, so only the rest runs. */
export function finishOperation({ method, path, body }: NonNullable<Operation['request']>): Action {
  const danger = path.endsWith('/removal') ? REMOVAL_DANGER : path.endsWith('/replacement') && REPLACEMENT_DANGER;
  return action<Json<'plan'>>(
    {
      title: 'Finish the operation',
      verb: 'Start',
      fields: [{ ...THROTTLE, ...('throttle' in body && { initial: String(body.throttle) }) }],
      isEstimate: path.endsWith('/balance'),
      ...(danger && { danger }),
    },
    ({ throttle }, preview) => (method === 'PATCH' ? patch : post)(path.slice(1), { ...body, throttle, preview }),
    ofPlan,
  );
}

export const cancelMoves = action<Json<'cancelled'>>(
  { title: 'Cancel reassignments', verb: 'Cancel reassignments', fields: [{ ...TOPICS, placeholder: 'all' }] },
  ({ topics }, preview) => post('cluster/moves/cancel', { topics: wordsOf(topics), preview }),
  ({ moves, spared }) => ({
    lines: moves.map((move) => `${partitionName(move)} stays on ${move.from.join(', ')}`),
    warnings: spared.map(
      (move) => `${partitionName(move)} is still being reassigned: cancelling would remove an in-sync replica`,
    ),
  }),
);

export const setThrottle = action<Json<'throttleSet'>>(
  {
    title: 'Set a throttle',
    verb: 'Set',
    fields: [
      { ...THROTTLE, isRequired: true },
      { ...TOPICS, label: 'Additional topics to throttle', placeholder: 'none' },
    ],
  },
  ({ throttle, topics }, preview) => put('cluster/throttles', { throttle, topics: wordsOf(topics), preview }),
  ({ bytesPerSecond, moves, topics }) => ({
    lines: [`${bytes(bytesPerSecond)} per second for ${[counted(moves, 'reassignment'), ...topics].join(', ')}`],
  }),
);

export const removeThrottles = action<Json<'throttlesRemoved'>>(
  {
    title: 'Remove throttles',
    verb: 'Remove',
    fields: [{ ...TOPICS, placeholder: 'All topics, and the broker throttle rates' }],
  },
  ({ topics }, preview) => post('cluster/throttles/remove', { topics: wordsOf(topics), preview }),
  ({ brokers, topics }) => ({
    lines: [...brokers.map(({ broker }) => `broker ${broker ?? 'default'}`), ...topics.map(({ topic }) => topic)].map(
      (name) => `Remove the throttle for ${name}`,
    ),
  }),
);

export function changeVoter(id: number, isVoter: boolean): Action {
  return action<Json<'voterChange'>>(
    {
      title: isVoter ? `Add voter ${id}` : `Remove voter ${id}`,
      verb: isVoter ? 'Add' : 'Remove',
      fields: isVoter ? [ADDRESS] : [],
      ...(!isVoter && { danger: 'A smaller quorum may tolerate fewer controller failures.' }),
    },
    (values, preview) => put(`cluster/controllers/${id}`, { ...values, isVoter, preview }),
    ({ from, to }) => ({
      lines: [`Voters: ${from.join(', ')} → ${to.join(', ')}`],
      warnings: to.length === 2 ? ['A quorum of two voters cannot tolerate a failure.'] : [],
    }),
  );
}

function ofFeatures({ features }: Json<'featureChanges'>): Preview {
  return { lines: features.map(({ feature, from, to }) => `${feature}: ${from} → ${to}`) };
}

const FEATURE_DANGER = 'Upgrades are often irreversible, and a downgrade can break clients that use the feature.';

export const upgradeRelease = action<Json<'featureChanges'>>(
  {
    title: 'Upgrade to a release',
    verb: 'Upgrade',
    fields: [{ name: 'release', label: 'Apache Kafka release', isRequired: true }],
    danger: FEATURE_DANGER,
  },
  (values, preview) => patch('cluster/features', { ...values, preview }),
  ofFeatures,
);

export function changeLevel({ feature, level: present }: Json<'featureList'>['features'][number]): Action {
  const fields: Field[] = [{ name: 'level', label: 'Level', kind: 'number', initial: `${present}`, isRequired: true }];
  return action<Json<'featureChanges'>>(
    { title: feature, verb: 'Change', fields, danger: FEATURE_DANGER },
    ({ level }, preview) => {
      const direction = Number(level) < present ? 'downgrade' : 'upgrade';
      return patch('cluster/features', { direction, levels: { [feature]: Number(level) }, preview });
    },
    ofFeatures,
  );
}
