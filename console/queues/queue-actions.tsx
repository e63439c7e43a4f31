import { useState } from 'react';
import { RETRY_TOPIC_PREFIX } from '../../protocol/samsa/scheduling.ts';
import { deleteGroup } from '../api/groups.ts';
import type { Queue } from '../api/queues.ts';
import { go } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { counted } from '../format/numbers.ts';
import { ResetOffsets } from '../groups/reset-offsets.tsx';
import { Confirm } from '../parts/confirm.tsx';
import { OpenButton } from '../parts/danger.tsx';

interface QueueActionsProps {
  readonly queue: Queue;
  readonly onChange: () => void;
}

/** The buttons and dialogs that reset and delete a queue. */
export function QueueActions({ queue, onChange }: QueueActionsProps) {
  const { queue: name, workers, partitions, retrying } = queue;
  const [dialog, setDialog] = useState<'reset' | 'delete'>();
  const close = (): void => setDialog(undefined);
  const remove = async (): Promise<void> => {
    await deleteGroup(name);
    notify(`Deleted ${name}`);
    go(['queues']);
  };

  const retries = retrying === null ? 'Any pending retries' : `The pending retries of ${counted(retrying, 'message')}`;
  return (
    <div className="actions">
      <OpenButton isDangerous onClick={() => setDialog('delete')}>
        Delete
      </OpenButton>
      <OpenButton isDangerous onClick={() => setDialog('reset')}>
        Reset offsets
      </OpenButton>
      {dialog === 'reset' && (
        <ResetOffsets
          group={name}
          members={workers.length}
          offsets={partitions.filter(({ topic }) => !topic.startsWith(RETRY_TOPIC_PREFIX))}
          note="Every message from the new offsets on is delivered again. Retries that are already scheduled still run."
          onClose={close}
          onDone={onChange}
        />
      )}
      {dialog === 'delete' && (
        <Confirm title={`Delete ${name}?`} action="Delete queue" onClose={close} onConfirm={remove}>
          {retrying !== 0 && `${retries} will be deleted. `}
          The queue’s settings and progress cannot be restored. Its topics and its dead-letter topic are kept.
        </Confirm>
      )}
    </div>
  );
}
