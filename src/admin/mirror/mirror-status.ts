/** The state and lag of all mirrors, assembled from the topic configs and the brokers' reports. */

import type { Advice } from '../../../protocol/samsa/advice.ts';
import type { Finding, MirrorReport } from '../../../protocol/samsa/broker-reports.ts';
import { RESTORE_MIRROR } from '../../../protocol/samsa/mirror.ts';
import type { Cluster } from '../../client/cluster.ts';
import { describeConfigs } from '../../client/resources/configs.ts';
import { sumOf } from '../../client/resources/log-dirs.ts';
import { fromBrokers, readReport } from '../../client/samsa/reports.ts';
import { type MirrorField, mirrorFields, PROMOTION_EXPIRY_MS } from '../../common/config/mirror-keys.ts';
import { suggest } from '../../common/text/advice.ts';
import { count, shellCommand } from '../../common/text/wording.ts';
import { ALL_BROKERS } from '../excluded-brokers.ts';
import { gapsOf, listMirrorTopics, type MirrorTopic } from './mirror-topics.ts';

export const UNFINISHED_RESTORE_ADVICE = 'Run the same samsa restore command again to finish it, or delete its topics';

export interface MirrorTopicStatus {
  readonly topic: string;
  readonly partitions: number;
  readonly state: 'mirroring' | 'paused' | 'stopping' | 'failed';
  /**
   * The mirror's lag: how many of the source's offsets have not yet been copied to this cluster and committed. Null if
   * the lag is unknown.
   */
  readonly lag: number | null;
  /** The reason why mirroring of this topic has failed or is making no progress. Null if there is no problem. */
  readonly problem: string | null;
  /** Describes the records that the source deleted before they were copied. Null if there are none. */
  readonly missed: string | null;
}

export interface MirrorStatus {
  readonly name: string;
  /** The bootstrap servers. Null for a paused mirror, and for the topics of an unfinished restore. */
  readonly source: string | null;
  /**
   * In the `promoting` state, a promotion is waiting for the mirror to catch up. In the `stopping` state, the promotion
   * can no longer be cancelled.
   */
  readonly state: 'mirroring' | 'paused' | 'promoting' | 'stopping';
  /** The lag of all topics. Null if it is unknown, or while there are `problems`. */
  readonly lag: number | null;
  readonly topics: readonly MirrorTopicStatus[];
  /** The problems that prevent topics, configs, group offsets, ACLs or schemas from being copied. */
  readonly problems: readonly string[];
  /** Messages that explain what is not being copied, either by design or because a permission is missing. */
  readonly notes: readonly string[];
  /** Describes the condition that a pending promotion is waiting for, if any. */
  readonly waitingFor: string | null;
}

/** Returns which config fields are set for each mirror. The brokers never reveal the values of these fields. */
export async function readMirrorFields(cluster: Cluster): Promise<Map<string, ReadonlyMap<MirrorField, unknown>>> {
  const configs = await cluster.retrying(() => describeConfigs(cluster, ALL_BROKERS));
  return mirrorFields(configs.map(({ name, value }) => [name, value]));
}

/**
 * Returns the status of every mirror, sorted by name. Requires DESCRIBE_CONFIGS permission on the cluster and on the
 * topics.
 */
export async function describeMirrors(
  cluster: Cluster,
  timeoutMs: number,
  brokers?: Iterable<number>,
): Promise<MirrorStatus[]> {
  const fields = await readMirrorFields(cluster);
  const topics = await listMirrorTopics(cluster);
  const running = [...fields].flatMap(([name, own]) => (own.has('definition') ? [name] : []));
  const names = [...new Set([...running, ...topics.map(({ mirror }) => mirror)])].sort();
  if (names.length === 0) return [];
  const responses = await fromBrokers(cluster, { timeoutMs, brokers }, (id) => readReport(cluster, id, 'mirrors'));
  const reports = responses.flatMap(({ report }) => report ?? []);
  return names.map((name) =>
    statusOf(
      name,
      fields.get(name),
      topics.filter(({ mirror }) => mirror === name),
      reports.filter((report) => report.name === name && report.summary === undefined),
    ),
  );
}

/** Returns the summary of a finished promotion, or undefined if the broker that has it cannot be reached. */
export async function readPromotionSummary(cluster: Cluster, name: string, timeoutMs: number) {
  const responses = await fromBrokers(cluster, { timeoutMs }, (id) => readReport(cluster, id, 'mirrors'));
  return responses.flatMap(({ report }) => report ?? []).find((each) => each.name === name && each.summary)?.summary;
}

