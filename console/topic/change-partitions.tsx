/** Dialogs for changing a topic's partitions. Each dialog shows a preview of the change before applying it. */
import { Modal, NativeSelect, TextInput } from '@mantine/core';
import { useState } from 'react';
import { electLeaders } from '../api/cluster.ts';
import {
  type Partition,
  setPartitionCount,
  setReplicas,
  setReplicationFactor,
  type TopicDetails,
} from '../api/topics.ts';
import { useHealth } from '../app/health.tsx';
import { notify } from '../app/notices.tsx';
import { counted } from '../format/numbers.ts';
import { Checks } from '../parts/checks.tsx';
import { Form } from '../parts/form.tsx';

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
  const save = async (): Promise<void> => {
    await (isPartitions ? setPartitionCount : setReplicationFactor)(name, wanted);
    notify(`Changing ${name} to ${counted(wanted, noun)}`);
    onClose();
  };
  const ofReplicas =
    wanted > now
      ? 'The new replicas copy all messages in the background.'
      : 'The extra replicas are deleted, so the topic tolerates fewer broker failures.';
  return (
    <Modal opened onClose={onClose} title={`${isPartitions ? 'Partitions' : 'Replicas'} of ${name}`}>
      <Form
        action="Save"
        isDisabled={!isChange}
        isDangerous={isChange && wanted < now}
        onSubmit={save}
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
        <div className="outcome" role="status">
          <p className={isChange ? undefined : 'muted'}>
            {isChange ? `From ${now} to ${counted(wanted, noun)}.` : `Currently ${counted(now, noun)}.`}
          </p>
          {isPartitions && (
            <p className="note">
              Partitions cannot be removed later, and existing keys may map to different partitions.
            </p>
          )}
          {!isPartitions && isChange && (
            <p className={wanted > now ? 'muted' : 'note'}>
              {ofReplicas} min.insync.replicas is adjusted to match. Track progress under Cluster → Operations.
            </p>
          )}
        </div>
      </Form>
    </Modal>
  );
}

interface ChangeReplicasProps {
  readonly topic: string;
  readonly partition: Partition;
  readonly onClose: () => void;
}

export function ChangeReplicas({ topic, partition: before, onClose }: ChangeReplicasProps) {
  const { partition, leader, replicas: old, inSyncReplicas } = before;
  const nodes = useHealth().data?.nodes.filter(({ roles }) => roles.includes('broker')) ?? [];
  const [checked, setChecked] = useState(old);
  const [chosen, setChosen] = useState<number>();
  const first = [chosen, leader, ...checked].find((id) => id !== undefined && checked.includes(id));
  const replicas = first === undefined ? [] : [first, ...checked.filter((id) => id !== first)];
  const added = checked.filter((id) => !old.includes(id));
  const removed = old.filter((id) => !checked.includes(id));
  const when =
    first !== undefined && inSyncReplicas.includes(first) ? 'immediately' : 'at the next election after it catches up';
  const steps = [
    ...added.map((id) => `Broker ${id} copies the partition.`),
    ...removed.map((id) => `Broker ${id} deletes its copy${added.length > 0 ? ' afterwards' : ''}.`),
    ...(first === undefined || first === leader ? [] : [`Broker ${first} becomes leader ${when}.`]),
  ];
  const options = [...new Set([...nodes.map(({ id }) => id), ...old])].map((id) => {
    const { state = 'up', rack = null } = nodes.find((node) => node.id === id) ?? {};
    const label = `Broker ${id}${rack === null ? '' : ` in ${rack}`}${state === 'up' ? '' : ` (${state})`}`;
    return { value: id, label, isDisabled: state !== 'up' && !old.includes(id) };
  });
  const save = async (): Promise<void> => {
    // If the replica list is unchanged, the chosen leader is already the preferred leader, so a leader election is
    // enough and no reassignment is needed.
    if (replicas.join() === old.join()) await electLeaders({ topic, partition });
    else await setReplicas(topic, partition, replicas);
    notify(`Updating partition ${partition}`);
    onClose();
  };
  return (
    <Modal opened onClose={onClose} title={`Partition ${partition} of ${topic}`}>
      <Form
        action="Save"
        isDisabled={first === undefined || steps.length === 0}
        isDangerous={checked.length < old.length}
        onSubmit={save}
        onClose={onClose}
      >
        <Checks legend="Replicas" options={options} checked={checked} onChange={setChecked} />
        <NativeSelect
          label="Leader"
          value={String(first)}
          onChange={(event) => setChosen(Number(event.currentTarget.value))}
          data={checked.map((id) => ({ value: String(id), label: `Broker ${id}` }))}
        />
        <div className="outcome" role="status">
          {first === undefined ? (
            <p className="note">A partition needs at least one replica.</p>
          ) : (
            <p className={steps.length === 0 ? 'muted' : undefined}>{steps.join(' ') || 'Nothing changes.'}</p>
          )}
        </div>
      </Form>
    </Modal>
  );
}
