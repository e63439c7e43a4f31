import { useState } from 'react';
import { RETRY_TOPIC_PREFIX } from '../../protocol/samsa/scheduling.ts';
import { deleteGroup } from '../api/groups.ts';
import type { Queue } from '../api/queues.ts';
import { go } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { ResetOffsets, useSeenTopics } from '../groups/reset-offsets.tsx';
import { OpenButton } from '../parts/danger.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';

interface QueueActionsProps {
  readonly queue: Queue;
  readonly onChange: () => void;
}

/** The buttons and dialogs that reset and delete a queue. */
export function QueueActions({ queue, onChange }: QueueActionsProps) {
  const { queue: name, workers, partitions } = queue;
  const [dialog, setDialog] = useState<'reset' | 'delete'>();
  const topics = useSeenTopics(
    name,
    partitions.map(({ topic }) => topic),
  );
  const close = (): void => setDialog(undefined);
  const onDeleted = (): void => {
    notify(`Deleted ${name}`);
    go(['queues']);
  };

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
          topics={topics.filter((topic) => !topic.startsWith(RETRY_TOPIC_PREFIX))}
          note="Every record from the new offsets on is delivered again. Retries that are already scheduled still run."
          onClose={close}
          onDone={onChange}
        />
      )}
      {dialog === 'delete' && (
        <PlanDialog
          title={`Delete ${name}?`}
          verb="Delete queue"
          isDangerous
          send={(confirmation) => deleteGroup(name, confirmation)}
          onApplied={onDeleted}
          onClose={close}
        />
      )}
    </div>
  );
}
