/** `samsa topic`: lists, describes, creates, alters and deletes topics. */
import { ConfigResourceType, EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { CREATE_TOPICS } from '../../../protocol/schema/19-create-topics.ts';
import { DELETE_TOPICS } from '../../../protocol/schema/20-delete-topics.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { planOfTopicChanges } from '../../admin/plans/cluster-plans.ts';
import { planTopicDeletions } from '../../admin/plans/topic-plans.ts';
import { type TopicTiers, topicTiers } from '../../admin/tiers.ts';
import {
  changeTopics,
  planTopicChanges,
  refuseSystemTopicChanges,
  type TopicChange,
} from '../../admin/topic-changes.ts';
import type { TopicMetadata } from '../../client/cluster.ts';
import { hasUnknownOutcome } from '../../client/connection/unknown-outcome.ts';
import { listOffsets } from '../../client/consume/offsets.ts';
import { throwIfFailed, throwIfTopicFailed, topicErrorOf } from '../../client/errors.ts';
import { withRetriesDeleted } from '../../client/groups/groups.ts';
import { leadersBytes, sumOf } from '../../client/resources/log-dirs.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { roughly } from '../../common/config/units.ts';
import { count } from '../../common/text/wording.ts';
import { ExitCode } from '../exit-code.ts';
import { parseConfig, UsageError } from './arguments.ts';
import { type MoveFlags, rateOf, runInterruptible, showEvent } from './cluster/balance.ts';
import { showTransfers } from './cluster/reassignments.ts';
import { configEntries } from './configs.ts';
import { isPlanConfirmed, showConsequences } from './confirm.ts';
import { byText, type Output } from './output.ts';
import type { Session } from './session.ts';
import { type ForceFlag, systemTopicsOf } from './system-topics.ts';

/** The last DeleteTopics version that identifies topics only by name. */
const DELETE_TOPICS_VERSION = 5;
/** If a broker does not respond within this time, `topic list` omits the sizes. */
const SIZES_TIMEOUT_MS = 10_000;

export interface CreateTopicFlags {
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly config?: readonly string[];
  readonly ifNotExists?: boolean;
  readonly validateOnly?: boolean;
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
    const configs = await configEntries(cluster, { type: ConfigResourceType.TOPIC, name: topic.name ?? '' });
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
  configs: readonly { readonly name: string; readonly value: string | null; readonly isSet: boolean }[],
) {
  const topic = name ?? '';
  return {
    topic,
    topicId,
    configs: Object.fromEntries(configs.filter(({ isSet }) => isSet).map((each) => [each.name, each.value])),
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

export async function createTopic({ cluster, output }: Session, name: string, flags: CreateTopicFlags): Promise<void> {
  const { partitions = -1, replicationFactor = -1, validateOnly = false } = flags;
  const configs = (flags.config ?? []).map(parseConfig).map(([key, value]) => ({ name: key, value }));
  const topic = { name, numPartitions: partitions, replicationFactor, configs };
  const body = { timeoutMs: cluster.config.requestTimeoutMs, validateOnly, topics: [topic] };
  const response = await cluster.retrying(async () => {
    const { topics } = await (await cluster.any()).send(CREATE_TOPICS, body);
    const [created] = topics;
    if (created?.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS && flags.ifNotExists === true) return null;
    throwIfFailed(created!, `topic ${name}`);
    return created!;
  });
  output.json(
    response === null ? { topic: name, created: false } : { topic: name, created: !validateOnly, ...sizes(response) },
  );
  if (response === null) output.line(`${name} already exists`);
  else output.line(`${name} ${validateOnly ? 'can be created' : 'created'}: ${countText(sizes(response))}`);
}

function sizes({ numPartitions, replicationFactor }: { numPartitions: number; replicationFactor: number }) {
  return { partitions: numPartitions, replicationFactor };
}

function countText({ partitions, replicationFactor }: ReturnType<typeof sizes>): string {
  // Brokers older than 2.4 do not return the partition count.
  if (partitions < 0) return "with the cluster's default number of partitions";
  return `${count(partitions, 'partition')}, replication factor ${replicationFactor}`;
}

export async function alterTopics(
  session: Session,
  topics: readonly string[],
  flags: AlterTopicFlags,
): Promise<number> {
  const { cluster, output } = session;
  const { partitions, replicationFactor, config = [], unset = [], dryRun = false } = flags;
  if (partitions === undefined && replicationFactor === undefined && config.length + unset.length === 0) {
    throw new UsageError('nothing to change: specify --partitions, --replication-factor, --config or --unset');
  }
  if (replicationFactor === 0) throw new UsageError('--replication-factor must be at least 1');
  const bytesPerSecond = rateOf(flags);
  const configs = Object.fromEntries([...unset.map((key) => [key, null]), ...config.map(parseConfig)]);
  const request = { topics, partitions, replicationFactor, configs };
  const plan = await planTopicChanges(cluster, request);
  if (flags.force !== true) refuseSystemTopicChanges(plan, await systemTopicsOf(cluster));
  for (const change of plan.topics) output.line(`${change.topic}: ${changeText(change)}`);
  if (dryRun) showTransfers(session, plan.moves);
  if (dryRun) showConsequences(session, planOfTopicChanges(plan));
  return runInterruptible(session, async (signal) => {
    if (!dryRun) await changeTopics(cluster, request, plan, { bytesPerSecond, signal, onEvent: showEvent(session) });
    output.json({ topics: plan.topics, moves: plan.moves, changed: !dryRun });
    output.line(dryRun ? 'nothing was changed (--dry-run)' : 'done');
  });
}

function changeText({ partitions, replicationFactor, configs }: TopicChange): string {
  const changes = [
    ...(partitions === null ? [] : [{ name: 'partitions', ...partitions }]),
    ...(replicationFactor === null ? [] : [{ name: 'replicas', ...replicationFactor }]),
    ...configs,
  ];
  const texts = changes.map(({ name, from, to }) => `${name} ${from ?? 'default'} → ${to ?? 'default'}`);
  return texts.join(', ') || 'no change';
}

export async function deleteTopics(
  session: Session,
  names: readonly string[],
  flags: ForceFlag & { ifExists?: boolean; yes?: boolean; dryRun?: boolean },
): Promise<number> {
  const { cluster, output } = session;
  const { dryRun = false } = flags;
  if (flags.force !== true) {
    const systemTopics = await systemTopicsOf(cluster);
    for (const name of names) systemTopics.refuse(name, 'deleting it');
  }

  const action = `the deletion of ${names.join(', ')}`;
  const planner = () => planTopicDeletions(cluster, names);
  if (dryRun) showConsequences(session, await planner());
  else if (flags.yes !== true && !(await isPlanConfirmed(session, action, planner))) return ExitCode.FAILED;

  const body = { topicNames: [...names], timeoutMs: cluster.config.requestTimeoutMs, isForced: flags.force === true };
  const deletion = async () =>
    (await (await cluster.any()).send(DELETE_TOPICS, body, { maxVersion: DELETE_TOPICS_VERSION })).responses;
  const responses = dryRun ? (await cluster.metadata(names)).topics : await withRetriesDeleted(cluster, deletion);
  const outcomes = responses.map((response) => {
    const isMissing = response.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    const error = isMissing && flags.ifExists === true ? null : topicErrorOf(response);
    return { topic: response.name ?? '', isMissing, deleted: !dryRun && response.errorCode === ErrorCode.NONE, error };
  });

  output.json(outcomes.map(({ topic, deleted, error }) => ({ topic, deleted, error: error?.error ?? null })));
  for (const { topic, isMissing, error } of outcomes) {
    if (error === null) {
      output.line(`${topic} ${isMissing ? 'does not exist' : dryRun ? 'would be deleted' : 'deleted'}`);
    }
  }

  const failed = outcomes.filter(({ error }) => error !== null);
  if (failed.length === 1 && failed[0]!.isMissing) throw failed[0]!.error;
  if (failed.length > 0) {
    const sentences = failed.map(
      ({ topic, error }) => `${topic}${hasUnknownOutcome(error) ? '' : ' was not deleted'}: ${error!.message}`,
    );
    throw new KafkaError(failed[0]!.error!.error, sentences.join('; '));
  }
  return ExitCode.OK;
}

function isUnderReplicated({ replicaNodes, isrNodes }: TopicMetadata['partitions'][number]): boolean {
  return isrNodes.length < replicaNodes.length;
}
