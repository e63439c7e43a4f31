/**
 * `kafka-consumer-groups`. Like the original, it prints an error but succeeds if a group is missing or still active.
 * Shell scripts therefore search its output for `Error:`, the names of Java's exceptions, `not found`, `does not exist`,
 * `The group is not empty`, `has no active members`, `Executing consumer group command failed` and the lines that report
 * the outcome of a deletion.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { durationMs } from '../../../src/broker/config/share-group-config.ts';
import { parseTopicSelection, UsageError } from '../../../src/cli/commands/arguments.ts';
import type { Session } from '../../../src/cli/commands/session.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { parseInstant } from '../../../src/client/consume/iso-time.ts';
import type { OffsetSpec } from '../../../src/client/consume/offset-spec.ts';
import { deleteOffsets } from '../../../src/client/groups/delete-offsets.ts';
import { deleteGroup, findGroup, type Group, lagsOf, listGroups } from '../../../src/client/groups/groups.ts';
import { moveOffsets, type OffsetMove, planReset } from '../../../src/client/groups/reset-offsets.ts';
import { selectedPartitions } from '../../../src/client/groups/topic-selection.ts';
import { DURATION } from '../../../src/common/config/value-rules.ts';
import {
  CONNECTION,
  connectionOf,
  nameOf,
  type Options,
  parseAction,
  print,
  type Tool,
  whenConnected,
} from './options.ts';

type Row = readonly (string | number | null | undefined)[];

const GROUPS = ['group=', 'all-groups'];
const TARGETS = ['to-earliest', 'to-latest', 'to-offset=', 'to-datetime=', 'by-duration=', 'shift-by='];
const ACTIONS = {
  list: { run: list, options: [] },
  describe: { run: describe, options: [...GROUPS, 'offsets', 'members', 'state'] },
  delete: { run: remove, options: GROUPS },
  'delete-offsets': { run: removeOffsets, options: ['group=', 'topic='] },
  'reset-offsets': { run: reset, options: [...GROUPS, ...TARGETS, 'topic=', 'all-topics', 'dry-run', 'execute'] },
};
const CONSUMER_TYPES = ['classic', 'consumer'];
const ERRORS = 'org.apache.kafka.common.errors';
/** The errors that `--delete-offsets` reports in its table. Any other error fails the command. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  GROUP_ID_NOT_FOUND: 'GroupIdNotFoundException: This group does not exist; see --list.',
  UNKNOWN_TOPIC_OR_PARTITION:
    'UnknownTopicOrPartitionException: No such topic or partition; see kafka-topics --describe.',
  GROUP_SUBSCRIBED_TO_TOPIC:
    'GroupSubscribedToTopicException: The group still reads this topic; stop its consumers first.',
};
/** The minimum width of each column, if it is not 15. */
const WIDTHS: Readonly<Record<string, number>> = {
  PARTITION: 10,
  'COORDINATOR (ID)': 25,
  'ASSIGNMENT-STRATEGY': 20,
  STATE: 20,
};

export const consumerGroups: Tool = (args, environment) => {
  const { action, options } = parseAction(args, CONNECTION, ACTIONS);
  return whenConnected(connectionOf(options), environment, (session) => action.run(session, options));
};

async function list(session: Session): Promise<void> {
  print(session, ...(await allGroupIds(session.cluster)));
}

