/** `samsa topic`: lists, describes, creates, alters, empties and deletes topics. */
import { ConfigResourceType, EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import {
  deleteTopicsAtOnce,
  prepareRecordDeletion,
  prepareTopicCreation,
  prepareTopicDeletion,
} from '../../admin/changes/topics.ts';
import { mayHaveDeleted, type RecordDeletion } from '../../admin/partitions.ts';
import { type TopicTiers, topicTiers } from '../../admin/tiers.ts';
import { prepareTopicChanges } from '../../admin/topic-changes.ts';
import type { TopicMetadata } from '../../client/cluster.ts';
import { listOffsets } from '../../client/consume/offsets.ts';
import { MissingTopicError, throwIfTopicFailed } from '../../client/errors.ts';
import { type DescribedConfig, describeConfigs } from '../../client/resources/configs.ts';
import { leadersBytes, sumOf } from '../../client/resources/log-dirs.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { roughly } from '../../common/config/units.ts';
import { count } from '../../common/text/wording.ts';
import { parseConfig, parseOffset, parseTopicSelection, UsageError } from './arguments.ts';
import { type ChangeFlags, runChange } from './change-command.ts';
import { type MoveFlags, rateOf } from './cluster/balance.ts';
import { isSetOn } from './configs.ts';
import { requireTerminal } from './confirm.ts';
import { type Outcome, prepareEach, throwFailures } from './each-name.ts';
import { byText, type Output, type Row } from './output.ts';
import type { Session } from './session.ts';
import { type ForceFlag, protectedTopics, systemTopicsOf } from './system-topics.ts';

/** If a broker does not respond within this time, `topic list` omits the sizes. */
const SIZES_TIMEOUT_MS = 10_000;

export interface CreateTopicFlags extends ChangeFlags {
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly config?: readonly string[];
  readonly ifNotExists?: boolean;
}

export interface AlterTopicFlags
  extends MoveFlags,
    ForceFlag,
    Pick<CreateTopicFlags, 'partitions' | 'replicationFactor' | 'config'> {
  readonly unset?: readonly string[];
}

export async function listTopics({ cluster, output }: Session, flags: { internal?: boolean }): Promise<void> {
  const { topics } = await cluster.metadata(null);
  const hidden = flags.internal === true ? undefined : await systemTopicsOf(cluster);
  const shown = topics.filter(({ name }) => hidden?.has(name ?? '') !== true);
  const partitionsOf = ({ name, partitions }: Pick<TopicMetadata, 'name' | 'partitions'>) =>
    partitions.map(({ partitionIndex: partition }) => ({ topic: name ?? '', partition }));
  let bytes = new Map<string, number>();
  const measuring = leadersBytes(cluster, shown.flatMap(partitionsOf)).then((found) => {
    bytes = found;
  });
  await waitAtMost(cluster.ports.clock, SIZES_TIMEOUT_MS, measuring);
  const rows = shown
    .map(({ name, partitions }) => ({
      topic: name ?? '',
      partitions: partitions.length,
      replicas: Math.max(0, ...partitions.map(({ replicaNodes }) => replicaNodes.length)),
      'under-replicated': partitions.filter(isUnderReplicated).length,
      bytes: sumOf(partitionsOf({ name, partitions }).map((each) => bytes.get(partitionName(each)))),
    }))
    .sort(byText('topic'));
  const withSizes = rows.map((row) => ({ ...row, size: row.bytes === null ? null : roughly(row.bytes, 'bytes') }));
  output.table(output.isJson ? rows : withSizes, ['topic', 'partitions', 'replicas', 'under-replicated', 'size']);
}

export async function describeTopics({ cluster, output }: Session, names: readonly string[]): Promise<void> {
  const { topics } = await cluster.metadata(names);
  for (const topic of topics) throwIfTopicFailed(topic);
  const partitions = topics.flatMap(({ name, partitions: all }) =>
    all.filter(({ leaderId }) => leaderId >= 0).map((each) => ({ topic: name ?? '', partition: each.partitionIndex })),
  );
  const starts = await listOffsets(cluster, partitions, EARLIEST_TIMESTAMP);
  const ends = await listOffsets(cluster, partitions, LATEST_TIMESTAMP);
  const described = [];
  for (const topic of topics) {
    const configs = await describeConfigs(cluster, { type: ConfigResourceType.TOPIC, name: topic.name ?? '' });
    const plain = describe(topic, starts, ends, configs);
    described.push({ ...plain, tiers: await topicTiers(cluster, topic, configs) });
  }
  output.json(described);
  if (output.isJson) return;
  for (const { topic, topicId, configs: set, partitions: rows, tiers } of described) {
    output.line(`${output.style('bold', topic)}  ${count(rows.length, 'partition')}  id ${topicId}`);
    for (const [key, value] of Object.entries(set)) output.line(`  ${key}=${value}`);
    const columns = ['partition', 'leader', 'replicas', 'isr', 'start', 'end'];
    if (tiers === undefined) output.table(rows, columns);
    else printTiered(output, tiers, rows, columns);
    if (described.length > 1) output.line();
  }
}

function printTiered(
  output: Output,
  tiers: TopicTiers,
  rows: readonly { partition: number }[],
  columns: string[],
): void {
  const size = (bytes: number | null): string => (bytes === null ? 'an unknown size' : `${bytes} bytes`);
  output.line(`  ${size(tiers.localBytes)} on the leaders' disks, ${size(tiers.remoteBytes)} in remote storage`);
  if (tiers.failure !== null) output.line(`  remote storage error: ${tiers.failure}`);
  const offsets = new Map(
    tiers.partitions.map((each) => [each.partition, { 'local-start': each.localStart, 'remote-end': each.remoteEnd }]),
  );
  const withOffsets = rows.map((row) => ({ ...row, ...offsets.get(row.partition) }));
  output.table(withOffsets, [...columns, 'local-start', 'remote-end']);
}

function describe(
  { name, topicId, partitions }: TopicMetadata,
  starts: ReadonlyMap<string, number>,
  ends: ReadonlyMap<string, number>,
  configs: readonly DescribedConfig[],
) {
  const topic = name ?? '';
  const own = configs.filter(({ configSource }) => isSetOn(ConfigResourceType.TOPIC, configSource));
  return {
    topic,
    topicId,
    configs: Object.fromEntries(own.map((each) => [each.name, each.value])),
    partitions: [...partitions]
      .sort((a, b) => a.partitionIndex - b.partitionIndex)
      .map(({ partitionIndex: partition, leaderId, replicaNodes, isrNodes }) => ({
        partition,
        leader: leaderId < 0 ? null : leaderId,
        replicas: replicaNodes.join(','),
        isr: isrNodes.join(','),
        start: starts.get(partitionName({ topic, partition })) ?? null,
        end: ends.get(partitionName({ topic, partition })) ?? null,
      })),
  };
}

export function createTopics(session: Session, names: readonly string[], flags: CreateTopicFlags): Promise<number> {
  const { cluster, output } = session;
  const { partitions: numPartitions = -1, replicationFactor = -1 } = flags;
  const configs = Object.fromEntries((flags.config ?? []).map(parseConfig));
  const prepare = (name: string) => prepareTopicCreation(cluster, { name, numPartitions, replicationFactor, configs });
  return runChange(session, flags, {
    prepare: () => prepareEach(names, prepare, flags.ifNotExists ? 'TOPIC_ALREADY_EXISTS' : undefined),
    isHarmless: true,
    done: null,
    report({ outcomes }, isApplied) {
      const rows = outcomes.map(({ name: topic, value, error }) => {
        if (value === undefined && error === null) output.line(`${topic} already exists`);
        if (value !== undefined && isApplied) output.line(`${topic} created: ${value.size}`);
        return { topic, created: isApplied && value !== undefined, ...value?.counts, error: error?.error };
      });
      if (names.length > 1 || rows[0]!.error === undefined) output.json(names.length > 1 ? rows : rows[0]);
      throwFailures(outcomes);
    },
  });
}

export async function alterTopics(
  session: Session,
  topics: readonly string[],
  flags: AlterTopicFlags,
): Promise<number> {
  const { cluster } = session;
  const { partitions, replicationFactor, config = [], unset = [] } = flags;
  if (partitions === undefined && replicationFactor === undefined && config.length + unset.length === 0) {
    throw new UsageError('nothing to change: specify --partitions, --replication-factor, --config or --unset');
  }
  if (replicationFactor === 0) throw new UsageError('--replication-factor must be at least 1');
  const configs = Object.fromEntries([...unset.map((key) => [key, null]), ...config.map(parseConfig)]);
  const request = { topics, partitions, replicationFactor, configs, bytesPerSecond: rateOf(flags) };
  return runChange(session, flags, {
    prepare: async () => prepareTopicChanges(cluster, request, await protectedTopics(cluster, flags)),
    isLong: true,
  });
}

export async function deleteTopics(
  session: Session,
  names: readonly string[],
  flags: ChangeFlags & ForceFlag & { ifExists?: boolean },
): Promise<number> {
  const { cluster, output } = session;
  const systemTopics = await protectedTopics(cluster, flags);
  for (const name of names) systemTopics?.refuse(name, 'deleting it');
  // A script that lacks --yes fails even while there is nothing to delete, so that the mistake shows at once.
  const confirms = `the deletion of ${names.join(', ')}`;
  if (!flags.yes && !flags.dryRun) requireTerminal(session, confirms);

  return runChange(session, flags, {
    prepare: () => ({
      preview: prepareEach(names, (name) => prepareTopicDeletion(cluster, name)).preview,
      apply: async () => ({ outcomes: await deleteTopicsAtOnce(cluster, names, flags.force) }),
    }),
    confirms,
    done: null,
    report({ outcomes }, isApplied) {
      const isExcused = ({ error }: Outcome) => error instanceof MissingTopicError && flags.ifExists === true;
      const rows = outcomes.map((each) => ({
        topic: each.name,
        deleted: isApplied && each.error === null,
        error: isExcused(each) ? null : (each.error?.error ?? null),
      }));
      output.json(rows);
      for (const { topic, deleted } of rows) if (deleted) output.line(`${topic} deleted`);
      for (const { name } of outcomes.filter(isExcused)) output.line(`${name} does not exist`);
      throwFailures(outcomes.filter((each) => !isExcused(each)));
    },
  });
}

export async function emptyTopic(
  session: Session,
  text: string,
  flags: ChangeFlags & ForceFlag & { before?: string },
): Promise<number> {
  const { cluster, output } = session;
  const before = flags.before === undefined ? undefined : parseOffset(flags.before);
  const request = { ...parseTopicSelection(text), before };
  (await protectedTopics(cluster, flags))?.refuse(request.topic, 'deleting its records');
  const confirms = `the deletion of records from ${text}`;
  if (!flags.yes && !flags.dryRun) requireTerminal(session, confirms);

  return runChange(session, flags, {
    prepare: (pins) => prepareRecordDeletion(cluster, request, pins),
    confirms,
    done: null,
    report({ partitions }) {
      output.table(partitions.map(deletionRow), ['topic', 'partition', 'outcome', 'start']);
      for (const each of partitions) if ('failure' in each) throw each.failure;
    },
  });
}

function deletionRow(result: TopicPartition & ({ before: number } | RecordDeletion)): Row {
  const { topic, partition } = result;
  if ('before' in result) return { topic, partition, outcome: 'planned', start: result.before };
  if ('earliest' in result) return { topic, partition, outcome: 'deleted', start: result.earliest };
  return { topic, partition, outcome: mayHaveDeleted(result.failure) ? 'unknown' : 'rejected', start: null };
}

function isUnderReplicated({ replicaNodes, isrNodes }: TopicMetadata['partitions'][number]): boolean {
  return isrNodes.length < replicaNodes.length;
}
