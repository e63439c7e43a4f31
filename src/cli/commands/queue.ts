/** `samsa queue`: lists queues, and lists, retries and discards their dead letters. */
import { listGroups } from '../../client/groups/groups.ts';
import { headersByKey } from '../../client/messages.ts';
import { type DeadLetterOptions, listDeadLetters, resolveDeadLetters } from '../../client/share/dead-letters.ts';
import { jobCounts, topicsOfQueue } from '../../client/share/job-counts.ts';
import { count } from '../../common/collections/wording.ts';
import { byText } from './output.ts';
import { type Session, UsageError } from './session.ts';

const PREVIEW_LENGTH = 60;

export async function listQueues({ cluster, output }: Session): Promise<void> {
  const rows = [];
  for (const { groupId: queue, type } of await listGroups(cluster)) {
    if (type === 'share')
      rows.push({ queue, ...(await jobCounts(cluster, queue, await topicsOfQueue(cluster, queue))) });
  }
  output.table(rows.sort(byText('queue')), ['queue', 'waiting', 'active', 'delayed', 'dead']);
}

export async function showDeadLetters(
  { cluster, output }: Session,
  queue: string,
  flags: DeadLetterOptions,
): Promise<void> {
  const text = (bytes: Buffer | null) => bytes?.toString() ?? null;
  const letters = (await listDeadLetters(cluster, queue, flags)).map(({ message, ...letter }) => ({
    ...letter,
    ...message,
    key: text(message.key),
    value: text(message.value),
    headers: headersByKey(message.headers, text),
  }));
  if (output.isJson) return output.json(letters);
  const rows = letters.map(({ id, deadLetteredAt, deliveryCount, value, error }) => ({
    id,
    time: new Date(deadLetteredAt).toJSON(),
    attempts: deliveryCount,
    value: value?.slice(0, PREVIEW_LENGTH) ?? null,
    error,
  }));
  output.table(rows, ['id', 'time', 'attempts', 'value', 'error']);
}

export const retryDeadLetters = resolving('retry', 'retried');
export const discardDeadLetters = resolving('discard', 'discarded');

function resolving(action: 'retry' | 'discard', done: string) {
  return async (
    { cluster, output }: Session,
    queue: string,
    ids: readonly string[],
    { all = false },
  ): Promise<void> => {
    if (all === ids.length > 0) throw new UsageError('specify either dead letter IDs or --all');
    const resolved = await resolveDeadLetters(cluster, queue, action, all ? 'all' : ids);
    output.line(`${count(resolved, 'dead letter')} ${done}`);
    output.json({ queue, count: resolved });
  };
}
