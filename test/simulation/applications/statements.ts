/** Reads everything that the brokers say about a group, through the functions that the interfaces use. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { ApplicationFinding } from '../../../protocol/samsa/diagnostics.ts';
import { isError } from '../../../src/client/errors.ts';
import { findGroup } from '../../../src/client/groups/groups.ts';
import { outlookOf } from '../../../src/client/groups/outlook.ts';
import { type GroupProgress, progressOf } from '../../../src/client/groups/progress.ts';
import { applicationFindings } from '../../../src/client/samsa/diagnostics.ts';
import { checkCaughtUp } from '../../../src/embedded/caught-up.ts';
import type { Application } from './application.ts';

export interface Statements {
  readonly state: string;
  readonly progress: GroupProgress;
  readonly outlook: string | null;
  readonly findings: readonly ApplicationFinding[];
  /** Why `waitForConsumerGroup` goes on waiting. Null if it succeeds. */
  readonly waitFailure: string | null;
  /** The metric of the lag, by partition name. */
  readonly exportedLags: ReadonlyMap<string, number>;
  /** The topics in which the shipped alert's conditions hold, other than that the age keeps growing. */
  readonly alerting: readonly string[];
}

// Relative to the repository's root, where all tests run. The simulations' bundle has another `import.meta.url`.
const RULES = parse(readFileSync('deploy/chart/alerts.yaml', 'utf8')).groups[0].rules;
const { expr } = RULES.find(({ alert }: { alert: string }) => alert === 'SamsaConsumerBehind');
const [, AGE_METRIC, seconds, USE_METRIC] = /\((\w+)\{.*?\}\) > (\d+).*max_over_time\((\w+)/s.exec(expr)!;
export const ALERT_AGE_MS = 1000 * Number(seconds);

/** Returns undefined if the group does not exist. */
export async function readStatements(app: Application): Promise<Statements | undefined> {
  const { client, groupId, world } = app;
  const group = await findGroup(client, groupId).catch((failure) => {
    if (!isError(failure, 'GROUP_ID_NOT_FOUND')) throw failure;
  });
  if (group === undefined) return undefined;
  const progress = await progressOf(client, group);
  const findings = (await applicationFindings(client)).filter((each) => each.groupId === groupId);

  const { broker } = world.nodes.find(({ id }) => id === group.coordinator)!;
  const local = broker.localClient({ clientId: 'samsa-embedded' });
  const waitFailure = await checkCaughtUp(local, world.time, groupId).then(() => null, String);
  await local.close();

  const families = await broker.metrics();
  const samplesOf = (metric: string | undefined) => [...(families.find(({ name }) => name === metric)?.samples ?? [])];
  const exportedLags = new Map(
    samplesOf('kafka_consumergroup_lag').map(({ labels, value }) => [`${labels?.topic}-${labels?.partition}`, value]),
  );
  const isInUse = samplesOf(USE_METRIC).some(({ value }) => value > 0);
  const old = samplesOf(AGE_METRIC).filter(({ value }) => isInUse && 1000 * value > ALERT_AGE_MS);
  const alerting = old.map(({ labels }) => String(labels?.topic));

  return { state: group.state, progress, outlook: outlookOf(progress), findings, waitFailure, exportedLags, alerting };
}
