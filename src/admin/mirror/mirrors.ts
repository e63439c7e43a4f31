/**
 * Starts, stops and promotes mirrors. The brokers do the work, so the caller has to keep running only while a promotion
 * waits for the mirror to catch up (ADR 0094).
 */

import { KafkaError } from '../../../protocol/errors.ts';
import type { PromotionSummary } from '../../../protocol/samsa/broker-reports.ts';
import { RESTORE_MIRROR } from '../../../protocol/samsa/mirror.ts';
import type { Cluster } from '../../client/cluster.ts';
import { requestError } from '../../client/errors.ts';
import { describeBroker } from '../../client/samsa/reports.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { sleep } from '../../common/async/sleep.ts';
import { MIRROR_NAME } from '../../common/config/mirror-keys.ts';
import { SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';
import { randomUuid } from '../../common/platform/random.ts';
import { shellCommand, someOf } from '../../common/text/wording.ts';
import { type CopyOutcome, CopySummary } from '../copy/copy-summary.ts';
import { topicsOfLocalQueues, topicsWithJobs } from '../copy/group-configs.ts';
import { readGroups } from '../copy/groups.ts';
import { hiddenDataTopics } from '../copy/hidden-topics.ts';
import { describePinned, pinnedConfigs, readTopicDefaults } from '../copy/topic-configs.ts';
import { readTopics, type TopicDefinition, valuesOf } from '../copy/topics.ts';
import {
  checkUnprivileged,
  type MirrorDefinition,
  NO_PROMOTION_REQUEST,
  neverMirrored,
  removeMirror,
  selectsTopic,
  setMirrorFields,
  sourceConfig,
} from './definition.ts';
import { delayedMessageWarnings } from './delayed-messages.ts';
import { deleteLedger } from './ledger.ts';
import {
  describeMirrors,
  type MirrorStatus,
  readMirrorFields,
  readPromotionSummary,
  UNFINISHED_RESTORE_ADVICE,
} from './mirror-status.ts';
import {
  adaptConfigs,
  checkMirrorSupport,
  createMirrorTopic,
  listMirrorTopics,
  promoteTopics,
} from './mirror-topics.ts';
import { SchemaSync } from './schema-sync.ts';

export const REPORT_TIMEOUT_MS = 5_000;
const POLL_MS = 250;
const HEARTBEAT_MS = 3_000;
const PARALLEL_CHECKS = 8;
const FORCED =
  'the promotion was forced, so pending delayed messages and retries, and the latest records and group offsets, are not copied';

export interface StartOptions {
  /**
   * A client for the source cluster, used to validate the mirror definition. Omit it if only the brokers can reach the
   * source.
   */
  readonly source?: Cluster | undefined;
  readonly dryRun?: boolean | undefined;
}

export interface StartResult extends CopyOutcome {
  /** The topics that the mirror selects at present. Null if the source was not checked. */
  readonly topics: readonly TopicDefinition[] | null;
}

/**
 * Creates a mirror, or resumes a stopped one. Rejects if a selected topic exists in the destination, unless this mirror
 * has created it.
 */
export async function startMirror(
  cluster: Cluster,
  name: string,
  definition: MirrorDefinition,
  { source, dryRun = false }: StartOptions = {},
): Promise<StartResult> {
  if (!MIRROR_NAME.test(name)) {
    throw new KafkaError('INVALID_REQUEST', `invalid mirror name '${name}': use up to 64 letters, digits, - and _`);
  }
  if (name === RESTORE_MIRROR) {
    throw new KafkaError('INVALID_REQUEST', `the mirror name ${name} is reserved for samsa restore; choose another`);
  }

  const config = sourceConfig(definition);
  await checkMirrorSupport(cluster);
  if ((await readMirrorFields(cluster)).get(name)?.has('definition') === true) {
    const advice = `To change it, run \`${shellCommand`samsa mirror stop ${name}`}\` and start it again`;
    throw new KafkaError('INVALID_REQUEST', `mirror ${name} is already running. ${advice}`);
  }

  const { hasConfigDir, hasAuthorizer } = await readBrokerPolicy(cluster);
  if (!hasConfigDir && !hasAuthorizer) checkUnprivileged(config);
  // If the brokers have `samsa.mirror.config.dir` set, they use their own credentials for the source. The given
  // credentials are then used only to check the source, and are not stored.
  const { 'bootstrap.servers': servers = '', ...credentials } = definition.properties;
  const stored = hasConfigDir ? { ...definition, properties: { 'bootstrap.servers': servers } } : definition;

  const canCheck = source !== undefined && !(hasConfigDir && Object.keys(credentials).length === 0);
  const summary = new CopySummary();
  const topics = canCheck ? await checkSource(cluster, name, definition, source, summary) : null;

  if (canCheck && definition.topics.length === 0) await checkSeesEverything(source, definition, summary);

  const selects = selectsTopic(definition);
  const kept = (topics ?? []).map((topic) => topic.name).filter((topic) => !selects(topic));
  if (kept.length > 0) {
    summary.warn(
      `the mirror keeps copying ${someOf(kept)}, which it no longer selects; to drop a topic, delete it here`,
    );
  }

  for (const topic of topics ?? []) {
    adaptConfigs(topic.name, new Map(Object.entries(topic.configs))).changes.forEach(summary.omit);
  }
  if (canCheck) {
    (await plannedPins(cluster, source, topics ?? [])).forEach(summary.warn);
    (await delayedMessageWarnings(source, cluster, topics?.map((topic) => topic.name) ?? [])).forEach(summary.warn);
  }
  neverMirrored(definition).forEach(summary.note);

  // `coordinatorToken` expects the ID at the end.
  const text = JSON.stringify({ ...stored, id: randomUuid(cluster.ports.random) });
  const fields = { definition: text, ...NO_PROMOTION_REQUEST, stopping: null };
  await setMirrorFields(cluster, name, fields, { validateOnly: dryRun });
  return { topics, ...summary.result };
}

/** Describes the inherited values that the mirror's topics will store. */
async function plannedPins(cluster: Cluster, source: Cluster, topics: readonly TopicDefinition[]): Promise<string[]> {
  const defaults = await readTopicDefaults(cluster);
  const affected = topics.filter((topic) => pinnedConfigs(topic, defaults).size > 0);
  if (affected.length === 0) return [];

  // The mirror's status reports the groups that cannot be read.
  const { groupConfigs, offsets } = await readGroups(source, new Set(topics.map(({ name }) => name)), () => {});
  const queueTopics = topicsWithJobs(groupConfigs, offsets);
  return describePinned(affected.map((each) => [each.name, pinnedConfigs(each, defaults, queueTopics.has(each.name))]));
}

/**
 * Reads the broker settings that restrict mirrors. The brokers enforce them anyway; reading them here lets the command
 * fail early and avoid storing credentials that would not be used.
 */
function readBrokerPolicy(cluster: Cluster): Promise<{ hasConfigDir: boolean; hasAuthorizer: boolean }> {
  return cluster.retrying(async () => {
    const configDir = 'samsa.mirror.config.dir';
    const authorizer = 'authorizer.class.name';
    const policy = { hasConfigDir: false, hasAuthorizer: true };
    for (const { nodeId } of (await cluster.metadata([])).brokers) {
      const values = valuesOf(await describeBroker(cluster, nodeId, [configDir, authorizer]));
      policy.hasConfigDir ||= Boolean(values[configDir]);
      policy.hasAuthorizer &&= Boolean(values[authorizer]);
    }
    return policy;
  });
}

async function checkSource(
  cluster: Cluster,
  name: string,
  definition: MirrorDefinition,
  source: Cluster,
  summary: CopySummary,
) {
  const local = await cluster.retrying(() => cluster.metadata(null));
  const own = (await listMirrorTopics(cluster)).filter(({ mirror }) => mirror === name);
  const existing = new Set(own.map((topic) => topic.name));
  const topics = await readTopics(source, selectsTopic(definition, existing));

  const taken = new Set(local.topics.flatMap((topic) => topic.name ?? []));
  for (const topic of own) taken.delete(topic.name);
  const conflicts = topics.map((topic) => topic.name).filter((topic) => taken.has(topic));
  if (conflicts.length > 0) {
    throw new KafkaError(
      'TOPIC_ALREADY_EXISTS',
      `a mirror never overwrites a topic, and this cluster already has ${conflicts.join(', ')}. Delete them, or leave them out with --exclude-topics`,
    );
  }

  const isNew = (topic: TopicDefinition) => !existing.has(topic.name);
  const names = topics.filter(isNew).map((topic) => topic.name);
  // The brokers repeat this check, and the status reports their result, so a user who cannot read the queues may go on.
  const withheld = await topicsOfLocalQueues(cluster, names, [...taken]).catch(() => new Set<string>());
  for (const topic of withheld) summary.omit(`${topic} is not copied, because it would change a queue of this cluster`);

  const copied = topics.filter((topic) => !withheld.has(topic.name));
  await inParallel(copied.filter(isNew), PARALLEL_CHECKS, (topic) => checkCreation(cluster, name, topic));

  if (definition.schemasTopic !== null) {
    // The brokers repeat this check too, so a user who cannot read the registries may also go on.
    const sync = new SchemaSync(source, cluster, definition, SCHEMAS_TOPIC);
    const schemas = await sync.run(existing, { dryRun: true }).catch(() => undefined);
    if (schemas?.skipped !== undefined) throw new KafkaError('INVALID_REQUEST', schemas.skipped);
  }

  return copied;
}

async function checkCreation(
  cluster: Cluster,
  mirror: string,
  { name, partitions, topicId, configs }: TopicDefinition,
) {
  const topic = { name, partitions, mirror, source: topicId, configs: new Map(Object.entries(configs)) };
  await cluster
    .retrying(() => createMirrorTopic(cluster, topic, { validateOnly: true }))
    .catch((cause: unknown) => {
      if (!(cause instanceof KafkaError)) throw cause;
      // The brokers create the topic, so this user needs no permission to do so.
      if (cause.error.endsWith('_AUTHORIZATION_FAILED')) return;
      const advice = 'Change it in the source, or leave it out with --exclude-topics';
      throw new KafkaError(cause.error, `${name} cannot be mirrored: ${cause.message}. ${advice}`, { cause });
    });
}

/** Returns the status of one mirror. Rejects if the mirror does not exist. */
export async function describeMirror(cluster: Cluster, name: string): Promise<MirrorStatus> {
  const all = await describeMirrors(cluster, REPORT_TIMEOUT_MS);
  const found = all.find((mirror) => mirror.name === name);
  if (found !== undefined) return found;
  const others = all.length === 0 ? '' : `, only ${all.map((mirror) => mirror.name).join(', ')}`;
  throw new KafkaError('RESOURCE_NOT_FOUND', `there is no mirror ${name}${others}`);
}

/** Stops copying and deletes the credentials. The topics stay read-only, so the mirror can be started again. */
export async function stopMirror(cluster: Cluster, name: string, { dryRun = false } = {}): Promise<MirrorStatus> {
  const status = await describeMirror(cluster, name);
  await removeMirror(cluster, name, { validateOnly: dryRun });
  return status;
}

export interface PromoteOptions {
  /**
   * If true, promotes the topics with the records copied so far, without contacting the source cluster or waiting to
   * catch up.
   */
  readonly force?: boolean | undefined;
  /**
   * How long the source must have received nothing. By default, it is twice the longest recent pause between writes, and
   * at least 2 seconds. With 0, the promotion waits only for the records that the source has now, and then once more for
   * the records that have arrived in the meantime.
   */
  readonly idleMs?: number | undefined;
  readonly dryRun?: boolean | undefined;
  /** Aborting this signal cancels the promotion, unless the mirror has already caught up. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called with the mirror's status once before anything is changed, and then repeatedly while the promotion waits for
   * the mirror to catch up.
   */
  readonly onProgress?: (status: MirrorStatus) => void;
}

export interface Promotion {
  /** The names of the promoted topics. */
  readonly topics: readonly string[];
  /** Null after a dry run, a forced promotion, or a restart of the broker that had the summary. */
  readonly copied: PromotionSummary['copied'] | null;
  readonly notCopied: readonly string[];
}

/** Waits until the mirror has caught up, makes its topics writable, and removes the mirror. */
export async function promoteMirror(cluster: Cluster, name: string, options: PromoteOptions = {}): Promise<Promotion> {
  const { force = false, dryRun = false } = options;
  const status = await describeMirror(cluster, name);
  if (name === RESTORE_MIRROR) {
    const reason = 'an unfinished restore cannot be promoted, because it may have only part of a transaction';
    throw new KafkaError('INVALID_REQUEST', `${reason}. ${UNFINISHED_RESTORE_ADVICE}`);
  }

  const topics = new Set(status.topics.map(({ topic }) => topic));
  if (!force) checkCanCatchUp(status);
  options.onProgress?.(status);
  if (status.state !== 'paused' || dryRun) {
    const fields = force ? { stopping: 'true' } : promotionRequest(cluster, options);
    await setMirrorFields(cluster, name, fields, { validateOnly: dryRun });
  }

  const known = [
    ...(force ? [FORCED, ...shortfalls(status)] : []),
    ...status.notes,
    ...status.topics.flatMap(({ missed }) => missed ?? []),
  ];
  if (dryRun) return { topics: [...topics], copied: null, notCopied: [...known, ...neverMirrored()] };

  try {
    await untilRemoved(cluster, name, topics, options);
  } finally {
    // After a failure, this cancels the request without waiting for it to expire. After a promotion, it removes a
    // heartbeat that arrived when the mirror was already gone.
    if (!force) await setMirrorFields(cluster, name, NO_PROMOTION_REQUEST);
  }

  // The brokers do no work for a stopped mirror, so in a forced promotion this client promotes the topics itself.
  if (force) {
    // Delete the ledger while the mirror still has topics, because a rerun could not find the mirror without them.
    await promoteTopics(cluster, [...topics], () => deleteLedger(cluster, name));
  } else {
    await checkPromoted(cluster, name, [...topics]);
    const summary = await readPromotionSummary(cluster, name, REPORT_TIMEOUT_MS);
    if (summary !== undefined) return { topics: [...topics].sort(), ...summary };
    known.push('the final summary is unavailable; see the log of the broker that coordinated the mirror');
  }
  return { topics: [...topics].sort(), copied: null, notCopied: [...known, ...neverMirrored()] };
}

/** Rejects if ACLs are known to hide topics from a mirror of the whole source. */
async function checkSeesEverything(
  source: Cluster,
  definition: MirrorDefinition,
  { warn }: CopySummary,
): Promise<void> {
  const found = await hiddenDataTopics(source, definition.schemasTopic).catch(requestError);
  // Hosted services often do not let a client describe their cluster.
  if (!Array.isArray(found)) return warn(`cannot check whether ACLs hide topics from the mirror: ${found.message}`);

  const hidden = found.filter(selectsTopic(definition));
  if (hidden.length === 0) return;
  throw new KafkaError(
    'TOPIC_AUTHORIZATION_FAILED',
    `the mirror's user may not describe ${someOf(hidden)} in the source. Grant it Read and DescribeConfigs on these topics, ` +
      "or add --topics '*' to mirror only what it can see",
  );
}

/** Describes what a mirror is known to lack at present. */
function shortfalls({ topics, problems }: MirrorStatus): string[] {
  const behind = topics.filter(({ lag }) => lag !== 0).map(({ topic, lag }) => `${topic} (${lag ?? 'unknown'})`);
  const failures = topics.flatMap(({ state, problem }) => (state === 'failed' && problem) || []);
  return [
    ...(behind.length > 0 ? [`topics that lagged, with their lag: ${someOf(behind)}`] : []),
    ...failures,
    ...problems,
  ];
}

function promotionRequest({ ports }: Cluster, { idleMs }: PromoteOptions) {
  return { promoting: String(idleMs ?? true), heartbeat: randomUuid(ports.random) };
}

/** Waits for the brokers to finish the promotion, and keeps its request from expiring. */
async function untilRemoved(cluster: Cluster, name: string, topics: Set<string>, options: PromoteOptions) {
  const { clock } = cluster.ports;
  let heartbeatMs = clock.monotonic();
  for (;;) {
    const status = (await describeMirrors(cluster, REPORT_TIMEOUT_MS)).find((mirror) => mirror.name === name);
    for (const { topic } of status?.topics ?? []) topics.add(topic);
    if (status === undefined || status.state === 'paused') return;
    if (options.force !== true) checkCanCatchUp(status);
    options.onProgress?.(status);

    if (options.force !== true && status.state !== 'stopping' && clock.monotonic() - heartbeatMs >= HEARTBEAT_MS) {
      heartbeatMs = clock.monotonic();
      const request = promotionRequest(cluster, options);
      // Repeat the request only if it has expired, as in an outage. Otherwise, two commands with different idle times
      // would keep restarting each other's wait.
      await setMirrorFields(cluster, name, status.state === 'promoting' ? { heartbeat: request.heartbeat } : request);
    }
    await sleep(clock, POLL_MS, options.signal);
  }
}

async function checkPromoted(cluster: Cluster, name: string, topics: readonly string[]): Promise<void> {
  if ((await listMirrorTopics(cluster, topics)).length === 0) return;
  throw new KafkaError('INVALID_REQUEST', `mirror ${name} was stopped before its promotion was complete`);
}

function checkCanCatchUp({ name, state, topics }: MirrorStatus): void {
  if (state === 'stopping') return;
  const failed = topics.find((topic) => topic.state === 'failed');
  const why = state === 'paused' ? 'it is not running' : failed?.problem;
  if (why === undefined) return;
  const advice = 'To promote what has been copied so far, use --force';
  throw new KafkaError('INVALID_REQUEST', `mirror ${name} cannot catch up: ${why}. ${advice}`);
}