async function describe(session: Session, options: Options): Promise<void> {
  const { cluster } = session;
  for await (const [id, group] of selectedGroups(cluster, options)) {
    if (group === undefined) {
      const reason = `${ERRORS}.GroupIdNotFoundException: Group ${id} not found; see --list.`;
      print(session, `\nError: Executing consumer group command failed: ${reason}`);
      continue;
    }
    const { state, members, assignor } = group;
    if (state === 'Empty') session.stderr.write(`\nConsumer group '${id}' has no active members.\n`);
    else if (state !== 'Stable') session.stderr.write(`\nWarning: Consumer group '${id}' is rebalancing.\n`);
    if (options.has('members')) {
      const rows = members.map((each) => [id, each.memberId, each.host, each.clientId, each.partitions.length]);
      printTable(session, 'GROUP,CONSUMER-ID,HOST,CLIENT-ID,#PARTITIONS', rows);
    } else if (options.has('state')) {
      const { host, port, nodeId } = await cluster.findCoordinator(id);
      const row = [id, `${host}:${port}  (${nodeId})`, assignor || null, state, members.length];
      printTable(session, 'GROUP,COORDINATOR (ID),ASSIGNMENT-STRATEGY,STATE,#MEMBERS', [row]);
    } else {
      const lags = (await lagsOf(cluster, group)).filter(({ offset, member }) => offset !== null || member);
      const rows = lags.map(({ topic, partition, offset, end, lag, member }) => [
        id,
        topic,
        partition,
        offset,
        end,
        offset === null ? null : lag,
        member?.memberId,
        member?.host,
        member?.clientId,
      ]);
      const header = 'GROUP,TOPIC,PARTITION,CURRENT-OFFSET,LOG-END-OFFSET,LAG,CONSUMER-ID,HOST,CLIENT-ID';
      if (rows.length > 0) printTable(session, header, rows);
    }
  }
}

async function remove(session: Session, options: Options): Promise<void> {
  for await (const [id, group] of selectedGroups(session.cluster, options)) {
    const failed = `\nError: Deletion of some consumer groups failed:\n* Group '${id}': ${ERRORS}`;
    if (group === undefined) print(session, `${failed}.${EXCEPTIONS.GROUP_ID_NOT_FOUND}`);
    else if (group.members.length > 0) {
      print(session, `${failed}.GroupNotEmptyException: The group is not empty; stop its consumers first.`);
    } else {
      await deleteGroup(session.cluster, id);
      print(session, `Deletion of requested consumer groups ('${id}') was successful.`);
    }
  }
}

async function removeOffsets(session: Session, options: Options): Promise<void> {
  const id = options.required('group');
  const rows: Row[] = [];
  const selected: TopicPartition[] = [];
  for (const { topic, partitions } of options.all(options.oneOf(['topic'])).map(parseTopicSelection)) {
    try {
      const named = partitions?.map((partition) => ({ topic, partition }));
      selected.push(...(named ?? (await selectedPartitions(session.cluster, [{ topic }]))));
    } catch (failure) {
      rows.push([topic, null, statusOf(failure)]);
    }
  }
  const results = await deleteOffsets(session.cluster, id, selected).catch(ignoreGroupNotFound);
  const missing = new KafkaError('GROUP_ID_NOT_FOUND', `Group ${id} does not exist; see --list.`);
  if (results === undefined) {
    print(session, `\nError: ${missing.message}`);
  } else if (results.every(({ error }) => !error)) {
    print(session, `Request succeeded for deleting offsets from group ${id}.`);
  } else {
    print(session, '\nError: Some offsets were not deleted; the STATUS column has the reasons.');
  }
  for (const { topic, partition, error } of results ?? selected.map((each) => ({ ...each, error: missing }))) {
    rows.push([topic, partition, error === null ? 'Successful' : statusOf(error)]);
  }
  printTable(session, 'TOPIC,PARTITION,STATUS', rows);
}

function statusOf(failure: unknown): string {
  if (!(failure instanceof KafkaError && failure.error in EXCEPTIONS)) throw failure;
  return `Error: ${ERRORS}.${EXCEPTIONS[failure.error]}`;
}

