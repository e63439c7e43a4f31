/** The Operations tab: the running operation, reassignments, throttles, controllers and features. */
import { type ReactNode, useState } from 'react';
import { partitionName } from '../../protocol/topic-partition.ts';
import { actionsColumn, RowAction } from '../access/row-action.tsx';
import {
  type Json,
  lastOperation,
  listControllers,
  listFeatures,
  listMoves,
  listThrottles,
  type Move,
} from '../api/operations.ts';
import { canWrite } from '../app/mode.ts';
import { type LoadState, useLoaded } from '../app/use-loaded.ts';
import { bytes } from '../format/numbers.ts';
import { OpenButton } from '../parts/danger.tsx';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { ActionDialog, moveColumns } from './action-dialog.tsx';
import {
  type Action,
  cancelMoves,
  changeLevel,
  changeVoter,
  dataActions,
  removeThrottles,
  setThrottle,
  upgradeRelease,
} from './actions.ts';
import { OperationProgress } from './operation-progress.tsx';
import { OtherOperations } from './other-operations.tsx';

const FAST_REFRESH_MS = 1000;
const SLOW_REFRESH_MS = 3000;

export function Operations() {
  const [action, setAction] = useState<Action>();
  const last = useLoaded('operation', lastOperation, FAST_REFRESH_MS);
  const moves = useLoaded('moves', listMoves, SLOW_REFRESH_MS);
  const throttles = useLoaded('throttles', listThrottles, SLOW_REFRESH_MS);
  const controllers = useLoaded('controllers', listControllers, SLOW_REFRESH_MS);
  const features = useLoaded('features', listFeatures, SLOW_REFRESH_MS);
  const close = (): void => {
    setAction(undefined);
    for (const { reload } of [last, moves, throttles, controllers, features]) reload();
  };
  const buttons = (actions: readonly Action[]) =>
    canWrite &&
    actions.map((each) => (
      <OpenButton
        key={each.title}
        isDangerous={each.isDangerous === true}
        size="compact-sm"
        onClick={() => setAction(each)}
      >
        {each.title}
      </OpenButton>
    ));
  const controllerColumns: Column<Json<'controllerList'>['controllers'][number]>[] = [
    { title: 'Node', cell: ({ node }) => <strong>{node}</strong> },
    {
      title: 'State',
      cell: ({ state }) => <span className={`badge ${state === 'down' ? 'problem' : 'good'}`}>{state}</span>,
    },
    { title: 'Voter', isWide: true, cell: ({ isVoter }) => (isVoter ? 'yes' : 'no') },
    ...actionsColumn<Json<'controllerList'>['controllers'][number]>(({ node, isVoter }) => (
      <RowAction
        text={isVoter ? 'Remove voter' : 'Add voter'}
        of={`node ${node}`}
        isDangerous={isVoter}
        onClick={() => setAction(changeVoter(node, !isVoter))}
      />
    )),
  ];
  const featureColumns: Column<Json<'featureList'>['features'][number]>[] = [
    { title: 'Feature', isWide: true, cell: ({ feature }) => <code className="wraps">{feature}</code> },
    { title: 'Level', isNumber: true, cell: ({ level }) => level },
    { title: 'Supported', isNumber: true, isMinor: true, cell: ({ min, max }) => `${min} to ${max}` },
    ...actionsColumn<Json<'featureList'>['features'][number]>((row) => (
      <RowAction isDangerous text="Change" of={row.feature} onClick={() => setAction(changeLevel(row))} />
    )),
  ];
  return (
    <>
      <Part title="Operation" loaded={last} buttons={buttons(dataActions)}>
        {({ operation }) => (
          <>
            <OperationProgress operation={operation} onStopped={last.reload} onFinish={setAction} />
            <OtherOperations />
          </>
        )}
      </Part>
      <Part title="Reassignments" loaded={moves} buttons={buttons([cancelMoves])}>
        {(data) => (
          <DataTable
            label="Reassignments"
            columns={movingColumns}
            rows={data.moves}
            keyOf={partitionName}
            empty="No reassignments in progress."
          />
        )}
      </Part>
      <Part title="Throttles" loaded={throttles} buttons={buttons([setThrottle, removeThrottles])}>
        {(data) => (
          <DataTable
            label="Throttles"
            columns={throttleColumns}
            rows={throttleRows(data)}
            keyOf={([of]) => of!}
            empty="Nothing is throttled."
          />
        )}
      </Part>
      <Part title="Controllers" loaded={controllers}>
        {(data) => (
          <DataTable
            label="Controllers"
            columns={controllerColumns}
            rows={data.controllers}
            keyOf={(row) => `${row.node} ${row.directoryId}`}
          />
        )}
      </Part>
      <Part title="Features" loaded={features} buttons={buttons([upgradeRelease])}>
        {(data) => (
          <DataTable label="Features" columns={featureColumns} rows={data.features} keyOf={(row) => row.feature} />
        )}
      </Part>
      {action !== undefined && <ActionDialog action={action} onClose={close} />}
    </>
  );
}

interface PartProps<Data> {
  readonly title: string;
  readonly loaded: LoadState<Data>;
  readonly buttons?: ReactNode;
  readonly children: (data: Data) => ReactNode;
}

function Part<Data>({ title, loaded: { data, failure, reload }, buttons, children }: PartProps<Data>) {
  return (
    <section className="part">
      <div className="operation-head">
        <h2>{title}</h2>
        {buttons}
      </div>
      {failure === undefined ? data !== undefined && children(data) : <Failure failure={failure} retry={reload} />}
    </section>
  );
}

const movingColumns: Column<Move>[] = [
  ...moveColumns,
  {
    title: 'Copied',
    isNumber: true,
    cell: (move) => (move.bytes ? `${Math.floor((100 * move.copied!) / move.bytes)} %` : '–'),
  },
];

const throttleColumns = ['Broker or topic', 'Leader', 'Follower'].map(
  (title, at): Column<string[]> => ({ title, cell: (row) => <span className="wraps">{row[at]}</span> }),
);

function throttleRows({ brokers, topics }: Json<'throttleList'>): string[][] {
  const rate = (value: number | null): string => (value === null ? '–' : `${bytes(value)}/s`);
  return [
    ...brokers.map(({ broker, leader, follower }) => [`broker ${broker ?? 'default'}`, rate(leader), rate(follower)]),
    ...topics.map(({ topic, leader, follower }) => [topic, leader ?? '–', follower ?? '–']),
  ];
}
