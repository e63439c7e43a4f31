/** `samsa queue`: lists queues, and lists, retries and discards their dead letters. */
import { KafkaError } from '../../../protocol/errors.ts';
import { prepareDeadLetters } from '../../admin/changes/groups.ts';
import { listGroupsForDisplay } from '../../client/groups/groups.ts';
import { headersByKey } from '../../client/messages.ts';
import { type DeadLetterOptions, listDeadLetters } from '../../client/share/dead-letters.ts';
import { countAllJobs, topicsOfQueue } from '../../client/share/job-counts.ts';
import { declaredQueues } from '../../client/share/queue-settings.ts';
import { abridged, count } from '../../common/text/wording.ts';
import { fromBytes } from '../../services/records/json/json-values.ts';
import { ExitCode } from '../exit-code.ts';
import { UsageError } from './arguments.ts';
import { type ChangeFlags, runChange } from './change-command.ts';
import { byText } from './output.ts';
import { reportingWaits, type Session } from './session.ts';

const PREVIEW_LENGTH = 60;
/** The longest valid topic name. A forged letter can have a longer one, to which every row would be padded. */
const TOPIC_LENGTH = 249;

/** Lists a queue that cannot be counted too, so that it does not hide the others, and then exits with an error. */
export async function listQueues({ cluster, output, stderr }: Session): Promise<number> {
  const groups = await listGroupsForDisplay(cluster);
  const shareGroups = groups.filter(({ type }) => type === 'share').map(({ groupId }) => groupId);
  const declared = await cluster.retrying(() => declaredQueues(cluster, groups));

  const rows = [];
  let exitCode: number = ExitCode.OK;
  for (const queue of [...shareGroups, ...declared]) {
    try {
      const topics = declared.includes(queue) ? [queue] : await topicsOfQueue(cluster, queue);
      rows.push({ queue, ...(await countAllJobs(cluster, queue, topics)) });
    } catch (failure) {
      if (!(failure instanceof KafkaError)) throw failure;
      stderr.write(`samsa: cannot count the records of queue ${queue}: ${failure.message}\n`);
      rows.push({ queue, waiting: null, active: null, delayed: null, dead: null, retrying: null });
      exitCode = ExitCode.FAILED;
    }
  }
  output.table(rows.sort(byText('queue')), ['queue', 'waiting', 'active', 'delayed', 'dead', 'retrying']);
  for (const row of rows) {
    if ('approximate' in row) output.line(`the counts of ${row.queue} are approximate, and may be too high`);
    if ('deleted' in row) {
      output.line(`retention has deleted ${count(row.deleted ?? 0, 'unfinished record')} of ${row.queue}`);
    }
  }
  return exitCode;
}

export async function showDeadLetters(
  { cluster, output }: Session,
  queue: string,
  flags: DeadLetterOptions,
): Promise<void> {
  const letters = await listDeadLetters(cluster, queue, flags);
  if (output.isJson) {
    const shown = (bytes: Buffer | null) => fromBytes(bytes, 'text');
    return output.json(
      letters.map(({ message, ...letter }) => ({
        ...letter,
        ...message,
        key: shown(message.key),
        value: shown(message.value),
        headers: headersByKey(message.headers, shown),
      })),
    );
  }
  const rows = letters.map(({ id, deadLetteredAt, deliveryCount, message, error }) => ({
    id,
    time: new Date(deadLetteredAt).toJSON(),
    topic: message.topic.slice(0, TOPIC_LENGTH),
    attempts: deliveryCount,
    value: message.value === null ? null : preview(message.value.toString()),
    error,
  }));
  output.table(rows, ['id', 'time', 'topic', 'attempts', 'value', 'error']);
}

function preview(text: string): string {
  return abridged(text, PREVIEW_LENGTH);
}

export const retryDeadLetters = resolving('retry', 'retried');
export const discardDeadLetters = resolving('discard', 'discarded');

function resolving(action: 'retry' | 'discard', done: string) {
  return async (quiet: Session, queue: string, ids: readonly string[], flags: ChangeFlags & { all?: boolean }) => {
    const session = reportingWaits(quiet);
    const { all = false } = flags;
    if (all === ids.length > 0) throw new UsageError('specify either dead letter IDs or --all');
    return runChange(session, flags, {
      prepare: (pins) => prepareDeadLetters(session.cluster, queue, { action, selection: all ? 'all' : ids }, pins),
      isHarmless: action === 'retry',
      report(outcome) {
        if ('warning' in outcome) session.stderr.write(`samsa: warning: ${outcome.warning}\n`);
        session.output.json({ queue, ...outcome });
      },
      done: (resolved) => `${count(resolved.count, 'dead letter')} ${done}`,
    });
  };
}
