/** Reads the offsets and configs of a cluster's groups. */
import type { Cluster } from '../../client/cluster.ts';
import { listGroups } from '../../client/groups/groups.ts';
import { declaredQueues } from '../../client/share/queue-settings.ts';
import { someOf } from '../../common/text/wording.ts';
import { configsOfGroup, type GroupConfigs } from './group-configs.ts';
import { type GroupOffset, readGroupOffsets } from './group-offsets.ts';
import { optionalReader, type Warn } from './refusals.ts';

interface Groups {
  readonly offsets: readonly GroupOffset[];
  readonly groupConfigs: readonly GroupConfigs[];
}

/** Group offsets and configs may take half of the size limit for a backup's metadata. */
const MAX_GROUPS_BYTES = 128 * 1024 ** 2;

/** Returns the offsets in these topics, and the configs of all groups. */
export async function readGroups(cluster: Cluster, topics: ReadonlySet<string>, warn: Warn): Promise<Groups> {
  const optional = optionalReader(cluster, warn);
  // Skip classic groups. They have no configs, and clusters that support only classic groups reject requests for group
  // configs.
  const groups = await listGroups(cluster);
  const configurable = groups.filter(({ type }) => type !== 'classic').map(({ groupId }) => groupId);
  const declared = await optional('queues without a worker', () => declaredQueues(cluster, groups, topics));
  const groupConfigs = [];
  for (const group of [...configurable, ...(declared ?? [])]) {
    const configs = await optional(`the configs of group ${group}`, () => configsOfGroup(cluster, group));
    if (configs !== undefined && Object.keys(configs).length > 0) groupConfigs.push({ group, configs });
  }
  return groupsThatFit(
    { offsets: await readGroupOffsets(cluster, topics, warn), groupConfigs },
    MAX_GROUPS_BYTES,
    warn,
  );
}

/** Leaves out the largest groups beyond `maxBytes` of JSON, because any consumer could otherwise make backups fail. */
export function groupsThatFit({ offsets, groupConfigs }: Groups, maxBytes: number, warn: Warn): Groups {
  const sizes = new Map<string, number>();
  for (const each of [...offsets, ...groupConfigs]) {
    sizes.set(each.group, (sizes.get(each.group) ?? 0) + Buffer.byteLength(JSON.stringify(each)));
  }
  const leftOut = new Set<string>();
  let totalBytes = 0;
  for (const [group, bytes] of [...sizes].sort(([, a], [, b]) => a - b)) {
    totalBytes += bytes;
    if (totalBytes > maxBytes) leftOut.add(group);
  }
  if (leftOut.size > 0) {
    const names = someOf([...leftOut].reverse().map((group) => group.slice(0, 100)));
    warn(
      `the offsets and configs of the largest groups are not backed up, because all take over ${maxBytes} bytes: ${names}`,
    );
  }
  const fits = ({ group }: { group: string }): boolean => !leftOut.has(group);
  return { offsets: offsets.filter(fits), groupConfigs: groupConfigs.filter(fits) };
}