async function reset(session: Session, options: Options): Promise<void> {
  const { cluster } = session;
  const hasNamedTopics = options.oneOf(['topic', 'all-topics']) === 'topic';
  if (options.has('execute') || options.has('dry-run')) options.oneOf(['execute', 'dry-run']);
  else session.stderr.write('WARN: This is a dry run; add --execute to change the offsets.\n');
  const rows: Row[] = [];
  for await (const [id, group] of selectedGroups(cluster, options)) {
    if (group !== undefined && group.members.length > 0) {
      // Scripts match "Assignments can only be reset if the group", "inactive" or "current state is Stable".
      const rule = `Assignments can only be reset if the group '${id}' is inactive`;
      print(session, `\nError: ${rule}. Its current state is ${group.state}; stop its consumers first.`);
      continue;
    }
    const moves = await movesOf(options, async (spec) => {
      const all = await planReset(cluster, id, spec, options.all('topic').map(parseTopicSelection)).catch(
        ignoreGroupNotFound,
      );
      return all?.filter(({ from }) => hasNamedTopics || from !== null) ?? [];
    });
    if (options.has('execute') && moves.length > 0) await moveOffsets(cluster, id, moves);
    rows.push(...moves.map(({ topic, partition, to }) => [id, topic, partition, to]));
  }
  printTable(session, 'GROUP,TOPIC,PARTITION,NEW-OFFSET', rows);
}

async function movesOf(options: Options, plan: (spec: OffsetSpec) => Promise<OffsetMove[]>): Promise<OffsetMove[]> {
  const target = options.oneOf(TARGETS.map(nameOf));
  const text = options.required(target);
  if (target === 'to-earliest') return plan({ kind: 'earliest' });
  if (target === 'to-latest') return plan({ kind: 'latest' });
  if (target === 'to-offset') return plan({ kind: 'offset', offset: options.integer(target)! });
  if (target === 'by-duration') {
    if (!DURATION.test(text)) throw new UsageError(`--by-duration ${text} is not of the form PnDTnHnMnS`);
    return plan({ kind: 'time', timestamp: Math.max(0, Date.now() - durationMs(text)) });
  }
  if (target === 'to-datetime') {
    // As in Kafka, a time without a zone is UTC.
    const time = parseInstant(text) ?? parseInstant(`${text}Z`);
    if (time === undefined) throw new UsageError(`--to-datetime ${text} is not of the form YYYY-MM-DDTHH:mm:ss.sss`);
    return plan({ kind: 'time', timestamp: Math.max(0, time.seconds * 1000 + Math.floor(time.nanos / 1e6)) });
  }
  const starts = await plan({ kind: 'earliest' });
  return (await plan({ kind: 'latest' })).map(({ topic, partition, from, to: end }, at) => {
    if (from === null) throw new UsageError(`cannot shift ${topic}-${partition}, which has no committed offset`);
    return { topic, partition, from, to: Math.min(Math.max(from + options.integer(target)!, starts[at]!.to), end) };
  });
}

async function allGroupIds(cluster: Cluster): Promise<string[]> {
  const groups = (await listGroups(cluster)).filter(({ protocolType }) => ['consumer', ''].includes(protocolType));
  return groups.map(({ groupId }) => groupId).sort();
}

/** Yields the ID of each selected group, with its description if it exists. */
async function* selectedGroups(cluster: Cluster, options: Options): AsyncGenerator<[string, Group | undefined]> {
  const ids = options.oneOf(['group', 'all-groups']) === 'group' ? options.all('group') : await allGroupIds(cluster);
  for (const id of ids) {
    const group = await findGroup(cluster, id).catch(ignoreGroupNotFound);
    if (group && !CONSUMER_TYPES.includes(group.type)) {
      throw new UsageError(`${id} is a ${group.type} group; use samsa group`);
    }
    yield [id, group];
  }
}

function ignoreGroupNotFound(failure: unknown): undefined {
  if (!(failure instanceof KafkaError && failure.error === 'GROUP_ID_NOT_FOUND')) throw failure;
}

function printTable(session: Session, header: string, rows: readonly Row[]): void {
  const names = header.split(',');
  const lines = [names, ...rows.map((row) => row.map((cell) => String(cell ?? '-')))];
  const widths = names.map((name, at) => Math.max(WIDTHS[name] ?? 15, ...lines.map((cells) => cells[at]!.length)));
  const padded = lines.map((cells) => cells.map((cell, at) => cell.padEnd(widths[at]!)).join(' '));
  for (const line of ['', ...padded]) session.output.line(line.trimEnd());
}
