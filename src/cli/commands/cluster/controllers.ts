/** Implements `samsa cluster controllers` and `samsa cluster features`. */
import { listControllers, prepareVoterAddition, prepareVoterRemoval } from '../../../admin/nodes/controllers.ts';
import { prepareFeatureChange } from '../../../admin/nodes/features.ts';
import { METADATA_VERSION } from '../../../broker/metadata/features.ts';
import { levelsOfRelease, metadataVersionLevel } from '../../../broker/metadata/releases.ts';
import { parseAddress } from '../../../client/connection/client-config.ts';
import { listFeatures } from '../../../client/resources/features.ts';
import { parseAssignment, UsageError } from '../arguments.ts';
import { type ChangeFlags, runChange } from '../change-command.ts';
import type { Session } from '../session.ts';

export async function showControllers({ cluster, output }: Session): Promise<void> {
  const controllers = await listControllers(cluster);
  output.json(controllers);
  if (output.isJson) return;
  const rows = controllers.map((each) => ({ ...each, vote: each.isVoter ? 'yes' : 'no', directory: each.directoryId }));
  output.table(rows, ['node', 'vote', 'state', 'directory']);
}

export async function addVoter(session: Session, node: number, text: string | undefined, flags: ChangeFlags) {
  if (text !== undefined && !/:\d+$/.test(text)) throw new UsageError(`'${text}' has no port: expected host:port`);
  const address = text === undefined ? undefined : parseAddress(text);
  return runChange(session, flags, {
    prepare: () => prepareVoterAddition(session.cluster, node, { address }),
    report: (outcome) => session.output.json({ node, ...outcome }),
  });
}

export function removeVoter(session: Session, node: number, flags: ChangeFlags): Promise<number> {
  return runChange(session, flags, {
    prepare: () => prepareVoterRemoval(session.cluster, node),
    report: (outcome) => session.output.json({ node, ...outcome }),
  });
}

export async function describeFeatures({ cluster, output }: Session): Promise<void> {
  const { features, epoch } = await listFeatures(cluster);
  output.table(features, ['feature', 'min', 'max', 'level']);
  output.line(output.style('dim', `epoch ${epoch}`));
}

export async function setFeatures(
  session: Session,
  way: 'upgrade' | 'downgrade',
  pairs: readonly string[],
  flags: ChangeFlags & { readonly release?: string; readonly unsafe?: boolean },
): Promise<number> {
  if (pairs.length === 0 && flags.release === undefined) {
    throw new UsageError('nothing to change: specify feature=level or --release');
  }
  const request = {
    direction: flags.unsafe === true ? 'unsafe-downgrade' : way,
    release: flags.release === undefined ? undefined : levelsOfRelease(flags.release),
    levels: new Map(pairs.map(parseLevel)),
  } as const;
  return runChange(session, flags, { prepare: () => prepareFeatureChange(session.cluster, request) });
}

function parseLevel(text: string): [feature: string, level: number] {
  const [feature, value] = parseAssignment(text);
  if (/^\d{1,4}$/.test(value)) return [feature, Number(value)];
  const level = feature === METADATA_VERSION ? metadataVersionLevel(value) : undefined;
  if (level === undefined) throw new UsageError(`'${value}' is not a valid level for ${feature}: expected an integer`);
  return [feature, level];
}
