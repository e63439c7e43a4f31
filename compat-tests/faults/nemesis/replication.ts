import assert from 'node:assert/strict';
import type { ClusterNode } from '../../harness/cluster.ts';
import { Raw } from '../../harness/raw/connection.ts';

/**
 * Asserts that all replicas are in sync. Every node is queried, because a node that has not yet noticed a restart still
 * reports a full ISR.
 */
export async function expectInSync(nodes: readonly ClusterNode[]): Promise<void> {
  for (const { id, address } of nodes) {
    const raw = await Raw.connect(address);
    const { brokers, topics } = await raw.request('Metadata', 12, { topics: null }).finally(() => raw.close());
    assert.equal(brokers.length, nodes.length, `node ${id} reports ${brokers.length} brokers`);
    for (const { name, partitions } of topics) {
      for (const { partitionIndex, leaderId, isrNodes } of partitions) {
        const state = `node ${id} reports leader ${leaderId} and ISR [${isrNodes}] for ${name}-${partitionIndex}`;
        assert.ok(leaderId >= 0 && isrNodes.length === nodes.length, state);
      }
    }
  }
}
