import { Button, Loader } from '@mantine/core';
import type { TopicDetails } from '../api/topics.ts';
import { count, counted } from '../format/numbers.ts';
import type { ListState, View } from './message-list.ts';

interface ListEndProps {
  readonly state: ListState;
  readonly view: View;
  readonly topic: TopicDetails | undefined;
  readonly onMore: () => void;
  readonly onPause: () => void;
}

/** The list footer, which shows search progress, a button to load more, or the reason the list is empty. */
export function ListEnd({ state, view, topic, onMore, onPause }: ListEndProps) {
  const { messages, isLoading, isLive, more, searched, undecoded, failure, end, skipped, endNote, oversized } = state;
  if (failure !== undefined || (skipped.length > 0 && end === undefined)) return null;
  if (view.search !== '') {
    const known = messagesToSearch(view, topic);
    // The live tail can be ahead of the topic's last description.
    const total = known && Math.max(known, searched);
    const isDone = !isLoading && !more;
    const isComplete = isDone && skipped.length === 0 && oversized.length === 0 && endNote === undefined;
    const progress = isDone || total === undefined ? count(searched) : `${count(searched)} of ${count(total)}`;
    return (
      <div className="list-end">
        <span role={isLoading ? undefined : 'status'}>
          {counted(messages.length, 'record')} found, {isComplete ? 'all' : progress} searched
          {undecoded > 0 && `, but ${count(undecoded)} could not be decoded`}
          {skipped.length > 0 && `, ${skipped.length === 1 ? 'partition' : 'partitions'} ${skipped.join(', ')} skipped`}
          {isLive && endNote !== undefined && ', up to an open transaction'}
          {isLive && '. Waiting for new matches.'}
        </span>
        {!isDone && <progress aria-label="Searched" max={Math.max(total ?? 0, 1)} value={total && searched} />}
        {isLoading && (
          <Button variant="default" onClick={onPause}>
            Stop
          </Button>
        )}
        {!isLoading && more && (
          <Button variant="default" onClick={onMore}>
            Continue search
          </Button>
        )}
      </div>
    );
  }
  if (isLoading && view.until !== undefined) {
    return (
      <div className="list-end late">
        <span>Checking later offsets, because timestamps can be out of order</span>
        <Button variant="default" onClick={onPause}>
          Stop
        </Button>
      </div>
    );
  }
  if (isLoading) return <div className="list-end late">{<Loader size="sm" aria-label="Loading" />}</div>;
  const empty = skipped.length > 0 ? 'No records in the other partitions.' : 'No records here yet.';
  const none = (view.since ?? view.until) === undefined ? empty : 'No records in this time range.';
  if (messages.length === 0 && oversized.length === 0 && (isLive || !more)) {
    return <p className="empty">{isLive ? 'Waiting for new records.' : none}</p>;
  }
  if (!more) return null;
  return (
    <div className="list-end">
      <Button variant="default" onClick={onMore}>
        {view.order === 'newest' ? 'Older records' : 'Newer records'}
      </Button>
    </div>
  );
}

/**
 * Returns the number of messages that the search has to scan. Returns undefined when a time range is selected, because
 * the number is then unknown.
 */
function messagesToSearch(
  { partition, offset, since, until }: View,
  topic: TopicDetails | undefined,
): number | undefined {
  if ((since ?? until) !== undefined) return undefined;
  const partitions = topic?.partitions.filter((each) => partition === undefined || each.partition === partition) ?? [];
  return partitions.reduce(
    (sum, { earliest, latest }) => sum + (latest ?? 0) - Math.max(earliest ?? 0, offset ?? 0),
    0,
  );
}
