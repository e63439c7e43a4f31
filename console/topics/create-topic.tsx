import { Textarea, TextInput } from '@mantine/core';
import { useState } from 'react';
import { createTopic } from '../api/topics.ts';
import { go } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { parseConfigs } from '../format/configs.ts';
import { DraftModal } from '../parts/draft-modal.tsx';
import { Form } from '../parts/form.tsx';
import { useDraft } from '../parts/use-draft.ts';
import { TopicName } from './topic-name.tsx';

export function CreateTopic({ onClose }: { readonly onClose: () => void }) {
  const [name, setName] = useState('');
  const { draft, field } = useDraft({ partitions: '', replicas: '', configs: '' });
  const { partitions, replicas, configs } = draft;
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
          {...field('partitions')}
        />
        <TextInput label="Replicas" type="number" min={1} placeholder="The broker’s default" {...field('replicas')} />
        <Textarea
          label="Configs"
          classNames={{ input: 'mono' }}
          rows={3}
          placeholder={'cleanup.policy=compact\nretention.ms=7 days'}
          {...field('configs')}
        />
      </Form>
    </DraftModal>
  );
}
