/** Defines the actions on the Operations tab: the input fields of each action, and the request that it sends. */
import { type Json, listThrottles, type Operation } from '../api/operations.ts';
import type { Confirmation, Planned } from '../api/plans.ts';
import { patch, post, put } from '../api/request.ts';
import { parseConfigs } from '../format/configs.ts';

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

export interface Action {
  /** The button label and dialog title. */
  readonly title: string;
  readonly verb: string;
  readonly fields: readonly Field[];
  /** Whether the effect is irreversible, so that the user must type "yes" to confirm. */
  readonly isDangerous?: boolean;
  readonly send: (
    values: Values,
    confirmation: Confirmation,
  ) => Promise<Planned<Partial<Pick<Json<'operationDetails'>, 'moves'>>>>;
}

const THROTTLE: Field = { name: 'throttle', label: 'Throttle (per broker, per second)', initial: '50 MB' };
const NODE: Field = { name: 'id', label: 'Node', kind: 'number', isRequired: true };
const ADDRESS: Field = {
  name: 'address',
  label: 'Controller listener (for controller-only nodes)',
  placeholder: 'host:9093',
};
const TOPICS: Field = { name: 'topics', label: 'Topics', placeholder: 'orders*' };

const numberOf = (text: string | undefined) => (text === undefined ? undefined : Number(text));
const wordsOf = (text: string | undefined) => text?.split(/[\s,]+/).filter(Boolean);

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
  {
    title: 'Balance',
    verb: 'Start',
    fields: [THROTTLE],
    send: (values, confirmation) => post('cluster/balance', { ...values, sampleMs: 2000, ...confirmation }),
  },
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
    send: ({ topics, replicas, partitions, configs, throttle }, confirmation) =>
      patch('topics', {
        topics: wordsOf(topics),
        replicationFactor: numberOf(replicas),
        partitions: numberOf(partitions),
        configs: configs && parseConfigs(configs),
        throttle,
        ...confirmation,
      }),
  },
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
    send: ({ moves, throttle }, confirmation) =>
      post('cluster/moves', { ...assignmentsOf(moves), throttle, ...confirmation }),
  },
  {
    title: 'Elect leaders',
    verb: 'Elect',
    fields: [{ ...TOPICS, placeholder: 'all' }],
    send: ({ topics: topic }, confirmation) => post('cluster/elections', { topic, ...confirmation }),
  },
  {
    title: 'Remove a node',
    verb: 'Remove',
    fields: [NODE, THROTTLE],
    isDangerous: true,
    send: ({ id, throttle }, confirmation) => post(`cluster/nodes/${id}/removal`, { throttle, ...confirmation }),
  },
  {
    title: 'Replace a disk',
    verb: 'Start',
    fields: [NODE, ADDRESS, THROTTLE],
    isDangerous: true,
    send: ({ id, ...values }, confirmation) => post(`cluster/nodes/${id}/replacement`, { ...values, ...confirmation }),
  },
  {
    title: 'Unclean election',
    verb: 'Elect',
    fields: [{ ...TOPICS, isRequired: true }],
    isDangerous: true,
    send: ({ topics: topic }, confirmation) => post('cluster/elections', { topic, unclean: true, ...confirmation }),
  },
];

/** Repeats the request of an interrupted operation. The broker plans from the current state, so only the rest runs. */
export function finishOperation({ method, path, body }: NonNullable<Operation['request']>): Action {
  // The stored body is not trusted to say whether this request is a preview.
  const request = { ...body, preview: undefined, plan: undefined };
  const send = method === 'PATCH' ? patch : post;
  return {
    title: 'Finish the operation',
    verb: 'Start',
    fields: [{ ...THROTTLE, ...('throttle' in body && { initial: String(body.throttle) }) }],
    isDangerous: path.startsWith('/cluster/nodes/'),
    async send({ throttle }, confirmation) {
      const finishing = { ...request, throttle, ...confirmation };
      if ('plan' in confirmation && throttle !== undefined && (await hasThrottleRate())) {
        // An operation keeps a rate that it finds. The preview fails if the plan has changed, before the rate does.
        await send(path.slice(1), { ...finishing, preview: true });
        await put('cluster/throttles', { throttle });
      }
      return send(path.slice(1), finishing);
    },
  };
}

async function hasThrottleRate(): Promise<boolean> {
  const { brokers } = await listThrottles();
  return brokers.some(({ broker, leader, follower }) => broker !== null && (leader ?? follower) !== null);
}

export const cancelMoves: Action = {
  title: 'Cancel reassignments',
  verb: 'Cancel reassignments',
  fields: [{ ...TOPICS, placeholder: 'all' }],
  send: ({ topics }, confirmation) =>
    post<Planned>('cluster/moves/cancel', { topics: wordsOf(topics), ...confirmation }).then(onlyPlan),
};

export const setThrottle: Action = {
  title: 'Set a throttle',
  verb: 'Set',
  fields: [
    { ...THROTTLE, isRequired: true },
    { ...TOPICS, label: 'Additional topics to throttle', placeholder: 'none' },
  ],
  send: ({ throttle, topics }, confirmation) =>
    put<Planned>('cluster/throttles', { throttle, topics: wordsOf(topics), ...confirmation }).then(onlyPlan),
};

/** Drops the `moves` of a response in which they are not reassignments to start. */
function onlyPlan(response: Planned): Planned {
  return { plan: response?.plan };
}

export const removeThrottles: Action = {
  title: 'Remove throttles',
  verb: 'Remove',
  fields: [{ ...TOPICS, placeholder: 'All topics, and the broker throttle rates' }],
  send: ({ topics }, confirmation) => post('cluster/throttles/remove', { topics: wordsOf(topics), ...confirmation }),
};

export function changeVoter(id: number, isVoter: boolean): Action {
  return {
    title: isVoter ? `Add voter ${id}` : `Remove voter ${id}`,
    verb: isVoter ? 'Add' : 'Remove',
    fields: isVoter ? [ADDRESS] : [],
    isDangerous: !isVoter,
    send: (values, confirmation) => put(`cluster/controllers/${id}`, { ...values, isVoter, ...confirmation }),
  };
}

export const upgradeRelease: Action = {
  title: 'Upgrade to a release',
  verb: 'Upgrade',
  fields: [{ name: 'release', label: 'Apache Kafka release', isRequired: true }],
  isDangerous: true,
  send: (values, confirmation) => patch('cluster/features', { ...values, ...confirmation }),
};

export function changeLevel({ feature, level: present }: Json<'featureList'>['features'][number]): Action {
  return {
    title: feature,
    verb: 'Change',
    fields: [{ name: 'level', label: 'Level', kind: 'number', initial: `${present}`, isRequired: true }],
    isDangerous: true,
    send: ({ level }, confirmation) => {
      const direction = Number(level) < present ? 'downgrade' : 'upgrade';
      return patch('cluster/features', { direction, levels: { [feature]: Number(level) }, ...confirmation });
    },
  };
}
