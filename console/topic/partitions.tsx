import { Button } from '@mantine/core';
import { useState } from 'react';
import { electedCount, electLeaders } from '../api/cluster.ts';
import { offsetsIn, type Partition, type TopicDetails } from '../api/topics.ts';
import { canWrite } from '../app/mode.ts';
import { notify } from '../app/notices.tsx';
import { count, counted } from '../format/numbers.ts';
import { OpenButton } from '../parts/danger.tsx';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import { ChangeReplicas, ResizeTopic } from './change-partitions.tsx';
import { TierSizes, tierColumns } from './tiers.tsx';

interface PartitionsProps {
  readonly topic: TopicDetails;
  readonly onChanged: () => void;
}

export function Partitions({ topic, onChanged }: PartitionsProps) {
  const { name, partitions } = topic;
  const [dialog, setDialog] = useState<Partition | 'partitions' | 'replicationFactor' | 'unclean'>();
  const close = (): void => {
    setDialog(undefined);
    onChanged();
  };
  const canElect = partitions.some(({ leader, replicas }) => leader < 0 && replicas.length > 1);
  return (
    <>
      {canWrite && (
        <div className="bar">
          <Button variant="default" onClick={() => setDialog('partitions')}>
            Add partitions
          </Button>
          <Button variant="default" onClick={() => setDialog('replicationFactor')}>
            Change replicas
          </Button>
          {canElect && (
            <OpenButton isDangerous onClick={() => setDialog('unclean')}>
              Force an election
            </OpenButton>
          )}
          <span className="muted">Select a partition to reassign it or choose its leader.</span>
        </div>
      )}
      {topic.tiers !== undefined && <TierSizes tiers={topic.tiers} />}
      <DataTable
        label="Partitions"
        columns={[...columnsWith(setDialog), ...(topic.tiers === undefined ? [] : tierColumns(topic.tiers))]}
        rows={partitions}
        keyOf={({ partition }) => String(partition)}
      />
      {typeof dialog === 'object' && <ChangeReplicas topic={name} partition={dialog} onClose={close} />}
      {(dialog === 'partitions' || dialog === 'replicationFactor') && (
        <ResizeTopic topic={topic} what={dialog} onClose={close} />
      )}
      {dialog === 'unclean' && (
        <PlanDialog
          title={`Force an election in ${name}?`}
          verb="Elect and accept data loss"
          isDangerous
          asksForYes
          send={(confirmation) => electLeaders({ topic: name, unclean: true }, confirmation)}
          onApplied={(response) => notify(`Elected ${counted(electedCount(response), 'leader')}`)}
          onClose={close}
        />
      )}
    </>
  );
}

function known(value: number | null): string {
  return value === null ? '–' : count(value);
}

function columnsWith(open: (partition: Partition) => void): Column<Partition>[] {
  return [
    {
      title: 'Partition',
      isNumber: true,
      by: ({ partition }) => partition,
      cell: (each) =>
        canWrite ? (
          <button
            type="button"
            className="row-link"
            aria-label={`Partition ${each.partition}`}
            onClick={() => open(each)}
          >
            {each.partition}
          </button>
        ) : (
          each.partition
        ),
    },
    { title: 'Offsets', isNumber: true, by: offsetsIn, cell: (partition) => known(offsetsIn(partition)) },
    { title: 'First offset', isNumber: true, isMinor: true, cell: ({ earliest }) => known(earliest) },
    { title: 'Next offset', isNumber: true, isMinor: true, cell: ({ latest }) => known(latest) },
    { title: 'Replicas', isWide: true, by: ({ leader }) => leader, cell: (each) => <Replicas partition={each} /> },
  ];
}

/**
 * Shows each replica as a broker label together with its role, because a broker ID on its own could be mistaken for a
 * count.
 */
function Replicas({ partition: { leader, replicas, inSyncReplicas } }: { readonly partition: Partition }) {
  return (
    <span className="replicas">
      {leader < 0 && <span className="badge problem">no leader</span>}
      {replicas.map((id) => {
        const isMissing = leader < 0 || !inSyncReplicas.includes(id);
        const role = id === leader ? ' leads' : !isMissing ? '' : leader < 0 ? ' cannot lead' : ' is not in sync';
        return (
          <span key={id} className={`badge ${id === leader ? 'good' : isMissing ? 'warning' : ''}`}>
            broker {id}
            {role}
          </span>
        );
      })}
    </span>
  );
}
