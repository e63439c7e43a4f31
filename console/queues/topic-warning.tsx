import { retryTopicOf } from '../../protocol/samsa/scheduling.ts';
import { listGroups } from '../api/groups.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { Sentences } from '../parts/plan-dialog.tsx';

/** Names the queues that would lose their dead letters or retries if the topic's messages were deleted. */
export function QueueTopicWarning({ topic }: { readonly topic: string }) {
  const { data: groups = [] } = useLoaded('groups', listGroups);
  const warnings = groups.flatMap(({ group, type, queue }) => {
    if (queue?.deadLetterTopic === topic) return `It holds the dead letters of the queue ${group}.`;
    return type === 'share' && retryTopicOf(group) === topic ? `It holds the retries of the queue ${group}.` : [];
  });
  return <Sentences lines={warnings} className="note" />;
}
