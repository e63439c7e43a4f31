/**
 * Starts, stops and promotes mirrors. The brokers do the work, so the caller does not have to keep running (ADR 0094).
 */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { RESTORE_MIRROR } from '../../../protocol/mirror.ts';
import type { Cluster } from '../../client/cluster.ts';
import { describeConfigs } from '../../client/configs.ts';
import { sleep } from '../../common/async/sleep.ts';
import { MIRROR_NAME } from '../../common/config/mirror-keys.ts';
import { readTopics, type TopicDefinition, valuesOf } from '../copy/topics.ts';
import {
  checkUnprivileged,
  type MirrorDefinition,
  removeMirror,
  selectsTopic,
  setMirrorFields,
  sourceConfig,
} from './definition.ts';
import { delayedMessageWarnings } from './delayed-messages.ts';
import { describeMirrors, type MirrorStatus, readMirrorFields, UNFINISHED_RESTORE_ADVICE } from './mirror-status.ts';
import { checkMirrorSupport, listMirrorTopics, promoteTopics } from './mirror-topics.ts';

export const REPORT_TIMEOUT_MS = 5_000;
const POLL_MS = 250;

export interface StartOptions {
  /**
   * A client for the source cluster, used to validate the mirror definition. Omit it if only the brokers can reach the
   * source.
   */
  readonly source?: Cluster | undefined;
  readonly dryRun?: boolean | undefined;
}

export interface StartResult {
  /** The topics that the mirror selects at present. Null if the source was not checked. */
  readonly topics: readonly TopicDefinition[] | null;
  readonly warnings: readonly string[];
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
    const advice = `To change it, run \`samsa mirror stop ${name}\` and start it again`;
    throw new KafkaError('INVALID_REQUEST', `mirror ${name} is already running. ${advice}`);
  }
  const { hasConfigDir, hasAuthorizer } = await readBrokerPolicy(cluster);
  if (!hasConfigDir && !hasAuthorizer) checkUnprivileged(config);
  // If the brokers have `samsa.mirror.config.dir` set, they use their own credentials for the source. The given
  // credentials are then used only to check the source, and are not stored.
  const { 'bootstrap.servers': servers = '', ...credentials } = definition.properties;
  const stored = hasConfigDir ? { ...definition, properties: { 'bootstrap.servers': servers } } : definition;
  const canCheck = source !== undefined && !(hasConfigDir && Object.keys(credentials).length === 0);
  const topics = canCheck ? await checkSource(cluster, name, definition, source) : null;
  const warnings = canCheck ? await delayedMessageWarnings(source, topics?.map((topic) => topic.name) ?? []) : [];
  const fields = { definition: JSON.stringify(stored), promoting: null, stopping: null };
  await setMirrorFields(cluster, name, fields, { validateOnly: dryRun });
  return { topics, warnings };
}

/**
 * Reads the broker settings that restrict mirrors. The brokers enforce them anyway; reading them here lets the command
 * fail early and avoid storing credentials that would not be used.
 */
function readBrokerPolicy(cluster: Cluster): Promise<{ hasConfigDir: boolean; hasAuthorizer: boolean }> {
  return cluster.retrying(async () => {
    const [configDir, authorizer] = ['samsa.mirror.config.dir', 'authorizer.class.name'];
    const policy = { hasConfigDir: false, hasAuthorizer: true };
    for (const { nodeId } of (await cluster.metadata([])).brokers) {
      const broker = { type: ConfigResourceType.BROKER, name: String(nodeId) };
      const values = valuesOf(await describeConfigs(cluster, broker, { keys: [configDir, authorizer] }));
      policy.hasConfigDir ||= Boolean(values[configDir]);
      policy.hasAuthorizer &&= Boolean(values[authorizer]);
    }
    return policy;
  });
}

async function checkSource(cluster: Cluster, name: string, definition: MirrorDefinition, source: Cluster) {
  const local = await cluster.retrying(() => cluster.metadata(null));
  const topics = await readTopics(source, selectsTopic(definition));
  const own = (await listMirrorTopics(cluster)).filter(({ mirror }) => mirror === name);
  const taken = new Set(local.topics.map((topic) => topic.name));
  for (const topic of own) taken.delete(topic.name);
  const conflicts = topics.map((topic) => topic.name).filter((topic) => taken.has(topic));
  if (conflicts.length === 0) return topics;
  throw new KafkaError(
    'TOPIC_ALREADY_EXISTS',
    `a mirror never overwrites a topic, and this cluster already has ${conflicts.join(', ')}. Delete them, or leave them out with --exclude-topics`,
  );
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
  readonly dryRun?: boolean | undefined;
  /** Aborting this signal cancels the promotion, unless the mirror has already caught up. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called with the mirror's status once before anything is changed, and then repeatedly while the promotion waits for
   * the mirror to catch up.
   */
  readonly onProgress?: (status: MirrorStatus) => void;
}

/**
 * Waits until the mirror has caught up, makes its topics writable, and removes the mirror. Returns the names of the
 * promoted topics.
 */
export async function promoteMirror(cluster: Cluster, name: string, options: PromoteOptions = {}): Promise<string[]> {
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
    await setMirrorFields(cluster, name, { [force ? 'stopping' : 'promoting']: 'true' }, { validateOnly: dryRun });
  }
  if (dryRun) return [...topics];
  try {
    await untilRemoved(cluster, name, topics, options);
  } catch (failure) {
    // Cancel the promotion request. If it stayed in place, the topics could be promoted unexpectedly the next time the
    // source is idle and the mirror catches up.
    await setMirrorFields(cluster, name, { promoting: null });
    throw failure;
  }
  // The brokers do no work for a stopped mirror, so in a forced promotion this client promotes the topics itself.
  if (force) await promoteTopics(cluster, [...topics]);
  else await checkPromoted(cluster, name, [...topics]);
  return [...topics].sort();
}

async function untilRemoved(cluster: Cluster, name: string, topics: Set<string>, options: PromoteOptions) {
  for (;;) {
    const status = (await describeMirrors(cluster, REPORT_TIMEOUT_MS)).find((mirror) => mirror.name === name);
    for (const { topic } of status?.topics ?? []) topics.add(topic);
    if (status === undefined || status.state === 'paused') return;
    if (options.force !== true) checkCanCatchUp(status);
    options.onProgress?.(status);
    await sleep(cluster.ports.clock, POLL_MS, options.signal);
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
