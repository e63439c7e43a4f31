import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { stickyTaskAssignor } from '../../../../../src/broker/coordinator/group/streams/sticky-task-assignor.ts';
import type {
  MemberTasks,
  StreamsGroupSpec,
  Tasks,
} from '../../../../../src/broker/coordinator/group/streams/task-assignor.ts';
import { runToEnd } from '../../../../../src/common/platform/workers/executor.ts';

/** A subtopology's index, and partitions. */
type CompactTasks = readonly (readonly [subtopology: number, ...partitions: number[]])[];

/** Written by `golden/generators/TaskAssignors.java`. */
interface Line {
  readonly standbys: number;
  readonly subtopologies: readonly (readonly [id: string, partitionCount: number, isStateful: boolean])[];
  readonly members: readonly (readonly [
    id: string,
    processId: string,
    active: CompactTasks,
    standby: CompactTasks,
    offsets: readonly (readonly [subtopology: number, partition: number, offset: number])[],
  ])[];
  readonly sticky: readonly (readonly [active: CompactTasks, standby: CompactTasks])[];
}

interface Golden {
  readonly group: StreamsGroupSpec;
  readonly expected: ReadonlyMap<string, MemberTasks>;
}

function expand({ standbys, subtopologies, members, sticky }: Line): Golden {
  const idOf = (subtopology: number): string => subtopologies[subtopology]![0];
  const tasksOf = (tasks: CompactTasks): Tasks =>
    new Map(tasks.map(([index, ...partitions]) => [idOf(index), partitions]));
  const group: StreamsGroupSpec = {
    numStandbyReplicas: standbys,
    subtopologies: subtopologies.map(([id, partitionCount, isStateful]) => ({ id, partitionCount, isStateful })),
    members: new Map(
      members.map(([id, processId, active, standby, offsets]) => {
        const taskOffsets = new Map<string, Map<number, number>>();
        for (const [subtopology, partition, offset] of offsets) {
          const known = taskOffsets.get(idOf(subtopology)) ?? new Map();
          taskOffsets.set(idOf(subtopology), known.set(partition, offset));
        }
        return [id, { processId, activeTasks: tasksOf(active), standbyTasks: tasksOf(standby), taskOffsets }];
      }),
    ),
  };
  const expected = members.map(([id], index): [string, MemberTasks] => {
    const [active, standby] = sticky[index]!;
    return [id, { activeTasks: tasksOf(active), standbyTasks: tasksOf(standby) }];
  });
  return { group, expected: new Map(expected) };
}

test('assigns tasks as Apache Kafka does', () => {
  const lines = gunzipSync(readFileSync(new URL('../../../../golden/task-assignments.jsonl.gz', import.meta.url)));
  const golden = lines
    .toString()
    .trim()
    .split('\n')
    .map((line) => expand(JSON.parse(line)));
  expect(golden.length).toBeGreaterThan(200);
  // Vitest compares maps slowly, so it only shows the difference.
  const different = golden.find(({ group, expected }) => {
    return !isDeepStrictEqual(runToEnd(stickyTaskAssignor.run(group)), expected);
  });
  if (different !== undefined) expect(runToEnd(stickyTaskAssignor.run(different.group))).toEqual(different.expected);
});

test('a group without members gets no tasks', () => {
  const subtopologies = [{ id: '0', partitionCount: 3, isStateful: true }];
  expect(runToEnd(stickyTaskAssignor.run({ members: new Map(), subtopologies, numStandbyReplicas: 1 }))).toEqual(
    new Map(),
  );
});
