/** Groups with the assignments of Apache Kafka's assignors, written by `golden/generators/Assignors.java`. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import type {
  Assignment,
  GroupAssignment,
  GroupSpec,
} from '../../../../../src/broker/coordinator/group/assignors/assignor.ts';

/** A topic's index, and its partitions. */
type CompactAssignment = readonly (readonly [topic: number, ...partitions: number[]])[];

interface Line {
  readonly topics: readonly (readonly [id: string, partitionCount: number])[];
  readonly members: readonly (readonly [id: string, string | null, readonly number[], CompactAssignment])[];
  readonly homogeneous: boolean;
  readonly range?: readonly CompactAssignment[];
  readonly uniform?: readonly CompactAssignment[];
  readonly simple?: readonly CompactAssignment[];
}

interface GoldenGroup {
  readonly group: GroupSpec;
  readonly expected: GroupAssignment;
}

/** The groups for which Kafka's result of that assignor is known. */
export function goldenGroups(assignor: 'range' | 'uniform' | 'simple'): GoldenGroup[] {
  const lines: Line[] = gunzipSync(readFileSync(new URL('../../../../golden/assignments.jsonl.gz', import.meta.url)))
    .toString()
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  return lines.flatMap(({ topics, members, homogeneous, [assignor]: results }) => {
    if (results === undefined) return [];
    const expand = (assignment: CompactAssignment): Assignment =>
      new Map(assignment.map(([topic, ...partitions]) => [topics[topic]![0], partitions]));
    const group: GroupSpec = {
      members: new Map(
        members.map(([id, instanceId, subscribed, assignment]) => [
          id,
          {
            instanceId,
            topicIds: new Set(subscribed.map((topic) => topics[topic]![0])),
            assignment: expand(assignment),
          },
        ]),
      ),
      isHomogeneous: homogeneous,
      partitionCounts: new Map(topics),
    };
    return [{ group, expected: new Map(members.map(([id], index) => [id, expand(results[index]!)])) }];
  });
}
