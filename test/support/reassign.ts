import {
  alterPartitionReassignmentsRequest,
  alterPartitionReassignmentsResponse,
} from '../../protocol/schema/45-alter-partition-reassignments.ts';
import type { Cluster } from '../../src/client/cluster.ts';
import { throwIfFailed } from '../../src/client/errors.ts';

const ALTER_REASSIGNMENTS = [alterPartitionReassignmentsRequest, alterPartitionReassignmentsResponse] as const;

/**
 * Requests a reassignment, and resolves once the controller has started it. The old replicas remain until the new ones
 * are in sync.
 */
export async function reassign(
  cluster: Cluster,
  name: string,
  partitions: readonly { readonly partitionIndex: number; readonly replicas: readonly number[] }[],
): Promise<void> {
  const body = { timeoutMs: cluster.config.requestTimeoutMs, topics: [{ name, partitions }] };
  const response = await (await cluster.any()).send(ALTER_REASSIGNMENTS, body);
  throwIfFailed(response, `topic ${name}`);
  for (const { partitions: results } of response.responses) {
    for (const result of results) throwIfFailed(result, `partition ${result.partitionIndex} of the topic ${name}`);
  }
}
