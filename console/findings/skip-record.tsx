import { Modal } from '@mantine/core';
import type { FindingAction } from '../../protocol/samsa/advice.ts';
import { describeGroup, resetOffsets } from '../api/groups.ts';
import { idOf, readMessage } from '../api/messages.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { counted } from '../format/numbers.ts';
import { Danger } from '../parts/danger.tsx';
import { Failure } from '../parts/failure.tsx';
import { Form } from '../parts/form.tsx';
import { DataContent } from '../topic/data-content.tsx';

const REFRESH_MS = 1000;

interface SkipRecordProps {
  readonly record: FindingAction;
  readonly onClose: () => void;
}

/** Shows the record that a group is stuck on, and asks before it moves that partition past it. */
export function SkipRecord({ record, onClose }: SkipRecordProps) {
  const { groupId: group, topic, partition, offset } = record;
  const id = idOf(record);
  const message = useLoaded(`stuck record ${topic} ${id}`, (signal) => readMessage(topic, id, signal));
  const members =
    useLoaded(`stuck group ${group}`, (signal) => describeGroup(group, signal), REFRESH_MS).data?.members ?? [];
  const skip = async (): Promise<void> => {
    const reset = { topic, partition, to: String(offset + 1) };
    const [move] = await resetOffsets(group, { ...reset, preview: true });
    if ((move?.from ?? 0) > offset) throw new Error('The group is already past this record.');
    await resetOffsets(group, reset);
    notify('Skipped the record. Start the consumer again');
    onClose();
  };
  return (
    <Modal opened onClose={onClose} size="lg" title={`Skip offset ${offset} of ${topic}-${partition}?`}>
      <Form action="Skip" isDangerous isDisabled={members.length > 0} onSubmit={skip} onClose={onClose}>
        <Danger>
          Group {group} will resume this partition at offset {offset + 1}, and never process this record. Check that it
          is the bad one: if the consumer commits whole batches, the cause may be a later record.
        </Danger>
        {message.data !== undefined && (
          <DataContent label="Value" data={message.data.value} schema={message.data.valueSchema} />
        )}
        {message.failure !== undefined && <Failure failure={message.failure} />}
        {members.length > 0 && (
          <p className="note">
            The group has {counted(members.length, 'member')}. Stop its consumers first. One that was killed stays until
            its session times out.
          </p>
        )}
      </Form>
    </Modal>
  );
}
