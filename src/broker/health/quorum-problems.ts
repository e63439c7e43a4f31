/**
 * Reports a health problem if this node has lost contact with the metadata quorum. The message omits addresses, because
 * `/health` is unauthenticated.
 */
import type { KRaftNode } from '../raft/kraft-node.ts';

export function quorumProblems({ hasLeaderContact }: Pick<KRaftNode, 'hasLeaderContact'>): string[] {
  if (hasLeaderContact) return [];
  return [
    'this node cannot reach an active controller, so failed partition leaders cannot be replaced and its metadata may be stale: ' +
      'start a majority of the controllers, or check the network',
  ];
}
