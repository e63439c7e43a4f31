import { TextInput } from '@mantine/core';
import { useState } from 'react';
import { describeBroker } from '../api/cluster.ts';
import { produce } from '../api/messages.ts';
import { ApiError } from '../api/request.ts';
import { createTopic } from '../api/topics.ts';
import { canWrite } from '../app/mode.ts';
import { go } from '../app/navigation.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { Form } from '../parts/form.tsx';
import { TopicName } from './topic-name.tsx';

/** Shown when the broker has no topics. Offers the quickest way to send a first message. */
export function FirstMessage() {
  const [topic, setTopic] = useState('greetings');
  const [value, setValue] = useState('Hello, Samsa');
  const { data: broker, failure } = useLoaded('broker', describeBroker);
  const send = async (): Promise<void> => {
    await createTopic({ name: topic });
    await produce(topic, { key: null, value, headers: [] });
    go(['topics', topic]);
  };
  // Render nothing until the broker has responded, to avoid a layout shift.
  if (broker === undefined && failure === undefined) return null;
  // If the user is not authorized to describe the broker, there may also be topics that the user cannot see.
  const isLimited = failure instanceof ApiError && failure.status === 403;
  const none = isLimited ? 'There are no topics that you are authorized to see' : 'There are no topics yet';
  const address = broker?.listeners[0]?.address;
  return (
    <div className="first">
      <h2>{canWrite && !isLimited ? 'Send your first record' : none}</h2>
      {canWrite && (
        <Form action="Create topic and send" onSubmit={send}>
          <TopicName label="Topic" name={topic} onChange={setTopic} />
          <TextInput label="Record" value={value} onChange={(event) => setValue(event.currentTarget.value)} />
        </Form>
      )}
      <p className="muted">
        {address === undefined ? (
          'Topics created by Kafka clients also appear here.'
        ) : (
          <>
            Or connect any Kafka client to <code>{address}</code>. Its topics appear here.
          </>
        )}
      </p>
    </div>
  );
}
