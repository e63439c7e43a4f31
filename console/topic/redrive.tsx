/** The dialog that counts all messages of a view, and then sends copies of them to a topic. */
import { Button, Modal, NativeSelect, Switch } from '@mantine/core';
import { useMemo, useState } from 'react';
import { describeTopic, listTopicNames } from '../api/topics.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { count, counted } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { Form } from '../parts/form.tsx';
import type { View } from './message-list.ts';
import { RedriveHistory, siteStorage } from './redrive-history.ts';
import { placementsFor } from './redrive-plan.ts';
import { useRedrive } from './use-redrive.ts';

interface RedriveProps {
  readonly topic: string;
  readonly view: View;
  readonly onClose: () => void;
}

export function Redrive({ topic, view, onClose }: RedriveProps) {
  const { matches, failure, run, status, summary, send, cancel } = useRedrive(topic, view, onClose);
  const { data: topics = [] } = useLoaded('topic names', listTopicNames);
  const { total = 0, origins = [] } = matches ?? {};
  const [chosen, setChosen] = useState<string>();
  const target = chosen ?? [...topics].find((name) => origins.length === 1 && name === origins[0]) ?? '';

  const { data: details, failure: targetFailure } = useLoaded(
    `redrive target ${target} ${matches?.countedMs}`,
    async (signal) => (target === '' ? undefined : describeTopic(target, signal)),
  );

  const [skipsRejected, setSkipsRejected] = useState(false);

  const targetId = details?.topicId;
  const earlier = useMemo(() => {
    if (matches === undefined || targetId === undefined) return undefined;
    const history = new RedriveHistory(siteStorage(), matches.topicId, targetId);
    return { history, sent: new Set(matches.ids.filter((id) => history.sent.has(id))) };
  }, [matches, targetId]);
  const [repeats, setRepeats] = useState(false);
  const omitted = earlier === undefined || repeats ? new Set<string>() : earlier.sent;

  const placements = placementsFor(matches, target, details?.partitions.length ?? 0);
  const [chosenPlacement, setPlacement] = useState<string>();
  const available = placements.filter(({ disabled }) => !disabled);
  const preferred = chosenPlacement ?? earlier?.history.placement;
  const placement = (available.find(({ value }) => value === preferred) ?? available[0]!).value;

  if (summary !== undefined) {
    return (
      <Modal opened onClose={onClose} title="Send to a topic">
        <div className="form">
          <p role="alert">{summary}</p>
          <div className="actions">
            <Button onClick={onClose}>Done</Button>
          </div>
        </div>
      </Modal>
    );
  }

  const hasStarted = run?.hasStarted ?? false;
  const isLocked = hasStarted || (run?.isSending ?? false);
  const remaining = run?.remaining(omitted.size) ?? 0;
  const isRest = hasStarted || omitted.size > 0;
  const action = run === undefined ? 'Send' : `Send ${isRest ? 'the remaining ' : ''}${counted(remaining, 'record')}`;
  return (
    <Modal opened onClose={cancel} title="Send to a topic">
      <Form
        showsProgress
        action={action}
        isDisabled={total === omitted.size || earlier === undefined}
        onSubmit={() => send({ target, targetId, placement, skipsRejected, history: earlier!.history, omitted })}
        onClose={cancel}
      >
        <p role="status">{status}</p>
        {matches?.endNote !== undefined && <p>{matches.endNote}</p>}
        {matches?.searchNote !== undefined && <p>{matches.searchNote}</p>}
        {origins.length > 1 && (
          <p>They came from {origins.length} topics. Search for a topic’s name to send only its records.</p>
        )}
        <NativeSelect
          label="Topic"
          value={target}
          disabled={isLocked}
          onChange={(event) => setChosen(event.currentTarget.value)}
          data={[{ value: '', label: 'Choose a topic' }, ...[...topics].sort()]}
        />
        <NativeSelect
          label="Partition"
          description="Match the topic’s producers, so that each key stays in one partition."
          value={placement}
          disabled={isLocked}
          onChange={(event) => setPlacement(event.currentTarget.value)}
          data={placements}
        />
        <Switch
          label="Skip rejected records"
          checked={skipsRejected}
          onChange={(event) => setSkipsRejected(event.currentTarget.checked)}
        />
        {earlier !== undefined && earlier.sent.size > 0 && (
          <>
            <p className="note">
              This browser has already sent {count(earlier.sent.size)} of these records to {target}.
            </p>
            <Switch
              label="Send them again, as duplicates"
              checked={repeats}
              disabled={isLocked}
              onChange={(event) => setRepeats(event.currentTarget.checked)}
            />
          </>
        )}
        {earlier !== undefined && earlier.history.unconfirmed > 0 && (
          <p className="note">
            An earlier redrive was interrupted. Up to {counted(earlier.history.unconfirmed, 'record')} may have been
            written without a confirmation, and would be duplicated.
          </p>
        )}
        {targetFailure !== undefined && <Failure failure={targetFailure} />}
        {failure !== undefined && <Failure failure={failure} />}
      </Form>
    </Modal>
  );
}
