/** Implements `samsa cluster controllers` and `samsa cluster features`. */
import {
  addController,
  listControllers,
  removeController,
  type VoterChange,
} from '../../../admin/nodes/controllers.ts';
import { changeFeatures } from '../../../admin/nodes/features.ts';
import { METADATA_VERSION } from '../../../broker/metadata/features.ts';
import { levelsOfRelease, metadataVersionLevel, metadataVersionName } from '../../../broker/metadata/releases.ts';
import { parseAddress } from '../../../client/connection/client-config.ts';
import { listFeatures } from '../../../client/resources/features.ts';
import { parseAssignment, UsageError } from '../arguments.ts';
import type { Session } from '../session.ts';

interface DryRunFlags {
  readonly dryRun?: boolean;
}

export async function showControllers({ cluster, output }: Session): Promise<void> {
  const controllers = await listControllers(cluster);
  output.json(controllers);
  if (output.isJson) return;
  const rows = controllers.map((each) => ({ ...each, vote: each.isVoter ? 'yes' : 'no', directory: each.directoryId }));
  output.table(rows, ['node', 'vote', 'state', 'directory']);
}

export async function addVoter(session: Session, id: number, text: string | undefined, flags: DryRunFlags) {
  const { dryRun = false } = flags;
  if (text !== undefined && !/:\d+$/.test(text)) throw new UsageError(`'${text}' has no port: expected host:port`);
  const address = text === undefined ? undefined : parseAddress(text);
  const change = await addController(session.cluster, id, { address, dryRun });
  showVoters(session, change, dryRun, change.isNeeded ? 'a voter' : 'already a voter');
}

export async function removeVoter(session: Session, id: number, { dryRun = false }: DryRunFlags): Promise<void> {
  const change = await removeController(session.cluster, id, dryRun);
  showVoters(session, change, dryRun, 'a non-voter');
}

function showVoters({ output }: Session, change: VoterChange, dryRun: boolean, outcome: string): void {
  const { node, from, to, isNeeded } = change;
  output.json({ node, from, to, changed: isNeeded && !dryRun });
  const voters = isNeeded ? `${from.join()} → ${to.join()}` : to.join();
  output.line(`node ${node} ${isNeeded && dryRun ? 'would be' : 'is'} ${outcome}; voters: ${voters}`);
  if (to.length !== 2) return;
  output.finding({
    status: 'warning',
    text: 'a quorum of two voters cannot tolerate a failure',
    advice: 'Use either one voter or three.',
  });
}

export async function describeFeatures({ cluster, output }: Session): Promise<void> {
  const { features, epoch } = await listFeatures(cluster);
  output.table(features, ['feature', 'min', 'max', 'level']);
  output.line(output.style('dim', `epoch ${epoch}`));
}

export async function setFeatures(
  { cluster, output }: Session,
  way: 'upgrade' | 'downgrade',
  pairs: readonly string[],
  flags: DryRunFlags & { readonly release?: string; readonly unsafe?: boolean },
): Promise<void> {
  const { dryRun = false } = flags;
  if (pairs.length === 0 && flags.release === undefined) {
    throw new UsageError('nothing to change: specify feature=level or --release');
  }
  const features = await changeFeatures(cluster, {
    direction: flags.unsafe === true ? 'unsafe-downgrade' : way,
    release: flags.release === undefined ? undefined : levelsOfRelease(flags.release),
    levels: new Map(pairs.map(parseLevel)),
    dryRun,
  });
  output.json({ features, changed: !dryRun && features.length > 0 });
  if (features.length === 0) output.line('the cluster is already at these feature levels');
  for (const { feature, from, to } of features) {
    const name = (level: number) => (feature === METADATA_VERSION ? `${level} (${metadataVersionName(level)})` : level);
    output.line(`${feature} ${dryRun ? 'would change' : 'changed'} from ${name(from)} to ${name(to)}`);
  }
}

function parseLevel(text: string): [feature: string, level: number] {
  const [feature, value] = parseAssignment(text);
  if (/^\d{1,4}$/.test(value)) return [feature, Number(value)];
  const level = feature === METADATA_VERSION ? metadataVersionLevel(value) : undefined;
  if (level === undefined) throw new UsageError(`'${value}' is not a valid level for ${feature}: expected an integer`);
  return [feature, level];
}
