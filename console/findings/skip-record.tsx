import type { FindingAction } from '../../protocol/samsa/advice.ts';
import { describeGroup, resetOffsets } from '../api/groups.ts';
import { idOf, readMessage } from '../api/messages.ts';
import type { Confirmation } from '../api/plans.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { counted } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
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
  const skip = async (confirmation: Confirmation) => {
    const response = await resetOffsets(group, { topic, partition, to: String(offset + 1) }, confirmation);
    if (!response.changed && (response.offsets[0]?.from ?? 0) > offset) {
      throw new Error('The group is already past this record.');
    }
    return response;
  };
  return (
    <PlanDialog
      title={`Skip offset ${offset} of ${topic}-${partition}?`}
      verb="Skip"
      size="lg"
      isDangerous
      isDisabled={members.length > 0}
      send={skip}
      onApplied={() => notify('Skipped the record. Start the consumer again')}
      onClose={onClose}
    >
      <p>
        Group {group} will resume this partition at offset {offset + 1}. Check that this record is the bad one: if the
        consumer commits whole batches, the cause may be a later record.
      </p>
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
    </PlanDialog>
  );
}