function statusOf(
  name: string,
  fields: ReadonlyMap<MirrorField, unknown> | undefined,
  topics: readonly MirrorTopic[],
  reports: readonly MirrorReport[],
): MirrorStatus {
  const isRunning = fields?.has('definition') === true;
  const active = topics.filter(({ error, isStopping }) => error === null && !isStopping);
  // The reports are incomplete if a partition has no leader, or if its leader has not responded.
  const isComplete =
    isRunning &&
    sumOf(reports.map(({ partitions }) => partitions)) === sumOf(active.map(({ partitions }) => partitions));

  const reported = Map.groupBy(
    reports.flatMap((report) => report.topics),
    ({ topic }) => topic,
  );
  const topicStatuses = topics.map((stored): MirrorTopicStatus => {
    const { name: topic, partitions, error, isStopping } = stored;
    const state = isStopping ? 'stopping' : error !== null ? 'failed' : isRunning ? 'mirroring' : 'paused';
    const shares = reported.get(topic) ?? [];
    const isKnown = state === 'mirroring' && isComplete;
    const problem = error ?? shares.find((each) => each.problem !== null)?.problem ?? null;
    const lag = isKnown ? sumOf(shares.map((each) => each.lag)) : null;
    return { topic, partitions, state, lag, problem, missed: gapsOf(stored) };
  });

  const sync = reports.find((report) => report.sync !== null)?.sync;
  // While a sync fails, the source may have topics, offsets and ACLs that the lag of the known partitions omits.
  const isSynced = sync?.problems.length === 0;
  const promotion = (['stopping', 'promoting'] as const).find((field) => fields?.has(field));
  return {
    name,
    source: reports.find((report) => report.source !== '')?.source ?? null,
    state: isRunning ? (promotion ?? 'mirroring') : 'paused',
    lag: isComplete && isSynced && active.length === topics.length ? sumOf(reports.map(({ lag }) => lag)) : null,
    topics: topicStatuses,
    problems: [...reports.flatMap(({ problem }) => problem ?? []), ...(sync?.problems ?? [])],
    notes: sync?.notes ?? [],
    waitingFor: sync?.waitingFor ?? null,
  };
}

/** The mirrors' findings for `samsa cluster` and the console. Empty if the user may not describe configs. */
export async function mirrorFindings(
  cluster: Cluster,
  brokers: Iterable<number>,
  timeoutMs: number,
): Promise<Finding[]> {
  const mirrors = await describeMirrors(cluster, timeoutMs, brokers).catch(() => []);
  return mirrors.flatMap((mirror) => [copyFinding(mirror), ...promotionFindings(mirror)]);
}

function seeStatus(name: string, advice: string): Advice {
  return { advice, commands: [suggest('See its status', shellCommand`samsa mirror status ${name}`)] };
}

function promotionFindings({ name, state, waitingFor }: MirrorStatus): Finding[] {
  if (state === 'stopping') {
    const text = `mirror ${name} is being promoted, which can no longer be cancelled`;
    return [{ status: 'warning', text, ...seeStatus(name, 'Wait for the promotion to finish.') }];
  }
  if (state !== 'promoting') return [];
  return [
    {
      status: 'warning',
      text: `a promotion of mirror ${name} is waiting for ${waitingFor ?? 'the mirror to catch up'}`,
      advice: `To cancel it, stop the command that is promoting the mirror. If that command was killed, its request expires after ${PROMOTION_EXPIRY_MS / 1000} seconds.`,
    },
  ];
}

function copyFinding({ name, source, state, lag, topics, problems }: MirrorStatus): Finding {
  if (name === RESTORE_MIRROR) {
    return {
      status: 'warning',
      text: `a restore of ${count(topics.length, 'topic')} is running or was interrupted; clients cannot use them yet`,
      advice: 'Run the same restore command again to finish it, or delete its topics.',
      topics: topics.map(({ topic }) => topic),
    };
  }

  const advice = seeStatus(name, "The mirror's status lists each problem and the topics that it affects.");
  const failed = topics.filter((each) => each.state === 'failed');
  if (failed.length > 0) {
    const text = `mirror ${name} has stopped copying ${count(failed.length, 'topic')}: ${failed[0]!.problem}`;
    return { status: 'problem', text, ...advice, topics: failed.map(({ topic }) => topic) };
  }

  if (state === 'paused') {
    return {
      status: 'warning',
      text: `mirror ${name} is not running, and has ${count(topics.length, 'read-only topic')}`,
      advice: 'Start it again, or promote it.',
      commands: [suggest('Make the topics writable', shellCommand`samsa mirror promote ${name} --force`)],
    };
  }

  const [problem] = [...problems, ...topics.flatMap((each) => each.problem ?? [])];
  if (problem !== undefined) return { status: 'warning', text: `mirror ${name} is stalled: ${problem}`, ...advice };
  const [missed] = topics.flatMap((each) => each.missed ?? []);
  if (missed !== undefined) return { status: 'warning', text: `mirror ${name} is incomplete: ${missed}`, ...advice };

  const behind = lag === null ? 'the lag is not known yet' : `the lag is ${count(lag, 'record')}`;
  const from = source === null ? '' : ` from ${source}`;
  return { status: 'ok', text: `mirror ${name} is copying ${count(topics.length, 'topic')}${from}; ${behind}` };
}
