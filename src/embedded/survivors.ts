import { partitionName } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import { findGroup } from '../client/groups/groups.ts';
import type { Survivors } from './connected-consumers.ts';

/** Names the consumers from before a reset that hold partitions. A test may have leaked them, or keep them on purpose. */
export async function describeSurvivors(cluster: Cluster, survivors: readonly Survivors[]): Promise<string[]> {
  const lines: string[] = [];
  for (const { clientId, groupId, firstReset, memberIds } of survivors) {
    if (memberIds.size === 0) continue;
    const { members } = await findGroup(cluster, groupId);
    const held = members.filter(({ memberId }) => memberIds.has(memberId)).flatMap(({ partitions }) => partitions);
    if (held.length === 0) continue;
    lines.push(
      `Client ${clientId} has survived reset ${firstReset}, and holds ${held.map(partitionName).sort().join(', ')} ` +
        `in group ${groupId}. If an earlier test left it running, close it when that test ends, even if it fails.`,
    );
  }
  return lines;
}
