import { Textarea, TextInput } from '@mantine/core';
import { useState } from 'react';
import { createTopic } from '../api/topics.ts';
import { go } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { parseConfigs } from '../format/configs.ts';
import { DraftModal } from '../parts/draft-modal.tsx';
import { Form } from '../parts/form.tsx';
import { TopicName } from './topic-name.tsx';

interface CreateTopicProps {
  readonly onClose: () => void;
}

export function CreateTopic({ onClose }: CreateTopicProps) {
  const [name, setName] = useState('');
  const [partitions, setPartitions] = useState('');
  const [replicas, setReplicas] = useState('');
  const [configs, setConfigs] = useState('');
  const create = async (): Promise<void> => {
    await createTopic({
      name,
      ...(partitions === '' ? {} : { partitions: Number(partitions) }),
      ...(replicas === '' ? {} : { replicationFactor: Number(replicas) }),
      configs: parseConfigs(configs),
    });
    notify(`Created ${name}`);
    go(['topics', name]);
  };
  return (
    <DraftModal onClose={onClose} title="New topic">
      <Form action="Create" onSubmit={create} onClose={onClose}>
        <TopicName label="Name" name={name} onChange={setName} />
        <TextInput
          label="Partitions"
          type="number"
          min={1}
          placeholder="The broker’s default"
          value={partitions}
          onChange={(event) => setPartitions(event.currentTarget.value)}
        />
        <TextInput
          label="Replicas"
          type="number"
          min={1}
          placeholder="The broker’s default"
          value={replicas}
          onChange={(event) => setReplicas(event.currentTarget.value)}
        />
        <Textarea
          label="Configs"
          classNames={{ input: 'mono' }}
          rows={3}
          placeholder={'cleanup.policy=compact\nretention.ms=7 days'}
          value={configs}
          onChange={(event) => setConfigs(event.currentTarget.value)}
        />
      </Form>
    </DraftModal>
  );
}
