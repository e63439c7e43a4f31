/** Dialogs for changing a topic's partitions. Each dialog shows a preview of the change before applying it. */
import { NativeSelect, TextInput } from '@mantine/core';
import { useState } from 'react';
import { electLeaders } from '../api/cluster.ts';
import type { Confirmation, Planned } from '../api/plans.ts';
import { type Partition, resizeTopic, setReplicas, type TopicDetails } from '../api/topics.ts';
import { useHealth } from '../app/health.tsx';
import { notify } from '../app/notices.tsx';
import { counted } from '../format/numbers.ts';
import { Checks } from '../parts/checks.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';

interface ResizeTopicProps {
  readonly topic: TopicDetails;
  readonly what: 'partitions' | 'replicationFactor';
  readonly onClose: () => void;
}

export function ResizeTopic({ topic: { name, partitions, replicationFactor }, what, onClose }: ResizeTopicProps) {
  const isPartitions = what === 'partitions';
  const now = isPartitions ? partitions.length : replicationFactor;
  const [text, setText] = useState(String(now));
  const wanted = Number(text);
  const isChange = Number.isInteger(wanted) && (isPartitions ? wanted > now : wanted > 0 && wanted !== now);
  const noun = isPartitions ? 'partition' : 'replica';
  return (
    <PlanDialog
      title={`${isPartitions ? 'Partitions' : 'Replicas'} of ${name}`}
      verb="Save"
      input={wanted}
      hint={isChange ? undefined : `Currently ${counted(now, noun)}.`}
      send={(confirmation) => resizeTopic(name, { [what]: wanted }, confirmation)}
      onApplied={() => notify(`Changing ${name} to ${counted(wanted, noun)}`)}
      onClose={onClose}
    >
      <TextInput
        label={isPartitions ? 'Total partitions' : 'Replicas per partition'}
        type="number"
        min={isPartitions ? now : 1}
        data-autofocus
        value={text}
        onChange={(event) => setText(event.currentTarget.value)}
      />
      {!isPartitions && <p className="muted">Track the progress under Cluster → Operations.</p>}
    </PlanDialog>
  );
}

interface ChangeReplicasProps {
  readonly topic: string;
  readonly partition: Partition;
  readonly onClose: () => void;
}

export function ChangeReplicas({ topic, partition: before, onClose }: ChangeReplicasProps) {
  const { partition, leader, replicas: old } = before;
  const nodes = useHealth().data?.nodes.filter(({ roles }) => roles.includes('broker')) ?? [];
  const [checked, setChecked] = useState(old);
  const [chosen, setChosen] = useState<number>();
  const first = [chosen, leader, ...checked].find((id) => id !== undefined && checked.includes(id));
  const replicas = first === undefined ? [] : [first, ...checked.filter((id) => id !== first)];
  const isUnchanged = first === leader && checked.toSorted().join() === old.toSorted().join();
  const options = [...new Set([...nodes.map(({ id }) => id), ...old])].map((id) => {
    const { state = 'up', rack = null } = nodes.find((node) => node.id === id) ?? {};
    const label = `Broker ${id}${rack === null ? '' : ` in ${rack}`}${state === 'up' ? '' : ` (${state})`}`;
    return { value: id, label, isDisabled: state !== 'up' && !old.includes(id) };
  });
  // If the replica list is unchanged, the chosen leader is already the preferred leader, so an election is enough.
  const send = (confirmation: Confirmation): Promise<Planned> =>
    replicas.join() === old.join()
      ? electLeaders({ topic, partition }, confirmation)
      : setReplicas(topic, partition, replicas, confirmation);
  return (
    <PlanDialog
      title={`Partition ${partition} of ${topic}`}
      verb="Save"
      input={replicas}
      hint={
        first === undefined ? 'A partition needs at least one replica.' : isUnchanged ? 'Nothing changes.' : undefined
      }
      send={send}
      onApplied={() => notify(`Updating partition ${partition}`)}
      onClose={onClose}
    >
      <Checks legend="Replicas" options={options} checked={checked} onChange={setChecked} />
      <NativeSelect
        label="Leader"
        value={String(first)}
        onChange={(event) => setChosen(Number(event.currentTarget.value))}
        data={checked.map((id) => ({ value: String(id), label: `Broker ${id}` }))}
      />
      <p className="muted">The first broker in a plan’s list becomes the leader, once it is in sync.</p>
    </PlanDialog>
  );
}
